"""The callbacks through which lower layers reach higher ones."""

import pytest

from portal.campaigns.member_emails import find_list_signer, list_link_holders
from portal.letters.preflight.mandates import list_mandating_members
from portal.letters.register.readers import is_delivered
from portal.members.seats.service import revoke_user_requests
from portal.signoffs.rounds.preflight import check_planned_letter
from tests.support.app import create_test_app

CALLBACKS = (
    check_planned_letter,
    find_list_signer,
    is_delivered,
    list_link_holders,
    list_mandating_members,
    revoke_user_requests,
)


@pytest.mark.parametrize("callback", CALLBACKS, ids=lambda callback: callback.name)
def test_unset_callback_raises(callback, monkeypatch):
    monkeypatch.setattr(callback, "function", None)
    with pytest.raises(RuntimeError, match=f"{callback.name} is not installed"):
        callback()


def test_application_installs_every_callback(sqlite_database, tmp_path, monkeypatch):
    for callback in CALLBACKS:
        monkeypatch.setattr(callback, "function", None)
    create_test_app(tmp_path)
    assert [callback.name for callback in CALLBACKS if callback.function is None] == []
