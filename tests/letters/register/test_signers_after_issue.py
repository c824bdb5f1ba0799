"""What a signer without an account is told, and can still do, once the letter has been issued."""

from datetime import timedelta

import lxml.html
import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, NotFound
from portal.drafting.follow_ups import create_follow_up_letter
from portal.drafting.service import load_revision
from portal.jobs.registry import JobRegistry, Lane
from portal.letters import embargo, supplements
from portal.letters import service as letters
from portal.letters.issuance.download_links import build_download_context, resolve_download
from portal.letters.jobs import register_jobs
from portal.members.invitations.signers import Invitee
from portal.members.people import service as people
from portal.notifications.content.rendering import render_email
from portal.notifications.mailer import get_mailer
from portal.signoffs.answers.earlier_choices import find_earlier_choices
from portal.signoffs.requests.service import request_signatures
from portal.signoffs.signed_works.entries import list_entries
from tests.support.actors import anonymous_actor
from tests.support.app import client_of
from tests.support.client import read_form, submit
from tests.support.letters.issued import (
    SILENT,
    is_accessible,
    issue_letter,
    issue_open_vote,
    list_recipients,
    sign_follow_up,
)
from tests.support.people import RIN, change, edit
from tests.support.queued_mail import list_mail
from tests.support.scenario import CONSENTS
from tests.support.sessions import client_with
from tests.support.signoffs.requests import EMAIL, open_vote, send_request, start_code_session

REASON = "The dispute was settled."


def find_panel(html):
    return lxml.html.fromstring(html).get_element_by_id("issued")


@pytest.mark.variation
def test_follow_up_knows_removed_name_and_choices_made_on_letter_and_supplement(issued_by_link):
    scenario, original_id = issued_by_link.scenario, issued_by_link.scenario.letter_id
    issued_by_link.run(letters.publish_issue)
    db.run(
        supplements.withdraw_name,
        scenario.signatories[scenario.member_ids[0]],
        issue_id=issued_by_link.issue.id,
    )
    issued_by_link.send_supplement()
    scenario.sign(2, consents=CONSENTS | {"naming": "unnamed"})
    scenario.withdraw(2)
    text = db.fetch(load_revision, scenario.round.revision_id).document
    follow_up = db.run(create_follow_up_letter, scenario.staff, letter_id=original_id, text=text)
    choices = db.fetch(find_earlier_choices, follow_up.campaign_id, dict.fromkeys(scenario.member_ids, ""))
    last = [choices[member_id] for member_id in scenario.member_ids]
    assert [consents["naming"] for consents in last] == ["addressee", "public", "unnamed"]
    assert last[1]["listing"] == "withheld"


def test_removed_name_narrows_a_signature_on_a_pending_follow_up(issued_by_link):
    scenario = issued_by_link.scenario
    sign_follow_up(issued_by_link, "public")
    later = scenario.at(
        scenario.signatories[scenario.member_ids[0]], scenario.staff.at + timedelta(minutes=1)
    )
    db.run(supplements.withdraw_name, later, issue_id=issued_by_link.issue.id)
    (entry,) = db.fetch(list_entries, scenario.round, later.at)
    assert entry.signoff.consents.naming == "addressee"


def test_name_withheld_on_another_letter_makes_publishing_need_a_confirmation(issued_by_link):
    sign_follow_up(issued_by_link, "addressee", issued_by_link.scenario.staff.at + timedelta(minutes=1))
    with pytest.raises(Conflict) as caught:
        issued_by_link.run(letters.publish_issue)
    assert "Company 0, Inc. withheld a name" in caught.value.message.render("en")
    assert issued_by_link.run(letters.publish_issue, confirmed=True).published_at


def test_embargo_publishes_a_name_withheld_on_another_letter_only_if_staff_confirmed_that(issued_by_link):
    scenario, job = issued_by_link.scenario, {"issue_id": issued_by_link.issue.id}
    now = scenario.staff.at
    issued_by_link.run(embargo.set_embargo, until=now + timedelta(hours=1))
    sign_follow_up(issued_by_link, "addressee", now + timedelta(minutes=1))
    embargo.run_publish_job(system_actor(now + timedelta(hours=1)), job)
    assert issued_by_link.run(letters.get_issue).published_at is None
    ((_, context),) = list_mail("letters/name_removed")
    assert (
        "elsewhere in this campaign" in render_email("letters/name_removed", "en", context, get_mailer())[1]
    )

    staff = scenario.at(scenario.staff, now + timedelta(hours=2))
    db.run(embargo.set_embargo, staff, **job, until=now + timedelta(hours=3), confirmed=True)
    embargo.run_publish_job(system_actor(now + timedelta(hours=3)), job)
    assert issued_by_link.run(letters.get_issue).published_at


def test_worker_cancels_an_embargo_before_it_ends_if_a_name_was_withheld_elsewhere(app, issued_by_link):
    now = issued_by_link.scenario.staff.at
    issued_by_link.run(embargo.set_embargo, until=now + timedelta(days=1))
    jobs = JobRegistry()
    register_jobs(jobs, app.extensions["rensho-installation"])
    worker = jobs.create_worker(Lane.slow)
    worker.run_once(now)
    assert db.fetch(letters.get_embargo_end, issued_by_link.issue.id)
    sign_follow_up(issued_by_link, "addressee", now + timedelta(minutes=1))
    worker.run_once(now + timedelta(minutes=6))
    assert db.fetch(letters.get_embargo_end, issued_by_link.issue.id) is None
    assert [context["was_scheduled"] for _, context in list_mail("letters/name_removed")] == [True]


def test_ministry_draft_warns_of_a_published_name_that_was_withheld_later(issued_by_link):
    issued_by_link.run(letters.publish_issue)
    staff, path = (
        client_of(issued_by_link.app, issued_by_link.scenario.staff),
        f"/issues/{issued_by_link.issue.id}/prepared/regulator",
    )
    warning = "Company 0, Inc. withheld a name"
    assert warning not in staff.get(path).text
    sign_follow_up(issued_by_link, "addressee", issued_by_link.scenario.staff.at + timedelta(minutes=1))
    assert warning in staff.get(path).text


def test_name_removed_before_publication_waits_for_staff(issued_by_link):
    scenario = issued_by_link.scenario
    until = scenario.staff.at + timedelta(days=1)
    issued_by_link.run(embargo.set_embargo, until=until)
    db.run(
        supplements.withdraw_name,
        scenario.signatories[scenario.member_ids[0]],
        issue_id=issued_by_link.issue.id,
    )
    ((_, context),) = list_mail("letters/name_removed")
    subject, body = render_email("letters/name_removed", "en", context, get_mailer())
    assert "Scheduled publication cancelled" in subject
    assert "Company 0, Inc. has removed its name" in body
    embargo.run_publish_job(system_actor(until), {"issue_id": issued_by_link.issue.id})
    with pytest.raises(Conflict) as caught:
        issued_by_link.run(letters.publish_issue)
    assert "has removed its name" in caught.value.message.render("en")
    assert issued_by_link.run(letters.publish_issue, confirmed=True).published_at


def test_link_without_code_shows_only_what_is_public(issued_by_link):
    signed, silent = (
        find_panel(issued_by_link.open_link(token))
        for token in (issued_by_link.token, issued_by_link.silent_token)
    )
    assert issued_by_link.issue.reference in signed.text_content()
    assert signed.text_content() == silent.text_content()
    assert signed.xpath(".//a") == []
    issued_by_link.run(letters.withdraw_issue, reason=REASON)
    page = issued_by_link.open_link(issued_by_link.token)
    assert "The association withdrew letter" in page
    assert REASON not in page
    client = client_with(issued_by_link.app, start_code_session(issued_by_link.token))
    assert REASON in issued_by_link.open_link(issued_by_link.token, client)


@pytest.mark.integration
def test_signer_with_emailed_code_can_use_every_link_on_an_issued_letter(issued_by_link):
    issued_by_link.run(letters.publish_issue)
    client, issue_path = (
        client_with(issued_by_link.app, start_code_session(issued_by_link.token)),
        f"/issues/{issued_by_link.issue.id}",
    )
    letter_page = f"/rounds/{issued_by_link.issue.round_id}/sign"
    panel = find_panel(client.get(letter_page).text)
    panel_links = panel.xpath(".//a/@href")
    assert {
        f"{issue_path}/public/letter.pdf",
        f"{issue_path}/name",
        f"/rounds/{issued_by_link.issue.round_id}/withdraw",
    } < set(panel_links)
    for path in panel_links:
        response = client.get(path)
        assert response.status_code == 200, path
        if response.mimetype == "text/html" and not path.startswith("/letters/"):
            links = set(lxml.html.fromstring(response.text).xpath("//main//a/@href | //nav//a/@href"))
            assert letter_page in links, path
            assert [link for link in links if not is_accessible(client, link)] == []
    assert is_accessible(client, submit(client, f"{issue_path}/bundle", on=issue_path).location)

    public_page = f"/letters/{issued_by_link.issue.reference}"
    assert "Company 0" in client.get(public_page).text
    assert submit(client, f"{issue_path}/name").location == letter_page
    assert "Company 0" not in issued_by_link.app.test_client().get(public_page).text
    assert f"{issue_path}/name" not in client.get(letter_page).text

    withdrawal_path = f"/rounds/{issued_by_link.issue.round_id}/withdraw"
    form = lxml.html.fromstring(client.get(withdrawal_path).text).xpath("//main//form")[0]
    assert is_accessible(client, client.post(withdrawal_path, data=read_form(form)).location)
    assert issued_by_link.run(letters.get_addenda, name="public").gone == 1


@pytest.mark.variation
def test_issued_email_thanks_only_companies_that_signed(issued_by_link):
    mail = dict(list_mail("letters/issued"))
    assert mail[EMAIL]["has_signed"]
    assert not any(context["has_signed"] for context in mail.values() if not context["member"])


def test_download_link_works_after_a_late_issue_until_the_signer_is_replaced(app, make_scenario):
    scenario, installation = make_scenario(now=True), app.extensions["rensho-installation"]
    issue_letter(app, scenario, days=90)
    path = build_download_context(installation, dict(list_mail("letters/issued"))[EMAIL])["download_path"]
    arguments = {"token": path.removeprefix("/download/"), "installation": installation}
    assert db.read(resolve_download, anonymous_actor(days=91), **arguments)[0].endswith(".pdf")
    send_request(scenario, "successor@company.example")
    with pytest.raises(NotFound):
        db.read(resolve_download, anonymous_actor(days=91), **arguments)


def test_colleague_keeps_her_download_link_when_she_becomes_the_signer(app, make_scenario):
    scenario, installation = open_vote(make_scenario(now=True)), app.extensions["rensho-installation"]
    change(scenario, people.add_colleague, person=RIN)
    invitees = [Invitee(scenario.member_ids[0], "Kana Mori", EMAIL, "en", "")]
    db.run(
        request_signatures,
        scenario.staff,
        round_id=scenario.round.id,
        invitees=invitees,
        copy_colleagues=True,
    )
    issue_open_vote(app, scenario)
    path = build_download_context(installation, dict(list_mail("letters/issued"))[RIN.email])["download_path"]
    send_request(scenario, RIN.email)
    assert app.test_client().get(path).mimetype == "application/pdf"


@pytest.mark.variation
def test_link_sent_after_issue_says_so_and_offers_no_commenting(app, issued_by_link):
    edit(app, issued_by_link.scenario, "correct", EMAIL, email=RIN.email)
    context = dict(list_mail("signoffs/request"))[RIN.email]
    as_copy = {**context, "path": "/sign/token", "is_copy": True, "signer": "Kana Mori"}
    body = render_email("signoffs/request", "en", as_copy, get_mailer())[1]
    assert "This letter has been issued" in body
    assert "comment" not in body


@pytest.mark.integration
def test_end_of_embargo_and_withdrawal_are_each_emailed_once(issued_by_link):
    issued_by_link.run(embargo.set_embargo, until=issued_by_link.scenario.staff.at + timedelta(hours=1))
    assert list_mail("letters/published") == []
    for _ in range(2):
        embargo.run_publish_job(
            system_actor(anonymous_actor(hours=2).at), {"issue_id": issued_by_link.issue.id}
        )
    issued_by_link.run(letters.withdraw_issue, reason=REASON)
    with pytest.raises(Conflict):
        issued_by_link.run(letters.withdraw_issue, reason=REASON)
    recipients = list_recipients("letters/published")
    assert list_recipients("letters/withdrawn") == recipients
    assert {EMAIL, SILENT} < set(recipients)
    context = dict(list_mail("letters/withdrawn"))[EMAIL]
    subject, body = render_email("letters/withdrawn", "en", context, get_mailer())
    assert issued_by_link.issue.reference in subject
    assert REASON in body


@pytest.mark.integration
@pytest.mark.parametrize("is_carried", [False, True])
def test_withdrawal_ends_the_vote_on_a_supplement(issued_by_link, is_carried):
    scenario, token = issued_by_link.scenario, issued_by_link.send_supplement()
    if is_carried:
        scenario.carry(2)
    issued_by_link.run(letters.withdraw_issue, reason=REASON)

    assert not scenario.now().leads_to_letter
    assert list_mail("signoffs/cancelled") == []
    assert [context["has_supplement"] for to, context in list_mail("letters/withdrawn") if to == SILENT] == [
        True
    ]
    officer = client_of(issued_by_link.app, scenario.officers[0])
    for page in (issued_by_link.open_link(token), officer.get(f"/rounds/{scenario.round.id}").text):
        assert "Signing of its supplement has ended" in page
        assert "newer revision" not in page
    assert "countersign" not in officer.get("/").text.lower()


@pytest.mark.integration
def test_supplement_asks_the_known_signer_of_a_company_that_never_answered(issued_by_link):
    staff, signers = (
        client_of(issued_by_link.app, issued_by_link.scenario.staff),
        f"/drafts/{issued_by_link.issue.letter_id}/signers",
    )
    form = next(
        form for form in lxml.html.fromstring(staff.get(signers).text).forms if "lines" in form.inputs
    )
    review = staff.post(signers, data=read_form(form) | {"continue": "1"}).location
    form = next(form for form in lxml.html.fromstring(staff.get(review).text).forms if "seen" in form.inputs)
    before = list_recipients("signoffs/request")
    assert staff.post(review, data={**read_form(form), "send": "1"}).status_code == 303
    assert list_recipients("signoffs/request") == sorted([*before, SILENT])


@pytest.mark.integration
def test_supplement_offers_the_naming_choice_made_for_the_letter(app, make_scenario):
    scenario = make_scenario(now=True)
    open_vote(scenario)
    scenario.sign(2, consents={**CONSENTS, "naming": "unnamed", "listing": "withheld"})
    scenario.withdraw(2)
    issued = issue_open_vote(app, scenario)
    token = issued.send_supplement()
    page = lxml.html.fromstring(issued.open_link(token, client_with(app, start_code_session(token))))
    assert page.xpath("//input[@name='naming'][@checked]/@value") == ["unnamed"]


def test_download_link_of_a_letter_lost_in_a_recovery_offers_a_new_link(app, issued_by_link):
    request_id = dict(list_mail("letters/issued"))[EMAIL]["signature_request_id"]
    values = {"issue_id": "0" * 32, "signature_request_id": request_id}
    path = build_download_context(app.extensions["rensho-installation"], values)["download_path"]
    response = app.test_client().get(path)
    assert response.status_code == 404
    assert lxml.html.fromstring(response.text).xpath("//main//form")


def test_expired_download_link_offers_a_new_link_to_the_current_signer_only(app, issued_by_link, monkeypatch):
    values = dict(list_mail("letters/issued"))[EMAIL]
    path = build_download_context(app.extensions["rensho-installation"], values)["download_path"]
    monkeypatch.setattr("portal.signoffs.requests.links.VALID_AFTER_DEADLINE", timedelta(days=-365))
    client = app.test_client()
    (form,) = lxml.html.fromstring(client.get(path).text).xpath("//main//form")
    assert client.post(form.action, data=read_form(form)).status_code == 200
    monkeypatch.undo()
    assert client.get(path.replace("/download/", "/sign/")).status_code == 404
    send_request(issued_by_link.scenario, "successor@company.example")
    assert form.action not in client.get(path).text
    assert client.post(form.action, data=read_form(form)).status_code == 404


def test_company_that_withdrew_is_not_told_of_the_publication(issued_by_link):
    issued_by_link.scenario.withdraw(0)
    issued_by_link.run(letters.publish_issue, confirmed=True)
    issued_by_link.run(letters.withdraw_issue, reason=REASON)
    told = {
        kind: {context["member"].get("en") for _, context in list_mail(f"letters/{kind}")}
        for kind in ("published", "withdrawn")
    }
    assert told["withdrawn"] - told["published"] == {"Company 0, Inc."}
