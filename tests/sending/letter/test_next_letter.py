"""What a later letter takes from earlier ones, and how drafts are titled, resumed and discarded."""

import io
from dataclasses import replace
from datetime import timedelta
from zipfile import ZipFile

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.letter_options import LetterOptions
from portal.document.plain_text import parse_document
from portal.drafting import service as drafting
from portal.drafting.imports.reader import import_text
from portal.drafting.imports.service import REMOVED_LINES_MESSAGE, create_imported_letter
from portal.drafting.working_copy import get_working_copy
from portal.members.people.signers import get_company_signers
from portal.members.privacy import erase_person
from portal.people import member_merge
from portal.rehearsal.scenario import publish_working_copy
from portal.sending.copies import copy_with_settings
from portal.sending.drafts import create_campaign, list_signers, save_signers
from portal.sending.privacy import erase_planned_signer
from portal.sending.signer_table import SignerTable
from portal.sending.signers import read_signer_table
from portal.signoffs import service as signoffs
from portal.signoffs.models import Visibility
from portal.signoffs.requests import service as requests
from portal.signoffs.rounds.closing import cancel_round
from tests.support.app import client_of
from tests.support.drafting.letters import FINISHED
from tests.support.scenarios.office import JANE, LETTER, YAMADA
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sending.staff_pages import NEW, LetterAuthor, press
from tests.support.statements import record_locks

BOB = "bob@acme.example"
TITLED = read_signer_table(f"Company,Name,Job title,Email\nAcme,Jane Smith,Head of Rights,{JANE}").signers


def copy(office):
    values = {"addressee": {"names": {}}, "collects_works": False}
    return replace(
        office, letter=db.run(copy_with_settings, office.staff, letter_id=office.letter.id, **values)
    )


def list_emails(office):
    return {signer.email for signer in db.read(list_signers, office.staff, letter_id=office.letter.id)}


def appoint(office, name, email, member_id=None):
    scope = {"letter_id": office.letter.id, "member_id": member_id or office.members["Acme, Inc."]}
    return db.run(requests.request_signature, office.staff, name=name, email=email, **scope)


def get_campaign(office):
    return db.fetch(campaigns.load_campaign, office.letter.campaign_id)


def update_campaign(office, **changes):
    view = get_campaign(office)
    values = {name: getattr(view, name) for name in ("title", "addressee", "summary", "order_rule")}
    db.run(campaigns.update_campaign, office.staff, campaign_id=view.id, **values | changes)


@pytest.mark.variation
def test_copy_is_sent_in_three_submissions_with_settings_but_no_deadline_or_message(office_site, office):
    update_campaign(office, collects_works=True, letter_options=LetterOptions(numbered=True))
    first = office.send(rule="unanimity", message="By Friday.", visibility=Visibility.counts)
    appoint(office, "Bob Ray", BOB)
    editor = office_site.post(office.staff, NEW, start="copy", copy=office.letter.id).location
    page = office_site.get(
        office.staff, office_site.post(office.staff, editor, **{"continue": "yes"}).location
    )
    assert "previous deadline" not in page
    round_id = press(office_site, page, 303, send="1").split("/")[-1]
    second = db.read(signoffs.get_round, office.staff, round_id=round_id)
    assert (second.rule, second.visibility) == (first.rule, first.visibility)
    assert second.deadline > first.deadline
    campaign = db.fetch(campaigns.load_campaign, second.campaign_id)
    assert (campaign.collects_works, campaign.letter_options.numbered) == (True, True)
    sent = db.read(requests.list_requests, office.staff, round_id=round_id).values()
    assert {(request.email, request.message) for request in sent} == {(BOB, ""), (YAMADA, "")}


def copy_text(site, office, texts, **fields):
    """Copy a letter with these *texts* on the New letter page. Return the copy and its editor's URL."""
    document = parse_document(tuple(texts), next(iter(texts)), texts)
    campaign_id, brief = office.letter.campaign_id, {"title": dict(document.subject)}
    original = db.run(
        lambda session, actor: drafting.add_letter(session, actor, campaign_id, brief, document, origins={}),
        office.staff,
    )
    editor = site.post(office.staff, NEW, start="copy", copy=original.id, **fields).location
    return db.fetch(drafting.load_letter, editor.split("/")[-2]), editor


@pytest.mark.parametrize(
    ("languages", "lines", "expected"),
    [
        (("ja", "en"), ["Ms Dana Roe", "President", "Orvane Bank", "4 Quay Road"], "en"),
        (("en", "ja"), ["みなと開発銀行", "総裁 浜田 渉 殿"], "ja"),
        (("ja",), ["Ms Dana Roe", "Orvane Ltd"], "ja"),
    ],
)
def test_address_typed_for_a_copy_is_the_block_of_one_language(
    office_site, office, languages, lines, expected
):
    texts = dict.fromkeys(languages, "# Fees\n\nWe object.")
    letter, _ = copy_text(office_site, office, texts, addressee="\n".join(lines))
    addressee = db.fetch(campaigns.load_campaign, letter.campaign_id).addressee
    assert addressee["blocks"] == {expected: {"lines": lines, "cc": []}}


def test_issued_letter_keeps_its_recipient_when_the_case_has_another(app_and_letter):
    app, issued = app_and_letter
    staff = issued.scenario.staff
    letter_id = issued.start_related_letter("Orvane Ltd")
    issued.issue_with(0, 2)
    revision_id = issued.scenario.round.revision_id
    issued.start_related_letter("Vantix Ltd")

    client = client_of(app, staff)
    assert "Fees · Orvane Ltd · " in client.get(NEW).text
    assert "To: Orvane Ltd" in client.get(f"/revisions/{revision_id}").text
    word = ZipFile(io.BytesIO(client.get(f"/revisions/{revision_id}.docx").data))
    assert b"Vantix" not in word.read("word/document.xml")

    new = db.run(
        copy_with_settings, staff, letter_id=letter_id, addressee={"names": {}}, collects_works=False
    )
    assert db.fetch(campaigns.load_campaign, new.campaign_id).addressee["names"] == {"en": "Orvane Ltd"}


def test_copy_omits_a_company_that_only_another_letter_of_the_case_asked(office):
    office.send(f"Acme, Jane Smith, {JANE}")
    imported, scope = import_text(LETTER, markdown=True), {"campaign_id": office.letter.campaign_id}
    second = replace(office, letter=db.run(create_imported_letter, office.staff, imported=imported, **scope))
    second.send(f"Acme, Jane Smith, {JANE}\nDelta Ltd, Bob Ray, {BOB}")
    assert (list_emails(copy(office)), list_emails(copy(second))) == ({JANE}, {JANE, BOB})


def test_copy_leaves_out_the_own_reference_and_says_so(office_site, office):
    texts = {
        "en": "# Fees\n\nOur ref: HG 26-014 {.reference}\n\nYour ref: 7 {.reference}\n\nWe object.",
        "ja": "# 料金\n\n港協発第14号 {.reference}\n\n反対します。",
    }
    letter, editor = copy_text(office_site, office, texts)
    copied = db.read(get_working_copy, office.staff, letter_id=letter.id)
    assert "Your ref: 7" in copied["en"].text
    assert "14" not in copied["en"].text + copied["ja"].text
    assert REMOVED_LINES_MESSAGE.render("en") in office_site.get(office.staff, editor)


@pytest.mark.parametrize("change", ["left_at = created_at", "is_supporter = true"])
def test_copy_lists_only_members(office, change):
    office.send()
    statement = sa.text(f"UPDATE member SET {change} WHERE contact_email = '{YAMADA}'")
    db.run(lambda session, _actor: session.execute(statement), office.staff)
    assert list_emails(copy(office)) == {JANE}


def test_copy_lists_a_merged_company_once(office):
    view = office.send(f"Acme, Jane Smith, {JANE}\nDelta Ltd, Bob Ray, {BOB}")
    db.run(cancel_round, office.staff, round_id=view.id, reason="Too early.")
    ids = {"twin_id": office.members["Acme, Inc."], "kept_id": office.members["Delta Ltd"]}
    shown = db.read(member_merge.preview_member_merge, office.staff, **ids).digest
    db.run(member_merge.merge_members, office.staff, expected_digest=shown, **ids)
    assert list_emails(copy(office)) == {BOB}


@pytest.mark.variation
def test_review_of_a_copy_warns_of_every_name_that_is_not_public(office_site, office):
    office.edit("the fees", "the fees of Acme, Inc. and Delta Ltd")
    office.send(f"ACME, Jane Smith, {JANE}\nDelta Ltd, Bob Stone, {BOB}")
    for address in (JANE, BOB):
        code_page = LinkVisitor(office_site.app, address).press(
            "Approve and sign", title="Counsel", naming="unnamed"
        )
        code_page.enter_code("Confirm and sign")
    editor = office_site.post(office.staff, NEW, start="copy", copy=office.letter.id).location
    review = office_site.get(office.staff, editor.replace("/edit", "/review"))
    assert "Not public in this campaign: “Acme, Inc.”, “Delta Ltd”." in review


@pytest.mark.variation
def test_replaced_signer_does_not_return_through_an_older_case(office_on_each_database):
    office = office_on_each_database
    office.send(TITLED)
    second = copy(office)
    second.send()
    appoint(second, "Bob Ray", BOB)
    appoint(office, "Jane Smith", JANE)  # Only renews her link to the first letter.
    assert list_emails(copy(office)) == {BOB}
    erased = {"emails": [BOB], "name": "Erased", "instead": "x@erased.invalid"}
    db.run(lambda session, _: erase_person(session, person_id="", signed=True, **erased), office.staff)
    assert list_emails(copy(office)) == {"legal@acme.example"}


def test_imported_title_is_shown_on_company_page_and_does_not_pass_to_successor(office_site, office):
    office.send(TITLED)
    acme = office.members["Acme, Inc."]
    assert acme in office_site.get(office.staff, "/members?signatory=yes")
    assert "Head of Rights" in office_site.get(office.staff, f"/members/{acme}")
    assert appoint(office, "Bob Ray", JANE).title == ""
    assert db.fetch(get_company_signers, None)[acme].title == ""
    table = SignerTable()
    table.add(TITLED)
    table.edit({"name-0": "Bob Ray", "title-0": "Head of Rights"})
    assert table.signers[0].title == ""


@pytest.mark.variation
def test_planned_title_is_stored_and_erased(office):
    db.run(save_signers, office.staff, letter_id=office.letter.id, signers=TITLED)
    assert db.read(list_signers, office.staff, letter_id=office.letter.id)[0].title == "Head of Rights"
    db.run(lambda session, _actor: erase_planned_signer(session, [JANE]), office.staff)
    assert office.column("SELECT title FROM planned_signer") == [""]


@pytest.mark.integration
def test_earlier_title_is_offered_only_after_the_code(app, office):
    office.send()
    copy(office).send()
    before = LinkVisitor(app)
    unsigned = before.text
    before.press("Approve and sign", title="Head of Rights", naming="public").enter_code("")
    copy(office).send()
    visitor = LinkVisitor(app)
    assert visitor.text == unsigned
    assert "Head of Rights" not in visitor.client.get(visitor.link).text
    visitor.press("Approve and sign", naming="public").enter_code("")
    assert visitor.html.xpath("//input[@name='title']/@value") == ["Head of Rights"]


@pytest.mark.variation
def test_replaced_signer_stays_the_contact_only_if_staff_entered_it(office_on_each_database):
    office = office_on_each_database
    lines = f"Acme, Jane Smith, legal@acme.example\nAozora, Taro Yamada, {YAMADA}"
    office.send(lines, actor=replace(office.staff, at=office.staff.at + timedelta(seconds=1)))
    for member_id in office.column("SELECT member_id FROM roll_entry"):
        appoint(office, "Bob Ray", BOB, member_id)
    contacts = office.column("SELECT contact_email FROM member")
    assert ("legal@acme.example" in contacts, YAMADA in contacts) == (True, False)


@pytest.mark.variation
def test_title_follows_subject_until_staff_set_one(office):
    office.edit("Harbour fees", "Dock fees")
    assert get_campaign(office).title == {"en": "Dock fees"}
    office.send()
    office.edit("Dock fees", "Quay fees")
    assert get_campaign(office).title == {"en": "Dock fees"}
    office.send(note="New subject.")
    assert get_campaign(office).title == {"en": "Quay fees"}
    update_campaign(office, title={"en": "Spring letter"})
    office.edit("Quay fees", "Pier fees")
    office.send(note="New subject.")
    assert get_campaign(office).title == {"en": "Spring letter"}


@pytest.mark.variation
def test_campaign_created_before_its_letter_keeps_its_title(office):
    earlier = replace(office.staff, at=office.staff.at - timedelta(seconds=1))
    view = db.run(create_campaign, earlier, addressee={"names": {}}, subject={"en": "Harbour fees"})
    imported = import_text(LETTER, markdown=True)
    office.letter = db.run(create_imported_letter, office.staff, campaign_id=view.id, imported=imported)
    office.edit("Harbour fees", "Dock fees")
    assert get_campaign(office).title == {"en": "Harbour fees"}


@pytest.mark.variation
def test_draft_discarded_from_status_cannot_be_copied(office_site, office):
    assert "Harbour fees · Ministry · " in office_site.get(office.staff, NEW)
    status, action = f"/campaigns/{office.letter.campaign_id}/status", f"/drafts/{office.letter.id}/abandon"
    assert action in office_site.get(office.staff, status)
    office_site.post(office.staff, action, page=status)
    assert "Harbour fees" not in office_site.get(office.staff, NEW)


@pytest.mark.variation
def test_back_and_reload_lead_to_the_same_draft(office_site, office):
    user = LetterAuthor(office_site)
    first = user.start(text=FINISHED, form_id="first", copy="").submit().response.location
    assert user.client.get(f"{NEW}?form_id=first").location == first
    assert "Continue with that draft" in user.start(text=FINISHED, form_id="first", copy="").page
    assert user.submit().response.location == first
    assert len(office.column("SELECT id FROM letter")) == 2


def test_officer_above_a_name_with_typographic_apostrophe_is_not_a_company():
    text = f"{LETTER}\n\nMary Oak\nChief Executive, Harbour Pilots’ Guild"
    assert "Mary Oak" not in import_text(text).signatories


@pytest.mark.parametrize("names", [{}, {"en": "Port Authority"}])
def test_options_about_the_recipient_are_copied_only_for_the_same_one(office, names):
    options = LetterOptions(numbered=True, cites_list=True, recipient_language="ja")
    update_campaign(office, letter_options=options)
    values = {"addressee": {"names": names}, "collects_works": False}
    office.letter = db.run(copy_with_settings, office.staff, letter_id=office.letter.id, **values)
    assert get_campaign(office).letter_options == (LetterOptions(numbered=True) if names else options)


@pytest.mark.variation
def test_review_warns_only_if_a_replaced_signer_is_typed_again(office_site, office):
    office.send()
    letter_id = copy(office).letter.id
    path = f"/drafts/{letter_id}/review"
    appoint(office, "Bob Ray", BOB)
    assert JANE not in office_site.get(office.staff, path)
    db.run(save_signers, office.staff, letter_id=letter_id, signers=TITLED)
    assert f"({JANE}) is no longer the current signer" in office_site.get(office.staff, path)


@pytest.mark.variation
def test_retitling_locks_the_campaign_first(office):
    with record_locks() as saving:
        office.edit("Harbour fees", "Dock fees")
    with record_locks() as publishing:
        publish_working_copy(office.staff, office.letter.id, "First draft.")
    assert saving[:2] == publishing[:2] == ["campaign", "letter"]
