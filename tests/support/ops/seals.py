"""Make and install a seal's certificate, as an administrator would have it."""

from datetime import UTC, datetime, timedelta

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import pkcs12

from portal import db
from portal.letters.seal.signer import _build_certificate, _build_subject
from portal.ops.settings import changes, seals
from tests.support.actors import system_now

SYSTEM = system_now()
PASSPHRASE = "passphrase-of-the-file"


def install_seal(installation, name: str):
    checked = seals.check_upload(make_certificate_file(name), PASSPHRASE, installation.settings, SYSTEM.at)
    db.run(changes.save_seal, SYSTEM, settings=installation.settings, seal=checked)
    return checked.sealer


def make_certificate_file(name: str = "Alliance Seal", *, days_left: int = 3_000) -> bytes:
    """Return a PKCS#12 file with a seal certificate from "Example Root CA"."""
    start = datetime.now(UTC) - timedelta(days=3_650 - days_left)
    root_key, key = ec.generate_private_key(ec.SECP256R1()), ec.generate_private_key(ec.SECP256R1())
    issuer = _build_subject("Example", "Example Root CA")
    root = _build_certificate(issuer, root_key.public_key(), issuer, root_key, start, is_ca=True)
    seal = _build_certificate(
        _build_subject("Alliance", name), key.public_key(), issuer, root_key, start, is_ca=False
    )
    encryption = serialization.BestAvailableEncryption(PASSPHRASE.encode())
    return pkcs12.serialize_key_and_certificates(b"seal", key, seal, [root], encryption)
