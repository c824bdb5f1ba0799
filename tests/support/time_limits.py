"""A pytest plugin that relaxes the portal's time limits in `make test`, so that a slow machine passes.

A test of a limit sets that limit itself, or injects a clock.
"""

import json
from collections.abc import Generator
from types import SimpleNamespace

import pytest

from portal.letters.verification import verifier
from portal.letters.verification.service import UNREGISTERED_CPU_SECONDS
from tests.support.tiers import PATIENCE, needs_only_python

_TIMEOUTS = (
    "portal.api.webhooks.delivery.TIMEOUT",
    "portal.audit.attestation.WITNESS_TIMEOUT",
    "portal.identity.sso.discovery.REQUEST_TIMEOUT",
    "portal.letters.seal.chain.FETCH_TIMEOUT_SECONDS",
    "portal.lib.pdf.uploads.service._TIMEOUT",
    "portal.table_imports.spreadsheets.workbook_reader.SANDBOX_TIMEOUT",
    "portal.ops.monitoring.health.READINESS_TIMEOUT",
)
_run_sandbox = verifier._run_sandbox


def _run_sandbox_patiently(request: bytes, timeout: float, sandbox) -> bytes:
    """Extend the production limits. Shorter ones were chosen by the test."""
    options = json.loads(request)
    if min(options["seconds"], timeout) >= UNREGISTERED_CPU_SECONDS:
        options["seconds"], timeout = max(options["seconds"], PATIENCE), max(timeout, PATIENCE)
    return _run_sandbox(json.dumps(options).encode(), timeout, sandbox)


@pytest.hookimpl(wrapper=True)  # Unlike a fixture, this also covers the set-up of module-scoped fixtures.
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    with pytest.MonkeyPatch.context() as patch:
        if needs_only_python(item):
            for name in _TIMEOUTS:
                patch.setattr(name, PATIENCE)
            patch.setenv("AIOSMTPD_CONTROLLER_TIMEOUT", str(PATIENCE))
            patch.setattr(verifier, "_run_sandbox", _run_sandbox_patiently)
            # The size of a batch of emails depends on how long it takes.
            patch.setattr("portal.notifications.delivery.time", SimpleNamespace(monotonic=lambda: 0.0))
        return (yield)
