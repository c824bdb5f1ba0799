"""What sealing adds to a PDF, what it leaves unchanged, and how other software validates it."""

import re
import shutil
import subprocess
from datetime import UTC, datetime

import pytest
from cryptography import x509
from pyhanko.sign.signers import SimpleSigner

from portal.letters.seal.signer import SealKeyError, load_sealer, load_sealer_from_bytes, make_self_made_ca
from tests.support.letters.seal_examples import AT, get_test_sealer, make_sealed_letter, render_stub_pdf
from tests.support.ops.seals import PASSPHRASE, make_certificate_file


@pytest.mark.variation
def test_sealing_appends_one_update_and_leaves_the_letter_unchanged():
    data, projection, schedule, _ = make_sealed_letter()
    pdf = render_stub_pdf(projection, schedule)
    assert data.startswith(pdf)
    update = data[len(pdf) :]
    assert update.count(b"%%EOF") == 1
    assert b"/Producer" not in update
    assert b"/ModDate" not in update
    assert b"/Info 9 0 R" in update  # the same as before


def test_seal_is_one_invisible_pades_certification_with_time_and_reason():
    data, *_ = make_sealed_letter()
    assert b"/M (D\\07220261121030405Z)" in data
    assert b"/Reason (Issued)" in data
    assert b"/SubFilter /ETSI.CAdES.detached" in data
    assert re.search(rb"/TransformMethod /DocMDP.*?/P 1\b", data, re.DOTALL)
    assert re.search(rb"/Rect \[ 0 0 0 0 \]", data)  # invisible
    assert data.count(b"/ByteRange") == 1


def test_self_made_certificate_is_labelled_and_issued_by_its_own_root():
    sealer = get_test_sealer()
    assert sealer.is_self_made
    assert (
        sealer.subject
        == "CN=Fictional Creators Association,OU=Self-signed seal,O=Fictional Creators Association"
    )
    assert re.fullmatch(r"sha256:[0-9a-f]{64}", sealer.fingerprint)
    assert sealer.not_after > datetime(2036, 1, 1, tzinfo=UTC)
    leaf, root = x509.load_pem_x509_certificates(sealer.pem().encode())
    leaf.verify_directly_issued_by(root)
    assert not leaf.extensions.get_extension_for_class(x509.BasicConstraints).value.ca
    assert root.extensions.get_extension_for_class(x509.BasicConstraints).value.ca


@pytest.mark.variation
def test_seal_key_file_is_private_created_once_and_validated_on_load(tmp_path):
    path = make_self_made_ca(tmp_path / "keys", "架空協会" * 20, passphrase="open", at=AT)
    assert path.stat().st_mode & 0o777 == 0o600
    first = path.read_bytes()
    assert make_self_made_ca(tmp_path / "keys", "Another", passphrase="open", at=AT).read_bytes() == first
    assert load_sealer(path, "open").pem() == (tmp_path / "keys" / "seal.pem").read_text()
    with pytest.raises(SealKeyError):
        load_sealer(path, "wrong")
    path.write_bytes(b"nonsense")
    with pytest.raises(SealKeyError):
        load_sealer(path, "open")


@pytest.mark.integration
@pytest.mark.skipif(shutil.which("pdfsig") is None, reason="pdfsig is missing; apt install poppler-utils")
def test_pdfsig_reports_one_valid_signature_over_the_whole_document(tmp_path):
    data, *_ = make_sealed_letter()
    (tmp_path / "letter.pdf").write_bytes(data)
    result = subprocess.run(
        ["pdfsig", tmp_path / "letter.pdf"],
        capture_output=True,
        text=True,
        check=False,
        env={"HOME": str(tmp_path)},
    )
    assert "Signature is Valid" in result.stdout
    assert "Total document signed" in result.stdout
    assert "Signature #2" not in result.stdout


@pytest.mark.variation
def test_cached_seal_key_signs_like_pyhanko_without_being_reloaded(monkeypatch):
    signer = get_test_sealer().signer
    assert signer.sign_raw(b"letter", "sha384") == SimpleSigner.sign_raw(signer, b"letter", "sha384")
    expected = SimpleSigner.sign_raw(signer, b"letter", "sha256")
    monkeypatch.delattr(SimpleSigner, "sign_raw")
    assert signer.sign_raw(b"letter", "sha256") == expected


@pytest.mark.variation
def test_seal_of_an_earlier_release_is_still_self_made():
    data = make_certificate_file("SELF-MADE SEAL / NOT A QUALIFIED CERTIFICATE")
    assert load_sealer_from_bytes(data, PASSPHRASE).is_self_made
