"""Every form that can be submitted is atomic: each of its statements fails once, on both databases.

The short soak submits every form too, but fails only a fifth of the statements.
"""

from dataclasses import replace

import pytest

from portal import db
from tests.application.access import walk
from tests.application.access.bodies import NEVER_ACCEPTED
from tests.application.access.world import world
from tests.faults import routes
from tests.faults.failure_injection import inject_failures
from tests.support import db_snapshots
from tests.support.databases import copy_postgres_template
from tests.support.tiers import SOAK

pytestmark = [pytest.mark.soak, pytest.mark.slow, pytest.mark.timeout(20000)]


@pytest.fixture(scope="module")
def sqlite_world(tmp_path_factory):
    """Yield the access matrix's world, with errors rendered as pages, as in production."""
    with world(tmp_path_factory.mktemp("world")) as test_world:
        test_world.app.testing = False
        routes.touch_sessions(test_world.database)
        yield test_world


@pytest.fixture(params=["sqlite", pytest.param("postgres", marks=pytest.mark.postgres)])
def any_world(request, sqlite_world):
    """Yield the world on each kind of database in turn."""
    database = sqlite_world.database
    if request.param == "postgres":
        database = copy_postgres_template(request)
        db_snapshots.copy_all(sqlite_world.database, database)
    db.set_database(database)
    yield replace(sqlite_world, database=database)
    db.set_database(sqlite_world.database)


def test_every_form_is_atomic_when_any_statement_fails(any_world):
    snapshot, results = routes.Snapshot.of(any_world.database), routes.RouteFaultResults()
    with inject_failures() as failer:
        for rule, method in walk.routes(any_world):
            if method != "POST":
                continue
            send = routes.find_sender(any_world, rule, snapshot, failer)
            if send is None:
                results.useless.append(rule.endpoint)
            else:
                routes.fail_each(rule.endpoint, send, snapshot, failer, results, step=1 if SOAK else 5)
    print(
        f"{results.failed} statements of {results.actions} forms failed, {len(results.violations)} violations"
    )
    assert results.violations == [], "\n".join(results.violations)
    assert set(results.useless) <= set(NEVER_ACCEPTED)
    assert results.actions > 140
