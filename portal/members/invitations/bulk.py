"""Many invitations at once: what would become of each line, and then the sending. Use cases."""

from __future__ import annotations

import unicodedata
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from difflib import get_close_matches
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core import normalization
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.digest import digest_of
from portal.core.errors import FieldError, PortalError, StaleDataError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import MEMBER_ROLES, Permission, Role
from portal.identity.people.email_addresses import address_key
from portal.members.dto import InvitationView, MemberView, original_language
from portal.members.invitations.bulk_parser import InvitationLine
from portal.members.invitations.service import name_problem, offer, refuse_second
from portal.members.models import Member
from portal.members.registry.service import member_view
from portal.members.seats.service import authority_problem

MANY: Final = "invite many"
"""What the proof for a list is bound to, beside the digest of what its preview showed."""
SUGGESTED: Final = 3
LOOKED_UP: Final = 50
"""Lines of unknown members for which like names are looked for: beyond that the list is of something else."""


@dataclass(frozen=True)
class PlannedInvitation:
    """A line with what would become of it: an invitation, or the *problems* that stand against it."""

    line: int
    typed: str
    member: MemberView | None
    email: str
    name: str
    roles: frozenset[Role]
    title: Mapping[str, str]
    language: str | None
    authority: str
    problems: tuple[LazyMessage, ...]
    suggestions: tuple[str, ...] = ()

    @property
    def right(self) -> bool:
        """Whether the person can be invited as the line says."""
        return not self.problems


@dataclass(frozen=True)
class Plan:
    """What a list would do. Its digest is what staff confirm."""

    rows: tuple[PlannedInvitation, ...]

    @property
    def right(self) -> tuple[PlannedInvitation, ...]:
        """The lines that can be sent."""
        return tuple(row for row in self.rows if row.right)

    @property
    def digest(self) -> str:
        """Over everything that the preview shows."""
        return digest_of(
            [
                [
                    row.line,
                    row.member and row.member.id,
                    row.email,
                    row.name,
                    sorted(row.roles),
                    dict(row.title),
                    row.language,
                    row.authority,
                    [one.as_json() for one in row.problems],
                ]
                for row in self.rows
            ]
        )


def plan_invitations(
    session: Session,
    act: Actor,
    *,
    lines: Sequence[InvitationLine],
    roles: Collection[Role],
    language: str | None = None,
) -> Plan:
    """What would become of each line; *roles* and *language* are for lines that name none. Sends nothing."""
    require_permission(act, Permission.member_import)
    registry = _Registry(session)
    seen: dict[tuple[str, str], int] = {}
    return Plan(tuple(_planned(session, act, registry, line, roles, language, seen) for line in lines))


def _planned(  # noqa: PLR0917 - a step of plan_invitations
    session: Session,
    act: Actor,
    registry: _Registry,
    line: InvitationLine,
    roles: Collection[Role],
    language: str | None,
    seen: dict[tuple[str, str], int],
) -> PlannedInvitation:
    problems = list(line.problems)
    member, unknown, suggestions = registry.find(line.member) if line.member else (None, None, ())
    chosen = frozenset(roles) if line.roles is None else line.roles
    problems += [unknown] if unknown else []
    if line.name and (wrong := name_problem(line.name)):
        problems.append(wrong)
    if not chosen or not chosen <= MEMBER_ROLES:
        problems.append(msg("Choose at least one role, of those that this seat can have."))
    if wrong := authority_problem(chosen, line.authority):
        problems.append(wrong)
    if member is not None and not problems:
        # The same company may stand there under its code and under its name.
        first = seen.setdefault((member.id, address_key(line.email)), line.line)
        if first != line.line:
            value = f"{line.member}, {line.email}"
            problems.append(msg("“%(value)s” stands in line %(line)s already.", value=value, line=first))
        try:
            refuse_second(session, act, line.email, member.id)
        except PortalError as refusal:
            problems.append(refusal.sentence)
    return PlannedInvitation(
        line.line,
        line.member,
        member,
        line.email,
        line.name,
        chosen,
        line.title,
        line.language or language,
        line.authority,
        tuple(problems),
        suggestions,
    )


def invite_many(
    session: Session,
    act: Actor,
    *,
    lines: Sequence[InvitationLine],
    roles: Collection[Role],
    language: str | None = None,
    shown: str,
    only_right: bool = False,
) -> tuple[InvitationView, ...]:
    """Send what the preview with the digest *shown* showed: all lines, or with *only_right* the right ones.

    Raises `ProofNeeded` without a proof for this very list, `StaleDataError` where a line would now become something
    else, `ValidationError` with every line that is wrong.
    """
    plan = plan_invitations(session, act, lines=lines, roles=roles, language=language)
    require_permission(act, Permission.invitation_send, about=step_up_binding(MANY, shown))
    if plan.digest != shown:
        raise StaleDataError(
            msg("Something changed since you looked at the list. Look at it again, then send it.")
        )
    if not only_right and len(plan.right) < len(plan.rows):
        raise ValidationError(
            FieldError(f"line {row.line}", problem) for row in plan.rows for problem in row.problems
        )
    return tuple(
        offer(
            session,
            act,
            email=row.email,
            name=row.name,
            roles=row.roles,
            member_id=row.member.id if row.member else None,
            language=row.language,
            title=row.title,
            authority=row.authority,
            by_staff=act.is_staff,
        )
        for row in plan.right
    )


# --- whom a line means ----------------------------------------------------------------------------


def _folded(text: str) -> str:
    return " ".join(unicodedata.normalize("NFKC", text).casefold().split())


class _Registry:
    """The members by everything that names one exactly."""

    def __init__(self, session: Session) -> None:
        self.by_name: dict[str, list[MemberView]] = defaultdict(list)
        self.session = session
        self.looked_up = 0
        for row in session.scalars(sa.select(Member).where(Member.left_at.is_(None)).order_by(Member.id)):
            view = member_view(row)
            for name in {_folded(name) for name in (view.slug, view.corporate_number, view.lei) if name} | {
                _folded(name) for name in view.names.values() if name
            }:
                self.by_name[name].append(view)

    def find(self, typed: str) -> tuple[MemberView | None, LazyMessage | None, tuple[str, ...]]:
        """The member; or what is wrong, and names like the one typed."""
        found = self.by_name.get(_folded(typed), [])
        if len(found) == 1:
            return found[0], None, ()
        if found:
            sentence = msg("%(n)s members are called “%(name)s”; give the code.", n=len(found), name=typed)
            return None, sentence, tuple(one.slug or one.id for one in found)
        return None, msg("No member is called “%(name)s”.", name=typed), self._like(typed)

    def _like(self, typed: str) -> tuple[str, ...]:
        self.looked_up += 1
        if self.looked_up > LOOKED_UP:
            return ()
        words = normalization.asked(typed[:200])  # a part of the name, in any script or old form of a letter
        query = sa.select(Member).where(Member.left_at.is_(None), db.holds(Member.search_key, words or ((),)))
        found = [member_view(row) for row in self.session.scalars(query.order_by(Member.id).limit(SUGGESTED))]
        near = get_close_matches(_folded(typed)[:200], list(self.by_name), SUGGESTED, 0.6)
        found += [one for name in near for one in self.by_name[name]]
        views = {one.id: one for one in found}
        return tuple(_called(one) for one in views.values())[:SUGGESTED]


def _called(view: MemberView) -> str:
    name = view.names.get(original_language(view.names, view.country), "")
    return f"{name} ({view.slug})" if view.slug else name
