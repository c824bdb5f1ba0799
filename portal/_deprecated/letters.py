"""Functions for letters that the portal no longer calls."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, Final

from sqlalchemy.orm import Session

from portal.audit import integrity, log
from portal.config import Settings
from portal.core.actor import Actor, system_actor
from portal.core.i18n.messages import LazyMessage, msg
from portal.jobs import queue
from portal.letters.installation import Installation
from portal.letters.preflight.layout import describe_unprintable_text, iter_strings
from portal.letters.record.editions import get_edition_exhibits, get_hidden_content
from portal.letters.record.redaction import list_member_names
from portal.letters.record.schema import EditionKind
from portal.letters.seal.signer import REVOKED
from portal.letters.seal.timestamps import (
    TSA_TIMEOUT_SECONDS,
    TimestampAuthority,
    TimestampError,
    list_authorities,
)
from portal.letters.seal.trial import is_revoked
from portal.letters.verification.service import check_seal_health
from portal.lib.pdf.text.font_fallback import FontFamily, total_width
from portal.signoffs.disclosure.matcher import Matcher
from portal.signoffs.disclosure.passages import iter_exhibit_mentions, iter_letter_mentions

_CHECKED_PARTS: Final = (
    "association",
    "addressee",
    "delivery",
    "subject",
    "signatories",
    "contact",
    "exhibits",
    "countersignatures",
)


def find_unprintable_name(record: Mapping[str, Any]) -> tuple[str, str] | None:
    """Return the record's first unprintable name or title and the character (``𠀀 (U+20000)``), or None."""
    texts = iter_strings([record[part] for part in _CHECKED_PARTS if part in record])
    return next(((text, code) for text in texts if (code := describe_unprintable_text(text))), None)


def find_hidden_mentions(full: Mapping[str, Any], edition: EditionKind) -> tuple[tuple[str, str], ...]:
    """Return ``(part, name)`` for each name in the text that *edition* must not show.

    `portal.letters.record.disclosure.find_disclosures` also finds titles, and reports passages and effects.
    """
    matcher = get_hidden_content(full, edition, ()).build_matcher()
    mentions = [(place.part, mention) for place, mention in iter_letter_mentions(matcher, full)]
    exhibits = get_edition_exhibits(full, edition)
    mentions += [
        ("exhibits", mention) for _number, _field, mention in iter_exhibit_mentions(matcher, exhibits)
    ]
    return tuple(dict.fromkeys((part, mention.term) for part, mention in mentions if mention.is_certain))


def iter_available_authorities(
    urls: Sequence[str] | Settings, seconds: float = TSA_TIMEOUT_SECONDS
) -> Iterator[TimestampAuthority]:
    """Yield the authorities that respond to a trial request, lazily and in order.

    Pass the settings rather than their URLs to apply the account and the restriction to public addresses.
    """
    for authority in (
        list_authorities(urls) if isinstance(urls, Settings) else [TimestampAuthority(url) for url in urls]
    ):
        authority.seconds = seconds
        try:
            asyncio.run(authority.async_dummy_response("sha256"))
        except TimestampError as error:
            logging.getLogger(__name__).warning("Skipped a time-stamp authority: %s", error)
            continue
        yield authority


def system_actor_now() -> Actor:
    """Return the system actor for the current time."""
    return system_actor(datetime.now(UTC))


def check_installation_health(
    session: Session, act: Actor, *, house: Installation
) -> list[tuple[bool, LazyMessage]]:
    """Return (ok, message) pairs for the log, the seal and the failing jobs."""
    findings: list[tuple[bool, LazyMessage]] = []
    checked = integrity.verify_log(session, house.log_key)
    if checked.is_intact:
        findings.append((True, msg("The log is intact (%(n)s entries).", n=log.get_log_size(session))))
    findings += [(False, problem) for problem in checked.problems]
    house = house.current()
    findings += [(False, REVOKED)] if is_revoked(house.sealer) else check_seal_health(house, act.at)
    findings += [
        (False, msg("A background task is failing: %(job)s", job=job))
        for job in queue.list_failing_jobs(session, act)
    ]
    return findings


def find_hidden_names(
    value: Any, shown: Sequence[Mapping[str, Any]], hidden: Sequence[Mapping[str, Any]]
) -> tuple[str, ...]:
    """Return the distinct names of hidden members that occur in the strings of *value*."""
    matcher = Matcher(
        (name for member in hidden for name in list_member_names(member)),
        visible_names=(name for member in shown for name in list_member_names(member)),
    )
    return tuple(dict.fromkeys(mention.term for mention in matcher.find(value) if mention.is_certain))


def get_text_width(family: FontFamily, text: str, size: float) -> float:
    """Return the width of *text* in points."""
    return total_width(family.runs(text)) * size / 1000
