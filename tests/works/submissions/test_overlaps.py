"""Match keys shared by several members are computed on submission, and pages read only those."""

import threading
from collections import Counter
from dataclasses import replace

import pytest
import sqlalchemy as sa

from portal import db
from portal.config.settings import ROOT
from portal.works.claims.service import count_open_claims
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import WorkRow
from portal.works.matching.keys import build_match_keys, get_match_keys, pack_match_keys, unpack_match_keys
from portal.works.submissions.overlaps import find_numbers_by_key
from portal.works.submissions.review import return_submission
from portal.works.submissions.service import key_hash, submit_list
from tests.support.works.sample_lists import MIST, ROCKET, WorksScenario, make_works_scenario

pytestmark = pytest.mark.both_databases

ISBN = parse_identifier("isbn", "9784088725093")


def table(name: str) -> list[tuple[object, ...]]:
    with db.get_database().read.connect() as connection:
        return sorted(tuple(row) for row in connection.execute(sa.text(f"SELECT * FROM {name}")))


def open_claims(scenario: WorksScenario) -> int:
    return db.read(lambda s, _a: count_open_claims(s, scenario.campaign_id), scenario.staff)


def test_packed_match_keys_round_trip_with_row_numbers():
    columns = WorkColumns.from_rows(
        [MIST, WorkRow("！", identifiers=(ISBN,)), WorkRow("A", url="https://c.example/1")]
    )
    keys, numbers = pack_match_keys(columns)
    count = [len(row_keys) for row_keys in build_match_keys(columns)]
    count[0] += 1  # A work with a year also has a loose key.
    assert list(unpack_match_keys(numbers, "i")) == [1] * count[0] + [2] * count[1] + [3] * count[2]
    assert len(set(unpack_match_keys(keys))) == sum(count)
    assert list(unpack_match_keys(keys))[:1] == list(unpack_match_keys(pack_match_keys(columns[:1])[0]))[:1]
    assert pack_match_keys(WorkColumns.from_rows(())) == (b"", b"")


@pytest.mark.variation
def test_key_table_stores_only_keys_shared_by_several_members(works_scenario):
    works_scenario.submit_works(works_scenario.one, MIST, ROCKET, WorkRow("Salt"))
    assert table("works_key") == []
    other = works_scenario.submit_works(works_scenario.other, WorkRow("Sand"), replace(MIST, title_en=""))
    rows = table("works_key")
    assert len({key for key, _, _ in rows}) == 2  # The title key and its loose key.
    assert (other.id, 2) in {(owner, number) for _, owner, number in rows}
    assert len(rows) == 4
    assert open_claims(works_scenario) == 1


def test_submitted_rows_are_found_by_key_hash(works_scenario):
    submission = works_scenario.submit_works(
        works_scenario.one, MIST, ROCKET, replace(ROCKET, identifiers=(ISBN,))
    )
    keys = [
        [key_hash(key) for key in get_match_keys(row)]
        for row in (MIST, ROCKET, WorkRow("", identifiers=(ISBN,)))
    ]

    def numbers(*hashes):
        return db.read(lambda s, _a: find_numbers_by_key(s, submission.id, hashes), works_scenario.one)

    assert (numbers(keys[0][0]), numbers(keys[1][0]), numbers(keys[2][0])) == ([1], [2, 3], [3])
    assert (numbers(keys[2][0], keys[0][-1]), numbers(), numbers("0" * 64)) == ([1, 3], [], [])


@pytest.mark.variation
def test_resubmitted_list_is_matched_against_other_lists_again(works_scenario):
    first = works_scenario.submit_works(works_scenario.one, MIST)
    works_scenario.submit_works(works_scenario.other, MIST)
    before = len(table("works_key"))
    db.run(
        return_submission,
        works_scenario.staff,
        **works_scenario.scope(works_scenario.one),
        submission_id=first.id,
        reason="A year.",
    )
    assert open_claims(works_scenario) == 0
    works_scenario.submit_works(works_scenario.one, ROCKET, MIST)
    assert open_claims(works_scenario) == 1
    assert len(table("works_key")) == before * 3 // 2  # a third submission with the same keys


@pytest.mark.integration
def test_overlap_is_detected_between_concurrent_submissions(works_scenario):
    works_scenario.fill(works_scenario.one, MIST)
    works_scenario.fill(works_scenario.other, MIST)
    second = threading.Thread(target=works_scenario.submit, args=(works_scenario.other,))
    with db.transaction() as session:
        submit_list(session, works_scenario.one, **works_scenario.scope(works_scenario.one), consent="public")
        second.start()
        second.join(1)  # long enough to finish, unless a lock blocks it
    second.join()
    assert len({owner for _, owner, _ in table("works_key")}) == 2
    assert open_claims(works_scenario) == 1


@pytest.mark.integration
def test_submit_and_claim_query_counts_are_independent_of_list_size(database):
    """Each list's keys are read once in packed form, and a page reads only the overlapping works."""

    def count_statements(actor, action) -> Counter[str]:
        counts: Counter[str] = Counter()

        def record(_connection, _cursor, statement, *_args) -> None:
            counts[statement] += "works_title_index" not in statement  # Only long lists have this index.

        engines = (db.get_database().write, db.get_database().read)
        for engine in engines:
            sa.event.listen(engine, "before_cursor_execute", record)
        action(actor)
        for engine in engines:
            sa.event.remove(engine, "before_cursor_execute", record)
        return counts

    def measure(resubmissions: int, works_each: int) -> tuple[int, int]:
        scenario = make_works_scenario()
        scenario.submit_works(
            scenario.one, *(WorkRow(f"Work {n}", identifiers=(ISBN,) * (n == 7)) for n in range(works_each))
        )
        for _ in range(resubmissions):
            scenario.submit_works(scenario.other, *(WorkRow(f"Play {n}") for n in range(works_each)))
            submission = scenario.list(scenario.other).submission
            db.run(
                return_submission,
                scenario.staff,
                **scenario.scope(scenario.other),
                submission_id=submission.id,
                reason="Again.",
            )
        scenario.fill(
            scenario.other, *(WorkRow(f"Song {n}", identifiers=(ISBN,) * (n == 7)) for n in range(works_each))
        )
        submitting = count_statements(scenario.other, scenario.submit)
        reading = count_statements(scenario.one, lambda _actor: open_claims(scenario))
        assert open_claims(scenario) == 1
        return submitting.total(), reading.total()

    assert measure(1, 10) == measure(4, 400)


@pytest.mark.variation
def test_migration_builds_match_keys_for_existing_submissions(works_scenario, monkeypatch):
    # Lists from before version 0.4 have no loose keys.
    monkeypatch.setattr("portal.works.matching.keys.add_loose_keys", lambda keys, _creators: keys)
    path = next((ROOT / "migrations" / "versions").glob("*_meeting.py"))
    works_scenario.submit_works(
        works_scenario.one, MIST, ROCKET, WorkRow("霧 第2期", url="https://c.example/1")
    )
    works_scenario.submit_works(
        works_scenario.other, replace(ROCKET, identifiers=(ISBN,)), MIST, WorkRow("霧 Ⅱ")
    )
    before = table("works_submitted_keys"), table("works_key")
    assert all(map(len, before))
    with db.get_database().write.begin() as connection:
        connection.execute(sa.text("CREATE TABLE alembic_version (version_num VARCHAR(32) PRIMARY KEY)"))
        connection.execute(sa.text(f"INSERT INTO alembic_version VALUES ('{path.name[:4]}')"))
    db.run_migrations(db.get_database(), f"{int(path.name[:4]) - 1:04}", down=True)
    assert len({key for *_, key in table("works_key") if len(key) == 64}) == 7
    db.run_migrations(db.get_database(), path.name[:4])
    assert (table("works_submitted_keys"), table("works_key")) == before
