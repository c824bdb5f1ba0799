"""Hostile text in a letter is either shown literally everywhere or rejected with its location.

`HARMLESS` texts are published together and read back from each output format (`READERS`). `REJECTED`
texts are saved, so that no input is lost, but are reported with their locations and block publishing.
"""

import io
from collections.abc import Callable, Mapping
from io import BytesIO
from itertools import takewhile
from types import SimpleNamespace
from zipfile import ZipFile

import pikepdf
import pytest
from flask import Flask
from lxml import etree

from portal import db
from portal.core.errors import ValidationError
from portal.document.document import Block, BlockKind, Document, Section
from portal.document.markup import SpanKind, parse_spans
from portal.document.plain_text import document_to_source
from portal.document.validation import find_document_errors
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.letters.pdf.letter import render_letter_pdf
from portal.notifications.content.rendering import render_email
from tests.support.app import client_of
from tests.support.html_checks import page, text_of
from tests.support.letters.form_records import strip_headers_and_footers
from tests.support.pdf.examples import make_sample_letter
from tests.support.pdf.poppler import extract_pdf_pages
from tests.support.scenario import SignoffScenario
from tests.support.scenarios.shared_draft import get_form_fields

pytestmark = [
    pytest.mark.hostile("a text that is more than its words"),
    pytest.mark.scenario(count=2, stub_lists=False),
]

HARMLESS = {
    "one long word": "W" * 4_900,  # First, because a page break could put a footnote inside it.
    "script": "<script>alert(document.cookie)</script>",
    "image tag": '<img src="/etc/passwd" onerror="alert(1)"> and <img src=//evil.example/a.png>',
    "attribute breakout": "\"'><svg/onload=alert(1)><!--",
    "element breakout": "]]> --> </textarea></title></p> <?xml?> <!DOCTYPE x [<!ENTITY e SYSTEM 'file:///etc/passwd'>]>",
    "entities": "&lt;b&gt; &amp;amp; &#x202E; &e;",
    "formats": "%s %(name)s %n $(id) `id",
    "unclosed template syntax": "{{ 7*7 and {% raw",
    "PDF operators": r") Tj ET /JS (app.alert(1)) \) \051 >> endobj",
    "spreadsheet": '=HYPERLINK("https://evil.example","A1")',
    "header": "Bcc: everybody@association.example",
    "marks around markup": "*<b>not bold</b>* and a note^[<i>not italic</i> https://evil.example]",
    "escaped markup": r"3 \* 4, \^[no note\], snake_case_name, a^2",
    "right to left": "The companies שלום and *עולם* agree.",
    "many accents": "Z" + "\u0301" * 60 + "algo",
    "many marks": "*a* b^[c] " * 100 + "d",
}

REJECTED = {
    "right-to-left override": ("Acme \u202ecnI.", "U+202E"),
    "isolated": ("Acme \u2067Inc.\u2069", "U+2067"),
    "zero width": ("Ac\u200bme", "U+200B"),
    "joined": ("Ac\u200dme", "U+200D"),
    "byte order mark": ("\ufeffAcme", "U+FEFF"),
    "soft hyphen": ("Ac\u00adme", "U+00AD"),
    "private use": ("Ac\ue000me", "U+E000"),
    "no glyph": ("A clip 𠀀", "U+20000"),
    "too long": ("long " * 2_000 + "end", "5,000 characters or fewer"),
}  # fmt: skip

NOT_BY_FORM = {
    "NUL": ("Ac\0me", "U+0000"),
    "escape": ("Ac\x1b[31mme", "U+001B"),
    "lone surrogate": ("Ac\ud800me", "U+D800"),
}
"""Characters that forms reject (`portal.web.access`) but a file could contain."""


def letter_of(texts: Mapping[str, str], subject: str = "A request") -> Document:
    """Return a letter with *texts* as paragraphs p1, p2, … and one demand, in both languages."""
    blocks = [Block(f"p{n}", BlockKind.paragraph, text) for n, text in enumerate(texts.values(), 1)]
    section = Section("standing", "Who we are", (*blocks, Block("d1", BlockKind.demand, "Stop.", number=1)))
    codes = ("en", "ja")
    return Document(
        languages=codes,
        prevails="en",
        subject=dict.fromkeys(codes, subject),
        sections=dict.fromkeys(codes, (section,)),
    )


def submit_in_editor(app: Flask, scenario: SignoffScenario, document: Document, **more: str) -> str:
    """Submit *document* in the editor, to save it or with ``preview``, and return the resulting page."""
    client, url = client_of(app, scenario.staff), f"/drafts/{scenario.letter_id}/edit"
    form = get_form_fields(client.get(url).text)
    form |= {f"text_{code}": document_to_source(document, code) for code in document.languages}
    response = client.post(url, data=form | more, follow_redirects=True)
    assert response.status_code == 200
    return str(response.text)


# --- Output formats ----------------------------------------------------------------------------------


def read_html_text(app: Flask, scenario: SignoffScenario, document: Document) -> str:
    """Return the letter's text on the signing page, after checking that it has only allowed elements."""
    with pytest.MonkeyPatch.context() as patch:  # Readiness checks would reject this letter.
        patch.setattr("portal.signoffs.rounds.opening.allows_opening", lambda _items: True)
        scenario.open()
    response = client_of(app, scenario.signatories[scenario.member_ids[0]]).get(
        f"/rounds/{scenario.round.id}/sign"
    )
    letter = next(element for element in page(response.text).iter("article") if element.get("lang") == "en")
    assert {element.tag for element in letter.iter()} <= {
        *("article", "h2", "h3", "p", "strong", "em", "sup", "a", "span", "ol", "li")
    }
    ids = {f"#{element.get('id')}" for element in letter.iter() if element.get("id")}
    assert {
        element.get("href") for element in letter.iter("a")
    } == ids  # Each footnote marker links to its note, and back.
    return text_of(letter)


def read_pdf_text(app: Flask, scenario: SignoffScenario, document: Document) -> str:
    """Return the PDF's text, after checking that the file has no scripts and only its own link."""
    record, schedule = make_sample_letter()
    record |= {"sections": document.as_json()["sections"]}
    pdf = render_letter_pdf(record, schedule)
    assert not any(key in pdf for key in (b"/JavaScript", b"/JS", b"/Launch", b"/OpenAction"))
    with pikepdf.open(io.BytesIO(pdf)) as file:
        links = {str(link.A.URI) for sheet in file.pages for link in sheet.get("/Annots", ())}
    assert links == {record["verify_url"]}
    return "\n".join(
        strip_headers_and_footers(page_text.partition("\n")[2])
        for page_text in extract_pdf_pages(pdf, "-raw")
    )


def read_word_text(app: Flask, scenario: SignoffScenario, document: Document) -> str:
    """Return the Word file's text, after checking that the file has no external references."""
    revision = db.read(drafting.get_letter, scenario.staff, letter_id=scenario.letter_id).latest
    response = client_of(app, scenario.signatories[scenario.member_ids[0]]).get(
        f"/revisions/{revision.id}.docx"
    )
    with ZipFile(BytesIO(response.data)) as file:
        assert not any(b"TargetMode" in file.read(name) for name in file.namelist() if name.endswith(".rels"))
        text_nodes = etree.fromstring(file.read("word/document.xml")).iter("{*}t")
    return "".join(element.text or "" for element in text_nodes)


READERS: dict[str, Callable[[Flask, SignoffScenario, Document], str]] = {
    "HTML": read_html_text,
    "PDF": read_pdf_text,
    "Word": read_word_text,
}
"""Functions that return the letter's text in each output format."""


def strip_spacing(text: str) -> str:
    """Remove whitespace and direction marks, which differ between output formats."""
    return "".join(
        char for char in text if not char.isspace() and char not in "\u202a\u202b\u202c\u200e\u200f"
    )


@pytest.mark.integration
@pytest.mark.asvs("1.1.2", "1.2.1", "1.3.5")
def test_hostile_text_is_shown_literally_in_html_pdf_and_word(app: Flask, scenario: SignoffScenario) -> None:
    document = letter_of(HARMLESS)
    assert find_document_errors(document) == ()
    submit_in_editor(app, scenario, document, preview="yes")
    submit_in_editor(app, scenario, document)
    saved_blocks = (
        db.read(working_copy.parse_working_copy, scenario.staff, letter_id=scenario.letter_id)
        .sections["en"][0]
        .blocks
    )
    assert [block.text for block in saved_blocks] == [*HARMLESS.values(), "Stop."]
    scenario.publish("Hostile.")
    for output, reader in READERS.items():
        output_text = strip_spacing(reader(app, scenario, document))
        for name, text in HARMLESS.items():
            spans = takewhile(lambda span: span.kind is not SpanKind.note, parse_spans(text))
            assert strip_spacing("".join(span.text for span in spans)) in output_text, (
                f"{name} is incomplete in {output}"
            )


@pytest.mark.variation
@pytest.mark.asvs("1.1.2", "2.2.1")
def test_unprintable_text_is_saved_but_reported_and_blocks_publishing(
    app: Flask, scenario: SignoffScenario
) -> None:
    document = letter_of({name: text for name, (text, _) in REJECTED.items()})
    submit_in_editor(app, scenario, document, preview="yes")
    page_text = text_of(page(submit_in_editor(app, scenario, document)))
    errors = {problem.where: problem.message.render("en") for problem in find_document_errors(document)}
    for n, (name, (_, reason)) in enumerate(REJECTED.items(), 1):
        assert reason in errors[f"en/standing/p{n}"], name
        assert f"{errors[f'en/standing/p{n}']}" in page_text, name
    with pytest.raises(ValidationError):
        scenario.publish("Hostile.")


@pytest.mark.parametrize("name", NOT_BY_FORM)
def test_control_characters_and_surrogates_fail_document_validation(name: str) -> None:
    text, reason = NOT_BY_FORM[name]
    (problem, _japanese) = find_document_errors(letter_of({name: text}))
    assert problem.where == "en/standing/p1"
    assert reason in problem.message.render("en")


HEADERS = "A request\r\nBcc: everybody@association.example\r\n\r\n<b>%(n)s</b> {{ 7 }}"


def test_line_break_in_letter_subject_cannot_inject_email_header() -> None:
    """The subject is the only text of a letter that goes into email."""
    context = {
        "subject": {"en": HEADERS, "ja": HEADERS}, "revision": 2, "deadline": "2026-12-05T09:00:00+00:00",
        "round_id": "r", "revision_digest": "sha256:0", "member": {}, "reader": "",
    }  # fmt: skip
    mail = SimpleNamespace(base_url="https://portal.association.example", timezone="Asia/Tokyo")
    subject, text = render_email("signoffs/opened", "en", context, mail)
    assert subject.splitlines() == [subject]
    assert "A request Bcc: everybody" in subject  # The line break has become a space.
    assert "<b>%(n)s</b> {{ 7 }}" in text
