"""Keep the lines of an imported head in their order, where the layout would print them elsewhere. No I/O."""

import re
from collections.abc import Sequence
from dataclasses import replace
from itertools import takewhile
from typing import Final

from portal.document.blocks import HEAD_KINDS
from portal.document.document import Block, BlockKind, Section
from portal.document.inline import Run, write_inline
from portal.drafting.imports.conventions import DELIVERY
from portal.drafting.imports.head import MAX_HEAD, guess_head
from portal.drafting.imports.languages import detect_language
from portal.drafting.imports.parts import Part
from portal.drafting.imports.passages import Passage, split_passages

_TEXT_PARTS: Final = frozenset({Part.salutation, Part.body})
_OPENING_KINDS: Final = frozenset({*HEAD_KINDS, BlockKind.salutation, BlockKind.paragraph})
_EMAIL: Final = re.compile(r"\w[\w.+'’-]*@[\w-]+(?:\.[\w-]+)+")
_COPY: Final = re.compile(r"\b(?:b?cc|cop(?:y|ies|ied))\b", re.IGNORECASE)


def keep_head_order(
    assigned: Sequence[tuple[Part, list[Passage]]], guessed: Sequence[Part]
) -> list[tuple[Part, list[Passage]]]:
    """Return each block with the part as which it is printed where the source has it.

    The layout prints references and legends, then the address, the subject and the salutation. A line out of
    that order becomes a paragraph below the address. A title above it becomes a legend, which is bold and on
    the left, or a reference if one follows it. A Japanese head follows its own conventions, and a reference
    or legend that a person chose goes to its usual place.
    """
    text = " ".join(p.text for _, group in assigned[:MAX_HEAD] for p in group)
    if detect_language(text) == "ja":
        return list(assigned)
    parts = [part for part, _ in assigned]
    text_start = next((n for n, part in enumerate(parts) if part in _TEXT_PARTS), len(parts))
    address = next((n for n, part in enumerate(parts[:text_start]) if part is Part.recipient), None)
    subjects = [n for n, part in enumerate(parts) if part is Part.subject]
    top = min([*subjects, text_start]) if address is None else address
    for number, (part, group) in enumerate(assigned):
        is_guess = part is guessed[number] and group[0].kind not in {BlockKind.legend, BlockKind.reference}
        if part in {Part.legend, Part.reference} and is_guess and number > top:
            parts[number] = Part.body
    is_letter = address is not None or Part.salutation in parts
    if is_letter and subjects and (subjects[0] < top or _TEXT_PARTS.intersection(parts[: subjects[-1]])):
        for number in subjects:
            above_address = Part.reference if Part.reference in parts[number:top] else Part.legend
            parts[number] = above_address if number < top else Part.body
    for number, (part, _) in enumerate(assigned[:MAX_HEAD]):
        if part is Part.salutation is guessed[number] and Part.body in parts[:number]:
            parts[number] = Part.body
    return [
        (new, group if new is old else [_make_paragraph(p) for p in group])
        for new, (old, group) in zip(parts, assigned, strict=True)
    ]


def map_head_blocks(sections: Sequence[Section]) -> dict[Block, Part]:
    """Return the blocks above the body with their parts, including those that were kept as paragraphs."""
    opening = sections[0].blocks[:MAX_HEAD] if sections and not sections[0].heading else ()
    blocks = list(takewhile(lambda block: block.kind in _OPENING_KINDS, opening))
    passages = [replace(p, block=n) for n, block in enumerate(blocks) for p in split_passages([block])]
    parts = list(takewhile(lambda part: part is not Part.body, guess_head(passages)))
    body = {passage.block for passage in passages[len(parts) :]}
    return {blocks[p.block]: part for p, part in zip(passages, parts, strict=False) if p.block not in body}


def find_salutation(sections: Sequence[Section]) -> Block | None:
    """Return the salutation. Below a line such as a docket number, an imported one is a paragraph."""
    marked = (block for section in sections for block in section.blocks if block.kind is BlockKind.salutation)
    guessed = (block for block, part in map_head_blocks(sections).items() if part is Part.salutation)
    return next(marked, None) or next(guessed, None)


def list_delivery_emails(address: Sequence[str], sections: Sequence[Section]) -> list[str]:
    """Return the first email address in each line such as "By email: …", unless that line names a copy.

    The line is in the inside *address*, or elsewhere in the head.
    """
    lines = [*address, *(p.line for block in map_head_blocks(sections) for p in split_passages([block]))]
    matches = (_EMAIL.search(line) for line in lines if DELIVERY.match(line) and not _COPY.search(line))
    return list(dict.fromkeys(match[0] for match in matches if match))


def _make_paragraph(passage: Passage) -> Passage:
    """Return a heading as a bold line, so that it does not start a section."""
    if passage.kind is not None:
        return passage
    line = Block("", BlockKind.paragraph, write_inline([Run(passage.text, bold=True)]))
    return Passage((line,), passage.block)
