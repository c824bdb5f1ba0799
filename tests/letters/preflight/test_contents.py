"""The summary above the countersign button agrees with the letter that is then sealed."""

import re
from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.campaigns.participation import answer_invitation
from portal.core.actor import system_actor
from portal.drafting.visibility import Audience
from portal.letters import service as letters
from portal.letters.issuance import service as issuance
from portal.letters.preflight.contents import Visibility, WorksContents
from portal.letters.preflight.service import review_round
from portal.letters.record.schedule import read_schedule
from portal.signoffs.rounds.closing import close_round
from portal.works.claims.service import mark_joint
from portal.works.fields.work import WorkListing
from portal.works.submissions.review import accept_submission
from tests.support.app import create_test_app
from tests.support.drafting.discussion import post_comment
from tests.support.issuing import sign_and_issue
from tests.support.scenario import CONSENTS, build_scenario, create_test_campaign, start_of_minute
from tests.support.scenarios.voting_site import Site
from tests.support.scenarios.works_lists import OLD, list_claim_keys, run_as, submit
from tests.support.statements import record_statements

pytestmark = pytest.mark.usefixtures("database")


@pytest.fixture
def layout_8(monkeypatch):
    """Open rounds in the last layout that leaves out disputed works."""
    monkeypatch.setattr("portal.core.letter.layouts.CURRENT", 8)


def make_scenario(count):
    scenario = build_scenario(count, at=start_of_minute())
    scenario.submissions.clear()
    return scenario


def open_round(scenario, reservations="count"):
    rule = {"condition": {"kind": "count", "at_least": 1}, "reservations": reservations}
    scenario.open(rule, deadline=scenario.staff.at + timedelta(days=14))


def make_works(*titles, **fields):
    return [replace(OLD, title=title, **fields) for title in titles]


def read_contents(scenario, installation):
    return db.read(
        review_round, scenario.staff, round_id=scenario.round.id, installation=installation
    ).contents


def read_summary(site, actor):
    """Return the summary's lines with their links, relative to Status where they lead there."""
    status = f"/rounds/{site.scenario.round.id}"
    summary = site.get(actor, status).partition('id="letter-contents"')[2].partition("</dl>")[0]
    links = re.findall(r'<a href="([^"]*)">([^<]*)</a>', summary)
    return {text: href.removeprefix(status) for href, text in links}


def build_mixed_letter():
    """Approve a letter that three companies sign with different consents, one declines and one ignores."""
    scenario = make_scenario(5)
    listed = make_works("Amber", "Birch", "Contested") + make_works("Dune", consent=WorkListing.withheld)
    submit(scenario, 0, *listed)
    submit(scenario, 1, *make_works("Elm", "Fern", "Gale"))
    submit(scenario, 2, *make_works("Heath", "Iris", "Juniper"))
    submit(scenario, 3, *make_works("Contested", "Kelp"))
    run_as(scenario, 0, mark_joint, keys=list_claim_keys(scenario, 0))
    submission = scenario.submissions[scenario.member_ids[1]]
    scope = {"campaign_id": scenario.campaign_id, "member_id": submission.member_id}
    db.run(accept_submission, scenario.staff, **scope, submission_id=submission.id)
    open_round(scenario)
    scenario.sign(1, consents={**CONSENTS, "naming": "addressee", "listing": "addressee"})
    scenario.sign(2, consents={**CONSENTS, "naming": "unnamed", "listing": "withheld"})
    scenario.sign(3, "decline", reason="No.")
    scenario.carry(0)
    submit(scenario, 0, *listed, *make_works("Larch", "Maple", "Nettle", "Oak", "Pine"))
    return scenario


@pytest.mark.variation
@pytest.mark.both_databases
def test_contents_match_the_sealed_editions(installation):
    scenario = build_mixed_letter()
    contents = read_contents(scenario, installation)
    assert contents.signatories == Visibility(public=1, recipient_only=1, hidden=1)
    assert contents.works == WorksContents(scheduled=Visibility(3, 3, 4), disputed=0, unsigned=5)

    issue = sign_and_issue(scenario, installation)
    issuance.seal_if_quick(scenario.officers[0], issue_id=issue.id, installation=installation)
    editions = {
        edition.edition: edition for edition in db.read(letters.get_issue, scenario.staff, issue.id).editions
    }
    named = {name: len(edition.projection["signatories"]["named"]) for name, edition in editions.items()}
    titles = {
        name: [row.title for row in read_schedule(installation.files.get(edition.schedule_digest))]
        for name, edition in editions.items()
    }
    total = editions["public"].projection["signatories"]["total"]
    assert contents.signatories == Visibility(
        named["public"], named["addressee"] - named["public"], total - named["addressee"]
    )
    assert titles == {
        "public": ["Amber", "Birch", "Contested"],
        "addressee": ["Amber", "Birch", "Contested", "Elm", "Fern", "Gale"],
    }
    record = db.read(letters.get_full_record, scenario.staff, issue.id)
    assert contents.works.scheduled.hidden == record["schedule"]["works"] - len(titles["addressee"])
    assert contents.tally.as_json() == record["quorum"]["tally"]


@pytest.mark.integration
@pytest.mark.usefixtures("layout_8")
def test_status_shows_officers_and_other_staff_the_lines_that_are_not_zero(tmp_path):
    scenario = build_mixed_letter()
    site, lists = (
        Site(create_test_app(tmp_path / "data"), scenario),
        f"/campaigns/{scenario.campaign_id}/works",
    )
    expected = {
        "2 works listed publicly": lists,
        "3 works listed for the recipient only": lists,
        "1 company that declined": "?vote=declined#companies",
        "1 company without a current answer": "?vote=missing#companies",
        "1 disputed works list entry": f"{lists}/claims",
        "4 withheld works": lists,
        "5 works added or renamed after their companies signed": lists,
    }
    assert read_summary(site, scenario.staff) == expected
    above_form = site.get(scenario.officers[0], f"/rounds/{scenario.round.id}").partition("Signing as:")[0]
    for line in (
        *expected,
        "<q><bdi>Amber</bdi></q>",
        "Named to the recipient only",
        "Counted but not named",
    ):
        assert line in above_form
    order = ("Not in the letter", "Counted but not named", '<details id="entry-details">', "Amber</bdi>")
    assert sorted(order, key=above_form.index) == list(order)


@pytest.mark.variation
@pytest.mark.usefixtures("layout_8")
def test_closing_keeps_title_matches_and_warns_of_each_disputed_entry(installation, tmp_path):
    scenario = make_scenario(3)  # One company stays silent, so that staff must close the round.
    for index in range(2):
        submit(scenario, index, *make_works("Contested", url="https://films.example/1"), *make_works("Home"))
    open_round(scenario)
    scenario.sign(0)
    scenario.sign(1, consents={**CONSENTS, "listing": "withheld"})
    site = Site(create_test_app(tmp_path / "data"), scenario)
    assert "2 works list entries will be left out" in site.get(scenario.staff, f"/rounds/{scenario.round.id}")
    db.run(close_round, scenario.staff, round_id=scenario.round.id)
    counts = read_contents(scenario, installation).works
    assert (counts.scheduled, counts.disputed) == (Visibility(1, 0, 1), 2)
    issue = sign_and_issue(scenario, installation)
    issuance.seal_if_quick(scenario.officers[0], issue_id=issue.id, installation=installation)
    assert db.read(letters.get_issue, scenario.staff, issue.id).editions


@pytest.mark.both_databases
def test_renamed_works_and_a_list_submitted_after_signing_count_as_unsigned(installation):
    scenario = make_scenario(2)
    submit(scenario, 0, *make_works("Amber", "Secret Plan"))
    open_round(scenario)
    scenario.carry()
    submit(scenario, 0, *make_works("Amber", "Secret Pla"))
    submit(scenario, 1, *make_works("Elm", "Fern"))
    counts = read_contents(scenario, installation).works
    assert [line.member_id for line in counts.without_list] == [scenario.member_ids[1]]
    expected = WorksContents(scheduled=Visibility(1, 0, 0), disputed=0, unsigned=3)
    assert replace(counts, without_list=()) == expected


@pytest.mark.integration
def test_query_count_does_not_grow_with_the_number_of_companies(installation):
    association, counts = make_scenario(5), []
    for size in (2, 5):
        scenario = replace(association, member_ids=association.member_ids[:size])
        scenario.campaign_id, scenario.letter_id = db.run(
            create_test_campaign, scenario.staff, member_ids=scenario.member_ids
        )
        for member in range(size):
            scope = {"campaign_id": scenario.campaign_id, "member_id": scenario.member_ids[member]}
            db.run(answer_invitation, system_actor(scenario.staff.at), **scope, join=True)
            submit(scenario, member, *make_works(f"Film {member}"))
        scenario.publish()
        open_round(scenario)
        scenario.carry()
        with record_statements() as statements:
            assert read_contents(scenario, installation).works.scheduled.public == size
        counts.append(len(statements))
    assert counts[0] == counts[1]


@pytest.mark.parametrize(
    ("reservations", "signatories", "line"),
    [
        ("count", 2, "1 signature with a reservation"),
        ("hold", 1, "1 company that has not lifted its reservation"),
    ],
)
@pytest.mark.both_databases
def test_status_summary_shows_reservations_and_open_comments(tmp_path, reservations, signatories, line):
    scenario = make_scenario(2)
    member = scenario.signatories[scenario.member_ids[0]]
    for _ in range(2):
        comment = post_comment(scenario, member)
        reply = post_comment(scenario, scenario.staff, answers=comment.id, audience=Audience.participants)
    # Only the second thread needs an answer: the member wrote again, and staff added an internal note.
    post_comment(scenario, scenario.staff, answers=post_comment(scenario, member, answers=reply.id).id)
    open_round(scenario, reservations)
    scenario.sign(1, "approve_with_reservation", reservation={"section_id": "law", "text": "Softer."})
    scenario.carry(0)
    site = Site(create_test_app(tmp_path / "data"), scenario)
    assert f"Signatories ({signatories})" in site.get(scenario.staff, f"/rounds/{scenario.round.id}")
    assert read_summary(site, scenario.staff) == {
        line: "#reservations",
        "Works of companies that signed without a list": f"/campaigns/{scenario.campaign_id}/works",
        "1 open comment or proposal": f"/drafts/{scenario.letter_id}/comments?state=open",
    }
