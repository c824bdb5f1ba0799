"""The parts of a finished letter. `head` and `ending` recognize them."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum, auto
from typing import Final

from portal.core.i18n.messages import LazyMessage, msg
from portal.document.blocks import Heading
from portal.document.document import BlockKind
from portal.drafting.imports import conventions
from portal.drafting.imports.passages import Passage


class Part(StrEnum):
    """The role of a block in an imported letter, such as the date or the salutation."""

    legend = auto()
    reference = auto()
    recipient = auto()
    subject = auto()
    salutation = auto()
    body = auto()
    closing = auto()
    enclosure = auto()
    copy = auto()
    appendix = auto()
    date = auto()
    letterhead = auto()
    delivery = auto()
    signature = auto()
    signatories = auto()


REPLACED_PARTS: Final = frozenset(
    {Part.date, Part.letterhead, Part.delivery, Part.signature, Part.signatories}
)
"""The parts that are removed, because Rensho prints its own."""
AFTER_SIGNATURE: Final = frozenset({Part.enclosure, Part.appendix})

PART_LABELS: Final[Mapping[Part, LazyMessage]] = {
    Part.legend: msg("Legend (such as “Confidential”)"),
    Part.reference: msg("Reference"),
    Part.recipient: msg("Recipient"),
    Part.subject: msg("Subject"),
    Part.salutation: msg("Salutation"),
    Part.body: msg("Body"),
    Part.closing: msg("Closing"),
    Part.enclosure: msg("Enclosure or postscript"),
    Part.copy: msg("Copy recipient"),
    Part.appendix: msg("Appendix"),
    Part.date: msg("Typed date"),
    Part.letterhead: msg("Letterhead or sender"),
    Part.delivery: msg("Delivery method"),
    Part.signature: msg("Typed signature"),
    Part.signatories: msg("Typed signatories"),
}

_MARKED_PARTS: Final[Mapping[BlockKind | None, Part]] = {
    BlockKind.legend: Part.legend,
    BlockKind.reference: Part.reference,
    BlockKind.enclosure: Part.enclosure,
}


@dataclass(frozen=True, kw_only=True)
class Assignment:
    """A block of the source as plain text, which may have several lines, and the part that it became.

    ``is_doubtful`` marks a guess that the user should check. ``can_join`` and ``splits`` (offsets, each with
    the text that follows) are the edits that `block_edits` allows. ``printed_as`` is set if the block is
    printed as another part, to stay where the source has it.
    """

    text: str
    part: Part
    is_doubtful: bool = field(default=False, compare=False)
    can_join: bool = field(default=False, compare=False)
    splits: Mapping[int, str] = field(default_factory=dict, compare=False)
    printed_as: Part | None = field(default=None, compare=False)

    @property
    def label(self) -> LazyMessage:
        """The name of the part, which says so if the block is removed."""
        label = PART_LABELS[self.part]
        return msg("Removed: %(part)s", part=label) if self.part in REPLACED_PARTS else label


def list_organizations(passages: Sequence[Passage]) -> list[str]:
    """Return the names in a list of signatories, without labels, addresses, and people with a job title."""
    lines = [line for p in passages if p.kind not in {None, BlockKind.image} for line in p.text.split("\n")]
    lines = [name for line in lines for name in conventions.split_names(line)]
    names = []
    for line, following in zip(lines, [*lines[1:], ""], strict=False):
        name = re.sub(r"^(?:•|\d+\.|/s/.*|(?i:from:|(?:for and )?on behalf of:?))\s*", "", line)
        if title := conventions.JOB_TITLE.search(name):
            is_japanese = not title[0].isascii()
            name = name[: title.start()] if is_japanese else name[title.end() :].partition(", ")[2]
        elif (title := conventions.JOB_TITLE.match(following)) and title[0].isascii():
            name = name if conventions.ORGANIZATION.search(name) else ""
        key = conventions.normalize_line(line)
        is_label = conventions.SIGNATORIES_LABEL.match(key) or conventions.SIGNATORY_GROUP.fullmatch(key)
        if not (is_label or conventions.CONTACT.search(key)):
            names.append(name.strip(" \u3000,;_"))
    return [name for name in dict.fromkeys(names) if re.match(r"\w|.[株有一公]", name)]


def match_part(passage: Passage, patterns: Sequence[tuple[re.Pattern[str], Part]]) -> Part | None:
    """Return the part that the source marks *passage* as, or else that of the first matching pattern.

    A label such as "Signatories" overrides the mark.
    """
    matched_part = next((part for pattern, part in patterns if pattern.match(passage.line)), None)
    if matched_part is Part.signatories:
        return matched_part
    if isinstance(first := passage.entries[0], Heading) and first.appendix:
        return Part.appendix
    return _MARKED_PARTS.get(passage.kind) or matched_part
