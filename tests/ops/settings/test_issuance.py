"""Issuing and verifying letters while the stored seal changes."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import NotFound
from portal.jobs.registry import JobRegistry, Lane
from portal.letters.issuance import service as issuance
from portal.letters.models import Edition
from portal.letters.register.certificates import build_seal_pem
from portal.letters.seal.signer import SealKeyError
from portal.letters.verification.service import get_seal_certificates
from portal.letters.verification.signature import PinnedCertificate, find_signatures, verify_signature
from portal.members.setup.first_run import SetupAnswers, complete_setup, create_setup_link
from portal.notifications import delivery, mailer
from portal.ops.jobs import register_jobs
from portal.ops.settings import changes, seals, store
from portal.ops.settings.service import use_stored_settings
from portal.ops.settings.store import Section
from tests.support.factories import PASSWORD
from tests.support.installations import open_test_installation
from tests.support.ops.seals import SYSTEM, install_seal

pytestmark = pytest.mark.variation


@pytest.fixture
def installation(tmp_path):
    installation = use_stored_settings(open_test_installation(tmp_path / "data"))
    mailer.configure_mailer(delivery.create_mailer(installation.settings))
    return installation


@pytest.fixture
def issue_id(scenario, installation) -> str:
    scenario.open("2/3")
    scenario.carry(0, 1)
    scenario.countersign()
    return scenario.reserve(installation).id


@pytest.mark.integration
def test_seal_replaced_during_sealing_is_used_for_both_editions_and_stays_published(
    scenario, installation, issue_id, monkeypatch
):
    first, seal_pdf = install_seal(installation, "First"), issuance.seal_pdf

    def replace_then_seal(*args, **kwargs):
        install_seal(installation, "Second")
        return seal_pdf(*args, **kwargs)

    monkeypatch.setattr(issuance, "seal_pdf", replace_then_seal)
    issuance.seal_issue(scenario.staff, issue_id=issue_id, installation=installation)

    current_pem = build_seal_pem(SYSTEM, installation=installation)
    assert PinnedCertificate.parse(current_pem).fingerprint == installation.current().sealer.fingerprint
    assert f"/verify/seal.pem?fingerprint={first.fingerprint}\n" in current_pem
    first_pem = build_seal_pem(SYSTEM, installation=installation, fingerprint=first.fingerprint)
    query = sa.select(Edition.projection, Edition.file_digest)
    editions = db.read(lambda session, _actor: session.execute(query).all(), SYSTEM)
    assert len(editions) == 2
    for projection, digest in editions:
        data = installation.files.get(digest)
        assert projection["seal"]["fingerprint"] == first.fingerprint
        for pem in (first_pem, get_seal_certificates(projection, lambda data=data: data, installation)):
            verify_signature(data, *find_signatures(data), PinnedCertificate.parse(pem))
    with pytest.raises(NotFound):
        build_seal_pem(SYSTEM, installation=installation, fingerprint="sha256:00")


@pytest.mark.parametrize("section", [Section.seal, Section.timestamps])
def test_nothing_is_sealed_with_unreadable_settings(scenario, installation, issue_id, section):
    pem = installation.sealer.pem()
    db.run(lambda session, _actor: store.write_section(session, section, {}, "another key", pem), SYSTEM)
    with pytest.raises(SealKeyError, match="cannot be read"):
        issuance.seal_issue(scenario.staff, issue_id=issue_id, installation=installation)


def test_setup_creates_one_seal_in_the_name_of_the_association(sqlite_database, installation):
    name = "一般社団法人架空コンテンツ協会"
    answers = SetupAnswers(
        name="Hana Sato",
        email="hana@alliance.example",
        password=PASSWORD,
        association=name,
        language="ja",
        timezone="Asia/Tokyo",
        officer_title="会長",
    )
    db.run(complete_setup, SYSTEM, token=db.run(create_setup_link, SYSTEM), answers=answers)
    jobs = JobRegistry()
    register_jobs(jobs, installation)
    jobs.create_worker(Lane.fast).drain(SYSTEM.at)

    sealer = installation.current().sealer
    assert sealer.subject == f"CN={name},OU=Self-signed seal,O={name}"
    assert sealer.is_self_made
    changes.create_default_seal(SYSTEM, installation.settings)  # A job can run twice.
    assert installation.current().sealer.fingerprint == sealer.fingerprint


@pytest.mark.integration
def test_uploaded_seal_takes_the_place_of_the_default_until_it_is_removed(scenario, installation):
    changes.create_default_seal(SYSTEM, installation.settings)
    default = installation.current().sealer
    uploaded = install_seal(installation, "Self-signed seal")
    assert not uploaded.is_self_made
    assert installation.current().sealer.fingerprint == uploaded.fingerprint
    assert not installation.current().unreadable_settings
    db.run(changes.remove_section, SYSTEM, settings=installation.settings, section=Section.seal)
    assert installation.current().sealer.fingerprint == default.fingerprint


@pytest.mark.integration
def test_letter_still_verifies_after_the_default_seal_is_replaced(scenario, installation, issue_id):
    changes.create_default_seal(SYSTEM, installation.settings)
    issuance.seal_issue(scenario.staff, issue_id=issue_id, installation=installation)
    changes.create_default_seal(SYSTEM, installation.settings, replace=True)

    query = sa.select(Edition.projection, Edition.file_digest)
    projection, digest = db.fetch(lambda session: session.execute(query).first())
    data, fingerprint = installation.files.get(digest), projection["seal"]["fingerprint"]
    assert fingerprint != installation.current().sealer.fingerprint
    published = build_seal_pem(SYSTEM, installation=installation, fingerprint=fingerprint)
    for pem in (published, get_seal_certificates(projection, lambda: data, installation)):
        verify_signature(data, *find_signatures(data), PinnedCertificate.parse(pem))


def test_default_seal_is_described_without_opening_its_key(scenario, installation, monkeypatch):
    changes.create_default_seal(SYSTEM, installation.settings)
    stored = db.fetch(store.load_sections)[Section.default_seal]
    opened = seals.load_stored_sealer(stored, installation.settings)
    monkeypatch.delattr("portal.letters.seal.signer.pkcs12.load_pkcs12")
    sealer = installation.current().sealer
    assert (sealer.pem(), sealer.issuers_pem()) == (opened.pem(), opened.issuers_pem())
    assert sealer.problem(SYSTEM.at) is None


def test_default_seal_does_not_seal_under_another_certificate(scenario, installation, issue_id):
    secrets = installation.settings.secrets
    values, _ = seals.generate_stored_seal("Fictional Guild", SYSTEM.at)
    _, other = seals.generate_stored_seal("Another Guild", SYSTEM.at)
    db.run(
        lambda session, _actor: store.write_section(session, Section.default_seal, values, secrets, other),
        SYSTEM,
    )
    with pytest.raises(SealKeyError, match="cannot be read"):
        issuance.seal_issue(scenario.staff, issue_id=issue_id, installation=installation)
