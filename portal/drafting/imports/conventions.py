"""Recognize the subject, salutation and closing of a business letter."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final

from portal.drafting.text.blocks import Entry, Heading
from portal.drafting.text.document import MAX_LINE, Block, BlockKind
from portal.drafting.text.inline import Run, parse_inline, to_plain_text, write_inline

_SALUTATION: Final = re.compile(
    r"(?:dear|to whom it may concern|your excellency|(?:the )?honou?rable|ladies and gentlemen"
    r"|sehr geehrte[rs]?|sehr verehrte[rs]?|liebe[rs]?|guten tag|cher|chère|chers|estimad[oa]s?"
    r"|distinguid[oa]s?|egregi[oa]?|gentil[ei]|prezad[oa]s?|excelentíssim[oa]|geachte|szanown\w+"
    r"|уважаем\w+|sayın|kính gửi)\b(?:(?!\w{5}[.!?] \w).){0,150}(?<!\w{5}\.)"
    r"|(?:sirs?|madam|minister|secretary|madame|monsieur|mesdames|messieurs|señora?)\b[\w ,’'-]{0,60}[,:]"
    r"|拝啓|謹啓|前略|冠省|尊敬的.{0,40}[:：]",
    re.IGNORECASE,
)
_JAPANESE_OPENING: Final = re.compile(r"(拝啓|謹啓|前略|冠省)[\s、]+(?=\S)")
_CLOSING: Final = re.compile(
    r"(?:(?:yours|very truly|sincerely|respectfully|faithfully|(?:with )?(?:kind|best|warm)(?:est)?)"
    r"(?: (?:very|sincerely|faithfully|truly|respectfully|yours|submitted|regards|wishes)){0,2}|regards"
    r"|(?:mit )?(?:\w+ ){1,2}(?:grü(?:ß|ss)en?|gru(?:ß|ss))|hochachtungsvoll|(?:bien )?cordialement"
    r"|(?:veuillez|(?:nous vous prions|je vous prie) d['’e] ?)\s?(?:agréer|recevoir|croire).{0,160}"
    r"|atentamente|(?:cordiali|distinti) saluti|atenciosamente|hoogachtend|met vriendelijke groet(?:en)?"
    r"|z poważaniem|с уважением|saygılarımızla|trân trọng|敬具|謹白|敬白|草々|以上|此致)[,.。!]?",
    re.IGNORECASE,
)
_SUBJECT_LABEL: Final = re.compile(
    r"(?:(?P<printed>re|subject|件名|標題)|betreff|betr\.|objet|asunto|oggetto|assunto|betreft|dotyczy|主题|제목)"
    r"\s*[:：]\s*(?=\S)",
    re.IGNORECASE,
)
_JAPANESE_TITLE: Final = re.compile(
    r".*(?:について|の件|お願い|[要申警通意請声公]\w{1,2}[書状明]|要望|要請)(?:（.{1,8}）)?"
)
_DATE_OR_ADDRESS: Final = re.compile(r".*(?:\d{4}\W*$|\d{5}|〒|@)|\d")
_MAX_PREAMBLE_ENTRIES: Final = 30
_MAX_SIGNATURE_ENTRIES: Final = 10
_MAX_ADDRESS_LINE: Final = 120
"""A longer line is body text, not part of an address or a signature."""


def is_salutation(text: str) -> bool:
    """Return True for a line such as "Dear Minister,"."""
    return _SALUTATION.fullmatch(text.strip()) is not None


def is_closing(text: str) -> bool:
    """Return True if *text* starts with a line such as "Yours sincerely,"."""
    return _CLOSING.fullmatch(text.strip().partition("\n")[0].strip()) is not None


@dataclass(frozen=True)
class LetterParts:
    """A letter's subject (or ""), its body, and the date and address lines that were above it."""

    subject: str
    entries: list[Entry]
    preamble: list[str]


def find_letter_parts(body: Sequence[Entry]) -> LetterParts:
    """Take the subject and the preamble out of *body*, and mark the salutation and the closing."""
    entries = [
        part for entry in body if _get_text(entry) or _is_cell(entry) for part in _split_formulas(entry)
    ]
    head = _get_head(entries)
    salutation = next((n for n, entry in enumerate(head) if _is_salutation_block(entry)), None)
    subject = _find_subject(head, salutation)
    subject_text = "" if subject is None else " ".join(_get_text(head[subject]).split("\n"))
    if (label := _SUBJECT_LABEL.match(subject_text)) and label["printed"]:  # The PDF prints its own.
        subject_text = subject_text[label.end() :]
    start = salutation if salutation is not None else subject or 0
    preamble = [_get_text(entry) for n, entry in enumerate(entries[:start]) if n != subject]
    rest = [entry for n, entry in enumerate(entries) if n >= start and n != subject]
    if salutation is not None and isinstance(rest[0], Block):
        rest[0] = replace(rest[0], kind=BlockKind.salutation)
    return LetterParts(subject_text, _mark_closing(rest), [line for line in preamble if line])


def _get_text(entry: Entry) -> str:
    return entry.text if isinstance(entry, Heading) else to_plain_text(entry.text, notes=True)


def _is_cell(entry: Entry) -> bool:
    return isinstance(entry, Block) and entry.is_cell


def _is_paragraph(entry: Entry) -> bool:
    return isinstance(entry, Block) and entry.kind in {
        BlockKind.paragraph,
        BlockKind.salutation,
        BlockKind.closing,
    }


def _is_salutation_block(entry: Entry) -> bool:
    is_marked = isinstance(entry, Block) and entry.kind is BlockKind.salutation
    return is_marked or (_is_paragraph(entry) and is_salutation(_get_text(entry)))


def _is_short(entry: Entry) -> bool:
    """Return True if *entry* could be part of an address: its lines are short, and it is no sentence."""
    lines = _get_text(entry).split("\n")
    return all(len(line) <= _MAX_ADDRESS_LINE for line in lines) and not lines[-1].endswith("。")


def _split_formulas(entry: Entry) -> Iterator[Entry]:
    """Split a paragraph where one of its lines is a subject or salutation, or starts a closing."""
    if not (isinstance(entry, Block) and entry.kind is BlockKind.paragraph):
        yield entry
        return
    source = (
        _JAPANESE_OPENING.sub(r"\1\n", entry.text, 1) if _JAPANESE_OPENING.match(entry.text) else entry.text
    )
    lines: list[list[Run]] = [[]]
    for run in parse_inline(source):
        first, *others = run.text.split("\n")
        lines[-1].append(replace(run, text=first))
        lines += [[replace(run, text=text)] for text in others]
    paragraphs: list[list[Run]] = [[]]
    for line in lines:
        text = "".join(run.text for run in line)
        is_alone = is_salutation(text) or bool(_SUBJECT_LABEL.match(text))
        if is_alone or is_closing(text):
            paragraphs.append([])
        paragraphs[-1] += [*line, replace(line[-1], text="\n", note=None)] if line else []
        if is_alone:
            paragraphs.append([])
    yield from (replace(entry, text=text) for runs in paragraphs if (text := write_inline(runs)))


def _get_head(entries: Sequence[Entry]) -> list[Entry]:
    """Return the entries before the first one that is clearly body text."""
    head: list[Entry] = []
    for entry in entries[:_MAX_PREAMBLE_ENTRIES]:
        is_marked = _is_title(entry) or _SUBJECT_LABEL.match(_get_text(entry)) or _is_salutation_block(entry)
        if not (_is_short(entry) or (is_marked and len(_get_text(entry)) <= MAX_LINE)):
            break
        head.append(entry)
    return head


def _is_title(entry: Entry) -> bool:
    if isinstance(entry, Heading):
        return True
    runs = parse_inline(entry.text)
    return _is_paragraph(entry) and all(run.bold and not run.link for run in runs if not run.text.isspace())


def _find_subject(head: Sequence[Entry], salutation: int | None) -> int | None:
    """Return the index of the subject: labelled, styled as a title, or on its own above the salutation."""
    texts = [_get_text(entry) for entry in head]
    end = len(head) if salutation is None else salutation
    candidates = [n for n in range(min(end + 2, len(head))) if n != salutation and len(texts[n]) <= MAX_LINE]
    candidates = [n for n in candidates if isinstance(head[n], Heading) or _is_paragraph(head[n])]
    above = [n for n in candidates if n < end]
    found = [n for n in candidates if _SUBJECT_LABEL.match(texts[n])]
    found += [
        n
        for n in candidates
        if isinstance(entry := head[n], Heading) and entry.level == 0 and (n == 0 or salutation is not None)
    ]
    found += [n for n in above if _JAPANESE_TITLE.fullmatch(texts[n])]
    if salutation is None:
        found += [n for n in above[:1] if n == 0 and _is_title(head[n])]
    else:
        found += [
            n
            for n in candidates[::-1]
            if _is_title(head[n]) and n >= end - 1 and (n < end or _is_paragraph(head[n]))
        ]
        found += [n for n in above[:1] if isinstance(head[n], Heading)]
        found += [
            n
            for n in above[-1:]
            if "\n" not in texts[n] and len(texts[n].split()) > 3 and not _DATE_OR_ADDRESS.match(texts[n])
        ]
    return next(iter(found), None)


def _mark_closing(entries: list[Entry]) -> list[Entry]:
    """Join the closing formula and the name and title below it into one block."""
    signature: list[str] = []
    for number in range(len(entries) - 1, max(len(entries) - _MAX_SIGNATURE_ENTRIES, 0), -1):
        entry = entries[number]
        if not _is_paragraph(entry):
            break
        signature.insert(0, entry.text)
        if is_closing(_get_text(entry)):
            return [*entries[:number], Block("", BlockKind.closing, "\n".join(signature))]
        if not _is_short(entry):
            break
    return entries
