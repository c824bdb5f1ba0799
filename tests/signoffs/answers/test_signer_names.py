"""A signer corrects their name before signing, or confirms a correction that staff made afterwards."""

from dataclasses import replace

import lxml.html
import pytest

from portal import db
from portal.core.errors import StaleDataError
from portal.core.permissions import Role
from portal.members.registry.service import edit_member
from portal.members.registry.validation import MemberRow
from portal.signoffs.requests.links import _name_signers
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.requests.recipients import list_round_recipients
from portal.signoffs.requests.stage import build_round_stage
from portal.signoffs.signed_works.entries import list_entries, require_entries_seen
from tests.support.factories import give_seat, make_person
from tests.support.queued_mail import read_mail
from tests.support.scenarios.office import JANE, revise
from tests.support.scenarios.signer_names import ANSWER, SignerNames
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sessions import client_for

NEW = "Jane Smyth"


@pytest.fixture
def case(app, office):
    return SignerNames(app, office)


def test_signer_corrects_their_name_only_with_a_code(app, case):
    signer = LinkVisitor(app)
    before = signer.text
    assert "You are signing as Jane Smith." in before
    signer.press("Approve and sign", signer_name=NEW, **ANSWER)
    assert not case.list_receipts()
    signer.enter_code("Confirm and sign")
    printed, certificate = case.preview()
    assert (printed, certificate["Answered by"], certificate["Name in the request"]) == (
        NEW,
        NEW,
        "Jane Smith",
    )
    assert case.get_member().contact_name == "Jane Smith"
    assert LinkVisitor(app).text == before
    assert not case.list_warnings()


def test_correction_is_offered_after_the_code_for_a_revised_letter_and_can_be_cleared(app, office, case):
    LinkVisitor(app).start_session().press("Approve and sign", signer_name=NEW, **ANSWER)
    revise(office, lines=case.lines)
    signer = LinkVisitor(app)
    assert NEW not in signer.text
    signer.press("Approve and sign", **ANSWER).enter_code("Confirm and sign")
    assert f"You are signing as {NEW}." in signer.text
    signer.press("Sign with these details")
    signer.open(signer.link).press("Approve and sign", signer_name="")
    assert [one["evidence"]["person"]["name"] for one in case.list_receipts()] == [NEW, NEW, "Jane Smith"]


def test_receipt_email_addresses_the_signer_under_the_corrected_name(case):
    case.sign(signer_name=NEW)
    (receipt,) = (text for text in read_mail(JANE) if text.startswith("Receipt"))
    assert f"Dear {NEW}," in receipt
    assert "You have signed the letter on behalf of your company." in receipt
    assert "Jane Smith" not in receipt


def test_withdrawal_and_later_emails_use_the_corrected_name(app, office, case):
    signer = case.sign(signer_name=NEW)
    before = len(read_mail(JANE))
    signer.open(f"/rounds/{case.round.id}/withdraw").press("Withdraw")
    assert case.list_receipts()[-1]["evidence"]["person"]["name"] == NEW
    revise(office, lines=case.lines)
    LinkVisitor(app).start_session()
    emails = read_mail(JANE)[before:]
    assert len(emails) >= 3  # The receipt, the new request and the code.
    assert all(NEW in text and "Jane Smith" not in text for text in emails)


def test_signer_is_addressed_by_the_name_of_their_last_answer(case):
    def get_name():
        (reader,) = db.fetch(list_round_recipients, case.round.id, [case.member_id])[case.member_id]
        return reader.person_name

    signer = case.sign(signer_name=NEW)
    assert get_name() == NEW
    shown_to_colleagues = db.fetch(
        _name_signers,
        build_round_stage(case.round),
        [SignatureRequest(member_id=case.member_id, is_copy=True)],
    )
    assert shown_to_colleagues == {case.member_id: "Jane Smith"}
    signer.open(signer.link).press("Approve and sign", signer_name="")
    assert get_name() == "Jane Smith"


def test_staff_are_offered_the_corrected_name_for_the_contact(app, office, case):
    staff, status = case.sign(signer_name=NEW), f"/rounds/{case.round.id}"
    staff.client = client_for(app, office.staff.person_id)
    assert f"Jane Smith of Acme, Inc. corrected their name to “{NEW}”." in staff.open(status).text
    (path,) = lxml.html.fromstring(staff.client.get(status).text).xpath(
        "//a[contains(@href, 'correct?person') and contains(@href, 'letter=')]/@href"
    )
    staff.open(path).press("Save")
    assert case.get_member().contact_name == NEW
    assert "corrected their name" not in staff.open(status).text
    assert not case.list_warnings()


@pytest.mark.variation
def test_invalid_correction_is_refused_before_the_code(app, case):
    signer = LinkVisitor(app).press("Approve and sign", signer_name="Jane\u202e", **ANSWER)
    assert signer.status == 422
    assert "hidden control characters" in signer.text


def test_name_that_staff_correct_applies_once_the_signer_confirms_it(app, case):
    signer = case.sign()
    receipts = case.list_receipts()
    case.correct(NEW)
    assert "Please confirm your name" in read_mail(JANE)[-1]
    assert "Confirm name" not in LinkVisitor(app).text
    signer.open(signer.link).follow("Confirm name").press("Confirm name")
    assert "Only the person who signed" in signer.text
    (warning,) = case.list_warnings()
    assert NEW in warning
    assert case.preview()[0] == "Jane Smith"
    signer.press("Confirm name", is_signer="y")
    printed, certificate = case.preview()
    assert (printed, certificate["Answered by"], certificate["Signer’s corrected name"]) == (
        NEW,
        "Jane Smith",
        NEW,
    )
    assert (case.list_receipts(), case.list_warnings()) == (receipts, [])


def test_colleague_is_not_asked_to_confirm_the_signers_corrected_name(app, case):
    signer = case.sign()
    case.correct(NEW)
    colleague = make_person("tom@acme.example", "Tom Ash", language="en")
    seat = give_seat(colleague, case.get_member(), Role.signatory, authority="Director")
    clients = signer.client, client_for(app, colleague.id, seat.id)
    assert [client.get(case.name_path).status_code for client in clients] == [200, 303]


def test_name_is_corrected_from_the_row_on_status_and_staff_learn_what_follows(app, office, case):
    staff, status = case.sign(), f"/rounds/{case.round.id}"
    staff.client = client_for(app, office.staff.person_id)
    staff.open(status).follow("Correct details (Acme, Inc.)").press("Save")
    assert "asked to confirm" not in staff.text
    staff.follow("Correct details (Acme, Inc.)").press("Save", name=NEW)
    assert staff.path == status
    assert "The signer is asked to confirm the name" in staff.text


@pytest.mark.variation
def test_officer_must_see_a_name_that_was_confirmed_after_the_page_opened(case):
    signer, at = case.sign(), case.office.staff.at
    case.correct(NEW)
    shown = " ".join(entry.token for entry in db.fetch(list_entries, case.round, at))
    signer.open(case.name_path).press("Confirm name", is_signer="y")
    with pytest.raises(StaleDataError):
        db.fetch(require_entries_seen, case.round, at, shown)


def test_name_that_changes_again_needs_another_confirmation(case):
    signer = case.sign()
    case.correct("Jane Smithe")
    signer.open(case.name_path)
    case.correct(NEW)
    assert "corrected your name again" in signer.press("Confirm name", is_signer="y").text
    signer.press("Confirm name", is_signer="y")
    case.correct("Jane Smith")
    assert (case.preview()[0], len(case.list_warnings())) == (NEW, 1)


def test_confirmation_does_not_outlive_its_answer(case):
    signer = case.sign()
    case.correct(NEW)
    signer.open(case.name_path).press("Confirm name", is_signer="y")
    signer.press("Approve and sign", signer_name="Tom Ash")
    printed, certificate = case.preview()
    assert (printed, "Signer’s corrected name" in certificate) == ("Tom Ash", False)


@pytest.mark.variation
def test_staff_who_adopt_the_signers_own_correction_ask_nothing(case):
    case.sign(signer_name=NEW)
    case.correct(NEW)
    assert not case.list_warnings()
    assert "Please confirm" not in "".join(read_mail(JANE))


@pytest.mark.variation
@pytest.mark.parametrize(("name", "is_asked"), [(NEW, True), ("Tom Ash", False)])
def test_new_request_asks_about_the_signature_only_if_the_name_is_similar(case, name, is_asked):
    case.sign()
    member = case.get_member()
    row = replace(MemberRow.from_view(member), contact_name=name)
    db.run(edit_member, case.office.staff, member_id=member.id, row=row, expected_digest=member.digest)
    case.run_jobs()
    assert ("Please confirm your name" in "".join(read_mail(JANE))) == is_asked
    assert (case.preview()[0], len(case.list_warnings())) == ("Jane Smith", is_asked)
