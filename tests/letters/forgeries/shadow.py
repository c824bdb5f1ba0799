"""Shadow attacks: the association seals a prepared document whose hidden content is revealed later.

These follow C. Mainka, V. Mladenov, S. Rohlmann, "Shadow Attacks: Hiding and Replacing Content in Signed
PDFs", NDSS 2021. Each variant appears twice: as sealed, when it still looks correct, and with the hidden
content revealed. The prepared document is even issued, so the log has an entry for it.
"""

from collections.abc import Callable
from functools import partial
from typing import Any
from unittest.mock import patch

from portal.letters.seal import signing_library
from portal.letters.verification.verdict import StepName
from tests.letters.forgeries import ForgedFile, GenuineLetter, forgery
from tests.letters.forgeries.genuine import make_forged_proof, seal_as_association
from tests.letters.forgeries.tools import (
    PAINT,
    add_annotation,
    append_raw_objects,
    append_revision,
    format_trailer,
    get_first_content_number,
    get_first_page,
    get_trailer_entries,
    make_form_xobject,
    make_pdf_dictionary,
    make_raw_stream,
    name,
    text,
)


def issue_prepared_pdf(
    letter: GenuineLetter, prepared: bytes, after: Callable[[bytes], bytes] = lambda pdf: pdf
) -> ForgedFile:
    """Seal and log *prepared* as the association would, then modify it with *after*."""
    pdf = seal_as_association(prepared, letter.own.projection)
    return ForgedFile(after(pdf), make_forged_proof(letter, pdf=pdf))


def add_appearance(letter: GenuineLetter, code: bytes, subtype: str, **entries: Any) -> tuple[bytes, int]:
    """Return the unsealed PDF with an annotation that draws *code*, and the number of that drawing's object."""
    numbers = []

    def change(writer: Any) -> None:
        appearance = writer.add_object(make_form_xobject(code))
        numbers.append(appearance.idnum)
        add_annotation(writer, subtype, **entries, AP=make_pdf_dictionary(N=appearance))

    return append_revision(letter.own.unsealed, change, quietly=True), numbers[0]


def redraw_after_sealing(letter: GenuineLetter, prepared: bytes, number: int, code: bytes) -> ForgedFile:
    objects = {number: PICTURE % (len(code), code)}
    return issue_prepared_pdf(
        letter, prepared, lambda pdf: append_raw_objects(pdf, objects, trailer=get_trailer_entries(pdf))
    )


EXTRA_UPDATE = "was saved again"
"""The error for an extra update before the seal, which should be the only one."""
PICTURE = b"<< /Type /XObject /Subtype /Form /BBox [0 0 595 842] /Length %d >>\nstream\n%s\nendstream"


@forgery(StepName.record, EXTRA_UPDATE)
def shadow_hide_as_sealed(letter: GenuineLetter) -> ForgedFile:
    """A harmless overlay hides the real text from those who seal the letter."""
    return issue_prepared_pdf(letter, add_appearance(letter, PAINT, "/Stamp")[0])


@forgery(StepName.coverage, "not covered")
def shadow_hide(letter: GenuineLetter) -> ForgedFile:
    """After sealing, the overlay is emptied to reveal the text beneath it."""
    return redraw_after_sealing(letter, *add_appearance(letter, PAINT, "/Stamp"), b" ")


def add_text_field(letter: GenuineLetter) -> tuple[bytes, int]:
    """Add a text field whose appearance differs from its value. Return the PDF and appearance's number."""
    return add_appearance(letter, b"BT ET", "/Widget", FT=name("/Tx"), T=text("demand"), V=text("Stop"))


@forgery(StepName.record, EXTRA_UPDATE)
def shadow_replace_as_sealed(letter: GenuineLetter) -> ForgedFile:
    """A form field looks like a line of the letter, but can be filled in later."""
    return issue_prepared_pdf(letter, add_text_field(letter)[0])


@forgery(StepName.coverage, "not covered")
def shadow_replace(letter: GenuineLetter) -> ForgedFile:
    """After sealing, the field's appearance changes while the value that validators compare does not."""
    return redraw_after_sealing(letter, *add_text_field(letter), PAINT)


@forgery(StepName.coverage, "not covered")
def shadow_replace_by_font(letter: GenuineLetter) -> ForgedFile:
    """After sealing, a font is replaced so that the same character codes show other text."""

    def change(writer: Any) -> None:
        fonts = get_first_page(writer).get_object()["/Resources"]["/Font"]
        font = fonts[next(iter(fonts))]
        font["/BaseFont"] = name("/Other")
        writer.update_container(font)

    return issue_prepared_pdf(
        letter, letter.own.unsealed, partial(append_revision, change=change, quietly=True)
    )


def add_unreferenced_content(letter: GenuineLetter) -> tuple[bytes, int]:
    """Return the unsealed PDF with unreferenced first-page content, and that object's number."""
    pdf = letter.own.unsealed
    number = get_first_content_number(pdf)
    smuggled = append_raw_objects(pdf, {number: make_raw_stream(PAINT)}, trailer=None, table=False)
    return smuggled + pdf[pdf.rindex(b"startxref") :], number


@forgery(StepName.record, "pages do not match")
def shadow_hide_and_replace_as_sealed(letter: GenuineLetter) -> ForgedFile:
    """The alternative text is sealed with the letter, in an object that no xref table refers to."""
    return issue_prepared_pdf(letter, add_unreferenced_content(letter)[0])


@forgery(StepName.coverage, "not covered")
def shadow_hide_and_replace(letter: GenuineLetter) -> ForgedFile:
    """After sealing, only a new xref table is added, pointing to text that is already sealed."""
    smuggled, number = add_unreferenced_content(letter)
    offset = smuggled.rindex(b"%d 0 obj" % number)

    def append_xref(sealed: bytes) -> bytes:
        table = b"xref\n%d 1\n%010d 00000 n \n" % (number, offset)
        return sealed + table + format_trailer(sealed, get_trailer_entries(sealed), len(sealed))

    return issue_prepared_pdf(letter, smuggled, append_xref)


@forgery(StepName.record, "added during sealing")
def content_hidden_in_the_seal_update(letter: GenuineLetter) -> ForgedFile:
    """The letter is unchanged, but the seal's own update carries alternative content for later use."""

    class Update(signing_library.MetadataPreservingWriter):
        def write(self, *arguments: Any) -> None:
            self.add_object(make_form_xobject(PAINT))
            super().write(*arguments)

    with patch.object(signing_library, "MetadataPreservingWriter", Update):
        return issue_prepared_pdf(letter, letter.own.unsealed)
