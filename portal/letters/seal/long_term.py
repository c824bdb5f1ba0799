"""A sealed letter with all that its seal is checked with in later years: PAdES B-LTA (ETSI EN 319 142-1).

Certificates end, and authorities stop answering for them. So what they answer now (OCSP, revocation lists)
is written behind the letter, and a time stamp over all of it. The letter itself stays, byte for byte: an
archival copy begins with it. DocMDP "no changes" allows just these additions (ISO 32000-2 §12.8.2.2).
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

from portal.letters.seal.signer import Update
from portal.letters.seal.timestamps import Authority

FIELD: Final = "Archived"
SECONDS: Final = 10
"""How long one answer about a certificate may take."""


class NotValid(Exception):  # noqa: N818 - it reads as what happened
    """A certificate of the seal is revoked, or nobody says now that it is not."""


@dataclass(frozen=True)
class Archival:
    """An archival copy: when it was time-stamped, and until when that stamp's certificate is valid (UTC).

    *revocation*: whether it holds an answer about the seal's certificate; about a self-made one, nobody
    gives any.
    """

    data: bytes
    stamped_at: datetime
    stamp_ends: datetime
    revocation: bool


def archival_copy(pdf: bytes, *, authority: Authority) -> Archival:
    """*pdf*, a sealed letter or an earlier archival copy, with validation data and one time stamp more.

    Whoever reads the letter decides whom to trust; here every chain is followed as far as it is known.
    Raises `NotValid`, and `portal.letters.seal.timestamps.NoTimestamp`.
    """
    return asyncio.run(_archival_copy(pdf, authority))


async def _archival_copy(pdf: bytes, authority: Authority) -> Archival:
    reader: Any = PdfFileReader(io.BytesIO(pdf))
    asking: Any = authority
    trial = await authority.async_dummy_response("sha256")
    signed = [one.signed_data for one in reader.embedded_signatures]
    signed += extract_tst_data_iter(reader.embedded_signatures[0].signer_info, signed=False)
    known = [one.chosen for data in (*signed, trial["content"]) for one in data["certificates"]]
    backend: Any = AIOHttpFetcherBackend(per_request_timeout=SECONDS)
    try:
        context = ValidationContext(
            trust_roots=list(_tops(known)),
            other_certs=known,
            fetcher_backend=backend,
            allow_fetching=True,
            revocation_mode="hard-fail",  # an answer is needed wherever a certificate names who gives it
        )
        update, paths = Update(io.BytesIO(pdf)), []
        for one in reader.embedded_signatures:
            is_stamp = one.sig_object_type == "/DocTimeStamp"
            paths += await collect_validation_info(one, context, skip_timestamp=is_stamp)
        paths += [path async for path in asking.validation_paths(context)]
    except (PathError, ValidationError) as error:
        raise NotValid(str(error)) from error
    finally:
        await backend.close()
    DocumentSecurityStore.supply_dss_in_writer(update, None, paths=paths, validation_context=context)
    number = len(reader.embedded_timestamp_signatures) + 1
    stamper: Any = PdfTimeStamper(authority, field_name=f"{FIELD}{number}")
    output = await stamper.async_timestamp_pdf(update, "sha256")
    data = output.getvalue()
    stamp = PdfFileReader(io.BytesIO(data)).embedded_timestamp_signatures[-1]
    info = stamp.signed_data["encap_content_info"]["content"].parsed
    own = reader.embedded_signatures[0].signer_cert
    return Archival(
        data=data,
        stamped_at=info["gen_time"].native,
        stamp_ends=stamp.signer_cert.not_valid_after,
        revocation=bool(own.ocsp_urls or own.crl_distribution_points),  # then it was asked for and came
    )


def _tops(known: Iterable[x509.Certificate]) -> Iterable[x509.Certificate]:
    """The certificates whose issuer is not known, or that are their own."""
    known = list(known)
    names = {one.subject.dump() for one in known}
    return (one for one in known if one.issuer.dump() == one.subject.dump() or one.issuer.dump() not in names)
