"""The campaign statistics page: its numbers, access control and query count."""

import csv
import io

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Forbidden, NotFound
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting.composition.brief import brief_from_toml
from portal.reports import stats
from portal.signoffs.models import Visibility
from portal.signoffs.rounds.closing import cancel_round
from portal.signoffs.tally import get_verdict
from portal.status.progress import get_campaign_status
from portal.works.fields.work import WorkKind, WorkRow
from tests.support.actors import make_actor
from tests.support.app import client_with_new_seat, create_test_app
from tests.support.databases import use_sqlite_copy
from tests.support.html_checks import page, text_of
from tests.support.scenario import AT, EXAMPLE, build_scenario
from tests.support.sessions import client_for
from tests.support.statements import record_statements
from tests.support.works.sample_lists import make_works_scenario

pytestmark = pytest.mark.both_databases

CHART_NAMES = ("timeline", "participation", "works")
RULE = {
    "format": "rensho/quorum/1", "abstentions": "against", "reservations": "count",
    "condition": {"kind": "all", "of": [
        {"kind": "count", "at_least": 2},
        {"kind": "any", "of": [
            {"kind": "category_at_least", "category": "music", "at_least": 1},
            {"kind": "declines_at_most", "at_most": 0},
        ]},
    ]},
}  # fmt: skip


def open_vote(count=4, **kw):
    """Return a campaign with no submitted works and an open round."""
    scenario = build_scenario(count)
    scenario.submissions = {}
    scenario.open(**kw)
    return scenario


def client_for_actor(app, actor):
    """Return a signed-in client for an actor who already has a seat."""
    query = sa.text("SELECT id FROM seat WHERE person_id = :person")
    seat_id = db.read(lambda s, _a: s.scalar(query, {"person": actor.person_id}), actor)
    return client_for(app, actor.person_id, seat_id)


def collect_stats(scenario, actor=None):
    return db.read(stats.collect_campaign_stats, actor or scenario.staff, scenario.campaign_id)


def download_csv(client, scenario, name):
    response = client.get(f"/campaigns/{scenario.campaign_id}/figures/{name}.csv")
    assert response.status_code == 200, response.text
    assert response.mimetype == "text/csv"
    return list(csv.reader(io.StringIO(response.get_data().decode("utf-8-sig"))))


# --- what is counted --------------------------------------------------------------------------------


def test_stats_count_answers_and_list_events(database):
    scenario = open_vote(4)  # animation, music, games, animation
    scenario.sign(0)
    scenario.sign(2, "abstain")
    result = collect_stats(scenario)
    assert [(line.category, *line.parts) for line in result.categories] == [
        ("animation", 1, 0, 1, 0), ("games", 0, 1, 0, 0), ("music", 0, 0, 1, 0),
    ]  # fmt: skip
    messages = [str(item.what) for item in result.happenings]
    assert messages[0] == "Letter created"
    assert {"4 members invited", "Revision 1 shared with members", "Signing round 1 opened"} <= set(messages)
    assert [item.at for item in result.happenings] == sorted(item.at for item in result.happenings)


@pytest.mark.variation
def test_stats_count_works_by_kind_year_and_territory(database):
    scenario = make_works_scenario()
    scenario.submit_works(
        scenario.one,
        WorkRow("A", kind=WorkKind.tv, published="2014", territories=("FR", "JP")),
        WorkRow("B", kind=WorkKind.tv, published="2014", territories=("JP",)),
        WorkRow("C", kind=WorkKind.film),
    )
    scenario.submit_works(
        scenario.other, WorkRow("D", kind=WorkKind.tv, published="2015", territories=("001",))
    )
    works = collect_stats(scenario).works
    assert works.kinds == {WorkKind.tv: {2014: 2, 2015: 1}, WorkKind.film: {None: 1}}
    assert dict(works.territories) == {"JP": 2, "FR": 1}
    assert (works.worldwide, works.silent, works.total) == (1, 1, 4)


@pytest.mark.variation
def test_stats_exclude_draft_and_returned_works_lists(database):
    from portal.works.submissions.review import return_submission

    scenario = make_works_scenario()
    submission = scenario.submit_works(scenario.one, WorkRow("A", kind=WorkKind.tv))
    scenario.fill(scenario.other, WorkRow("B", kind=WorkKind.film))
    assert collect_stats(scenario).works.total == 1
    db.run(
        return_submission,
        scenario.staff,
        **scenario.scope(scenario.one),
        submission_id=submission.id,
        reason="Mend it.",
    )
    assert collect_stats(scenario).works.total == 0


@pytest.mark.integration
def test_stats_query_count_is_independent_of_member_count(tmp_path, sqlite_template):
    counts = []
    for count in (3, 24):
        (tmp_path / str(count)).mkdir()
        with use_sqlite_copy(sqlite_template, tmp_path / str(count)):
            create_test_app(tmp_path / str(count))
            scenario = open_vote(count)
            for member in range(0, count, 2):
                scenario.sign(member)
            with record_statements() as executed:
                collect_stats(scenario)
            counts.append(len(executed))
    assert counts[0] == counts[1] > 5


# --- the page and the files -------------------------------------------------------------------------


@pytest.mark.variation
def test_every_chart_has_matching_table_and_csv(app):
    scenario = open_vote()
    scenario.sign(0)
    client = client_for_actor(app, scenario.staff)
    response = client.get(f"/campaigns/{scenario.campaign_id}/figures")
    assert response.status_code == 200
    assert len(response.get_data()) < 100_000
    root = page(response.text)
    ids = [item.get("id") for item in root.iter() if item.tag.endswith("section")]
    assert ids == ["timeline", "participation"]
    for name in CHART_NAMES:
        rows = download_csv(client, scenario, name)
        assert len({len(row) for row in rows}) == 1
        for cell in rows[1] if len(rows) > 1 else ():
            assert cell in text_of(root) or cell.endswith("Z"), (name, cell)
    assert download_csv(client, scenario, "participation")[1:] == [
        ["animation", "1", "0", "1", "0", "2"], ["games", "0", "0", "1", "0", "1"], ["music", "0", "0", "1", "0", "1"],
    ]  # fmt: skip


def test_stats_page_shows_only_the_charts_that_have_data(app):
    scenario = make_works_scenario()
    client = client_with_new_seat(app, scenario.staff)

    def list_charts():
        root = page(client.get(f"/campaigns/{scenario.campaign_id}/figures").text)
        return [item.get("id") for item in root.iter() if item.tag.endswith("section")]

    assert list_charts() == ["timeline"]
    scenario.submit_works(scenario.one, WorkRow("A", kind=WorkKind.tv))
    assert list_charts() == ["timeline", "works"]


def test_stats_and_board_csv_escape_formulas(app):
    scenario = build_scenario(3)
    change = sa.text("UPDATE member SET category = '=cmd()' WHERE id = :id")
    db.run(lambda s, _a: s.execute(change, {"id": scenario.member_ids[0]}) and None, scenario.staff)
    client = client_for_actor(app, scenario.staff)
    assert "'=cmd()" in [row[0] for row in download_csv(client, scenario, "participation")]
    board = client.get(f"/campaigns/{scenario.campaign_id}/board.csv").get_data().decode("utf-8-sig")
    assert "'=cmd()" in board


def test_stats_for_unknown_campaign_or_chart_return_404(app):
    scenario = open_vote()
    client = client_for_actor(app, scenario.staff)
    assert client.get(f"/campaigns/{scenario.campaign_id}/figures/other.csv").status_code == 404
    assert client.get("/campaigns/nothing/figures").status_code == 404
    assert client.get("/campaigns/nothing/figures/works.csv").status_code == 404


# --- who sees what ----------------------------------------------------------------------------------


@pytest.mark.variation
def test_members_cannot_open_stats_page_or_csv_files(app):
    scenario = open_vote(visibility=Visibility.names)
    actor = scenario.signatories[scenario.member_ids[0]]
    with pytest.raises(Forbidden):
        collect_stats(scenario, actor)
    client = client_for_actor(app, actor)
    for path in ("figures", *(f"figures/{name}.csv" for name in CHART_NAMES)):
        response = client.get(f"/campaigns/{scenario.campaign_id}/{path}")
        assert response.status_code in {403, 404}, path
        assert "animation" not in response.text


@pytest.mark.variation
def test_draft_works_stats_are_visible_only_to_the_owning_member(app):
    from portal.works import stats

    scenario = make_works_scenario()
    long_list = [WorkRow(f"A {number}", kind=WorkKind.tv, published="2014") for number in range(11)]
    scenario.fill(scenario.one, *long_list)  # A short list has no chart.
    scenario.fill(scenario.other, WorkRow("B", kind=WorkKind.film, published="1999"))
    text = text_of(
        page(client_with_new_seat(app, scenario.one).get(f"/campaigns/{scenario.campaign_id}/works").text)
    )
    assert "Works by type and year" in text
    assert "2014" in text
    assert "1999" not in text
    target = {"campaign_id": scenario.campaign_id, "member_id": scenario.other.member_id}
    for actor in (scenario.one, scenario.staff, make_actor(Role.auditor, at=AT)):
        with pytest.raises((Forbidden, NotFound)):
            db.read(stats.draft_works_stats, actor, **target)


@pytest.mark.variation
def test_status_shows_signature_count_and_links_to_stats(app):
    scenario = open_vote()
    scenario.sign(0)
    response = client_for_actor(app, scenario.staff).get(f"/rounds/{scenario.round.id}")
    assert "1 of 4 signed" in response.text
    assert f"/campaigns/{scenario.campaign_id}/figures" in response.text


@pytest.mark.variation
def test_best_case_tally_does_not_count_declines_as_approvals(database):
    scenario = open_vote(4, rule=RULE)
    scenario.sign(1, "decline", reason="No.")
    now, best = db.read(lambda s, a: evaluate_prospects(s, scenario.round.id, a.at), scenario.staff)
    assert (now.tally.approved, best.tally.approved) == (0, 3)
    assert (now.tally.declined, best.tally.declined) == (1, 1)


def evaluate_prospects(session, round_id, at):
    from portal.signoffs import tally

    assert get_verdict(session, round_id, at) == tally.evaluate_prospects(session, round_id, at)[0]
    return tally.evaluate_prospects(session, round_id, at)


@pytest.mark.variation
def test_works_csv_lists_counts_by_type_and_year(app):
    scenario = make_works_scenario()
    scenario.submit_works(
        scenario.one,
        *(WorkRow(f"A{n}", kind=WorkKind.tv, published=str(2014 + n % 3)) for n in range(7)),
        WorkRow("B", kind=WorkKind.film),
    )
    rows = download_csv(client_with_new_seat(app, scenario.staff), scenario, "works")
    assert rows == [
        ["Type", "Year", "Works"], ["Television", "2014", "3"], ["Television", "2015", "2"], ["Television", "2016", "2"],
        ["Film", "Year unknown", "1"],
    ]  # fmt: skip


def test_board_shows_letter_under_vote_rather_than_newer_draft(app):
    """The home and statistics pages use the same letter as the board."""
    scenario = open_vote()

    def board_letter_id() -> str:
        letter = db.read(get_campaign_status, scenario.staff, scenario.campaign_id).letter
        assert letter is not None
        return letter.id

    brief = brief_from_toml(EXAMPLE.encode())
    newer = db.run(drafting.create_letter, scenario.staff, campaign_id=scenario.campaign_id, brief=brief)
    assert board_letter_id() == scenario.letter_id
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="The text has to change.")
    assert board_letter_id() == newer.id
