"""Find a company's last consents in a case: its letters, supplements and follow-ups. Callers check access.

Only a signature of the company itself can widen a choice. Everything else can only narrow it: a voided
signature, a removed public name, a merged record, and whatever was chosen from the same email address.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any, Final, NamedTuple

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.members.member_merge import select_merges
from portal.members.registry.supporters import select_supporters
from portal.signoffs.consents import Naming, narrow_consents
from portal.signoffs.models import Round, Signoff
from portal.signoffs.requests.models import LETTERS, SignatureRequest
from portal.signoffs.sign_on.models import RetainedChoice, SignOnRequest

# The register belongs to a higher layer, so its models cannot be imported.
_ISSUES: Final = sa.table("letter_issue", sa.column("id", db.Id), sa.column("campaign_id", db.Id))
_NOTICES: Final = sa.table(
    "letter_notice",
    sa.column("issue_id", db.Id),
    sa.column("kind", sa.String),
    sa.column("members", db.Json),
    sa.column("at", db.Instant),
)


class _Choice(NamedTuple):
    at: datetime
    consents: Mapping[str, Any]
    can_widen: bool = False


def find_earlier_choices(
    session: Session, campaign_id: str, addresses: Mapping[str, str], *, until: datetime | None = None
) -> dict[str, Mapping[str, Any]]:
    """Return the last consents of each company that has any, by id. A choice that is unknown is left out.

    *addresses* maps each company's id to the key of the email address from which it is signing on, or to ""
    to use those of its signers. The number of statements does not depend on the number of companies.
    Choices made after *until* are ignored.
    """
    keys = tuple(filter(None, addresses.values()))
    related = defaultdict(list)
    for row in (
        *_query_signers_requests(session, campaign_id, tuple(addresses)),
        *(_query_by_address(session, campaign_id, keys) if keys else ()),
    ):
        related[row.owner].append(row)
    other_ids = {row.member_id for rows in related.values() for row in rows if row.member_id}
    histories = _load_histories(session, campaign_id, {*addresses, *other_ids})
    found = {}
    for member_id, address in addresses.items():
        choices = list(histories[member_id])
        for row in (*related[member_id], *related[address]):
            if row.member_id is None:
                choices.append(_Choice(row.confirmed_at, {"naming": row.naming.value}))
            elif (other := _combine(histories[row.member_id])) and "naming" in other.consents:
                choices.append(_Choice(other.at, {"naming": other.consents["naming"]}))
        choices = [choice for choice in choices if until is None or choice.at <= until]
        if (last := _combine(choices)) and last.consents:
            found[member_id] = last.consents
    return found


def _combine(choices: Sequence[_Choice]) -> _Choice | None:
    """Apply the choices in order of time. A listing choice outlasts a letter that did not ask for one."""
    consents: dict[str, Any] = {}
    for choice in sorted(choices, key=lambda choice: choice.at):
        if choice.can_widen:
            consents.update(choice.consents)
        else:
            limits = {key: value for key, value in choice.consents.items() if value != "public"}
            consents = narrow_consents(limits | consents, limits)
    return _Choice(max(choice.at for choice in choices), consents) if choices else None


def _load_histories(session: Session, campaign_id: str, ids: Iterable[str]) -> dict[str, list[_Choice]]:
    """Return the choices of each record. A duplicate's last choice takes effect when it is merged."""
    all_ids, merges = list(ids), list[sa.Row[Any]]()
    pending = tuple(all_ids)
    while found := _query_merges(session, pending):
        merges += found
        pending = tuple(merge.member_id for merge in found)
        all_ids += pending
    rows = _query_signoffs(session, campaign_id, tuple(all_ids))
    voided = {row.act["voided"]["id"] for row in rows if "voided" in row.act}
    histories = defaultdict(list)
    for row in rows:
        if row.consents:
            histories[row.member_id].append(_Choice(row.at, row.consents, row.id not in voided))
    for notice in _query_name_removals(session, campaign_id) if any(row.frozen_at for row in rows) else ():
        for member_id in notice.members:
            histories[member_id].append(_Choice(notice.at, {"naming": Naming.addressee.value}))
    for merge in reversed(merges):
        if last := _combine(histories[merge.member_id]):
            histories[merge.into_id].append(_Choice(max(last.at, merge.at), last.consents))
    return histories


@db.prepared_query
def _query_merges(member_ids: tuple[str, ...]) -> sa.Executable:
    merges = select_merges()
    return sa.select(merges).where(merges.c.into_id.in_(member_ids))


@db.prepared_query
def _query_signoffs(campaign_id: str, member_ids: tuple[str, ...]) -> sa.Executable:
    # Concurrent answers can be stored out of the order of their times. Within a letter, the sequence decides.
    order = (Round.number, Signoff.sequence)
    at = sa.func.max(Signoff.at).over(partition_by=(Signoff.member_id, Round.letter_id), order_by=order)
    return (
        sa.select(
            Signoff.id, Signoff.member_id, Signoff.consents, Signoff.act, Round.frozen_at, at.label("at")
        )
        .join(Round, Round.id == Signoff.round_id)
        .join(LETTERS, LETTERS.c.id == Round.letter_id)
        .where(LETTERS.c.campaign_id == campaign_id, Signoff.member_id.in_(member_ids))
        .order_by(Round.letter_id, *order)
    )


@db.prepared_query
def _query_name_removals(campaign_id: str) -> sa.Executable:
    return (
        sa.select(_NOTICES.c.members, _NOTICES.c.at)
        .join(_ISSUES, _ISSUES.c.id == _NOTICES.c.issue_id)
        .where(_ISSUES.c.campaign_id == campaign_id, _NOTICES.c.kind == "unnaming")
    )


def retain_choices(session: Session, is_deleted: sa.ColumnElement[bool]) -> None:
    """Keep the effect of the sign-on requests that are about to be deleted, without their personal data."""
    query = _select_signers_requests().add_columns(LETTERS.c.campaign_id, SignOnRequest.id).where(is_deleted)
    columns = ("owner_id", "member_id", "naming", "confirmed_at", "campaign_id", "request_id")
    session.execute(sa.insert(RetainedChoice).from_select(columns, query.distinct()))


def _select_requests(owner: sa.SQLColumnExpression[str]) -> sa.Select[Any, Any, Any, Any]:
    return (
        sa.select(
            owner.label("owner"), SignOnRequest.member_id, SignOnRequest.naming, SignOnRequest.confirmed_at
        )
        .join_from(SignOnRequest, LETTERS, LETTERS.c.id == SignOnRequest.letter_id)
        .where(SignOnRequest.confirmed_at.is_not(None))
    )


def _select_signers_requests() -> sa.Select[Any, Any, Any, Any]:
    """Select signers' sign-on requests, except those accepted for a member or for the company itself."""
    is_for_supporter = sa.exists().where(select_supporters().c.id == SignOnRequest.member_id)
    return (
        _select_requests(SignatureRequest.member_id)
        .join(SignatureRequest, SignatureRequest.email_key == SignOnRequest.email_key)
        .where(SignOnRequest.member_id.is_distinct_from(SignatureRequest.member_id))
        .where(~SignatureRequest.for_works, SignOnRequest.member_id.is_(None) | is_for_supporter)
        .where(
            SignatureRequest.revoked_at.is_(None)
            | (SignatureRequest.revoked_at >= SignOnRequest.confirmed_at)
        )
    )


@db.prepared_query
def _query_signers_requests(campaign_id: str, member_ids: tuple[str, ...]) -> sa.Executable:
    return sa.union_all(
        _select_signers_requests().where(
            LETTERS.c.campaign_id == campaign_id, SignatureRequest.member_id.in_(member_ids)
        ),
        sa.select(
            RetainedChoice.owner_id,
            RetainedChoice.member_id,
            RetainedChoice.naming,
            RetainedChoice.confirmed_at,
        ).where(RetainedChoice.campaign_id == campaign_id, RetainedChoice.owner_id.in_(member_ids)),
    )


@db.prepared_query
def _query_by_address(campaign_id: str, keys: tuple[str, ...]) -> sa.Executable:
    """Select the sign-on requests from these addresses, and the companies for which they sign."""
    signers = sa.select(SignatureRequest.email_key, SignatureRequest.member_id, sa.null(), sa.null())
    return sa.union(
        _select_requests(SignOnRequest.email_key).where(
            LETTERS.c.campaign_id == campaign_id, SignOnRequest.email_key.in_(keys)
        ),
        signers.where(SignatureRequest.email_key.in_(keys), ~SignatureRequest.for_works),
    )
