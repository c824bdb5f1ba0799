"""A two-tier certificate authority on the loopback address that publishes its certificates and CRLs."""

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, pkcs12

from portal.letters.seal.chain import OPERATOR_POLICY
from portal.letters.seal.signer import load_sealer_from_bytes
from tests.letters.authorities import build_certificate, build_crl, list_locations, send_http_response
from tests.support.loopback import MockServer


def to_der(certificate):
    return certificate.public_bytes(Encoding.DER)


class TwoTierCa(MockServer):
    """A context manager. ``down`` holds the path suffixes that fail, and ``revoked`` serial numbers."""

    def __enter__(self):
        self.down, self.revoked, self.requests, self.certificates = set(), set(), [], {}
        self.keys = {name: ec.generate_private_key(ec.SECP256R1()) for name in ("root", "issuing", "seal")}
        super().__enter__()
        self.root = self.certificates["root"] = self.issue("root", "root", is_ca=True)
        self.issuing = self.certificates["issuing"] = self.issue("issuing", "root", is_ca=True)
        self.seal = self.issue("seal", "issuing")
        return self

    def _get(self, request):
        self.requests.append(request.path)
        if request.path.endswith(tuple(self.down)):
            return request.send_error(503)
        name, kind = request.path[1:].split(".")
        body = build_crl(name, self.keys[name], self.revoked) if kind == "crl" else self.certificates[name]
        return send_http_response(request, "application/octet-stream", to_der(body))

    def issue(self, name, issuer, *, key=None, serial_number=None, **options):
        """Issue a certificate. *options* are those of `build_certificate`."""
        url, public_key = self.url + issuer, (key or self.keys[name]).public_key()
        method = x509.AuthorityInformationAccessOID.CA_ISSUERS
        locations = list_locations(f"{url}.crl", method, f"{url}.crt") if name != issuer else ()
        return build_certificate(
            name, public_key, issuer, self.keys[issuer], *locations, serial=serial_number, **options
        )

    def build_p12(self, *chain, certificate=None, key=None):
        """Return a PKCS#12 file without a passphrase."""
        return pkcs12.serialize_key_and_certificates(
            b"seal", key or self.keys["seal"], certificate or self.seal, chain or None, NoEncryption()
        )

    def load(self, *chain, **options):
        return load_sealer_from_bytes(self.build_p12(*chain, **options), "", egress_policy=OPERATOR_POLICY)
