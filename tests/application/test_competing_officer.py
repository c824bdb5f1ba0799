"""An officer who acts for a member reads no competitor's reason or unprinted work (invariant 6)."""

import re
from dataclasses import replace
from datetime import timedelta
from functools import partial

import lxml.html
import pytest

from portal import db
from portal.api.auth import tokens
from portal.api.rest.scopes import Scope
from portal.core.actor import system_actor
from portal.core.errors import Forbidden, NotFound
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.correspondence.escalation.case_file import enqueue_case_file
from portal.correspondence.inquiries import (
    answer_inquiry,
    get_inquiry,
    get_inquiry_exhibits,
    list_campaign_inquiries,
    raise_inquiry,
)
from portal.correspondence.models import Inquiry
from portal.drafting.discussion import comments
from portal.drafting.visibility import Audience
from portal.evidence import service as evidence
from portal.letters.bundles.tasks import enqueue_bundle
from portal.letters.issuance import service as issuance
from portal.letters.service import get_full_record
from portal.members.invitations.service import invite_person
from portal.members.invitations.signers import Invitee
from portal.members.models import Invitation, InvitationState, Member
from portal.members.seats.service import add_seat, list_person_seats
from portal.signoffs import service as signoffs
from portal.signoffs.answers.reservations import answer_reservation
from portal.signoffs.answers.service import withdraw_signoff
from portal.signoffs.corrections.objections import object_to_amendments
from portal.signoffs.requests.officer_companies import find_own_member_ids
from portal.signoffs.requests.service import request_signatures
from portal.signoffs.rounds.closing import close_round
from portal.status.exports import request_campaign_export
from portal.tasks import service as tasks
from portal.works.claims.service import list_work_claims
from portal.works.fields.work import WorkListing, WorkRow
from portal.works.submissions.service import list_submission_history
from tests.support.app import create_test_app
from tests.support.audit import inventory, readers
from tests.support.audit.contents import read_emails
from tests.support.pdf.poppler import read_content
from tests.support.scenario import CONSENTS, build_scenario, start_of_minute
from tests.support.scenarios.corrections import add_second_staff_user, confirm, propose
from tests.support.scenarios.works_lists import submit
from tests.support.sessions import client_for

SECRET = re.compile(r"Zephyr\s+(?!ours)[a-z]", re.IGNORECASE)


@pytest.fixture
def open_scenario(sqlite_database):
    built = build_scenario(count=4, officers=1, at=start_of_minute())
    built.submissions.clear()
    built.open("1", deadline=built.staff.at + timedelta(days=14), requests=False)
    return built


def link_chair(scenario, way="contact"):
    """Make the officer act for the first company, and return their staff seat."""
    [seat] = db.fetch(list_person_seats, scenario.officers[0].person_id)
    own_id, system = scenario.member_ids[0], system_actor(scenario.staff.at)
    if way == "seat":
        db.run(add_seat, system, person_id=seat.person_id, member_id=own_id, roles=[Role.viewer])
    elif way == "request":
        invitees = [Invitee(own_id, seat.person_name, seat.email, "en", "")]
        db.run(request_signatures, scenario.staff, round_id=scenario.round.id, invitees=invitees)
    else:
        db.run(lambda session, _: setattr(session.get(Member, own_id), "contact_email", seat.email), system)
    return seat


@pytest.mark.parametrize("way", ["seat", "request", "contact"])
def test_officer_who_acts_for_a_member_needs_another_role_for_private_data(open_scenario, way):
    officer, case = open_scenario.officers[0], {"campaign_id": open_scenario.campaign_id}
    own, rival = (open_scenario.sign(n, "decline", reason="In talks").signoff for n in (0, 1))
    task_id = db.run(request_campaign_export, officer, **case)
    chair = replace(officer, own_member_ids=db.fetch(find_own_member_ids, link_chair(open_scenario, way)))

    db.read(signoffs.get_receipt, chair, signoff_id=own.id)
    db.read(list_submission_history, chair, member_id=own.member_id, **case)
    for read in (
        partial(db.read, signoffs.get_receipt, signoff_id=rival.id),
        partial(db.read, list_submission_history, member_id=rival.member_id, **case),
        partial(db.read, list_work_claims, **case),
        partial(db.read, tasks.get_task, task_id=task_id),
    ):
        read(officer)
        read(replace(chair, roles=chair.roles | {Role.auditor}))
        with pytest.raises((Forbidden, NotFound)):
            read(chair)
    for export in (
        partial(db.read, signoffs.get_round_receipts, round_id=open_scenario.round.id, vkey=""),
        partial(db.read, get_full_record, issue_id=""),
        partial(db.run, enqueue_bundle, issue_id=""),
        partial(db.run, enqueue_case_file, **case),
        partial(db.run, request_campaign_export, **case),
    ):
        with pytest.raises(Forbidden):
            export(chair)
    exhibit = db.fetch(evidence.load_exhibits, open_scenario.campaign_id)[0]
    assert db.read(evidence.is_shared, chair, replace(exhibit, offered_by=own.member_id))
    assert not db.read(evidence.is_shared, chair, replace(exhibit, offered_by=rival.member_id))


def reserve(scenario, member, text, reply):
    reservation = {"section_id": "law", "text": text}
    signoff = scenario.sign(member, "approve_with_reservation", reservation=reservation).signoff
    db.run(answer_reservation, scenario.staff, reservation_id=signoff.reservation.id, answer=reply)


def decline_invitation(scenario, member_id):
    invitee = {"email": "new@company.example", "name": "Noa Lind", "roles": [Role.viewer], "language": "en"}
    invitation = db.run(invite_person, scenario.staff, member_id=member_id, **invitee)

    def decline(session, _actor):
        row = session.get_one(Invitation, invitation.id)
        row.state, row.reason = InvitationState.declined, "Zephyr busy"

    db.run(decline, scenario.staff)


def test_officer_reads_only_their_own_companys_reservation_and_reasons(open_scenario, tmp_path):
    app, seat, rival_id = create_test_app(tmp_path), link_chair(open_scenario), open_scenario.member_ids[1]
    reserve(open_scenario, 0, "Our own doubt", "Our own reply")
    reserve(open_scenario, 1, "Zephyr reserved", "Zephyr replied")
    decline_invitation(open_scenario, rival_id)
    chair, staff = client_for(app, seat.person_id, seat.id), client_for(app, open_scenario.staff.person_id)
    status = f"/rounds/{open_scenario.round.id}"
    for url in (f"/members/{rival_id}", status):
        assert SECRET.search(staff.get(url).text)
        page = chair.get(url).text
        assert not SECRET.search(page)
    assert ("Our own doubt" in page, "Our own reply" in page, page.count("Replied")) == (True, True, 2)


def test_officer_reads_only_their_own_companys_enquiries(open_scenario):
    officer, case = open_scenario.officers[0], {"campaign_id": open_scenario.campaign_id}
    chair = replace(officer, own_member_ids=frozenset(open_scenario.member_ids[:1]))

    def add_enquiries(session, actor):
        values = {
            **case,
            "state": "open",
            "text": "Copied?",
            "raised_at": actor.at,
            "raised_by": actor.person_id,
        }
        rows = [Inquiry(id=new_id(), member_id=key, **values) for key in open_scenario.member_ids[:2]]
        session.add_all(rows)
        return [row.id for row in rows]

    own, rival = db.run(add_enquiries, open_scenario.staff)
    for reader, expected in ((officer, {own, rival}), (chair, {own})):
        assert {one.id for one in db.read(list_campaign_inquiries, reader, **case)} == expected
    db.read(get_inquiry, chair, inquiry_id=own)
    with pytest.raises(Forbidden):
        db.read(get_inquiry_exhibits, chair, inquiry_id=rival)


def comment_and_object(scenario):
    """Have a competitor comment for staff alone, and object to a correction."""
    rival, scope = scenario.signatories[scenario.member_ids[3]], {"round_id": scenario.round.id}
    comment = {"language": "en", "location": ("", ""), "quote": "", "audience": Audience.staff}
    db.run(
        comments.add_comment, rival, revision_id=scenario.round.revision_id, text="Zephyr noted", **comment
    )
    scenario.sign(3)
    colleague = add_second_staff_user(scenario.staff.at)
    confirm(scenario, propose(scenario), colleague)
    scenario.round = db.read(signoffs.get_round, scenario.staff, **scope)
    db.run(
        object_to_amendments,
        rival,
        expected_digest=scenario.round.revision_digest,
        reason="Zephyr objected",
        **scope,
    )


def answer(scenario):
    """Give each competitor something to hide, and close signing. The chair's company does not answer."""
    kept = (
        WorkRow("Harbour Lanterns"),
        WorkRow("Salt Road", consent=WorkListing.addressee),
        WorkRow("Zephyr withheld", consent=WorkListing.withheld),
    )
    submit(scenario, 0, WorkRow("Zephyr ours"))
    submit(scenario, 1, *kept, WorkRow("Zephyr removed"))
    for member in (2, 3):
        submit(scenario, member, WorkRow("Zephyr unnamed"))
    comment_and_object(scenario)
    reserve(scenario, 1, "Zephyr reserved", "Zephyr replied")
    scenario.sign(2, consents=CONSENTS | {"naming": "unnamed", "listing": "withheld"})
    declined = scenario.sign(3, "decline", reason="Zephyr declined")
    db.run(close_round, scenario.staff, round_id=scenario.round.id)
    submit(scenario, 1, *kept, WorkRow("Zephyr unsigned"))
    return declined.signoff.id


def assert_no_secret(source, data):
    assert not SECRET.findall(read_content(data)), source


def check_links(client, *starts):
    readers.run_worker(client.application)
    for url, response in readers.crawl(client, starts, full=True, skip=r"/passages/|/clauses|[?&]sort="):
        assert response.status_code < 400, url
        assert_no_secret(url, response.data)
        assert not re.search(rb'action="[^"]*/(bundle|tables|litigation-file)"', response.data), url


@pytest.mark.integration
def test_crawl_finds_no_secret_of_a_competitor_and_no_closed_link(open_scenario, tmp_path):
    app, staff, seat = create_test_app(tmp_path), open_scenario.staff, link_chair(open_scenario)
    installation, client = app.extensions["rensho-installation"], client_for(app, seat.person_id, seat.id)
    for row in inventory.list_rows("exhibit"):
        installation.files.put(str(row.number).encode())
    signoff_id, status = answer(open_scenario), f"/rounds/{open_scenario.round.id}"
    assert SECRET.search(client_for(app, staff.person_id).get(status).text)
    check_links(client, "/", status)
    found = lxml.html.fromstring(client.get("/search?q=Zephyr").text).text_content()
    assert "Zephyr ours" in found
    assert not SECRET.search(found)
    page = lxml.html.fromstring(client.get(status).text)
    assert "Your company, Company 0, Inc., has not signed." in page.text_content()
    assert page.xpath("//q[following-sibling::*[1][.='Recipient only']]/bdi/text()") == ["Salt Road"]

    open_scenario.countersign()
    issue = db.run(
        issuance.reserve_issue,
        staff,
        letter_id=open_scenario.letter_id,
        installation=installation,
        accept_empty_annex=True,
    )
    issuance.seal_issue(staff, issue_id=issue.id, installation=installation)
    rival_id = open_scenario.member_ids[2]
    db.run(
        withdraw_signoff,
        open_scenario.signatories[rival_id],
        round_id=open_scenario.round.id,
        key="w" * 32,
        reason="Zephyr withdrew",
    )
    enquirer, case = (
        open_scenario.signatories[open_scenario.member_ids[1]],
        {"campaign_id": open_scenario.campaign_id},
    )
    enquiry = db.run(raise_inquiry, enquirer, text="Zephyr enquired", **case)
    db.run(answer_inquiry, staff, inquiry_id=enquiry.id, answer="Zephyr answered")
    decline_invitation(open_scenario, rival_id)
    check_links(client, "/", "/log", f"/issues/{issue.id}", f"/campaigns/{open_scenario.campaign_id}/next")

    # Pages, files and API operations that nothing links to.
    token = db.run(
        tokens.create_token,
        open_scenario.officers[0],
        name="All",
        valid_for=timedelta(days=1),
        scopes=list(Scope),
    )
    values = {
        "campaign_id": open_scenario.campaign_id,
        "letter_id": open_scenario.letter_id,
        "round_id": open_scenario.round.id,
        "issue_id": issue.id,
        "signoff_id": signoff_id,
        "inquiry_id": enquiry.id,
        "revision_id": open_scenario.round.revision_id,
        "member_id": rival_id,
        "submission_id": open_scenario.submissions[rival_id].id,
        "number": 1,
        "kind": "csv",
    }
    for url in (*readers.build_urls(app, values), "/api/v1/log/entries"):
        response = client.get(url, headers={"Authorization": f"Bearer {token.secret}"}, buffered=True)
        assert response.status_code != 401, url
        assert_no_secret(url, response.data)
    emails = [
        mail for mail in read_emails(app.extensions["rensho-settings"].outbox_dir) if mail.to == seat.email
    ]
    assert emails
    for part in (part for mail in emails for part in mail.message.walk() if not part.is_multipart()):
        assert_no_secret("email", part.get_payload(decode=True))
