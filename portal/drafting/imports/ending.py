"""Recognize where the body of an imported letter ends, and what follows it."""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import groupby, takewhile
from typing import Final

from portal.drafting.imports import conventions
from portal.drafting.imports.parts import AFTER_SIGNATURE, Part, match_part
from portal.drafting.imports.passages import Passage, split_passages
from portal.drafting.text.blocks import LIST_KINDS, list_entries
from portal.drafting.text.document import Block, BlockKind, Section

_MAX_CONTACT_LINES: Final = 6
_ENDING_PATTERNS: Final = (
    (conventions.SIGNATORIES_LABEL, Part.signatories),
    (conventions.COPY_LABEL, Part.copy),
    (conventions.ENCLOSURE_LABEL, Part.enclosure),
    (conventions.APPENDIX_TITLE, Part.appendix),
)


def guess_ending(passages: Sequence[Passage]) -> list[Part]:
    """Return the parts of the body and of what follows it."""
    closing_index = next(
        (n for n, p in enumerate(passages) if p.is_closing and not _is_continued(p, passages[n + 1 :])), None
    )
    label_indexes = (
        n
        for n, p in enumerate(passages[:closing_index])
        if n and _starts_ending(passages, n, closing_index is not None)
    )
    end = next(label_indexes, len(passages) if closing_index is None else closing_index)
    start = _find_names(passages[:end])
    if start in {0, end} or end == closing_index or _is_introduced(passages[start - 1], passages[start]):
        start = end
    if closing_index is None and start < end:
        closing_index = next((n for n in (start - 1, start) if n and _may_be_closing(passages[n:end])), None)
        start = closing_index or start
    parts = [Part.body] * start
    current = Part.signature
    for number, passage in enumerate(passages[start:], start):
        current = (
            Part.signature
            if number == closing_index
            else _get_next_part(current, passages[number : number + 2])
        )
        if number == closing_index:
            parts.append(Part.closing)
        elif current in {Part.signature, Part.signatories} and conventions.DATE.match(passage.line):
            parts.append(Part.date)
        elif (
            current is Part.signature
            and _is_name(passage)
            and conventions.JAPANESE_ADDRESSEE.match(passage.line)
        ):
            parts.append(Part.recipient)
        elif current is Part.appendix or _is_name(passage) or match_part(passage, _ENDING_PATTERNS):
            parts.append(current)
        else:
            parts.append(Part.enclosure)
    return parts


def _may_be_closing(passages: Sequence[Passage]) -> bool:
    """Return True if *passages* start with a short formula in sentence case, above a person's name."""
    first = passages[0]
    return bool(
        first.kind is BlockKind.paragraph
        and re.fullmatch(r"[^\W\d]+(?:,? [^\W\d]+){1,5},?", first.line)
        and first.line[0].isupper()
        and first.line[1:].islower()
        and first.has(conventions.CLOSING_HINT)
        and not first.has(conventions.SENDER)
        and any(not conventions.SENDER.search(p.line.partition(",")[0]) for p in passages[1:2])
    )


def _is_name(passage: Passage) -> bool:
    """Return True if *passage* could be part of an address, a signature or a list of signatories."""
    return not passage.is_prose and not conventions.NOTE.match(passage.lines[0])


def _is_introduced(intro: Passage, names: Passage) -> bool:
    """Return True if the *names* below *intro* are part of the text, such as examples or a press contact."""
    is_label = intro.kind is None or not (intro.is_prose or _is_name(intro))
    return is_label or intro.has(conventions.LIST_INTRODUCTION) or names.kind in LIST_KINDS


def _is_continued(closing: Passage, following: Sequence[Passage]) -> bool:
    """Return True if more of the body follows *closing*.

    It does if the particulars (記) follow, or text that leads up to another closing. A postscript, an
    appendix or an enclosed letter does not count.
    """
    if any(p.line == "記" for p in following[:4]) or any(
        not p.line.isascii() and conventions.is_closing(p.line) for p in following[:1]
    ):
        return True
    text = list(
        takewhile(
            lambda p: not (match_part(p, _ENDING_PATTERNS) or conventions.is_salutation(p.line)), following
        )
    )
    if not text or closing.kind is BlockKind.closing:
        return False
    is_ambiguous = closing.has(conventions.AMBIGUOUS_CLOSING)
    if any(passage.is_closing for passage in text):
        return text[0].is_prose or (is_ambiguous and not (text[0].kind and text[0].has(conventions.SENDER)))
    return is_ambiguous and closing.line.endswith(",") and text[0].is_prose


def _starts_ending(passages: Sequence[Passage], number: int, has_closing: bool) -> bool:
    """Return True if the passage is a label that ends the body.

    Above a closing, only a list of signatories does. A label that more of the text follows does not.
    """
    part = match_part(passages[number], _ENDING_PATTERNS)
    if part is None or (has_closing and part is not Part.signatories):
        return False
    if part is Part.appendix or passages[number].kind is BlockKind.enclosure:
        return True
    following = list(
        takewhile(lambda p: match_part(p, _ENDING_PATTERNS) not in AFTER_SIGNATURE, passages[number + 1 :])
    )
    count = next((n for n, p in enumerate(following) if p.is_prose), len(following))
    if has_closing:
        return any(conventions.is_closing(passage.line) for passage in following[1:count])
    return (
        count == len(following) or count > 2 or any(len(passage.lines) > 1 for passage in following[:count])
    )


def _find_names(passages: Sequence[Passage]) -> int:
    """Return the index at which a final signature or list of organisations starts, or else the length."""
    start = len(passages)
    while (
        start and passages[start - 1].kind and _is_name(last := passages[start - 1]) and not _is_title(last)
    ):
        start -= 1
    while start < len(passages) and (passages[start].kind is BlockKind.image or passages[start].line == "記"):
        start += 1
    lines = [line for passage in passages[start:] for line in passage.lines]
    sender_count = sum(conventions.SENDER.search(line) is not None for line in lines)
    is_signed = len(lines) > 1 and (3 * sender_count >= len(lines) or _is_dated_signature(passages[start:]))
    return start if is_signed and not any(map(_is_numeric_table, passages[start:])) else len(passages)


def _is_title(passage: Passage) -> bool:
    """Return True for a phrase, unless it is an organisation's name with a word or two in lower case."""
    is_organization = (
        passage.has(conventions.ORGANIZATION) and 0 < conventions.count_lowercase_words(passage.line) < 3
    )
    return passage.is_phrase and not is_organization


def _is_dated_signature(passages: Sequence[Passage]) -> bool:
    """Return True for a date followed by names. Several dates are a schedule."""
    return [n for n, passage in enumerate(passages) if conventions.DATE.match(passage.line)] == [0]


def _is_numeric_table(passage: Passage) -> bool:
    return passage.kind is BlockKind.cell and re.search(r"(?m)^\W?\d", passage.text) is not None


def _get_next_part(current: Part, passages: Sequence[Passage]) -> Part:
    """Return the part that the first of *passages* starts, or else *current*."""
    passage, following = passages[0], passages[-1]
    part = match_part(passage, _ENDING_PATTERNS)
    if part is not None and (current is not Part.appendix or part is not Part.enclosure):
        return part
    if passage.kind is None or (passage.is_emphasized and following.is_prose and not passage.is_prose):
        is_subheading = (
            current in {Part.signature, Part.signatories} and _is_name(passage) and _is_name(following)
        )
        is_group = conventions.SIGNATORY_GROUP.match(passage.line)
        is_list = current is Part.signatories or is_group or following.has(conventions.ORGANIZATION)
        if not (is_subheading and is_list) or _is_numeric_table(following):
            return Part.appendix if passage.kind is None or current is Part.appendix else Part.enclosure
    is_remark = conventions.NOTE_LABEL.match(passage.line) or (
        current is Part.signature
        and passage.is_prose
        and passage.has(conventions.LIST_INTRODUCTION)
        and following.kind in LIST_KINDS
    )
    return Part.enclosure if is_remark and current is not Part.appendix else current


# --- The check before signing ---


def find_typed_signatories(sections: Sequence[Section]) -> list[str]:
    """Return the lines of a signature block or a list of signatories typed into a letter.

    The result is only confirmed, never removed, so it needs less evidence than the import. It includes a
    run of organisations or job titles anywhere, any names next to the last paragraph of the body or after
    it, and a closing of several lines. Labelled contact details do not count.
    """
    passages = split_passages(list_entries(sections))
    parts = guess_ending(passages)
    typed_indexes = {n for n, part in enumerate(parts) if part in {Part.signature, Part.signatories}}
    paragraphs = [n for n, p in enumerate(passages) if parts[n] is Part.body and not _may_list_names(p)]
    ending = max(paragraphs[:-1], default=0)
    candidates = {n for n, p in enumerate(passages) if _may_list_names(p)} - _find_contact_details(passages)
    for run in (
        list(run) for is_short, run in groupby(range(len(passages)), candidates.__contains__) if is_short
    ):
        lines = [line for n in run for line in passages[n].lines]
        if _has_several_signers(lines) or (run[0] >= ending and conventions.has_names(lines)):
            typed_indexes.update(run)
    if len(closing := [n for n, p in enumerate(passages) if p.kind is BlockKind.closing]) > 1:
        typed_indexes.update(closing)
    return [
        line
        for n in sorted(typed_indexes)
        for line in passages[n].text.splitlines()
        if not conventions.is_closing(line)
    ]


def _find_contact_details(passages: Sequence[Passage]) -> set[int]:
    """Return the indexes from each label such as "Press contact" to the address or number below it."""
    indexes: set[int] = set()
    for start in (n for n, p in enumerate(passages) if conventions.NOTE_LABEL.match(p.line)):
        lines = takewhile(lambda p: p.is_line, passages[start : start + _MAX_CONTACT_LINES])
        ends = [n + 1 for n, p in enumerate(lines, start) if p.has(conventions.CONTACT)]
        indexes.update(range(start, max(ends, default=start)))
    return indexes


def _has_several_signers(lines: Sequence[str]) -> bool:
    """Return True if *lines* have more than one name with a legal form or job title."""
    names = (line for line in lines if conventions.count_lowercase_words(line) < 2)
    items = (item for name in names for item in re.split("[,;、]", name))
    return sum(conventions.SENDER.search(item) is not None for item in items) > 1


def _has_figures(passage: Passage) -> bool:
    """Return True for a table with numbers outside its first column, which may only count the rows."""
    return any(isinstance(e, Block) and e.column and re.match(r"\W*\d", e.text) for e in passage.entries)


def _may_list_names(passage: Passage) -> bool:
    """Return True unless *passage* is running text, a heading, a numeric table, a formula or a label."""
    return not (
        passage.kind in {None, BlockKind.image, BlockKind.legend, BlockKind.reference, BlockKind.salutation}
        or (passage.is_prose and not passage.has(conventions.SIGNED_BY))
        or (_has_figures(passage) and not _has_several_signers(passage.lines))
        or conventions.is_closing(passage.line)
        or conventions.ENCLOSURE_LABEL.match(passage.line)
        or conventions.COPY_LABEL.match(passage.line)
        or passage.line == "記"
    )
