"""A two-tier certificate authority on the loopback address that publishes its certificates and CRLs."""

import threading
from datetime import UTC, datetime, timedelta
from http.server import ThreadingHTTPServer

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, pkcs12

from portal.letters.seal.chain import OPERATOR_POLICY
from portal.letters.seal.signer import load_sealer_from_bytes
from tests.letters.authorities import YEARS, make_x509_name, send_http_response
from tests.support.loopback import QuietHandler


def to_der(certificate):
    return certificate.public_bytes(Encoding.DER)


class TwoTierCa:
    """A context manager. ``down`` holds the path suffixes that fail, and ``revoked`` serial numbers."""

    def __enter__(self):
        self.down, self.revoked, self.requests, self.certificates = set(), set(), [], {}
        self.keys = {name: ec.generate_private_key(ec.SECP256R1()) for name in ("root", "issuing", "seal")}
        outer = self

        class Handler(QuietHandler):
            def do_GET(self):
                outer.requests.append(self.path)
                if self.path.endswith(tuple(outer.down)):
                    return self.send_error(503)
                name, kind = self.path[1:].split(".")
                body = outer._build_crl(name) if kind == "crl" else outer.certificates[name]
                return send_http_response(self, "application/octet-stream", to_der(body))

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=self.server.serve_forever, args=(0.01,), daemon=True).start()
        self.root = self.certificates["root"] = self.issue("root", "root", is_ca=True)
        self.issuing = self.certificates["issuing"] = self.issue("issuing", "root", is_ca=True)
        self.seal = self.issue("seal", "issuing")
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def issue(self, name, issuer, *, is_ca=False, start=None, key=None, can_sign=True, serial_number=None):
        now, signs = datetime.now(UTC), can_sign and not is_ca
        usage = x509.KeyUsage(signs, signs, not can_sign, False, False, is_ca, is_ca, False, False)
        builder = (
            x509.CertificateBuilder(
                make_x509_name(issuer),
                make_x509_name(name),
                (key or self.keys[name]).public_key(),
                serial_number or x509.random_serial_number(),
                start or now - YEARS,
                now + YEARS,
            )
            .add_extension(x509.BasicConstraints(is_ca, None), critical=True)
            .add_extension(usage, critical=True)
        )
        if name != issuer:
            base = f"http://127.0.0.1:{self.server.server_port}/{issuer}"
            crl, crt = (x509.UniformResourceIdentifier(base + suffix) for suffix in (".crl", ".crt"))
            access = x509.AccessDescription(x509.AuthorityInformationAccessOID.CA_ISSUERS, crt)
            points = x509.CRLDistributionPoints([x509.DistributionPoint([crl], None, None, None)])
            builder = builder.add_extension(points, critical=False)
            builder = builder.add_extension(x509.AuthorityInformationAccess([access]), critical=False)
        return builder.sign(self.keys[issuer], hashes.SHA256())

    def build_p12(self, *chain, certificate=None, key=None):
        """Return a PKCS#12 file without a passphrase."""
        return pkcs12.serialize_key_and_certificates(
            b"seal", key or self.keys["seal"], certificate or self.seal, chain or None, NoEncryption()
        )

    def load(self, *chain, **options):
        return load_sealer_from_bytes(self.build_p12(*chain, **options), "", egress_policy=OPERATOR_POLICY)

    def _build_crl(self, name):
        then = datetime.now(UTC) - timedelta(hours=1)
        entries = [x509.RevokedCertificateBuilder(serial, then).build() for serial in self.revoked]
        builder = x509.CertificateRevocationListBuilder(
            make_x509_name(name), then, then + timedelta(days=7), [], entries
        )
        return builder.sign(self.keys[name], hashes.SHA256())
