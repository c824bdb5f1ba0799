"""Email and resolve personal links.

A reminder ends no link, because the signer may have one open. Only hashes are stored, so every email creates
a link, and a resent notice has none. A form, and a link for the works list, apply only to their own letter.
"""

from collections.abc import Collection, Sequence
from datetime import datetime, timedelta
from enum import Enum, auto
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, is_mailbox_session
from portal.core.assurance import Assurance
from portal.core.errors import NotFound
from portal.core.i18n.messages import msg
from portal.drafting import service as drafting
from portal.identity.people.credentials import (
    filter_stronger_sign_in,
    has_password_or_passkey,
    map_linked_providers,
)
from portal.identity.people.email_addresses import address_key
from portal.identity.people.service import get_people
from portal.members.company_emails import CompanyEmail, email_company
from portal.members.invitations import signers
from portal.members.invitations.dto import find_account
from portal.members.member_merge import get_company_id, map_merged_ids
from portal.members.registry import service as registry
from portal.members.registry.membership import is_former_member, list_former_ids
from portal.members.registry.service import get_association
from portal.members.seats.service import list_person_seats
from portal.notifications import outbox
from portal.signoffs import tally
from portal.signoffs.models import RollEntry
from portal.signoffs.receipts.document import format_evidence_time
from portal.signoffs.requests import case, tokens
from portal.signoffs.requests.corrected_names import map_reader_names
from portal.signoffs.requests.dto import LinkView
from portal.signoffs.requests.models import (
    CASE_ID,
    IS_CURRENT,
    SignatureLink,
    SignatureRequest,
    is_only_for_works,
)
from portal.signoffs.requests.recipients import RequestedSigner, list_letter_signers
from portal.signoffs.requests.stage import Stage, awaits_answer, get_request_stage
from portal.signoffs.rounds.frame import list_issuer_ids, list_parts_changed_earlier
from portal.signoffs.rounds.queries import to_roll_line
from portal.signoffs.rounds.signed_names import get_current_line
from portal.signoffs.signed_works.confirmation import map_unsigned_changes

VALID_AFTER_DEADLINE: Final = timedelta(days=30)
"""How long a link outlives the current deadline or, if that is later, the day on which it was sent."""
_KEY_PREFIX: Final = "signoffs/request:"


class Purpose(Enum):
    """Why a request is emailed."""

    ask = auto()
    remind = auto()
    revised = auto()
    """Like ``ask``, with the reason that the text has changed since the person was last asked."""
    sign_again = auto()
    """Like ``revised``, for someone who was asked to sign the earlier text."""
    link = auto()
    """Only deliver a link: the company has answered, or the vote is over."""
    details_changed = auto()
    """Like ``sign_again``, when the text is the same but its recipients or exhibits are not."""


def is_valid(session: Session, actor: Actor, row: SignatureRequest) -> bool:
    """Return True unless the request is not current, or all its links have expired.

    Expiry does not apply to the request under which a mailbox session acts, because that uses no link.
    """
    return find_valid_stage(session, actor, row) is not None


def find_valid_stage(session: Session, actor: Actor, row: SignatureRequest) -> Stage | None:
    """Return the stage of the request's own letter, or None unless it `is_valid`."""
    if not is_current(session, row):
        return None
    stage = get_request_stage(session, row)
    needs_no_link = is_mailbox_session(actor.factors) and actor.grant and actor.grant.request_id == row.id
    if needs_no_link or _has_recent_deadline(session, actor, row, stage):
        return stage
    last_sent = sa.select(sa.func.max(SignatureLink.sent_at)).where(SignatureLink.request_id == row.id)
    return stage if _is_recent(actor, session.scalar(last_sent)) else None


def is_current(session: Session, row: SignatureRequest) -> bool:
    """Return True unless the request has ended. Its links may have expired.

    Once a company has left, only its signer's requests to sign remain, so that it can still withdraw.
    """
    if (found := db.first_or_none(_query_current(session, row.id))) is None:
        return False
    if found.is_current_member or not has_left(session, row.member_id):
        return True
    return not row.for_works and get_request_stage(session, row).round is not None


def find_current_row(session: Session, request_id: str) -> SignatureRequest | None:
    """Return a request for reading only, unless it has ended. `is_current` must still check its company."""
    rows = _query_current(session, request_id)
    db.prime_rows(session, SignatureRequest, rows)
    return db.first_or_none(rows)


@db.batched_query("id")
def _query_current() -> sa.Select[SignatureRequest, bool]:
    is_current_member = signers.select_is_current_member(SignatureRequest.member_id)
    return sa.select(SignatureRequest, is_current_member.label("is_current_member")).where(IS_CURRENT)


def has_left(session: Session, member_id: str) -> bool:
    """Return True if the company has left the association. Merging its record does not count."""
    return is_former_member(session, member_id)


def _has_recent_deadline(session: Session, actor: Actor, row: SignatureRequest, own: Stage) -> bool:
    """Return True if the deadline of a letter that the request opens keeps its links valid."""
    if _is_recent(actor, _get_deadline(own, row)):
        return True
    return not is_only_for_works(row) and any(
        _is_recent(actor, _get_deadline(stage, case.get_letter_request(session, row, letter_id)))
        for letter_id, stage in case.get_case_stages(session, own.campaign_id, row.member_id).items()
    )


def _is_recent(actor: Actor, at: datetime | None) -> bool:
    return at is not None and actor.at < at + VALID_AFTER_DEADLINE


def _get_deadline(stage: Stage, row: SignatureRequest) -> datetime | None:
    return stage.round.deadline if stage.round else row.comments_due


def find_request_id(session: Session, token: str) -> str | None:
    """Return the id of the request that a token was issued for, valid or not."""
    link = tokens.find_link(session, token)
    return link.request_id if link else None


def find_unexpired_request_id(session: Session, actor: Actor, token: str) -> str | None:
    """Like `find_request_id`, but return None for an expired link, even if the request has a newer one.

    A recovery expires all earlier links, because any of them may have been replaced since the backup.
    """
    link = tokens.find_link(session, token)
    if link is None or (link.recovered_at and (not link.sent_at or link.sent_at < link.recovered_at)):
        return None
    if _is_recent(actor, link.sent_at):
        return link.request_id
    row = session.get_one(SignatureRequest, link.request_id)
    return row.id if _has_recent_deadline(session, actor, row, get_request_stage(session, row)) else None


def follow_links(session: Session, request_id: str) -> str:
    """Return the id of the request that now has this one's links, which a promotion or a hand-over moves."""
    query = sa.select(SignatureLink.request_id).join(
        SignatureRequest, SignatureRequest.link_id == SignatureLink.id
    )
    return session.scalar(query.where(SignatureRequest.id == request_id)) or request_id


def get_request(session: Session, actor: Actor, request_id: str | None, *, lock: bool) -> SignatureRequest:
    """Return a valid request. Unknown, revoked and expired ones raise the same `NotFound`."""
    return load_request(session, actor, request_id, lock=lock)[0]


def load_request(
    session: Session, actor: Actor, request_id: str | None, *, lock: bool
) -> tuple[SignatureRequest, Stage]:
    """Like `get_request`, but also return the stage of the request's own letter."""
    row = None
    if request_id is not None:
        row = session.get(SignatureRequest, request_id, with_for_update=lock or None, populate_existing=True)
    return _require_valid(session, actor, row)


def _require_valid(
    session: Session, actor: Actor, row: SignatureRequest | None
) -> tuple[SignatureRequest, Stage]:
    if row is None or (stage := find_valid_stage(session, actor, row)) is None:
        raise NotFound(
            msg(
                "This link is no longer valid. Use the link in the latest email, or ask the association "
                "for a new one."
            )
        )
    return row, stage


def list_needing_sign_in(session: Session, rows: Sequence[SignatureRequest], stage: Stage) -> set[str]:
    """Return the ids of the requests for which an emailed code would bypass a stronger way of signing in."""
    if stage.assurance is Assurance.strict or needs_second_factor(session, stage):
        return {row.id for row in rows}
    merged = (
        map_merged_ids(session)
        if len(rows) != 1
        else {rows[0].member_id: get_company_id(session, rows[0].member_id)}
    )
    holders = {row.id: (row.email, merged.get(row.member_id, row.member_id)) for row in rows}
    protected = filter_stronger_sign_in(session, holders.values())
    return {key for key, holder in holders.items() if holder in protected}


def is_stranded(session: Session, row: SignatureRequest, stage: Stage) -> bool:
    """Return True if the holder must sign in, has no account, and the request carries no invitation."""
    return bool(list_stranded(session, [row], stage))


def list_stranded(session: Session, rows: Sequence[SignatureRequest], stage: Stage) -> list[SignatureRequest]:
    """Return the requests whose holder `is_stranded`."""
    signing_in = list_needing_sign_in(session, rows, stage)
    return [row for row in rows if row.id in signing_in and _is_uninvited(session, row)]


def _is_uninvited(session: Session, row: SignatureRequest) -> bool:
    return not signers.is_pending(session, row.invitation_id) and lacks_account(session, row)


def lacks_account(session: Session, row: SignatureRequest) -> bool:
    """Return True if the holder must accept an invitation before they can sign in.

    That includes a removed user of the company's single sign-on, which admits only users with a seat.
    """
    person, company_id = find_account(session, row.email), get_company_id(session, row.member_id)
    return person is None or (
        company_id in map_linked_providers(session, person.id)
        and all(seat.member_id != company_id for seat in list_person_seats(session, person.id))
    )


def _describe_account(session: Session, row: SignatureRequest) -> tuple[str | None, bool]:
    """Return `LinkView.provider_id` and `LinkView.needs_password` for a holder who must sign in."""
    if (person := find_account(session, row.email)) is None:
        return None, False
    provider_id = map_linked_providers(session, person.id).get(get_company_id(session, row.member_id))
    return provider_id, not (provider_id or has_password_or_passkey(session, person.id))


def must_ask_association(session: Session, row: SignatureRequest, stage: Stage) -> bool:
    """Return True if the holder needs an account, and a link that they renew could not create one."""
    if stage.assurance is Assurance.standard and row.sent_by_staff:  # Renewing invites them.
        return False
    return is_stranded(session, choose_emailed_request(session, row, stage), stage)


def choose_emailed_request(session: Session, row: SignatureRequest, stage: Stage) -> SignatureRequest:
    """Return the request that a new link is for: *row* if its invitation is pending, else the stage's."""
    is_invited = signers.is_pending(session, row.invitation_id)
    return row if is_invited else case.get_letter_request(session, row, stage.letter_id)


def has_two_person_rule(session: Session) -> bool:
    """Return True if one person must prepare a company's answer and another sign it."""
    return bool(get_association(session).settings.get("two_people"))


def needs_second_factor(session: Session, stage: Stage) -> bool:
    """Return True if every signer needs two-step verification. Supporters cannot be given accounts."""
    return get_association(session).second_factor_for_all and not stage.for_supporter


def has_stronger_sign_in(session: Session, email: str, company_id: str) -> bool:
    """Return True if the address has a second factor or single sign-on, or its account is disabled."""
    return bool(filter_stronger_sign_in(session, [(email, company_id)]))


def open_link(session: Session, actor: Actor, *, token: str, letter_id: str | None = None) -> LinkView:
    """Return what a link shows: the case's letter *letter_id*, or else the one that is open now.

    Needs no permission and changes nothing. Raises `NotFound`.
    """
    request_id = find_unexpired_request_id(session, actor, token)
    found = find_current_row(session, request_id) if request_id else None
    linked, own = _require_valid(session, actor, found)
    stage = case.choose_stage(session, actor.at, linked, letter_id, own=own)
    is_former = has_left(session, linked.member_id)
    if stage.round is None and is_former:
        raise NotFound
    row = case.get_letter_request(session, linked, stage.letter_id)
    member_id = stage.entry_id or row.member_id
    must_sign_in = bool(list_needing_sign_in(session, [row], stage))
    can_enrol = signers.is_opened_by(session, actor, linked.invitation_id, token) and (
        must_sign_in or has_two_person_rule(session)
    )
    provider_id, needs_password = _describe_account(session, row) if must_sign_in else (None, False)
    return LinkView(
        id=linked.id,
        round=stage.round,
        member_id=member_id,
        member_names=get_stage_names(session, stage, member_id),
        name=row.name,
        masked_email=mask_email(row.email),
        language=row.language,
        message=row.message,
        title="" if row.declared_at else row.title,  # A declared title would reveal that there is an answer.
        may_have_title=row.may_have_title,
        suggested_title=row.suggested_title or "",
        sent_by_name=get_sender_name(session, row) if row.message else "",
        has_left=is_former,
        sent_by_staff=row.sent_by_staff,
        for_works=is_only_for_works(row),
        is_copy=row.is_copy,
        signer_name=_name_signers(session, stage, [row]).get(row.member_id, ""),
        assurance=stage.assurance,
        needs_sign_in=must_sign_in,
        awaits_enrolment=can_enrol,
        adds_to_account=can_enrol and signers.has_account(session, row.email),
        letter_id=stage.letter_id,
        campaign_id=stage.campaign_id,
        subject=stage.subject,
        comments_due=row.comments_due,
        for_supporter=stage.for_supporter,
        bypassed_letter_id=case.find_bypassed_letter_id(session, actor.at, linked, stage),
        needs_invitation=must_sign_in and not can_enrol and lacks_account(session, row),
        provider_id=provider_id,
        needs_password=needs_password,
        must_ask_association=must_sign_in and must_ask_association(session, linked, stage),
    )


def _name_signers(session: Session, stage: Stage, rows: Sequence[SignatureRequest]) -> dict[str, str]:
    """Return the name of the signer of each member whose colleague is copied by one of *rows*."""
    member_ids = {row.member_id for row in rows if row.is_copy}
    people = list_letter_signers(session, stage.letter_id, member_ids, as_asked=True) if member_ids else {}
    return {member_id: person.person_name or mask_email(person.email) for member_id, person in people.items()}


def mask_email(email: str) -> str:
    """Return enough of an address for its owner to recognise it."""
    local_part, _, domain = email.rpartition("@")
    return f"{local_part[:1]}•••@{domain}"


def get_stage_names(session: Session, stage: Stage, member_id: str) -> dict[str, str]:
    """Return a member's current names, or a supporter's as the stage's letter prints them."""
    entry = db.get_row(session, RollEntry, stage.round_id, member_id) if stage.for_supporter else None
    line = get_current_line(session, entry.round_id, to_roll_line(entry)) if entry else None
    return dict(line.names if line else registry.member_names(session, [member_id])[member_id])


def get_sender_name(session: Session, row: SignatureRequest) -> str:
    """Return the name of the person who sent the request, or an empty string for the system."""
    return get_sender_names(session, [row])[row.id]


def get_sender_names(session: Session, rows: Collection[SignatureRequest]) -> dict[str, str]:
    """Return `get_sender_name` by request id.

    A signer is named as on their own request in the case, or else by their address, because several people
    may share an address and so its account. Staff, and users who had no request, have their account's name.
    """
    people = get_people(session, {row.sent_by for row in rows if row.sent_by})
    names = {row.id: people[row.sent_by].name if row.sent_by else "" for row in rows}
    sender_keys = {
        row.id: address_key(people[row.sent_by].email)
        for row in rows
        if row.sent_by and not row.sent_by_staff
    }
    if not sender_keys:
        return names
    query = sa.select(SignatureRequest, CASE_ID).where(
        SignatureRequest.id.in_(sender_keys) | SignatureRequest.email_key.in_(set(sender_keys.values()))
    )
    merged = map_merged_ids(session)
    signer_names: dict[tuple[str, str, str], str] = {}
    for row, case_id in session.execute(query.order_by(SignatureRequest.id)):
        company_id = merged.get(row.member_id, row.member_id)
        if row.id in sender_keys:
            names[row.id] = signer_names.get((company_id, case_id, sender_keys[row.id]), names[row.id])
        if not row.for_works:
            signer_names[company_id, case_id, row.email_key] = row.name or row.email
    return names


def create_link(session: Session, actor: Actor, row: SignatureRequest) -> tuple[str, str]:
    """Create a link for the request, and return its id and its secret path."""
    return _create_links(session, actor, [row])[0]


def _create_links(session: Session, actor: Actor, rows: Sequence[SignatureRequest]) -> list[tuple[str, str]]:
    """Create links that also open the requests' pending invitations."""
    created = tokens.create_links(session, actor, [row.id for row in rows])
    for row, link in zip(rows, created, strict=True):
        signers.attach_token(session, actor, row.invitation_id, link.token)
    return [(link.id, link.path) for link in created]


def queue_request_emails(
    session: Session,
    actor: Actor,
    rows: Sequence[SignatureRequest],
    stage: Stage,
    *,
    signing_in: Collection[str],
    purpose: Purpose,
    message: str = "",
) -> None:
    """Email each request with a new link. *signing_in* comes from `list_needing_sign_in`."""
    former_ids = (
        list_former_ids(session) if purpose is Purpose.link or any(row.for_works for row in rows) else ()
    )
    rows = [row for row in rows if not (row.for_works and row.member_id in former_ids)]
    if not rows:
        return
    member_names = registry.member_names(session, [row.member_id for row in rows])
    sender_names = get_sender_names(session, rows)
    reader_names = map_reader_names(session, (row.id for row in rows))
    signer_names = _name_signers(session, stage, rows)
    reminded = stage.round if purpose is Purpose.remind else None
    outdated = tally.list_outdated_approvals(session, reminded, actor.at) if reminded else ()
    unsigned = map_unsigned_changes(session, reminded, actor.at) if reminded else ()
    shared_context, messages = _describe_stage(session, stage, purpose), []
    for row, (link_id, path) in zip(rows, _create_links(session, actor, rows), strict=True):
        deadline = _get_deadline(stage, row)
        if purpose is not Purpose.remind:
            row.link_id = link_id
        context = {
            **shared_context,
            "deadline": format_evidence_time(deadline) if deadline else "",
            "message": message if purpose is Purpose.remind else message or row.message,
            "sender": sender_names[row.id],
            "is_handed_over": not row.sent_by_staff,
            "for_works": is_only_for_works(row),
            "signer": signer_names.get(row.member_id, ""),
            "needs_sign_in": row.id in signing_in,
            "is_uninvited": row.id in signing_in and _is_uninvited(session, row),
            "has_answered": purpose is Purpose.link
            and stage.is_open(actor.at)
            and row.member_id not in former_ids
            and not awaits_answer(session, actor, row, stage),
            "is_closed": stage.round is not None and stage.round.state != "open",
            "is_outdated": row.member_id in outdated,
            "has_unsigned_list": row.member_id in unsigned,
            "is_issuer": stage.round is not None and row.member_id in list_issuer_ids(stage.round.frame),
        }
        reader = RequestedSigner.from_request(row, member_names[row.member_id], reader_names[row.id])
        messages.append(CompanyEmail(get_message_key(link_id), reader, context, secret={"path": path}))
    email_company(session, actor, "signoffs/request", messages)
    session.flush()


def _describe_stage(session: Session, stage: Stage, purpose: Purpose) -> dict[str, Any]:
    """Return the part of a request email's context that is the same for every company."""
    association = stage.round.frame["association"]["names"] if stage.round else get_association(session).names
    is_revised = purpose in {Purpose.revised, Purpose.sign_again} and not stage.for_supporter
    is_repeated = purpose in {Purpose.sign_again, Purpose.details_changed}
    changed = list_parts_changed_earlier(session, stage.round) if is_repeated and stage.round else []
    return {
        "association": dict(association),
        "addressees": [stage.name_recipients(session)],
        "letter_id": stage.letter_id,
        "subject": dict(stage.subject),
        "collects_works": stage.collects_works,
        "for_comments": stage.round is None,
        "is_issued": stage.round is not None and stage.round.frozen_at is not None,
        "original": stage.round and stage.round.frame.get("supplements"),
        "reminder": purpose is Purpose.remind,
        "revised": is_repeated,
        "is_new_draft": is_revised and stage.round is None,
        "exhibits_changed": "exhibits" in changed,
        "recipients_changed": "addressee" in changed,
        "link_only": purpose is Purpose.link,
        "for_supporter": stage.for_supporter,
        "note": drafting.load_revision(session, stage.revision_id).note if is_revised else "",
    }


def cancel_unsent_links(session: Session, actor: Actor, request_id: str) -> None:
    """Cancel the request's emails that are still queued, and stop warning about those that failed."""
    outbox.dismiss_failures(session, actor, recipient_id=request_id)
    for link_id in session.scalars(
        sa.select(SignatureLink.id).where(SignatureLink.request_id == request_id)
    ).all():
        outbox.cancel_message(session, actor, key=get_message_key(link_id))


def get_sending_progress(session: Session, round_id: str) -> outbox.SendingProgress:
    """Count the emails that sent the round's current requests. The caller must check permissions."""
    return outbox.SendingProgress(*_query_sending_progress(session, round_id)[0])


@db.prepared_query
def _query_sending_progress(round_id: str) -> sa.Executable:
    first_link = sa.select(SignatureLink.id).where(SignatureLink.request_id == SignatureRequest.id)
    first_link = first_link.order_by(SignatureLink.id).limit(1)
    link_id = sa.func.coalesce(SignatureRequest.link_id, first_link.scalar_subquery())
    keys = sa.select(select_message_key(link_id)).where(
        SignatureRequest.round_id == round_id, SignatureRequest.revoked_at.is_(None)
    )
    return outbox.select_sending_progress(keys)


def get_message_key(link_id: str) -> str:
    """Return the outbox key of the email that contains the link."""
    return _KEY_PREFIX + link_id


def select_message_key(link_id: sa.SQLColumnExpression[Any]) -> sa.ColumnElement[str]:
    """Return `get_message_key` as an SQL expression."""
    return sa.literal(_KEY_PREFIX, sa.Text).concat(link_id)
