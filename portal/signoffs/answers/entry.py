"""A member's entry in the letter's list of signatories: what the page shows and the sign-off then records.

The names are frozen with the roll. The signer and the logo can change until the moment of signing, so the
page posts back their digest, and only what it displayed is recorded and printed.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import Any, Final
from zoneinfo import ZoneInfo

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.digest import digest_of
from portal.core.errors import StaleDataError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.lib.pdf.text.font_fallback import find_unprintable_char
from portal.members import service as members
from portal.members.names import get_letter_names
from portal.signoffs.consents import Consents, Naming
from portal.signoffs.dto import RollLine, SignoffView

ENTRY_CHANGED_MESSAGE: Final = msg(
    "The signer’s name or job title, or the company’s logo, has changed. Check the details again."
)


@dataclass(frozen=True)
class PrintedEntry:
    """What a letter prints for a member besides its names.

    ``title`` is by language. It is empty for a requested signer, who enters a title when signing.
    """

    style: str
    signer: str = ""
    title: Mapping[str, str] = field(default_factory=dict)
    logo: Mapping[str, Any] | None = None

    @property
    def digest(self) -> str:
        """The digest that the sign-off page posts back, or "" if the letter prints names only."""
        return "" if self.style == "names" else digest_of([self.signer, dict(self.title), self.logo])


def get_signatory_style(frame: Mapping[str, Any]) -> str:
    """Return ``names``, ``signers`` or ``logos``."""
    return str(frame.get("presentation", {}).get("signatories", "names"))


def _if_printable(text: str) -> str:
    """Return *text* on one line, or "" if the fonts lack a character, which would block the whole letter."""
    text = " ".join(text.split())
    is_refused = any(find_unprintable_char(text, style) for style in ("serif", "serif-bold", "sans"))
    return "" if is_refused else text


def _clean_title(title: Mapping[str, str]) -> dict[str, str]:
    return {language: line for language, text in title.items() if (line := _if_printable(text))}


def build_entry(
    session: Session, frame: Mapping[str, Any], member_id: str, signer: str, title: Mapping[str, str]
) -> PrintedEntry:
    """Return the entry that would be printed if *signer* signed now. The caller must check access."""
    style = get_signatory_style(frame)
    if style == "logos":
        return PrintedEntry(style, logo=members.load_member(session, member_id).logo)
    if style == "signers":
        return PrintedEntry(style, _if_printable(signer), _clean_title(title))
    return PrintedEntry(style)


def build_own_entry(session: Session, act: Actor, *, frame: Mapping[str, Any]) -> PrintedEntry:
    """Return the entry that would be printed if the actor, a user of a member, signed now."""
    member_id, title = act.member_id or "", {}
    if get_signatory_style(frame) == "signers" and act.grant is None:
        seats = members.list_active_seats(session, member_id)
        title = next((dict(seat.title) for seat in seats if seat.person_id == act.person_id), {})
    signer = act.person_name if act.may(Permission.signoff_place) else ""
    return build_entry(session, frame, member_id, signer, title)


def confirm_entry(
    session: Session,
    act: Actor,
    frame: Mapping[str, Any],
    shown: str,
    consents: Consents | None,
    authority: Mapping[str, Any] | None,
) -> dict[str, Any] | None:
    """Return the ``signer`` or ``logo`` to record with a sign-off, or None if nothing is to be printed.

    *shown* is the digest of the displayed entry; if it is empty, none was displayed. Raises `StaleDataError`
    if the entry has changed since.
    """
    if not shown or consents is None or consents.naming is Naming.unnamed:
        return None
    entry = build_own_entry(session, act, frame=frame)
    if entry.digest != shown:
        raise StaleDataError(ENTRY_CHANGED_MESSAGE)
    if act.grant is not None and authority is not None:
        entry = replace(entry, title=_clean_title({act.language: authority["basis"]}))
    if entry.signer:
        return {"signer": {"name": entry.signer, "title": dict(entry.title)}}
    return {"logo": dict(entry.logo)} if entry.logo else None


def describe_signer(signoff: SignoffView, frame: Mapping[str, Any], zone: str) -> dict[str, Any] | None:
    """Return the signer's ``name``, ``title`` and ``date`` (in *zone*) for the letter's record, or None.

    For an offline answer, these are the person who gave it and the day on which they did.
    """
    signer, at = signoff.printed.get("signer"), signoff.at
    is_named = signoff.consents is not None and signoff.consents.naming is not Naming.unnamed
    if (recorded := signoff.recorded) and is_named and get_signatory_style(frame) == "signers":
        person, at = recorded["said_by"], datetime.fromisoformat(recorded["said_at"])
        signer = {"name": _if_printable(person["name"]), "title": _clean_title({"und": person["office"]})}
    if not signer or not signer["name"]:
        return None
    return {**signer, "date": at.astimezone(ZoneInfo(zone)).date().isoformat()}


def describe_names(line: RollLine) -> dict[str, Any]:
    """Return the keys of a record's signatory that `get_letter_names` reads."""
    legal = {"legal_name": line.legal_name, "legal_language": members.get_country_language(line.country)}
    return {"names": dict(line.names), "language": line.language, **(legal if line.legal_name else {})}


def list_printed_names(line: RollLine, languages: Iterable[str]) -> list[tuple[str, str]]:
    """Return each name that a letter in *languages* prints for the member, with the name's language."""
    names = (pair for language in languages for pair in get_letter_names(describe_names(line), language))
    return list(dict(names).items())
