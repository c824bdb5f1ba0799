"""Track the items of a letter's numbered lists as demands, without changing its text."""

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import date
from typing import Final, cast

from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.letter.record import Projection, SectionEntry
from portal.core.permissions import Permission
from portal.document.blocks import split_at_signature
from portal.document.document import MAX_DEMANDS, Block, BlockKind, Document, Section, document_from_json
from portal.document.inline import to_plain_text
from portal.document.lists import format_label
from portal.document.numbering import JAPANESE_FORMULAS
from portal.document.quantities import extract_quantities
from portal.drafting.models import Letter

_ASKING: Final = re.compile(
    r"(?i)\b(?:ask|request|demand|urge|require)s?\b|\bcalls? (?:up)?on\b|要望|要請|要求|求め|申し?入れ"
)
_DUE: Final = re.compile(r"(?i)(?:\b(?:by|before|later than) |期限).{0,28}|.{0,18}まで")


@dataclass(frozen=True, kw_only=True)
class NumberedRequest:
    """A numbered item, by language. The dates are ISO 8601 or empty; ``stated`` is the one in the text."""

    key: str
    number: int
    blocks: Mapping[str, Block]
    stated: str
    is_tracked: bool
    deadline: str

    @property
    def lines(self) -> dict[str, str]:
        """The item as it is printed, by language."""
        return {
            code: f"{format_label(block.style, block.number)} {to_plain_text(block.text)}"
            for code, block in self.blocks.items()
        }


def list_requests(
    session: Session, letter_id: str, document: Document, today: date, *, guess: bool = True
) -> list[NumberedRequest]:
    """Return the numbered items of a letter that has no demands. The caller checks access.

    Staff's choices apply, except that a date that has since changed in the text replaces their deadline.
    A translation is paired with the prevailing text only if its lists are numbered alike.
    """
    items = {code: list(_iter_items(document, code)) for code in document.languages}
    main = document.prevails
    if not items[main] or any(map(document.demands, document.languages)):
        return []
    numbers = {code: [block.number for _key, block, _intro in found] for code, found in items.items()}
    choices = session.get_one(Letter, letter_id).tracked_requests or {}
    requests: list[NumberedRequest] = []
    for index, (key, block, intro) in enumerate(items[main]):
        stated = _find_deadline(block.text, main) or _find_deadline(intro, main)
        deadline = stated if stated >= today.isoformat() else ""
        has_room = sum(request.is_tracked for request in requests) < MAX_DEMANDS
        choice = choices.get(key, {"tracked": guess and has_room and bool(deadline or _ASKING.search(intro))})
        requests.append(
            NumberedRequest(
                key=key,
                number=block.number or 0,
                blocks={code: items[code][index][1] for code in items if numbers[code] == numbers[main]},
                stated=stated,
                is_tracked=choice["tracked"],
                deadline=choice["deadline"] if choice.get("stated") == stated else deadline,
            )
        )
    return requests


def map_passed_deadlines(document: Document, language: str, today: date) -> dict[Block, date]:
    """Return the numbered requests that ask for something by *today* or earlier, as a copied letter may."""
    days = {
        # A past date after "before" usually limits what is asked: "Delete what you copied before 1 May".
        block: _find_deadline(f"{block.text}; {intro}".replace("before", ""), language)
        for _key, block, intro in _iter_items(document, language)
        if _ASKING.search(intro)
    }
    return {block: date.fromisoformat(day) for block, day in days.items() if "" < day <= today.isoformat()}


def save_requests(
    session: Session, actor: Actor, *, letter_id: str, requests: Sequence[NumberedRequest]
) -> None:
    """Store staff's choices. Raise `ValidationError` if too many requests are tracked."""
    require_permission(actor, Permission.round_open)
    if sum(request.is_tracked for request in requests) > MAX_DEMANDS:
        message = msg("A letter can have up to %(most)s demands.", most=MAX_DEMANDS)
        raise ValidationError([FieldError("", message)])
    session.get_one(Letter, letter_id).tracked_requests = {
        request.key: {"tracked": request.is_tracked, "deadline": request.deadline, "stated": request.stated}
        for request in requests
    }


def mark_demands(session: Session, letter_id: str, record: Projection) -> Projection:
    """Return *record* with a last section that repeats the tracked requests as demands. Never print it.

    They keep their printed numbers, unless those repeat or are out of order because of several lists.
    """
    if not session.get_one(Letter, letter_id).tracked_requests:
        return record
    document, day = document_from_json(record), date.fromisoformat(record["date"])
    tracked = [r for r in list_requests(session, letter_id, document, day, guess=False) if r.is_tracked]
    if not tracked:
        return record
    numbers = [request.number for request in tracked]
    if numbers != sorted(set(numbers)):
        tracked = [replace(request, number=number) for number, request in enumerate(tracked, start=1)]
    sections = {}
    for code in document.languages:
        demands = tuple(
            Block(
                f"d{request.number}",
                BlockKind.demand,
                request.blocks.get(code, request.blocks[document.prevails]).text,
                number=request.number,
                deadline=date.fromisoformat(request.deadline) if request.deadline else None,
            )
            for request in tracked
        )
        sections[code] = [
            *record["sections"][code],
            cast("SectionEntry", Section("tracked", "", demands).as_json()),
        ]
    return {**record, "sections": sections}


def _iter_items(document: Document, language: str) -> Iterator[tuple[str, Block, str]]:
    """Yield the body's outermost numbered items, each with its key and the text that introduces its list."""
    for section in split_at_signature(document.sections[language])[0]:
        intro = paragraph = ""
        for block in section.blocks:
            if block.kind is BlockKind.item and block.number and not block.level:
                intro = paragraph if block.number == 1 else intro
                yield f"{language}_{section.id}_{block.id}", block, f"{section.heading} {intro}"
            elif block.kind is BlockKind.paragraph and block.text not in JAPANESE_FORMULAS:
                paragraph = block.text


def _find_deadline(text: str, language: str) -> str:
    for quantity in extract_quantities("; ".join(_DUE.findall(to_plain_text(text))), language):
        if quantity.kind == "date":
            with suppress(ValueError):  # A date without its year or day is no deadline.
                return date.fromisoformat(quantity.value).isoformat()
    return ""
