"""A certificate is checked when it is loaded, and its chain is completed or rejected."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
from cryptography.hazmat.primitives.asymmetric import ec, ed25519

from portal.letters.preflight.service import check_seal
from portal.letters.seal import chain
from portal.letters.seal.signer import SealKeyError, load_sealer_from_bytes
from portal.letters.seal.trial import check_sealer
from portal.letters.verification.service import check_seal_health
from portal.letters.verification.signature import PinnedCertificate
from tests.letters.seal.pki import to_der
from tests.support.installations import open_test_installation

NOW = datetime.now(UTC)


@pytest.mark.variation
@pytest.mark.parametrize("supplied", [0, 1, 2])
def test_a_partial_chain_is_completed_and_can_be_stored(ca, supplied):
    certificates = (ca.issuing, ca.root)[:supplied]
    sealer = ca.load(*certificates)
    checked = check_sealer(sealer, NOW)
    assert checked.issuers_der == (to_der(ca.issuing), to_der(ca.root))
    assert checked.pem() == sealer.pem()  # Earlier letters still match the published file.
    stored = load_sealer_from_bytes(ca.build_p12(*certificates), "", issuers=checked.issuers_pem())
    assert stored.issuers_der == checked.issuers_der


def test_root_certificate_comes_from_system_trust_store_when_download_fails(ca, monkeypatch):
    ca.down = {".crt"}
    monkeypatch.setattr(chain, "_load_system_roots", lambda: (to_der(ca.root),))
    assert check_sealer(ca.load(ca.issuing), NOW).issuers_der[-1] == to_der(ca.root)


@pytest.mark.variation
def test_a_chain_that_cannot_be_completed_is_rejected(ca):
    ca.down = {"root.crt"}
    with pytest.raises(SealKeyError, match=r"chain is incomplete.*root"):
        check_sealer(ca.load(), NOW)


def test_a_download_that_did_not_sign_the_certificate_is_ignored(ca):
    other_key = ec.generate_private_key(ec.SECP256R1())
    ca.certificates["issuing"] = ca.issue("issuing", "root", is_ca=True, key=other_key)
    with pytest.raises(SealKeyError, match=r"chain is incomplete.*issuing"):
        check_sealer(ca.load(), NOW)


@pytest.mark.variation
def test_private_issuer_urls_in_an_uploaded_certificate_are_not_fetched(ca):
    with pytest.raises(SealKeyError, match="chain is incomplete"):
        check_sealer(load_sealer_from_bytes(ca.build_p12(ca.issuing), ""), NOW)
    check_sealer(load_sealer_from_bytes(ca.build_p12(ca.issuing, ca.root), ""), NOW)
    assert ca.requests == []


@pytest.mark.variation
def test_duplicate_certificates_are_dropped_from_the_chain(ca):
    sealer = check_sealer(ca.load(ca.seal, ca.issuing, ca.issuing, ca.root), NOW)
    assert sealer.pem().count("BEGIN") == 3
    assert PinnedCertificate.parse(sealer.pem() * 2) == PinnedCertificate.parse(sealer.pem())


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"start": NOW + timedelta(days=7)}, "not valid until"),
        ({"can_sign": False}, "not issued for digital signatures"),
        ({"is_ca": True}, "trial page could not be sealed"),
        ({"key": ed25519.Ed25519PrivateKey.generate()}, "RSA or ECDSA"),
    ],
)
def test_an_unusable_certificate_is_rejected(ca, options, message):
    certificate = ca.issue("seal", "issuing", **options)
    with pytest.raises(SealKeyError, match=message):
        check_sealer(ca.load(ca.issuing, ca.root, certificate=certificate, key=options.get("key")), NOW)


@pytest.mark.variation
def test_a_revoked_certificate_is_rejected(ca):
    ca.revoked = {ca.seal.serial_number}
    with pytest.raises(SealKeyError, match="revoked"):
        check_sealer(ca.load(), NOW)


def test_a_wrong_passphrase_is_not_quoted():
    with pytest.raises(SealKeyError, match="passphrase is correct") as error:
        load_sealer_from_bytes(b"not a key", "hunter2")
    assert "hunter2" not in str(error.value)


def test_a_portal_with_a_partial_chain_starts_and_reports_the_limitation(ca, tmp_path):
    ca.down = {".crt"}
    (tmp_path / "seal.p12").write_bytes(ca.build_p12())
    installation = open_test_installation(tmp_path / "data", seal_p12=tmp_path / "seal.p12")
    (finding,) = check_seal(installation, NOW, is_final=True)
    assert not finding.blocking
    assert (False, finding.message) in check_seal_health(installation, NOW)
    defective = replace(installation, sealer=replace(installation.sealer, defect=finding.message))
    assert next(check_seal(defective, NOW, is_final=True)).blocking
