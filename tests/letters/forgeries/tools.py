"""What forgers have at hand: editors that append, a knife for signatures, a pen for raw PDF."""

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

from portal.letters.verification.signature import Place, find

name, text = generic.pdf_name, generic.pdf_string


def dictionary(**entries: Any) -> Any:
    """A PDF dictionary; the keywords are its keys."""
    return generic.DictionaryObject({name("/" + key): value for key, value in entries.items()})


def updated(pdf: bytes, change: Callable[[Any], None], *, quietly: bool = False) -> bytes:
    """*pdf* with a revision appended, as any editor does; *quietly* leaves the metadata alone."""
    writer: Any = IncrementalPdfFileWriter(io.BytesIO(pdf), strict=False)
    if quietly:
        writer._update_meta = lambda: None
    change(writer)
    output = io.BytesIO()
    writer.write(output)
    return output.getvalue()


def drawing(code: bytes, **more: Any) -> Any:
    """A content stream, or with *more* a form that can be drawn."""
    return generic.StreamObject(dictionary(**more), stream_data=code)


def form(code: bytes) -> Any:
    """A picture of its own: what an annotation or a page can show."""
    box = generic.ArrayObject(generic.NumberObject(n) for n in (0, 0, 595, 842))
    return drawing(code, Type=name("/XObject"), Subtype=name("/Form"), BBox=box)


PAINT = b"q 1 1 1 rg 60 300 480 400 re f Q"
"""A white sheet over most of a page."""


def page_of(writer: Any) -> Any:
    """The first page, to be changed."""
    node = writer.root["/Pages"]
    while node["/Type"] == "/Pages":
        reference = node["/Kids"].raw_get(0)
        node = reference.get_object()
    return reference


# --- signatures -----------------------------------------------------------------------------------


def seal_place(pdf: bytes) -> Place:
    """Where the seal stands."""
    (place,) = find(pdf)
    return place


def cms_of(pdf: bytes) -> Any:
    """The signature (RFC 5652), to be changed."""
    place = seal_place(pdf)
    return cms.ContentInfo.load(bytes.fromhex(pdf[place.start + 1 : place.end - 1].decode()))


def with_cms(pdf: bytes, der: bytes) -> bytes:
    """*pdf* with another signature in the same gap; what is over is filled with zeros, as always."""
    place = seal_place(pdf)
    room = place.end - place.start - 2
    assert len(der) * 2 <= room, (len(der) * 2, room)
    return pdf[: place.start + 1] + der.hex().upper().ljust(room, "0").encode() + pdf[place.end - 1 :]


def time_stamp(signature: bytes, at: datetime) -> Any:
    """A time stamp (RFC 3161) of this signature, as anybody can write one."""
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


def stamped(pdf: bytes, at: datetime) -> bytes:
    """*pdf* with this time stamp beside its signature, in place of one that is there."""
    found = cms_of(pdf)
    signer = found["content"]["signer_infos"][0]
    token = time_stamp(signer["signature"].native, at)
    signer["unsigned_attrs"] = [{"type": "signature_time_stamp_token", "values": [token]}]
    return with_cms(pdf, found.dump(force=True))


# --- raw PDF --------------------------------------------------------------------------------------


def startxref(pdf: bytes) -> int:
    """Where the last cross-reference begins."""
    return int(re.findall(rb"startxref\s+(\d+)", pdf)[-1])


def words_of_first_page(pdf: bytes) -> int:
    """The number of the object that holds what is written on the first page."""
    reader: Any = PdfFileReader(io.BytesIO(pdf), strict=False)
    node = reader.root["/Pages"]
    while node["/Type"] == "/Pages":
        node = node["/Kids"][0]
    return int(node.raw_get("/Contents").idnum)


def stream(code: bytes) -> bytes:
    """A stream's own text."""
    return b"<< /Length %d >>\nstream\n%s\nendstream" % (len(code), code)


def by_hand(pdf: bytes, objects: Mapping[int, bytes], *, trailer: bytes | None, table: bool = True) -> bytes:
    """Objects written behind a file without an editor: with or without the parts that the standard asks for."""
    out, places = bytearray(pdf), {}
    for number, body in sorted(objects.items()):
        places[number] = len(out)
        out += b"%d 0 obj\n%s\nendobj\n" % (number, body)
    begin = len(out)
    if table:
        out += b"xref\n" + b"".join(
            b"%d 1\n%010d 00000 n \n" % (number, place) for number, place in places.items()
        )
    if trailer is not None:
        out += b"trailer\n<< %s /Prev %d >>\nstartxref\n%d\n%%%%EOF\n" % (trailer, startxref(pdf), begin)
    return bytes(out)


def root_and_size(pdf: bytes) -> bytes:
    """What a trailer must say."""
    reader: Any = PdfFileReader(io.BytesIO(pdf), strict=False)
    return b"/Root %d 0 R /Size %d" % (reader.root_ref.idnum, reader.trailer["/Size"])
