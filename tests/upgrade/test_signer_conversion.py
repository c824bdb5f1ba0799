"""The upgrade from 0.6 chooses no signer on staff's behalf, and trusts no link that was already sent."""

import shutil
import sqlite3
from contextlib import closing

import pytest
import sqlalchemy as sa

from portal import db
from portal.members.models import Invitation, InvitationLink, Seat
from portal.members.people.signers import find_company_signer
from portal.sending.drafts import list_planned_signers
from tests.upgrade.steps import run_command

pytestmark = pytest.mark.parametrize("baseline", ["89b999c1"], indirect=True)


@pytest.fixture
def upgrade_after(baseline, open_app, tmp_path):
    """Return a function that runs SQL statements on the baseline's database, and then upgrades it."""

    def upgrade(*statements, **values):
        shutil.copytree(baseline.snapshot / "data", tmp_path / "data")
        with closing(sqlite3.connect(tmp_path / "data" / "rensho.db")) as database, database:
            for statement in statements:
                assert database.execute(statement, values).rowcount == 1
        run_command(open_app(), "init")

    return upgrade


def test_former_signer_typed_into_a_draft_is_not_replaced_by_the_successor(baseline, upgrade_after):
    member_id, letter_id = baseline.manifest["companies"]["replaced"], baseline.manifest["draft"]["letter"]
    upgrade_after(
        "UPDATE planned_signer SET name = 'Dan Larch', email = 'dan@larch.example' "
        "WHERE picked_id = :member AND letter_id = :letter",
        member=member_id,
        letter=letter_id,
    )
    assert {row.member_id: row.email for row in db.fetch(list_planned_signers, letter_id)}[member_id] == ""


@pytest.mark.parametrize("contact", ["", "cora@kestrel.example"], ids=["no contact", "voided contact"])
def test_account_signs_only_while_it_has_the_role(baseline, upgrade_after, contact):
    member_id = baseline.manifest["companies"]["voided"]
    upgrade_after(
        "UPDATE member SET contact_email = :contact WHERE id = :member",
        "UPDATE seat SET member_id = :member, roles = json_array('signatory')",
        member=member_id,
        contact=contact,
    )
    assert db.fetch(find_company_signer, member_id).email == baseline.manifest["people"]["staff"]["email"]
    with db.get_database().write.begin() as connection:
        connection.execute(sa.update(Seat).values(roles=["viewer"]))
    assert db.fetch(find_company_signer, member_id) is None


def test_only_invitations_that_a_letter_link_opens_need_proof_of_the_address(upgrade_after):
    insert = (
        "INSERT INTO invitation (id, token_hash, email, email_key, name, language, roles, title, authority, "
        "state, created_at, sent_at, expires_at, sendings, by_staff, remind, reminders) "
        "SELECT {}, 'a@b.example', 'a@b.example', {}, 'en', '[]', 'null', '', "
        "'pending', sent_at, sent_at, sent_at, 1, 1, 0, 0 FROM signature_link LIMIT 1"
    )
    upgrade_after(
        insert.format("id, token_hash", "'With a letter'"), insert.format("request_id, 'own'", "'Alone'")
    )
    marked = sa.select(Invitation.name).join(InvitationLink)
    assert db.fetch(lambda session: session.scalars(marked).all()) == ["With a letter"]
