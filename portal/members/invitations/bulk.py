"""Preview and send invitations in bulk."""

from __future__ import annotations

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
from portal.core.normalization import fold_text
from portal.core.permissions import MEMBER_ROLES, Permission, Role
from portal.identity.people.email_addresses import address_key
from portal.members.dto import InvitationView, MemberView, original_language
from portal.members.invitations.bulk_parser import InvitationLine
from portal.members.invitations.service import (
    check_not_already_invited,
    create_invitation,
    get_invitee_name_error,
)
from portal.members.models import Member
from portal.members.registry.service import member_view
from portal.members.seats.service import get_authority_error

BULK_INVITE_BINDING: Final = "invite many"
"""Step-up binding label for a bulk invitation. It is combined with the preview's digest."""
MAX_SUGGESTIONS: Final = 3
MAX_SUGGESTION_LOOKUPS: Final = 50
"""Maximum unknown members to suggest names for. A list with more is probably the wrong list."""


@dataclass(frozen=True)
class PlannedInvitation:
    """The preview of one line: the invitation it would create, and any errors that prevent it.

    ``typed`` is the member's code or name as entered.
    """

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
    def is_valid(self) -> bool:
        """Whether the line is valid."""
        return not self.problems


@dataclass(frozen=True)
class InvitationPlan:
    """The preview of a bulk invitation. Staff confirm it by its digest."""

    rows: tuple[PlannedInvitation, ...]

    @property
    def valid_lines(self) -> tuple[PlannedInvitation, ...]:
        """The valid lines."""
        return tuple(row for row in self.rows if row.is_valid)

    @property
    def digest(self) -> str:
        """A digest of everything that the preview shows."""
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
                    [problem.as_json() for problem in row.problems],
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
) -> InvitationPlan:
    """Validate each line without sending anything. *roles* and *language* are the defaults."""
    require_permission(act, Permission.member_import)
    registry = _MemberIndex(session)
    first_lines: dict[tuple[str, str], int] = {}
    return InvitationPlan(
        tuple(_plan_line(session, act, registry, line, roles, language, first_lines) for line in lines)
    )


def _plan_line(  # noqa: PLR0917 - a step of plan_invitations
    session: Session,
    act: Actor,
    registry: _MemberIndex,
    line: InvitationLine,
    roles: Collection[Role],
    language: str | None,
    first_lines: dict[tuple[str, str], int],
) -> PlannedInvitation:
    problems = list(line.problems)
    is_known = fold_text(line.member) in registry.by_name
    member_text = line.member if is_known else line.member_name or line.member
    member, lookup_error, suggestions = registry.find(member_text) if member_text else (None, None, ())
    line_roles = frozenset(roles) if line.roles is None else line.roles
    problems += [lookup_error] if lookup_error else []
    if line.name and (problem := get_invitee_name_error(line.name)):
        problems.append(problem)
    if not line_roles or not line_roles <= MEMBER_ROLES:
        problems.append(msg("Select at least one of the available roles."))
    position = next(iter(line.title.values()), "") if Role.signatory in line_roles else ""
    authority = line.authority or position
    if problem := get_authority_error(line_roles, authority):
        problems.append(problem)
    if member is not None and not problems:
        # The same company can appear once by code and once by name.
        first_line = first_lines.setdefault((member.id, address_key(line.email)), line.line)
        if first_line != line.line:
            value = f"{line.member}, {line.email}"
            problems.append(
                msg("“%(value)s” already appears on line %(line)s.", value=value, line=first_line)
            )
        try:
            check_not_already_invited(session, act, line.email, member.id)
        except PortalError as error:
            problems.append(error.sentence)
    return PlannedInvitation(
        line.line,
        line.member,
        member,
        line.email,
        line.name,
        line_roles,
        line.title,
        line.language or language,
        authority,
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
    """Send the invitations in the preview whose digest is *shown*. *only_right* skips invalid lines.

    Raises `StepUpRequiredError` without a step-up for this exact list, `StaleDataError` if the preview has
    changed, and `ValidationError` listing every invalid line.
    """
    plan = plan_invitations(session, act, lines=lines, roles=roles, language=language)
    require_permission(act, Permission.invitation_send, about=step_up_binding(BULK_INVITE_BINDING, shown))
    if plan.digest != shown:
        raise StaleDataError(
            msg(
                "The list has changed since the preview. Review the list again before sending the "
                "invitations."
            )
        )
    if not only_right and len(plan.valid_lines) < len(plan.rows):
        raise ValidationError(
            FieldError(f"line {row.line}", problem) for row in plan.rows for problem in row.problems
        )
    return tuple(
        create_invitation(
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
        for row in plan.valid_lines
    )


# --- Member lookup ---


class _MemberIndex:
    """An index of current members by code, corporate number, LEI and exact name."""

    def __init__(self, session: Session) -> None:
        self.by_name: dict[str, list[MemberView]] = defaultdict(list)
        self.session = session
        self.lookup_count = 0
        for row in session.scalars(sa.select(Member).where(Member.left_at.is_(None)).order_by(Member.id)):
            view = member_view(row)
            for name in {fold_text(name) for name in (view.slug, view.corporate_number, view.lei) if name} | {
                fold_text(name) for name in view.names.values() if name
            }:
                self.by_name[name].append(view)

    def find(self, typed: str) -> tuple[MemberView | None, LazyMessage | None, tuple[str, ...]]:
        """Return the matching member, or an error message and suggestions."""
        matches = self.by_name.get(fold_text(typed), [])
        if len(matches) == 1:
            return matches[0], None, ()
        if matches:
            message = msg(
                "%(n)s members have the name “%(name)s”. Use the member code instead.",
                n=len(matches),
                name=typed,
            )
            return None, message, tuple(member.slug or member.id for member in matches)
        return None, msg("Member “%(name)s” not found.", name=typed), self._suggest_names(typed)

    def _suggest_names(self, text: str) -> tuple[str, ...]:
        self.lookup_count += 1
        if self.lookup_count > MAX_SUGGESTION_LOOKUPS:
            return ()
        # Match part of a name, in any script or variant character form.
        terms = normalization.parse_search_query(text[:200])
        query = sa.select(Member).where(
            Member.left_at.is_(None), db.search_condition(Member.search_key, terms or ((),))
        )
        matches = [
            member_view(row) for row in self.session.scalars(query.order_by(Member.id).limit(MAX_SUGGESTIONS))
        ]
        close_names = get_close_matches(fold_text(text)[:200], list(self.by_name), MAX_SUGGESTIONS, 0.6)
        matches += [member for name in close_names for member in self.by_name[name]]
        views = {member.id: member for member in matches}
        return tuple(_format_suggestion(member) for member in views.values())[:MAX_SUGGESTIONS]


def _format_suggestion(view: MemberView) -> str:
    name = view.names.get(original_language(view.names, view.country), "")
    return f"{name} ({view.slug})" if view.slug else name
