"""Forgeries that append data. The signed bytes are unchanged, so many viewers still accept the seal."""

import json
from collections.abc import Callable
from dataclasses import replace
from functools import wraps
from typing import Any

from pyhanko.pdf_utils import generic

from portal.core.digest import canonical_json, digest_bytes
from portal.letters.verification.steps import ARCHIVED_ENTRY_KIND
from portal.letters.verification.verdict import StepName
from tests.letters.forgeries import ForgedFile, GenuineLetter, forgery
from tests.letters.forgeries.genuine import make_issue_entry
from tests.letters.forgeries.tools import (
    PAINT,
    add_annotation,
    append_revision,
    get_first_page,
    make_box,
    make_content_stream,
    make_form_xobject,
    make_pdf_dictionary,
    name,
    text,
)
from tests.support.letters.seal_examples import make_log_proofs

ADDED = "not covered by the signature"


def appending_forgery(make: Any) -> Any:
    """Register a forgery that appends data, which the coverage step detects."""
    return forgery(StepName.coverage, ADDED)(make)


def revision_forgery(*, quietly: bool = False) -> Callable[[Any], Any]:
    """Register a function that makes its changes with the writer of an appended revision."""

    def register(change: Any) -> Any:
        make = wraps(change)(lambda letter: append_revision(letter.pdf, change, quietly=quietly))
        return appending_forgery(make)

    return register


def cover_first_page(writer: Any, subtype: str, **entries: Any) -> None:
    """Add an annotation that covers most of the first page."""
    add_annotation(writer, subtype, Rect=make_box(60, 300, 540, 700), F=generic.NumberObject(4), **entries)


@appending_forgery
def appended_newline(letter: GenuineLetter) -> bytes:
    """An empty line looks harmless, but changes the digest that the register is searched for."""
    return letter.pdf + b"\n"


@revision_forgery()
def a_page_painted_over(writer: Any) -> None:
    """An appended revision paints over the demands."""
    writer.add_stream_to_page(0, writer.add_object(make_content_stream(PAINT)))


@revision_forgery()
def a_hidden_layer(writer: Any) -> None:
    """Alternative text is in a hidden layer, and appears when the layer is switched on."""
    group = writer.add_object(make_pdf_dictionary(Type=name("/OCG"), Name=text("Terms")))
    off = make_pdf_dictionary(OFF=generic.ArrayObject([group]), Order=generic.ArrayObject([group]))
    writer.root["/OCProperties"] = make_pdf_dictionary(OCGs=generic.ArrayObject([group]), D=off)
    writer.update_root()
    layer = make_content_stream(b"/OC /Terms BDC " + PAINT + b" EMC")
    resources = make_pdf_dictionary(Properties=make_pdf_dictionary(Terms=group))
    writer.add_stream_to_page(0, writer.add_object(layer), resources=resources)


@revision_forgery()
def a_note_over_the_text(writer: Any) -> None:
    """An annotation that looks like part of the page adds text that the association never wrote."""
    cover_first_page(writer, "/FreeText", Contents=text("We withdraw all demands."))


@revision_forgery()
def a_rubber_stamp(writer: Any) -> None:
    """A stamp annotation covers the page, and annotations are often allowed after signing."""
    add_annotation(writer, "/Stamp", AP=make_pdf_dictionary(N=writer.add_object(make_form_xobject(PAINT))))


@revision_forgery()
def a_link_to_another_portal(writer: Any) -> None:
    """A reader who clicks the page to verify the letter lands on the forger's fake portal."""
    action = make_pdf_dictionary(S=name("/URI"), URI=text("https://portal.forger.example/verify"))
    cover_first_page(writer, "/Link", A=action)


@revision_forgery()
def a_form_field(writer: Any) -> None:
    """A form field covers the deadline, and many viewers do not treat form filling as a change."""
    field = add_annotation(writer, "/Widget", FT=name("/Tx"), T=text("deadline"), V=text("31 December 2036"))
    writer.root["/AcroForm"]["/Fields"].append(field)
    writer.update_container(writer.root["/AcroForm"]["/Fields"])


def set_open_action(writer: Any, action: Any) -> None:
    writer.root["/OpenAction"] = action
    writer.update_root()


@revision_forgery()
def a_script(writer: Any) -> None:
    """A script runs when the letter is opened and changes what is displayed."""
    code = text("this.getField('deadline').value = '31 December 2036';")
    set_open_action(writer, make_pdf_dictionary(S=name("/JavaScript"), JS=code))


@revision_forgery()
def launch_action(writer: Any) -> None:
    """The letter is trusted, so the program that it launches is trusted too."""
    set_open_action(writer, make_pdf_dictionary(S=name("/Launch"), F=text("invoice.exe")))


@revision_forgery()
def altered_metadata(writer: Any) -> None:
    """The forger controls the title that window captions and search results show."""
    writer.set_info(writer.add_object(make_pdf_dictionary(Title=text("Letter of consent"))))


@revision_forgery(quietly=True)
def altered_xmp_metadata(writer: Any) -> None:
    """Archives file the letter under the date and author in its XMP packet."""
    packet = make_content_stream(
        b"<x:xmpmeta xmlns:x='adobe:ns:meta/'/>", Type=name("/Metadata"), Subtype=name("/XML")
    )
    writer.root["/Metadata"] = writer.add_object(packet)
    writer.update_root()


def get_pages(writer: Any) -> list[Any]:
    return list(writer.root["/Pages"]["/Kids"])


def set_pages(writer: Any, kids: list[Any]) -> None:
    pages = writer.root["/Pages"]
    pages["/Kids"] = generic.ArrayObject(kids)
    pages["/Count"] = generic.NumberObject(len(kids))
    writer.update_container(pages)


@revision_forgery()
def swapped_pages(writer: Any) -> None:
    """Every page is genuine, but reordering them changes the meaning."""
    set_pages(writer, get_pages(writer)[::-1])


@revision_forgery()
def removed_page(writer: Any) -> None:
    """Without its first page, the letter demands nothing."""
    set_pages(writer, get_pages(writer)[1:])


@revision_forgery()
def added_page(writer: Any) -> None:
    """A page of terms that nobody approved is added at the end."""
    parent = writer.root.raw_get("/Pages")
    page = make_pdf_dictionary(Type=name("/Page"), Parent=parent, MediaBox=make_box(0, 0, 595, 842))
    set_pages(writer, [*get_pages(writer), writer.add_object(page)])


@revision_forgery()
def cropped_page(writer: Any) -> None:
    """The page is cropped, so that only its upper half is visible."""
    reference = get_first_page(writer)
    reference.get_object()["/CropBox"] = make_box(0, 421, 595, 842)
    writer.mark_update(reference)


def get_attachments(writer: Any) -> Any:
    """Return the array of names and file specifications of the letter's attachments."""
    return writer.root["/Names"]["/EmbeddedFiles"]["/Names"]


@revision_forgery()
def a_changed_attachment(writer: Any) -> None:
    """The pages are genuine, but the embedded list of works is replaced."""
    files = get_attachments(writer)[3]["/EF"]
    files["/F"] = writer.add_object(make_content_stream(b"number,title\r\n", Type=name("/EmbeddedFile")))
    writer.update_container(files)


@revision_forgery()
def added_attachment(writer: Any) -> None:
    """An annex that nobody approved is attached to the sealed letter."""
    data = writer.add_object(make_content_stream(b"Price list", Type=name("/EmbeddedFile")))
    files = get_attachments(writer)
    files += [
        text("terms.txt"),
        make_pdf_dictionary(Type=name("/Filespec"), F=text("terms.txt"), EF=make_pdf_dictionary(F=data)),
    ]
    writer.update_container(files)


@revision_forgery()
def swapped_attachment_names(writer: Any) -> None:
    """The attachments' names are swapped, so a program that requests the record gets another file."""
    files = get_attachments(writer)
    first, second = files.raw_get(1), files.raw_get(3)
    files[1], files[3] = second, first
    writer.update_container(files)


@revision_forgery(quietly=True)
def appended_validation_data(writer: Any) -> None:
    """Validation data (DSS) may be added to a signed PDF, and other content can be smuggled in with it."""
    writer.root["/DSS"] = writer.add_object(
        make_pdf_dictionary(Type=name("/DSS"), Certs=generic.ArrayObject())
    )
    writer.update_root()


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


@revision_forgery()
def an_update_in_object_streams(writer: Any) -> None:
    """The new text uses object and xref streams, which simple checks do not inspect."""
    writer.stream_xrefs = True
    object_stream = writer.prepare_object_stream()
    writer.add_stream_to_page(0, writer.add_object(make_content_stream(PAINT)))
    writer.add_object(make_pdf_dictionary(Title=text("x")), obj_stream=object_stream)
