"""An officer who is not the secretary: invited late, reading the draft, and signing for a company too."""

from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict
from portal.core.permissions import Role
from portal.identity.people.service import create_person, find_person
from portal.identity.sso.providers import may_act_for
from portal.members.invitations.officers import list_invited_officers, remind_invited_officers
from portal.members.invitations.service import invite_person
from portal.members.models import Invitation, InvitationState
from portal.members.seats import service as seats
from portal.signoffs.rounds.closing import close_round
from tests.signoffs.views.browsing import Tab
from tests.support.actors import make_actor
from tests.support.app import client_of
from tests.support.factories import configure
from tests.support.queued_mail import read_mail
from tests.support.rows import update
from tests.support.scenarios.office import JANE, ROLES, circulate
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sessions import client_for
from tests.support.stubs import replace_function


def add_seat(office, role, member_id=None):
    """Give Jane, who signs for Acme, a seat."""
    system = system_actor(office.staff.at)
    person = db.fetch(find_person, JANE) or db.run(
        create_person, system, email=JANE, name="Jane Smith", language="en"
    )
    seat = db.run(
        seats.add_seat, system, person_id=person.id, member_id=member_id, roles=[role], authority="Director"
    )
    return person.id, seat.id


def invite_officer(office, email=JANE, name="Jane Smith"):
    db.run(
        invite_person,
        office.staff,
        email=email,
        name=name,
        roles=[Role.officer],
        member_id=None,
        authority="Chair",
    )


@pytest.mark.variation
@pytest.mark.parametrize(("needed", "is_renewed"), [(2, True), (1, False)])
def test_approval_renews_the_invitation_of_an_officer_who_is_needed(app, office, needed, is_renewed):
    invite_officer(office)
    sent = office.send(f"ACME, Jane Smith, {JANE}", officers_needed=needed)
    LinkVisitor(app).sign()
    db.run(close_round, office.staff, round_id=sent.id)
    assert ("is ready for you to countersign" in "".join(read_mail(JANE))) is is_renewed


@pytest.mark.parametrize(("name", "needed"), [("J. Smith", 1), ("Jane Smith", 2)])
def test_replaced_invitation_is_not_renewed(office, name, needed):
    invite_officer(office, "jnae@acme.example", name)
    invite_officer(office)
    db.run(remind_invited_officers, system_actor(office.staff.at), office.staff.at, needed=needed)
    assert [one.email for one in db.fetch(list_invited_officers) if one.sendings > 1] == [JANE]


def test_link_that_needs_an_account_opens_on_its_form(app, office):
    for path, has_code in {
        "/rounds/1": False,
        "/members": False,
        "/rounds/1/sign": True,
        "/": True,
        "/x": True,
    }.items():
        assert ("Email me a code" in app.test_client().get(f"/sign-in?next={path}").text) is has_code
    assert "Email me a code" not in app.test_client().get("/sign-in?method=password").text


def test_invitation_that_expired_before_the_letter_was_sent_stays_expired(office):
    invite_officer(office)
    later = office.staff.at + timedelta(days=15)
    db.run(remind_invited_officers, system_actor(later), later)
    assert db.fetch(list_invited_officers)[0].expired(later)


def test_unexpired_invitation_of_an_officer_is_enough_to_send_at_standard(app, office):
    invite_officer(office)
    late = make_actor(*ROLES, person_id=office.staff.person_id, at=office.staff.at + timedelta(days=15))
    for terms in ({"strict": True}, {"actor": late, "deadline": late.at + timedelta(days=7)}):
        with pytest.raises(Conflict, match="Too few officers"):
            office.send(officers_needed=2, **terms)
    status = client_of(app, office.staff).get(f"/rounds/{office.send(officers_needed=2).id}").text
    assert "Jane Smith has yet to accept" in status
    assert "/resend" in status


@pytest.mark.parametrize(("role", "can_read"), [(Role.officer, True), (Role.auditor, False)])
def test_only_an_officer_reads_the_current_draft_without_editing_it(app, office, role, can_read):
    circulate(office)
    office.edit("keep", "leave")
    reader = client_for(app, *add_seat(office, role))
    assert ("Please leave the fees" in reader.get(f"/drafts/{office.letter.id}").text) is can_read
    assert reader.get(f"/drafts/{office.letter.id}/edit").status_code == 403
    assert ("Read the draft" in reader.get(f"/drafts/{office.letter.id}/review").text) is can_read


@pytest.mark.variation
def test_officers_strict_link_offers_to_switch_company(app, office):
    configure(assurance="strict")
    add_seat(office, Role.signatory, office.members["Acme, Inc."])
    officer = client_for(app, *add_seat(office, Role.officer))
    office.send(f"ACME, Jane Smith, {JANE}", rule="1")
    page = officer.get(LinkVisitor(app).link, follow_redirects=True).text
    assert ("Switch company" in page, "/sign-in?" in page, "Sign in to" in page) == (True, False, False)


def test_officer_is_told_of_unsent_changes(app, office):
    officer = client_for(app, *add_seat(office, Role.officer))
    path = f"/rounds/{office.send().id}"
    assert "have not been sent" not in officer.get(path).text
    office.edit("keep", "lower")
    page = officer.get(path).text
    assert "changes that have not been sent to the signers" in page
    assert "Discard changes" not in page
    assert "Review changes" not in page


def test_former_officer_who_still_signs_for_a_company_gets_its_letters(app, office):
    invite_officer(office)
    person_id, seat_id = add_seat(office, Role.officer)
    update(Invitation, state=InvitationState.accepted, answered_at=office.staff.at)
    db.run(seats.end_seat, system_actor(office.staff.at), seat_id=seat_id)
    former = client_for(app, person_id, None)
    assert former.get("/").location == "/seats"
    office.send(f"ACME, Jane Smith, {JANE}", rule="1")
    assert "Approve and sign" in Tab(former, former.get("/")).follow("Review and sign").text


def test_each_role_shows_the_others_task_only_if_the_session_may_act_for_it(app, office, monkeypatch):
    officer = client_for(app, *add_seat(office, Role.officer))
    view = office.send(f"ACME, Jane Smith, {JANE}\nBoyne Ltd, Orla Byrne, orla@boyne.example", rule="1")
    assert "Waiting for you" not in officer.get("/").text, "no invitation has proved this address"
    signer = client_for(app, *add_seat(office, Role.signatory, office.members["Acme, Inc."]))
    assert officer.get("/").text.count("Waiting for you at") == 1
    assert Tab(officer, officer.get("/")).html.xpath("//p[contains(., 'Waiting for')][contains(., 'To: ')]")
    LinkVisitor(app, "orla@boyne.example").sign()
    db.run(
        close_round,
        make_actor(*ROLES, person_id=office.staff.person_id, at=datetime.now(UTC)),
        round_id=view.id,
    )
    company_page = Tab(signer, signer.get("/"))
    referrer = {
        "Referer": f"http://localhost/rounds/{view.id}/sign?acting_for={office.members['Acme, Inc.']}"
    }
    target = company_page.html.xpath("//form[contains(., 'Review and countersign')]//*[@name='next']/@value")
    assert officer.get(target[0], headers=referrer, follow_redirects=True).status_code == 200
    replace_function(monkeypatch, may_act_for, lambda *_, **__: False)
    assert "Review and countersign" not in signer.get("/").text
