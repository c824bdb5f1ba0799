"""Forgeries that append data. The signed bytes are unchanged, so many viewers still accept the seal."""

import json
from dataclasses import replace
from typing import Any

from pyhanko.pdf_utils import generic

from portal.core.digest import canonical, digest_bytes
from portal.letters.verification.steps import ARCHIVED
from portal.letters.verification.verdict import StepName
from tests.letters.forgeries import Letter, Shown, forgery
from tests.letters.forgeries.genuine import entry_of, proofs_of
from tests.letters.forgeries.tools import PAINT, dictionary, drawing, form, name, page_of, text, updated

ADDED = "not covered by the signature"


def added(make: Any) -> Any:
    """Register a forgery that appends data, which the coverage step detects."""
    return forgery(StepName.coverage, ADDED)(make)


def annotate(pdf: bytes, **entries: Any) -> bytes:
    """Return *pdf* with an annotation that covers most of its first page."""

    def change(writer: Any) -> None:
        box = generic.ArrayObject(generic.NumberObject(n) for n in (60, 300, 540, 700))
        note = dictionary(Type=name("/Annot"), Rect=box, F=generic.NumberObject(4), **entries)
        writer.register_annotation(page_of(writer), writer.add_object(note))

    return updated(pdf, change)


@added
def one_line_more(letter: Letter) -> bytes:
    """An empty line looks harmless, but changes the digest that the register is searched for."""
    return letter.pdf + b"\n"


@added
def a_page_painted_over(letter: Letter) -> bytes:
    """An appended revision paints over the demands."""
    return updated(letter.pdf, lambda writer: writer.add_stream_to_page(0, writer.add_object(drawing(PAINT))))


@added
def a_hidden_layer(letter: Letter) -> bytes:
    """Alternative text is in a hidden layer, and appears when the layer is switched on."""

    def change(writer: Any) -> None:
        group = writer.add_object(dictionary(Type=name("/OCG"), Name=text("Terms")))
        off = dictionary(OFF=generic.ArrayObject([group]), Order=generic.ArrayObject([group]))
        writer.root["/OCProperties"] = dictionary(OCGs=generic.ArrayObject([group]), D=off)
        writer.update_root()
        layer = drawing(b"/OC /Terms BDC " + PAINT + b" EMC")
        resources = dictionary(Properties=dictionary(Terms=group))
        writer.add_stream_to_page(0, writer.add_object(layer), resources=resources)

    return updated(letter.pdf, change)


@added
def a_note_over_the_text(letter: Letter) -> bytes:
    """An annotation that looks like part of the page adds text that the association never wrote."""
    return annotate(letter.pdf, Subtype=name("/FreeText"), Contents=text("We withdraw all demands."))


@added
def a_rubber_stamp(letter: Letter) -> bytes:
    """A stamp annotation covers the page, and annotations are often allowed after signing."""

    def change(writer: Any) -> None:
        picture = writer.add_object(form(PAINT))
        stamp = dictionary(Type=name("/Annot"), Subtype=name("/Stamp"), AP=dictionary(N=picture))
        writer.register_annotation(page_of(writer), writer.add_object(stamp))

    return updated(letter.pdf, change)


@added
def a_link_to_another_portal(letter: Letter) -> bytes:
    """A reader who clicks the page to verify the letter lands on the forger's fake portal."""
    action = dictionary(S=name("/URI"), URI=text("https://portal.forger.example/verify"))
    return annotate(letter.pdf, Subtype=name("/Link"), A=action)


@added
def a_form_field(letter: Letter) -> bytes:
    """A form field covers the deadline, and many viewers do not treat form filling as a change."""

    def change(writer: Any) -> None:
        entries = {
            "Subtype": name("/Widget"),
            "FT": name("/Tx"),
            "T": text("deadline"),
            "V": text("31 December 2036"),
        }
        field = writer.add_object(dictionary(Type=name("/Annot"), **entries))
        writer.register_annotation(page_of(writer), field)
        writer.root["/AcroForm"]["/Fields"].append(field)
        writer.update_container(writer.root["/AcroForm"]["/Fields"])

    return updated(letter.pdf, change)


def open_with(pdf: bytes, action: Any) -> bytes:
    def change(writer: Any) -> None:
        writer.root["/OpenAction"] = action
        writer.update_root()

    return updated(pdf, change)


@added
def a_script(letter: Letter) -> bytes:
    """A script runs when the letter is opened and changes what is displayed."""
    code = text("this.getField('deadline').value = '31 December 2036';")
    return open_with(letter.pdf, dictionary(S=name("/JavaScript"), JS=code))


@added
def a_program_to_start(letter: Letter) -> bytes:
    """The letter is trusted, so the program that it launches is trusted too."""
    return open_with(letter.pdf, dictionary(S=name("/Launch"), F=text("invoice.exe")))


@added
def other_metadata(letter: Letter) -> bytes:
    """The forger controls the title that window captions and search results show."""

    def change(writer: Any) -> None:
        writer.set_info(writer.add_object(dictionary(Title=text("Letter of consent"))))

    return updated(letter.pdf, change)


@added
def other_metadata_in_xml(letter: Letter) -> bytes:
    """Archives file the letter under the date and author in its XMP packet."""

    def change(writer: Any) -> None:
        packet = drawing(
            b"<x:xmpmeta xmlns:x='adobe:ns:meta/'/>", Type=name("/Metadata"), Subtype=name("/XML")
        )
        writer.root["/Metadata"] = writer.add_object(packet)
        writer.update_root()

    return updated(letter.pdf, change, quietly=True)


def change_pages(pdf: bytes, change: Any) -> bytes:
    """Return *pdf* with its list of pages rewritten by *change*."""

    def rewrite(writer: Any) -> None:
        pages = writer.root["/Pages"]
        kids = change(list(pages["/Kids"]), writer)
        pages["/Kids"] = generic.ArrayObject(kids)
        pages["/Count"] = generic.NumberObject(len(kids))
        writer.update_container(pages)

    return updated(pdf, rewrite)


@added
def swapped_pages(letter: Letter) -> bytes:
    """Every page is genuine, but reordering them changes the meaning."""
    return change_pages(letter.pdf, lambda kids, _writer: [*kids[::-1]])


@added
def a_page_less(letter: Letter) -> bytes:
    """Without its first page, the letter demands nothing."""
    return change_pages(letter.pdf, lambda kids, _writer: kids[1:])


@added
def a_page_more(letter: Letter) -> bytes:
    """A page of terms that nobody approved is added at the end."""

    def more(kids: list[Any], writer: Any) -> list[Any]:
        box = generic.ArrayObject(generic.NumberObject(n) for n in (0, 0, 595, 842))
        page = dictionary(Type=name("/Page"), Parent=writer.root.raw_get("/Pages"), MediaBox=box)
        return [*kids, writer.add_object(page)]

    return change_pages(letter.pdf, more)


@added
def a_page_cut_down(letter: Letter) -> bytes:
    """The page is cropped, so that only its upper half is visible."""

    def change(writer: Any) -> None:
        reference = page_of(writer)
        half = generic.ArrayObject(generic.NumberObject(n) for n in (0, 421, 595, 842))
        reference.get_object()["/CropBox"] = half
        writer.mark_update(reference)

    return updated(letter.pdf, change)


def attached(writer: Any) -> Any:
    """Return the array of names and file specifications of the letter's attachments."""
    return writer.root["/Names"]["/EmbeddedFiles"]["/Names"]


@added
def a_changed_attachment(letter: Letter) -> bytes:
    """The pages are genuine, but the embedded list of works is replaced."""

    def change(writer: Any) -> None:
        files = attached(writer)[3]["/EF"]
        files["/F"] = writer.add_object(drawing(b"number,title\r\n", Type=name("/EmbeddedFile")))
        writer.update_container(files)

    return updated(letter.pdf, change)


@added
def one_attachment_more(letter: Letter) -> bytes:
    """An annex that nobody approved is attached to the sealed letter."""

    def change(writer: Any) -> None:
        data = writer.add_object(drawing(b"Price list", Type=name("/EmbeddedFile")))
        files = attached(writer)
        files += [
            text("terms.txt"),
            dictionary(Type=name("/Filespec"), F=text("terms.txt"), EF=dictionary(F=data)),
        ]
        writer.update_container(files)

    return updated(letter.pdf, change)


@added
def attachments_under_each_others_names(letter: Letter) -> bytes:
    """The attachments' names are swapped, so a program that requests the record gets another file."""

    def change(writer: Any) -> None:
        files = attached(writer)
        first, second = files.raw_get(1), files.raw_get(3)
        files[1], files[3] = second, first
        writer.update_container(files)

    return updated(letter.pdf, change)


@added
def what_proves_certificates(letter: Letter) -> bytes:
    """Validation data (DSS) may be added to a signed PDF, and other content can be smuggled in with it."""

    def change(writer: Any) -> None:
        writer.root["/DSS"] = writer.add_object(dictionary(Type=name("/DSS"), Certs=generic.ArrayObject()))
        writer.update_root()

    return updated(letter.pdf, change, quietly=True)


@forgery(StepName.coverage, "Behind the letter there is more")
def an_archival_copy_with_other_words(letter: Letter) -> Shown:
    """A forger with the log key registers altered content as the validation data of an archival copy."""
    pdf = a_page_painted_over(letter)
    entry = json.loads(entry_of({letter.edition: replace(letter.own, pdf=pdf)}, kind=ARCHIVED))
    digests = entry["payload"]["editions"][letter.edition.value]
    digests |= {"size": len(letter.pdf), "original": digest_bytes(letter.pdf)}
    return Shown(pdf, proofs_of([b"before", canonical(entry)])[1])


@added
def an_update_in_object_streams(letter: Letter) -> bytes:
    """The new text uses object and xref streams, which simple checks do not inspect."""

    def change(writer: Any) -> None:
        writer.stream_xrefs = True
        packed = writer.prepare_object_stream()
        writer.add_stream_to_page(0, writer.add_object(drawing(PAINT)))
        writer.add_object(dictionary(Title=text("x")), obj_stream=packed)

    return updated(letter.pdf, change)
