"""Load the modules that define shared fixtures or hooks. Nothing imports a fixture."""

import pytest
from hypothesis import HealthCheck, settings

from tests.support.tiers import SOAK, sample_size

pytest_plugins = [
    "pytester",
    "tests.api.fixtures",
    "tests.support.actors",
    "tests.support.app",
    "tests.support.collection",
    "tests.support.correspondence.rows",
    "tests.support.databases",
    "tests.support.evidence",
    "tests.support.hooks",
    "tests.support.installations",
    "tests.support.letters.issued",
    "tests.support.log",
    "tests.support.members.invitations",
    "tests.support.members.registry",
    "tests.support.migration_cache",
    "tests.support.network",
    "tests.support.notifications.relay",
    "tests.support.ops.settings_pages",
    "tests.support.pdf_speedups",
    "tests.support.scenario",
    "tests.support.scenarios.http_journey",
    "tests.support.scenarios.link_signer",
    "tests.support.scenarios.office",
    "tests.support.scenarios.offline_answers",
    "tests.support.scenarios.voting_site",
    "tests.support.scenarios.ways_in",
    "tests.support.scenarios.works_lists",
    "tests.support.scheduling",
    "tests.support.sending.link_visitor",
    "tests.support.sending.staff_pages",
    "tests.support.signoffs.requests",
    "tests.support.speedups",
    "tests.support.sso.portal",
    "tests.support.sso.world",
    "tests.support.time_limits",
    "tests.support.webhooks",
    "tests.support.works.sample_lists",
]
pytest.register_assert_rewrite("tests.support.scenarios", *pytest_plugins)  # Plugins import each other.

# Use the same examples on every run, so that failures are reproducible. The soak tries new ones.
settings.register_profile(
    "default",
    deadline=None,
    max_examples=sample_size(150),
    derandomize=not SOAK,
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.function_scoped_fixture],
)
settings.load_profile("default")
