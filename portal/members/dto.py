"""What other rooms get to see of the registry: frozen values, never rows."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

from portal.core.digest import digest_of
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Role
from portal.identity.service import SessionGrant
from portal.members.authority_rules import WARN_BEFORE, Basis, Standing, days_left, is_past, same_name

ROLE_WORDS: Final[Mapping[Role, tuple[LazyMessage, LazyMessage]]] = {
    Role.viewer: (msg("Reader"), msg("reads the draft and the letter")),
    Role.contributor: (msg("Contributor"), msg("edits the works list and comments")),
    Role.signatory: (msg("Signatory"), msg("commits the company by signing off")),
    Role.manager: (msg("Manager of seats"), msg("invites and removes people of the company")),
    Role.case_manager: (msg("Case manager"), msg("runs campaigns")),
    Role.counsel: (msg("Counsel"), msg("releases wording and watches competition law")),
    Role.officer: (msg("Officer"), msg("countersigns letters for the association")),
    Role.auditor: (msg("Auditor"), msg("reads everything and changes nothing")),
    Role.administrator: (
        msg("Administrator"),
        msg("runs this installation and gives the association’s roles"),
    ),
}
"""Each role's name, and what it allows in a few words, for people."""

_LANGUAGE_OF_COUNTRY: Final = {"JP": "ja", "CN": "zh", "TW": "zh", "HK": "zh", "KR": "ko"}


@dataclass(frozen=True)
class MemberView:
    """A member as it stands in the registry."""

    id: str
    kind: str
    slug: str | None
    names: Mapping[str, str]
    reading: str
    category: str
    country: str
    weight: int
    corporate_number: str | None
    lei: str | None
    contact_email: str
    left_at: datetime | None

    @property
    def digest(self) -> str:
        """Over everything that can be edited: a form that shows it notices a change meanwhile."""
        return digest_of(
            [
                self.kind,
                self.slug,
                dict(self.names),
                self.reading,
                self.category,
                self.country,
                self.weight,
                self.corporate_number,
                self.lei,
                self.contact_email,
            ]
        )


@dataclass(frozen=True)
class RollMember:
    """A member as it is frozen in a round's roll. ``language`` is that of its name's original script."""

    member_id: str
    names: Mapping[str, str]
    language: str
    reading: str
    category: str
    country: str
    weight: int
    kind: str = "company"


@dataclass(frozen=True)
class AssociationView:
    """The association that runs this installation."""

    names: Mapping[str, str]
    code: str
    address: Mapping[str, list[str]]
    contact: str
    language: str
    order_rule: str
    settings: Mapping[str, Any]

    @property
    def calendar(self) -> str:
        """How Japanese dates are counted for whoever did not choose: ``western`` or ``era``."""
        return str(self.settings.get("calendar") or "western")

    @property
    def pictures(self) -> dict[str, Any]:
        """What letters are printed with where it is there: ``logo``; ``stamp``, the picture of its seal."""
        return {part: self.settings[part] for part in ("logo", "stamp") if self.settings.get(part)}

    @property
    def second_factor_for_all(self) -> bool:
        """Whether everybody signs in with two factors, and not only whoever has one of `STRONG_ROLES`."""
        return bool(self.settings.get("second_factor_for_all"))

    @property
    def digest(self) -> str:
        """Over everything; see `MemberView.digest`."""
        address = {key: list(lines) for key, lines in self.address.items()}
        return digest_of(
            [
                dict(self.names),
                self.code,
                address,
                self.contact,
                self.language,
                self.order_rule,
                dict(self.settings),
            ]
        )


@dataclass(frozen=True)
class Recipient:
    """Somebody at a company, as far as a letter to them needs; ``id`` is the seat's."""

    id: str
    email: str
    language: str
    person_name: str
    member_names: Mapping[str, str]


@dataclass(frozen=True)
class SeatView:
    """A person's place at a member (or at the association: ``member_id`` and ``member_names`` None).

    ``roles`` are those in effect at the time of the act; ``granted`` also holds a binding role (see
    `authority_rules.effective`) that rests on no verified authority. ``standing`` is the authority that is
    verified, whether it holds or not; ``claim_id`` and ``claimed`` tell of one that waits to be verified.
    """

    id: str
    person_id: str
    person_name: str
    email: str
    language: str
    member_id: str | None
    member_names: Mapping[str, str] | None
    roles: frozenset[Role]
    granted: frozenset[Role]
    title: Mapping[str, str]
    standing: Standing | None
    claim_id: str | None
    claimed: Basis | None
    ended_at: datetime | None
    rests: bool
    """Whether the person's account is disabled."""

    @property
    def unverified(self) -> bool:
        """Whether a role that binds has no effect: not verified, for another name, or past its end."""
        return self.granted != self.roles

    @property
    def authority(self) -> str:
        """On what basis the person may commit, in words: the verified one, else the claimed one."""
        basis = self.standing.basis if self.standing else self.claimed
        return basis.words if basis else ""

    @property
    def verified_name(self) -> str | None:
        """The name that was verified; whoever holds a binding role in effect bears it."""
        return self.standing.verified_name if self.standing else None

    @property
    def renamed(self) -> bool:
        """Whether the person bears another name than the verified one."""
        return self.standing is not None and not same_name(self.person_name, self.standing.verified_name)

    def expired(self, at: datetime) -> bool:
        """Whether the verified authority has ended by itself."""
        return self.standing is not None and is_past(self.standing.basis.valid_until, at)

    def days_left(self, at: datetime) -> int | None:
        """Whole days until the verified authority ends, once it is time to say so; else None."""
        left = days_left(self.standing.basis.valid_until, at) if self.standing else None
        return left if left is not None and left <= WARN_BEFORE.days else None


@dataclass(frozen=True)
class EvidenceView:
    """A file that backs a claim. ``size`` in bytes; ``sha256`` is its digest."""

    id: str
    name: str
    media_type: str
    size: int
    sha256: str
    added_at: datetime


@dataclass(frozen=True)
class ClaimView:
    """A claim of authority with its evidence and its history. Names are the present ones."""

    id: str
    seat: SeatView
    basis: Basis
    state: str
    vouched: bool
    claimed_by: str | None
    claimed_by_name: str
    claimed_at: datetime
    verified_by_name: str
    verified_at: datetime | None
    verified_name: str | None
    closed_by_name: str
    closed_at: datetime | None
    reason: str | None
    question: str | None
    asked_at: datetime | None
    answer: str | None
    answered_at: datetime | None
    evidence: tuple[EvidenceView, ...]

    @property
    def digest(self) -> str:
        """Over all that is judged: a form that shows it notices another basis, name, file or answer."""
        basis = self.basis
        return digest_of(
            [
                self.id,
                self.state,
                self.seat.id,
                self.seat.person_name,
                dict(self.seat.member_names or {}),
                basis.kind.value,
                basis.words,
                basis.document_date.isoformat() if basis.document_date else None,
                basis.valid_until.isoformat() if basis.valid_until else None,
                [[one.id, one.sha256] for one in self.evidence],
                self.answer,
            ]
        )

    def expired(self, at: datetime) -> bool:
        """Whether it was verified and has ended by itself."""
        return self.state == "verified" and is_past(self.basis.valid_until, at)


@dataclass(frozen=True)
class InvitationView:
    """An invitation as staff, the member's managers and the invited person may see it; never its token."""

    id: str
    member_id: str | None
    member_names: Mapping[str, str] | None
    email: str
    name: str
    language: str
    roles: frozenset[Role]
    title: Mapping[str, str]
    authority: str
    state: str
    sent_at: datetime
    sendings: int
    expires_at: datetime
    reason: str | None
    has_account: bool = False
    message_state: str | None = None
    message_error: str | None = None
    remind: bool = True
    reminders: int = 0
    next_reminder: datetime | None = None
    named_name: str | None = None
    named_email: str | None = None
    settled_at: datetime | None = None
    answered_at: datetime | None = None
    follows_id: str | None = None

    def expired(self, at: datetime) -> bool:
        """Whether it can be accepted no more because of its age."""
        return self.state == "pending" and at >= self.expires_at

    @property
    def undelivered(self) -> bool:
        """Whether it waits for an answer that cannot come, because its last message did not arrive."""
        return self.state == "pending" and self.message_state in {"bounced", "failed"}

    @property
    def waits_for_us(self) -> bool:
        """Whether whoever invited has something to do: mend the address, look at the answer."""
        return self.undelivered or (self.state in {"redirected", "declined"} and self.settled_at is None)


@dataclass(frozen=True)
class Accepted:
    """What an accepted invitation gave: the person, the seat, and the session if one was begun."""

    person_id: str
    seat_id: str
    member_id: str | None
    entered: SessionGrant | None


def original_language(names: Mapping[str, str], country: str) -> str:
    """The language of the name in its original script: that of the country if there is such a name."""
    language = _LANGUAGE_OF_COUNTRY.get(country, "en")
    if names.get(language):
        return language
    return "en" if names.get("en") else next((key for key, name in names.items() if name), "en")
