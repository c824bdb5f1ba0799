"""What writing an entry and proving one cost does not grow with the log."""

from portal import db
from portal.audit import log
from tests.audit.test_views import write
from tests.conftest import make_act


def steps(key):
    """Instructions of SQLite's machine for one more entry, and for the proof of the first."""
    db.run(log.sign_checkpoint, make_act(), key=key)
    taken = []
    with db.transaction() as session:
        driver = session.connection().connection.driver_connection
        driver.set_progress_handler(lambda: taken.append(1), 1)
        log.build_inclusion_proof(session, 0, log.get_latest_checkpoint(session))
        write(session, make_act(), count=1)
    driver.set_progress_handler(None, 1)
    return len(taken)


def test_a_hundred_times_the_entries_cost_at_most_three_times_the_steps(sqlite_database, tmp_path):
    key = log.load_or_make_signer(tmp_path / "log.seed", "portal.example/log")
    db.run(write, make_act(), count=30)
    few = steps(key)
    db.run(write, make_act(), count=2_969)
    assert steps(key) <= 3 * few
