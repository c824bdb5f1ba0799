"""Odd requests over all routes and forms find nothing; with RENSHO_SOAK=yes there are 100,000."""

import pytest

from tests.application.access.world import world
from tests.conftest import empty_postgres
from tests.fuzz.runner import print_results, run
from tests.support.tiers import SOAK

pytestmark = [pytest.mark.soak, pytest.mark.slow, pytest.mark.timeout(14400 if SOAK else 900)]
ON_POSTGRES = pytest.param("postgres", marks=pytest.mark.postgres)


@pytest.mark.parametrize("kind", ["sqlite", ON_POSTGRES] if SOAK else [ON_POSTGRES])  # it refuses more
def test_nothing_is_found(request, tmp_path, kind):
    with world(tmp_path, empty_postgres(request, "odd") if kind == "postgres" else "") as made:
        *_, seen = run(made, 1, range(100_000 if SOAK else 500))
    print_results(seen)
    assert [one for one in seen.findings if SOAK or one.kind != "slow"] == []  # other tests may be running
    assert len(seen.endpoints) > 150
    assert {200, 303, 403, 404, 422} <= set(seen.statuses)
