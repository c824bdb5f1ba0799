"""Shadow attacks: the association is made to seal a prepared document, whose other face is shown afterwards.

After C. Mainka, V. Mladenov, S. Rohlmann, "Shadow Attacks: Hiding and Replacing Content in Signed PDFs", NDSS 2021.
Each family is there twice: as it was sealed, when it still looks right, and with its other face. Here the
prepared document was even issued: the log has an entry about it.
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
    """*prepared* as the association seals and logs it, then changed by *after*."""
    pdf = seal_pdf(prepared, sealer(), reason="Issued", at=AT)
    own = letter.own
    if own.projection["seal"]["timestamped"]:
        pdf = stamped(pdf, AT)
    entry = entry_of({letter.edition: Sealed(pdf, prepared, own.projection, own.schedule)})
    return Shown(after(pdf), proofs_of([b"before", entry])[1])


def with_cover(pdf: bytes, code: bytes) -> tuple[bytes, int]:
    """*pdf* with a picture on its first page, and the number of the picture."""
    numbers = []

    def change(writer: Any) -> None:
        cover = writer.add_object(form(code))
        numbers.append(cover.idnum)
        stamp = dictionary(Type=name("/Annot"), Subtype=name("/Stamp"), AP=dictionary(N=cover))
        writer.register_annotation(page_of(writer), writer.add_object(stamp))

    return updated(pdf, change, quietly=True), numbers[0]


MANY = "written to 2 times"
"""The seal should be the only update; here is one before it."""
PICTURE = b"<< /Type /XObject /Subtype /Form /BBox [0 0 595 842] /Length %d >>\nstream\n%s\nendstream"


@forgery(StepName.record, MANY)
def shadow_hide_as_sealed(letter: Letter) -> Shown:
    """A harmless picture hides the real words from those who seal."""
    return issued(letter, with_cover(letter.own.unsealed, PAINT)[0])


@forgery(StepName.coverage, "not covered")
def shadow_hide(letter: Letter) -> Shown:
    """After the seal the picture is emptied, and the words under it come out."""
    prepared, cover = with_cover(letter.own.unsealed, PAINT)
    nothing = {cover: PICTURE % (1, b" ")}
    return issued(letter, prepared, lambda pdf: by_hand(pdf, nothing, trailer=root_and_size(pdf)))


def with_field(pdf: bytes) -> tuple[bytes, int]:
    """*pdf* with a text field that shows one value and holds another."""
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
    """A field looks like a line of the letter, and is a place that can be filled in later."""
    return issued(letter, with_field(letter.own.unsealed)[0])


@forgery(StepName.coverage, "not covered")
def shadow_replace(letter: Letter) -> Shown:
    """After the seal the field gets another look; its value, which programs compare, is the old one."""
    prepared, look = with_field(letter.own.unsealed)
    other = {look: PICTURE % (len(PAINT), PAINT)}
    return issued(letter, prepared, lambda pdf: by_hand(pdf, other, trailer=root_and_size(pdf)))


@forgery(StepName.coverage, "not covered")
def shadow_replace_by_typeface(letter: Letter) -> Shown:
    """After the seal the letters of a typeface are drawn otherwise: the same codes, other words."""

    def other_letters(pdf: bytes) -> bytes:
        def change(writer: Any) -> None:
            fonts = page_of(writer).get_object()["/Resources"]["/Font"]
            font = fonts[next(iter(fonts))]
            font["/BaseFont"] = name("/Other")
            writer.update_container(font)

        return updated(pdf, change, quietly=True)

    return issued(letter, letter.own.unsealed, other_letters)


def with_second_words(letter: Letter) -> tuple[bytes, bytes, int]:
    """The unsealed letter with a second, unused text for its first page; that text; the number it is for."""
    pdf = letter.own.unsealed
    number = words_of_first_page(pdf)
    return by_hand(pdf, {number: stream(PAINT)}, trailer=None, table=False), pdf, number


@forgery(StepName.record, "pages are not those")
def shadow_hide_and_replace_as_sealed(letter: Letter) -> Shown:
    """The other words are sealed along with the letter, in an object that no table leads to."""
    smuggled, pdf, _ = with_second_words(letter)
    place = pdf.rindex(b"startxref")
    return issued(letter, smuggled + pdf[place:])


@forgery(StepName.coverage, "not covered")
def shadow_hide_and_replace(letter: Letter) -> Shown:
    """After the seal only a new table is added, which leads to the words that are sealed already."""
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
    """The letter is untouched, and the seal's own update brings other words along, for later."""
    from unittest.mock import patch

    from portal.letters.seal import signer

    class Update(signer.Update):
        def write(self, *arguments: Any) -> None:
            self.add_object(form(PAINT))
            super().write(*arguments)

    with patch.object(signer, "Update", Update):
        return issued(letter, letter.own.unsealed)
