"""Merging two entries of one member, over all rooms: first what would happen, then the deed.

A company that was entered twice has two pages, two lists and, worst, two votes. Each room says what of the
entry goes over to the one that stays, what remains as history, and what stands against it; what is shown is
what is confirmed, by its digest.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property

from sqlalchemy.orm import Session

from portal.campaigns import member_merge
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.digest import digest_of
from portal.core.errors import Conflict, NotFound, StaleDataError
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.core.permissions import Permission
from portal.correspondence import service as correspondence
from portal.drafting.discussion import policy
from portal.identity import service as identity
from portal.members import member_merge as members_member_merge
from portal.members import service as registry
from portal.members.merge_plan import MergePlan, together
from portal.signoffs import member_merge as signoffs_member_merge
from portal.works import member_merge as works_member_merge


@dataclass(frozen=True)
class Plan:
    """What merging the entry *twin* into *kept* would do."""

    kept: registry.MemberView
    twin: registry.MemberView
    moving: MergePlan

    @cached_property
    def digest(self) -> str:
        """Of all that is shown, so that nothing else is done than what was read."""
        parts = (self.moving.refusals, self.moving.moves, self.moving.stays)
        return digest_of(
            [self.kept.digest, self.twin.digest, [[one.as_json() for one in part] for part in parts]]
        )


def plan(session: Session, act: Actor, *, kept_id: str, twin_id: str) -> Plan:
    """What would happen, for whoever may do it. Raises `NotFound`."""
    require_permission(act, Permission.member_merge, to_look=True)
    return _plan(session, act, kept_id, twin_id)


def _plan(session: Session, act: Actor, kept_id: str, twin_id: str) -> Plan:
    kept, twin = registry.member(session, kept_id), registry.member(session, twin_id)
    ids = {"twin_id": twin_id, "kept_id": kept_id}
    pair = members_member_merge.moving(session, **ids)
    if kept_id == twin_id:
        return Plan(kept, twin, pair)
    return Plan(
        kept,
        twin,
        together(
            (
                pair,
                MergePlan(moves=tuple(_sign_in(session, twin_id))),
                member_merge.moving(session, **ids),
                works_member_merge.moving(session, act, **ids),
                signoffs_member_merge.moving(session, twin_id=twin_id),
                MergePlan(moves=tuple(_inquiries(session, twin_id))),
                MergePlan(moves=tuple(_said(session, twin_id))),
            )
        ),
    )


def _sign_in(session: Session, twin_id: str) -> Iterator[LazyMessage]:
    for one in identity.providers_of(session, twin_id):
        yield msg("Sign-in with the company’s own accounts: %(name)s", name=one.name)


def _inquiries(session: Session, twin_id: str) -> Iterator[LazyMessage]:
    count = correspondence.count_inquiries(session, twin_id)
    if count:
        yield msg_plural("%(n)s inquiry about an output", "%(n)s inquiries about outputs", count)


def _said(session: Session, twin_id: str) -> Iterator[LazyMessage]:
    if count := policy.count_said(session, twin_id):
        yield msg_plural(
            "%(n)s comment or proposal on a draft", "%(n)s comments and proposals on drafts", count
        )


def merge(session: Session, act: Actor, *, kept_id: str, twin_id: str, shown: str) -> None:
    """Merge the entry *twin_id* into *kept_id*. It is not undone.

    *shown*: the digest of the plan that was read. Raises `StaleDataError` where it is another now, `Conflict` where
    something stands against it, `NotFound`. Who opens a vote, invites or merges at the same moment waits.
    """
    require_permission(act, Permission.member_merge, about=step_up_binding(kept_id, twin_id, shown))
    if kept_id == twin_id:
        raise NotFound
    member_merge.hold_all(session, member_ids=(kept_id, twin_id))
    members_member_merge.hold_both(session, twin_id=twin_id, kept_id=kept_id)
    found = _plan(session, act, kept_id, twin_id)
    if found.digest != shown:
        raise StaleDataError(
            msg("Something about the two entries changed meanwhile. Read again what will happen.")
        )
    if found.moving.refusals:
        raise Conflict(found.moving.refusals[0])
    ids = {"twin_id": twin_id, "kept_id": kept_id}
    member_merge.move_member(session, act, **ids)
    works_member_merge.move_member(session, act, **ids)
    correspondence.move_member(session, act, **ids)
    policy.move_member(session, act, **ids)
    identity.move_providers(session, act, member_id=twin_id, into_id=kept_id)
    members_member_merge.merge_entry(session, act, **ids)
