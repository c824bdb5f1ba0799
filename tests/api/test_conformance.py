"""The API does what its description says, as Schemathesis sees it; with RENSHO_SOAK=yes in 20,000 cases."""

import pytest

from tests.api import conformance
from tests.conftest import empty_postgres
from tests.support.tiers import SOAK

pytestmark = [pytest.mark.soak, pytest.mark.slow, pytest.mark.timeout(3600)]


def test_no_check_fails(request, portal, database, tmp_path):
    if SOAK:
        assert conformance.main(url="" if database.is_sqlite else empty_postgres(request, "conformance")) == 0
        return
    counts = conformance.Counts()
    done = conformance.run(portal, tmp_path, counts, "--seed=1", "--phases=fuzzing", "--max-examples=5")
    assert done.returncode == 0, done.stdout
    assert counts.cases > 250, counts
    assert len(counts.succeeded) > 25, counts
