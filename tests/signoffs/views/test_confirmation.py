"""A link hides the company's list and earlier choices, so they are confirmed after the code."""

import io
import re

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.permissions import Role
from portal.identity.models import Person
from portal.members.seats.service import add_seat
from portal.signoffs.rounds.closing import cancel_round
from portal.signoffs.signed_works.removal import WorksRemoval, remove_works
from portal.signoffs.voiding.service import void_approval
from portal.works.submissions.latest import get_latest_submission
from tests.signoffs.views.browsing import Tab, open_link, sign
from tests.support.factories import configure
from tests.support.scenarios.link_signer import get_answer, read_secrets, request_signer
from tests.support.scenarios.voting_site import SIGN, open_vote
from tests.support.signoffs.requests import latest_token, start_code_session

RECEIPT = "Your answer has been recorded."


def submit_list(site, round_id):
    signatory = site.member(0)
    preview = site.post(
        signatory, f"/rounds/{round_id}/works", file=(io.BytesIO(b"Title\nMoon"), "works.csv")
    )
    site.post(signatory, f"/rounds/{round_id}/works/confirm", page=preview.location)


def revise(site, round_id):
    db.run(cancel_round, site.scenario.staff, round_id=round_id, reason="A clearer text.")
    site.scenario.publish("A new name.", change=lambda _code, text: text.replace("Service", "Newcomer"))
    return open_vote(site, requests=False)


@pytest.mark.both_databases
def test_works_list_is_confirmed_after_code_and_answer_input_is_kept(site, round_id):
    request_signer(site, round_id)
    submit_list(site, round_id)
    page = open_link(site)
    section = page.html.xpath("//select[@name='section']/option/@value")[-1]
    typed = {"decision": "approve_with_reservation", "section": section, "reservation": "Too soon."}
    page = sign(page, naming="addressee", corrections=None, **typed)
    assert page.status == 200
    assert "Your list has 1 work." in page.text
    assert "1 work is for the recipients only." in page.text
    assert get_answer(site, round_id) is None
    assert page.press("Change answer").value("reservation").strip() == "Too soon."
    assert RECEIPT in page.press("Sign with these details").text
    answer = get_answer(site, round_id)
    assert (answer.works, answer.reservation.text, answer.reservation.section_id) == (1, "Too soon.", section)
    assert (answer.consents.naming, answer.consents.listing) == ("addressee", "addressee")
    assert (answer.consents.corrections, answer.act["evidence"]["authority"]) == (False, "General Counsel")


@pytest.mark.parametrize(
    "choice",
    [
        {"naming": "unnamed"},
        pytest.param({"listing": "withheld"}, marks=pytest.mark.variation),
        pytest.param({"corrections": None}, marks=pytest.mark.variation),
    ],
)
def test_default_consents_do_not_widen_earlier_choice_even_after_decline(site, round_id, choice):
    request_signer(site, round_id)
    sign(open_link(site), **choice)
    consents = get_answer(site, round_id).consents
    open_link(site).press("Decline", reason="Not now.").enter_code("Confirm and send")
    page = sign(open_link(site))
    assert "Your company chose differently last time." in page.text
    assert get_answer(site, round_id).decision == "decline"
    page.press("Sign with these details")
    assert get_answer(site, round_id).consents == consents


@pytest.mark.both_databases
@pytest.mark.integration
def test_new_revision_keeps_consents_and_job_title_unless_explicitly_changed(site, round_id):
    request_signer(site, round_id)
    sign(open_link(site), naming="unnamed")
    round_id = revise(site, round_id)
    page = open_link(site)
    offsets = [
        page.text.index(text) for text in ("Deadline", "revised", "A new name.", "Newcomer", "works list")
    ]
    assert offsets == sorted(offsets)
    page = sign(page, title="", needs_title=None)  # An earlier release's form.
    assert (page.value("naming"), page.value("title")) == ("unnamed", "General Counsel")
    page.press("Sign with these details", naming="public")
    consents = get_answer(site, round_id).consents
    assert (consents.naming, consents.listing) == ("public", "withheld")
    assert "General Counsel" in sign(open_link(site), title="", needs_title=None, listing="withheld").text


@pytest.mark.integration
def test_confirmation_page_requires_job_title_if_none_was_given(site, round_id):
    request_signer(site, round_id)
    revise(site, round_id)
    page = sign(open_link(site), title="", needs_title=None)
    assert "Confirm your answer" in page.text
    assert "Enter your job title." in page.press("Sign with these details").text
    assert RECEIPT in page.press("Sign with these details", title="Director").text


@pytest.mark.parametrize("has_signed", [False, True])
def test_link_asks_for_job_title_before_the_code_whether_or_not_company_signed(site, round_id, has_signed):
    request_signer(site, round_id)
    if has_signed:
        sign(open_link(site), naming="public")
    revise(site, round_id)
    page = open_link(site)
    assert page.html.xpath("//input[@name='title'][@required][not(normalize-space(@value))]")
    assert "job title for an earlier letter" not in page.text
    page = page.press("Approve and sign", title="", naming="public")
    assert (page.status, "Enter your job title." in page.text) == (422, True)
    assert RECEIPT in sign(page).text


@pytest.mark.parametrize("is_wider", [False, True])
def test_emptied_list_is_no_list_to_confirm(site, round_id, is_wider):
    scenario = site.scenario
    request_signer(site, round_id)
    sign(open_link(site), naming="unnamed", works_titles="Moon")
    signed = db.fetch(get_latest_submission, scenario.campaign_id, scenario.member_ids[0])
    removal = WorksRemoval(signed.campaign_id, signed.member_id, signed.id, None)
    db.run(remove_works, scenario.staff, removal=removal)
    page = sign(open_link(site), naming="public" if is_wider else "unnamed", listing="withheld")
    if is_wider:
        assert "chose differently last time" in page.text
        assert not re.search("Your list has|Given by|Change list|Add more works", page.text)
        page = page.press("Sign with these details")
    assert RECEIPT in page.text
    assert get_answer(site, round_id).works == 0


def test_stale_form_does_not_widen_colleagues_narrower_consent(site, round_id):
    client = site.client(site.member(0))
    page = Tab(client, client.get(f"/rounds/{round_id}/sign"))
    site.post(site.member(0), page.path, **SIGN | {"naming": "unnamed"})
    page.press("Approve and sign").press("Sign with these details")
    answer = get_answer(site, round_id)
    assert (answer.sequence, answer.consents.naming) == (2, "unnamed")


@pytest.mark.variation
def test_signer_is_told_that_a_later_choice_applies(site, round_id, monkeypatch):
    path, client = f"/rounds/{round_id}/sign", site.client(site.member(0))
    site.post(site.member(0), path, **SIGN)
    assert "made after signing" not in client.get(path).text
    later = {"naming": "unnamed", "listing": "withheld", "corrections": True}
    monkeypatch.setattr("portal.signoffs.answers.signing_page.get_earlier_consents", lambda *_: later)
    assert "made after signing" in client.get(path).text


@pytest.mark.variation
def test_signer_confirms_wider_choice_in_prepared_answer(site, round_id):
    path, client = f"/rounds/{round_id}/sign", site.client(site.member(0))
    site.post(site.member(0), path, **SIGN | {"naming": "unnamed"})
    site.post(site.member(0), path, **SIGN, do="prepare")
    page = Tab(client, client.get(path)).press("Approve and sign")
    assert "Your company’s last choice: Do not name us" in page.text
    assert page.value("naming") == get_answer(site, round_id).consents.naming == "unnamed"


@pytest.mark.integration
def test_offline_answer_form_shows_staff_the_earlier_choice(site, round_id):
    site.post(site.member(0), f"/rounds/{round_id}/sign", **SIGN | {"naming": "unnamed"})
    client = site.client(site.scenario.staff)
    page = Tab(client, client.get(f"/rounds/{revise(site, round_id)}/heard/{site.scenario.member_ids[0]}"))
    assert "The company’s earlier choice Name disclosure Do not name us" in page.text


@pytest.mark.integration
@pytest.mark.both_databases
def test_voided_approval_does_not_widen_earlier_naming_choice(site, round_id):
    for naming in ("unnamed", "public"):
        site.post(site.member(0), f"/rounds/{round_id}/sign", **SIGN | {"naming": naming})
    target = {"round_id": round_id, "signoff_id": get_answer(site, round_id).id}
    db.run(void_approval, site.scenario.staff, **target, reason="Signed without authority.")
    request_signer(site, round_id)
    assert sign(open_link(site)).value("naming") == "unnamed"


@pytest.mark.integration
def test_declining_asks_for_reason_but_not_job_title_or_works_list(site, round_id):
    request_signer(site, round_id)
    submit_list(site, round_id)
    page = open_link(site).press("Decline")
    assert (page.status, page.html.xpath("//*[@autofocus]/@name")) == (200, ["reason"])
    assert not read_secrets("signoffs/code")
    assert RECEIPT in page.press("Send answer").enter_code("Confirm and send").text
    answer = get_answer(site, round_id)
    evidence = answer.act["evidence"]
    assert (answer.decision, answer.act["shown"]["submission"]) == ("decline", None)
    assert (evidence["authority"], evidence["signature_request"]["declared_at"]) == ("", None)


@pytest.mark.integration
def test_two_person_rule_notice_is_shown_to_signer_without_colleague(site, round_id):
    request_signer(site, round_id)
    configure(two_people=True)
    explanation = "A colleague must prepare the answer before you can sign it."
    page = open_link(site).press("View your company’s answer").enter_code("Continue")
    assert explanation not in page.text  # The company's seated signatory can prepare it.
    disable = (
        sa.update(Person)
        .where(Person.id == site.member(0).person_id)
        .values(disabled_at=site.scenario.staff.at)
    )
    db.run(lambda session, _actor: session.execute(disable).close(), site.scenario.staff)
    assert f"{explanation} To add a colleague, contact the association" in page.open(page.path).text
    manager = {"person_id": start_code_session(latest_token()).person_id, "roles": [Role.manager]}
    db.run(add_seat, site.scenario.staff, member_id=site.scenario.member_ids[0], **manager)
    assert f"{explanation} Invite a colleague" in page.open(page.path).text


@pytest.mark.variation
def test_link_page_does_not_reveal_company_answer_or_works_list(site, round_id):
    signer = request_signer(site, round_id)

    def read():
        html = site.app.test_client().get(signer.path).text
        return re.sub(r'name="(csrf_token|key)"[^>]*', "", html)

    before = read()
    submit_list(site, round_id)
    sign(open_link(site), naming="unnamed").press("Sign with these details")
    assert get_answer(site, round_id).works == 1
    assert read() == before


@pytest.mark.integration
def test_stale_signing_forms_show_current_round_and_keep_input(site, round_id):
    request_signer(site, round_id)
    in_session = open_link(site).press("View your company’s answer").enter_code("Continue")
    link = open_link(site)
    code_page = link.press("Approve and sign", title="Director", naming="unnamed")
    new_round_id = revise(site, round_id)
    typed = {"title": "Director", "naming": "unnamed"}
    pages = [
        link.press("Approve and sign", **typed),
        code_page.enter_code(),
        in_session.press("Approve and sign", **typed),
    ]
    for page in pages:
        assert (page.status, page.value("title"), page.value("naming")) == (422, "Director", "unnamed")
        assert "Newcomer" in page.text
    assert get_answer(site, new_round_id) is None
    assert in_session.open(in_session.path).path == f"/rounds/{new_round_id}/sign"
    assert RECEIPT in pages[-1].press("Approve and sign").text

    db.run(cancel_round, site.scenario.staff, round_id=new_round_id, reason="Called off.")
    closed = pages[0].press("Decline", reason="Too late for us.")
    assert "answers are no longer accepted" in closed.text
    assert "Too late for us." in closed.text
    assert in_session.press("Comment on the letter").status == 200


@pytest.mark.integration
def test_withheld_list_stays_withheld_when_naming_is_widened_on_confirmation(site, round_id):
    request_signer(site, round_id)
    submit_list(site, round_id)
    sign(open_link(site), listing="withheld").press("Sign with these details")
    sign(open_link(site), naming="unnamed").press("Sign with these details", naming="public")
    consents = get_answer(site, round_id).consents
    assert (consents.naming, consents.listing) == ("public", "withheld")


def test_stale_form_does_not_silently_reverse_colleagues_answer(site, round_id):
    request_signer(site, round_id)
    client = site.client(site.member(0))
    page = Tab(client, client.get(f"/rounds/{round_id}/sign"))
    open_link(site).press("Decline", reason="The board said no.").enter_code("Confirm and send")
    page = page.press("Approve and sign")
    assert "answer has changed since you opened this page" in page.text
    assert get_answer(site, round_id).decision == "decline"
    assert RECEIPT in page.press("Approve and sign").text
