"""The current copy: an unsealed PDF of a letter's public text with today's signatories.

It is built from the same addenda as the public page, and is stored only when it is emailed. It leaves out
the works and exhibits, so it also serves as the short copy of a letter whose signatories have not changed.

Each process caches eight copies by their content, so a removed name leaves the copy at once.
"""

import threading
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field, replace
from datetime import date
from functools import lru_cache
from typing import Any, Literal

from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.errors import NotFound
from portal.core.i18n.categories import get_category_label
from portal.core.i18n.dates import DateStyle, to_local_time
from portal.core.i18n.messages import msg
from portal.core.letter.later_date import get_printed_date
from portal.core.letter.record import Projection, SignatoryEntry
from portal.letters import service
from portal.letters.file_names import build_file_name
from portal.letters.models import Edition, Issue
from portal.letters.pdf.letter import render_copy_pdf
from portal.letters.record.dates import format_local_dates
from portal.letters.record.images import load_record_images
from portal.letters.record.redaction import is_exhibit_withheld
from portal.letters.record.schema import LAYOUT, add_sort_keys
from portal.letters.record.supporters import list_all_named, list_supporters
from portal.letters.register import queries
from portal.letters.register.addenda import LetterAddenda
from portal.letters.register.readers import get_original, is_replaced_by_copy, list_signatory_ids
from portal.members.member_merge import list_represented_ids
from portal.members.names import OrderRule, get_sort_key
from portal.members.registry.service import get_association
from portal.signoffs.rounds.queries import get_roll

CopyKind = Literal["current", "list", "short"]
"""The text with changed signatories, only a finished PDF's changed list, or the short copy."""

_rendering = threading.Lock()


@dataclass(frozen=True, kw_only=True)
class CurrentCopy:
    """Everything in a copy that can change, which makes it the cache key. The rest is in sealed records."""

    issue_ids: tuple[str, ...]
    """The letter, then its supplements."""
    named: frozenset[str]
    """The sign-offs whose names are printed."""
    total: int
    supporter_total: int
    corrections: tuple[tuple[str, str], ...]
    """Pairs of language and text."""
    day: date
    contact: str
    is_published: bool
    kind: CopyKind
    replaces_sealed: bool = field(default=False, compare=False)
    """Whether the reader gets it instead of the sealed file. See `is_replaced_by_copy`."""


def choose_copy_kind(projection: Projection, addenda: LetterAddenda) -> CopyKind | None:
    """Return the kind of copy to offer beside a letter's public edition, or None if there is no copy.

    While the signatories are as sealed, there is one only if an annex has works or exhibits to leave out.
    """
    if not addenda.is_in_force:
        return None
    if addenda.has_changed_signatories:
        return "list" if "pdf" in projection else "current"
    has_works = (schedule := projection.get("schedule")) and schedule.get("works")
    has_exhibits = not all(map(is_exhibit_withheld, projection.get("exhibits") or ()))
    return "short" if (has_works or has_exhibits) and "pdf" not in projection else None


def find_copy(session: Session, actor: Actor, *, issue_id: str) -> CurrentCopy | None:
    """Return the actor's copy of a letter, or of a supplement's letter. Raise `NotFound` without access."""
    service.get_issue(session, actor, issue_id)
    member_ids = None if actor.is_staff else list_represented_ids(session, actor)
    return find_copy_for(session, actor, issue_id=issue_id, member_ids=member_ids)


def find_copy_for(
    session: Session, actor: Actor, *, issue_id: str, member_ids: Collection[str] | None = ()
) -> CurrentCopy | None:
    """Return the copy for the company with *member_ids*: by default for the public, and with None for staff.

    Only staff and signatories get an unpublished letter or addition. `choose_copy_kind` decides whether
    there is a copy.
    """
    row = get_original(session, session.get_one(Issue, issue_id))
    is_insider = member_ids is None or any(key in list_signatory_ids(session, row) for key in member_ids)
    if not (row.published_at or (is_insider and row.sealed_at)):
        return None
    supplements = queries.list_sealed_supplements(session, row) if is_insider else ()
    copy = _build_copy(session, actor, row, {one.id for one in supplements})
    if (
        copy
        and member_ids
        and any(is_replaced_by_copy(session, key, member_ids) for key in {row.id, issue_id})
    ):
        return replace(copy, replaces_sealed=True)
    return copy


def find_copy_to_email(session: Session, actor: Actor, *, issue_id: str) -> CurrentCopy | None:
    """Return the copy for an outsider to whom staff send this letter or supplement, published or not.

    Of the other additions, it has only the published ones.
    """
    return _build_copy(session, actor, get_original(session, session.get_one(Issue, issue_id)), {issue_id})


def _build_copy(session: Session, actor: Actor, row: Issue, unpublished_ids: set[str]) -> CurrentCopy | None:
    addenda = queries.build_addenda(session, row, "public", unpublished_ids=unpublished_ids)
    projection = session.get_one(Edition, (row.id, "public")).projection
    if not (kind := choose_copy_kind(projection, addenda)):
        return None
    letters = (addenda, *addenda.active_supplements.values())
    statuses = (status for letter in letters for status in (*letter.names, *letter.supporters.names))
    named = frozenset(status.signoff for status in statuses if status.names and not status.withdrew_at)
    association = get_association(session)
    zone = association.settings.get("timezone") or projection.get("time_zone") or "UTC"
    return CurrentCopy(
        issue_ids=tuple(letter.issue_id for letter in letters),
        named=named - addenda.repeated,
        total=addenda.total,
        supporter_total=addenda.supporter_total,
        corrections=tuple(
            (code, message.render(code))
            for code in projection["languages"]
            for message in addenda.corrections
        ),
        day=to_local_time(actor.at, DateStyle(zone=zone)).date(),
        contact=association.contact,
        is_published=row.published_at is not None,
        kind=kind,
    )


def describe_coalition(projection: Projection, total: int) -> dict[str, Any] | None:
    """Return any coalition paragraph's data with only a count: its examples may identify a removed name."""
    sealed = projection.get("coalition")
    return {**sealed, "total": total, "categories": [], "flagships": []} if sealed and total else None


def render_copy(
    copy: CurrentCopy | None, get_file: Callable[[str], bytes], language: str = ""
) -> tuple[bytes, str]:
    """Return the PDF and its name in *language*. Raise `NotFound` for None. Call it outside a transaction."""
    if copy is None:
        raise NotFound(
            msg(
                "There is no current copy. The signatories are unchanged or the letter is no longer "
                "in effect."
            )
        )
    with _rendering:  # Simultaneous requests for a new list render it once.
        pdf, names = _render(copy, get_file)
    return pdf, names.get(language, names[""])


@lru_cache(maxsize=8)
def _render(copy: CurrentCopy, get_file: Callable[[str], bytes]) -> tuple[bytes, dict[str, str]]:
    return _render_record(db.fetch(_build_record, copy), copy, get_file)


def render_copy_in_transaction(
    session: Session, copy: CurrentCopy, get_file: Callable[[str], bytes]
) -> tuple[bytes, str]:
    """Return what `render_copy` does, for a use case that sends the copy."""
    pdf, names = _render_record(_build_record(session, copy), copy, get_file)
    return pdf, names[""]


def _render_record(
    record: Projection, copy: CurrentCopy, get_file: Callable[[str], bytes]
) -> tuple[bytes, dict[str, str]]:
    """Return the PDF and its file name by language. The recipient's name for it is under an empty key."""
    without_exhibits: Projection = {**record, "exhibits": ()}
    pictures = load_record_images(without_exhibits, get_file)
    suffix = f" ({copy.day}).pdf"
    names = {code: build_file_name(record, suffix, language=code) for code in ("", *record["languages"])}
    return render_copy_pdf(record, pictures), names


def _build_record(session: Session, copy: CurrentCopy) -> Projection:
    """Adapt the public edition's record. Nobody verifies a copy, so it always has the latest layout."""
    editions = {key: session.get_one(Edition, (key, "public")).projection for key in copy.issue_ids}
    sealed = editions[copy.issue_ids[0]]
    named = _list_entries(session, copy, editions, supporters=False)
    record: Projection = {
        **sealed,
        "layout": LAYOUT,
        "dates": format_local_dates(get_printed_date(sealed), sealed["languages"]),
        "association": {**sealed["association"], "contact": copy.contact},
        "countersignatures": [
            {**officer, "signature": None, "typed": None} for officer in sealed["countersignatures"]
        ],
        "coalition": describe_coalition(sealed, copy.total),
        "order": {**sealed["order"], "unsorted": any(e["order"].get("unsorted") for e in editions.values())},
        "signatories": {
            "total": copy.total,
            "named": named,
            "supporters_total": copy.supporter_total,
            "supporters": _list_entries(session, copy, editions, supporters=True),
        },
        "copy": {"day": copy.day, "corrections": copy.corrections, "is_published": copy.is_published},
    }
    record["association"].pop("stamp", None)
    if "categories" in sealed:
        record["categories"] = {
            category: {code: get_category_label(category).render(code) for code in sealed["languages"]}
            for category in {entry["category"] for entry in named}
        }
    if copy.kind == "list":
        record |= {"sections": {}, "paper": record.pop("pdf").get("paper") or sealed.get("paper")}
        for entry in named:  # There is no signature block to name the joint issuers.
            entry.pop("issuer", None)
    return add_sort_keys(record)


def _list_entries(
    session: Session, copy: CurrentCopy, editions: Mapping[str, Projection], *, supporters: bool
) -> list[SignatoryEntry]:
    """Return the members or supporters to print, as one list in the letter's order."""
    rule = OrderRule(editions[copy.issue_ids[0]]["order"]["rule"])
    keyed = []
    for issue_id, projection in editions.items():
        issue = session.get_one(Issue, issue_id)
        roll = {line.member_id: line for line in get_roll(session, issue.round_id, supporters=supporters)}
        member_ids = {entry["signoff"]: entry["member"] for entry in list_all_named(issue.record)}
        keyed += [
            (get_sort_key(roll[member_ids[entry["signoff"]]], rule), entry)
            for entry in (list_supporters(projection) if supporters else projection["signatories"]["named"])
            if entry["signoff"] in copy.named
        ]
    keyed.sort(key=lambda pair: pair[0])
    return [{**entry, "position": position} for position, (_key, entry) in enumerate(keyed, 1)]
