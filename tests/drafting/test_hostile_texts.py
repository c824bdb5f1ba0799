"""What must not work in a letter, on its whole way: harmless text everywhere, or refused with its place.

`HARMLESS` texts are published together and read back wherever a letter is read (`READERS`); `REFUSED` ones are
saved, since nothing is lost that somebody typed, and named with their places before anything is published.
"""

from collections.abc import Callable, Mapping
from io import BytesIO
from itertools import takewhile
from types import SimpleNamespace
from zipfile import ZipFile

import pytest
from flask import Flask
from lxml import etree

from portal import db
from portal.core.errors import ValidationError
from portal.drafting import service as drafting
from portal.drafting.text.document import Block, BlockKind, Document, Section
from portal.drafting.text.markup import SpanKind, parse_spans
from portal.drafting.text.plain_text import document_to_source
from portal.drafting.text.validation import find_document_errors
from portal.letters.pdf.letter import render_letter_pdf
from portal.notifications import delivery
from tests.application.html_checks import page, text_of
from tests.application.small_app import client_of
from tests.drafting.views.test_editor import fields
from tests.letters.pdf.test_letter import without_furniture
from tests.lib.pdf.examples import make_sample_letter
from tests.lib.pdf.poppler import extract_pdf_pages
from tests.signoffs.stage import SignoffScenario, build_scenario

pytestmark = pytest.mark.hostile("a text that is more than its words")

HARMLESS = {
    "one long word": "W" * 4_900,  # first: what a page cuts may have a footnote in between
    "script": "<script>alert(document.cookie)</script>",
    "picture": '<img src="/etc/passwd" onerror="alert(1)"> and <img src=//evil.example/a.png>',
    "out of an attribute": "\"'><svg/onload=alert(1)><!--",
    "out of other things": "]]> --> </textarea></title></p> <?xml?> <!DOCTYPE x [<!ENTITY e SYSTEM 'file:///etc/passwd'>]>",
    "entities": "&lt;b&gt; &amp;amp; &#x202E; &e;",
    "formats": "%s %(name)s %n $(id) `id",
    "half a brace": "{{ 7*7 and {% raw",
    "PDF operators": r") Tj ET /JS (app.alert(1)) \) \051 >> endobj",
    "spreadsheet": '=HYPERLINK("https://evil.example","A1")',
    "header": "Bcc: everybody@association.example",
    "marks around markup": "*<b>not bold</b>* and a note^[<i>not italic</i> https://evil.example]",
    "marks that are none": r"3 \* 4, \^[no note\], snake_case_name, a^2",
    "right to left": "The companies שלום and *עולם* agree.",
    "many accents": "Z" + "\u0301" * 60 + "algo",
    "many marks": "*a* b^[c] " * 100 + "d",
}

REFUSED = {
    "turned around": ("Acme \u202ecnI.", "U+202E"),
    "isolated": ("Acme \u2067Inc.\u2069", "U+2067"),
    "zero width": ("Ac\u200bme", "U+200B"),
    "joined": ("Ac\u200dme", "U+200D"),
    "byte order mark": ("\ufeffAcme", "U+FEFF"),
    "soft hyphen": ("Ac\u00adme", "U+00AD"),
    "private use": ("Ac\ue000me", "U+E000"),
    "no typeface": ("A clip 𠀀", "U+20000"),
    "too long": ("long " * 2_000 + "end", "5,000 characters or fewer"),
}  # fmt: skip

NOT_BY_FORM = {
    "NUL": ("Ac\0me", "U+0000"),
    "escape": ("Ac\x1b[31mme", "U+001B"),
    "half a pair": ("Ac\ud800me", "U+D800"),
}
"""What no form lets in (`portal.web.access`); a file could."""


def letter_of(texts: Mapping[str, str], subject: str = "A request") -> Document:
    """The texts as paragraphs p1, p2 … of one section, the same in both languages, and a demand."""
    blocks = [Block(f"p{n}", BlockKind.paragraph, text) for n, text in enumerate(texts.values(), 1)]
    section = Section("standing", "Who we are", (*blocks, Block("d1", BlockKind.demand, "Stop.", 1)))
    codes = ("en", "ja")
    return Document(codes, "en", dict.fromkeys(codes, subject), dict.fromkeys(codes, (section,)))


@pytest.fixture
def stage(app: Flask) -> SignoffScenario:
    return build_scenario(2)


def typed(app: Flask, stage: SignoffScenario, document: Document, **more: str) -> str:
    """The editor's page after *document* was typed into it and saved (or looked at, with ``preview``)."""
    client, address = client_of(app, stage.staff), f"/drafts/{stage.letter_id}/edit"
    form = fields(client.get(address).text)
    form |= {f"text_{code}": document_to_source(document, code) for code in document.languages}
    answer = client.post(address, data=form | more, follow_redirects=True)
    assert answer.status_code == 200
    return str(answer.text)


# --- where a letter is read -------------------------------------------------------------------------


def on_pages(app: Flask, stage: SignoffScenario, document: Document) -> str:
    """The text as a member reads it, in the vote; nothing in it is an element that a letter does not have."""
    with pytest.MonkeyPatch.context() as patch:  # such a letter would not be put to the vote
        patch.setattr("portal.signoffs.rounds.readiness.allows_opening", lambda _items: True)
        stage.open()
    answer = client_of(app, stage.signatories[stage.member_ids[0]]).get(f"/rounds/{stage.round.id}/sign")
    letter = next(one for one in page(answer.text).iter("article") if one.get("lang") == "en")
    assert {one.tag for one in letter.iter()} <= {
        *("article", "h2", "h3", "p", "strong", "em", "sup", "a", "span", "ol", "li")
    }
    ids = {f"#{one.get('id')}" for one in letter.iter() if one.get("id")}
    assert {one.get("href") for one in letter.iter("a")} == ids  # each mark leads to its note, and back
    return text_of(letter)


def on_paper(app: Flask, stage: SignoffScenario, document: Document) -> str:
    """The text as it is copied out of the PDF."""
    record, schedule = make_sample_letter()
    record |= {"sections": document.as_json()["sections"]}
    pdf = render_letter_pdf(record, schedule)
    assert not any(key in pdf for key in (b"/JavaScript", b"/JS", b"/URI", b"/Launch", b"/OpenAction"))
    return "\n".join(without_furniture(one.partition("\n")[2]) for one in extract_pdf_pages(pdf, "-raw"))


def in_word(app: Flask, stage: SignoffScenario, document: Document) -> str:
    """The text of the Word file, which refers to nothing outside of itself."""
    revision = db.read(drafting.get_letter, stage.staff, letter_id=stage.letter_id).latest
    answer = client_of(app, stage.signatories[stage.member_ids[0]]).get(f"/revisions/{revision.id}.docx")
    with ZipFile(BytesIO(answer.data)) as file:
        assert not any(b"TargetMode" in file.read(name) for name in file.namelist() if name.endswith(".rels"))
        words = etree.fromstring(file.read("word/document.xml")).iter("{*}t")
    return "".join(one.text or "" for one in words)


READERS: dict[str, Callable[[Flask, SignoffScenario, Document], str]] = {
    "pages": on_pages,
    "paper": on_paper,
    "Word": in_word,
}
"""Each gives back what somebody reads there."""


def bare(text: str) -> str:
    """Letters in any order of writing, without spaces and direction marks, which each reader sets as it does."""
    return "".join(
        char for char in text if not char.isspace() and char not in "\u202a\u202b\u202c\u200e\u200f"
    )


@pytest.mark.integration
@pytest.mark.asvs("1.1.2", "1.2.1", "1.3.5")
def test_it_is_read_as_the_text_it_is(app: Flask, stage: SignoffScenario) -> None:
    document = letter_of(HARMLESS)
    assert find_document_errors(document) == ()
    typed(app, stage, document, preview="yes")
    typed(app, stage, document)
    kept = (
        db.read(drafting.parse_working_copy, stage.staff, letter_id=stage.letter_id).sections["en"][0].blocks
    )
    assert [block.text for block in kept] == [*HARMLESS.values(), "Stop."]
    stage.publish("Hostile.")
    for place, reader in READERS.items():
        read = bare(reader(app, stage, document))
        for name, text in HARMLESS.items():
            words = takewhile(lambda span: span.kind is not SpanKind.note, parse_spans(text))
            assert bare("".join(span.text for span in words)) in read, f"{name} is not whole on {place}"


@pytest.mark.asvs("1.1.2", "2.2.1")
def test_what_cannot_be_printed_is_kept_and_named_with_its_place(app: Flask, stage: SignoffScenario) -> None:
    document = letter_of({name: text for name, (text, _) in REFUSED.items()})
    typed(app, stage, document, preview="yes")
    shown = text_of(page(typed(app, stage, document)))
    found = {problem.where: problem.sentence.render("en") for problem in find_document_errors(document)}
    for n, (name, (_, why)) in enumerate(REFUSED.items(), 1):
        assert why in found[f"en/standing/p{n}"], name
        assert f"{found[f'en/standing/p{n}']}" in shown, name
    with pytest.raises(ValidationError):
        stage.publish("Hostile.")


@pytest.mark.parametrize("name", NOT_BY_FORM)
def test_what_no_form_lets_in_is_refused_from_elsewhere_too(name: str) -> None:
    text, why = NOT_BY_FORM[name]
    (problem, _japanese) = find_document_errors(letter_of({name: text}))
    assert problem.where == "en/standing/p1"
    assert why in problem.sentence.render("en")


HEADERS = "A request\r\nBcc: everybody@association.example\r\n\r\n<b>%(n)s</b> {{ 7 }}"


def test_a_subject_is_one_line_of_a_mail() -> None:
    """No text of a letter but its subject goes into mails; a line end in it begins no header."""
    context = {
        "subject": {"en": HEADERS, "ja": HEADERS}, "revision": 2, "deadline": "2026-12-05T09:00:00+00:00",
        "round_id": "r", "revision_digest": "sha256:0", "member": {}, "reader": "",
    }  # fmt: skip
    mail = SimpleNamespace(base_url="https://portal.association.example", timezone="Asia/Tokyo")
    subject, text = delivery.render_email("signoffs/opened", "en", context, mail)
    assert subject.splitlines() == [subject]
    assert "A request Bcc: everybody" in subject  # The line break has become a space.
    assert "<b>%(n)s</b> {{ 7 }}" in text
