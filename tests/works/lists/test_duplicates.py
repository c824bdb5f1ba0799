"""Possible duplicates in a works list: comparing, merging, marking as distinct, and undoing."""

import re
from dataclasses import replace
from datetime import UTC, datetime
from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.core.errors import Conflict, Forbidden, NotFound, StaleDataError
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
from portal.works.lists.service import get_draft_page, undo_last_change
from portal.works.matching.merge import merge_work_rows
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.html_checks import page, text_of
from tests.support.works.sample_lists import MIST, ROCKET, make_works_scenario

ISBN, OTHER_ISBN = parse_identifier("isbn", "9784088725093"), parse_identifier("isbn", "9784101092058")
MIST_VARIANT = WorkRow(
    "霧の燈台守", reading="キリノトウダイモリ", kind=WorkKind.tv, published="2014", identifiers=(ISBN,)
)


def duplicate_pairs(scenario, actor=None):
    view = db.read(
        duplicates.list_duplicate_works, actor or scenario.one, **scenario.scope(actor or scenario.one)
    )
    return [(pair.first.number, pair.second.number) for pair in view.pairs]


def draft_rows(scenario):
    return {
        item.number: item.row
        for item in db.read(get_draft_page, scenario.one, **scenario.scope(scenario.one)).rows
    }


def decide(scenario, use_case, first, second, actor=None, shown=None):
    """Run a duplicate decision on two row numbers; *shown* defaults to the list's current version."""
    scope = scenario.scope(scenario.one)
    shown = scenario.list(scenario.one).version if shown is None else shown
    db.run(use_case, actor or scenario.one, **scope, first=first, second=second, expected_version=shown)


# --- merging rows ----------------------------------------------------------------------------------


def test_merged_row_prefers_first_row_and_fills_gaps_from_second():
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


def test_row_merge_does_not_mix_readings_or_rights_of_different_rows():
    first = WorkRow("霧", role=HolderRole.agent)
    merged = merge_work_rows(
        first, WorkRow("塩", reading="シオ", role=HolderRole.owner, share=Fraction(1, 2), since="2001")
    )
    assert merged == replace(first, other_titles=(OtherTitle("塩"),))


shares = st.sampled_from([None, Fraction(1, 4), Fraction(1, 2)])
owners = st.lists(
    st.builds(CoOwner, st.sampled_from("ABC"), shares), max_size=3, unique_by=lambda one: one.name
)
some_rows = st.builds(WorkRow, st.sampled_from("霧塩"), share=shares, co_owners=owners.map(tuple)).filter(
    lambda row: (row.share or 0) + sum(one.share or 0 for one in row.co_owners) <= 1
)


@given(some_rows, some_rows)
def test_merged_row_shares_never_exceed_100_percent(first, second):
    row = merge_work_rows(first, second)
    assert (row.share or 0) + sum(owner.share or 0 for owner in row.co_owners) <= 1
    assert {owner.name for owner in row.co_owners} == {
        owner.name for owner in (*first.co_owners, *second.co_owners)
    }


@pytest.mark.variation
@given(some_rows)
def test_merging_row_with_itself_changes_nothing(row):
    assert merge_work_rows(row, row) == row


# --- use cases ------------------------------------------------------------------------------------


def test_duplicate_rows_can_be_merged_and_the_merge_undone(works_scenario):
    works_scenario.fill(works_scenario.one, ROCKET, MIST_VARIANT, replace(MIST, identifiers=(ISBN,)))
    assert duplicate_pairs(works_scenario) == [(2, 3)]
    before = draft_rows(works_scenario)
    decide(works_scenario, duplicates.merge_rows, 2, 3)
    assert sorted(draft_rows(works_scenario)) == [1, 2]
    assert draft_rows(works_scenario)[2].title_en == MIST.title_en
    assert OtherTitle(MIST.title) in draft_rows(works_scenario)[2].other_titles
    assert (
        db.read(
            get_draft_page, works_scenario.one, **works_scenario.scope(works_scenario.one), search=MIST.title
        ).found
        == 1
    )
    assert duplicate_pairs(works_scenario) == []
    db.run(
        undo_last_change,
        works_scenario.one,
        **works_scenario.scope(works_scenario.one),
        expected_version=works_scenario.list(works_scenario.one).version,
    )
    assert draft_rows(works_scenario) == before


@pytest.mark.variation
def test_pair_marked_distinct_stays_hidden_until_a_title_changes(works_scenario):
    works_scenario.fill(works_scenario.one, MIST, ROCKET, MIST, replace(MIST, published="2013"))
    assert duplicate_pairs(works_scenario) == [(1, 3), (1, 4), (3, 4)]
    version = works_scenario.list(works_scenario.one).version
    decide(works_scenario, duplicates.mark_rows_distinct, 1, 4)
    assert works_scenario.list(works_scenario.one).version == version  # the list is unchanged
    assert duplicate_pairs(works_scenario) == [(1, 3)]
    decide(works_scenario, duplicates.mark_rows_distinct, 3, 4)  # idempotent
    works_scenario.fill(works_scenario.one, replace(MIST, published="2013"), MIST)
    assert duplicate_pairs(works_scenario) == []  # the same works in another order, from a new file
    works_scenario.fill(
        works_scenario.one, replace(MIST, published="2013"), replace(MIST, title=MIST.title + "！")
    )
    assert duplicate_pairs(works_scenario) == [(1, 2)]
    assert duplicate_pairs(works_scenario, works_scenario.other) == []


@pytest.mark.variation
@pytest.mark.parametrize("use_case", [duplicates.merge_rows, duplicates.mark_rows_distinct])
def test_duplicate_decision_requires_owner_and_current_open_draft(works_scenario, use_case):
    works_scenario.fill(works_scenario.one, MIST, MIST)
    for actor, error in ((works_scenario.other, NotFound), (works_scenario.staff, Forbidden)):
        with pytest.raises(error):
            decide(works_scenario, use_case, 1, 2, actor=actor)
    with pytest.raises(StaleDataError):
        decide(works_scenario, use_case, 1, 2, shown=0)
    for first, second in ((1, 1), (1, 3), (3, 1)):
        with pytest.raises(NotFound):
            decide(works_scenario, use_case, first, second)
    works_scenario.submit(works_scenario.one)
    with pytest.raises(Conflict):
        decide(works_scenario, use_case, 1, 2)
    with pytest.raises(NotFound):
        db.read(
            duplicates.list_duplicate_works, works_scenario.staff, **works_scenario.scope(works_scenario.one)
        )  # drafts are private to the member


# --- long lists -----------------------------------------------------------------------------------


def test_long_list_uses_stored_duplicate_scan(works_scenario, monkeypatch):
    monkeypatch.setattr(duplicates, "MAX_INLINE_SCAN_ROWS", 2)
    scope = works_scenario.scope(works_scenario.one)
    works_scenario.fill(works_scenario.one, MIST, ROCKET, MIST, ROCKET, WorkRow("塩"))
    view = db.read(duplicates.list_duplicate_works, works_scenario.one, **scope)
    assert (view.looked, view.pairs) == (False, ())
    decide(works_scenario, duplicates.mark_rows_distinct, 2, 4)
    scan = db.read(duplicates.scan_for_duplicates, works_scenario.one, **scope)
    assert scan.pairs == [[1, 3]]
    db.run(lambda s, _a: duplicates.save_duplicate_scan(s, scan), works_scenario.one)
    view = db.read(duplicates.list_duplicate_works, works_scenario.one, **scope)
    assert (view.looked, view.current, duplicate_pairs(works_scenario)) == (True, True, [(1, 3)])
    decide(works_scenario, duplicates.merge_rows, 1, 3)
    view = db.read(duplicates.list_duplicate_works, works_scenario.one, **scope)
    assert (view.looked, view.current, view.pairs) == (True, False, ())


# --- pages ----------------------------------------------------------------------------------------


def page_text(response) -> str:
    assert response.status_code == 200, response.text
    return text_of(page(response.text))


def test_duplicates_page_compares_merges_and_separates_pairs(app):
    scenario = make_works_scenario()
    client, home = client_with_new_seat(app, scenario.one), f"/campaigns/{scenario.campaign_id}/works"
    scenario.fill(
        scenario.one,
        MIST_VARIANT,
        replace(MIST, identifiers=(ISBN,)),
        ROCKET,
        replace(ROCKET, territories=("JP",)),
    )
    assert f"{home}/doubles" in client.get(home).text
    text = page_text(client.get(f"{home}/doubles"))
    for expected in (
        MIST_VARIANT.title,
        MIST.title,
        "same ISBN",
        "same title, type and year",
        "Japan",
        "2014-10",
    ):
        assert expected in text
    assert "ISBN 978" not in text  # equal fields are not shown
    version = re.search(r'name="version" value="(\d+)"', client.get(f"{home}/doubles").text).group(1)
    for unknown in ({}, {"do": "other"}):
        response = submit(client, f"{home}/doubles", first="1", second="2", version=version, **unknown)
        assert response.status_code == 404
    response = submit(client, f"{home}/doubles", first="1", second="2", version=version, do="one")
    assert response.status_code == 303
    text = page_text(client.get(f"{home}/doubles"))
    assert "Works merged." in text
    assert "same ISBN" not in text
    assert (
        submit(client, f"{home}/doubles", first="3", second="4", version=version, do="two").status_code == 409
    )
    latest = str(int(version) + 1)
    assert submit(client, f"{home}/undo", on=f"{home}/doubles", version=latest).status_code == 303
    assert "same ISBN" in page_text(client.get(f"{home}/doubles"))
    response = submit(
        client, f"{home}/doubles", first="3", second="4", version=str(int(latest) + 1), do="two"
    )
    assert response.status_code == 303
    text = client.get(f"{home}/doubles").text
    assert "same title, type and year" not in text
    undo_form = dict(
        re.findall(r'name="(first|second|version|do)" value="(\w+)"', text.split("Both works kept.")[1])[:4]
    )
    assert undo_form["do"] == "ask"
    assert submit(client, f"{home}/doubles", **undo_form).status_code == 303
    assert "same title, type and year" in page_text(client.get(f"{home}/doubles"))
    assert submit(client, f"{home}/doubles", first="x", second="4", version=latest).status_code == 404


@pytest.mark.variation
def test_duplicates_page_starts_background_scan_for_long_list(app, monkeypatch):
    scenario = make_works_scenario()
    monkeypatch.setattr(duplicates, "MAX_INLINE_SCAN_ROWS", 2)
    client, home = client_with_new_seat(app, scenario.one), f"/campaigns/{scenario.campaign_id}/works"
    scenario.fill(scenario.one, MIST, ROCKET, MIST)
    assert "The check can take a minute." in page_text(client.get(f"{home}/doubles"))
    response = submit(client, f"{home}/doubles/look", on=f"{home}/doubles")
    assert response.status_code == 303
    app.extensions["rensho-worker"]().drain(datetime.now(UTC))
    assert "same title, type and year" in page_text(client.get(f"{home}/doubles"))
