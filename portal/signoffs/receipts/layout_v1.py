"""Receipt layout 1. Its output is frozen: issued receipts are verified by rendering them again.

All wording comes from `portal.signoffs.receipts.layout_v1_labels`. The typesetting helpers are shared with
the redline PDF; ``tests/upgrade`` fails if a change to them alters a receipt.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime
from functools import partial
from typing import Any, Final

from portal.core.digest import canonical
from portal.core.i18n.messages import text_in
from portal.drafting.text import document
from portal.drafting.text.markup import SpanKind, spans
from portal.drafting.text.redline import Change, Line, Piece
from portal.drafting.text.redline_pdf import FRAME, INK, PAGE, SIZE, WIDTH, passage, printable, small
from portal.lib.pdf.canvas import BLACK, GREY, PdfCanvas, sans, serif
from portal.lib.pdf.metadata import About, Attachment
from portal.lib.pdf.pagination import Block, NewPage, Text, draw, paginate
from portal.lib.pdf.tables import Column, Look, Table
from portal.signoffs.receipts.layout_v1_labels import CatalogueWording, Wording

LANGUAGES: Final = ("en", "ja")
ATTACHMENT_NAME: Final = "receipt.proof.json"

_CHOICES: Final[Mapping[str, Mapping[Any, str]]] = {
    "text": {True: "given"},
    "mandate": {True: "given"},
    "naming": {"public": "public", "addressee": "addressee", "unnamed": "unnamed"},
    "listing": {"public": "public", "addressee": "addressee", "unnamed": "unnamed", "withheld": "withheld"},
    "corrections": {True: "allowed", False: "not_allowed"},
}
"""The consents in print order, each with the ``choice.…`` phrase for its stored values."""

_Row = tuple[str, str]
"""A table row: the phrase key of its label, and its value."""


def render_pdf(proof: Mapping[str, Any], language: str) -> bytes:
    """Render a proof document in one of `LANGUAGES`."""
    return _render(proof, Wording(language))


def render_legacy_pdf(proof: Mapping[str, Any], language: str) -> bytes:
    """Reproduce a receipt that was printed from an operator's catalogue before layouts were versioned."""
    return _render(proof, CatalogueWording(language))


def _render(proof: Mapping[str, Any], wording: Wording) -> bytes:
    receipt, language = proof["receipt"], wording.language
    title = printable(wording.format_phrase("title"), language)
    about = About(
        title=f"{title}: {text_in(receipt['subject'], language)}",
        author=str(text_in(receipt["frame"]["association"]["names"], language)),
        language=language,
        made_at=datetime.fromisoformat(receipt["act"]["evidence"]["signed_at"]),
    )
    sheet = PdfCanvas(about, PAGE)
    description = wording.format_phrase("attachment")
    sheet.attach(
        Attachment(ATTACHMENT_NAME, "application/json", "Source", description, canonical(dict(proof)))
    )
    pages = paginate(_build_blocks(proof, title, wording), FRAME)
    draw(sheet, pages, FRAME, partial(_draw_footer, f"{title} {receipt['digest'][:19]}…", wording))
    return sheet.finish()


def _build_blocks(proof: Mapping[str, Any], title: str, wording: Wording) -> Iterator[Block | NewPage]:
    receipt, language = proof["receipt"], wording.language
    act = receipt["act"]
    yield small(str(text_in(receipt["frame"]["association"]["names"], language)), language, after=10)
    yield Text(title, serif(language, bold=True), 16, 23, tag="H1", colour=INK, after=4, keep=True)
    yield small(str(text_in(receipt["subject"], language)), language, size=SIZE, colour=BLACK, after=8)
    yield _build_table("answer_heading", _list_answer_rows(receipt, wording), wording)
    reservation, reason = act["reservation"], act["reason"]
    if reservation or reason:
        yield _build_heading("reservation" if reservation else "reason", wording)
        yield small(reservation["text"] if reservation else reason, language, size=SIZE, colour=BLACK)
    if act["consents"]:
        yield _build_heading("consents", wording)
        for key, choices in _CHOICES.items():
            label = wording.format_phrase(f"consent.{key}")
            choice = wording.format_phrase(f"choice.{choices[act['consents'][key]]}")
            yield small(f"{label}: {choice}", language, size=9.5, colour=BLACK, keep=True)
            yield small(str(text_in(receipt["consent_texts"]["texts"][key], language)), language, after=6)
    yield _build_table("scope_heading", _list_digest_rows(receipt), wording)
    yield _build_heading("check_heading", wording)
    for paragraph in (
        wording.format_phrase("check_attachment", name=ATTACHMENT_NAME),
        wording.format_phrase("check_command"),
        wording.format_phrase("check_log"),
    ):
        yield small(paragraph, language, size=9, colour=BLACK)
    yield small(proof["vkey"], "en")
    letter = document.from_json(proof["text"])
    for letter_language in letter.languages:
        yield NewPage()
        for line in _list_letter_lines(letter, letter_language):
            yield from passage(line, letter_language, language)


def _list_answer_rows(receipt: Mapping[str, Any], wording: Wording) -> Iterator[_Row]:
    act = receipt["act"]
    evidence, recorded = act["evidence"], act.get("recorded")
    yield "company", " / ".join(dict.fromkeys(act["member"]["names"].values()))
    yield "letter", str(text_in(receipt["subject"], wording.language))
    yield "revision", str(receipt["revision"]["number"])
    yield "answer", wording.format_phrase(f"decision.{act['decision']}")
    yield "answered_by", str((recorded["said_by"] if recorded else evidence["person"])["name"])
    yield "placed", wording.format_time(evidence["signed_at"])
    if recorded:  # The evidence then describes the staff, not the company's signatory, so it is left out.
        yield "recorded_by", ", ".join(recorded[step]["person"]["name"] for step in ("entered", "confirmed"))
        yield "authority", str(recorded["said_by"].get("office") or "")
        return
    yield "authority", str(evidence.get("authority") or "")
    if authority := evidence.get("authority_record"):
        verified_at = wording.format_time(authority["verified_at"])
        yield "authority_verified_by", f"{authority['verified_by'] or ''} {verified_at}".strip()
    if prepared := act.get("prepared"):
        yield "prepared_by", f"{prepared['person']['name']} {wording.format_time(prepared['at'])}"
    yield "signed_in_with", _format_factors(evidence.get("signed_in_with") or (), wording)
    yield "confirmed_with", _format_factors((evidence.get("proof") or {}).get("factors") or (), wording)


def _format_factors(factors: Iterable[Mapping[str, Any]], wording: Wording) -> str:
    return ", ".join(
        f"{wording.format_phrase('factor.' + factor['kind'])} {wording.format_time(factor['at'])}"
        for factor in factors
    )


def _list_digest_rows(receipt: Mapping[str, Any]) -> Iterator[_Row]:
    shown, submission = receipt["act"]["shown"], receipt["act"]["submission"]
    yield "text_digest", shown["revision"]
    yield "frame_digest", shown["frame"]
    if submission is not None:
        yield "works", f"{submission['works']}   {submission['digest']}"
    yield "consents_digest", shown["consents"]
    yield "answer_digest", receipt["digest"]


def _list_letter_lines(letter: document.Document, language: str) -> Iterator[Line]:
    yield Line("", "subject", Change.same, (Piece(Change.same, letter.subject[language]),))
    for section in letter.sections[language]:
        yield Line(section.id, "heading", Change.same, (Piece(Change.same, section.heading),))
        for block in section.blocks:
            yield Line(section.id, block.kind.value, Change.same, tuple(_list_pieces(block, language)))


def _list_pieces(block: document.Block, language: str) -> Iterator[Piece]:
    """Yield a block's text with its demand number, inline footnotes and deadline."""
    if block.kind is document.BlockKind.demand:
        yield Piece(Change.same, f"{block.number}. ")
    for span in spans(block.text):
        if span.kind is SpanKind.note:
            yield Piece(Change.same, f"［注：{span.text}］" if language == "ja" else f" [Note: {span.text}]")
        else:
            yield Piece(Change.same, span.text, span.kind is SpanKind.emphasis)
    if block.deadline is not None:
        yield Piece(Change.same, f" [{block.deadline.isoformat()}]")


def _build_heading(key: str, wording: Wording) -> Text:
    text, bold = printable(wording.format_phrase(key), wording.language), serif(wording.language, bold=True)
    return Text(text, bold, 11.5, 17, tag="H2", colour=INK, before=12, after=3, keep=True)


def _build_table(title_key: str, rows: Iterable[_Row], wording: Wording) -> Table:
    """Build a two-column table, leaving out rows without a value."""
    language = wording.language
    title = printable(wording.format_phrase(title_key), language)
    cells = [
        (printable(wording.format_phrase(key), language), printable(value, language))
        for key, value in rows
        if value
    ]
    look = Look(sans(language), serif(language, bold=True), size=8.2, leading=12, pad=2.2, gutter=8)
    return Table([Column(title, 134, "left", GREY), Column("", WIDTH - 134)], cells, look, before=10, after=4)


def _draw_footer(title: str, wording: Wording, sheet: PdfCanvas, page: int, pages: int) -> None:
    style = sans(wording.language)
    page_label = printable(wording.format_phrase("page", page=page, pages=pages), wording.language)
    with sheet.artifact("Pagination"):
        sheet.words(FRAME.left, 42, title, 8.5, style=style, colour=GREY)
        sheet.words(FRAME.right, 42, page_label, 8.5, style=style, align="right", colour=GREY)
