"""The last change of a works list can be undone once, and only by its member while nothing else has changed."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict, NotFound, StaleDataError
from portal.works.fields.columns import WorkField
from portal.works.fields.work import WorkListing, WorkRow
from portal.works.lists.service import (
    delete_row,
    get_draft_page,
    get_works_list,
    replace_rows,
    save_row,
    undo_last_change,
)
from portal.works.lists.uploads import clean_up_staged_rows
from portal.works.submissions.service import submit_list
from tests.support.works.sample_lists import MIST, ROCKET

pytestmark = pytest.mark.both_databases


def count_staged_rows() -> int:
    with db.get_database().read.connect() as connection:
        return connection.scalar(sa.text("SELECT count(*) FROM works_staged_row"))


def draft_rows(actor, scope):
    """Return the draft's rows as (number, row) pairs."""
    return [(item.number, item.row) for item in db.read(get_draft_page, actor, **scope).rows]


def version(actor, scope):
    return db.read(get_works_list, actor, **scope).version


@pytest.mark.variation
@pytest.mark.parametrize("change", ["replace", "add", "delete", "edit", "new"])
def test_the_last_change_of_a_draft_can_be_undone_once(works_scenario, change):
    actor, scope = works_scenario.one, works_scenario.scope(works_scenario.one)
    works_scenario.fill(works_scenario.one, MIST, ROCKET, WorkRow(title="Salt"))
    before = draft_rows(actor, scope)
    assert len(before) == 3
    if change in {"replace", "add"}:
        rows = [WorkRow(title=f"Other {n}") for n in range(2)]
        db.run(replace_rows, actor, **scope, rows=rows, add=change == "add")
    elif change == "delete":
        db.run(delete_row, actor, **scope, number=2, expected_version=version(actor, scope))
    else:
        number = 2 if change == "edit" else None
        cells = {WorkField.title_main: "Changed"}
        db.run(save_row, actor, **scope, cells=cells, number=number, expected_version=version(actor, scope))
    after = draft_rows(actor, scope)
    assert after != before
    assert db.read(get_works_list, actor, **scope).undoable
    db.run(undo_last_change, actor, **scope, expected_version=version(actor, scope))
    assert draft_rows(actor, scope) == before
    assert not db.read(get_works_list, actor, **scope).undoable
    with pytest.raises(StaleDataError, match="can no longer be undone"):
        db.run(undo_last_change, actor, **scope, expected_version=version(actor, scope))
    assert count_staged_rows() == 0


@pytest.mark.variation
def test_undo_with_stale_version_is_rejected(works_scenario):
    actor, scope = works_scenario.one, works_scenario.scope(works_scenario.one)
    works_scenario.fill(works_scenario.one, MIST, ROCKET, WorkRow(title="Salt"))
    db.run(delete_row, actor, **scope, number=1, expected_version=version(actor, scope))
    stale_version = version(actor, scope)
    db.run(delete_row, actor, **scope, number=2, expected_version=stale_version)
    with pytest.raises(StaleDataError):
        db.run(undo_last_change, actor, **scope, expected_version=stale_version)
    db.run(undo_last_change, actor, **scope, expected_version=version(actor, scope))
    assert [number for number, _ in draft_rows(actor, scope)] == [2, 3]


def test_undo_is_rejected_for_submitted_list_or_another_member(works_scenario):
    actor, scope = works_scenario.one, works_scenario.scope(works_scenario.one)
    works_scenario.fill(works_scenario.one, MIST, ROCKET, WorkRow(title="Salt"))
    db.run(delete_row, actor, **scope, number=1, expected_version=version(actor, scope))
    other = works_scenario.other
    with pytest.raises(NotFound):
        db.run(undo_last_change, other, **scope, expected_version=version(actor, scope))
    db.run(submit_list, actor, **scope, consent=WorkListing.public, expected_version=version(actor, scope))
    with pytest.raises(Conflict):
        db.run(undo_last_change, actor, **scope, expected_version=version(actor, scope))


@pytest.mark.variation
def test_undo_data_is_deleted_after_one_day(works_scenario):
    now = datetime.now(UTC)  # staged row keys start with a timestamp
    actor, scope = replace(works_scenario.one, at=now), works_scenario.scope(works_scenario.one)
    works_scenario.fill(actor, MIST, ROCKET)
    db.run(delete_row, actor, **scope, number=1, expected_version=version(actor, scope))
    assert count_staged_rows() == 1
    db.run(clean_up_staged_rows, replace(actor, at=now + timedelta(hours=23)))
    assert count_staged_rows() == 1
    db.run(clean_up_staged_rows, replace(actor, at=now + timedelta(hours=25)))
    assert count_staged_rows() == 0
    assert not db.read(get_works_list, actor, **scope).undoable
