"""Record an emailed answer from the company's row on Status."""

import io
import re
from dataclasses import replace

import pytest

from portal import db
from portal.campaigns.secrets import list_terms
from portal.sending.signers import read_signer_table
from portal.signoffs import tally
from portal.signoffs.signed_works.confirmation import report_unsigned_list
from portal.signoffs.signed_works.earlier_lists import provide_list
from portal.signoffs.signed_works.signing_list import parse_titles
from portal.works.formats.doubts import UNANSWERED
from tests.signoffs.views.browsing import Tab, answer_questions, read_questions
from tests.support.queued_mail import read_mail
from tests.support.scenarios.office import ACME, JANE, KIM, LINES, ORLA, add_second_staff, revise
from tests.support.sending.link_visitor import LinkVisitor, list_signatories

APPROVE, EMAIL = "Record approval and authority to send", "Yes, add us. <b>Jane</b>"


@pytest.fixture
def staff(office_site, office):
    return office_site.client(office.staff)


def send(office, **changes):
    signers = [replace(signer, title="Counsel") for signer in read_signer_table(LINES).signers]
    return office.send(signers, **changes)


def find_links(staff, view):
    status = Tab(staff, staff.get(f"/rounds/{view.id}"))
    return status.html.xpath("//tr[contains(th, $name)]//a[starts-with(., 'Record answer')]/@href", name=ACME)


def open_form(staff, view):
    (path,) = find_links(staff, view)
    return Tab(staff, staff.get(path))


def count_visible_words(page):
    return len(
        " ".join(page.html.xpath("//main//text()[not(ancestor::details) or ancestor::summary]")).split()
    )


def get_answer(office, view):
    return db.fetch(tally.get_latest_answers, view.id).get(office.members[ACME])


def open_receipt(office, view, page):
    return page.open(f"/signoffs/{get_answer(office, view).id}")


@pytest.mark.integration
def test_emailed_yes_takes_one_short_form_and_a_colleague_confirms_it(office_site, office, staff):
    view, colleague = send(office), add_second_staff(office)
    form = open_form(staff, view)
    assert count_visible_words(form) <= 120
    assert "Revision 1" in form.text
    assert len(form.html.xpath("//input[@name='naming'][@required]")) == 3
    assert [form.value(name) for name in ("name", "office", "naming")] == ["Jane Smith", "Counsel", None]
    assert "Awaiting confirmation" in form.press(APPROVE, pasted=EMAIL, naming="public").text
    assert (get_answer(office, view), find_links(staff, view)) == (None, [])
    assert "already has a pending answer" in form.open(form.path).text
    assert f'href="/rounds/{view.id}/heard"' in staff.get(f"/rounds/{view.id}").text

    (link,) = re.findall(r"/heard/\w+", read_mail(KIM)[-1])
    evidence = Tab(office_site.client(colleague), office_site.client(colleague).get(link))
    assert EMAIL in evidence.text
    evidence.press("Confirm answer")
    answer = get_answer(office, view)
    assert (answer.consents.naming, answer.consents.corrections) == ("public", False)
    assert answer.recorded["channel"] == "mail"
    assert "will be named publicly" in read_mail(JANE)[-1]


def test_naming_must_be_chosen(office, staff):
    view = send(office)
    page = open_form(staff, view).press(APPROVE, pasted=EMAIL, naming=None)
    assert (page.status, page.value("pasted").strip()) == (422, EMAIL)
    assert "Name disclosure : Select what the company agreed to." in page.text
    page.press(APPROVE, naming="unnamed", pasted=None, files=(io.BytesIO(b"Yes."), "a.eml"))
    assert get_answer(office, view).consents.naming == "unnamed"


@pytest.mark.integration
def test_listing_must_be_chosen_if_there_is_a_list(letter, staff):
    view = send(letter)
    add_second_staff(letter)
    form = open_form(staff, view)
    assert not form.html.xpath("//input[@name='listing'][@required]")
    upload = form.open(form.html.xpath("//a[.='Add a works list']/@href")[0])
    upload.press("Upload", file=(io.BytesIO(b"Title\nSun"), "works.csv")).press("Submit this list")
    form = open_form(staff, view)
    assert count_visible_words(form) <= 155  # With the list and its checkbox.
    page = form.press(APPROVE, pasted=EMAIL)
    assert "Listing of works : Select what the company agreed to." in page.text
    assert "Listing of works Only the recipients" in page.press(APPROVE, listing="addressee").text


def test_unnamed_company_needs_no_listing_and_its_works_are_withheld(letter, staff):
    view = send(letter)
    open_form(staff, view).press(APPROVE, pasted=EMAIL, naming="unnamed", works_titles="Sun")
    answer = get_answer(letter, view)
    assert (answer.works, answer.consents.listing) == (1, "withheld")


@pytest.mark.integration
def test_time_is_not_offered_once_the_letter_has_changed(office, staff):
    assert open_form(staff, send(office)).value("at")
    form = open_form(staff, revise(office))
    assert not form.value("at")
    assert "Check that the answer refers to it." in form.text


@pytest.mark.integration
def test_time_is_not_offered_after_a_withdrawal(app, office, staff):
    view = send(office)
    open_form(staff, view).press(APPROVE, pasted=EMAIL)
    LinkVisitor(app).start_session().follow("Withdraw answer").press("Withdraw")
    assert not open_form(staff, view).value("at")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("decision", "link", "button"),
    [
        ("decline", "Decline", "Record that the company declines"),
        ("abstain", "Abstain", "Record that the company abstains"),
        (
            "approve_with_reservation",
            "Sign with a reservation",
            "Record approval with a reservation, and authority to send",
        ),
    ],
)
def test_other_answers_can_be_recorded_by_telephone(office, staff, decision, link, button):
    view = send(office)
    form = open_form(staff, view)
    form = form.open(form.html.xpath("//main//a[.=$label]/@href", label=link)[0])
    form.press(button, pasted="Call note.", channel="telephone", reservation="Not the fees.")
    answer = get_answer(office, view)
    assert (answer.decision, answer.recorded["channel"]) == (decision, "telephone")


@pytest.mark.integration
def test_company_changes_its_naming_by_signing(app, office, staff):
    view = send(office)
    open_form(staff, view).press(APPROVE, pasted=EMAIL, naming="public")
    assert "sign it while signing is open" in " ".join(read_mail(JANE)[-1].split())
    LinkVisitor(app).start_session().press("Approve and sign", title="Counsel", naming="unnamed")
    assert get_answer(office, view).consents.naming == "unnamed"


@pytest.mark.integration
def test_company_keeps_its_name_off_the_letter_after_signing_has_closed(app, office_site, office, staff):
    view = office.send(f"ACME, Jane Smith, {JANE}\nBoyne, Orla Byrne, {ORLA}", rule="1/2")
    LinkVisitor(app, ORLA).sign()
    open_form(staff, view).press(APPROVE, office="Counsel", pasted=EMAIL, naming="public")
    assert "select “Make our name more private”" in " ".join(read_mail(JANE)[-1].split())
    jane = LinkVisitor(app)
    office_site.post(office.staff, f"/rounds/{view.id}/close", page=f"/rounds/{view.id}")
    assert office.column("SELECT state FROM round") == ["carried"]
    assert len(list_signatories(app, office)) == 2
    jane.start_session().follow("Make our name more private")
    assert jane.press("Save").status == 422
    for naming, label in (("addressee", "Named to the recipient only"), ("unnamed", "Counted but not named")):
        jane.open(f"/rounds/{view.id}/naming").press("Save", naming=naming)
        assert "A more private choice" in jane.text
        assert re.search(f"{ACME}.*,{label}", staff.get(f"/campaigns/{view.campaign_id}/board.csv").text)
    assert "Make our name more private" not in jane.text
    assert [one["consent"] for one in list_signatories(app, office) if ACME in one["names"].values()] == [
        "unnamed"
    ]


@pytest.mark.integration
def test_titles_are_recorded_with_the_answer_or_not_at_all(letter, staff):
    view = send(letter)
    add_second_staff(letter)
    page = open_form(staff, view).press(APPROVE, naming="public", works_titles="1. Sun\n2. Moon\netc.")
    assert "Listing of works : Select" in page.text
    page = page.press(APPROVE, listing="public")
    assert UNANSWERED.render("en") in page.text
    page = page.press(APPROVE, **answer_questions(page, {"etc.": "omit"}))
    assert "Paste or attach evidence" in page.text
    assert not letter.column("SELECT id FROM works_submission")
    for _attempt in range(2):
        assert page.press(APPROVE, pasted=EMAIL).html.xpath("//main//li/bdi/text()") == ["Sun", "Moon"]


@pytest.mark.integration
def test_staff_list_a_marked_line_only_if_the_company_said_so(letter, staff):
    view = send(letter)
    add_second_staff(letter)
    fields = {"naming": "public", "listing": "public", "pasted": EMAIL}
    page = open_form(staff, view).press(APPROVE, works_titles="Films:\nSun (confidential)", **fields)
    page = page.press("List them")
    assert read_questions(page) == {"Films:": "list", "Sun (confidential)": None}
    answers = answer_questions(page, {"Films:": "omit", "Sun (confidential)": "cleared"})
    assert not letter.column("SELECT id FROM works_submission")
    assert page.press(APPROVE, **answers).html.xpath("//main//li/bdi/text()") == ["Sun (confidential)"]


@pytest.mark.integration
def test_titles_extend_a_list_from_staff_unless_the_page_is_stale(app, letter, staff):
    view = send(letter)
    form, stale = open_form(staff, view), open_form(staff, view)
    fields = {"pasted": EMAIL, "naming": "public", "listing": "public"}
    form.press(APPROVE, works_titles="Sun\nMoon", **fields)
    assert get_answer(letter, view).works == 2
    page = stale.press(APPROVE, works_titles="Moon\nStar", **fields)
    assert "list has changed" in page.text
    page.press(APPROVE)
    assert get_answer(letter, view).works == 3


@pytest.mark.integration
def test_approved_letter_leads_to_reopening_and_keeps_a_typed_form(app, office_site, office, staff):
    view = office.send(
        f"ACME, Jane Smith, {JANE}\nBoyne, Orla Byrne, {ORLA}", rule="1/2", pause_at_deadline=True
    )
    LinkVisitor(app, ORLA).sign()
    form = open_form(staff, view)
    office_site.post(office.staff, f"/rounds/{view.id}/close", page=f"/rounds/{view.id}")
    late = form.press(APPROVE, office="Counsel", pasted=EMAIL, naming="public")
    assert (late.status, late.value("pasted").strip()) == (422, EMAIL)
    reopening = form.open(form.path)
    assert reopening.press("Reopen signing").path == form.path
    late.press(APPROVE)
    assert get_answer(office, view).approves


@pytest.mark.integration
def test_job_title_is_optional_and_corrections_are_asked_in_plain_view(office, staff):
    view = office.send()
    form = open_form(staff, view)
    assert form.html.xpath("//input[@name='typos'][not(ancestor::details)]")
    assert form.value("typos") is None
    form.press(APPROVE, pasted=EMAIL, naming="public")
    assert "Jane Smith answered by email" in open_receipt(office, view, form).text
    assert "Company representative: Jane Smith\n" in read_mail(JANE)[-1]


@pytest.mark.integration
@pytest.mark.parametrize("by_staff", [False, True])
def test_yes_with_titles_to_follow_makes_no_listing_choice(app, letter, staff, by_staff):
    view, fields = send(letter), {"pasted": EMAIL, "naming": "public", "typos": "yes"}
    form = open_form(staff, view)
    form.press(APPROVE, **fields)
    assert "Listing of works" not in open_receipt(letter, view, form).text
    consents = get_answer(letter, view).consents
    assert (consents.listing, consents.allows_listing, consents.corrections) == (None, False, True)
    assert "Editorial corrections: allowed" in read_mail(JANE)[-1]
    if by_staff:
        (path,) = form.open(f"/rounds/{view.id}").html.xpath("//a[starts-with(., 'Record titles')]/@href")
        page = form.open(path)
        assert "earlier choice" not in page.text
        page.press(APPROVE, works_titles="Sun\nMoon", listing="public", at=form.value("at"), **fields)
    else:
        jane = LinkVisitor(app).press("Approve and sign", works_titles="Sun\nMoon", naming="public")
        assert "allowed less" not in jane.enter_code("Confirm and sign").text
    answer = get_answer(letter, view)
    assert (answer.works, answer.consents.listing) == (2, "public")


@pytest.mark.integration
def test_later_silence_keeps_the_choice_to_withhold_works(letter, staff):
    view = send(letter)
    form = open_form(staff, view)
    form.press(APPROVE, pasted=EMAIL, listing="withheld", typos="yes")
    consents = get_answer(letter, view).consents
    assert (consents.listing, consents.corrections) == ("withheld", True)
    form.press(APPROVE, pasted=EMAIL, typos=None, key="another-form")
    consents = get_answer(letter, view).consents
    assert (consents.listing, consents.corrections) == (None, False)
    assert "earlier choice Listing of works Nobody" in form.open(form.path).text


@pytest.mark.integration
def test_titles_are_secret_until_a_listing_is_chosen(letter, staff):
    view = send(letter)
    open_form(staff, view).press(APPROVE, pasted=EMAIL, naming="public")
    company = {"campaign_id": view.campaign_id, "member_id": letter.members[ACME]}
    db.run(provide_list, letter.staff, rows=parse_titles("Paper Moon"), **company)
    secret, _public = db.fetch(list_terms, view.campaign_id)
    assert [term.text for term in secret] == ["Paper Moon"]


@pytest.mark.integration
def test_list_that_follows_a_yes_leads_to_a_prefilled_form(letter, staff):
    view = send(letter)
    form = open_form(staff, view)
    form.press(APPROVE, pasted=EMAIL, naming="addressee", typos="yes")
    upload = form.open(form.html.xpath("//a[.='Add a works list']/@href")[0])
    page = upload.press("Upload", file=(io.BytesIO(b"Title\nSun"), "works.csv")).press("Submit this list")
    assert [page.value(name) for name in ("naming", "typos", "with_list", "listing")] == [
        "addressee",
        "yes",
        "y",
        None,
    ]
    db.run(report_unsigned_list, letter.staff, campaign_id=view.campaign_id, member_id=letter.members[ACME])
    assert not any("list has changed" in mail for mail in read_mail(JANE))
    page.press(APPROVE, pasted="Our titles.", listing="addressee", at=form.value("at"))
    assert get_answer(letter, view).works == 1
