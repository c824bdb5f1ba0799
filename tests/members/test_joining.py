"""Joining is optional: it causes no needless email, and what a contact corrects is kept."""

from dataclasses import replace
from datetime import timedelta

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.drafting.imports.reader import import_text
from portal.letters.issuance import service as issuance
from portal.members.invitations.contacts import invite_contacts
from portal.members.invitations.joining import join_as_contact
from portal.members.invitations.overview import JoinState, get_join_statuses
from portal.members.invitations.reminders import send_due_invitation_reminders
from portal.members.models import Invitation
from portal.members.people import service as people
from portal.members.people.colleagues import CompanyPerson
from portal.members.registry.service import edit_member, load_member
from portal.members.registry.validation import MemberRow
from portal.notifications.models import Message
from portal.people.listing import list_people
from portal.sending import drafts
from portal.signoffs import service as signoffs
from portal.signoffs.requests import mailbox
from portal.signoffs.rounds.closing import close_round
from tests.signoffs.views.browsing import Tab
from tests.support.actors import anonymous_actor
from tests.support.arguments import countersigning_arguments
from tests.support.factories import add_user
from tests.support.queued_mail import find_last
from tests.support.rows import execute
from tests.support.scenarios.link_signer import read_secrets
from tests.support.scenarios.office import JANE, LETTER
from tests.support.scenarios.voting_site import Site
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sending.staff_pages import enter_signers
from tests.support.sessions import client_for
from tests.support.signing import click

LINE = f"Acme Inc., Jane Smyth, {JANE}"


@pytest.fixture
def acme(office):
    """Make Jane the contact of Acme, with her name misspelt, and return the member's ID."""
    member = db.fetch(load_member, office.members["Acme, Inc."])
    contact = {"contact_email": JANE, "contact_name": "Jane Smyth", "contact_title": "Counsel"}
    row = replace(MemberRow.from_view(member), **contact)
    earlier = system_actor(office.staff.at - timedelta(days=1))
    db.run(edit_member, earlier, member_id=member.id, row=row, expected_digest=member.digest)
    return member.id


def invite(office, member_id):
    db.run(invite_contacts, office.staff, member_ids=[member_id])
    return find_last(JANE, r"/invitation/([\w-]+)")


def remind(office):
    """Deliver what is queued, and return the number of reminders to join on the first day that has any."""
    execute(sa.update(Message).values(state="sent", secret=None))
    return send_due_invitation_reminders(system_actor(office.staff.at + timedelta(days=3)))


def get_status(office, member_id):
    return db.read(get_join_statuses, system_actor(office.staff.at + timedelta(days=30)))[member_id]


def join(token, name="Jane Smith", title="Head of Legal"):
    db.run(join_as_contact, anonymous_actor(), token=token, name=name, title=title)


@pytest.mark.variation
def test_contact_who_has_no_letter_is_reminded(office, acme):
    invite(office, acme)
    assert remind(office) == 1


@pytest.mark.variation
@pytest.mark.parametrize("is_invited_first", [True, False])
def test_nobody_is_reminded_to_join_after_a_letter(office, acme, is_invited_first):
    if is_invited_first:
        invite(office, acme)
    office.send(LINE)
    if not is_invited_first:
        invite(office, acme)
    assert remind(office) == 0


def test_invite_all_leaves_out_a_company_that_was_sent_a_letter(app, office, acme):
    assert get_status(office, acme).needs_invitation
    office.send(LINE)
    page = lxml.html.fromstring(Site(app, office).client(office.staff).get("/members").text)
    (cell,) = page.xpath("//tr[contains(th, 'Acme')]/td[@data-label='Invitation']")
    assert cell.text_content().strip() == "—"
    assert JANE not in [one.email for one in db.run(invite_contacts, office.staff)]
    assert get_status(office, acme).offers_invitation


@pytest.mark.variation
def test_only_a_correct_code_from_a_link_counts_as_joining(app, office, acme):
    invite(office, acme)
    office.send(LINE)
    visitor = LinkVisitor(app).press("Approve and sign", title="Counsel")
    visitor.press("Confirm and sign", email_code="wrong")
    assert get_status(office, acme).main.state is JoinState.expired
    visitor.enter_code("Confirm and sign")
    status = get_status(office, acme)
    assert (status.main.state, status.other_invitations) == (JoinState.joined, ())
    assert "Invited to join" not in Site(app, office).get(office.staff, f"/members/{acme}")


@pytest.mark.variation
def test_officer_joins_by_signing_through_her_account(app, office, acme):
    invite(office, acme)
    officer = add_user(Role.officer, name="Jane Smyth", email=JANE, language="en")
    office.send(LINE)
    client = client_for(app, officer.person_id)
    page = Tab(client, client.get(LinkVisitor(app).link, follow_redirects=True))
    assert "Thank you" in page.press("Approve and sign", title="Counsel", naming="public").text
    assert get_status(office, acme).main.state is JoinState.joined


@pytest.mark.variation
def test_sign_in_code_counts_as_joining(app, office, acme):
    token = invite(office, acme)
    browser_token = db.run(mailbox.send_code, anonymous_actor(), email=JANE)
    code = read_secrets("signoffs/code", JANE)[-1]["code"]
    mailbox.sign_in(anonymous_actor(), email=JANE, browser_token=browser_token, code=code)
    assert (get_status(office, acme).main.state, remind(office)) == (JoinState.joined, 0)
    client = app.test_client()
    assert "Check your details" in client.get(f"/invitation/{token}").text
    execute(sa.update(Invitation).values(expires_at=office.staff.at))
    assert client.get(f"/invitation/{token}").location == "/?sign_in=1"


@pytest.mark.variation
@pytest.mark.parametrize(
    ("language", "expected"),
    [
        ("en", [("Company name (English)", "Delta Ltd"), ("Company name (Japanese)", "株式会社デルタ")]),
        ("ja", [("会社名（日本語）", "株式会社デルタ"), ("会社名（英語）", "Delta Ltd")]),
    ],
)
def test_join_labels_both_names_with_the_readers_first(app, office, language, expected):
    db.run(invite_contacts, office.staff, member_ids=[office.members["Delta Ltd"]])
    token = find_last("legal@delta.example", r"/invitation/([\w-]+)")
    execute(sa.update(Invitation).values(language=language))
    page = app.test_client().get(f"/invitation/{token}", headers={"Accept-Language": language})
    labels = lxml.html.fromstring(page.text).xpath("//label[starts-with(@for, 'name_')]")
    assert [(label.text, label.for_element.value) for label in labels] == expected


def test_used_invitation_leads_to_your_letters_but_grants_nothing(app, office, acme):
    token = invite(office, acme)
    join(token)
    office.send(LINE)
    visitor = LinkVisitor(app).open(f"/invitation/{token}")
    assert visitor.path == "/sign-in"
    assert "Harbour fees" not in visitor.text
    visitor.press("Email me a code", email=JANE)
    visitor.press("Sign in", email_code=read_secrets("signoffs/code", JANE)[-1]["code"])
    for page in (visitor.text, visitor.open(f"/invitation/{token}").text):
        assert "Your letters" in page
        assert "Harbour fees" in page


@pytest.mark.integration
def test_signer_who_answers_at_once_gets_five_emails(app, office, acme):
    invite(office, acme)
    view = office.send(LINE)
    visitor = LinkVisitor(app).sign()
    remind(office)
    if db.read(signoffs.get_round, office.staff, round_id=view.id).state == "open":
        db.run(close_round, office.staff, round_id=view.id)
    installation = app.extensions["rensho-installation"]
    digests = {"revision_digest": view.revision_digest, "frame_digest": view.frame_digest}
    issue = db.run(
        issuance.countersign_and_issue,
        office.staff,
        round_id=view.id,
        installation=installation,
        **digests,
        **countersigning_arguments(accept_empty_annex=True),
    )
    issuance.seal_issue(office.staff, issue_id=issue.id, installation=installation)
    app.extensions["rensho-worker"]().drain()
    assert office.column(f"SELECT template FROM message WHERE recipient = '{JANE}' ORDER BY id") == [
        "invitation",
        "signoffs/request",
        "signoffs/code",
        "signoffs/receipt",
        "letters/issued",
    ]
    (link,) = visitor.open(visitor.link).html.xpath("//a[.='Text only (Word)']/@href")
    assert visitor.client.get(link).data.startswith(b"PK")
    staff, word = Site(app, office).client(office.staff), f"/rounds/{view.id}/preview.pdf?as=docx"
    assert word in staff.get(f"/issues/{issue.id}").text
    assert staff.get(word).data.startswith(b"PK")


def suggest(office, member_id):
    signers = db.read(drafts.suggest_signers, office.staff)
    return next(signer for signer in signers if signer.member_id == member_id)


@pytest.mark.variation
@pytest.mark.parametrize("name", ["Jane Smith", "Jane Smyth"])
def test_own_correction_is_kept_for_the_next_letter(app, office, acme, name):
    token = invite(office, acme)
    office.send([suggest(office, acme)])
    join(token, name)
    signer = suggest(office, acme)
    assert (signer.name, signer.title) == (name, "Head of Legal")
    letter = {"addressee": {"names": {"en": "Port"}}, "imported": import_text(LETTER, markdown=True)}
    office.letter = db.run(drafts.create_letter, office.staff, **letter)
    office.send([signer])
    assert LinkVisitor(app).html.xpath("//input[@name='title']/@value") == ["Head of Legal"]


def test_replaced_contact_does_not_become_the_signer_by_joining(office, acme):
    token = invite(office, acme)
    office.send("Acme Inc., Bob Ray, bob@acme.example")
    join(token)
    assert suggest(office, acme).name == "Bob Ray"


@pytest.mark.variation
@pytest.mark.parametrize(("button", "name"), [("Accept name", "Apex Ltd"), ("Dismiss", "Acme, Inc.")])
def test_deciding_a_name_keeps_the_entries_on_review(app, office, acme, button, name):
    details = {"name": "Jane Smith", "title": "", "company_names": {"name_en": "Apex Ltd"}}
    signers = [suggest(office, acme)]
    db.run(lambda session, _actor: drafts.store_signers(session, office.letter.id, signers), office.staff)
    db.run(join_as_contact, anonymous_actor(), token=invite(office, acme), **details)
    staff = Site(app, office).client(office.staff)
    page = click(staff, staff.get(f"/drafts/{office.letter.id}/review"), button, message="Please sign soon")
    assert db.fetch(load_member, acme).names["en"] == name
    assert "Please sign soon" in page.text
    assert "Accept name" not in page.text
    assert "matches the member" not in page.text


@pytest.mark.variation
@pytest.mark.parametrize("is_same_person", [True, False])
@pytest.mark.parametrize("name", ["jane smyth", ""])
def test_new_address_is_corrected_only_if_staff_say_so(app, office, acme, is_same_person, name):
    token, view, address = invite(office, acme), office.send(LINE), "j.smyth@acme.example"
    staff = Site(app, office).client(office.staff)
    page = staff.get(f"/rounds/{view.id}/signers/{acme}")
    page = click(staff, page, "Send request", name=name, email=address)
    assert [entry.key for entry in db.read(list_people, office.staff, member_id=acme)] == [JANE]
    page = click(staff, page, "Correct address and send" if is_same_person else "Send request")
    assert page.request.path == f"/rounds/{view.id}"
    assert "Approve and sign" in LinkVisitor(app, address).text
    member = db.fetch(load_member, acme)
    if is_same_person:
        assert (member.contact_name, member.contact_title) == ("Jane Smyth", "Counsel")
    assert member.contact_email == (address if is_same_person else JANE)
    assert len(db.read(list_people, office.staff, member_id=acme)) == (1 if is_same_person else 2)
    assert "Check your details" not in app.test_client().get(f"/invitation/{token}").text


@pytest.mark.parametrize("is_sent", [False, pytest.param(True, marks=pytest.mark.variation)])
def test_review_offers_to_correct_the_signers_address(app, office, acme, is_sent):
    staff, address = Site(app, office).client(office.staff), "j.smyth@acme.example"
    if is_sent:
        office.send(LINE)
        office.edit("keep the fees", "cut the fees")
    path = enter_signers(staff, office.letter.id, lines=f"Acme Inc., Bob Ray, {address}")
    assert "Correct address" not in staff.get(path).text
    path = enter_signers(staff, office.letter.id, lines=f"Acme Inc., Jane Smyth, {address}")

    page = click(staff, staff.get(path), "Correct address")

    assert page.request.path == path
    assert "Correct address" not in page.text
    assert "Future letters too" not in page.text
    (entry,) = db.read(list_people, office.staff, member_id=acme)
    assert (entry.person, entry.is_signer) == (CompanyPerson(address, "Jane Smyth", "Counsel"), True)
    assert len(entry.cases) == is_sent


@pytest.mark.parametrize("was_invited", [True, pytest.param(False, marks=pytest.mark.variation)])
def test_replaced_contact_is_not_invited_even_if_no_signer_remains(app, office, acme, was_invited):
    if was_invited:
        invite(office, acme)
    view, bob = office.send(LINE), "bob@acme.example"
    staff = Site(app, office).client(office.staff)
    click(staff, staff.get(f"/rounds/{view.id}/signers/{acme}"), "Send request", name="Bob Ray", email=bob)
    db.run(people.remove_person, office.staff, member_id=acme, email=bob)
    assert JANE not in [one.email for one in db.run(invite_contacts, office.staff)]
    assert not get_status(office, acme).offers_invitation
    assert not db.run(invite_contacts, office.staff, member_ids=[acme])


@pytest.mark.variation
@pytest.mark.parametrize("is_in_table", [False, True])
def test_open_signers_page_does_not_undo_corrections(app, office, acme, is_in_table):
    staff = Site(app, office).client(office.staff)
    page = staff.get(f"/drafts/{office.letter.id}/signers")
    if is_in_table:
        page = click(staff, page, "Continue", picked=acme, **{"update-table": "1"})
    member = db.fetch(load_member, acme)
    contact = {"contact_name": "Jane Smith", "contact_title": "CEO", "contact_email": "js@acme.example"}
    row = replace(MemberRow.from_view(member), names={"en": "Apex Ltd"}, **contact)
    db.run(edit_member, office.staff, member_id=acme, row=row, expected_digest=member.digest)
    assert "Apex Ltd" in click(staff, page, "Continue", picked=acme).text
    (signer,) = db.read(drafts.list_signers, office.staff, letter_id=office.letter.id)
    assert (signer.member_id, signer.name, signer.title, signer.email) == (acme, *contact.values())
