"""A revoked seal certificate is reported before a vote opens or a reference number is assigned."""

from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.jobs.registry import JobRegistry, Lane
from portal.letters.preflight.service import check_seal
from portal.letters.seal.signer import REVOKED
from portal.ops import jobs
from portal.ops.settings import changes, seals
from portal.ops.settings.service import use_stored_settings
from portal.ops.system.revocation import check_revocation, is_revocable
from portal.sending.views.review_page import describe_seal
from tests.letters.seal.pki import TwoTierCa
from tests.support.installations import open_test_installation

SYSTEM = system_actor(datetime.now(UTC))


@pytest.fixture
def ca():
    with TwoTierCa() as authority:
        yield authority


@pytest.fixture
def installation(sqlite_database, tmp_path, ca):
    installation = use_stored_settings(open_test_installation(tmp_path / "data", private_servers=True))
    assert not is_revocable(installation, SYSTEM)
    upload(installation, ca.build_p12(ca.issuing, ca.root))
    ca.revoked = {ca.seal.serial_number}
    return installation


def upload(installation, data: bytes) -> None:
    checked = seals.check_upload(data, "", installation.settings, SYSTEM.at)
    db.run(changes.save_seal, SYSTEM, settings=installation.settings, seal=checked)


def get_problem(installation):
    return describe_seal(installation, SYSTEM.at).problem


@pytest.mark.variation
def test_seal_revocation_found_by_the_worker_is_reported_without_network_requests(installation, ca):
    assert get_problem(installation) is None
    registry = JobRegistry()
    jobs.register_jobs(registry, installation)
    registry.create_worker(Lane.slow).run_once(SYSTEM.at)

    ca.requests.clear()
    assert get_problem(installation) is REVOKED
    (finding,) = check_seal(installation, SYSTEM.at, is_final=True)
    assert finding.blocking
    assert ca.requests == []

    upload(installation, ca.build_p12(ca.issuing, ca.root, certificate=ca.issue("seal", "issuing")))
    assert get_problem(installation) is None


def test_seal_revocation_is_cleared_only_by_a_valid_certificate_status(installation, ca):
    check_revocation(installation, SYSTEM)
    ca.revoked, ca.down = set(), {".crl"}
    check_revocation(installation, SYSTEM)
    assert get_problem(installation) is REVOKED
    ca.down = set()
    check_revocation(installation, SYSTEM)
    assert get_problem(installation) is None
