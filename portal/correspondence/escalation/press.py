"""Press material: the statement, link preview and press kit, built only from the public edition."""

from __future__ import annotations

import json
from collections.abc import Callable
from datetime import date
from functools import partial

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import Conflict
from portal.core.i18n.dates import DateStyle, format_instant
from portal.core.i18n.messages import get_localized_text, msg
from portal.correspondence import demand_status
from portal.correspondence.escalation import documents
from portal.letters import service as letters
from portal.letters.bundles import archive
from portal.letters.dto import PublicLetterPage
from portal.letters.installation import Installation
from portal.members import service as members


def build_public_case(page: PublicLetterPage) -> documents.EscalationCase:
    """Return the letter's data as the public knows it, without any responses."""
    demands = demand_status.compute_demand_statuses(
        demand_status.extract_demands(page.projection), (), date.fromisoformat(page.projection["date"])
    )
    return documents.EscalationCase(page.projection, page.sequel, demands)


def build_link_preview(page: PublicLetterPage, language: str) -> str:
    """Return the text for a link preview of the letter."""
    ended = [] if page.sequel.stands else [msg("This letter is no longer in effect.")]
    messages = [*ended, build_public_case(page).summary, *page.sequel.list_messages()[-1:]]
    return " ".join(message.render(language) for message in messages)


def build_press_kit(session: Session, _act: Actor, *, page: PublicLetterPage, house: Installation) -> bytes:
    """Build the press kit as a ZIP file.

    It holds the statement and the signatories' names (one per line) in each language, and the sealed PDF and
    record of the letter and each published supplement. Raise `Conflict` if the letter is no longer in force.
    """
    letters.require_in_force(page.issue)
    if (original := page.sequel.first) and not original.stands:
        raise Conflict(msg("%(reference)s is no longer in effect.", reference=original.reference))
    statement = documents.build_press_statement(build_public_case(page))
    paths: dict[str, Callable[[], bytes]] = {}
    for language in documents.LANGUAGES:
        names = "".join(
            f"{get_localized_text(supporter, language)}\n" for supporter in page.sequel.signatory_names
        )
        paths[f"statement.{language}.txt"] = (
            _format_embargo_line(page, language, members.get_time_zone(session, house.settings))
            + documents.render_document_text(statement, language)
        ).encode
        paths[f"signatories.{language}.txt"] = names.encode
    supplements = [
        letters.get_public_letter(session, reference) for reference in page.sequel.active_supplements
    ]
    for letter in (page, *supplements):
        stem = archive.sanitize_file_name(letter.issue.reference)
        paths[f"{stem}.public.pdf"] = partial(house.files.get, letter.edition.file_digest)
        paths[f"{stem}.record.public.json"] = json.dumps(
            letter.projection, ensure_ascii=False, indent=1
        ).encode
    return archive.build_zip(paths, page.issue.reserved_at, lambda _done, _total: None)


def _format_embargo_line(page: PublicLetterPage, language: str, zone: str) -> str:
    """Return the embargo line that heads a statement distributed before publication."""
    if page.issue.published_at:
        return ""
    notice = msg("Not yet released. Not for publication.")
    if page.embargo:
        notice = msg(
            "Embargoed until %(time)s.",
            time=" ".join(format_instant(page.embargo, DateStyle(language, zone))),
        )
    return f"{notice.render(language)}\n\n"
