"""Archival copies: the issued letter, followed by the data needed to validate its seal offline."""

import io
import json
from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa
from asn1crypto import x509 as asn1_x509
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding
from pyhanko.pdf_utils.reader import PdfFileReader
from pyhanko.sign.validation import DocumentSecurityStore, validate_pdf_signature, validate_pdf_timestamp

from portal import db
from portal.audit import log
from portal.audit.signed_note import TlogProof
from portal.jobs.models import Job
from portal.letters import service
from portal.letters.bundles import tasks
from portal.letters.dto import CopyView
from portal.letters.issuance import archive
from portal.letters.issuance import service as issuance
from portal.letters.seal.long_term import ArchivalPdf, CertificateStatusError, create_archival_pdf
from portal.letters.seal.signer import load_sealer, seal_pdf
from portal.letters.seal.timestamps import TimestampAuthority, TimestampError
from portal.letters.verification import service as verification
from portal.letters.verification.verdict import VerificationStatus
from tests.letters.authorities import FakeAuthorities
from tests.support.installations import open_test_installation
from tests.support.letters.seal_examples import (
    AT,
    make_example_projection,
    make_sealed_letter,
    render_stub_pdf,
)
from tests.support.verification import verify_bytes


@pytest.fixture(scope="module")
def authorities():
    with FakeAuthorities() as server:
        yield server


@pytest.fixture
def archived(scenario, authorities, tmp_path):
    """Return the installation, the issue with its first archival copies, and the actor that made them."""
    sealer = load_sealer(authorities.p12(tmp_path / "seal.p12", "open"), "open")
    installation = replace(
        open_test_installation(tmp_path / "installation", tsa_urls=(authorities.url + "tsa",)), sealer=sealer
    )
    scenario.open("2/3")
    scenario.carry(0, 1)
    scenario.countersign()
    issue = scenario.reserve(installation)
    issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
    later = replace(scenario.staff, at=scenario.staff.at + archive.ARCHIVE_DELAY)
    archive.archive_issue(later, issue_id=issue.id, number=1, installation=installation)
    db.run(log.sign_checkpoint, later, key=installation.log_key)
    return installation, db.read(service.get_issue, scenario.staff, issue.id), later


def list_archive_jobs():
    with db.get_database().readers() as session:
        rows = session.scalars(sa.select(Job).where(Job.kind == archive.ARCHIVE_JOB).order_by(Job.key))
        return [(row.payload["number"], row.run_at) for row in rows]


@pytest.mark.integration
def test_archival_copy_is_registered_and_verifies_online_and_offline(archived):
    installation, issue, later = archived
    (first, first_run), (second, renewal) = list_archive_jobs()
    assert (first, first_run, second) == (1, later.at, 2)
    assert renewal > later.at + timedelta(days=3000)  # 90 days before the authority's certificate ends
    edition = issue.editions[0]
    letter, copy = (
        installation.files.get(edition.file_digest),
        installation.files.get(edition.copy.file_digest),
    )
    assert copy.startswith(letter)
    assert edition.copy.within == len(letter)

    result = verification.check_upload(copy, installation=installation)
    assert result.genuine
    assert "archival copy" in "\n".join(result.lines("en"))
    assert result.as_json("en")["archival_copy"] == 1
    assert verification.check_upload(letter, installation=installation).entry.copy is None

    proofs = [
        db.read(lambda s, _a, n=n: verification.get_log_proof(s, issue.id, copy=n), later) for n in (0, 1)
    ]
    issued, logged = (json.loads(TlogProof.parse(proof).extra)["payload"] for proof in proofs)
    assert logged["revision"] == issued["revision"] != edition.projection["revision"]["digest"]
    keys = {"certificate_pem": installation.sealer.pem(), "log_vkey": installation.log_key.vkey}
    verdict = verify_bytes(copy, proof_text=proofs[1], **keys)
    assert verdict.genuine, [str(step.message) for step in verdict.steps]
    assert f"The {len(copy) - len(letter):,} appended bytes" in str(verdict.steps[2].message)
    assert verify_bytes(letter, proof_text=proofs[0], **keys).genuine
    for forged, proof in (
        (copy, proofs[0]),
        (copy + b"\n", proofs[1]),
        (letter, proofs[1]),
        (copy[:-9] + b"\n" + copy[-8:], proofs[1]),
        (letter + b"%", proofs[1]),
    ):
        assert verify_bytes(forged, proof_text=proof, **keys).finding is VerificationStatus.altered


@pytest.mark.integration
def test_archiving_is_idempotent_and_a_renewal_extends_the_previous_copy(archived):
    installation, issue, later = archived
    archive.archive_issue(later, issue_id=issue.id, number=1, installation=installation)
    assert db.read(service.get_issue, later, issue.id) == issue
    archive.archive_issue(later, issue_id=issue.id, number=2, installation=installation)
    renewed = db.read(service.get_issue, later, issue.id).editions[0].copy
    assert renewed.number == 2
    assert installation.files.get(renewed.file_digest).startswith(
        installation.files.get(issue.editions[0].copy.file_digest)
    )
    unreachable = replace(
        installation, settings=replace(installation.settings, tsa_urls=("http://127.0.0.1:9/",))
    )
    with pytest.raises(TimestampError):  # to be tried again
        archive.archive_issue(later, issue_id=issue.id, number=3, installation=unreachable)


@pytest.fixture(scope="module")
def sealed(authorities, tmp_path_factory):
    """Return a small letter and its sealer, whose certificate status can be queried."""
    folder = tmp_path_factory.mktemp("seal")
    sealer = load_sealer(authorities.p12(folder / "seal.p12", "open"), "open")
    stamp = TimestampAuthority(authorities.url + "tsa")
    return seal_pdf(
        render_stub_pdf(*make_example_projection()), sealer, reason="x", at=AT, authority=stamp
    ), sealer


@pytest.mark.variation
def test_archival_copy_validates_in_pyhanko_without_network_access(sealed, authorities):
    """The authorities' responses are in the file, and adding them does not count as changing the letter."""
    archival = create_archival_pdf(sealed[0], authority=TimestampAuthority(authorities.url + "tsa"))
    assert archival.revocation
    reader, request_count = PdfFileReader(io.BytesIO(archival.data)), len(authorities.requests)
    context = DocumentSecurityStore.read_dss(reader).as_validation_context(
        {
            "trust_roots": [asn1_x509.Certificate.load(authorities.root.public_bytes(Encoding.DER))],
            "allow_fetching": False,
            "revocation_mode": "require",
        }
    )
    seal = validate_pdf_signature(reader.embedded_signatures[0], context)
    assert (seal.bottom_line, seal.docmdp_ok) == (True, True), seal.pretty_print_details()
    stamp = validate_pdf_timestamp(reader.embedded_timestamp_signatures[0], context)
    assert (stamp.valid, stamp.intact, stamp.trusted) == (True, True, True)
    assert len(authorities.requests) == request_count


def test_archival_copy_of_a_letter_with_a_revoked_seal_is_rejected(sealed, authorities, monkeypatch):
    data, sealer = sealed
    serial = x509.load_der_x509_certificate(sealer.certificate_der).serial_number
    monkeypatch.setattr(authorities, "revoked", {serial})
    with pytest.raises(CertificateStatusError, match="revoked"):
        create_archival_pdf(data, authority=TimestampAuthority(authorities.url + "tsa"))


def test_archival_copy_of_a_self_made_seal_reports_no_revocation_status(authorities):
    archival = create_archival_pdf(
        make_sealed_letter()[0], authority=TimestampAuthority(authorities.url + "tsa")
    )
    assert not archival.revocation
    view = CopyView(
        number=1,
        file_digest="",
        size=0,
        stamped_at=archival.stamped_at,
        revocation=archival.revocation,
        within=0,
    )
    assert "does not include the revocation status" in str(view.description)


@pytest.mark.integration
def test_letter_page_and_bundle_offer_the_archival_copy(site):
    scenario, installation = site.scenario, site.app.extensions["rensho-installation"]
    scenario.open("2/3", deadline=scenario.staff.at + timedelta(days=20))
    scenario.carry(0, 1)
    scenario.countersign()
    issue = scenario.reserve(installation)
    issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
    page = f"/issues/{issue.id}"
    assert "Archival copy" not in site.get(scenario.staff, page)
    site.get(scenario.staff, f"{page}/public/archival.pdf", 404)
    copies = []
    for source in db.fetch(archive._list_editions_to_archive, issue.id, 1):
        archival = ArchivalPdf(
            installation.files.get(source.file_digest) + b"%",
            scenario.staff.at,
            scenario.staff.at + timedelta(days=900),
            False,
        )
        copies.append((source, archival, installation.files.put(archival.data)))
    db.run(archive._register_copies, scenario.staff, issue_id=issue.id, number=1, copies=copies)
    db.run(log.sign_checkpoint, scenario.staff, key=installation.log_key)
    html = site.get(scenario.staff, page)
    assert html.count("Archival copy (PDF)") == 1  # The editions are the same.
    client = site.client(scenario.staff)
    assert client.get(f"{page}/public/archival.pdf").data in {archival.data for _, archival, _ in copies}
    assert client.get(f"{page}/public/archival.proof").text.startswith("c2sp.org/tlog-proof@v1")
    paths = db.read(tasks.collect_bundle_files, scenario.staff, issue_id=issue.id, installation=installation)[
        2
    ]
    assert {"public/letter.public.archival.pdf", "checking/letter.archival.tlog-proof"} <= set(paths)
