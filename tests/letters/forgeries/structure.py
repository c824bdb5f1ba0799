"""Forgeries that truncate, concatenate or restructure the file so that parsers disagree about it."""

import io
import re
from typing import Any

from pyhanko.pdf_utils.reader import PdfFileReader
from pyhanko.pdf_utils.writer import copy_into_new_writer

from portal.letters.verification.verdict import StepName
from tests.letters.forgeries import GenuineLetter, forgery
from tests.letters.forgeries.tools import PAINT, get_first_content_number, make_raw_stream

CHANGED = "changed after signing"
UNREADABLE = "cannot be read"
"""The error when the byte range no longer points at the signature."""


@forgery(StepName.signature, UNREADABLE)
def truncated(letter: GenuineLetter) -> bytes:
    """Viewers repair a truncated file, and the seal's information is lost with the end."""
    return letter.pdf[:-600]


@forgery(StepName.signature, CHANGED)
def one_byte_short(letter: GenuineLetter) -> bytes:
    """A missing byte after the last line goes unnoticed."""
    return letter.pdf[:-1]


@forgery(StepName.signature, UNREADABLE)
def prepended_data(letter: GenuineLetter) -> bytes:
    """Viewers search the first thousand bytes for the PDF header, so anything can precede it."""
    return b"<script>alert(1)</script>\n" + letter.pdf


@forgery(StepName.signature, UNREADABLE)
def prepended_letter(letter: GenuineLetter) -> bytes:
    """Some parsers read a concatenated file from the start, others from the end."""
    return letter.other.unsealed + letter.pdf


@forgery(StepName.coverage, "not covered")
def appended_letter(letter: GenuineLetter) -> bytes:
    """The file starts with a genuine sealed letter, but viewers display the appended one."""
    return letter.pdf + letter.other.unsealed


@forgery(StepName.signature, "2 signatures")
def two_sealed_letters_in_one_file(letter: GenuineLetter) -> bytes:
    """Both seals are genuine, and nobody checks which pages each one covers."""
    return letter.pdf + letter.other.pdf


@forgery(StepName.signature, CHANGED)
def redirected_xref_entry(letter: GenuineLetter) -> bytes:
    """No text changes, but the xref entry for the first page's content points to another object."""
    pdf, number = letter.pdf, get_first_content_number(letter.pdf)
    content = re.search(rb"\n%d 0 obj" % number, pdf)
    next_object = re.search(rb"\n%d 0 obj" % (number + 1), pdf)
    assert content
    assert next_object
    old, new = (b"%010d 00000 n" % (match.start() + 1) for match in (content, next_object))
    assert old in pdf
    return pdf.replace(old, new, 1)


@forgery(StepName.signature, CHANGED)
def startxref_to_older_revision(letter: GenuineLetter) -> bytes:
    """The final startxref sends viewers to the revision before the seal."""
    offsets = re.findall(rb"startxref\s+(\d+)", letter.pdf)
    at = letter.pdf.rindex(offsets[-1])
    return letter.pdf[:at] + offsets[0].rjust(len(offsets[-1]), b"0") + letter.pdf[at + len(offsets[-1]) :]


@forgery(StepName.signature, UNREADABLE)
def duplicate_object_number(letter: GenuineLetter) -> bytes:
    """An object is duplicated in the signed range. Some viewers use the first, others the last."""
    duplicate = b"%d 0 obj\n%s\nendobj\n" % (get_first_content_number(letter.pdf), make_raw_stream(PAINT))
    offset = letter.pdf.index(b"xref\n")
    return letter.pdf[:offset] + duplicate + letter.pdf[offset:]


@forgery(StepName.signature, CHANGED)
def altered_pdf_version(letter: GenuineLetter) -> bytes:
    """An older PDF version in the header makes viewers apply older rules."""
    return b"%PDF-1.1" + letter.pdf[8:]


def resave_pdf(pdf: bytes, prepare: Any = lambda writer: None, **options: Any) -> bytes:
    """Rewrite *pdf* with other software, as "optimise" and "print to PDF" do."""
    writer: Any = copy_into_new_writer(PdfFileReader(io.BytesIO(pdf), strict=False), writer_kwargs=options)
    prepare(writer)
    output = io.BytesIO()
    writer.write(output)
    return output.getvalue()


@forgery(StepName.signature, UNREADABLE)
def saved_by_another_program(letter: GenuineLetter) -> bytes:
    """A smaller copy of the same pages looks signed, because it still contains the signature."""
    return resave_pdf(letter.pdf, stream_xrefs=True)


@forgery(StepName.signature, "2 signatures")
def encrypted_copy(letter: GenuineLetter) -> bytes:
    """An encrypted file cannot be inspected, so it is trusted."""
    return resave_pdf(letter.pdf, lambda writer: writer.encrypt("owner", ""))
