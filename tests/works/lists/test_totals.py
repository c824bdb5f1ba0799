"""Stored totals equal a count of the works, and spare the works page from reading a whole list."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.works import stats
from portal.works.fields.columns import TITLE_FIELDS
from portal.works.fields.work import WorkListing, WorkRow
from portal.works.lists.service import delete_row, get_draft_page, get_works_list, save_row, undo_last_change
from portal.works.member_merge import move_member
from portal.works.submissions.service import count_works_by_consent
from tests.support.column_limits import drop_column_limits
from tests.support.statements import count_sqlite_steps
from tests.support.works.sample_lists import MIST, ROCKET

pytestmark = pytest.mark.both_databases


def execute(*statements):
    with db.transaction() as session:
        for statement in statements:
            session.execute(sa.text(statement))


def draft_totals(scenario):
    scope = scenario.scope(scenario.one)
    return (
        scenario.list(scenario.one).count,
        db.read(get_draft_page, scenario.one, **scope).found,
        db.read(stats.draft_works_stats, scenario.one, **scope).total,
    )


def test_draft_totals_follow_every_change(works_scenario):
    def change(function, **arguments):
        db.run(
            function,
            works_scenario.one,
            **works_scenario.scope(works_scenario.one),
            expected_version=works_scenario.list(works_scenario.one).version,
            **arguments,
        )
        return draft_totals(works_scenario)

    works_scenario.fill(works_scenario.one, MIST, ROCKET)
    assert change(save_row, cells={TITLE_FIELDS[0]: "Salt"}) == (3, 3, 3)
    assert change(delete_row, number=1) == (2, 2, 2)
    assert change(undo_last_change) == (3, 3, 3)
    works_scenario.fill(works_scenario.other, MIST, WorkRow("Sand"))
    db.run(
        move_member,
        works_scenario.staff,
        twin_id=works_scenario.other.member_id,
        kept_id=works_scenario.one.member_id,
    )
    assert draft_totals(works_scenario) == (4, 4, 4)


def test_draft_changed_by_earlier_release_is_recounted(works_scenario):
    works_scenario.fill(works_scenario.one, MIST, ROCKET)
    execute("DELETE FROM works_row WHERE number = 1", "UPDATE works_list SET version = version + 1")
    assert draft_totals(works_scenario) == (1, 1, 1)


@pytest.mark.variation
def test_submission_totals_are_computed_when_not_stored(works_scenario):
    submission = works_scenario.submit_works(
        works_scenario.one, MIST, ROCKET, WorkRow("Salt", consent=WorkListing.withheld, territories=("JP",))
    )

    def totals(session, _actor):
        return count_works_by_consent(session, submission.id), stats.campaign_works_stats(
            session, works_scenario.campaign_id
        )

    stored = db.read(totals, works_scenario.staff)
    assert stored[0] == {WorkListing.public: 2, WorkListing.withheld: 1}
    assert (stored[1].total, stored[1].territories) == (3, {"JP": 1})
    execute("DELETE FROM works_submission_totals")
    assert db.read(totals, works_scenario.staff) == stored


@pytest.mark.variation
def test_the_migration_stores_the_totals_of_existing_lists(works_scenario):
    def read_totals():
        with db.transaction() as session:
            queries = ("totals, totals_version FROM works_list", "* FROM works_submission_totals")
            return [session.execute(sa.text(f"SELECT {query}")).all() for query in queries]

    works_scenario.submit_works(works_scenario.one, MIST, MIST)
    before = read_totals()
    execute(
        "CREATE TABLE alembic_version (version_num VARCHAR(32) PRIMARY KEY)",
        "INSERT INTO alembic_version VALUES ('0059')",
    )
    drop_column_limits(db.get_database())
    db.run_migrations(db.get_database(), "0058", down=True)
    db.run_migrations(db.get_database(), "0059")
    assert read_totals() == before


def test_reading_a_page_and_the_totals_does_not_grow_with_the_list(works_scenario):
    def measure(actor, size):
        submission = works_scenario.submit_works(actor, *(WorkRow(f"Work {size} {n}") for n in range(size)))
        with count_sqlite_steps() as steps:
            for function in (get_works_list, get_draft_page, stats.draft_works_stats):
                db.read(function, actor, **works_scenario.scope(actor))
            db.read(lambda session, _actor: count_works_by_consent(session, submission.id), actor)
        return len(steps)

    assert measure(works_scenario.one, 60) * 1.1 >= measure(works_scenario.other, 300)
