"""Status shows a signer who cannot sign, and who signed in place of the person who was asked."""

from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, NotFound
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.identity.models import OidcIdentity, OidcProvider, Person
from portal.members.accounts import disable_person
from portal.members.invitations.answers import accept_invitation, decline_invitation, read_invitation
from portal.members.invitations.service import invite_person, revoke_invitation
from portal.members.models import Invitation, Seat
from portal.members.seats.authority import withdraw_authority
from portal.members.seats.service import list_active_seats, load_seat
from portal.signoffs.requests.obstacles import map_obstacles
from portal.signoffs.requests.service import resend_request
from portal.signoffs.rounds import reminders
from tests.bench.query_counter import count_queries
from tests.support.actors import anonymous_actor, proven_invitee
from tests.support.factories import PASSWORD
from tests.support.queued_mail import read_mail
from tests.support.rows import execute
from tests.support.scenarios.link_signer import read_secrets
from tests.support.scenarios.voting_site import Site
from tests.support.signoffs.requests import EMAIL, latest_token, manage, open_vote, send_request


def answer_invitation(use_case, **arguments):
    """Accept or decline the invitation in the latest request's link."""
    return db.run(use_case, proven_invitee(latest_token()), token=latest_token(), **arguments)


def enrol():
    return db.fetch(load_seat, answer_invitation(accept_invitation, password=PASSWORD).seat_id)


def decline(_vote):
    answer_invitation(decline_invitation, reason="")


def invite_separately(vote):
    decline(vote)
    person = {"email": EMAIL, "name": "Kana Mori", "language": "en", "authority": "Counsel"}
    db.run(invite_person, vote.staff, member_id=vote.member_ids[0], roles=[Role.signatory], **person)


def revoke(vote):
    invitation_id = db.fetch(lambda session: session.scalar(sa.select(Invitation.id)))
    db.run(revoke_invitation, vote.staff, invitation_id=invitation_id)


def disable(vote):
    db.run(disable_person, system_actor(vote.staff.at), person_id=enrol().person_id)


def remove_role(_vote):
    execute(sa.update(Seat).filter_by(id=enrol().id).values(roles=["viewer"]))


def remove_authority(vote):
    db.run(withdraw_authority, vote.staff, claim_id=enrol().standing.id, reason="Changed jobs.")


def add_provider(vote, **columns):
    shared = {"id": new_id(), "issuer": "https://id.company.example", "created_at": vote.staff.at}
    columns |= {"name": "SSO", "client_id": "portal", "secret": b"", "domains": ["company.example"]}
    execute(sa.insert(OidcProvider).values(member_id=vote.member_ids[0], **shared, **columns))
    return shared


def disable_provider(vote):
    person_id, at = enrol().person_id, vote.staff.at
    shared = add_provider(vote, disabled_at=at)
    link = {"provider_id": shared["id"], "person_id": person_id, "subject": "1", "last_used_at": at}
    execute(sa.insert(OidcIdentity).values(**shared, **link))
    assert not db.fetch(map_obstacles, vote.round.id)
    execute(sa.update(Person).filter_by(id=person_id).values(password_hash=None))


def read_status(app, vote):
    return Site(app, vote).get(vote.staff, f"/rounds/{vote.round.id}")


def send_link(vote):
    return db.run(reminders.send_link, vote.staff, letter_id=vote.letter_id, member_id=vote.member_ids[0])


@pytest.fixture
def strict(draft):
    send_request(open_vote(draft, "strict"))
    return draft


@pytest.mark.both_databases
@pytest.mark.parametrize(
    ("cause", "reason"),
    [
        (decline, "declined the account"),
        pytest.param(invite_separately, "separate email", marks=pytest.mark.variation),
        pytest.param(revoke, "was revoked", marks=pytest.mark.variation),
        pytest.param(disable, "account is disabled", marks=pytest.mark.variation),
        pytest.param(remove_role, "does not have the Signer role", marks=pytest.mark.variation),
        pytest.param(remove_authority, "no valid signing authority", marks=pytest.mark.variation),
        pytest.param(disable_provider, "password link", marks=pytest.mark.variation),
    ],
)
def test_signer_who_cannot_sign_is_shown_and_not_reminded(app, strict, cause, reason):
    assert not db.fetch(map_obstacles, strict.round.id)
    cause(strict)
    page, emails = read_status(app, strict), read_mail(EMAIL)
    assert reason in page
    assert f"/signers/{strict.member_ids[0]}/link" not in page
    with pytest.raises(Conflict, match=reason):
        send_link(strict)
    result = reminders.send_manual_reminders(strict.staff, round_id=strict.round.id)
    assert (result.sent, result.alone) == (2, 1)
    later = system_actor(strict.round.deadline - timedelta(hours=1))
    assert reminders.send_due_reminders(later) == 2
    assert db.read(reminders.get_next_reminder_time, later, round_id=strict.round.id) is None
    assert read_mail(EMAIL) == emails


@pytest.mark.variation
def test_naming_the_same_signer_again_invites_them(app, strict):
    decline(strict)
    send_request(strict)
    assert "Cannot sign" not in read_status(app, strict)
    enrol()
    assert send_link(strict).reminder.sent


@pytest.mark.variation
@pytest.mark.both_databases
def test_send_link_invites_a_standard_signer_who_declined(app, vote):
    add_provider(vote)
    send_request(vote)
    decline(vote)
    assert "Select “Send link”" in read_status(app, vote)
    assert not send_link(vote).reminder.sent
    assert not db.fetch(map_obstacles, vote.round.id)
    decline(vote)
    execute(sa.update(OidcProvider).values(disabled_at=vote.staff.at))
    assert not db.fetch(map_obstacles, vote.round.id)  # A code is enough again.


@pytest.mark.variation
def test_statements_do_not_grow_with_the_signers(strict):
    def count(session, _actor):
        with count_queries() as queries:
            map_obstacles(session, strict.round.id)
        return queries.statements

    decline(strict)
    before = db.run(count, strict.staff)
    for member in (1, 2):
        send_request(strict, f"signer{member}@company.example", member)
        decline(strict)
    assert db.run(count, strict.staff) == before


@pytest.mark.both_databases
@pytest.mark.parametrize("level", ["strict", pytest.param("standard", marks=pytest.mark.variation)])
def test_asked_person_and_officer_learn_who_signed_instead(app, draft, level):
    vote = open_vote(draft, level)
    send_request(vote)
    (seat,) = db.fetch(list_active_seats, vote.member_ids[1])
    send_request(vote, seat.email, 1)
    vote.carry()
    send_request(vote, "later@company.example", 2)
    assert read_secrets("signoffs/receipt", EMAIL)
    page = Site(app, vote).get(vote.officers[0], f"/rounds/{vote.round.id}")
    assert page.count("instead of Kana Mori") == 1


def test_replaced_link_does_not_open_its_invitation(strict):
    replaced = latest_token()
    manage(strict, resend_request)
    with pytest.raises(NotFound):
        db.read(read_invitation, anonymous_actor(), token=replaced)
    assert Role.signatory in enrol().roles
