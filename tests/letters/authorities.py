"""A fake certificate authority, OCSP responder, CRL and timestamp authorities on the loopback address.

The working timestamp authority is at the path ``tsa``. Faulty ones are at the paths in `SLOW` and `INVALID`.
"""

import threading
from datetime import UTC, datetime, timedelta
from functools import lru_cache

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

from tests.support.loopback import MockServer

SLOW = ("silent", "dripping")
"""The first never responds, and the second sends one byte at a time."""
INVALID = ("page", "refusing", "other", "forged", "unfit")
"""Authorities that return invalid responses.

In order: an HTML page, a rejection, a timestamp for other data, one with a bad signature, and one whose
certificate is not for timestamping.
"""
YEARS = timedelta(days=3650)
_CRITICAL = (x509.BasicConstraints, x509.KeyUsage, x509.ExtendedKeyUsage)


def make_x509_name(common):
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, common)])


@lru_cache
def get_rsa_key(which):
    return rsa.generate_private_key(65537, 2048)


def build_certificate(
    name,
    public_key,
    issuer,
    issuer_key,
    *extensions,
    is_ca=False,
    can_sign=True,
    start=None,
    end=None,
    serial=None,
):
    """Return a certificate that is valid for years, unless *start* or *end* is given."""
    now, signs = datetime.now(UTC), can_sign and not is_ca
    names, validity = map(make_x509_name, (issuer, name)), (start or now - YEARS, end or now + YEARS)
    usage = x509.KeyUsage(signs, signs, not can_sign, False, False, is_ca, is_ca, False, False)
    builder = x509.CertificateBuilder(*names, public_key, serial or x509.random_serial_number(), *validity)
    for extension in (x509.BasicConstraints(is_ca, None), usage, *extensions):
        builder = builder.add_extension(extension, critical=isinstance(extension, _CRITICAL))
    return builder.sign(issuer_key, hashes.SHA256())


def list_locations(crl_url, access_method, access_url):
    """Return the extensions that name a certificate's CRL, and its OCSP responder or issuer."""
    crl, access = map(x509.UniformResourceIdentifier, (crl_url, access_url))
    return [
        x509.CRLDistributionPoints([x509.DistributionPoint([crl], None, None, None)]),
        x509.AuthorityInformationAccess([x509.AccessDescription(access_method, access)]),
    ]


def build_crl(issuer, key, serial_numbers):
    """Return a current list that revokes these certificates."""
    now = datetime.now(UTC)
    entries = [
        x509.RevokedCertificateBuilder(serial, now - timedelta(hours=2)).build() for serial in serial_numbers
    ]
    builder = (
        x509.CertificateRevocationListBuilder(
            make_x509_name(issuer), now - timedelta(hours=1), now + timedelta(days=7), [], entries
        )
        .add_extension(x509.CRLNumber(1), critical=False)
        .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(key.public_key()), critical=False)
    )
    return builder.sign(key, hashes.SHA256())


class FakeAuthorities(MockServer):
    """A context manager that serves at ``url``. ``time`` overrides the time in timestamps (None: now)."""

    def __init__(self):
        self.time = None
        self.revoked = set()
        self.requests = []
        self.closing = threading.Event()
        self.root_key = ec.generate_private_key(ec.SECP256R1())
        self.root = self._certificate("Root for tests", self.root_key.public_key(), is_ca=True)

    def __enter__(self):
        super().__enter__()
        self.server.handle_error = lambda *_: None  # Ignore clients that disconnect.
        self.stamp = self.issue("Time for tests", get_rsa_key("tsa"), usage=ExtendedKeyUsageOID.TIME_STAMPING)
        self.unfit = self.issue(
            "Mail for tests", get_rsa_key("tsa"), usage=ExtendedKeyUsageOID.EMAIL_PROTECTION
        )
        return self

    def __exit__(self, *details):
        self.closing.set()
        super().__exit__(*details)

    # --- Certificates ---

    def issue(self, common, key, *, usage=None, ends=None):
        """Issue a certificate that names this server's CRL and OCSP URLs."""
        extensions = list_locations(self.url + "crl", AuthorityInformationAccessOID.OCSP, self.url + "ocsp")
        if usage:
            extensions.append(x509.ExtendedKeyUsage([usage]))
        return self._certificate(common, key.public_key(), *extensions, end=ends)

    def _certificate(self, name, public_key, *extensions, **options):
        identifiers = (
            x509.SubjectKeyIdentifier.from_public_key(public_key),
            x509.AuthorityKeyIdentifier.from_issuer_public_key(self.root_key.public_key()),
        )
        return build_certificate(
            name, public_key, "Root for tests", self.root_key, *identifiers, *extensions, **options
        )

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
        return build_crl("Root for tests", self.root_key, self.revoked).public_bytes(Encoding.DER)

    def _get(self, request):
        self.requests.append(request.path)
        send_http_response(request, "application/pkix-crl", self.crl())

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
