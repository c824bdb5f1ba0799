"""Who does something, for whom, when, and how freshly proven; and who may do what.

One `Permission` enum and one `POLICY` table: routes, menus, use cases and the help page read these.
"""

from __future__ import annotations

import unicodedata
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from typing import Final

from portal.core.correlation import cause
from portal.core.digest import digest_of
from portal.core.errors import Forbidden, NotFound, ProofNeeded
from portal.core.ids import new_id
from portal.core.permissions import (
    OWN,
    POLICY,
    STAFF_ROLES,
    Permission,
    Role,
)


class FactorKind(StrEnum):
    """With what somebody proves who they are."""

    password = "password"  # noqa: S105 - the name of a kind
    passkey = "passkey"
    totp = "totp"
    recovery = "recovery"
    oidc = "oidc"


SECOND_FACTORS: Final = frozenset({FactorKind.passkey, FactorKind.totp, FactorKind.recovery})
"""What makes a sign-in one with two factors. A passkey is two by itself: the device, and what unlocks it."""


@dataclass(frozen=True)
class Factor:
    """A factor that was given at a time (UTC). *detail*: issuer and subject of OIDC, name of a passkey."""

    kind: FactorKind
    at: datetime
    detail: Mapping[str, str] = field(default_factory=dict)


def step_up_binding(*parts: str | None) -> str:
    """What a proof is about, as one digest of its *parts* (ids, digests of what was shown)."""
    return digest_of(list(parts))


def about_typed(about: str, *typed: Iterable[str]) -> str:
    """What a proof is about where the person types part of it: *about* what stands fast, and what was typed.

    Each of *typed* is what one field holds, one value or several in any order. Letter case, width and blanks
    around make no difference, as for the address that is invited (`identity.addresses.address_key`).
    """
    return step_up_binding(about, *("\n".join(sorted({_plain(one) for one in values})) for values in typed))


def _plain(text: str) -> str:
    """Text as two fields are compared: NFKC, casefolded, trimmed, without control characters."""
    folded = unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", text).casefold())
    return "".join(one for one in folded if unicodedata.category(one) != "Cc").strip()


@dataclass(frozen=True)
class StepUpProof:
    """That the acting person has just proved who they are, for one act only.

    *permission* is what is done, *about* the digest (or id) it is done to: a proof given for one text
    is none for another. None as *permission* is a proof of everything; only a rehearsal has one, which
    holds everybody's seats in an installation that is thrown away.
    """

    permission: Permission | None
    about: str
    at: datetime
    factors: tuple[Factor, ...] = ()

    def covers(self, permission: Permission, about: str) -> bool:
        """Whether it was given for just this."""
        return self.permission is None or (self.permission is permission and self.about == about)


@dataclass(frozen=True)
class Actor:
    """One act of one person from one seat (or of the system), at one time.

    ``at`` is an aware datetime in UTC. ``member_id`` is the member acted for, and None for the
    association itself. ``factors`` are those of the sign-in, ``proof`` is the one given for this act.
    ``authority`` is the basis on which the person may act, in the words in which it was recorded with
    the seat.
    """

    at: datetime
    person_id: str | None
    person_name: str
    member_id: str | None
    roles: frozenset[Role]
    language: str
    address: str | None
    user_agent: str | None
    request_id: str
    authority: str = ""
    factors: tuple[Factor, ...] = ()
    proof: StepUpProof | None = None

    @property
    def is_staff(self) -> bool:
        """Whether the seat is one of the association (the system counts as such)."""
        return self.member_id is None and bool(self.roles & (STAFF_ROLES | {Role.system}))

    def may(self, permission: Permission) -> bool:
        """Whether the seat's roles allow it, whatever the age of the proof (for menus)."""
        return Role.system in self.roles or bool(POLICY[permission].roles & self.roles)


def require_permission(
    act: Actor,
    permission: Permission,
    *,
    member_id: str | None = None,
    about: str = "",
    to_look: bool = False,
) -> None:
    """Stop unless the act may do this; with *member_id*, to a thing of that member.

    *about* is the digest or id of what it is done to, for acts that need a proof bound to it.
    *to_look*: for the page that shows what would be done; there no proof is needed.

    Raises `NotFound` where the thing is another member's (its existence is not told), `Forbidden`
    where the role is missing, `ProofNeeded` where the proof is none of this act, or too old.
    """
    if Role.system in act.roles:
        return
    if member_id is not None and not act.is_staff and act.member_id != member_id:
        raise NotFound
    rule = POLICY[permission]
    if not rule.roles & act.roles and (permission not in OWN or act.person_id is None):
        raise Forbidden
    if to_look or rule.proof is None:
        return
    proof = act.proof
    if proof is None or act.at - proof.at > rule.proof or not proof.covers(permission, about):
        raise ProofNeeded


def system_actor(at: datetime, language: str = "en") -> Actor:
    """The portal's own act: the worker's, the command line's; with the id of the request that it comes of."""
    return Actor(
        at=at,
        person_id=None,
        person_name="",
        member_id=None,
        roles=frozenset({Role.system}),
        language=language,
        address=None,
        user_agent=None,
        request_id=cause() or new_id(),
    )
