"""The certificate of approval: who approved what, when and how it was counted, for the files.

It is made from the *full* record and names everybody: it stays with the association, and no edition
of the letter embeds it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import UTC, datetime, time
from typing import Any

from portal.core.digest import canonical, digest_of
from portal.letters.pdf.certificate_charts import pictures, printable
from portal.letters.pdf.labels import REHEARSAL_STAMP, counted, dated, instant, label, multilingual_label
from portal.letters.pdf.page_template import (
    WIDTH,
    Furniture,
    LayoutContext,
    heading,
    letterhead,
    particulars,
    small,
)
from portal.letters.pdf.signatories import countersignatures
from portal.letters.record.schema import commitment
from portal.lib.pdf.canvas import BLACK, GREY, PdfCanvas, sans, serif
from portal.lib.pdf.images import Image
from portal.lib.pdf.metadata import About
from portal.lib.pdf.pagination import Block, draw, paginate
from portal.lib.pdf.tables import Cell, Column, Look, Row, Table
from portal.lib.pdf.text.line_breaks import fitted

_TALLY = ("roll", "approved", "declined", "abstained", "unanswered")
_WIDTHS, _GUTTER, _SIZE = (26.0, 140.0, WIDTH - 166.0), 7.0, 7.8
"""Of the table of answers, in points: a digest has room on one line."""
_LINES = 14


def certificate_pdf(record: Mapping[str, Any], images: Iterable[Image] = ()) -> bytes:
    """The certificate for a full record (`kind` "full") and its pictures; pure: same record, same bytes.

    Raises ValueError for a projection, which does not hold what a certificate says, and for text
    that cannot be printed (`MissingGlyph`, `UnprintableText`).
    """
    if record["kind"] != "full":
        raise ValueError("a certificate is made from the full record")
    letter = LayoutContext(record, {one.digest: one for one in images})
    title = f"{label('certificate', letter.main)} {letter.reference}"
    about = About(
        title=f"{REHEARSAL_STAMP} {title}" if letter.rehearsal else title,
        author=str(letter.one(record["association"]["names"], letter.main)),
        language=letter.main,
        made_at=datetime.combine(letter.day, time(), UTC),
    )
    sheet = PdfCanvas(about, letter.size)
    pages = paginate(_blocks(letter), letter.frame)
    draw(sheet, pages, letter.frame, Furniture(letter, multilingual_label("internal", letter.languages)))
    return sheet.finish()


def _blocks(letter: LayoutContext) -> Iterator[Block]:
    languages, main = letter.languages, letter.main
    yield letterhead(letter, main)
    yield heading(
        multilingual_label("certificate", languages, "\n"), main, bookmark=label("certificate", main)
    )
    for language in languages:
        yield small(label("certificate_intro", language), language, size=9)
    yield _letter(letter)
    yield heading(multilingual_label("count", languages), main, level=2, bookmark=label("count", main))
    for language, sentence in letter.said(letter.record["quorum"].get("sentence")):
        yield small(sentence, language, size=9, keep=True)
    yield _tally(letter)
    yield from pictures(letter)
    yield heading(multilingual_label("signoffs", languages), main, level=2, bookmark=label("signoffs", main))
    yield _signoffs(letter)
    others = letter.record.get("others") or {}
    if others:
        yield heading(multilingual_label("others", languages), main, level=2)
        yield _others(letter, others)
    yield from countersignatures(letter)
    yield heading(multilingual_label("digests", languages), main, level=2, bookmark=label("digests", main))
    yield _digests(letter)


def _letter(letter: LayoutContext) -> Table:
    record, languages = letter.record, letter.languages
    revision = record["revision"]
    shown = [
        ("reference", letter.reference),
        ("date", dated(letter.day, letter.main, languages)),
        ("addressee", "\n".join(dict.fromkeys(record["addressee"]["names"].values()))),
        ("subject_plain", "\n".join(text for _, text in letter.said(record["subject"]))),
        (
            "revision",
            label("revision_value", letter.main, number=revision["number"], digest=revision["digest"]),
        ),
    ]
    named = [(multilingual_label(key, languages), value) for key, value in shown]
    named += [
        (multilingual_label("amended", languages, "\n"), f"{_amended(letter, one)}\n{one['reason']}")
        for one in (record.get("counted") or {}).get("amendments", ())
    ]
    return particulars(letter, "letter", named)


def _amended(letter: LayoutContext, one: Mapping[str, str]) -> str:
    return label(
        "amended_value",
        letter.main,
        at=instant(one["at"], letter.main),
        before=one["before"],
        until=instant(one["object_until"], letter.main),
    )


def _tally(letter: LayoutContext) -> Table:
    quorum, languages = letter.record["quorum"], letter.languages
    tally = quorum["tally"]
    shown = [(multilingual_label("verdict", languages), _verdict(letter, str(quorum["verdict"])))]
    shown += [
        (multilingual_label(f"tally_{key}", languages), counted(int(tally[key])))
        for key in _TALLY
        if key in tally
    ]
    # The rule as the data it is: the sentence above is its reading, this is what was counted by.
    shown.append((multilingual_label("rule", languages), canonical(quorum["rule"]).decode("utf-8")))
    return particulars(letter, "facts", shown)


def _verdict(letter: LayoutContext, verdict: str) -> str:
    return multilingual_label("verdict_reached", letter.languages) if verdict == "reached" else verdict


def _signoffs(letter: LayoutContext) -> Table:
    """Those who approved: each company in both scripts with how it may be named, and its evidence."""
    languages = letter.languages
    rows: list[Row] = []
    for one in letter.record["signatories"]["named"]:
        lines = [*dict.fromkeys(one["names"].values())]
        if one.get("recorded"):
            lines.append(multilingual_label(f"recorded_{one['recorded']}", languages, "\n"))
        consent = label("consent", letter.main), label(f"consent_{one['consent']}", letter.main)
        company = Cell("\n".join(lines), one.get("language") or letter.main)
        evidence = [*_answers(letter).get(one["member"], {}).get("evidence", ()), consent]
        rows += _answer(letter, str(one["position"]), company, evidence, one["signoff"])
    return _table(letter, rows)


def _others(letter: LayoutContext, others: Mapping[str, Mapping[str, str]]) -> Table:
    """The rest of the roll, with what each answered; a record that does not say so has the names alone."""
    answers = _answers(letter)
    rows: list[Row] = []
    for member, names in others.items():
        company = printable("\n".join(dict.fromkeys(names.values())))
        if member in answers:
            rows += _answer(letter, "", company, answers[member]["evidence"], answers[member]["digest"])
        else:
            rows.append(
                ["", company, multilingual_label("no_standing_answer", letter.languages) if answers else ""]
            )
    return _table(letter, rows)


def _answers(letter: LayoutContext) -> Mapping[str, Mapping[str, Any]]:
    found: Mapping[str, Mapping[str, Any]] = (letter.record.get("counted") or {}).get("answers", {})
    return found


def _answer(
    letter: LayoutContext, number: str, company: str | Cell, evidence: Iterable[Sequence[str]], digest: str
) -> Iterator[Row]:
    """One row; several where a long reason would make it higher than a page has room for."""
    said = (label("pair", letter.main, name=name, value=" ".join(value.split())) for name, value in evidence)
    style, room = sans(letter.main), _WIDTHS[-1] - _GUTTER
    lines = [*(line for one in said for line in fitted(printable(one), style, _SIZE, room)), digest]
    for start in range(0, len(lines), _LINES):
        yield [*(("", "") if start else (number, company)), "\n".join(lines[start : start + _LINES])]


def _table(letter: LayoutContext, rows: Sequence[Row]) -> Table:
    columns = [
        Column(
            multilingual_label(head, letter.languages, "\n"),
            width,
            "left",
            GREY if head == "number" else BLACK,
        )
        for head, width in zip(("number", "name", "answer_evidence"), _WIDTHS, strict=True)
    ]
    look = Look(sans(letter.main), serif(letter.main, bold=True), _SIZE, leading=10.2, pad=3, gutter=_GUTTER)
    return Table(columns, rows, look, before=2, after=8)


def _digests(letter: LayoutContext) -> Table:
    record, languages = letter.record, letter.languages
    seal, log = record.get("seal") or {}, record.get("log") or {}
    shown = [
        ("full_record", digest_of(dict(record))),
        ("commitment", commitment(record)),
        ("schedule_digest", str(record["schedule"]["digest"])),
        ("mandate_digest", str((record.get("mandate") or {}).get("digest") or "")),
        ("log_origin", str(log.get("origin") or "")),
        ("log_key", str(log.get("vkey") or "")),
        ("seal_subject", str(seal.get("subject") or "")),
        ("seal_fingerprint", str(seal.get("fingerprint") or "")),
    ]
    named = [(multilingual_label(key, languages), value) for key, value in shown]
    named += [
        (multilingual_label("exhibit", languages, " / ", n=exhibit["number"]), str(exhibit["sha256"]))
        for exhibit in record.get("exhibits") or []
    ]
    return particulars(letter, "facts", named)
