"""The last change of a works list can be undone once, and only by its member while nothing else has changed."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict, NotFound, StaleDataError
from portal.works import service as works
from portal.works.fields.columns import WorkField
from portal.works.fields.work import WorkListing, WorkRow
from tests.works.sample_lists import MIST, ROCKET, WorksScenario, make_works_scenario


@pytest.fixture
def stage(database) -> WorksScenario:
    return make_works_scenario()


def staged() -> int:
    """How many rows are kept aside."""
    with db.get_database().read.connect() as connection:
        return connection.scalar(sa.text("SELECT count(*) FROM works_staged_row"))


def everything(act, here):
    """The rows of the draft with their numbers."""
    return [(one.number, one.row) for one in db.read(works.get_draft_page, act, **here).rows]


def version(act, here):
    return db.read(works.get_works_list, act, **here).version


@pytest.mark.parametrize("change", ["replace", "add", "delete", "edit", "new"])
def test_the_last_change_of_a_draft_can_be_undone_once(stage, change):
    act, here = stage.one, stage.here(stage.one)
    stage.fill(stage.one, MIST, ROCKET, WorkRow(title="Salt"))
    before = everything(act, here)
    assert len(before) == 3
    if change in {"replace", "add"}:
        rows = [WorkRow(title=f"Other {n}") for n in range(2)]
        db.run(works.replace_rows, act, **here, rows=rows, add=change == "add")
    elif change == "delete":
        db.run(works.delete_row, act, **here, number=2, shown=version(act, here))
    else:
        number = 2 if change == "edit" else None
        cells = {WorkField.title_main: "Changed"}
        db.run(works.save_row, act, **here, cells=cells, number=number, shown=version(act, here))
    after = everything(act, here)
    assert after != before
    assert db.read(works.get_works_list, act, **here).undoable
    db.run(works.undo_last_change, act, **here, shown=version(act, here))
    assert everything(act, here) == before
    assert not db.read(works.get_works_list, act, **here).undoable
    with pytest.raises(StaleDataError, match="can no longer be undone"):
        db.run(works.undo_last_change, act, **here, shown=version(act, here))
    assert staged() == 0


def test_what_somebody_changed_since_is_not_undone(stage):
    act, here = stage.one, stage.here(stage.one)
    stage.fill(stage.one, MIST, ROCKET, WorkRow(title="Salt"))
    db.run(works.delete_row, act, **here, number=1, shown=version(act, here))
    shown = version(act, here)
    db.run(works.delete_row, act, **here, number=2, shown=shown)
    with pytest.raises(StaleDataError):
        db.run(works.undo_last_change, act, **here, shown=shown)
    db.run(works.undo_last_change, act, **here, shown=version(act, here))
    assert [number for number, _ in everything(act, here)] == [2, 3]


def test_a_submitted_list_is_not_undone_and_another_member_undoes_nothing(stage):
    act, here = stage.one, stage.here(stage.one)
    stage.fill(stage.one, MIST, ROCKET, WorkRow(title="Salt"))
    db.run(works.delete_row, act, **here, number=1, shown=version(act, here))
    other = stage.other
    with pytest.raises(NotFound):
        db.run(works.undo_last_change, other, **here, shown=version(act, here))
    db.run(works.submit_list, act, **here, consent=WorkListing.public, shown=version(act, here))
    with pytest.raises(Conflict):
        db.run(works.undo_last_change, act, **here, shown=version(act, here))


def test_what_is_kept_for_an_undo_is_swept_after_a_day(stage):
    now = datetime.now(UTC)  # the keys of what is kept aside begin with the time
    act, here = replace(stage.one, at=now), stage.here(stage.one)
    stage.fill(act, MIST, ROCKET)
    db.run(works.delete_row, act, **here, number=1, shown=version(act, here))
    assert staged() == 1
    db.run(works.clean_up_staged_rows, replace(act, at=now + timedelta(hours=23)))
    assert staged() == 1
    db.run(works.clean_up_staged_rows, replace(act, at=now + timedelta(hours=25)))
    assert staged() == 0
    assert not db.read(works.get_works_list, act, **here).undoable
