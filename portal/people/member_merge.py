"""Merge duplicate member entries across all features: preview first, then apply.

A company that was entered twice has two pages, two works lists and two votes. Each feature reports what moves
to the surviving entry, what remains as history and what blocks the merge. A digest ensures that the user
confirms exactly the preview that was shown.

The duplicate becomes a pointer to the survivor. Sign-offs and submissions stay, because their digests name
the duplicate. Works lists must be resubmitted and signing authority claimed again, so that a mistaken merge
lets nobody act for another company.

Conflicting identifiers or answers prevent a merge. So does a round that is neither issued nor abandoned,
because only the duplicate's users may withdraw its approval. A merge is final, because users and drafts could
not be separated again.
"""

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
from portal.correspondence.inquiries import count_inquiries, reassign_inquiries
from portal.drafting.discussion import policy
from portal.evidence.offers import reassign_offers
from portal.identity.sso.providers import list_member_providers, move_providers
from portal.members import member_merge as members_member_merge
from portal.members.dto import MemberView
from portal.members.merge_plan import MergePlan, combine_merge_plans
from portal.members.registry.service import load_member
from portal.signoffs import member_merge as signoffs_member_merge
from portal.works import member_merge as works_member_merge


@dataclass(frozen=True)
class MergePreview:
    """The effect of merging the duplicate entry ``twin`` into ``kept``. ``moving`` is the combined plan."""

    kept: MemberView
    twin: MemberView
    moving: MergePlan

    @cached_property
    def digest(self) -> str:
        """The digest of everything in the preview, so that only the reviewed plan is applied."""
        parts = (self.moving.refusals, self.moving.moves, self.moving.stays)
        return digest_of(
            [self.kept.digest, self.twin.digest, [[message.as_json() for message in part] for part in parts]]
        )


def preview_member_merge(session: Session, actor: Actor, *, kept_id: str, twin_id: str) -> MergePreview:
    """Return the preview of a merge. Requires the permission to merge. Raises `NotFound`."""
    require_permission(actor, Permission.member_merge, to_look=True)
    return _build_preview(session, actor, kept_id, twin_id)


def _build_preview(session: Session, actor: Actor, kept_id: str, twin_id: str) -> MergePreview:
    survivor, duplicate = load_member(session, kept_id), load_member(session, twin_id)
    ids = {"twin_id": twin_id, "kept_id": kept_id}
    registry_plan = members_member_merge.plan_registry_merge(session, **ids)
    if kept_id == twin_id:
        return MergePreview(survivor, duplicate, registry_plan)
    return MergePreview(
        survivor,
        duplicate,
        combine_merge_plans(
            (
                registry_plan,
                MergePlan(moves=tuple(_describe_sso_providers(session, twin_id))),
                member_merge.plan_participation_merge(session, **ids),
                works_member_merge.plan_works_merge(session, actor, **ids),
                signoffs_member_merge.plan_signoff_merge(session, twin_id=twin_id),
                MergePlan(moves=tuple(_describe_inquiries(session, twin_id))),
                MergePlan(moves=tuple(_describe_discussion(session, twin_id))),
            )
        ),
    )


def _describe_sso_providers(session: Session, twin_id: str) -> Iterator[LazyMessage]:
    for provider in list_member_providers(session, twin_id):
        yield msg("Single sign-on: %(name)s", name=provider.name)


def _describe_inquiries(session: Session, twin_id: str) -> Iterator[LazyMessage]:
    count = count_inquiries(session, twin_id)
    if count:
        yield msg_plural("%(n)s enquiry about AI output", "%(n)s enquiries about AI output", count)


def _describe_discussion(session: Session, twin_id: str) -> Iterator[LazyMessage]:
    if count := policy.count_member_contributions(session, twin_id):
        yield msg_plural(
            "%(n)s comment or proposal on a draft", "%(n)s comments or proposals on drafts", count
        )


def merge_members(
    session: Session, actor: Actor, *, kept_id: str, twin_id: str, expected_digest: str
) -> None:
    """Merge the entry *twin_id* into *kept_id*. This cannot be undone.

    *expected_digest* is the digest of the reviewed preview. Concurrent attempts to open a vote, invite or
    merge wait on the locks. Raises `StaleDataError` if the preview has changed, `Conflict` if something
    blocks the merge, or `NotFound`.
    """
    require_permission(
        actor, Permission.member_merge, binding=step_up_binding(kept_id, twin_id, expected_digest)
    )
    if kept_id == twin_id:
        raise NotFound
    member_merge.lock_member_campaigns(session, member_ids=(kept_id, twin_id))
    members_member_merge.lock_merge_entries(session, twin_id=twin_id, kept_id=kept_id)
    preview = _build_preview(session, actor, kept_id, twin_id)
    if preview.digest != expected_digest:
        raise StaleDataError(msg("The records have changed. Review the merge again."))
    if preview.moving.refusals:
        raise Conflict(preview.moving.refusals[0])
    ids = {"twin_id": twin_id, "kept_id": kept_id}
    signoffs_member_merge.move_omissions(session, **ids)
    member_merge.move_member(session, actor, **ids)
    works_member_merge.move_member(session, actor, **ids)
    reassign_inquiries(session, actor, **ids)
    reassign_offers(session, **ids)
    policy.reassign_contributions(session, actor, **ids)
    move_providers(session, actor, member_id=twin_id, into_id=kept_id)
    members_member_merge.merge_entry(session, actor, **ids)
