"""Forgeries that append data. The signed bytes are unchanged, so many viewers still accept the seal."""

import json
from dataclasses import replace
from typing import Any

from pyhanko.pdf_utils import generic

from portal.core.digest import canonical_json, digest_bytes
from portal.letters.verification.steps import ARCHIVED_ENTRY_KIND
from portal.letters.verification.verdict import StepName
from tests.letters.forgeries import ForgedFile, GenuineLetter, forgery
from tests.letters.forgeries.genuine import make_issue_entry, make_log_proofs
from tests.letters.forgeries.tools import (
    PAINT,
    append_revision,
    get_first_page,
    make_content_stream,
    make_form_xobject,
    make_pdf_dictionary,
    name,
    text,
)

ADDED = "not covered by the signature"


def appending_forgery(make: Any) -> Any:
    """Register a forgery that appends data, which the coverage step detects."""
    return forgery(StepName.coverage, ADDED)(make)


def add_annotation(pdf: bytes, **entries: Any) -> bytes:
    """Return *pdf* with an annotation that covers most of its first page."""

    def change(writer: Any) -> None:
        box = generic.ArrayObject(generic.NumberObject(n) for n in (60, 300, 540, 700))
        note = make_pdf_dictionary(Type=name("/Annot"), Rect=box, F=generic.NumberObject(4), **entries)
        writer.register_annotation(get_first_page(writer), writer.add_object(note))

    return append_revision(pdf, change)


@appending_forgery
def appended_newline(letter: GenuineLetter) -> bytes:
    """An empty line looks harmless, but changes the digest that the register is searched for."""
    return letter.pdf + b"\n"


@appending_forgery
def a_page_painted_over(letter: GenuineLetter) -> bytes:
    """An appended revision paints over the demands."""
    return append_revision(
        letter.pdf, lambda writer: writer.add_stream_to_page(0, writer.add_object(make_content_stream(PAINT)))
    )


@appending_forgery
def a_hidden_layer(letter: GenuineLetter) -> bytes:
    """Alternative text is in a hidden layer, and appears when the layer is switched on."""

    def change(writer: Any) -> None:
        group = writer.add_object(make_pdf_dictionary(Type=name("/OCG"), Name=text("Terms")))
        off = make_pdf_dictionary(OFF=generic.ArrayObject([group]), Order=generic.ArrayObject([group]))
        writer.root["/OCProperties"] = make_pdf_dictionary(OCGs=generic.ArrayObject([group]), D=off)
        writer.update_root()
        layer = make_content_stream(b"/OC /Terms BDC " + PAINT + b" EMC")
        resources = make_pdf_dictionary(Properties=make_pdf_dictionary(Terms=group))
        writer.add_stream_to_page(0, writer.add_object(layer), resources=resources)

    return append_revision(letter.pdf, change)


@appending_forgery
def a_note_over_the_text(letter: GenuineLetter) -> bytes:
    """An annotation that looks like part of the page adds text that the association never wrote."""
    return add_annotation(letter.pdf, Subtype=name("/FreeText"), Contents=text("We withdraw all demands."))


@appending_forgery
def a_rubber_stamp(letter: GenuineLetter) -> bytes:
    """A stamp annotation covers the page, and annotations are often allowed after signing."""

    def change(writer: Any) -> None:
        appearance = writer.add_object(make_form_xobject(PAINT))
        stamp = make_pdf_dictionary(
            Type=name("/Annot"), Subtype=name("/Stamp"), AP=make_pdf_dictionary(N=appearance)
        )
        writer.register_annotation(get_first_page(writer), writer.add_object(stamp))

    return append_revision(letter.pdf, change)


@appending_forgery
def a_link_to_another_portal(letter: GenuineLetter) -> bytes:
    """A reader who clicks the page to verify the letter lands on the forger's fake portal."""
    action = make_pdf_dictionary(S=name("/URI"), URI=text("https://portal.forger.example/verify"))
    return add_annotation(letter.pdf, Subtype=name("/Link"), A=action)


@appending_forgery
def a_form_field(letter: GenuineLetter) -> bytes:
    """A form field covers the deadline, and many viewers do not treat form filling as a change."""

    def change(writer: Any) -> None:
        entries = {
            "Subtype": name("/Widget"),
            "FT": name("/Tx"),
            "T": text("deadline"),
            "V": text("31 December 2036"),
        }
        field = writer.add_object(make_pdf_dictionary(Type=name("/Annot"), **entries))
        writer.register_annotation(get_first_page(writer), field)
        writer.root["/AcroForm"]["/Fields"].append(field)
        writer.update_container(writer.root["/AcroForm"]["/Fields"])

    return append_revision(letter.pdf, change)


def set_open_action(pdf: bytes, action: Any) -> bytes:
    def change(writer: Any) -> None:
        writer.root["/OpenAction"] = action
        writer.update_root()

    return append_revision(pdf, change)


@appending_forgery
def a_script(letter: GenuineLetter) -> bytes:
    """A script runs when the letter is opened and changes what is displayed."""
    code = text("this.getField('deadline').value = '31 December 2036';")
    return set_open_action(letter.pdf, make_pdf_dictionary(S=name("/JavaScript"), JS=code))


@appending_forgery
def launch_action(letter: GenuineLetter) -> bytes:
    """The letter is trusted, so the program that it launches is trusted too."""
    return set_open_action(letter.pdf, make_pdf_dictionary(S=name("/Launch"), F=text("invoice.exe")))


@appending_forgery
def altered_metadata(letter: GenuineLetter) -> bytes:
    """The forger controls the title that window captions and search results show."""

    def change(writer: Any) -> None:
        writer.set_info(writer.add_object(make_pdf_dictionary(Title=text("Letter of consent"))))

    return append_revision(letter.pdf, change)


@appending_forgery
def altered_xmp_metadata(letter: GenuineLetter) -> bytes:
    """Archives file the letter under the date and author in its XMP packet."""

    def change(writer: Any) -> None:
        packet = make_content_stream(
            b"<x:xmpmeta xmlns:x='adobe:ns:meta/'/>", Type=name("/Metadata"), Subtype=name("/XML")
        )
        writer.root["/Metadata"] = writer.add_object(packet)
        writer.update_root()

    return append_revision(letter.pdf, change, quietly=True)


def change_pages(pdf: bytes, change: Any) -> bytes:
    """Return *pdf* with its list of pages rewritten by *change*."""

    def rewrite(writer: Any) -> None:
        pages = writer.root["/Pages"]
        kids = change(list(pages["/Kids"]), writer)
        pages["/Kids"] = generic.ArrayObject(kids)
        pages["/Count"] = generic.NumberObject(len(kids))
        writer.update_container(pages)

    return append_revision(pdf, rewrite)


@appending_forgery
def swapped_pages(letter: GenuineLetter) -> bytes:
    """Every page is genuine, but reordering them changes the meaning."""
    return change_pages(letter.pdf, lambda kids, _writer: [*kids[::-1]])


@appending_forgery
def removed_page(letter: GenuineLetter) -> bytes:
    """Without its first page, the letter demands nothing."""
    return change_pages(letter.pdf, lambda kids, _writer: kids[1:])


@appending_forgery
def added_page(letter: GenuineLetter) -> bytes:
    """A page of terms that nobody approved is added at the end."""

    def append_page(kids: list[Any], writer: Any) -> list[Any]:
        box = generic.ArrayObject(generic.NumberObject(n) for n in (0, 0, 595, 842))
        page = make_pdf_dictionary(Type=name("/Page"), Parent=writer.root.raw_get("/Pages"), MediaBox=box)
        return [*kids, writer.add_object(page)]

    return change_pages(letter.pdf, append_page)


@appending_forgery
def cropped_page(letter: GenuineLetter) -> bytes:
    """The page is cropped, so that only its upper half is visible."""

    def change(writer: Any) -> None:
        reference = get_first_page(writer)
        half = generic.ArrayObject(generic.NumberObject(n) for n in (0, 421, 595, 842))
        reference.get_object()["/CropBox"] = half
        writer.mark_update(reference)

    return append_revision(letter.pdf, change)


def get_attachments(writer: Any) -> Any:
    """Return the array of names and file specifications of the letter's attachments."""
    return writer.root["/Names"]["/EmbeddedFiles"]["/Names"]


@appending_forgery
def a_changed_attachment(letter: GenuineLetter) -> bytes:
    """The pages are genuine, but the embedded list of works is replaced."""

    def change(writer: Any) -> None:
        files = get_attachments(writer)[3]["/EF"]
        files["/F"] = writer.add_object(make_content_stream(b"number,title\r\n", Type=name("/EmbeddedFile")))
        writer.update_container(files)

    return append_revision(letter.pdf, change)


@appending_forgery
def added_attachment(letter: GenuineLetter) -> bytes:
    """An annex that nobody approved is attached to the sealed letter."""

    def change(writer: Any) -> None:
        data = writer.add_object(make_content_stream(b"Price list", Type=name("/EmbeddedFile")))
        files = get_attachments(writer)
        files += [
            text("terms.txt"),
            make_pdf_dictionary(Type=name("/Filespec"), F=text("terms.txt"), EF=make_pdf_dictionary(F=data)),
        ]
        writer.update_container(files)

    return append_revision(letter.pdf, change)


@appending_forgery
def swapped_attachment_names(letter: GenuineLetter) -> bytes:
    """The attachments' names are swapped, so a program that requests the record gets another file."""

    def change(writer: Any) -> None:
        files = get_attachments(writer)
        first, second = files.raw_get(1), files.raw_get(3)
        files[1], files[3] = second, first
        writer.update_container(files)

    return append_revision(letter.pdf, change)


@appending_forgery
def appended_validation_data(letter: GenuineLetter) -> bytes:
    """Validation data (DSS) may be added to a signed PDF, and other content can be smuggled in with it."""

    def change(writer: Any) -> None:
        writer.root["/DSS"] = writer.add_object(
            make_pdf_dictionary(Type=name("/DSS"), Certs=generic.ArrayObject())
        )
        writer.update_root()

    return append_revision(letter.pdf, change, quietly=True)


@forgery(StepName.coverage, "has been appended to the letter")
def archival_copy_with_altered_content(letter: GenuineLetter) -> ForgedFile:
    """A forger with the log key registers altered content as the validation data of an archival copy."""
    pdf = a_page_painted_over(letter)
    entry = json.loads(
        make_issue_entry({letter.edition: replace(letter.own, pdf=pdf)}, kind=ARCHIVED_ENTRY_KIND)
    )
    digests = entry["payload"]["editions"][letter.edition.value]
    digests |= {"size": len(letter.pdf), "original": digest_bytes(letter.pdf)}
    return ForgedFile(pdf, make_log_proofs([b"before", canonical_json(entry)])[1])


@appending_forgery
def an_update_in_object_streams(letter: GenuineLetter) -> bytes:
    """The new text uses object and xref streams, which simple checks do not inspect."""

    def change(writer: Any) -> None:
        writer.stream_xrefs = True
        object_stream = writer.prepare_object_stream()
        writer.add_stream_to_page(0, writer.add_object(make_content_stream(PAINT)))
        writer.add_object(make_pdf_dictionary(Title=text("x")), obj_stream=object_stream)

    return append_revision(letter.pdf, change)
