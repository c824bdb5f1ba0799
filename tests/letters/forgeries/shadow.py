"""Shadow attacks: the association seals a prepared document whose hidden content is revealed later.

These follow C. Mainka, V. Mladenov, S. Rohlmann, "Shadow Attacks: Hiding and Replacing Content in Signed
PDFs", NDSS 2021. Each variant appears twice: as sealed, when it still looks correct, and with the hidden
content revealed. The prepared document is even issued, so the log has an entry for it.
"""

from collections.abc import Callable
from typing import Any

from portal.letters.seal.signer import seal_pdf
from portal.letters.verification.verdict import StepName
from tests.letters.forgeries import Letter, Sealed, Shown, forgery
from tests.letters.forgeries.genuine import entry_of, proofs_of
from tests.letters.forgeries.tools import (
    PAINT,
    by_hand,
    dictionary,
    form,
    name,
    page_of,
    root_and_size,
    stamped,
    stream,
    text,
    updated,
    words_of_first_page,
)
from tests.letters.seal_examples import AT, sealer


def issued(letter: Letter, prepared: bytes, after: Callable[[bytes], bytes] = lambda pdf: pdf) -> Shown:
    """Seal and log *prepared* as the association would, then modify it with *after*."""
    pdf = seal_pdf(prepared, sealer(), reason="Issued", at=AT)
    edition = letter.own
    if edition.projection["seal"]["timestamped"]:
        pdf = stamped(pdf, AT)
    entry = entry_of({letter.edition: Sealed(pdf, prepared, edition.projection, edition.schedule)})
    return Shown(after(pdf), proofs_of([b"before", entry])[1])


def with_cover(pdf: bytes, code: bytes) -> tuple[bytes, int]:
    """Return *pdf* with an overlay on its first page, and the overlay's object number."""
    numbers = []

    def change(writer: Any) -> None:
        cover = writer.add_object(form(code))
        numbers.append(cover.idnum)
        stamp = dictionary(Type=name("/Annot"), Subtype=name("/Stamp"), AP=dictionary(N=cover))
        writer.register_annotation(page_of(writer), writer.add_object(stamp))

    return updated(pdf, change, quietly=True), numbers[0]


MANY = "written to 2 times"
"""The error for an extra update before the seal, which should be the only one."""
PICTURE = b"<< /Type /XObject /Subtype /Form /BBox [0 0 595 842] /Length %d >>\nstream\n%s\nendstream"


@forgery(StepName.record, MANY)
def shadow_hide_as_sealed(letter: Letter) -> Shown:
    """A harmless overlay hides the real text from those who seal the letter."""
    return issued(letter, with_cover(letter.own.unsealed, PAINT)[0])


@forgery(StepName.coverage, "not covered")
def shadow_hide(letter: Letter) -> Shown:
    """After sealing, the overlay is emptied to reveal the text beneath it."""
    prepared, cover = with_cover(letter.own.unsealed, PAINT)
    nothing = {cover: PICTURE % (1, b" ")}
    return issued(letter, prepared, lambda pdf: by_hand(pdf, nothing, trailer=root_and_size(pdf)))


def with_field(pdf: bytes) -> tuple[bytes, int]:
    """Add a text field whose appearance differs from its value. Return the PDF and appearance's number."""
    numbers = []

    def change(writer: Any) -> None:
        look = writer.add_object(form(b"BT ET"))
        entries = {"FT": name("/Tx"), "T": text("demand"), "V": text("Stop"), "AP": dictionary(N=look)}
        field = writer.add_object(dictionary(Type=name("/Annot"), Subtype=name("/Widget"), **entries))
        numbers.append(look.idnum)
        writer.register_annotation(page_of(writer), field)

    return updated(pdf, change, quietly=True), numbers[0]


@forgery(StepName.record, MANY)
def shadow_replace_as_sealed(letter: Letter) -> Shown:
    """A form field looks like a line of the letter, but can be filled in later."""
    return issued(letter, with_field(letter.own.unsealed)[0])


@forgery(StepName.coverage, "not covered")
def shadow_replace(letter: Letter) -> Shown:
    """After sealing, the field's appearance changes while the value that validators compare does not."""
    prepared, look = with_field(letter.own.unsealed)
    other = {look: PICTURE % (len(PAINT), PAINT)}
    return issued(letter, prepared, lambda pdf: by_hand(pdf, other, trailer=root_and_size(pdf)))


@forgery(StepName.coverage, "not covered")
def shadow_replace_by_typeface(letter: Letter) -> Shown:
    """After sealing, a font is replaced so that the same character codes show other text."""

    def other_letters(pdf: bytes) -> bytes:
        def change(writer: Any) -> None:
            fonts = page_of(writer).get_object()["/Resources"]["/Font"]
            font = fonts[next(iter(fonts))]
            font["/BaseFont"] = name("/Other")
            writer.update_container(font)

        return updated(pdf, change, quietly=True)

    return issued(letter, letter.own.unsealed, other_letters)


def with_second_words(letter: Letter) -> tuple[bytes, bytes, int]:
    """Append unreferenced first-page content. Return the result, the original and the object number."""
    pdf = letter.own.unsealed
    number = words_of_first_page(pdf)
    return by_hand(pdf, {number: stream(PAINT)}, trailer=None, table=False), pdf, number


@forgery(StepName.record, "pages are not those")
def shadow_hide_and_replace_as_sealed(letter: Letter) -> Shown:
    """The alternative text is sealed with the letter, in an object that no xref table refers to."""
    smuggled, pdf, _ = with_second_words(letter)
    place = pdf.rindex(b"startxref")
    return issued(letter, smuggled + pdf[place:])


@forgery(StepName.coverage, "not covered")
def shadow_hide_and_replace(letter: Letter) -> Shown:
    """After sealing, only a new xref table is added, pointing to text that is already sealed."""
    smuggled, pdf, number = with_second_words(letter)
    place = smuggled.rindex(b"%d 0 obj" % number)

    def other_table(sealed: bytes) -> bytes:
        begin = len(sealed)
        table = b"xref\n%d 1\n%010d 00000 n \n" % (number, place)
        end = b"trailer\n<< %s /Prev %s >>\nstartxref\n%d\n%%%%EOF\n"
        prev = sealed[sealed.rindex(b"startxref") + 9 :].split()[0]
        return sealed + table + end % (root_and_size(sealed), prev, begin)

    return issued(letter, smuggled + pdf[pdf.rindex(b"startxref") :], other_table)


@forgery(StepName.record, "no part of a seal")
def words_that_come_with_the_seal(letter: Letter) -> Shown:
    """The letter is unchanged, but the seal's own update carries alternative content for later use."""
    from unittest.mock import patch

    from portal.letters.seal import signer

    class Update(signer.Update):
        def write(self, *arguments: Any) -> None:
            self.add_object(form(PAINT))
            super().write(*arguments)

    with patch.object(signer, "Update", Update):
        return issued(letter, letter.own.unsealed)
