"""What a signer enters, what is remembered for the case, and what they see of the other signers."""

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.drafting import service as drafting
from portal.drafting.follow_ups import create_follow_up_letter
from portal.drafting.imports.reader import import_text
from portal.members.seats.service import list_active_seats
from portal.sending.drafts import create_letter
from portal.signoffs.answers.history import get_job_title_in_any_case
from portal.signoffs.requests import service as requests
from portal.works.submissions.latest import get_latest_submission
from tests.signoffs.views.browsing import Tab, open_link, sign
from tests.support.scenarios.link_signer import get_answer, request_signer
from tests.support.scenarios.office import LETTER, Office
from tests.support.scenarios.voting_site import SIGN, open_vote
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.signoffs.requests import EMAIL
from tests.support.stubs import replace_function

pytestmark = pytest.mark.variation

CHOICES = {"naming": "public", "works_choice": "none"}


@pytest.fixture
def round_id(site):
    scenario = site.scenario
    options = LetterOptions(signatories=SignatoryStyle.signers)
    db.run(campaigns.set_letter_options, scenario.staff, campaign_id=scenario.campaign_id, options=options)
    return open_vote(site, visibility="counts", requests=False)


def open_signed_in(site, round_id):
    client = site.client(site.member(0))
    return Tab(client, client.get(f"/rounds/{round_id}/sign"))


def open_follow_up(site):
    scenario = site.scenario
    letter = db.fetch(drafting.load_letter, scenario.letter_id)
    text = db.fetch(drafting.load_revision, letter.latest.id).document
    scenario.letter_id = db.run(create_follow_up_letter, scenario.staff, letter_id=letter.id, text=text).id
    scenario.publish()
    return open_vote(site, requests=False)


def test_account_holders_title_is_checked_printed_and_offered_again(site, round_id):
    page = open_signed_in(site, round_id).press("Approve and sign", title="Chair\ue000", **CHOICES)
    assert (page.status, page.value("title")) == (422, "Chair\ue000")
    page.press("Approve and sign", title="Studio Head")
    assert get_answer(site, round_id).printed_entry["signer"]["title"] == {"en": "Studio Head"}
    assert open_signed_in(site, open_follow_up(site)).value("title") == "Studio Head"


def test_account_holders_title_is_offered_in_another_case_but_not_by_its_link(site, round_id):
    open_signed_in(site, round_id).press("Approve and sign", title="Studio Head", **CHOICES)
    staff, signer = site.scenario.staff, site.member(0)
    seat = next(
        seat for seat in db.fetch(list_active_seats, signer.member_id) if seat.person_id == signer.person_id
    )
    imported, addressee = import_text(LETTER, markdown=True), {"names": {"en": "Treasury"}}
    letter = db.run(create_letter, staff, addressee=addressee, imported=imported)
    company = next(iter(seat.member_names.values()))
    view = Office(staff, {}, letter).send(f"{company}, {seat.person_name}, {seat.email}")
    assert open_signed_in(site, view.id).value("title") == "Studio Head"
    visitor = LinkVisitor(site.app, seat.email)
    assert "Studio Head" not in visitor.client.get(visitor.link).text
    assert not db.fetch(get_job_title_in_any_case, signer.member_id, site.member(1).person_id)
    assert not db.fetch(get_job_title_in_any_case, site.member(1).member_id, signer.person_id)


def test_follow_up_shows_the_person_to_print_only_after_the_code(site, round_id):
    president = {"printed_name": "Ada Quill", "printed_title": "President"}
    open_signed_in(site, round_id).press("Approve and sign", **CHOICES, **president)
    follow_up = open_follow_up(site)
    request_signer(site, follow_up)
    page = open_link(site)
    assert not page.value("printed_name")
    page = sign(page, **CHOICES)
    assert (page.value("printed_name"), get_answer(site, follow_up)) == ("Ada Quill", None)
    page.press("Sign with these details")
    assert get_answer(site, follow_up).printed_entry["signer"]["name"] == "Ada Quill"


def test_number_signed_is_shown_once_identified_without_the_number_asked(site, round_id):
    site.scenario.submissions.clear()  # A list would show its own number of works.
    site.post(site.member(1), f"/rounds/{round_id}/sign", **SIGN)
    page = open_signed_in(site, round_id)
    assert page.html.xpath("normalize-space(//dt[.='Signed so far']/../dd)") == "1 company"
    assert "of 3" not in page.text
    assert page.text.count("By signing, you confirm") == 1
    request_signer(site, round_id)
    link = open_link(site)
    assert "Signed so far" not in link.text
    assert "Participation status" not in link.text
    assert "Signed so far" in link.press("View your company’s answer").enter_code("Continue").text


def test_receipt_opens_as_a_thank_you_only_after_answering(site, round_id):
    page = open_signed_in(site, round_id).press("Approve and sign", **CHOICES)
    assert page.html.findtext(".//h1") == "Thank you"
    assert page.open(page.path).html.findtext(".//h1") == "Receipt"


def test_link_prefills_staffs_title_and_reveals_a_correction_only_after_the_code(site, round_id, monkeypatch):
    replace_function(monkeypatch, get_latest_submission, lambda *_args: None)
    scope = {"round_id": round_id, "member_id": site.member(0).member_id}
    person = {"name": "Jane Smith", "email": EMAIL, "language": "en"}
    db.run(requests.request_signature, site.scenario.staff, title="Counsel", **scope, **person)
    before = open_link(site)
    assert "Thank you" in before.press("Approve and sign", **CHOICES).enter_code().text
    sign(open_link(site), title="Chair", **CHOICES)
    assert open_link(site).text == before.text
    db.run(requests.resend_request, site.scenario.staff, **scope)
    assert open_link(site).value("title") == "Counsel"
    db.run(requests.request_signature, site.scenario.staff, title="Chair", **scope, **person)
    link = open_link(site)
    assert link.value("title") == "Counsel"
    assert link.press("Approve and sign", **CHOICES).enter_code().value("title") == "Chair"
