"""Create archival copies for long-term validation: PAdES B-LTA (ETSI EN 319 142-1).

Certificates expire, and CAs then stop publishing their status. An archival copy therefore appends the current
revocation data (OCSP responses, CRLs) and a timestamp over the whole file. It starts with the unchanged bytes
of the letter. DocMDP "no changes" permits exactly these additions (ISO 32000-2 §12.8.2.2).
"""

from __future__ import annotations

import asyncio
import io
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from asn1crypto import x509
from pyhanko.pdf_utils.reader import PdfFileReader
from pyhanko.sign.signers import PdfTimeStamper
from pyhanko.sign.validation.dss import DocumentSecurityStore, collect_validation_info
from pyhanko.sign.validation.generic_cms import extract_tst_data_iter
from pyhanko_certvalidator import ValidationContext
from pyhanko_certvalidator.errors import PathError, ValidationError
from pyhanko_certvalidator.fetchers.aiohttp_fetchers import AIOHttpFetcherBackend

from portal.letters.seal.signer import MetadataPreservingWriter
from portal.letters.seal.timestamps import TimestampAuthority

FIELD: Final = "Archived"
FETCH_TIMEOUT_SECONDS: Final = 10
"""Timeout for each request about a certificate."""


class CertificateStatusError(Exception):
    """A certificate in the seal's chain is revoked, or its status cannot be confirmed."""


@dataclass(frozen=True)
class ArchivalPdf:
    """An archival copy, its timestamp's time, and the expiry of the timestamp's certificate (UTC).

    *revocation* is True if it includes the revocation status of the seal's certificate. A self-made
    certificate has none.
    """

    data: bytes
    stamped_at: datetime
    stamp_ends: datetime
    revocation: bool


def create_archival_pdf(pdf: bytes, *, authority: TimestampAuthority) -> ArchivalPdf:
    """Append validation data and a new timestamp to a sealed letter or an earlier archival copy.

    Each chain is followed as far as it is known; trust is left to the reader. Raise `CertificateStatusError`
    or `portal.letters.seal.timestamps.TimestampError` on failure.
    """
    return asyncio.run(_create_archival_pdf(pdf, authority))


async def _create_archival_pdf(pdf: bytes, authority: TimestampAuthority) -> ArchivalPdf:
    reader: Any = PdfFileReader(io.BytesIO(pdf))
    timestamper: Any = authority
    trial = await authority.async_dummy_response("sha256")
    signed = [signature.signed_data for signature in reader.embedded_signatures]
    signed += extract_tst_data_iter(reader.embedded_signatures[0].signer_info, signed=False)
    certificates = [choice.chosen for data in (*signed, trial["content"]) for choice in data["certificates"]]
    backend: Any = AIOHttpFetcherBackend(per_request_timeout=FETCH_TIMEOUT_SECONDS)
    try:
        context = ValidationContext(
            trust_roots=list(_find_trust_roots(certificates)),
            other_certs=certificates,
            fetcher_backend=backend,
            allow_fetching=True,
            revocation_mode="hard-fail",  # Require a status if the certificate names a source.
        )
        update, paths = MetadataPreservingWriter(io.BytesIO(pdf)), []
        for signature in reader.embedded_signatures:
            is_stamp = signature.sig_object_type == "/DocTimeStamp"
            paths += await collect_validation_info(signature, context, skip_timestamp=is_stamp)
        paths += [path async for path in timestamper.validation_paths(context)]
    except (PathError, ValidationError) as error:
        raise CertificateStatusError(str(error)) from error
    finally:
        await backend.close()
    DocumentSecurityStore.supply_dss_in_writer(update, None, paths=paths, validation_context=context)
    number = len(reader.embedded_timestamp_signatures) + 1
    stamper: Any = PdfTimeStamper(authority, field_name=f"{FIELD}{number}")
    output = await stamper.async_timestamp_pdf(update, "sha256")
    data = output.getvalue()
    stamp = PdfFileReader(io.BytesIO(data)).embedded_timestamp_signatures[-1]
    info = stamp.signed_data["encap_content_info"]["content"].parsed
    seal_certificate = reader.embedded_signatures[0].signer_cert
    return ArchivalPdf(
        data=data,
        stamped_at=info["gen_time"].native,
        stamp_ends=stamp.signer_cert.not_valid_after,
        # In hard-fail mode, a named source means that its status was fetched.
        revocation=bool(seal_certificate.ocsp_urls or seal_certificate.crl_distribution_points),
    )


def _find_trust_roots(certificates: Iterable[x509.Certificate]) -> Iterable[x509.Certificate]:
    """Return the certificates that are self-issued or whose issuer is unknown."""
    certificates = list(certificates)
    names = {cert.subject.dump() for cert in certificates}
    return (
        cert
        for cert in certificates
        if cert.issuer.dump() == cert.subject.dump() or cert.issuer.dump() not in names
    )
