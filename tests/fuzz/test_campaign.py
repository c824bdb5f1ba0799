"""Fuzzing all routes and forms finds no problem. With RENSHO_SOAK=yes it sends 100,000 requests."""

import pytest

from tests.application.access.world import world
from tests.fuzz.runner import print_results, run
from tests.support.databases import empty_postgres
from tests.support.tiers import SOAK

pytestmark = [pytest.mark.soak, pytest.mark.slow, pytest.mark.timeout(14400 if SOAK else 900)]
ON_POSTGRES = pytest.param("postgres", marks=pytest.mark.postgres)


# PostgreSQL is the stricter of the two.
@pytest.mark.parametrize("dialect", ["sqlite", ON_POSTGRES] if SOAK else [ON_POSTGRES])
def test_fuzzing_all_routes_finds_no_error_bypass_or_leak(request, tmp_path, dialect):
    with world(tmp_path, empty_postgres(request, "fuzz") if dialect == "postgres" else "") as test_world:
        *_, results = run(test_world, 1, range(100_000 if SOAK else 500))
    print_results(results)
    # Outside the soak, other tests may be slowing the requests down.
    assert [finding for finding in results.findings if SOAK or finding.kind != "slow"] == []
    assert len(results.endpoints) > 150
    assert {200, 303, 403, 404, 422} <= set(results.statuses)
