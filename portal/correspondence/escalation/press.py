"""Press material: the statement, link preview and press kit, built only from the public edition."""

from __future__ import annotations

import json
from collections.abc import Callable
from datetime import date
from functools import partial

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import Conflict
from portal.core.i18n.dates import Style, write_instant
from portal.core.i18n.messages import msg, text_in
from portal.correspondence import demand_status
from portal.correspondence.escalation import documents
from portal.letters import service as letters
from portal.letters.bundles import archive
from portal.letters.installation import Installation
from portal.letters.service import PublicLetterPage


def case_of(page: PublicLetterPage) -> documents.Case:
    """Return the letter's data as the public knows it, without any responses."""
    demands = demand_status.standing(
        demand_status.demands_of(page.projection), (), date.fromisoformat(page.projection["date"])
    )
    return documents.Case(page.projection, page.sequel, demands)


def preview(page: PublicLetterPage, language: str) -> str:
    """Return the text for a link preview of the letter."""
    ended = [] if page.sequel.stands else [msg("This letter no longer stands.")]
    messages = [*ended, case_of(page).lead, *page.sequel.sentences()[-1:]]
    return " ".join(message.render(language) for message in messages)


def kit(session: Session, _act: Actor, *, page: PublicLetterPage, house: Installation) -> bytes:
    """Build the press kit as a ZIP file.

    It holds the statement and the signatories' names (one per line) in each language, and the sealed PDF and
    record of the letter and each published supplement. Raise `Conflict` if the letter is no longer in force.
    """
    letters.require_standing(page.issue)
    if (first := page.sequel.first) and not first.stands:
        raise Conflict(msg("%(reference)s no longer stands.", reference=first.reference))
    statement = documents.press_statement(case_of(page))
    paths: dict[str, Callable[[], bytes]] = {}
    for language in documents.LANGUAGES:
        names = "".join(f"{text_in(supporter, language)}\n" for supporter in page.sequel.backers)
        paths[f"statement.{language}.txt"] = (
            _held(page, language, house.settings.timezone) + documents.as_text(statement, language)
        ).encode
        paths[f"signatories.{language}.txt"] = names.encode
    joined = [letters.public_letter(session, reference) for reference in page.sequel.joined]
    for letter in (page, *joined):
        stem = archive.safe_name(letter.issue.reference)
        paths[f"{stem}.public.pdf"] = partial(house.files.get, letter.edition.file_digest)
        paths[f"{stem}.record.public.json"] = json.dumps(
            letter.projection, ensure_ascii=False, indent=1
        ).encode
    return archive.zipped(paths, page.issue.reserved_at, lambda _done, _of: None)


def _held(page: PublicLetterPage, language: str, zone: str) -> str:
    """Return the embargo line that heads a statement distributed before publication."""
    if page.issue.published_at:
        return ""
    notice = msg("Not published yet: not to be reported.")
    if page.embargo:
        notice = msg(
            "Under embargo: not to be reported before %(time)s.",
            time=" ".join(write_instant(page.embargo, Style(language, zone))),
        )
    return f"{notice.render(language)}\n\n"
