"""The record's vote summary is computed from the sign-offs and agrees with the verdict."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest

from portal import db
from portal.letters import service as letters
from portal.letters.issuance import vote_summary
from portal.letters.pdf.certificate import render_certificate_pdf
from portal.letters.record.editions import project_record
from portal.letters.record.schema import EditionKind, ScheduledWork
from portal.signoffs.quorum.evaluation import VoteChoice, Voter, evaluate_quorum
from portal.signoffs.quorum.rules import parse_rule
from portal.signoffs.rounds.closing import close_round
from tests.support.installations import open_test_installation
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace
from tests.support.scenarios.corrections import amend

AT = datetime(2026, 11, 21, 9, tzinfo=UTC)


def make_signoff(member, approves, hours):
    return SimpleNamespace(member_id=member, approves=approves, at=AT + timedelta(hours=hours))


def test_category_summary_lists_the_largest_category_first():
    roll = [
        SimpleNamespace(member_id=n, category=c)
        for n, c in enumerate(["music", "film", "film", "music", "film"])
    ]
    current = {0: make_signoff(0, True, 1), 1: make_signoff(1, False, 1)}
    assert vote_summary.summarize_categories(roll, current) == [
        {"category": "film", "approved": 0, "other": 1, "unanswered": 2},
        {"category": "music", "approved": 1, "other": 0, "unanswered": 1},
    ]


def test_works_summary_counts_by_kind_and_year():
    works = [
        ScheduledWork(owners=("m",), title="x", titles={}, kind=kind, year=year)
        for kind, year in [("tv", 2001), ("film", None), ("tv", 2001), ("film", 1999)]
    ]
    assert vote_summary.summarize_works(works) == [
        {"kind": "film", "year": 1999, "works": 1},
        {"kind": "film", "year": None, "works": 1},
        {"kind": "tv", "year": 2001, "works": 2},
    ]


def test_condition_summary_includes_nested_conditions():
    rule = parse_rule(
        {"kind": "any", "of": [{"kind": "count", "at_least": 2}, {"kind": "declines_at_most", "at_most": 0}]}
    )
    verdict = evaluate_quorum(
        rule,
        [Voter(member_id="a", category="film"), Voter(member_id="b", category="film")],
        {"a": VoteChoice.approve},
    )
    summary = vote_summary.summarize_conditions(verdict.conditions, ("en", "ja"))
    assert [(item["have"], item["need"], item["met"], item["depth"]) for item in summary] == [
        (1, 1, True, 0),
        (1, 2, False, 1),
        (0, 0, True, 1),
    ]
    assert all(set(item["sentence"]) == {"en", "ja"} for item in summary)


@pytest.mark.integration
def test_correction_during_the_vote_appears_in_the_record_and_certificate(database, make_scenario, tmp_path):
    """Earlier approvals refer to a different digest from the letter's, so the record explains why they count."""
    scenario = make_scenario()
    scenario.open("1/3")
    scenario.sign(0)
    amendment = amend(scenario)
    later = scenario.at(scenario.staff, amendment.object_until)
    scenario.round = db.run(close_round, later, round_id=scenario.round.id)
    scenario.countersign()
    installation = open_test_installation(tmp_path)
    issue = scenario.reserve(installation, later)
    record = db.read(letters.get_full_record, scenario.staff, issue.id)
    (item,) = record["counted"]["amendments"]
    assert (item["before"], item["after"]) == (amendment.before_digest, record["revision"]["digest"])
    pdf_text = strip_whitespace(extract_pdf_text(render_certificate_pdf(record), "-raw"))
    assert "Acommawasmissing." in pdf_text
    assert amendment.before_digest in pdf_text


@pytest.mark.integration
def test_vote_summary_is_in_the_record_and_certificate_but_not_the_editions(
    database, make_scenario, tmp_path
):
    scenario = make_scenario()
    scenario.open()
    scenario.carry()
    scenario.countersign()
    installation = open_test_installation(tmp_path)
    issue = scenario.reserve(installation)
    record = db.read(letters.get_full_record, scenario.staff, issue.id)
    summary = record["counted"]
    assert summary["approvals"][-1]["standing"] == record["quorum"]["tally"]["approved"] == 3
    assert sum(row["approved"] for row in summary["categories"]) == 3
    assert all(item["met"] for item in summary["conditions"])
    assert summary["needed"] == 2
    assert "Signed:3" in strip_whitespace(extract_pdf_text(render_certificate_pdf(record), "-raw"))
    for edition in EditionKind:
        assert "counted" not in project_record(record, edition, [])[0]


@pytest.mark.integration
def test_certificate_lists_the_answer_and_signer_of_every_member_on_the_roll(
    database, make_scenario, tmp_path
):
    scenario = make_scenario(5, officers=1)
    scenario.open("1/5")
    scenario.sign(1, "decline", reason="長" * 1_990 + "以上。")
    scenario.sign(2, "abstain")
    scenario.carry(0)
    scenario.countersign()
    issue = scenario.reserve(open_test_installation(tmp_path))
    record = db.read(letters.get_full_record, scenario.staff, issue.id)
    text, japanese = (
        strip_whitespace(extract_pdf_text(render_certificate_pdf(record, language=language), "-raw"))
        for language in ("en", "ja")
    )
    for number, answer in enumerate(("Signed", "Declined", "Abstained")):
        assert f"株式会社第{number}社Answer:{answer}Answeredby:Signatory{number}Answeredat:" in text
    assert text.count("authority:Director") == 3
    assert japanese.count("回答者：Signatory") == 3
    assert "回答者" not in text
    assert "Answeredby" not in japanese
    assert text.count("Noanswertothistext") == 2
    assert text.count("長") >= 1_990
    events = ("Lettercreated", "Sentforsignature(round1)", "Signingclosed(Vote1passed)")
    assert all(event in text for event in events)
    assert all(event in japanese for event in ("書簡を作成", "署名を依頼", "署名受付を終了（第1回"))


@pytest.mark.variation
def test_timeline_has_only_the_letters_own_events(app_and_letter):
    _, issued = app_and_letter
    issued.start_related_letter("Orvane Ltd")
    record = issued.run(letters.get_full_record, issue_id=issued.issue_with(0, 2).id)
    assert sorted(event["words"]["en"] for event in record["counted"]["timeline"]) == [
        "Campaign created",
        "Countersigned by 1 officer",
        "Revision 1 shared with members",
        "Vote 1 opened",
        "Vote 1 passed",
    ]
