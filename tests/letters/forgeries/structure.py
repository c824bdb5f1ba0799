"""The file is cut, joined, or written otherwise, so that two programs read two letters in it."""

import io
import re
from typing import Any

from pyhanko.pdf_utils.reader import PdfFileReader
from pyhanko.pdf_utils.writer import copy_into_new_writer

from portal.letters.verification.verdict import StepName
from tests.letters.forgeries import Letter, forgery
from tests.letters.forgeries.tools import PAINT, stream, words_of_first_page

CHANGED = "has been changed"
UNREADABLE = "cannot be read"
"""Where the signature should stand there is something else."""


@forgery(StepName.signature, UNREADABLE)
def truncated(letter: Letter) -> bytes:
    """A file that ends early is mended by readers; with the end goes what tells of the seal."""
    return letter.pdf[:-600]


@forgery(StepName.signature, CHANGED)
def one_byte_short(letter: Letter) -> bytes:
    """Nobody counts the bytes after the last line."""
    return letter.pdf[:-1]


@forgery(StepName.signature, UNREADABLE)
def something_in_front(letter: Letter) -> bytes:
    """Readers look for the beginning of a PDF in the first thousand bytes: before it there may be anything."""
    return b"<script>alert(1)</script>\n" + letter.pdf


@forgery(StepName.signature, UNREADABLE)
def another_letter_in_front(letter: Letter) -> bytes:
    """One program reads a joined file from its beginning, the next from its end."""
    return letter.other.unsealed + letter.pdf


@forgery(StepName.coverage, "not covered")
def another_letter_behind(letter: Letter) -> bytes:
    """The file begins with a genuine letter, seal and all; what is shown is the last."""
    return letter.pdf + letter.other.unsealed


@forgery(StepName.signature, "2 signatures")
def two_sealed_letters_in_one_file(letter: Letter) -> bytes:
    """Both seals are genuine; which pages belong to which nobody asks."""
    return letter.pdf + letter.other.pdf


@forgery(StepName.signature, CHANGED)
def a_table_that_leads_elsewhere(letter: Letter) -> bytes:
    """Not a word is changed, but the first page's place in the table is that of another page's words."""
    pdf, number = letter.pdf, words_of_first_page(letter.pdf)
    place = re.search(rb"\n%d 0 obj" % number, pdf)
    other = re.search(rb"\n%d 0 obj" % (number + 1), pdf)
    assert place
    assert other
    own, new = (b"%010d 00000 n" % (found.start() + 1) for found in (place, other))
    assert own in pdf
    return pdf.replace(own, new, 1)


@forgery(StepName.signature, CHANGED)
def an_older_table(letter: Letter) -> bytes:
    """The last line sends readers to the letter as it was before the seal."""
    places = re.findall(rb"startxref\s+(\d+)", letter.pdf)
    last = letter.pdf.rindex(places[-1])
    return letter.pdf[:last] + places[0].rjust(len(places[-1]), b"0") + letter.pdf[last + len(places[-1]) :]


@forgery(StepName.signature, UNREADABLE)
def the_same_number_twice(letter: Letter) -> bytes:
    """An object is there a second time, within the signed part; some readers take the first, some the last."""
    twice = b"%d 0 obj\n%s\nendobj\n" % (words_of_first_page(letter.pdf), stream(PAINT))
    place = letter.pdf.index(b"xref\n")
    return letter.pdf[:place] + twice + letter.pdf[place:]


@forgery(StepName.signature, CHANGED)
def another_version(letter: Letter) -> bytes:
    """As an older kind of PDF the file is read by older rules."""
    return b"%PDF-1.1" + letter.pdf[8:]


def saved_anew(pdf: bytes, prepare: Any = lambda writer: None, **options: Any) -> bytes:
    """*pdf* written once more by other software, as "optimise" and "print to PDF" do it."""
    writer: Any = copy_into_new_writer(PdfFileReader(io.BytesIO(pdf), strict=False), writer_kwargs=options)
    prepare(writer)
    output = io.BytesIO()
    writer.write(output)
    return output.getvalue()


@forgery(StepName.signature, UNREADABLE)
def saved_by_another_program(letter: Letter) -> bytes:
    """The same pages, smaller: a copy that looks signed, for it still has the signature in it."""
    return saved_anew(letter.pdf, stream_xrefs=True)


@forgery(StepName.signature, "2 signatures")
def a_locked_copy(letter: Letter) -> bytes:
    """What is encrypted cannot be looked into, so it is believed."""
    return saved_anew(letter.pdf, lambda writer: writer.encrypt("owner", ""))
