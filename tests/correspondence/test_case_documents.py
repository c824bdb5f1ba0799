"""The documents prepared from a case's chronology are true on their date and keep its secrets."""

import csv
import io
import json
import re
import zipfile
from dataclasses import replace
from datetime import date, timedelta

import pytest
import sqlalchemy as sa
from lxml import etree

from portal import db
from portal.audit import log
from portal.campaigns.sources import record_source
from portal.core.actor import system_actor
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.correspondence import entries, service
from portal.correspondence.case_demands import group_mentions
from portal.correspondence.chronology import get_chronology
from portal.correspondence.demand_status import (
    Assessment,
    Demand,
    Mention,
    compute_demand_statuses,
    extract_demands,
)
from portal.correspondence.dto import Attachment, ManualDelivery
from portal.correspondence.escalation import case_file, documents, mandates
from portal.correspondence.escalation import service as escalation
from portal.correspondence.escalation.complaint import quote_complaint
from portal.correspondence.escalation.follow_up import build_follow_up_letter
from portal.correspondence.escalation.suggestions import suggest_escalation_steps
from portal.correspondence.letter_email import LetterEmail, send_letter
from portal.correspondence.models import DeliveryChannel
from portal.document.blocks import build_sections
from portal.document.document import Block, BlockKind, Document
from portal.drafting.docx.writer import DocxMetadata, write_docx
from portal.drafting.follow_ups import create_follow_up_letter
from portal.evidence import service as evidence
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.issuance import service as issuance
from portal.letters.record.schema import EditionKind
from portal.members.seats.authority import EvidenceUpload, claim_authority, verify_authority
from portal.members.seats.service import add_seat, list_seats
from portal.rehearsal.example_letters import load_example_brief
from portal.sending.drafts import create_campaign
from portal.signoffs.offline import service as offline
from portal.signoffs.offline.validation import Channel, OfflineAnswerSource
from portal.signoffs.rounds.closing import abandon_letter, cancel_round
from portal.status.page import get_round_status_page
from portal.worker import make_worker
from tests.support.actors import make_actor
from tests.support.app import client_of
from tests.support.arguments import make_offline_entry
from tests.support.correspondence.rows import record_shared_response
from tests.support.disclosure import Campaign
from tests.support.factories import make_person
from tests.support.members.authority import make_basis
from tests.support.scenario import AT, CONSENTS
from tests.support.signing import click

pytestmark = pytest.mark.integration

TODAY, LATE = AT.date(), date(2027, 9, 1)
NEXT_MORNING = AT + timedelta(hours=13, minutes=30)
"""07:30 on 22 November in Tokyo, and still the 21st in UTC."""


def read_draft(issued, today=TODAY, purpose="regulator", **more):
    return render(issued.run(escalation.build_escalation_draft, purpose=purpose, today=today, **more))


def render(document):
    return "".join(documents.render_document_text(document, language) for language in document.languages)


def deliver(issued, **more):
    sent = ManualDelivery(channel=DeliveryChannel.registered_post, to_text="1 Private Street", at=AT)
    issued.run(service.record_delivery, sent=sent, **more)


def respond(issued, *outcomes, at=AT):
    assessed = {demand.number: Assessment.unanswered for demand in issued.run(service.list_issue_demands)}
    return issued.run(
        record_shared_response,
        issued.scenario.at(issued.scenario.staff, at),
        received_at=at,
        from_text="Legal",
        summary="Private summary",
        assessed=assessed | dict(enumerate(map(Assessment, outcomes), start=1)),
    )


def add_private_entries(issued):
    """Add a note with a file, and a voided response."""
    staff, scope = issued.scenario.staff, {"campaign_id": issued.scenario.campaign_id}
    file = Attachment("minutes.txt", issued.installation.files.put(b"Minutes"))
    db.run(entries.add_note, staff, **scope, at=AT, text="Private meeting", file=file)
    db.run(
        entries.void_entry, staff, **scope, entry_id=respond(issued, "met", "refused").id, reason="Wrong case"
    )


def follow_up(issued, deadline, today=TODAY, **more):
    letter = issued.run(escalation.start_follow_up_letter, deadline=deadline, today=today, **more)
    issued.scenario.letter_id = letter.id
    return issued.scenario.publish().document


def test_demand_is_called_unanswered_only_once_delivered_and_overdue(issued):
    due = min(demand.deadline for demand in issued.run(service.list_issue_demands) if demand.deadline)
    assert "no answer" not in read_draft(issued, LATE)
    deliver(issued)
    deliver(issued)
    assert "no answer" not in read_draft(issued, due)
    respond(issued, "partly", at=NEXT_MORNING)
    add_private_entries(issued)
    text = read_draft(issued, LATE)
    assert "reject" not in text.lower()
    assert "As of 1 September 2027, no answer to this demand had been received." in text
    assert "received on 22 November 2026 met this demand only in part." in text
    assert text.count(f"21 November 2026: {issued.letter.reference} sent") == 1
    assert "Product concerned" in text
    assert "Private" not in text
    assert "received on 21 November" in read_draft(issued, zone="UTC")


@pytest.mark.variation
def test_private_notes_and_their_files_are_kept_apart_in_the_case_file(issued):
    staff, scope = issued.scenario.staff, {"campaign_id": issued.scenario.campaign_id}
    add_private_entries(issued)
    sent = ManualDelivery(channel=DeliveryChannel.post, to_text="1 Model Way", at=AT, note="Private doubts")
    issued.run(service.record_delivery, sent=sent)
    make_worker(issued.installation).drain(NEXT_MORNING)
    files = db.read(case_file._collect_files, staff, **scope, installation=issued.installation)
    paths = [path for path in files if path.endswith(".txt") and "exhibits/" not in path]
    texts = {path: files[path]().decode() for path in paths}
    for private in ("Private meeting", "Private doubts", "Minutes"):
        assert {path.split("/")[0] for path, text in texts.items() if private in text} == {"not-for-filing"}
    assert "1 Model Way" in texts["chronology.en.txt"]
    assert "not-for-filing/" in texts["README.txt"]


def test_mistaken_outcome_leaves_the_documents_only_when_it_is_voided(issued):
    def list_claims():
        return ["met this demand" in read_draft(issued, purpose=name) for name in ("regulator", "statement")]

    mistake, scenario = respond(issued, "met"), issued.scenario
    respond(issued, "unanswered")
    assert list_claims() == [True, True]
    db.run(
        entries.void_entry,
        scenario.staff,
        campaign_id=scenario.campaign_id,
        entry_id=mistake.id,
        reason="Wrong case",
    )
    assert list_claims() == [False, False]


def test_follow_up_keeps_deadlines_and_later_documents_span_both_letters(issued):
    first, demands = issued.letter.reference, issued.run(service.list_issue_demands)
    deliver(issued)
    respond(issued, "unanswered", "met", "refused")
    early = follow_up(issued, TODAY + timedelta(days=1))
    assert [block.deadline for block in early.demands("en")] == [demands[0].deadline, date(2026, 11, 22)]
    text = render(early)
    assert f"Thank you for your response to {first}, which we received on 21 November 2026." in text
    assert f"Request 3 of {first} is repeated below as request 2. You have declined it" in text
    assert not re.search(rf"Request \d+\b(?! of {first})", text)  # A bare number would mean the new demand.
    assert "still awaiting" not in text
    assert "deadlines do not permit any use" in text
    assert "other steps set out below" not in text
    issued.scenario.staff = staff = issued.scenario.at(issued.scenario.staff, AT + timedelta(minutes=1))
    second = issued.issue_with(0, 3)
    view = db.read(service.get_correspondence, staff, campaign_id=second.campaign_id, today=TODAY)
    assert suggest_escalation_steps("letter", view.demands) == {}
    assert "no further answer" not in read_draft(issued, LATE, issue_id=second.id)
    deliver(issued, issue_id=second.id)
    text = read_draft(issued, LATE, issue_id=second.id)
    assert (
        f"received on 21 November 2026 rejected this demand. It was repeated as demand 2 of {second.reference}. "
        "The new deadline was set at 22 November 2026. As of 1 September 2027, no further answer"
    ) in text
    text = render(follow_up(issued, LATE + timedelta(days=30), LATE, issue_id=second.id))
    assert text.count("We write further") == text.count("Thank you") == 1
    assert "as of 1 September 2027, were still awaiting it" in text


def test_answer_is_told_between_the_letter_it_answers_and_the_next(issued):
    def issue_follow_up(minutes):
        follow_up(issued, LATE)
        issued.scenario.staff = issued.scenario.at(issued.scenario.staff, AT + timedelta(minutes=minutes))
        issued.letter = issued.issue_with(0, 2)
        return f"It was repeated as demand 1 of {issued.letter.reference}."

    answer = "The response received on 21 November 2026 rejected this demand."
    second = issue_follow_up(1)
    respond(issued, "refused", at=AT)  # The same day, but typed as earlier than the letter.
    assert f"{second} The new deadline was set at 1 September 2027. {answer}" in read_draft(issued)
    third = issue_follow_up(2)
    assert f"{second} The new deadline was set at 1 September 2027. {answer} {third}" in read_draft(issued)


def test_missed_deadline_of_a_sent_letter_stays_after_a_follow_up(issued):
    def issue_follow_up(day):
        follow_up(issued, day + timedelta(days=30), day)
        at = AT + (day - TODAY)
        scenario = issued.scenario
        scenario.open("1")
        scenario.carry(0)
        scenario.countersign()
        staff = scenario.at(scenario.staff, at)
        arguments = {"letter_id": scenario.letter_id, "installation": issued.installation}
        issue_id = db.run(issuance.reserve_issue, staff, accept_empty_annex=True, **arguments).id
        issuance.seal_issue(staff, issue_id=issue_id, installation=issued.installation)
        return issue_id

    second = issue_follow_up(LATE)
    assert "by then" not in read_draft(issued)
    deliver(issued)
    assert "No answer had been received by then. It was repeated as demand 1" in read_draft(issued)
    assert "left this demand unanswered" not in read_draft(issued)
    respond(issued, "refused")
    first, others = read_draft(issued).split("Demand 2 of ", 1)
    assert ["left this demand unanswered" in text for text in (first, others)] == [False, True]
    issue_follow_up(LATE + timedelta(days=60))
    assert "No further answer" not in read_draft(issued)
    sent = ManualDelivery(channel=DeliveryChannel.registered_post, to_text="1 Street", at=AT + (LATE - TODAY))
    staff = issued.scenario.at(issued.scenario.staff, AT + (LATE - TODAY))
    issued.run(service.record_delivery, staff, issue_id=second, sent=sent)
    assert "set at 1 October 2027. No further answer had been received by then. It was" in read_draft(issued)


def test_only_staff_see_who_removed_a_name_in_the_chronology(issued):
    def list_names(actor):
        chronology = db.read(get_chronology, actor, campaign_id=issued.scenario.campaign_id, zone="UTC")
        return [event.details[0].render("en") for event in chronology.events if event.kind == "name_removed"]

    issued.run(supplements.withdraw_name, issued.member(0))
    assert (list_names(issued.scenario.staff), list_names(issued.member(2))) == (["Company 0, Inc."], [])
    for purpose in ("regulator", "statement"):
        assert not re.search("Name removed|Register entry", read_draft(issued, purpose=purpose))


def test_ministry_letter_starts_with_its_request_and_quotes_no_law(issued):
    text = read_draft(issued)
    assert text.index("Our request") < text.index("Our complaint")
    assert "Article 30-4" not in text
    assert "Article 30-4" in read_draft(issued, purpose="statement")


def test_follow_up_cites_the_exhibits_while_the_case_has_any(issued):
    def count_citations():
        text = render(follow_up(issued, LATE))
        return [text.count("Annex B (Exhibits) sets out"), text.count("別紙B（証拠一覧）のとおり")]

    assert count_citations() == [1, 1]
    staff = issued.scenario.staff
    db.run(abandon_letter, staff, letter_id=issued.scenario.letter_id)
    for exhibit in db.read(evidence.list_exhibits, staff, campaign_id=issued.scenario.campaign_id):
        db.run(evidence.remove_exhibit, staff, exhibit_id=exhibit.id)
    assert count_citations() == [0, 0]


@pytest.mark.variation
def test_follow_up_cites_annexes_in_the_order_of_its_case(issued):
    db.run(
        lambda session, _actor: session.execute(sa.text("UPDATE campaign SET exhibits_first = true")),
        issued.scenario.staff,
    )
    text = render(follow_up(issued, LATE))
    assert set(re.findall(r"Annex \w \([^)]+\)|別紙\w（[^）]+）", text)) == {
        "Annex A (Exhibits)",
        "Annex B (Schedule of Works)",
        "別紙A（証拠一覧）",
        "別紙B（作品目録）",
    }


def test_name_removed_from_another_letter_is_counted_but_not_listed(issued):
    follow_up(issued, LATE)
    second = issued.issue_with(0, 2)
    issued.run(supplements.withdraw_name, issued.member(0))
    text = read_draft(issued, issue_id=second.id)
    names = "signatories in total.\nCompany 2, Inc.\n"
    assert f"of {issued.letter.reference}\n3 {names}2 signatories are not named" in text
    assert f"of {second.reference}\n2 {names}1 signatory is not named." in text
    assert "Company 0" not in text


def test_name_withheld_on_the_follow_up_stays_in_the_first_letters_list(app_and_letter):
    app, issued = app_and_letter
    scenario = issued.scenario
    follow_up(issued, LATE)
    scenario.staff = scenario.at(scenario.staff, AT + timedelta(minutes=1))
    scenario.open("1")
    for member, naming in ((0, "addressee"), (2, "public")):
        consents = CONSENTS | {"naming": naming, "listing": "withheld"}
        scenario.sign(member, at=scenario.staff.at, consents=consents)
    scenario.close()
    second = scenario.issue(issued.installation)
    for purpose in ("regulator", "statement"):
        text = read_draft(issued, purpose=purpose, issue_id=second.id)
        assert "3 signatories in total.\nCompany 0, Inc.\nCompany 2, Inc.\n1 signatory is not" in text
        assert "2 signatories in total.\nCompany 2, Inc.\n1 signatory is not" in text
        assert escalation.OMISSION.render("en") not in text
    issued.run(escalation.build_escalation_draft, purpose="statement", today=TODAY, keep=True)
    page = client_of(app, scenario.staff).get(f"/issues/{second.id}/prepared/statement").text
    assert "Company 0, Inc. withheld a name" in page


def test_letters_with_the_same_signatories_share_one_list(issued):
    follow_up(issued, LATE)
    second = issued.issue_with(0, 1, 2)
    text = read_draft(issued, issue_id=second.id)
    assert f"Signatories of {issued.letter.reference}, {second.reference}\n" in text
    assert text.count("in total.") == 1


@pytest.mark.parametrize("is_published", [False, True])
def test_unpublished_supplement_is_left_out_only_of_a_published_letter(issued, is_published):
    supplement = issued.issue_supplement(3, 4)
    if is_published:
        issued.run(letters.publish_issue)
    for purpose in ("regulator", "statement"):
        text = read_draft(issued, purpose=purpose)
        assert ("Company 3, Inc." in text, "5 signatories in total." in text) == (not is_published,) * 2
        assert (f"{supplement.reference} has been issued but not published" in text) == is_published
        assert not re.search("Company [14]", text)


def test_status_of_a_supplement_to_a_follow_up_has_the_subject_of_the_follow_up(issued):
    subject, scenario = follow_up(issued, LATE).subject, issued.scenario
    issued.letter = issued.issue_with(0, 2)
    issued.start_supplement()
    assert db.read(get_round_status_page, scenario.staff, scenario.open("1").id, TODAY).title == subject


def test_name_removed_since_a_demand_cited_it_is_omitted_unless_staff_keep_it(app_and_letter):
    app, issued = app_and_letter
    blocks = [
        Block("", BlockKind.demand, "Write to **Company 0, Inc.** about:", number=1),
        Block("", BlockKind.item, "its films", number=1, level=1, style="(a)"),
    ]
    text = Document(
        languages=("en", "ja"),
        prevails="en",
        subject={"en": "Films", "ja": "映画"},
        sections=dict.fromkeys(("en", "ja"), build_sections(blocks)),
    )
    scenario = issued.scenario
    scenario.letter_id = db.run(
        create_follow_up_letter, scenario.staff, letter_id=scenario.letter_id, text=text
    ).id
    scenario.publish()
    issued.letter = issued.issue_with(0, 2)
    repeated = list(follow_up(issued, LATE).iter_blocks("en"))[-2:]
    assert [block.text for block in repeated] == [block.text for block in blocks]
    assert "Write to Company 0" in read_draft(issued)
    issued.run(supplements.withdraw_name, issued.member(0))
    for purpose in ("regulator", "statement"):
        assert "Company 0" not in read_draft(issued, purpose=purpose)
    staff = client_of(app, scenario.staff)
    draft = staff.get(f"/issues/{issued.letter.id}/prepared/regulator")
    click(staff, click(staff, draft, "Check omitted passages"), "Keep and continue")
    assert "Write to Company 0" in read_draft(issued, purpose="regulator")


@pytest.mark.parametrize("kind", ["salutation", "paragraph"])
def test_pasted_letter_without_demands_is_followed_up_without_assumptions(issued, kind):
    legends = dict.fromkeys(["Embargoed until 20 January", "Without prejudice\nHold for release"], "legend")
    head = legends | {"Our ref: HG 26-014\nYour ref: 7": "reference"}
    kinds = head | {"Dear Minister,": kind, "Old.": "paragraph", "Yours,": "closing"}
    sections = build_sections(Block("", BlockKind(kind), text) for text, kind in kinds.items())
    text = Document(languages=("en",), prevails="en", subject={"en": "Fees"}, sections={"en": sections})
    letter = {**issued.letter.editions[0].projection, **text.as_json(), "delivery": {}}
    case = documents.EscalationCase(letter=letter, addenda=issued.get_addenda(), demands=())
    assert [block.text for block in build_follow_up_letter(case, LATE).iter_blocks("en")] == [
        "Without prejudice",
        "Your ref: 7",
        "Dear Minister,",
        f"We write further to our letter HG 26-014 ({issued.letter.reference}) of 21 November 2026.",
        "We ask you to consider the matters raised in our letter and to reply in writing by 1 September 2027.",
        "Yours,",
    ]
    draft = render(documents.build_regulator_letter(case))
    assert f"issued the letter HG 26-014 ({issued.letter.reference}) to" in draft
    assert "Product" not in draft
    assert "set out the matter as follows.\n“Old.”\n\nOur correspondence" in draft


def repeat_demand(issued, wording, deadline, language="en"):
    """Return the follow-up to a pasted letter with one demand."""
    sections = {language: build_sections([Block("", BlockKind.demand, wording, number=1, deadline=deadline)])}
    text = Document(languages=(language,), prevails=language, subject={language: "Fees"}, sections=sections)
    letter = {**issued.letter.editions[0].projection, **text.as_json(), "delivery": {}}
    demands = compute_demand_statuses(extract_demands(letter), [], None)
    case = documents.EscalationCase(letter=letter, addenda=issued.get_addenda(), demands=demands)
    return build_follow_up_letter(case, LATE)


@pytest.mark.variation
def test_follow_up_replaces_the_deadline_in_a_demand_which_is_still_recognised(issued):
    old = date(2027, 2, 15)
    later = replace(issued.letter, id="later")
    for language, wording, expected in [
        ("en", "Pay by February 15, 2027 for May 1, 2026.", "Pay by September 1, 2027 for May 1, 2026."),
        ("en", "Reply by Monday, 15th February 2027.", "Reply by 1 September 2027."),
        ("ja", "２０２７年２月１５日（月）までに回答すること。", "2027年9月1日までに回答すること。"),
        ("ja", "令和九年二月十五日までに回答すること。", "令和9年9月1日までに回答すること。"),
    ]:
        draft = repeat_demand(issued, wording, old, language)
        assert [(block.text, block.deadline) for block in draft.demands(language)] == [(expected, LATE)]
        assert "later one applies" not in render(draft)
        first = Mention(
            replace(issued.letter, successor=later.reference), Demand(1, {"en": wording, "ja": wording}, old)
        )
        second = Mention(later, Demand(1, {"en": expected, "ja": expected}, LATE))
        assert group_mentions([first, second], {}) == [[first, second]]
    assert "later one applies" in render(repeat_demand(issued, "Reply by 15 February.", old))


@pytest.mark.variation
def test_follow_up_gives_no_deadline_to_a_demand_that_had_none(issued):
    draft = repeat_demand(issued, "Immediately stop training.", None)
    assert [block.deadline for block in draft.demands("en")] == [None]
    assert "reply in writing by 1 September 2027." in render(draft)
    assert "deadline" not in render(draft)


@pytest.mark.variation
def test_repeated_demand_without_a_deadline_has_as_long_as_the_others(issued):
    dated, undated = compute_demand_statuses([Demand(1, {}, LATE), Demand(2, {}, None)], [], TODAY)
    mentions = (Mention(issued.letter, undated.demand),) * 2
    refused = replace(
        undated, assessment=Assessment.refused, answered_at=AT - timedelta(1), mentions=mentions
    )
    assert not suggest_escalation_steps("letter", [dated, refused])
    assert suggest_escalation_steps("letter", [replace(dated, days_left=-1), refused])


@pytest.mark.variation
def test_statement_names_every_recipient(issued):
    addressee = {"names": {"en": "Alpha Ltd"}, "recipients": ["Beta Ltd"]}
    letter = {**issued.letter.editions[0].projection, "addressee": addressee}
    case = documents.EscalationCase(letter=letter, addenda=issued.get_addenda(), demands=())
    assert documents.build_public_statement(case).subject["en"].endswith("to Alpha Ltd and Beta Ltd")


@pytest.mark.variation
def test_case_file_gives_the_subject_and_recipient_of_a_letter_and_of_its_demands(issued):
    scope = {"campaign_id": issued.scenario.campaign_id, "installation": issued.installation}
    make_worker(issued.installation).drain(NEXT_MORNING)
    files = db.read(case_file._collect_files, issued.scenario.staff, **scope)
    letter = issued.letter.editions[0].projection
    for part in files["chronology.en.txt"]().decode().split("Status as of"):
        assert f"{letter['subject']['en']} ({letter['reference']})" in part
        assert part.count(f"To: {letter['addressee']['names']['en']}") == 1


def test_finished_pdf_is_not_quoted_reused_or_cited_by_date(issued):
    letter = {**issued.letter.editions[0].projection, "pdf": {"file": "sha256:0", "size": 1, "pages": 1}}
    case = documents.EscalationCase(letter=letter, addenda=issued.get_addenda(), demands=())
    follow_up = build_follow_up_letter(case, LATE)
    assert follow_up.pdf is None
    assert f"(verification number {letter['reference']})." in render(follow_up)
    assert f"Letter {letter['reference']} (public edition)" in render(documents.build_regulator_letter(case))
    assert quote_complaint(letter) == []


def test_complaint_is_quoted_without_japanese_courtesies_or_its_subject():
    lines = ("時下ますますご清栄のこととお慶び申し上げます。", "料金", "「新料金」に反対します。", "記")
    sections = build_sections(Block("", BlockKind.paragraph, line) for line in lines)
    letter = Document(
        languages=("ja",), prevails="ja", subject={"ja": "料金"}, sections={"ja": sections}
    ).as_json()
    assert [text.render("ja") for text in quote_complaint(letter)] == ["「『新料金』に反対します。」"]


def test_litigation_file_has_scans_mandates_and_dated_withdrawals(issued):
    scenario, installation = issued.scenario, issued.installation
    scope, sign = {"campaign_id": scenario.campaign_id}, scenario.sign

    person_id = make_person("second@fca.example", "Second").id
    db.run(add_seat, system_actor(AT), person_id=person_id, member_id=None, roles=[Role.case_manager])
    colleague = make_actor(Role.case_manager, person_id=person_id, person_name="Second", at=AT)

    (seat,) = db.read(list_seats, scenario.staff, member_id=scenario.member_ids[1])
    claim = db.run(
        claim_authority,
        scenario.staff,
        seat_id=seat.id,
        basis=make_basis(),
        uploads=[EvidenceUpload("power.pdf", b"%PDF-1.7 Power of attorney\n%%EOF")],
        files=installation.files,
    )
    db.run(verify_authority, colleague, claim_id=claim.id, expected_digest=claim.digest)

    def sign_on_paper(member, **_choices):
        entry = db.run(
            offline.record_offline_answer,
            scenario.staff,
            entry=make_offline_entry(
                round_id=scenario.round.id,
                member_id=scenario.member_ids[member],
                decision="approve",
                source=OfflineAnswerSource("Iwao Mori", "President", Channel.paper, AT),
                displayed_digests=scenario.shown(scenario.member_ids[member]),
                uploads=[EvidenceUpload("scan.txt", b"We approve.")],
                key=new_id(),
                consents={"text": True, "mandate": True, "listing": "withheld"},
            ),
            files=installation.files,
        )
        db.run(offline.confirm_offline_answer, colleague, heard_id=entry.id, expected_digest=entry.digest)

    def collect(actor):
        return db.read(
            case_file._collect_files,
            scenario.at(actor, AT + timedelta(days=9)),
            **scope,
            installation=installation,
        )

    scenario.sign = sign_on_paper
    issued.issue_supplement(3)
    scenario.sign, scenario.round = sign, issued.round
    withdrawal = scenario.withdraw(1, at=NEXT_MORNING, reason="We settled.").signoff
    db.run(mandates.set_mandate, issued.member(0), **scope, given=True)
    circle = db.read(mandates.get_negotiation_clearance, scenario.staff, **scope).circle
    for reason in ("Small share.", "Still small."):
        opinion = {"circle": circle, "cleared": True, "reason": reason, "outside_counsel": "Quay Law"}
        db.run(mandates.record_negotiation_opinion, scenario.staff, **scope, **opinion)
    clip = {"title": {"en": "Later clip"}, "captured_at": AT, "data": b"clip", "file_name": "clip.txt"}
    db.run(evidence.add_exhibit, scenario.staff, **scope, **clip, files=installation.files)
    add_private_entries(issued)
    deliver(issued)
    email = LetterEmail(to=["legal@labs.example"], note="Please read this.", edition=EditionKind.addressee)
    issued.run(send_letter, email=email, installation=installation)
    make_worker(installation).drain(NEXT_MORNING)
    files = collect(scenario.staff)
    (scan,) = (
        path for path in files if path.startswith("correspondence/") and files[path]() == b"We approve."
    )
    assert f"{scan} (scan.txt)" in files["answers.ja.txt"]().decode()
    assert b"(power.pdf)" in files["not-for-filing/notes.en.txt"]()  # It came with the withdrawal.
    reference, chronology = issued.letter.reference, files["chronology.en.txt"]().decode()
    assert f"2026-11-22 07:30  Signature withdrawn from {reference}\n    Company 1" in chronology
    assert b'"decision": "withdraw"' in files[f"not-for-filing/answers/{withdrawal.id}.json"]()
    (receipt,) = (path for path in files if path.startswith("not-for-filing/answers/2026-11-22-Company-1"))
    assert "-Approved-Company-3" in scan
    assert files[receipt]().startswith(b"%PDF")
    assert receipt in files["answers.en.txt"]().decode()
    listed = list(csv.DictReader(io.StringIO(files["exhibit-list.csv"]().decode("utf-8-sig"))))
    assert all(row["Path in this bundle"] in files for row in listed)
    assert listed[0]["Printed in"] == f"{reference} Recipient edition; {reference} Public edition"
    assert (listed[-1]["Original file name"], listed[-1]["Printed in"]) == ("clip.txt", "Not printed")
    assert "chronology.ja.txt" in files["README.txt"]().decode()
    email = files[f"{reference}/association/cover-email-1.txt"]().decode()
    assert re.search(
        r"To: legal@labs.example\n.*\nEdition: recipient\nStatus: .+\n\nPlease read this.", email
    )
    assert f"[Voided: Wrong case] Response to {reference}" in files["not-for-filing/notes.en.txt"]().decode()
    texts = [path for path in files if path.endswith((".txt", ".json")) and "exhibit" not in path]
    for text in (b"We settled.", b"Wrong case", b"Private summary", b"Private meeting"):
        assert {path.split("/")[0] for path in texts if text in files[path]()} == {"not-for-filing"}
    certificates = [path for path in files if path.endswith(("certificate.pdf", "record.full.json"))]
    assert {path.split("/")[0] for path in certificates} == {"not-for-filing"}
    (mandate,) = json.loads(files["mandates.json"]())
    assert mandate["evidence"]["person"]["id"] == issued.member(0).person_id
    late, description = (files[path]() for path in sorted(files) if path.startswith("exhibits/"))
    assert (late, json.loads(description)["title"]) == (b"clip", clip["title"])
    assert [
        (opinion["outside_counsel"], opinion["reason"], opinion["is_current"])
        for opinion in json.loads(files["opinions.json"]())
    ] == [("Quay Law", "Small share.", False), ("Quay Law", "Still small.", True)]
    db.run(mandates.set_mandate, issued.member(0), **scope, given=False)
    for_officer = collect(scenario.officers[0])
    assert not json.loads(for_officer["opinions.json"]())[-1]["is_current"]
    assert scan not in for_officer
    assert b"Your role cannot export" in for_officer["answers.en.txt"]()


def test_case_file_has_the_answers_to_an_earlier_request(app):
    case = Campaign(app)
    case.open()
    earlier = case.scenario.sign(2).signoff
    db.run(cancel_round, case.staff, round_id=case.scenario.round.id, reason="Sent again.")
    case.vote()
    issue, installation = case.issue(), case.installation
    db.run(log.sign_checkpoint, case.staff, key=installation.log_key)
    files = db.read(
        case_file._collect_files, case.staff, campaign_id=issue.campaign_id, installation=installation
    )
    assert files[f"{issue.reference}/association/answers/{earlier.id}.json"]()
    assert files["answers.en.txt"]().count(b"concerns an earlier request") == 1
    assert sum(path.endswith("-earlier-request.pdf") for path in files) == 1
    timeline = str(db.read(letters.get_full_record, case.staff, issue.id)["counted"]["timeline"])
    assert timeline.index("Vote 1 cancelled") < timeline.index("Vote 2 opened")


def test_japanese_follow_up_keeps_the_closing_that_pairs_with_its_salutation(issued):
    body = [
        Block("", BlockKind.paragraph, text) for text in ("下記のとおり。", "敬具", "記", "停止すること。")
    ]
    blocks = [Block("", BlockKind.salutation, "拝啓"), *body, Block("", BlockKind.closing, "以上")]
    text = Document(
        languages=("ja",), prevails="ja", subject={"ja": "申入書"}, sections={"ja": build_sections(blocks)}
    )
    letter = {**issued.letter.editions[0].projection, **text.as_json(), "delivery": {}}
    case = documents.EscalationCase(letter=letter, addenda=issued.get_addenda(), demands=())
    first, *_, last = build_follow_up_letter(case, LATE).iter_blocks("ja")
    assert (first.text, last.text, last.kind) == ("拝啓", "敬具", BlockKind.closing)


def test_follow_up_drops_the_summary_of_demands_that_an_earlier_release_wrote(issued):
    opening = (
        "We write. We ask you to stop training on the works that we identify, prevent their reproduction "
        "and take the other steps set out below."
    )
    sections = build_sections([Block("", BlockKind.paragraph, opening)])
    text = Document(languages=("en",), prevails="en", subject={"en": "Request"}, sections={"en": sections})
    letter = {**issued.letter.editions[0].projection, **text.as_json()}
    case = documents.EscalationCase(
        letter=letter, addenda=issued.get_addenda(), demands=(), brief=load_example_brief("jp")
    )
    assert next(build_follow_up_letter(case, LATE).iter_blocks("en")).text == "We write."


def test_documents_about_a_us_letter_have_us_dates(issued):
    deliver(issued)
    respond(issued, "refused")
    staff, campaign_id = issued.scenario.staff, issued.scenario.campaign_id
    chronology = db.read(get_chronology, staff, campaign_id=campaign_id, zone="Asia/Tokyo", today=LATE)
    letter = {**issued.letter.editions[0].projection, "presentation": {"spelling": "us"}}
    case = documents.EscalationCase(
        letter=letter,
        addenda=issued.get_addenda(),
        demands=chronology.view.demands,
        chronology=chronology,
        today=LATE,
    )
    for document in (build_follow_up_letter(case, LATE), documents.build_regulator_letter(case)):
        assert "November 21, 2026" in render(document)
        day_first = set(re.findall(r"\d+ [A-Z][a-z]+ 202[67]", render(document)))
        assert day_first <= {"30 September 2026", "2 October 2026"}  # Quoted from the letter's text.


def test_every_follow_up_repeats_the_first_subject(issued):
    subject = issued.letter.editions[0].projection["subject"]
    assert follow_up(issued, LATE, issue_id=issued.issue_follow_up().id).subject == {
        "en": f"Follow-up: {subject['en']}",
        "ja": f"{subject['ja']}（再度の申入れ）",
    }


def test_japanese_regulator_letter_has_its_date_sender_and_closing_on_the_right(issued):
    document = issued.run(escalation.build_escalation_draft, purpose="regulator", today=TODAY)
    with zipfile.ZipFile(io.BytesIO(write_docx(document, DocxMetadata(0, 0, AT)))) as docx:
        body = etree.fromstring(docx.read("word/document.xml"))
    aligned = body.xpath("//w:p[w:pPr/w:jc/@w:val='right']", namespaces=body.nsmap)
    day, sender, closing = ("".join(paragraph.itertext()) for paragraph in aligned)
    assert (day, closing) == ("2026年11月21日", "敬具")
    assert issued.letter.editions[0].projection["association"]["names"]["ja"] in sender


def test_drafts_about_a_japanese_letter_have_no_english_copy(issued):
    sections = build_sections([Block("", BlockKind.paragraph, "新料金に反対します。")])
    text = Document(languages=("ja",), prevails="ja", subject={"ja": "料金"}, sections={"ja": sections})
    letter = {**issued.letter.editions[0].projection, **text.as_json()}
    case = documents.EscalationCase(letter=letter, addenda=issued.get_addenda(), demands=())
    for build in (documents.build_regulator_letter, documents.build_public_statement):
        assert build(case).languages == ("ja",)
        assert render(build(case)).count("新料金に反対します。") == 1
        assert documents.render_document_text(build(case), "en") == render(build(case))


def test_linked_cases_are_in_each_others_correspondence_and_bundle(app_and_letter):
    app, issued = app_and_letter
    staff, first_id = issued.scenario.staff, issued.scenario.campaign_id
    second_id = db.run(create_campaign, staff, addressee={"names": {"en": "Ministry"}}).id
    db.run(lambda session, _actor: record_source(session, second_id, first_id, is_linked=True), staff)
    db.run(entries.add_note, staff, campaign_id=second_id, at=staff.at, text="The minister called.")
    for actor, case_id, other_id in (
        (staff, first_id, second_id),
        (staff, second_id, first_id),
        (issued.member(0), first_id, second_id),
    ):
        page = client_of(app, actor).get(f"/campaigns/{case_id}/correspondence").text
        assert (f"/campaigns/{other_id}/" in page) is actor.is_staff

    make_worker(issued.installation).drain(NEXT_MORNING)
    files = db.read(
        case_file._collect_with_linked_cases, staff, campaign_id=first_id, installation=issued.installation
    )
    assert "linked-cases/1/chronology.en.txt" in files
    assert b"The minister called." in files["not-for-filing/linked-cases/1/notes.en.txt"]()
    assert b"linked-cases/" in files["README.txt"]()
