"""Every form of the portal that anybody can send, with each of its statements failed once, on both databases."""

from dataclasses import replace

import pytest

from portal import db
from tests.application.access import walk
from tests.application.access.world import world
from tests.conftest import _postgres
from tests.faults import routes
from tests.faults.failure_injection import inject_failures
from tests.support import db_snapshots

pytestmark = [pytest.mark.soak, pytest.mark.slow, pytest.mark.timeout(20000)]
NOBODYS = {
    "v1.access_token", "v1.verify", "identity.company_link", "identity.new_address", "identity.passkey", "identity.passkey_options",
    "identity.recovery_text", "identity.remove_app", "identity.reset", "identity.second", "identity.second_factor",
    "identity.sign_in", "members.seats", "demo.sign_in",
}  # fmt: skip
"""Forms that the world of the access matrix has no good answer for (tests/application/access/test_matrix.py)."""


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    """Two companies, two campaigns, a thing of every kind; errors become pages, as they do for people."""
    with world(tmp_path_factory.mktemp("world")) as made:
        made.app.testing = False
        routes.touch_sessions(made.database)
        yield made


@pytest.fixture(params=["sqlite", pytest.param("postgres", marks=pytest.mark.postgres)])
def made(request, one):
    """The same on either database."""
    database = one.database
    if request.param == "postgres":
        database = _postgres(request)
        db_snapshots.copy_all(one.database, database)
    db.set_database(database)
    yield replace(one, database=database)
    db.set_database(one.database)


def test_every_form_is_done_whole_or_not_at_all(made):
    snapshot, found = routes.Snapshot.of(made.database), routes.RouteFaultResults()
    with inject_failures() as fault:
        for rule, method in walk.routes(made):
            if method != "POST":
                continue
            send = routes.find_sender(made, rule, snapshot, fault)
            if send is None:
                found.useless.append(rule.endpoint)
            else:
                routes.fail_each(rule.endpoint, send, snapshot, fault, found)
    print(f"{found.failed} statements of {found.acts} forms failed, {len(found.violations)} violations")
    assert found.violations == [], "\n".join(found.violations)
    assert set(found.useless) <= NOBODYS
    assert found.acts > 140
