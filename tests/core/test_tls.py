"""Outgoing TLS accepts a private certificate authority, and still checks the chain and the name."""

import smtplib
import ssl
from contextlib import closing, nullcontext
from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from portal.core.tls import create_client_context
from tests.support.notifications.relay import Relay


@pytest.fixture
def relay(tmp_path):
    """A server for localhost. As with OpenSSL's defaults, its authority has no key usage extension."""
    now, pem = datetime.now(UTC), serialization.Encoding.PEM
    authority_key, key = (ec.generate_private_key(ec.SECP256R1()) for _ in range(2))

    def issue(subject, subject_key, extension):
        names = map(x509.Name.from_rfc4514_string, ("CN=Authority", subject))
        validity = now - timedelta(1), now + timedelta(1)
        builder = x509.CertificateBuilder(*names, subject_key.public_key(), 1, *validity)
        signed = builder.add_extension(extension, critical=False).sign(authority_key, hashes.SHA256())
        return signed.public_bytes(pem)

    authority = issue("CN=Authority", authority_key, x509.BasicConstraints(ca=True, path_length=None))
    certificate = issue("CN=localhost", key, x509.SubjectAlternativeName([x509.DNSName("localhost")]))
    private = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    (tmp_path / "authority.pem").write_bytes(authority)
    (tmp_path / "server.pem").write_bytes(certificate + private)
    server = Relay()
    server.offer_tls(tmp_path / "server.pem")
    yield server
    server.stop()


@pytest.mark.parametrize(
    ("host", "is_trusted", "error"),
    [("localhost", True, None), ("localhost", False, "issuer"), ("127.0.0.1", True, "mismatch")],
)
def test_private_authority_must_be_trusted_and_name_must_match(
    relay, tmp_path, monkeypatch, host, is_trusted, error
):
    if is_trusted:
        monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "authority.pem"))
    outcome = pytest.raises(ssl.SSLCertVerificationError, match=error) if error else nullcontext()
    with closing(smtplib.SMTP(host, relay.port, "localhost")) as client, outcome:
        assert client.starttls(context=create_client_context())[0] == 220
