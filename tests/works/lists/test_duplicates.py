"""Works that may stand twice in a list: shown side by side, made one, or kept as two; undone like other changes."""

import re
from dataclasses import replace
from datetime import UTC, datetime
from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.core.errors import Conflict, Forbidden, NotFound, StaleDataError
from portal.works import service as works
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.work import (
    CoOwner,
    HolderRole,
    OtherTitle,
    WorkKind,
    WorkListing,
    WorkRight,
    WorkRow,
)
from portal.works.lists import duplicates
from portal.works.matching.merge import merge_work_rows
from tests.application.html_checks import page, text_of
from tests.application.small_app import client_with_new_seat, submit
from tests.works.sample_lists import MIST, ROCKET, WorksScenario, make_works_scenario

ISBN, OTHER_ISBN = parse_identifier("isbn", "9784088725093"), parse_identifier("isbn", "9784101092058")
AGAIN = WorkRow(
    "霧の燈台守", reading="キリノトウダイモリ", kind=WorkKind.tv, published="2014", identifiers=(ISBN,)
)


@pytest.fixture
def stage(database) -> WorksScenario:
    return make_works_scenario()


@pytest.fixture
def lite(database) -> WorksScenario:
    return make_works_scenario()


def found(stage, act=None):
    view = db.read(duplicates.list_duplicate_works, act or stage.one, **stage.here(act or stage.one))
    return [(one.first.number, one.second.number) for one in view.pairs]


def rows(stage):
    return {
        one.number: one.row for one in db.read(works.get_draft_page, stage.one, **stage.here(stage.one)).rows
    }


def decide(stage, use_case, first, second, act=None, shown=None):
    here = stage.here(stage.one)
    shown = stage.list(stage.one).version if shown is None else shown
    db.run(use_case, act or stage.one, **here, first=first, second=second, shown=shown)


# --- two rows made one ----------------------------------------------------------------------------


def test_the_first_row_stays_and_takes_over_what_it_lacks():
    first = WorkRow(
        "霧", title_en="Mist", kind=WorkKind.tv, published="2014", identifiers=(ISBN,), co_owners=(CoOwner("A"),),
        territories=("JP",), code="K-1", consent=WorkListing.public, other_titles=(OtherTitle("Fog"),),
    )  # fmt: skip
    second = WorkRow(
        "霧！", title_en="The Mist", title_ja="霧", reading="キリ", kind=WorkKind.film, published="2014-10-02", identifiers=(OTHER_ISBN, ISBN),
        co_owners=(CoOwner("B", Fraction(1, 2)), CoOwner("A", Fraction(1, 4), agrees=True)), territories=("FR", "JP"), code="K-2",
        url="https://c.example/1", consent=WorkListing.withheld, role=HolderRole.owner, rights=(WorkRight.adaptation,), share=Fraction(1, 4),
        other_titles=(OtherTitle("Fog"), OtherTitle("Haze")), reserved=True, reservation="robots.txt",
    )  # fmt: skip
    assert merge_work_rows(first, second) == WorkRow(
        "霧", title_en="Mist", title_ja="霧", reading="キリ", kind=WorkKind.tv, published="2014-10-02", identifiers=(ISBN, OTHER_ISBN),
        co_owners=(CoOwner("A", Fraction(1, 4), agrees=True), CoOwner("B", Fraction(1, 2))), territories=("FR", "JP"), code="K-1",
        url="https://c.example/1", consent=WorkListing.withheld, role=HolderRole.owner, rights=(WorkRight.adaptation,), share=Fraction(1, 4),
        other_titles=(OtherTitle("Fog"), OtherTitle("Haze"), OtherTitle("霧！"), OtherTitle("The Mist", language="en")),
        reserved=True, reservation="robots.txt",
    )  # fmt: skip


def test_a_reading_goes_with_its_title_and_rights_are_one_statement():
    first = WorkRow("霧", role=HolderRole.agent)
    joined = merge_work_rows(
        first, WorkRow("塩", reading="シオ", role=HolderRole.owner, share=Fraction(1, 2), since="2001")
    )
    assert joined == replace(first, other_titles=(OtherTitle("塩"),))


shares = st.sampled_from([None, Fraction(1, 4), Fraction(1, 2)])
owners = st.lists(
    st.builds(CoOwner, st.sampled_from("ABC"), shares), max_size=3, unique_by=lambda one: one.name
)
some_rows = st.builds(WorkRow, st.sampled_from("霧塩"), share=shares, co_owners=owners.map(tuple)).filter(
    lambda row: (row.share or 0) + sum(one.share or 0 for one in row.co_owners) <= 1
)


@given(some_rows, some_rows)
def test_shares_of_two_rows_never_add_up_to_more_than_all(first, second):
    row = merge_work_rows(first, second)
    assert (row.share or 0) + sum(one.share or 0 for one in row.co_owners) <= 1
    assert {one.name for one in row.co_owners} == {one.name for one in (*first.co_owners, *second.co_owners)}


@given(some_rows)
def test_a_row_made_one_with_itself_is_itself(row):
    assert merge_work_rows(row, row) == row


# --- use cases ------------------------------------------------------------------------------------


def test_two_rows_are_made_one_and_that_is_undone(stage):
    stage.fill(stage.one, ROCKET, AGAIN, replace(MIST, identifiers=(ISBN,)))
    assert found(stage) == [(2, 3)]
    before = rows(stage)
    decide(stage, duplicates.merge_rows, 2, 3)
    assert sorted(rows(stage)) == [1, 2]
    assert rows(stage)[2].title_en == MIST.title_en
    assert OtherTitle(MIST.title) in rows(stage)[2].other_titles
    assert db.read(works.get_draft_page, stage.one, **stage.here(stage.one), search=MIST.title).found == 1
    assert found(stage) == []
    db.run(works.undo_last_change, stage.one, **stage.here(stage.one), shown=stage.list(stage.one).version)
    assert rows(stage) == before


def test_what_is_said_to_be_two_is_not_shown_again_until_it_has_another_name(stage):
    stage.fill(stage.one, MIST, ROCKET, MIST, replace(MIST, published="2013"))
    assert found(stage) == [(1, 3), (1, 4), (3, 4)]
    version = stage.list(stage.one).version
    decide(stage, duplicates.mark_rows_distinct, 1, 4)
    assert stage.list(stage.one).version == version  # the list is as it was
    assert found(stage) == [(1, 3)]
    decide(stage, duplicates.mark_rows_distinct, 3, 4)  # said twice is said once
    stage.fill(stage.one, replace(MIST, published="2013"), MIST)
    assert found(stage) == []  # the same works in another order, from a new file
    stage.fill(stage.one, replace(MIST, published="2013"), replace(MIST, title=MIST.title + "！"))
    assert found(stage) == [(1, 2)]
    assert found(stage, stage.other) == []


@pytest.mark.parametrize("use_case", [duplicates.merge_rows, duplicates.mark_rows_distinct])
def test_only_the_member_decides_and_only_on_what_it_sees(lite, use_case):
    lite.fill(lite.one, MIST, MIST)
    for act, refusal in ((lite.other, NotFound), (lite.staff, Forbidden)):
        with pytest.raises(refusal):
            decide(lite, use_case, 1, 2, act=act)
    with pytest.raises(StaleDataError):
        decide(lite, use_case, 1, 2, shown=0)
    for first, second in ((1, 1), (1, 3), (3, 1)):
        with pytest.raises(NotFound):
            decide(lite, use_case, first, second)
    lite.submit(lite.one)
    with pytest.raises(Conflict):
        decide(lite, use_case, 1, 2)
    with pytest.raises(NotFound):
        db.read(
            duplicates.list_duplicate_works, lite.staff, **lite.here(lite.one)
        )  # a draft is its member's own


# --- long lists -----------------------------------------------------------------------------------


def test_a_long_list_is_looked_through_by_the_worker(lite, monkeypatch):
    monkeypatch.setattr(duplicates, "MAX_INLINE_SCAN_ROWS", 2)
    here = lite.here(lite.one)
    lite.fill(lite.one, MIST, ROCKET, MIST, ROCKET, WorkRow("塩"))
    view = db.read(duplicates.list_duplicate_works, lite.one, **here)
    assert (view.looked, view.pairs) == (False, ())
    decide(lite, duplicates.mark_rows_distinct, 2, 4)
    kept = db.read(duplicates.scan_for_duplicates, lite.one, **here)
    assert kept.pairs == [[1, 3]]
    db.run(lambda s, _a: duplicates.save_duplicate_scan(s, kept), lite.one)
    view = db.read(duplicates.list_duplicate_works, lite.one, **here)
    assert (view.looked, view.current, found(lite)) == (True, True, [(1, 3)])
    decide(lite, duplicates.merge_rows, 1, 3)
    view = db.read(duplicates.list_duplicate_works, lite.one, **here)
    assert (view.looked, view.current, view.pairs) == (True, False, ())


# --- pages ----------------------------------------------------------------------------------------


def shown(answer) -> str:
    assert answer.status_code == 200, answer.text
    return text_of(page(answer.text))


def test_the_page_shows_pairs_side_by_side_and_takes_the_answer(app):
    stage = make_works_scenario()
    one, home = client_with_new_seat(app, stage.one), f"/campaigns/{stage.campaign_id}/works"
    stage.fill(
        stage.one, AGAIN, replace(MIST, identifiers=(ISBN,)), ROCKET, replace(ROCKET, territories=("JP",))
    )
    assert f"{home}/doubles" in one.get(home).text
    text = shown(one.get(f"{home}/doubles"))
    for words in (AGAIN.title, MIST.title, "same ISBN", "same title, type and year", "Japan", "2014-10"):
        assert words in text
    assert "ISBN 978" not in text  # they agree in it
    version = re.search(r'name="version" value="(\d+)"', one.get(f"{home}/doubles").text).group(1)
    answer = submit(one, f"{home}/doubles", first="1", second="2", version=version, do="one")
    assert answer.status_code == 303
    text = shown(one.get(f"{home}/doubles"))
    assert "Works merged." in text
    assert "same ISBN" not in text
    assert submit(one, f"{home}/doubles", first="3", second="4", version=version, do="two").status_code == 409
    now = str(int(version) + 1)
    assert submit(one, f"{home}/undo", on=f"{home}/doubles", version=now).status_code == 303
    assert "same ISBN" in shown(one.get(f"{home}/doubles"))
    answer = submit(one, f"{home}/doubles", first="3", second="4", version=str(int(now) + 1), do="two")
    assert answer.status_code == 303
    text = one.get(f"{home}/doubles").text
    assert "same title, type and year" not in text
    back = dict(
        re.findall(r'name="(first|second|version|do)" value="(\w+)"', text.split("Both works kept.")[1])[:4]
    )
    assert back["do"] == "ask"
    assert submit(one, f"{home}/doubles", **back).status_code == 303
    assert "same title, type and year" in shown(one.get(f"{home}/doubles"))
    assert submit(one, f"{home}/doubles", first="x", second="4", version=now).status_code == 404


def test_a_long_list_can_be_looked_through_from_the_page(app, monkeypatch):
    stage = make_works_scenario()
    monkeypatch.setattr(duplicates, "MAX_INLINE_SCAN_ROWS", 2)
    one, home = client_with_new_seat(app, stage.one), f"/campaigns/{stage.campaign_id}/works"
    stage.fill(stage.one, MIST, ROCKET, MIST)
    assert "The check can take a minute." in shown(one.get(f"{home}/doubles"))
    answer = submit(one, f"{home}/doubles/look", on=f"{home}/doubles")
    assert answer.status_code == 303
    app.extensions["rensho-worker"]().drain(datetime.now(UTC))
    assert "same title, type and year" in shown(one.get(f"{home}/doubles"))
