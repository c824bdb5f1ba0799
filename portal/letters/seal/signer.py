"""Seal a PDF with a PAdES certification signature that forbids later changes.

The seal is an incremental update. The sealed file starts with the exact input bytes and the update holds only
the signature and its validation data (no new metadata), so a verifier can separate the letter from its seal.
A timestamp authority (`portal.letters.seal.timestamps`) is optional. The signature field is
invisible, because a visible widget would break a tagged PDF/UA file. The key is in a PKCS#12 file or a
PKCS#11 token (`portal.letters.seal.pkcs11_signer`).

Validation data goes into a document security store before signing, which costs an extra time-stamp request
(docs/decisions.md#embed-validation-data-before-sealing). The signature and ``seal.pem`` hold only the
operator's certificates, so that they do not depend on a download. Data that is unavailable waits for the
archival copy.
"""

import hashlib
import io
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from functools import cached_property, partial
from pathlib import Path
from typing import Any, Final

from asn1crypto import keys as asn1_keys
from asn1crypto import x509 as asn1_x509
from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import pkcs12
from cryptography.x509.oid import CertificatePoliciesOID, NameOID

from portal.core.files import write_file_atomically
from portal.core.i18n.dates import lazy_date
from portal.core.i18n.messages import LazyMessage, msg
from portal.letters.seal import asn1_preload
from portal.letters.seal.chain import OPERATOR_POLICY, UPLOAD_POLICY
from portal.letters.seal.revocation import CertificateStatus, embed_statuses
from portal.lib.http_client import EgressPolicy
lazy from portal.letters.seal import signing_library as library
lazy from portal.letters.seal import timestamps
lazy from portal.letters.seal.signing_library import PreloadedKeySigner, SimpleCertificateStore
lazy from portal.letters.seal.timestamps import TimestampAuthority

asn1_preload.preload_asn1_tables()

FIELD: Final = "Seal"
SELF_MADE: Final = "SELF-MADE SEAL / NOT A QUALIFIED CERTIFICATE"
"""The common name of the seals that releases up to 0.5 created, which have no other mark."""
_SELF_MADE_POLICY: Final = x509.CertificatePolicies(
    [
        x509.PolicyInformation(
            CertificatePoliciesOID.ANY_POLICY,
            [x509.UserNotice(None, "Self-signed by the association, not issued by a certificate authority.")],
        )
    ]
)
"""The extension that marks a self-made certificate. Existing seals depend on its exact wording."""
_MAX_NAME_LENGTH: Final = 64
"""RFC 5280 appendix A.1 counts characters, but ``cryptography`` counts the bytes of a common name."""
SELF_MADE_NOTICE: Final = msg(
    "The seal certificate is self-signed. Letters verify here, but PDF readers call the signer unknown."
)
REVOKED: Final = msg(
    "The seal certificate or one of its issuers has been revoked. Install a new certificate."
)


class SealKeyError(Exception):
    """The seal's key or certificate is missing or unusable. The message explains how to fix it."""

    def __init__(self, message: LazyMessage) -> None:
        super().__init__(str(message))
        self.message = message


def _skip_key_check() -> None:
    """Do nothing: a key held only in memory is always available."""


@dataclass(frozen=True, kw_only=True)
class Sealer:
    """A sealing key with its certificate and chain."""

    certificate_der: bytes
    chain_der: tuple[bytes, ...]
    """The CA certificates supplied with the key. Each seal and ``seal.pem`` contain exactly these."""
    signer: Any
    """pyHanko's signer, opaque to other code."""
    look: Callable[[], None] = _skip_key_check
    """Availability check. Raises `SealKeyError` if the key is no longer at its configured location."""
    issuers_der: tuple[bytes, ...] = ()
    """The completed chain. It goes into the validation data only, so ``seal.pem`` never depends on it."""
    egress_policy: EgressPolicy = OPERATOR_POLICY
    """Limits which of the URLs in the certificates may be fetched."""
    defect: LazyMessage | None = None
    """Why sealing is impossible, as found by `portal.letters.seal.trial`."""
    limitation: LazyMessage | None = None
    """What letters will lack, as found by `portal.letters.seal.trial`. It does not prevent sealing."""

    def __post_init__(self) -> None:
        """Parse the whole certificate now, because asn1crypto's lazy parsing is not thread-safe."""
        _ = self.signer.signing_cert.native

    @property
    def subject(self) -> str:
        """The certificate's subject (RFC 4514)."""
        return self._certificate.subject.rfc4514_string()

    @property
    def fingerprint(self) -> str:
        """The SHA-256 digest of the DER certificate, prefixed with ``sha256:``."""
        return "sha256:" + hashlib.sha256(self.certificate_der).hexdigest()

    @property
    def is_self_made(self) -> bool:
        """Whether the portal created the certificate itself."""
        return _SELF_MADE_POLICY.public_bytes() in self.certificate_der or f"CN={SELF_MADE}," in self.subject

    @property
    def not_before(self) -> datetime:
        """The time (UTC) from which the certificate is valid."""
        return self._certificate.not_valid_before_utc

    @property
    def not_after(self) -> datetime:
        """The certificate's expiry time (UTC)."""
        return self._certificate.not_valid_after_utc

    @property
    def known_issuers(self) -> tuple[bytes, ...]:
        """All certificates from which the chain can be built."""
        return (*self.issuers_der, *self.chain_der)

    def problem(self, at: datetime) -> LazyMessage | None:
        """Return the reason why the seal cannot be used at *at* (timezone-aware), or None if it can."""
        if at > self.not_after:
            return msg(
                "The seal certificate expired on %(day)s. The portal operator must install a new one.",
                day=lazy_date(self.not_after.date()),
            )
        if at < (start := self.not_before) and not self.is_self_made:
            return msg("The seal certificate is not valid until %(day)s.", day=lazy_date(start.date()))
        try:
            self.look()
        except SealKeyError as error:
            return error.message
        return self.defect

    def pem(self) -> str:
        """Return the published PEM text: the seal's certificate, then its chain."""
        return _to_pem((self.certificate_der, *self.chain_der))

    def issuers_pem(self) -> str:
        """Return the completed chain, to be stored and passed to `load_sealer_from_bytes` as *issuers*."""
        return _to_pem(self.issuers_der)

    @property
    def _certificate(self) -> x509.Certificate:
        return x509.load_der_x509_certificate(self.certificate_der)


# --- Keys ---


def make_self_made_ca(folder: Path, association_name: str, *, passphrase: str, at: datetime) -> Path:
    """Create ``seal.p12`` and ``seal.pem`` in *folder* unless the former exists, and return its path."""
    p12 = folder / "seal.p12"
    if p12.exists():
        return p12
    folder.mkdir(parents=True, exist_ok=True, mode=0o700)
    encrypted, certificates = generate_seal(association_name, passphrase=passphrase, at=at)
    write_file_atomically(p12, encrypted, 0o600, replace=False)
    if p12.read_bytes() == encrypted:  # Otherwise another process created it first during startup.
        (folder / "seal.pem").write_bytes(certificates.encode())
    return p12


def generate_seal(association_name: str, *, passphrase: str, at: datetime) -> tuple[bytes, str]:
    """Return a new self-signed seal, valid for ten years, as PKCS#12 data and its certificates (PEM).

    The root's private key is discarded, so no second certificate can be issued under it. The seal uses
    RSA 3072, which every PDF reader supports.
    """
    root_key, seal_key = ec.generate_private_key(ec.SECP384R1()), rsa.generate_private_key(65537, 3072)
    root_name = _build_subject(association_name, association_name, "Self-signed root")
    root = _build_certificate(root_name, root_key.public_key(), root_name, root_key, at, is_ca=True)
    seal_name = _build_subject(association_name, association_name, "Self-signed seal")
    seal = _build_certificate(
        seal_name, seal_key.public_key(), root_name, root_key, at, is_ca=False, policy=_SELF_MADE_POLICY
    )
    encrypted = pkcs12.serialize_key_and_certificates(
        b"seal", seal_key, seal, [root], serialization.BestAvailableEncryption(passphrase.encode())
    )
    return encrypted, _to_pem((_to_der(seal), _to_der(root)))


def change_passphrase(p12: Path, old: str, new: str) -> None:
    """Re-encrypt a self-made key file with *new*. Do nothing if *old* does not open it."""
    try:
        bundle = pkcs12.load_pkcs12(p12.read_bytes(), old.encode())
    except ValueError:
        return
    assert isinstance(bundle.key, rsa.RSAPrivateKey)  # As created by `make_self_made_ca`.
    assert bundle.cert is not None
    encrypted = pkcs12.serialize_key_and_certificates(
        b"seal",
        bundle.key,
        bundle.cert.certificate,
        [extra.certificate for extra in bundle.additional_certs],
        serialization.BestAvailableEncryption(new.encode()),
    )
    write_file_atomically(p12, encrypted, 0o600, replace=True)


def load_sealer(p12: Path, passphrase: str) -> Sealer:
    """Load a sealer from a PKCS#12 file. Raise `SealKeyError` on failure."""
    _require_key_file(p12)
    try:
        bundle = pkcs12.load_pkcs12(p12.read_bytes(), passphrase.encode())
    except OSError as error:
        raise SealKeyError(msg("Cannot read the seal file %(path)s.", path=p12)) from error
    except (ValueError, UnsupportedAlgorithm) as error:
        raise SealKeyError(
            msg(
                "Cannot open the seal file %(path)s. Check that it is a PKCS#12 file and that "
                "RENSHO_SEAL_PASSPHRASE is correct.",
                path=p12,
            )
        ) from error
    if bundle.cert is None or bundle.key is None:
        raise SealKeyError(msg("The seal file %(path)s must contain a key and its certificate.", path=p12))
    return replace(_build_sealer(bundle), look=partial(_require_key_file, p12))


def load_sealer_from_bytes(
    data: bytes, passphrase: str, *, issuers: str = "", egress_policy: EgressPolicy = UPLOAD_POLICY
) -> Sealer:
    """Load a sealer from PKCS#12 data, without using the network. Raise `SealKeyError` on failure.

    *issuers* is the stored result of `Sealer.issuers_pem`. Check a new upload with
    `portal.letters.seal.trial.check_sealer`.
    """
    try:
        bundle = pkcs12.load_pkcs12(data, passphrase.encode())
    except (ValueError, UnsupportedAlgorithm) as error:
        raise SealKeyError(
            msg("Cannot open the file. Check that it is a PKCS#12 file and that the passphrase is correct.")
        ) from error
    if bundle.cert is None or bundle.key is None:
        raise SealKeyError(msg("The file must contain a private key and its certificate."))
    sealer = _build_sealer(bundle)
    stored = tuple(map(_to_der, x509.load_pem_x509_certificates(issuers.encode()))) if issuers else ()
    return replace(sealer, issuers_der=stored or sealer.issuers_der, egress_policy=egress_policy)


def _build_sealer(bundle: pkcs12.PKCS12KeyAndCertificates) -> Sealer:
    assert bundle.cert is not None  # Checked by the callers.
    if not isinstance(bundle.key, rsa.RSAPrivateKey | ec.EllipticCurvePrivateKey):
        raise SealKeyError(msg("The seal key must be an RSA or ECDSA key."))
    certificate = _to_der(bundle.cert.certificate)
    # ``openssl pkcs12 -export -certfile fullchain.pem`` includes the seal's certificate a second time.
    extras = dict.fromkeys(_to_der(extra.certificate) for extra in bundle.additional_certs)
    others = tuple(der for der in extras if der != certificate)
    # Verification identifies the seal's certificate as the only one that is not a CA's.
    chain = tuple(der for der in others if asn1_x509.Certificate.load(der).ca)
    return Sealer(
        certificate_der=certificate,
        chain_der=chain,
        signer=_DeferredSigner(lambda: bundle.key, certificate, chain),
        issuers_der=others,
    )


def build_deferred_sealer(data: bytes, passphrase: str, certificates: str) -> Sealer:
    """Return a sealer for a result of `generate_seal`. It opens the key only when it first seals.

    Validating an RSA key is slow, and most processes need only the certificates.
    """
    certificate, root = map(_to_der, x509.load_pem_x509_certificates(certificates.encode()))

    def open_key() -> Any:
        bundle = pkcs12.load_pkcs12(data, passphrase.encode())
        if bundle.cert is None or _to_der(bundle.cert.certificate) != certificate:
            raise SealKeyError(msg("The saved seal certificate cannot be read."))
        return bundle.key

    return Sealer(
        certificate_der=certificate,
        chain_der=(root,),
        signer=_DeferredSigner(open_key, certificate, (root,)),
        issuers_der=(root,),
    )


class _DeferredSigner:
    """Stands in for pyHanko's signer, which is built on first use because its package is large."""

    def __init__(self, get_key: Callable[[], Any], certificate: bytes, chain: Sequence[bytes]) -> None:
        self._get_key, self._chain = get_key, chain
        self.signing_cert = asn1_x509.Certificate.load(certificate)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        return getattr(self._signer, name)

    @cached_property
    def _signer(self) -> Any:
        """Build the signer from the loaded key, to avoid decrypting the PKCS#12 file a second time."""
        key = self._get_key()
        key_der = key.private_bytes(
            serialization.Encoding.DER, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        )
        store: Any = SimpleCertificateStore()  # type: ignore[no-untyped-call]  # partly untyped
        store.register_multiple(asn1_x509.Certificate.load(der) for der in self._chain)
        signer = PreloadedKeySigner(
            signing_cert=self.signing_cert,
            signing_key=asn1_keys.PrivateKeyInfo.load(key_der),
            cert_registry=store,
        )
        signer.key = key
        return signer


def _require_key_file(p12: Path) -> None:
    if not p12.is_file():
        raise SealKeyError(msg("Seal file %(path)s not found.", path=p12))


def _to_pem(certificates: Sequence[bytes]) -> str:
    return "".join(
        x509.load_der_x509_certificate(der).public_bytes(serialization.Encoding.PEM).decode()
        for der in certificates
    )


def _to_der(certificate: x509.Certificate) -> bytes:
    return certificate.public_bytes(serialization.Encoding.DER)


def _build_subject(organization: str, common_name: str, *units: str) -> x509.Name:
    common_name = common_name.encode()[:_MAX_NAME_LENGTH].decode(errors="ignore")
    return x509.Name(
        [
            x509.NameAttribute(NameOID.ORGANIZATION_NAME, organization[:_MAX_NAME_LENGTH]),
            *(x509.NameAttribute(NameOID.ORGANIZATIONAL_UNIT_NAME, unit) for unit in units),
            x509.NameAttribute(NameOID.COMMON_NAME, common_name),
        ]
    )


def _build_certificate(
    subject: x509.Name,
    public_key: rsa.RSAPublicKey | ec.EllipticCurvePublicKey,
    issuer: x509.Name,
    issuer_key: ec.EllipticCurvePrivateKey,
    at: datetime,
    *,
    is_ca: bool,
    policy: x509.CertificatePolicies | None = None,
) -> x509.Certificate:
    usage = x509.KeyUsage(
        digital_signature=not is_ca,
        content_commitment=not is_ca,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        key_cert_sign=is_ca,
        crl_sign=is_ca,
        encipher_only=False,
        decipher_only=False,
    )
    builder = (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(issuer)
        .public_key(public_key)
        .serial_number(x509.random_serial_number())
        .not_valid_before(at - timedelta(days=1))
        .not_valid_after(at + timedelta(days=3650))
        .add_extension(x509.BasicConstraints(is_ca, None), critical=True)
        .add_extension(usage, critical=True)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(public_key), critical=False)
        .add_extension(
            x509.AuthorityKeyIdentifier.from_issuer_public_key(issuer_key.public_key()), critical=False
        )
    )
    if policy:
        builder = builder.add_extension(policy, critical=False)
    return builder.sign(issuer_key, hashes.SHA384())


# --- Sealing ---


def seal_pdf(
    pdf: bytes,
    sealer: Sealer,
    *,
    reason: str,
    at: datetime,
    authority: TimestampAuthority | None = None,
    statuses: Sequence[CertificateStatus] = (),
) -> bytes:
    """Return *pdf* with a certification signature (DocMDP "no changes") over the whole file appended.

    *at* (timezone-aware) is the claimed signing time. With an *authority*, the seal includes its timestamp;
    raise `portal.letters.seal.timestamps.TimestampError` if it does not provide one. *statuses* are embedded
    in the signed revision, for long-term validation.
    """
    metadata = library.PdfSignatureMetadata(
        field_name=FIELD,
        md_algorithm="sha256",
        subfilter=library.SigSeedSubFilter.PADES,
        certify=True,
        docmdp_permissions=library.MDPPerm.NO_CHANGES,
        reason=reason,
    )
    signer = library.FixedTimeSigner(
        metadata, sealer.signer, timestamper=authority, new_field_spec=library.SigFieldSpec(FIELD, box=None)
    )
    signer.at = at
    output = io.BytesIO()
    writer = library.MetadataPreservingWriter(io.BytesIO(pdf))
    embed_statuses(writer, statuses)
    signer.sign_pdf(
        writer, output=output, bytes_reserved=_get_stamped_seal_size(sealer) if authority else None
    )
    return output.getvalue()


def _get_stamped_seal_size(sealer: Sealer) -> int:
    """Return the hexadecimal digits to reserve for a seal. pyHanko's estimate would cost a timestamp."""
    # The PEM text is longer than the certificates, and 4 kB hold the signature and its attributes.
    return 2 * (len(sealer.pem()) + 4096 + timestamps.MAX_TOKEN_BYTES)
