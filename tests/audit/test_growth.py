"""The cost of appending and proving an entry barely grows with the log."""

import pytest

from portal import db
from portal.audit import log
from portal.audit.keys import load_or_make_signer
from tests.support.actors import make_actor
from tests.support.log import add

pytestmark = pytest.mark.variation


def count_vm_steps(key):
    """Count SQLite VM instructions for appending one entry and proving the first."""
    db.run(log.sign_checkpoint, make_actor(), key=key)
    steps = []
    with db.transaction() as session:
        driver = session.connection().connection.driver_connection
        driver.set_progress_handler(lambda: steps.append(1), 1)
        log.build_inclusion_proof(session, 0, log.get_latest_checkpoint(session))
        add(session, make_actor(), count=1)
    driver.set_progress_handler(None, 1)
    return len(steps)


def test_append_and_proof_cost_at_most_triples_for_100_times_the_entries(sqlite_database, tmp_path):
    key = load_or_make_signer(tmp_path / "log.seed", "portal.example/log")
    db.run(add, make_actor(), count=30)
    baseline = count_vm_steps(key)
    db.run(add, make_actor(), count=2_969)
    assert count_vm_steps(key) <= 3 * baseline
