"""A recovery revives no link or invitation that was ended after the backup, and strands no signer."""

from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.core.errors import Conflict, NotFound
from portal.core.permissions import Role
from portal.members.invitations.answers import accept_invitation
from portal.members.invitations.service import invite_person
from portal.ops.backup import restored_disk
from portal.ops.backup.recovery import recover_in_place
from portal.signoffs.requests import codes, links
from portal.signoffs.requests.obstacles import map_obstacles
from portal.signoffs.requests.service import renew_link
from tests.support.actors import anonymous_actor, proven_invitee, system_now
from tests.support.factories import PASSWORD
from tests.support.ops.recovery import back_up, recover
from tests.support.queued_mail import read_secret
from tests.support.signoffs.requests import latest_token, open_vote, send_request

pytestmark = [
    pytest.mark.parametrize("database", ["sqlite"], indirect=True),
    pytest.mark.scenario(count=2, now=True),
]


@pytest.fixture(params=[pytest.param("backup", marks=pytest.mark.variation), "disk"])
def run_recovery(request, database, installation, create_migrated_installation, tmp_path):
    def from_backup():
        recover(
            back_up(database, installation, tmp_path / "night.zip"), create_migrated_installation("sqlite")
        )

    def from_disk():
        db.run(restored_disk.confirm_rollback, system_now(), data_at=datetime.now(UTC) - timedelta(minutes=1))
        recover_in_place(system_now(), installation=installation)

    return from_backup if request.param == "backup" else from_disk


def test_personal_link_expires_and_offers_a_new_one(scenario, run_recovery):
    token = send_request(open_vote(scenario))
    run_recovery()
    db.run(renew_link, anonymous_actor(), token=token)
    assert db.read(links.open_link, anonymous_actor(), token=latest_token()).round.id == scenario.round.id
    for use_case in (links.open_link, codes.send_code):
        with pytest.raises(NotFound):
            db.run(use_case, anonymous_actor(), token=token)


def test_invitations_are_revoked_and_status_lists_the_signer(scenario, run_recovery):
    tokens = [send_request(open_vote(scenario, "strict"))]
    person = {"email": "ida@company.example", "name": "Ida Voss", "language": "en", "roles": [Role.viewer]}
    db.run(invite_person, scenario.staff, member_id=scenario.member_ids[1], **person)
    tokens.append(read_secret("invitation")["path"].rpartition("/")[2])
    run_recovery()
    for token in tokens:
        with pytest.raises(Conflict, match="revoked"):
            db.run(accept_invitation, proven_invitee(token), token=token, password=PASSWORD)
    assert list(db.fetch(map_obstacles, scenario.round.id)) == [scenario.member_ids[0]]
