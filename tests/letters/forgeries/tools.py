"""Helpers for forging PDFs: incremental updates, signature editing and raw object writing."""

import io
import re
from collections.abc import Callable, Mapping
from datetime import datetime
from hashlib import sha256
from typing import Any

from asn1crypto import algos, cms, tsp
from pyhanko.pdf_utils import generic
from pyhanko.pdf_utils.incremental_writer import IncrementalPdfFileWriter
from pyhanko.pdf_utils.reader import PdfFileReader

from portal.letters.verification.signature import SignatureRange, find_signatures

name, text = generic.pdf_name, generic.pdf_string


def make_pdf_dictionary(**entries: Any) -> Any:
    """Build a PDF dictionary from keyword arguments."""
    return generic.DictionaryObject({name("/" + key): value for key, value in entries.items()})


def append_revision(pdf: bytes, change: Callable[[Any], None], *, quietly: bool = False) -> bytes:
    """Append a revision to *pdf*, as an editor would. *quietly* leaves the metadata unchanged."""
    writer: Any = IncrementalPdfFileWriter(io.BytesIO(pdf), strict=False)
    if quietly:
        writer._update_meta = lambda: None
    change(writer)
    output = io.BytesIO()
    writer.write(output)
    return output.getvalue()


def make_content_stream(code: bytes, **more: Any) -> Any:
    """Build a content stream, with *more* as extra entries in its dictionary."""
    return generic.StreamObject(make_pdf_dictionary(**more), stream_data=code)


def make_box(*corners: int) -> Any:
    return generic.ArrayObject(map(generic.NumberObject, corners))


def make_form_xobject(code: bytes) -> Any:
    """Build a form XObject that an annotation or page can display."""
    return make_content_stream(
        code, Type=name("/XObject"), Subtype=name("/Form"), BBox=make_box(0, 0, 595, 842)
    )


PAINT = b"q 1 1 1 rg 60 300 480 400 re f Q"
"""Drawing operators that cover most of a page in white."""


def get_first_page(writer: Any) -> Any:
    """Return a reference to the first page, for modification."""
    node = writer.root["/Pages"]
    while node["/Type"] == "/Pages":
        reference = node["/Kids"].raw_get(0)
        node = reference.get_object()
    return reference


def add_annotation(writer: Any, subtype: str, **entries: Any) -> Any:
    """Add an annotation to the first page, and return a reference to it."""
    annotation = writer.add_object(make_pdf_dictionary(Type=name("/Annot"), Subtype=name(subtype), **entries))
    writer.register_annotation(get_first_page(writer), annotation)
    return annotation


# --- Signatures ---


def get_seal_range(pdf: bytes) -> SignatureRange:
    """Return the position of the only signature: the gap between the signed byte ranges."""
    (gap,) = find_signatures(pdf)
    return gap


def parse_cms(pdf: bytes) -> Any:
    """Parse the signature's CMS (RFC 5652), for modification."""
    gap = get_seal_range(pdf)
    return cms.ContentInfo.load(bytes.fromhex(pdf[gap.start + 1 : gap.end - 1].decode()))


def replace_cms(pdf: bytes, der: bytes) -> bytes:
    """Replace the signature in *pdf* with *der*, padded with zeros as usual."""
    gap = get_seal_range(pdf)
    capacity = gap.end - gap.start - 2
    assert len(der) * 2 <= capacity, (len(der) * 2, capacity)
    return pdf[: gap.start + 1] + der.hex().upper().ljust(capacity, "0").encode() + pdf[gap.end - 1 :]


def make_timestamp_token(signature: bytes, at: datetime) -> Any:
    """Build an unsigned RFC 3161 timestamp token for this signature, as anyone could."""
    sha = {"algorithm": "sha256"}
    info = tsp.TSTInfo(
        {
            "version": "v1",
            "policy": "1.2.3.4",
            "message_imprint": {
                "hash_algorithm": algos.DigestAlgorithm(sha),
                "hashed_message": sha256(signature).digest(),
            },
            "serial_number": 1,
            "gen_time": at,
        }
    )
    content = {"content_type": "tst_info", "content": cms.ParsableOctetString(info.dump())}
    signed = cms.SignedData(
        {"version": "v3", "digest_algorithms": [sha], "encap_content_info": content, "signer_infos": []}
    )
    return cms.ContentInfo({"content_type": "signed_data", "content": signed})


def add_timestamp(pdf: bytes, at: datetime) -> bytes:
    """Add a timestamp for *at* to the signature in *pdf*, replacing any existing one."""
    signature = parse_cms(pdf)
    signer = signature["content"]["signer_infos"][0]
    token = make_timestamp_token(signer["signature"].native, at)
    signer["unsigned_attrs"] = [{"type": "signature_time_stamp_token", "values": [token]}]
    return replace_cms(pdf, signature.dump(force=True))


# --- Raw PDF ---


def format_trailer(pdf: bytes, entries: bytes, xref_offset: int) -> bytes:
    """Return the trailer of an update to *pdf*."""
    previous = re.findall(rb"startxref\s+(\d+)", pdf)[-1]
    return b"trailer\n<< %s /Prev %d >>\nstartxref\n%d\n%%%%EOF\n" % (entries, int(previous), xref_offset)


def get_first_content_number(pdf: bytes) -> int:
    """Return the object number of the first page's content stream."""
    reader: Any = PdfFileReader(io.BytesIO(pdf), strict=False)
    return int(get_first_page(reader).get_object().raw_get("/Contents").idnum)


def make_raw_stream(code: bytes) -> bytes:
    """Return the raw bytes of a stream object."""
    return b"<< /Length %d >>\nstream\n%s\nendstream" % (len(code), code)


def append_raw_objects(
    pdf: bytes, objects: Mapping[int, bytes], *, trailer: bytes | None, table: bool = True
) -> bytes:
    """Append raw objects, optionally omitting the xref table or trailer that the standard requires."""
    out, offsets = bytearray(pdf), {}
    for number, body in sorted(objects.items()):
        offsets[number] = len(out)
        out += b"%d 0 obj\n%s\nendobj\n" % (number, body)
    start = len(out)
    if table:
        out += b"xref\n" + b"".join(
            b"%d 1\n%010d 00000 n \n" % (number, offset) for number, offset in offsets.items()
        )
    if trailer is not None:
        out += format_trailer(pdf, trailer, start)
    return bytes(out)


def get_trailer_entries(pdf: bytes) -> bytes:
    """Return the ``/Root`` and ``/Size`` entries that a trailer requires."""
    reader: Any = PdfFileReader(io.BytesIO(pdf), strict=False)
    return b"/Root %d 0 R /Size %d" % (reader.root_ref.idnum, reader.trailer["/Size"])
