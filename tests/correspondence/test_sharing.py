"""Staff edit or keep a text that may mention a secret, and every download names its edition.

Companies 0 and 2 signed publicly, Company 1 is named only to the recipient, and the others did not answer.
"""

import io
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import partial

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.api.auth.tokens import create_token
from portal.api.rest.scopes import Scope
from portal.audit.models import LogEntry
from portal.campaigns.sharing import MENTIONS_JOB
from portal.core.actor import system_actor
from portal.core.digest import digest_bytes
from portal.core.errors import NotFound, ValidationError
from portal.correspondence import service, text_review
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import Attachment, ManualDelivery
from portal.correspondence.inquiries import answer_inquiry, get_inquiry, raise_inquiry
from portal.correspondence.models import DeliveryChannel
from portal.document.edits import ChangeKind, TextChange
from portal.drafting.discussion import policy, proposals
from portal.drafting.discussion.comments import add_comment
from portal.drafting.follow_ups import create_follow_up_letter
from portal.drafting.service import load_revision
from portal.drafting.visibility import Audience, SharingMode
from portal.evidence import service as evidence
from portal.jobs.models import Job
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.bundles.tasks import _collect_member_files
from portal.letters.press_text import PressText, drop_withheld_lines, save_press_text
from portal.signoffs.corrections.service import submit_working_copy
from portal.signoffs.requests import service as requests
from portal.signoffs.rounds.closing import cancel_round
from portal.signoffs.rounds.extension import extend_round
from portal.signoffs.voiding.service import void_approval
from tests.support.app import client_of, create_test_app
from tests.support.client import read_form, submit
from tests.support.correspondence.rows import record_shared_response, share_file
from tests.support.disclosure import Campaign
from tests.support.letters.issued import IssuedLetterFixture
from tests.support.queued_mail import list_mail
from tests.support.scenario import AT, CONSENTS, DEADLINE
from tests.support.signing import click

FILE = Attachment("reply.pdf", digest_bytes(b"reply"))


def record_reply(issued, summary):
    assessed = {demand.number: Assessment.refused for demand in issued.run(service.list_issue_demands)}
    return issued.run(
        record_shared_response,
        received_at=AT,
        from_text="Counsel",
        summary=summary,
        assessed=assessed,
        file=FILE,
    )


def names_company(error):
    return "Company 1, Inc. cannot be named" in str(error.problems[0].message)


def read_reply(issued, member, reply):
    view = db.read(service.get_response, issued.member(member), response_id=reply.id)
    return view.summary, view.file


def list_texts(issued):
    return db.read(
        text_review.list_texts_to_check, issued.scenario.staff, campaign_id=issued.scenario.campaign_id
    )


def hide_texts(issued):
    staff, campaign_id = issued.scenario.staff, issued.scenario.campaign_id
    for item in list_texts(issued):
        db.run(
            text_review.set_text_shared,
            staff,
            campaign_id=campaign_id,
            digest=item.text.digest,
            is_shared=False,
        )


def test_keep_is_logged_and_covers_only_the_passages_shown(app_and_letter):
    app, issued = app_and_letter
    staff, text = client_of(app, issued.scenario.staff), "Company 1, Inc. agrees."
    inquiry = db.run(raise_inquiry, issued.member(0), campaign_id=issued.scenario.campaign_id, text="News?")
    question = click(staff, staff.get(f"/inquiries/{inquiry.id}"), "Record answer", answer=text)
    assert "that Company 1, Inc. has withheld" in question.text
    assert click(staff, question, "Continue with edits").status_code == 422
    assert click(staff, question, "Keep and continue", answer="Company 1, Inc. signed.").status_code == 422
    click(staff, question, "Keep and continue")
    assert db.read(get_inquiry, issued.member(0), inquiry_id=inquiry.id).answer == text
    kept = sa.select(sa.func.count()).where(LogEntry.kind == "campaigns:passage:kept")
    assert db.fetch(lambda session: session.scalar(kept)) == 1
    assert list_texts(issued) == []


def test_reply_keeps_its_upload_while_staff_edit_and_share_it(app_and_letter):
    app, issued = app_and_letter
    staff, member = client_of(app, issued.scenario.staff), client_of(app, issued.member(0))
    chronology = f"/campaigns/{issued.scenario.campaign_id}/correspondence"
    page = click(
        staff,
        staff.get(f"/issues/{issued.letter.id}/responses/new"),
        "Record response",
        received_at=f"{AT + timedelta(days=1):%Y-%m-%dT%H:%M}",
        from_text="Counsel",
        summary="They know Company 1, Inc.",
        file=(io.BytesIO(b"reply"), "reply.pdf"),
    )
    (share,) = lxml.html.fromstring(page.text).xpath("//a[.='Share with signatories']/@href")
    question = staff.get(share)
    assert "that Company 1, Inc. has withheld" in question.text
    (edit,) = lxml.html.fromstring(question.text).xpath("//a[.='Edit']/@href")
    question = click(staff, staff.get(edit), "Record response", summary="They praise Company 1, Inc.")
    assert staff.get(question.request.path.replace("/share", "/file")).data == b"reply"
    assert submit(staff, question.request.path, on=question.request.path).status_code == 422
    assert "Company 1" not in member.get(chronology).text
    assert "They praise" not in client_of(app, issued.member(1)).get(chronology).text
    click(staff, question, "Keep and share")
    assert [part in member.get(chronology).text for part in ("They know", "They praise")] == [False, True]
    assert list_texts(issued) == []


@pytest.mark.variation
def test_program_can_keep_a_passage_of_the_press_statement(issued):
    statement = PressText({"en": "News\nWe thank Company 1, Inc. for this.\nMore."})
    with pytest.raises(ValidationError, check=names_company) as caught:
        issued.run(save_press_text, press=statement)
    staff = replace(issued.scenario.staff, kept_passages=frozenset({caught.value.problems[0].digest}))
    issued.run(save_press_text, staff, press=statement)
    assert db.fetch(drop_withheld_lines, issued.letter.id, statement) == statement


def test_reply_is_refused_only_for_a_secret_and_a_later_removal_is_reported(issued):
    with pytest.raises(ValidationError, check=names_company):
        record_reply(issued, "About Company 1, Inc.")
    public, silent = (record_reply(issued, f"About Company {n}, Inc.") for n in (2, 3))
    assert read_reply(issued, 0, public) == (public.summary, None)
    scenario = issued.scenario
    for reply in (public, silent):
        share_file(scenario.staff, reply.id, FILE)
    assert read_reply(issued, 0, public) == (public.summary, FILE)
    assert read_reply(issued, 0, silent) == (silent.summary, FILE)
    issued.run(supplements.withdraw_name, issued.member(2))
    assert read_reply(issued, 0, public) == (public.summary, FILE)
    jobs = sa.select(Job.payload).filter_by(kind=MENTIONS_JOB)
    payloads = db.fetch(lambda session: session.scalars(jobs).all())
    assert {payload["member_id"] for payload in payloads} == set(scenario.member_ids[1:3])
    for payload in payloads:
        text_review.report_mentions(system_actor(AT), payload)
    assert {mail["company"]["en"] for _to, mail in list_mail("correspondence/mentions")} == {
        "Company 2, Inc."
    }
    hide_texts(issued)
    assert read_reply(issued, 0, public) == ("", None)


def test_company_that_declined_sees_no_correspondence(issued):
    reply = record_reply(issued, "No.")
    issued.start_supplement()
    issued.scenario.open("1")
    issued.scenario.sign(3, "decline", reason="No.")
    (view,) = db.read(
        service.get_correspondence, issued.member(3), campaign_id=issued.scenario.campaign_id
    ).issues
    assert (view.responses, view.demands) == ((), ())
    with pytest.raises(NotFound):
        read_reply(issued, 3, reply)


@pytest.mark.integration
def test_pages_warn_staff_and_show_members_no_withheld_name(app_and_letter):
    app, issued = app_and_letter
    scenario, text = issued.scenario, "About Company 1, Inc."
    case = {"campaign_id": scenario.campaign_id}
    issued.run(service.record_response, received_at=AT, from_text="Counsel", summary=text, assessed={})
    issued.run(
        service.record_delivery, sent=ManualDelivery(channel=DeliveryChannel.post, to_text=text, at=AT)
    )
    exhibit = db.run(
        evidence.add_exhibit,
        scenario.staff,
        **case,
        title={"en": text},
        captured_at=AT,
        data=b"clip",
        file_name="clip.mp4",
        files=issued.installation.files,
    )
    staff, member = client_of(app, scenario.staff), client_of(app, issued.member(0))
    base = f"/campaigns/{scenario.campaign_id}"
    for page in (f"{base}/correspondence", f"{base}/exhibits", "/search?q=clip"):
        assert "Company 1" in staff.get(page).text
        response = member.get(page)
        assert response.status_code == 200
        assert "Company 1" not in response.text
    assert "hidden from other companies" in staff.get(f"{base}/correspondence").text
    assert member.get(f"/exhibits/{exhibit.id}/file").status_code == 404

    upload = app.url_map.bind("").build("correspondence.respond", {"issue_id": issued.letter.id})
    assert "Abbreviations and indirect descriptions are not detected" in staff.get(upload).text
    delivery = f"/issues/{issued.letter.id}/deliveries/new"
    assert "Only staff can download this file" in staff.get(delivery).text

    inquiry = db.run(raise_inquiry, issued.member(0), **case, text="Who else?")
    refused = submit(staff, f"/inquiries/{inquiry.id}/answer", on=f"/inquiries/{inquiry.id}", answer=text)
    assert refused.status_code == 422
    assert text in refused.text
    assert "Keep and continue" in refused.text

    status = staff.get(f"/rounds/{issued.round.id}").text
    assert status.index("Download letter") < status.index("Download recipient edition")
    assert "Send it only to the recipient" in status


def test_removed_name_leaves_a_public_withdrawal_reason_but_not_an_answer(issued):
    scenario, text = issued.scenario, "Company 2, Inc. has settled."
    inquiry = db.run(raise_inquiry, issued.member(0), campaign_id=scenario.campaign_id, text="News?")
    db.run(answer_inquiry, scenario.staff, inquiry_id=inquiry.id, answer=text)
    issued.run(letters.publish_issue)
    issued.run(letters.withdraw_issue, reason=text)
    issued.run(supplements.withdraw_name, issued.member(2))
    assert db.read(get_inquiry, issued.member(0), inquiry_id=inquiry.id).answer == text
    assert db.fetch(letters.get_public_letter, issued.letter.reference).issue.end_reason is None


@pytest.mark.integration
def test_earlier_message_with_a_removed_name_does_not_prevent_changing_the_signer(app, make_scenario):
    scenario = make_scenario(6, officers=1)
    issued = IssuedLetterFixture(scenario, app.extensions["rensho-installation"])
    member_id = scenario.member_ids[0]
    ask = partial(
        db.run,
        requests.request_signature,
        scenario.staff,
        round_id=issued.round.id,
        member_id=member_id,
        name="Kana Mori",
        email="kana@company.example",
    )
    with pytest.raises(ValidationError, check=names_company):
        ask(message="Company 1, Inc. has signed.")
    ask(message="Company 2, Inc. has signed.")
    issued.run(supplements.withdraw_name, issued.member(2))
    url = f"/rounds/{issued.round.id}/signers/{member_id}"
    submit(client_of(app, scenario.staff), url, name="Ann Lee", email="ann@company.example")
    request = db.read(requests.list_requests, scenario.staff, round_id=issued.round.id)[member_id]
    assert (request.name, request.message) == ("Ann Lee", "")


def test_reasons_that_members_are_emailed_cannot_name_an_unnamed_signer(database, make_scenario):
    scenario, text = make_scenario(6, officers=1), "Company 1, Inc. asked for this."
    round_id = scenario.open().id
    scenario.sign(1, consents={**CONSENTS, "naming": "unnamed"})
    signoff_id = scenario.sign(0).signoff.id
    for use_case, arguments in (
        (extend_round, {"deadline": DEADLINE + timedelta(days=1), "expected_deadline": DEADLINE}),
        (
            extend_round,
            {"deadline": DEADLINE - timedelta(days=1), "expected_deadline": DEADLINE, "flexible": True},
        ),
        (cancel_round, {}),
        (submit_working_copy, {"expected_digest": scenario.round.revision_digest, "confirmation": None}),
        (void_approval, {"signoff_id": signoff_id}),
    ):
        with pytest.raises(ValidationError, check=names_company):
            db.run(use_case, scenario.staff, round_id=round_id, reason=text, **arguments)
    comment = partial(
        db.run,
        add_comment,
        revision_id=scenario.round.revision_id,
        language="en",
        location=("", ""),
        quote="",
        text=text,
        audience=Audience.participants,
    )
    with pytest.raises(ValidationError, check=names_company):
        comment(scenario.staff)
    private = comment(scenario.signatories[scenario.member_ids[1]], audience=Audience.staff)
    assert comment(scenario.staff, answers=private.id).text == text
    # Rejecting a member's own text would tell it who else was asked.
    assert comment(scenario.signatories[scenario.member_ids[0]], audience=Audience.staff).text == text
    with pytest.raises(ValidationError, check=names_company):
        scenario.publish(text, lambda _code, source: source + "\n\nMore.")


@pytest.mark.integration
def test_rejected_reason_stays_in_its_form(app, make_scenario):
    scenario, text = make_scenario(6, officers=1, at=datetime.now(UTC)), "Company 1, Inc. disagrees."
    view = scenario.open(deadline=scenario.staff.at + timedelta(days=3))
    scenario.sign(1, consents={**CONSENTS, "naming": "unnamed"})
    rules = {"campaign_id": scenario.campaign_id, "shared": SharingMode.moderated, "named": False}
    db.run(policy.set_discussion_rules, scenario.staff, **rules)
    author = scenario.signatories[scenario.member_ids[0]]
    where = {"revision_id": view.revision_id, "language": "en", "audience": Audience.participants}
    comment = db.run(add_comment, author, **where, location=("", ""), quote="", text="Why?")
    changes = [TextChange(ChangeKind.insert, ("facts", ""), text="More.")]
    (proposal,) = db.run(proposals.create_proposals, author, **where, changes=changes, reason="Clearer.")
    reserved = scenario.sign(0, "approve_with_reservation", reservation={"section_id": "law", "text": "No."})
    ids = {"round_id": view.id, "reservation_id": reserved.signoff.reservation.id}
    app.config["WTF_CSRF_ENABLED"] = False
    staff = client_of(app, scenario.staff)
    for path, field in (
        (f"/comments/{comment.id}/answer", "text"),
        (f"/comments/{comment.id}/moderate", "reason"),
        (f"/proposals/{proposal.id}/moderate", "reason"),
        (f"/proposals/{proposal.id}/decline", "reason"),
        (app.url_map.bind("").build("status.answer", ids), "answer"),
        (f"/rounds/{view.id}/cancel", "reason"),
    ):
        page = staff.post(path, data={field: text, "audience": "participants"}).text
        assert "Keep and continue" in page
        form = lxml.html.fromstring(page).xpath("//form[@action=$path]", path=path)[0]
        assert form.fields[field] == text
        assert staff.post(path, data={**read_form(form), field: "No."}).status_code == 303


@pytest.mark.integration
@pytest.mark.usefixtures("layout_9")
def test_staff_can_hide_a_revision_note_and_a_bundled_exhibit_with_a_removed_name(app, make_scenario):
    scenario, installation, text = (
        make_scenario(6, officers=1),
        app.extensions["rensho-installation"],
        "By Company 2, Inc.",
    )
    details = {"title": {"en": text}, "captured_at": AT, "data": b"clip", "file_name": "clip.mp4"}
    db.run(
        evidence.add_exhibit,
        scenario.staff,
        campaign_id=scenario.campaign_id,
        files=installation.files,
        **details,
    )
    issued = IssuedLetterFixture(scenario, installation)
    document = db.fetch(load_revision, issued.round.revision_id).document
    letter = db.run(create_follow_up_letter, scenario.staff, letter_id=scenario.letter_id, text=document)
    scenario.letter_id, member = letter.id, issued.member(0)
    scenario.publish(text)

    def find_shared():
        paths = db.read(_collect_member_files, member, issued.letter, installation)
        page = client_of(app, member).get(f"/drafts/{letter.id}", follow_redirects=True)
        assert page.status_code == 200
        return text in page.text, any(path.endswith(".mp4") for path in paths)

    assert find_shared() == (True, True)
    issued.run(supplements.withdraw_name, issued.member(2))
    hide_texts(issued)
    assert find_shared() == (False, False)


@pytest.mark.integration
def test_api_client_keeps_a_passage_with_a_header(app):
    case = Campaign(app)
    case.vote()
    token = db.run(
        create_token, case.staff, name="CRM", valid_for=timedelta(days=1), scopes=[Scope.rounds_write]
    )
    path, headers = (
        f"/api/v1/rounds/{case.scenario.round.id}/cancel",
        {"Authorization": f"Bearer {token.secret}"},
    )
    cancel = partial(app.test_client().post, path, json={"reason": "Company 1, Inc. objects."})
    (problem,) = cancel(headers=headers).json["problems"]
    assert cancel(headers=headers | {"Keep-Passages": problem["keep"]}).status_code == 200


@pytest.mark.integration
@pytest.mark.parametrize("kind", ["printed", "recipient only", "added later"])
@pytest.mark.usefixtures("layout_9")
def test_exhibits_are_hidden_alike_for_unnamed_and_silent_companies(tmp_path, database, kind):
    app = create_test_app(tmp_path)
    case = Campaign(app)
    case.list_works(2, "Harbour Lights")

    def add_exhibits():
        for title in (*(f"A film by Company {n}, Inc." for n in range(3)), "From “Harbour Lights”"):
            case.add_exhibit(title)
            added = db.fetch(evidence.load_exhibits, case.scenario.campaign_id)[-1]
            db.run(
                evidence.edit_exhibit,
                case.staff,
                exhibit_id=added.id,
                addressee_only=kind == "recipient only",
            )

    if kind != "added later":
        add_exhibits()
    case.vote()
    case.issue()
    if kind == "added later":
        add_exhibits()
    shown = db.read(evidence.list_exhibits, case.manager(0), campaign_id=case.scenario.campaign_id)
    assert shown[-1].title["en"] == "A film by Company 0, Inc."


@pytest.mark.integration
@pytest.mark.usefixtures("layout_9")
def test_follow_up_restores_the_exhibits_that_no_longer_have_a_secret(app):
    case = Campaign(app)
    for n in (1, 2):
        case.add_exhibit(f"Film {n}", file_name=f"Company {n}, Inc. clip.txt")
        case.add_exhibit(f"Film by Company {n}, Inc.", addressee_only=True)

    def issue_and_list_shown():
        case.issue()
        shown = db.read(evidence.list_exhibits, case.manager(0), campaign_id=case.scenario.campaign_id)
        return [view.title["en"] for view in shown if view.title["en"].startswith("Film")]

    case.vote()
    assert issue_and_list_shown() == []
    case.draft_follow_up("We write again.")
    case.vote()
    case.scenario.sign(2)
    assert issue_and_list_shown() == ["Film 2", "Film by Company 2, Inc."]


@pytest.mark.variation
@pytest.mark.usefixtures("layout_9")
def test_sealing_does_not_hide_exhibits_that_staff_shared(app):
    case = Campaign(app)
    campaign_id = case.scenario.campaign_id
    titles = {f"A film by Company {n}, Inc." for n in (1, 2)}
    for title in sorted(titles):
        case.add_exhibit(title)
    case.vote()
    case.issue()

    def list_shown():
        shown = db.read(evidence.list_exhibits, case.manager(0), campaign_id=campaign_id)
        return titles & {view.title.get("en") for view in shown}

    def hide_as_when_sealing(session, _actor):
        frozen = [vars(view) for view in evidence.load_exhibits(session, campaign_id)]
        public = [exhibit["file_name"] for exhibit in frozen]
        evidence.hide_omitted_exhibits(session, campaign_id, frozen, public)

    assert not list_shown()
    for item in db.read(text_review.list_texts_to_check, case.staff, campaign_id=campaign_id):
        actor = replace(case.staff, kept_passages=frozenset(one.digest for one in item.problems))
        db.run(
            text_review.set_text_shared,
            actor,
            campaign_id=campaign_id,
            digest=item.text.digest,
            is_shared=True,
        )
    assert list_shown() == titles
    db.run(hide_as_when_sealing, case.staff)
    assert list_shown() == titles
