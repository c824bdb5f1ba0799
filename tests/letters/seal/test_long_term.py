"""Validation data is in the sealed revision, is claimed only if it was fetched, and hides no forgery."""

import io
from dataclasses import make_dataclass, replace

import pytest
from asn1crypto import x509 as asn1_x509
from cryptography.hazmat.primitives import hashes
from cryptography.x509 import ocsp
from pyhanko.pdf_utils import generic
from pyhanko.pdf_utils.reader import PdfFileReader
from pyhanko.sign.validation import DocumentSecurityStore, validate_pdf_signature

from portal import db
from portal.core.actor import system_actor
from portal.letters import service
from portal.letters.dto import CopyView
from portal.letters.issuance import service as issuance
from portal.letters.seal import long_term, signer
from portal.letters.seal.long_term import (
    CertificateStatusError,
    collect_letter_statuses,
    contains_seal_status,
    create_archival_pdf,
)
from portal.letters.seal.revocation import CertificateStatus, embed_statuses
from portal.letters.seal.signer import SealKeyError, seal_pdf
from portal.letters.seal.timestamps import TimestampAuthority
from portal.letters.verification import service as verification
from portal.letters.verification.pdf_reader import SealedPdf
from portal.ops.monitoring import checks
from tests.letters.authorities import FakeAuthorities
from tests.letters.seal.pki import to_der
from tests.support.installations import open_test_installation
from tests.support.letters.finished_pdf import FIRST_PAGE, project, render
from tests.support.letters.seal_examples import AT, make_example_projection, render_stub_pdf


@pytest.fixture(scope="module")
def page():
    return render_stub_pdf(*make_example_projection())


@pytest.fixture(scope="module")
def timestamps():
    with FakeAuthorities() as authorities:
        yield authorities


@pytest.fixture
def authority(timestamps):
    return TimestampAuthority(timestamps.url + "tsa")


def seal(page, sealer, authority=None):
    statuses = collect_letter_statuses(sealer, authority)
    return seal_pdf(page, sealer, reason="x", at=AT, authority=authority, statuses=statuses)


def validate_offline(data, *roots):
    reader = PdfFileReader(io.BytesIO(data))
    options = {"allow_fetching": False, "revocation_mode": "require"}
    options["trust_roots"] = [asn1_x509.Certificate.load(to_der(root)) for root in roots]
    context = DocumentSecurityStore.read_dss(reader).as_validation_context(options)
    return validate_pdf_signature(reader.embedded_signatures[0], context)


@pytest.mark.integration
@pytest.mark.parametrize("supplied", [0, 1, 2])
def test_sealed_letter_and_archival_copy_validate_offline(ca, page, timestamps, authority, supplied):
    letter = seal(page, ca.load(*(ca.issuing, ca.root)[:supplied]), authority)
    assert SealedPdf(letter).differs_from(page) is None
    status = validate_offline(letter, ca.root, timestamps.root)
    assert status.bottom_line
    assert status.timestamp_validity.trusted
    assert (status.coverage.name, status.docmdp_ok) == ("ENTIRE_FILE", True)
    copy = create_archival_pdf(letter, authority=authority)
    assert copy.revocation
    assert SealedPdf(copy.data).check_trailing_data(len(letter)) is None
    assert validate_offline(copy.data, ca.root, timestamps.root).bottom_line


@pytest.mark.variation
def test_crl_outage_allows_sealing_without_revocation_data_but_not_archiving(ca, page, authority):
    ca.down = {".crl"}
    letter = seal(page, ca.load(), authority)
    assert not contains_seal_status(letter)
    with pytest.raises(CertificateStatusError):
        create_archival_pdf(letter, authority=authority)


@pytest.mark.parametrize("down", [(), ("root.crl",), ("root.crt",)])
def test_a_revoked_seal_is_detected_even_if_the_root_is_unavailable(ca, page, authority, down):
    letter = seal_pdf(page, ca.load(), reason="x", at=AT)
    ca.revoked, ca.down = {ca.seal.serial_number}, set(down)
    with pytest.raises(SealKeyError, match="revoked"):
        seal(page, ca.load())
    with pytest.raises(CertificateStatusError, match="revoked"):
        create_archival_pdf(letter, authority=authority)


def test_certificate_without_its_issuer_is_not_treated_as_a_root(ca, page, authority):
    ca.down = {".crt"}
    letter = seal(page, ca.load())
    with pytest.raises(CertificateStatusError, match="incomplete"):
        create_archival_pdf(letter, authority=authority)
    assert create_archival_pdf(
        letter, authority=authority, known=[to_der(ca.issuing), to_der(ca.root)]
    ).revocation


def test_archival_copy_can_be_renewed_after_the_seal_has_expired(ca, page, authority, monkeypatch):
    first = create_archival_pdf(seal(page, ca.load()), authority=authority)
    ca.down = {".crl"}  # A CA stops publishing the status of expired certificates.
    monkeypatch.setattr(long_term, "_has_expired", lambda _signed_data: True)
    assert create_archival_pdf(first.data, authority=authority).revocation


@pytest.mark.variation
def test_registered_revocation_claim_is_dropped_if_the_file_lacks_seal_status(ca, page, authority):
    """Earlier versions recorded revocation data for copies that hold only the timestamp authority's."""
    ca.down = {".crl"}
    copy = CopyView(number=1, file_digest="", size=0, stamped_at=AT, revocation=True, within=0)
    entry = make_dataclass("Entry", ["copy"])(copy)
    assert not verification._confirm_copy_status(entry, seal(page, ca.load(), authority)).copy.revocation
    ca.down = set()
    assert verification._confirm_copy_status(entry, seal(page, ca.load(), authority)).copy.revocation


@pytest.mark.parametrize(("issuer", "is_seal_status"), [("issuing", True), ("root", False)])
def test_ocsp_response_counts_only_if_it_names_the_seals_issuer(ca, page, issuer, is_seal_status):
    """Two authorities may use the same serial number."""
    namesake = ca.issue("seal", issuer, serial_number=ca.seal.serial_number)
    response = (
        ocsp.OCSPResponseBuilder()
        .add_response(
            namesake, ca.certificates[issuer], hashes.SHA256(), ocsp.OCSPCertStatus.GOOD, AT, None, None, None
        )
        .responder_id(ocsp.OCSPResponderEncoding.HASH, ca.certificates[issuer])
        .sign(ca.keys[issuer], hashes.SHA256())
    )
    status = CertificateStatus((to_der(namesake),), (to_der(response),))
    letter = seal_pdf(page, ca.load(), reason="x", at=AT, statuses=[status])
    assert contains_seal_status(letter) == is_seal_status


def _add_unlisted_stream(writer, _store):
    writer.add_object(generic.StreamObject(stream_data=b"BT ET"))


def _list_page_content(writer, store):
    store["/CRLs"].append(writer.add_object(generic.StreamObject(stream_data=b"BT ET")))


def _make_drawable(_writer, store):
    store["/Certs"][0]["/Subtype"] = generic.NameObject("/Form")


def _refer_from_elsewhere(writer, store):
    writer.add_object(generic.DictionaryObject({"/N": store["/Certs"].raw_get(0)}))


def _add_unknown_key(_writer, store):
    store["/Other"] = generic.ArrayObject()


@pytest.mark.parametrize(
    "forge",
    [_add_unlisted_stream, _list_page_content, _make_drawable, _refer_from_elsewhere, _add_unknown_key],
)
def test_content_hidden_in_the_document_security_store_is_detected(ca, page, monkeypatch, forge):
    def embed(writer, statuses):
        embed_statuses(writer, statuses)
        forge(writer, writer.root["/DSS"])

    monkeypatch.setattr(signer, "embed_statuses", embed)
    assert "Unexpected content" in str(SealedPdf(seal(page, ca.load())).differs_from(page))


@pytest.mark.integration
def test_a_letter_is_issued_only_while_its_seal_is_not_revoked(scenario, ca, tmp_path):
    installation = replace(open_test_installation(tmp_path / "data"), sealer=ca.load())
    scenario.open("2/3")
    scenario.carry(0, 1)
    scenario.countersign()
    issue = scenario.reserve(installation)
    ca.revoked = {ca.seal.serial_number}
    with pytest.raises(SealKeyError, match="revoked"):
        issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
    findings = checks.run_full_checks(installation, system_actor(scenario.staff.at))
    assert checks.Finding(checks.Level.error, signer.REVOKED) in findings

    ca.revoked = set()
    issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
    edition = db.read(service.get_issue, scenario.staff, issue.id).editions[0]
    path = tmp_path / "letter.pdf"
    path.write_bytes(installation.files.get(edition.file_digest))
    assert contains_seal_status(path.read_bytes())
    # Supplying the missing chain later does not invalidate the letter.
    completed = replace(installation, sealer=ca.load(ca.issuing, ca.root))
    assert verification.check_file(path, installation=completed).genuine


@pytest.mark.integration
def test_archival_copy_of_a_finished_pdf_rewrites_no_uploaded_page(ca, timestamps, authority):
    unsealed = render(*project())
    letter = seal(unsealed, ca.load(), authority)
    assert SealedPdf(letter).differs_from(unsealed, 1) is None
    copy = create_archival_pdf(letter, authority=authority).data
    assert SealedPdf(copy).check_trailing_data(len(letter)) is None
    assert validate_offline(copy, ca.root, timestamps.root).bottom_line
    assert copy.count(b"\n%d 0 obj" % FIRST_PAGE) == 1
