"""A fake certificate authority, OCSP responder, CRL and timestamp authorities on the loopback address.

The working timestamp authority is at the path ``tsa``. Faulty ones are at the paths in `SLOW` and `INVALID`.
"""

import threading
from datetime import UTC, datetime, timedelta
from functools import lru_cache
from http.server import ThreadingHTTPServer

from asn1crypto import keys as asn1_keys
from asn1crypto import tsp
from asn1crypto import x509 as asn1_x509
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding, pkcs12
from cryptography.x509 import ocsp
from cryptography.x509.oid import AuthorityInformationAccessOID, ExtendedKeyUsageOID, NameOID
from pyhanko.sign.timestamps import DummyTimeStamper

from tests.support.loopback import QuietHandler

SLOW = ("silent", "dripping")
"""The first never responds, and the second sends one byte at a time."""
INVALID = ("page", "refusing", "other", "forged", "unfit")
"""Authorities that return invalid responses.

In order: an HTML page, a rejection, a timestamp for other data, one with a bad signature, and one whose
certificate is not for timestamping.
"""
YEARS = timedelta(days=3650)


def make_x509_name(common):
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, common)])


@lru_cache
def get_rsa_key(which):
    return rsa.generate_private_key(65537, 2048)


class FakeAuthorities:
    """A context manager that serves at ``url``. ``time`` overrides the time in timestamps (None: now)."""

    def __init__(self):
        self.time = None
        self.revoked = set()
        self.requests = []
        self.closing = threading.Event()
        self.root_key = ec.generate_private_key(ec.SECP256R1())
        self.root = self._certificate("Root for tests", self.root_key.public_key(), ca=True)

    def __enter__(self):
        outer = self

        class Answer(QuietHandler):
            def do_POST(self):
                outer._post(self, self.rfile.read(int(self.headers["Content-Length"])))

            def do_GET(self):
                outer.requests.append(self.path)
                send_http_response(self, "application/pkix-crl", outer.crl())

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Answer)
        self.server.handle_error = lambda *_: None  # Ignore clients that disconnect.
        self.server.daemon_threads = True
        self.url = f"http://127.0.0.1:{self.server.server_port}/"
        self.stamp = self.issue("Time for tests", get_rsa_key("tsa"), usage=ExtendedKeyUsageOID.TIME_STAMPING)
        self.unfit = self.issue(
            "Mail for tests", get_rsa_key("tsa"), usage=ExtendedKeyUsageOID.EMAIL_PROTECTION
        )
        threading.Thread(target=self.server.serve_forever, args=(0.01,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.closing.set()
        self.server.shutdown()
        self.server.server_close()

    # --- Certificates ---

    def issue(self, common, key, *, usage=None, ends=None):
        """Issue a certificate that names this server's CRL and OCSP URLs."""
        extensions = [
            x509.CRLDistributionPoints(
                [x509.DistributionPoint([x509.UniformResourceIdentifier(self.url + "crl")], None, None, None)]
            ),
            x509.AuthorityInformationAccess(
                [
                    x509.AccessDescription(
                        AuthorityInformationAccessOID.OCSP, x509.UniformResourceIdentifier(self.url + "ocsp")
                    )
                ]
            ),
        ]
        if usage:
            extensions.append(x509.ExtendedKeyUsage([usage]))
        return self._certificate(common, key.public_key(), *extensions, expires=ends)

    def _certificate(self, common_name, public_key, *extensions, ca=False, expires=None):
        now = datetime.now(UTC)
        usage = dict.fromkeys(
            ("key_encipherment", "data_encipherment", "key_agreement", "encipher_only", "decipher_only"),
            False,
        )
        usage |= {
            "digital_signature": not ca,
            "content_commitment": not ca,
            "key_cert_sign": ca,
            "crl_sign": ca,
        }
        builder = (
            x509.CertificateBuilder()
            .subject_name(make_x509_name(common_name))
            .issuer_name(make_x509_name("Root for tests"))
            .public_key(public_key)
            .serial_number(x509.random_serial_number())
            .not_valid_before(now - YEARS)
            .not_valid_after(expires or now + YEARS)
            .add_extension(x509.BasicConstraints(ca, None), critical=True)
            .add_extension(x509.KeyUsage(**usage), critical=True)
            .add_extension(x509.SubjectKeyIdentifier.from_public_key(public_key), critical=False)
            .add_extension(
                x509.AuthorityKeyIdentifier.from_issuer_public_key(self.root_key.public_key()), critical=False
            )
        )
        for extension in extensions:
            builder = builder.add_extension(extension, critical=isinstance(extension, x509.ExtendedKeyUsage))
        return builder.sign(self.root_key, hashes.SHA256())

    def p12(self, path, passphrase, *, ends=None):
        """Write a PKCS#12 file with a seal key, its certificate and the root."""
        key = get_rsa_key("seal")
        certificate = self.issue("Seal of the Fictional Creators Association", key, ends=ends)
        protection = serialization.BestAvailableEncryption(passphrase.encode())
        path.write_bytes(
            pkcs12.serialize_key_and_certificates(b"seal", key, certificate, [self.root], protection)
        )
        return path

    def pem(self):
        return self.root.public_bytes(Encoding.PEM).decode()

    # --- Responses ---

    def crl(self):
        now = datetime.now(UTC)
        builder = (
            x509.CertificateRevocationListBuilder()
            .issuer_name(make_x509_name("Root for tests"))
            .last_update(now - timedelta(hours=1))
            .next_update(now + timedelta(days=7))
            .add_extension(x509.CRLNumber(1), critical=False)
            .add_extension(
                x509.AuthorityKeyIdentifier.from_issuer_public_key(self.root_key.public_key()), critical=False
            )
        )
        for serial in self.revoked:
            revoked = (
                x509.RevokedCertificateBuilder()
                .serial_number(serial)
                .revocation_date(now - timedelta(hours=2))
                .build()
            )
            builder = builder.add_revoked_certificate(revoked)
        return builder.sign(self.root_key, hashes.SHA256()).public_bytes(Encoding.DER)

    def _post(self, request, body):
        path = request.path.strip("/")
        self.requests.append(request.path)
        if path == "ocsp":
            return send_http_response(request, "application/ocsp-response", self._ocsp(body))
        if path == "silent" and self.closing.wait(30):
            return None
        response = self._stamped(path, body)
        if path == "dripping":
            request.send_response(200)
            request.end_headers()
            for byte in response:
                if self.closing.wait(0.05):
                    return None
                request.wfile.write(bytes([byte]))
            return None
        return send_http_response(
            request, "text/html" if path == "page" else "application/timestamp-reply", response
        )

    def _ocsp(self, body):
        request, now = ocsp.load_der_ocsp_request(body), datetime.now(UTC)
        is_revoked = request.serial_number in self.revoked
        builder = (
            ocsp.OCSPResponseBuilder()
            .add_response_by_hash(
                issuer_name_hash=request.issuer_name_hash,
                issuer_key_hash=request.issuer_key_hash,
                serial_number=request.serial_number,
                algorithm=request.hash_algorithm,
                cert_status=ocsp.OCSPCertStatus.REVOKED if is_revoked else ocsp.OCSPCertStatus.GOOD,
                this_update=now - timedelta(minutes=1),
                next_update=now + timedelta(days=1),
                revocation_time=now - timedelta(hours=2) if is_revoked else None,
                revocation_reason=None,
            )
            .responder_id(ocsp.OCSPResponderEncoding.HASH, self.root)
        )
        for extension in request.extensions:  # Echo the nonce.
            builder = builder.add_extension(extension.value, critical=False)
        return builder.sign(self.root_key, hashes.SHA256()).public_bytes(Encoding.DER)

    def _stamped(self, path, body):
        if path == "page":
            return b"<h1>Welcome</h1>"
        if path == "refusing":
            return bytes.fromhex("30053003020102")  # A response with only the status "rejection".
        request = tsp.TimeStampReq.load(body)
        if path == "other":
            request["message_imprint"]["hashed_message"] = bytes(32)
            request = tsp.TimeStampReq.load(request.dump(force=True))
        certificate = self.unfit if path == "unfit" else self.stamp
        key = get_rsa_key("forger" if path == "forged" else "tsa")
        der = key.private_bytes(Encoding.DER, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
        stamper = DummyTimeStamper(
            asn1_x509.Certificate.load(certificate.public_bytes(Encoding.DER)),
            asn1_keys.PrivateKeyInfo.load(der),
            certs_to_embed=[asn1_x509.Certificate.load(self.root.public_bytes(Encoding.DER))],
            fixed_dt=self.time or datetime.now(UTC).replace(microsecond=0),
        )
        return stamper.request_tsa_response(request).dump()


def send_http_response(request, kind, body):
    request.send_response(200)
    request.send_header("Content-Type", kind)
    request.send_header("Content-Length", str(len(body)))
    request.end_headers()
    request.wfile.write(body)
