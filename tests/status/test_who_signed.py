"""The Who signed sheet and Reports, which cover a letter with its supplements."""

import csv
import io
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Forbidden, NotFound
from portal.core.i18n.dates import DateStyle
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.issuance import service as issuance
from portal.members.models import Member, Merged
from portal.reports import stats
from portal.signoffs import service as signoffs
from portal.signoffs.rounds import progress
from portal.signoffs.rounds.closing import cancel_round, close_round, close_round_if_due
from portal.signoffs.rounds.opening import add_to_roll
from portal.signoffs.voiding.service import void_approval
from portal.status import exports
from tests.support.app import client_of
from tests.support.arguments import countersigning_arguments
from tests.support.letters.issued import issue_open_vote
from tests.support.queued_mail import list_mail
from tests.support.rows import insert
from tests.support.scenario import CONSENTS
from tests.support.scenario_snapshots import run_or_restore
from tests.support.signoffs.rounds import rename_company

PUBLIC = {**CONSENTS, "naming": "public", "listing": "withheld"}
SIGNED = ("Signed", "Named publicly", "")
SILENT = ("Not answered", "", "")
DECLINED = ("Declined", "", "")


@pytest.fixture
def issued(app, make_scenario):
    """A letter that members 0 and 1 signed, 3 declined, and 2 did not answer."""
    return run_or_restore(_issue_with_decline, app, make_scenario(4, officers=1, now=True))


def _issue_with_decline(app, scenario):
    scenario.open("2", deadline=scenario.staff.at + timedelta(days=3), requests=False)
    scenario.sign(3, "decline", reason="Our counsel objects.")
    return issue_open_vote(app, scenario)


def ask_late(issued, *numbers):
    scenario = issued.scenario
    round_id = db.run(supplements.get_or_open_round, scenario.staff, letter_id=issued.issue.letter_id)
    for number in numbers:
        db.run(add_to_roll, scenario.staff, round_id=round_id, member_id=scenario.member_ids[number])
    scenario.round = db.read(signoffs.get_round, scenario.staff, round_id=round_id)


def add_signatures(issued):
    scenario, installation = issued.scenario, issued.app.extensions["rensho-installation"]
    view = scenario.round
    digests = {"revision_digest": view.revision_digest, "frame_digest": view.frame_digest}
    issue = db.run(
        issuance.countersign_and_issue,
        scenario.officers[0],
        round_id=view.id,
        installation=installation,
        **digests,
        **countersigning_arguments(accept_empty_annex=True),
    )
    issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
    return issue


def parse(data):
    return list(csv.reader(io.StringIO(data.decode("utf-8-sig"))))


def export(scenario, actor=None, zone="UTC", **scope):
    scope = {"campaign_id": scenario.campaign_id, "letter_id": None, **scope}
    return db.read(exports.write_who_signed_csv, actor or scenario.staff, style=DateStyle(zone=zone), **scope)


def list_answers(scenario):
    """Return each row's Answer, Naming and Added after issue."""
    return [(row[1], *row[4:]) for row in parse(export(scenario))[1:]]


def count_answers(scenario):
    """Return Reports' totals (signed, other, not answered, not taking part)."""
    found = db.read(stats.collect_campaign_stats, scenario.staff, scenario.campaign_id)
    return tuple(map(sum, zip(*(line.parts for line in found.categories), strict=True)))


def test_status_and_reports_offer_the_sheet_and_include_a_late_name(issued):
    scenario = issued.scenario
    ask_late(issued, 2, 3)
    scenario.sign(2, consents=PUBLIC)
    assert list_answers(scenario)[2] == ("Signed", "Named publicly", "Not added yet")
    add_signatures(issued)
    assert list_answers(scenario) == [SIGNED, SIGNED, ("Signed", "Named publicly", "Yes"), DECLINED]
    assert count_answers(scenario) == (3, 1, 0, 0)

    staff, reports = client_of(issued.app, scenario.staff), f"/campaigns/{scenario.campaign_id}/figures"
    for path in (f"/rounds/{issued.issue.round_id}", f"/rounds/{scenario.round.id}", reports):
        html = staff.get(path).text
        (link,) = lxml.html.fromstring(html).xpath(
            "//a[. = 'Who signed (CSV)'][not(ancestor::details)]/@href"
        )
        assert staff.get(link).data == export(scenario, zone="Asia/Tokyo")


def test_signatory_keeps_the_name_that_the_letter_prints(issued):
    before = [row[0] for row in parse(export(issued.scenario))[1:]]
    rename_company(issued.scenario, 0, "Tidewater")
    rename_company(issued.scenario, 2, "Zenith")
    assert {row[0] for row in parse(export(issued.scenario))[1:]} == {*before[:2], "Zenith", before[3]}


@pytest.mark.variation
def test_officers_are_asked_again_when_a_supplements_deadline_passes(issued):
    scenario, earlier = issued.scenario, len(list_mail("signoffs/countersign"))
    ask_late(issued, 2)
    scenario.sign(2, consents=PUBLIC)
    db.run(progress.report_milestone, scenario.staff, round_id=scenario.round.id)
    db.run(close_round, scenario.at(scenario.staff, scenario.round.deadline), round_id=scenario.round.id)
    assert len(list_mail("signoffs/countersign")) == earlier + 2


def test_withdrawal_and_removed_name_show_after_issue(issued):
    scenario = issued.scenario
    scenario.withdraw(0)
    db.run(supplements.withdraw_name, scenario.signatories[scenario.member_ids[1]], issue_id=issued.issue.id)
    withdrawn, removed, *_ = list_answers(scenario)
    assert withdrawn == ("Withdrew after issue", "", "")
    assert removed == ("Signed", "Named to the recipient only", "")
    assert count_answers(scenario) == (1, 2, 1, 0)


@pytest.mark.variation
def test_decline_in_a_lapsed_late_round_is_the_last_answer(issued):
    scenario = issued.scenario
    ask_late(issued, 2)
    scenario.sign(2, "decline")
    after = system_actor(scenario.round.deadline + timedelta(minutes=1))
    assert db.run(close_round_if_due, after, scenario.round.id).state == "lapsed"
    assert list_answers(scenario) == [SIGNED, SIGNED, DECLINED, DECLINED]


@pytest.mark.variation
def test_voided_late_signature_leaves_the_earlier_decline(issued):
    scenario = issued.scenario
    ask_late(issued, 3)
    receipt = scenario.sign(3, consents=PUBLIC)
    db.run(
        void_approval,
        scenario.staff,
        round_id=scenario.round.id,
        signoff_id=receipt.signoff.id,
        reason="Forged.",
    )
    assert list_answers(scenario) == [SIGNED, SIGNED, SILENT, DECLINED]


@pytest.mark.variation
@pytest.mark.parametrize(
    ("ended", "expected"),
    [("supplement", ("Signed, but not counted", "", "")), ("letter", ("Signed", "Named publicly", "Yes"))],
)
def test_late_signature_counts_unless_its_own_supplement_is_withdrawn(issued, ended, expected):
    scenario = issued.scenario
    ask_late(issued, 2)
    scenario.sign(2, consents=PUBLIC)
    issues = {"supplement": add_signatures(issued), "letter": issued.issue}
    db.run(letters.withdraw_issue, scenario.staff, issue_id=issues[ended].id, reason="Issued in error.")
    assert list_answers(scenario)[:3] == [SIGNED, SIGNED, expected]


@pytest.mark.variation
def test_merged_records_are_one_company_that_keeps_its_signature(issued):
    scenario = issued.scenario
    signer_id, silent_id = scenario.member_ids[1:3]

    def merge(session, actor):
        session.get_one(Member, signer_id).left_at = actor.at
        insert(session, Merged.__tablename__, member_id=signer_id, into_id=silent_id)

    db.run(merge, scenario.staff)
    assert list_answers(scenario) == [SIGNED, SIGNED, DECLINED]
    assert count_answers(scenario) == (2, 1, 0, 0)


@pytest.mark.variation
def test_supporters_follow_the_members_and_are_counted_separately(database, make_scenario):
    scenario = make_scenario(2)
    scenario.open("1")
    scenario.support("=Aardvark Guild")
    rows = parse(export(scenario))
    assert [row[:2] for row in rows[2:]] == [
        ["Company 1, Inc.", "Not answered"],
        ["'=Aardvark Guild", "Signed (supporter)"],
    ]
    found = db.read(stats.collect_campaign_stats, scenario.staff, scenario.campaign_id)
    assert (found.supporters, sum(line.approved for line in found.categories)) == (1, 0)


@pytest.mark.variation
def test_answers_to_an_earlier_text_are_shown_but_not_counted(database, make_scenario):
    scenario = make_scenario(3)
    scenario.open("1")
    scenario.sign(0)
    scenario.sign(1, "decline")
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="Reworded.")
    scenario.publish(change=lambda _language, text: text + "\n\nThank you.")
    scenario.open("1")
    scenario.sign(2)
    assert list_answers(scenario)[:2] == [("Signed the earlier text", "", ""), ("Declined earlier", "", "")]
    assert count_answers(scenario) == (1, 0, 2, 0)


@pytest.mark.variation
def test_sheet_has_the_readers_language_and_date_and_the_name_of_who_answered(database, make_scenario):
    scenario = make_scenario(2, at=datetime(2026, 12, 1, 1, tzinfo=UTC))
    scenario.open("1")
    scenario.sign(0, consents=PUBLIC)
    rename = sa.text("UPDATE person SET name = 'Someone Else'")
    db.run(lambda session, _actor: session.execute(rename) and None, scenario.staff)
    data = export(scenario, replace(scenario.staff, language="ja"), zone="America/Halifax")
    assert data.startswith(b"\xef\xbb\xbf")  # Without it, Excel in Japanese reads Shift JIS.
    assert parse(data)[:2] == [
        ["会社", "回答", "回答者", "日付", "名称の掲載", "発行後の追加"],
        ["株式会社第0社", "署名済み", "Signatory 0", "2026-11-30", "社名を一般公開", ""],
    ]


def test_sheet_is_for_staff_and_has_nothing_that_a_competing_officer_may_not_read(issued):
    scenario = issued.scenario
    chair = replace(scenario.officers[0], own_member_ids=frozenset(scenario.member_ids[:1]))
    assert not chair.may_read_private()
    assert export(scenario, chair) == export(scenario)
    assert b"counsel" not in export(scenario)
    with pytest.raises(Forbidden):
        export(scenario, scenario.signatories[scenario.member_ids[0]])
    with pytest.raises(NotFound):
        export(scenario, campaign_id="0" * 32, letter_id=issued.issue.letter_id)
