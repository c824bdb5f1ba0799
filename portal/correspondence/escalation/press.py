"""What the press is given: a statement and a kit, both made from the public edition and nothing else."""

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
    """The letter as the public knows it: without any answer."""
    demands = demand_status.standing(
        demand_status.demands_of(page.projection), (), date.fromisoformat(page.projection["date"])
    )
    return documents.Case(page.projection, page.sequel, demands)


def preview(page: PublicLetterPage, language: str) -> str:
    """What the preview of a link to the letter says."""
    ended = [] if page.sequel.stands else [msg("This letter no longer stands.")]
    said = [*ended, case_of(page).lead, *page.sequel.sentences()[-1:]]
    return " ".join(one.render(language) for one in said)


def kit(session: Session, _act: Actor, *, page: PublicLetterPage, house: Installation) -> bytes:
    """The press kit as a ZIP file.

    In each language the statement and the names, one a line; the sealed PDF and the record of the letter
    and of each published supplement. Raises `Conflict` for a letter that no longer stands.
    """
    letters.require_standing(page.issue)
    if (first := page.sequel.first) and not first.stands:
        raise Conflict(msg("%(reference)s no longer stands.", reference=first.reference))
    statement = documents.press_statement(case_of(page))
    paths: dict[str, Callable[[], bytes]] = {}
    for language in documents.LANGUAGES:
        names = "".join(f"{text_in(one, language)}\n" for one in page.sequel.backers)
        paths[f"statement.{language}.txt"] = (
            _held(page, language, house.settings.timezone) + documents.as_text(statement, language)
        ).encode
        paths[f"signatories.{language}.txt"] = names.encode
    joined = [letters.public_letter(session, reference) for reference in page.sequel.joined]
    for one in (page, *joined):
        stem = archive.safe_name(one.issue.reference)
        paths[f"{stem}.public.pdf"] = partial(house.files.get, one.edition.file_digest)
        paths[f"{stem}.record.public.json"] = json.dumps(one.projection, ensure_ascii=False, indent=1).encode
    return archive.zipped(paths, page.issue.reserved_at, lambda _done, _of: None)


def _held(page: PublicLetterPage, language: str, zone: str) -> str:
    """The line above a statement that is handed out before the letter is public."""
    if page.issue.published_at:
        return ""
    said = msg("Not published yet: not to be reported.")
    if page.embargo:
        said = msg(
            "Under embargo: not to be reported before %(time)s.",
            time=" ".join(write_instant(page.embargo, Style(language, zone))),
        )
    return f"{said.render(language)}\n\n"
