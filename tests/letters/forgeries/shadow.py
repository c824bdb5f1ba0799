"""Shadow attacks: the association seals a prepared document whose hidden content is revealed later.

These follow C. Mainka, V. Mladenov, S. Rohlmann, "Shadow Attacks: Hiding and Replacing Content in Signed
PDFs", NDSS 2021. Each variant appears twice: as sealed, when it still looks correct, and with the hidden
content revealed. The prepared document is even issued, so the log has an entry for it.
"""

from collections.abc import Callable
from typing import Any

from portal.letters.seal.signer import seal_pdf
from portal.letters.verification.verdict import StepName
from tests.letters.forgeries import ForgedFile, GenuineLetter, SealedEdition, forgery
from tests.letters.forgeries.genuine import make_issue_entry, make_log_proofs
from tests.letters.forgeries.tools import (
    PAINT,
    add_timestamp,
    append_raw_objects,
    append_revision,
    get_first_content_number,
    get_first_page,
    get_trailer_entries,
    make_form_xobject,
    make_pdf_dictionary,
    make_raw_stream,
    name,
    text,
)
from tests.support.letters.seal_examples import AT, get_test_sealer


def issue_prepared_pdf(
    letter: GenuineLetter, prepared: bytes, after: Callable[[bytes], bytes] = lambda pdf: pdf
) -> ForgedFile:
    """Seal and log *prepared* as the association would, then modify it with *after*."""
    pdf = seal_pdf(prepared, get_test_sealer(), reason="Issued", at=AT)
    edition = letter.own
    if edition.projection["seal"]["timestamped"]:
        pdf = add_timestamp(pdf, AT)
    entry = make_issue_entry(
        {letter.edition: SealedEdition(pdf, prepared, edition.projection, edition.schedule)}
    )
    return ForgedFile(after(pdf), make_log_proofs([b"before", entry])[1])


def add_overlay(pdf: bytes, code: bytes) -> tuple[bytes, int]:
    """Return *pdf* with an overlay on its first page, and the overlay's object number."""
    numbers = []

    def change(writer: Any) -> None:
        overlay = writer.add_object(make_form_xobject(code))
        numbers.append(overlay.idnum)
        stamp = make_pdf_dictionary(
            Type=name("/Annot"), Subtype=name("/Stamp"), AP=make_pdf_dictionary(N=overlay)
        )
        writer.register_annotation(get_first_page(writer), writer.add_object(stamp))

    return append_revision(pdf, change, quietly=True), numbers[0]


EXTRA_UPDATE = "was saved again"
"""The error for an extra update before the seal, which should be the only one."""
PICTURE = b"<< /Type /XObject /Subtype /Form /BBox [0 0 595 842] /Length %d >>\nstream\n%s\nendstream"


@forgery(StepName.record, EXTRA_UPDATE)
def shadow_hide_as_sealed(letter: GenuineLetter) -> ForgedFile:
    """A harmless overlay hides the real text from those who seal the letter."""
    return issue_prepared_pdf(letter, add_overlay(letter.own.unsealed, PAINT)[0])


@forgery(StepName.coverage, "not covered")
def shadow_hide(letter: GenuineLetter) -> ForgedFile:
    """After sealing, the overlay is emptied to reveal the text beneath it."""
    prepared, number = add_overlay(letter.own.unsealed, PAINT)
    objects = {number: PICTURE % (1, b" ")}
    return issue_prepared_pdf(
        letter, prepared, lambda pdf: append_raw_objects(pdf, objects, trailer=get_trailer_entries(pdf))
    )


def add_text_field(pdf: bytes) -> tuple[bytes, int]:
    """Add a text field whose appearance differs from its value. Return the PDF and appearance's number."""
    numbers = []

    def change(writer: Any) -> None:
        appearance = writer.add_object(make_form_xobject(b"BT ET"))
        entries = {
            "FT": name("/Tx"),
            "T": text("demand"),
            "V": text("Stop"),
            "AP": make_pdf_dictionary(N=appearance),
        }
        field = writer.add_object(
            make_pdf_dictionary(Type=name("/Annot"), Subtype=name("/Widget"), **entries)
        )
        numbers.append(appearance.idnum)
        writer.register_annotation(get_first_page(writer), field)

    return append_revision(pdf, change, quietly=True), numbers[0]


@forgery(StepName.record, EXTRA_UPDATE)
def shadow_replace_as_sealed(letter: GenuineLetter) -> ForgedFile:
    """A form field looks like a line of the letter, but can be filled in later."""
    return issue_prepared_pdf(letter, add_text_field(letter.own.unsealed)[0])


@forgery(StepName.coverage, "not covered")
def shadow_replace(letter: GenuineLetter) -> ForgedFile:
    """After sealing, the field's appearance changes while the value that validators compare does not."""
    prepared, number = add_text_field(letter.own.unsealed)
    objects = {number: PICTURE % (len(PAINT), PAINT)}
    return issue_prepared_pdf(
        letter, prepared, lambda pdf: append_raw_objects(pdf, objects, trailer=get_trailer_entries(pdf))
    )


@forgery(StepName.coverage, "not covered")
def shadow_replace_by_font(letter: GenuineLetter) -> ForgedFile:
    """After sealing, a font is replaced so that the same character codes show other text."""

    def replace_font(pdf: bytes) -> bytes:
        def change(writer: Any) -> None:
            fonts = get_first_page(writer).get_object()["/Resources"]["/Font"]
            font = fonts[next(iter(fonts))]
            font["/BaseFont"] = name("/Other")
            writer.update_container(font)

        return append_revision(pdf, change, quietly=True)

    return issue_prepared_pdf(letter, letter.own.unsealed, replace_font)


def add_unreferenced_content(letter: GenuineLetter) -> tuple[bytes, bytes, int]:
    """Append unreferenced first-page content. Return the result, the original and the object number."""
    pdf = letter.own.unsealed
    number = get_first_content_number(pdf)
    return append_raw_objects(pdf, {number: make_raw_stream(PAINT)}, trailer=None, table=False), pdf, number


@forgery(StepName.record, "pages do not match")
def shadow_hide_and_replace_as_sealed(letter: GenuineLetter) -> ForgedFile:
    """The alternative text is sealed with the letter, in an object that no xref table refers to."""
    smuggled, pdf, _ = add_unreferenced_content(letter)
    offset = pdf.rindex(b"startxref")
    return issue_prepared_pdf(letter, smuggled + pdf[offset:])


@forgery(StepName.coverage, "not covered")
def shadow_hide_and_replace(letter: GenuineLetter) -> ForgedFile:
    """After sealing, only a new xref table is added, pointing to text that is already sealed."""
    smuggled, pdf, number = add_unreferenced_content(letter)
    offset = smuggled.rindex(b"%d 0 obj" % number)

    def append_xref(sealed: bytes) -> bytes:
        xref_offset = len(sealed)
        table = b"xref\n%d 1\n%010d 00000 n \n" % (number, offset)
        trailer = b"trailer\n<< %s /Prev %s >>\nstartxref\n%d\n%%%%EOF\n"
        prev = sealed[sealed.rindex(b"startxref") + 9 :].split()[0]
        return sealed + table + trailer % (get_trailer_entries(sealed), prev, xref_offset)

    return issue_prepared_pdf(letter, smuggled + pdf[pdf.rindex(b"startxref") :], append_xref)


@forgery(StepName.record, "added during sealing")
def content_hidden_in_the_seal_update(letter: GenuineLetter) -> ForgedFile:
    """The letter is unchanged, but the seal's own update carries alternative content for later use."""
    from unittest.mock import patch

    from portal.letters.seal import signing_library

    class Update(signing_library.MetadataPreservingWriter):
        def write(self, *arguments: Any) -> None:
            self.add_object(make_form_xobject(PAINT))
            super().write(*arguments)

    with patch.object(signing_library, "MetadataPreservingWriter", Update):
        return issue_prepared_pdf(letter, letter.own.unsealed)
