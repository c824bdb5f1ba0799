"""The API conforms to its OpenAPI description under Schemathesis (20,000 cases with RENSHO_SOAK=yes)."""

import pytest

from tests.api import conformance
from tests.support.databases import empty_postgres
from tests.support.tiers import SOAK

pytestmark = [pytest.mark.soak, pytest.mark.slow, pytest.mark.timeout(3600)]


def test_api_passes_all_schemathesis_checks(request, api_app, database, tmp_path):
    if SOAK:
        assert conformance.main(url="" if database.is_sqlite else empty_postgres(request, "conformance")) == 0
        return
    counts = conformance.Counts()
    result = conformance.run(api_app, tmp_path, counts, "--seed=1", "--phases=fuzzing", "--max-examples=5")
    assert result.returncode == 0, result.stdout
    assert counts.cases > 250, counts
    assert len(counts.succeeded) > 25, counts
