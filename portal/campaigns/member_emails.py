"""Email a member's people about a campaign: its users, and those who act through a personal link.

Personal links and signers belong to `portal.signoffs`, a higher layer. `portal.wiring` connects the two.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Self

from sqlalchemy.orm import Session

from portal.campaigns.choices import load_choices
from portal.core.actor import Actor
from portal.core.permissions import Permission
from portal.identity.people.email_addresses import address_key
from portal.members.company_emails import CompanyEmail, LinkRecipient, email_company
from portal.members.dto import SeatView


@dataclass(frozen=True)
class LinkHolder(LinkRecipient):
    """A signer, or a colleague, for whom ``for_works`` is true. ``id`` is that of the request."""

    member_id: str
    letter_id: str
    for_works: bool
    build_secret: Callable[[Session, Actor], Mapping[str, str] | None]
    """Create a new personal link, as the ``secret`` of an email."""
    comments_due: datetime | None = None

    @classmethod
    def create_secrets(
        cls, session: Session, act: Actor, readers: Sequence[Self]
    ) -> dict[str, Mapping[str, str] | None]:
        return {reader.id: reader.build_secret(session, act) for reader in readers}


LinkHolderFinder = Callable[[Session, str, Collection[str]], Sequence[LinkHolder]]
_SignerFinder = Callable[[Session, Actor, str], str | None]

_finder: LinkHolderFinder | None = None
_signer_finder: _SignerFinder | None = None


def configure_link_holders(finder: LinkHolderFinder | None, signers: _SignerFinder | None = None) -> None:
    """Install the implementations of `list_link_holders` and `find_list_signer` for this process."""
    global _finder, _signer_finder
    _finder, _signer_finder = finder, signers or _signer_finder


def find_list_signer(session: Session, act: Actor, campaign_id: str) -> str | None:
    """Return whom a company's user must ask to change its signed list, or None if they need not ask.

    The name is empty if there is no signer. In a process without the application, any signature counts.
    """
    if _signer_finder:
        return _signer_finder(session, act, campaign_id)
    has_signed = load_choices(session, campaign_id, [act.member_id or ""])
    return "" if has_signed and not act.may(Permission.signoff_place) else None


def list_link_holders(
    session: Session, campaign_id: str, member_ids: Collection[str]
) -> Sequence[LinkHolder]:
    """Return the members' link holders for the campaign's letters, newest letter first. No access check."""
    return _finder(session, campaign_id, member_ids) if _finder else ()


def notify_people(
    session: Session,
    act: Actor,
    people: Iterable[SeatView | LinkHolder],
    *,
    template: str,
    about: str,
    context: Mapping[str, Any],
) -> None:
    """Queue one email per member and address, to the first of *people* who has it. *about* names the event.

    A link holder gets a new personal link, which the template shows with ``letter_button``.
    """
    unique: dict[tuple[str | None, str], SeatView | LinkHolder] = {}
    for person in people:
        if isinstance(person, SeatView) and person.awaits_removal:
            continue  # They are emailed only through a request that they still hold.
        unique.setdefault((person.member_id, address_key(person.email)), person)
    emails = (CompanyEmail(f"{template}:{about}:{person.id}", person, context) for person in unique.values())
    email_company(session, act, template, emails)
