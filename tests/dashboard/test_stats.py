"""The page of figures: what it counts, who may see it, and that it asks the database no more for many members."""

import csv
import io
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.models import Stage as CampaignStage
from portal.core.errors import Forbidden
from portal.core.permissions import Role
from portal.dashboard import progress, stats
from portal.drafting import service as drafting
from portal.drafting.composition.brief import brief_from_toml
from portal.signoffs import service as signoffs
from portal.signoffs.service import Visibility
from portal.works.fields.work import WorkKind, WorkRow
from tests.application.html_checks import page, text_of
from tests.application.small_app import client_with_new_seat, small_app
from tests.conftest import make_act
from tests.signoffs.stage import AT, EXAMPLE, build_scenario
from tests.support.sessions import client_for
from tests.works.sample_lists import make_works_scenario

NAMES = ("quorum", "approvals", "participation", "works", "territories", "stages", "timeline")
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


def a_vote(count=4, **kw):
    """A campaign whose members gave no works, and an open round."""
    stage = build_scenario(count)
    stage.submissions = {}
    stage.open(**kw)
    return stage


def entered(app, act):
    """A browser of somebody who has a seat already."""
    query = sa.text("SELECT id FROM seat WHERE person_id = :person")
    seat_id = db.read(lambda s, _a: s.scalar(query, {"person": act.person_id}), act)
    return client_for(app, act.person_id, seat_id)


def gathered(stage, act=None):
    return db.read(stats.collect_campaign_stats, act or stage.staff, stage.campaign_id)


@contextmanager
def statements() -> Iterator[list[str]]:
    seen: list[str] = []

    def note(_connection, _cursor, statement, *_rest) -> None:
        seen.append(statement)

    sa.event.listen(sa.Engine, "before_cursor_execute", note)
    yield seen
    sa.event.remove(sa.Engine, "before_cursor_execute", note)


def table_of(client, stage, name):
    answer = client.get(f"/campaigns/{stage.campaign_id}/figures/{name}.csv")
    assert answer.status_code == 200, answer.text
    assert answer.mimetype == "text/csv"
    return list(csv.reader(io.StringIO(answer.get_data().decode("utf-8-sig"))))


# --- what is counted --------------------------------------------------------------------------------


def test_a_vote_in_figures(database):
    stage = a_vote(4, rule=RULE)  # animation, music, games, animation
    stage.sign(0)
    stage.sign(2, "abstain")
    db.run(
        campaigns.move_stage,
        replace(stage.staff, at=AT + timedelta(days=1)),
        campaign_id=stage.campaign_id,
        stage=CampaignStage.letter,
    )
    found = gathered(stage)
    assert [(line.category, *line.parts) for line in found.categories] == [
        ("animation", 1, 0, 1, 0), ("games", 0, 1, 0, 0), ("music", 0, 0, 1, 0),
    ]  # fmt: skip
    assert [one.have for one in found.vote.verdict.conditions] == [1, 0]
    assert [one.have for one in found.vote.best.conditions] == [3, 1]  # of the others, the music one counts
    assert [count for _, count in found.vote.approvals] == [1, 1]
    assert dict(found.reached) == {"outreach": AT, "letter": AT + timedelta(days=1)}
    said = [str(one.what) for one in found.happenings]
    assert said[0] == "Campaign created"
    assert {"4 members invited", "Revision 1 published", "Vote 1 opened"} <= set(said)
    assert [one.at for one in found.happenings] == sorted(one.at for one in found.happenings)


def test_works_and_territories(database):
    stage = make_works_scenario()
    stage.give(
        stage.one,
        WorkRow("A", kind=WorkKind.tv, published="2014", territories=("FR", "JP")),
        WorkRow("B", kind=WorkKind.tv, published="2014", territories=("JP",)),
        WorkRow("C", kind=WorkKind.film),
    )
    stage.give(stage.other, WorkRow("D", kind=WorkKind.tv, published="2015", territories=("001",)))
    works = gathered(stage).works
    assert works.kinds == {WorkKind.tv: {2014: 2, 2015: 1}, WorkKind.film: {None: 1}}
    assert dict(works.territories) == {"JP": 2, "FR": 1}
    assert (works.worldwide, works.silent, works.total) == (1, 1, 4)


def test_what_was_returned_or_is_a_draft_does_not_count(database):
    from portal.works import service as works

    stage = make_works_scenario()
    given = stage.give(stage.one, WorkRow("A", kind=WorkKind.tv))
    stage.fill(stage.other, WorkRow("B", kind=WorkKind.film))
    assert gathered(stage).works.total == 1
    db.run(
        works.return_submission,
        stage.staff,
        **stage.here(stage.one),
        submission_id=given.id,
        reason="Mend it.",
    )
    assert gathered(stage).works.total == 0


def test_many_members_ask_no_more_of_the_database(tmp_path, sqlite_template):
    seen = []
    for count in (3, 24):
        (tmp_path / str(count)).mkdir()
        with small_app(tmp_path / str(count), sqlite_template):
            stage = a_vote(count)
            for member in range(0, count, 2):
                stage.sign(member)
            with statements() as asked:
                gathered(stage)
            seen.append(len(asked))
    assert seen[0] == seen[1] > 5


# --- the page and the files -------------------------------------------------------------------------


def test_every_picture_has_its_table_and_file(app):
    stage = a_vote()
    stage.sign(0)
    client = entered(app, stage.staff)
    answer = client.get(f"/campaigns/{stage.campaign_id}/figures")
    assert answer.status_code == 200
    assert len(answer.get_data()) < 100_000
    root = page(answer.text)
    ids = [one.get("id") for one in root.iter() if one.tag.endswith("section")]
    assert ids == list(NAMES)
    for name in NAMES:
        rows = table_of(client, stage, name)
        assert len({len(row) for row in rows}) == 1
        for cell in rows[1] if len(rows) > 1 else ():
            assert cell in text_of(root) or cell.endswith("Z"), (name, cell)
    assert table_of(client, stage, "participation")[1:] == [
        ["animation", "1", "0", "1", "0", "2"], ["games", "0", "0", "1", "0", "1"], ["music", "0", "0", "1", "0", "1"],
    ]  # fmt: skip


def test_before_anything_has_happened_the_page_says_so(app):
    stage = make_works_scenario()
    text = text_of(
        page(client_with_new_seat(app, stage.staff).get(f"/campaigns/{stage.campaign_id}/figures").text)
    )
    assert "No vote has been opened yet." in text
    assert "No works have been submitted yet." in text


def test_no_formula_in_the_files(app):
    stage = build_scenario(3)
    change = sa.text("UPDATE member SET category = '=cmd()' WHERE id = :id")
    db.run(lambda s, _a: s.execute(change, {"id": stage.member_ids[0]}) and None, stage.staff)
    client = entered(app, stage.staff)
    assert "'=cmd()" in [row[0] for row in table_of(client, stage, "participation")]
    board = client.get(f"/campaigns/{stage.campaign_id}/board.csv").get_data().decode("utf-8-sig")
    assert "'=cmd()" in board


def test_japanese_and_unknown_files(app):
    stage = a_vote()
    client = entered(app, stage.staff)
    assert client.get(f"/campaigns/{stage.campaign_id}/figures/other.csv").status_code == 404
    assert client.get("/campaigns/nothing/figures").status_code == 404
    assert client.get("/campaigns/nothing/figures/works.csv").status_code == 404


# --- who sees what ----------------------------------------------------------------------------------


def test_members_never_see_the_page_nor_the_files(app):
    stage = a_vote(visibility=Visibility.names)
    act = stage.signatories[stage.member_ids[0]]
    with pytest.raises(Forbidden):
        gathered(stage, act)
    client = entered(app, act)
    for address in ("figures", *(f"figures/{name}.csv" for name in NAMES)):
        answer = client.get(f"/campaigns/{stage.campaign_id}/{address}")
        assert answer.status_code in {403, 404}, address
        assert "animation" not in answer.text


@pytest.mark.parametrize("visibility", list(Visibility))
def test_a_member_sees_of_the_count_what_the_round_allows(app, visibility):
    stage = a_vote(visibility=visibility)
    stage.sign(1)
    text = text_of(
        page(
            entered(app, stage.signatories[stage.member_ids[0]])
            .get(f"/campaigns/{stage.campaign_id}/steps")
            .text
        )
    )
    shown = "Vote progress" in text
    assert shown == (visibility is not Visibility.nothing)
    assert "Company 1" not in text


def test_a_member_sees_its_own_works_by_kind_and_nobody_elses(app):
    from portal.works import stats

    stage = make_works_scenario()
    stage.fill(stage.one, WorkRow("A", kind=WorkKind.tv, published="2014"))
    stage.fill(stage.other, WorkRow("B", kind=WorkKind.film, published="1999"))
    text = text_of(
        page(client_with_new_seat(app, stage.one).get(f"/campaigns/{stage.campaign_id}/works").text)
    )
    assert "Works by type and year" in text
    assert "2014" in text
    assert "1999" not in text
    here = {"campaign_id": stage.campaign_id, "member_id": stage.other.member_id}
    for act in (stage.one, stage.staff, make_act(Role.auditor, at=AT)):
        with pytest.raises(Exception) as refused:
            db.read(stats.draft_works_stats, act, **here)
        assert refused.value.status in {403, 404}


def test_the_board_has_the_chart_and_leads_to_the_figures(app):
    stage = a_vote()
    stage.sign(0)
    answer = entered(app, stage.staff).get(f"/campaigns/{stage.campaign_id}/board")
    assert "1 approval" in answer.text
    assert f"/campaigns/{stage.campaign_id}/figures" in answer.text


def test_prospects_take_members_at_their_word(database):
    stage = a_vote(4, rule=RULE)
    stage.sign(1, "decline", reason="No.")
    now, best = db.read(lambda s, a: signoffs_prospects(s, stage.round.id, a.at), stage.staff)
    assert (now.tally.approved, best.tally.approved) == (0, 3)
    assert (now.tally.declined, best.tally.declined) == (1, 1)


def signoffs_prospects(session, round_id, at):
    from portal.signoffs import tally

    assert signoffs.get_verdict(session, round_id, at) == tally.evaluate_prospects(session, round_id, at)[0]
    return tally.evaluate_prospects(session, round_id, at)


def test_the_works_table_has_every_number_of_the_picture(app):
    stage = make_works_scenario()
    stage.give(
        stage.one,
        *(WorkRow(f"A{n}", kind=WorkKind.tv, published=str(2014 + n % 3)) for n in range(7)),
        WorkRow("B", kind=WorkKind.film),
    )
    rows = table_of(client_with_new_seat(app, stage.staff), stage, "works")
    assert rows == [
        ["Type", "Year", "Works"], ["Television", "2014", "3"], ["Television", "2015", "2"], ["Television", "2016", "2"],
        ["Film", "Year unknown", "1"],
    ]  # fmt: skip


def test_a_letter_in_a_vote_stays_in_sight_while_the_next_is_begun(app):
    """Home, board and figures are about the letter that is voted on, not about a newer draft."""
    stage = a_vote()

    def shown() -> str:
        letter = db.read(progress.get_campaign_board, stage.staff, stage.campaign_id).letter
        assert letter is not None
        return letter.id

    brief = brief_from_toml(EXAMPLE.encode())
    begun = db.run(drafting.create_letter, stage.staff, campaign_id=stage.campaign_id, brief=brief)
    assert shown() == stage.letter_id
    db.run(signoffs.cancel_round, stage.staff, round_id=stage.round.id, reason="The text has to change.")
    assert shown() == begun.id
