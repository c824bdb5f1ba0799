"""Summarize an issued letter for the signing page of a company that was asked to sign it."""

from dataclasses import dataclass, replace
from datetime import datetime

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.letters import service, supplements
from portal.letters.current_copy import CurrentCopy, find_copy
from portal.letters.models import Edition
from portal.letters.register import case_names, queries
from portal.signoffs.dto import RoundView
from portal.signoffs.rounds.coalition import render_coalition_paragraph
from portal.signoffs.sign_on.links import find_rejoin_path


@dataclass(frozen=True)
class LetterWithdrawal:
    """When (UTC) the association withdrew a letter and, if the reader may know, why."""

    reference: str
    at: datetime
    reason: str | None
    successor: str | None


@dataclass(frozen=True, kw_only=True)
class SignerSummary:
    """An issued letter as a company sees it. Times are UTC.

    ``edition`` is the fullest one that the company may read, or None if it may read none yet or the reader
    has not been identified. ``rejoin_path`` is from `find_rejoin_path`, and only for an identified supporter.
    """

    issue_id: str
    reference: str
    issued_at: datetime
    published_at: datetime | None
    edition: str | None = None
    can_remove_name: bool = False
    rejoin_path: str | None = None
    is_confidential: bool = False
    """Whether ``edition`` shows more than the public one."""
    copy: CurrentCopy | None = None


def find_letter_withdrawal(session: Session, letter_id: str, *, with_reason: bool) -> LetterWithdrawal | None:
    """Return the withdrawal of a letter, or of the letter that it supplements. The caller checks access.

    Without *with_reason*, the reason is included only if the public page shows it.
    """
    row = queries.find_live_issue(session, letter_id)
    original = drafting.load_letter(session, letter_id).supplements
    if original and (row is None or row.ended_at is None):
        row = queries.get_issue_by_reference(session, original.reference)
    if row is None or row.ended_at is None:
        return None
    reason = case_names.get_public_reason(session, row) if with_reason or row.published_at else None
    return LetterWithdrawal(row.reference, row.ended_at, reason, row.successor)


def find_signer_summary(
    session: Session, actor: Actor, *, round_: RoundView, for_member: bool
) -> SignerSummary | None:
    """Return the summary of the letter that was issued from this round, or None until it is sealed.

    With *for_member*, the actor must be on the roll. Without it, the summary holds only what the public
    register shows and does not depend on the actor.
    """
    row = queries.find_live_issue(session, round_.letter_id)
    if row is None or row.round_id != round_.id or row.sealed_at is None:
        return None
    summary = SignerSummary(
        issue_id=row.id, reference=row.reference, issued_at=row.reserved_at, published_at=row.published_at
    )
    if not for_member:
        return summary
    edition, copy = find_readable_edition(session, actor, row.id), find_copy(session, actor, issue_id=row.id)
    return replace(
        summary,
        edition=edition,
        copy=copy if edition or (copy and copy.replaces_sealed) else None,
        is_confidential=edition == "addressee" and service.build_issue_view(session, row).editions_differ,
        can_remove_name=actor.may(Permission.name_withdraw)
        and supplements.is_named_publicly(session, actor, issue_id=row.id),
        rejoin_path=find_rejoin_path(session, round_.letter_id) if actor.is_supporter else None,
    )


def get_sealed_paragraph(session: Session, actor: Actor, *, round_: RoundView) -> dict[str, str]:
    """Return, by language, any coalition paragraph of the fullest edition that the actor may read.

    The actor must be on the roll. As on the public page, the public edition's paragraph is left out once a
    company has removed its name.
    """
    row = queries.find_live_issue(session, round_.letter_id)
    if row is None or row.round_id != round_.id or row.sealed_at is None:
        return {}
    edition = find_readable_edition(session, actor, row.id)
    if edition is None or queries.find_removed_names(session, row, edition):
        return {}
    coalition = session.get_one(Edition, (row.id, edition)).projection.get("coalition")
    if not coalition or not coalition["total"]:  # A letter that only supporters signed prints none.
        return {}
    return {language: render_coalition_paragraph(coalition, language) for language in round_.subject}


def find_readable_edition(session: Session, actor: Actor, issue_id: str) -> str | None:
    """Return the fullest edition that a company on the roll may read, if any."""
    readable = (
        name for name in ("addressee", "public") if service.may_read_edition(session, actor, issue_id, name)
    )
    return next(readable, None)
