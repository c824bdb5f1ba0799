"""Store, email and revoke requests. The caller checks permissions and holds the stage's locks."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.core.actor import Actor
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LANGUAGES, msg
from portal.core.ids import new_id
from portal.identity import service as identity
from portal.identity.people.email_addresses import address_key, get_email_error
from portal.members import service as members
from portal.members.invitations import signers
from portal.members.invitations.service import get_invitee_name_error
from portal.signoffs.models import Round
from portal.signoffs.requests import accounts, links
from portal.signoffs.requests.codes import MAX_WRONG_CODES
from portal.signoffs.requests.grants import MAX_TITLE
from portal.signoffs.requests.links import Purpose
from portal.signoffs.requests.models import SignatureRequest, is_for_letter
from portal.signoffs.requests.stage import Stage, awaits_answer

MAX_MESSAGE: Final = 2_000
"""Maximum length of a personal message, in characters."""
_SENDING_COLUMNS: Final = "letter_id round_id language message comments_due sent_at sent_by sent_by_staff"
"""The columns that are updated when a request is sent to the same person again."""


@dataclass(frozen=True)
class Mailing:
    """Settings shared by a batch of requests. ``about`` is the step-up binding for invitations."""

    stage: Stage
    message: str = ""
    about: str | None = None
    comments_due: datetime | None = None
    for_works: bool = False


def select_current(letter_id: str, member_ids: Collection[str]) -> sa.Select[SignatureRequest]:
    """Select the members' requests for the letter that have not been revoked, oldest first."""
    query = sa.select(SignatureRequest).where(is_for_letter(letter_id), SignatureRequest.revoked_at.is_(None))
    return query.where(SignatureRequest.member_id.in_(member_ids)).order_by(SignatureRequest.id)


def lock_current(session: Session, letter_id: str, member_ids: Collection[str]) -> list[SignatureRequest]:
    """Lock and return the requests of `select_current`."""
    query = select_current(letter_id, member_ids).with_for_update(of=SignatureRequest)
    return list(session.scalars(query.execution_options(populate_existing=True)))


def send_requests(
    session: Session, act: Actor, invitees: Sequence[signers.Invitee], mailing: Mailing
) -> None:
    """Ask one signer per member. A member's current signer keeps the request; anyone else replaces them."""
    stage = mailing.stage
    existing = defaultdict(list)
    for current in lock_current(session, stage.letter_id, [invitee.member_id for invitee in invitees]):
        existing[current.member_id].append(current)
    by_purpose = defaultdict(list)
    for row in _build_requests(session, act, invitees, mailing):
        old = next((old for old in reversed(existing[row.member_id]) if not old.for_works), None)
        if old is None or not _can_continue(old, row):
            _revoke_replaced(session, act, existing[row.member_id], row)
            by_purpose[Purpose.ask].append(row)
        elif not _is_same_comment_request(old, row):
            by_purpose[compare_stages(session, old, stage)].append(old)
            old.draft_id = row.draft_id or old.draft_id
            for column in _SENDING_COLUMNS.split():
                setattr(old, column, getattr(row, column))
    for purpose, rows in by_purpose.items():
        signing_in = accounts.invite_as_needed(session, act, rows, stage, mailing.about)
        _store(session, act, rows)
        links.queue_request_emails(session, act, rows, stage, signing_in=signing_in, purpose=purpose)


def move_requests(session: Session, letter_id: str, member_ids: Collection[str], stage: Stage) -> None:
    """Let the members' links for a letter open *stage*, which has the same text. Sends no email."""
    for row in lock_current(session, letter_id, member_ids):
        row.letter_id, row.round_id = stage.letter_id, stage.round_id
    session.flush()


def _can_continue(old: SignatureRequest, row: SignatureRequest) -> bool:
    """Return True if *row* asks the same person at a later stage, and their link is not locked."""
    is_later = row.round_id is None or old.round_id != row.round_id
    return is_later and is_same_person(old, row) and old.wrong_codes < MAX_WRONG_CODES


def is_same_person(first: SignatureRequest, second: SignatureRequest) -> bool:
    """Return True if both requests have the same name and address. A mailbox may be shared."""
    return first.email_key == second.email_key and first.name.split() == second.name.split()


def _is_same_comment_request(old: SignatureRequest, row: SignatureRequest) -> bool:
    compared = ("round_id", "draft_id", "message", "comments_due")
    return all(getattr(old, column) == getattr(row, column) for column in compared)


def compare_stages(session: Session, old: SignatureRequest, stage: Stage) -> Purpose:
    """Return the purpose of a repeated request, depending on whether the text changed since *old*."""
    last_revision_id = session.get_one(Round, old.round_id).revision_id if old.round_id else old.draft_id
    if last_revision_id == stage.revision_id:
        return Purpose.ask
    return Purpose.sign_again if stage.round and old.round_id else Purpose.revised


def replace_request(
    session: Session, act: Actor, invitee: signers.Invitee, mailing: Mailing
) -> SignatureRequest:
    """Send a new request in place of the member's current one, even to the same person."""
    (row,) = _build_requests(session, act, [invitee], mailing)
    existing = lock_current(session, mailing.stage.letter_id, [row.member_id])
    if mailing.stage.round is None:
        row.comments_due = next((old.comments_due for old in existing if not old.for_works), None)
    _revoke_replaced(session, act, existing, row)
    accounts.invite_as_needed(session, act, [row], mailing.stage, mailing.about)
    _store(session, act, [row])
    email_requests(session, act, [row], mailing.stage, choose_purpose(session, act, row, mailing.stage))
    return row


def reissue_request(session: Session, act: Actor, old: SignatureRequest, stage: Stage) -> SignatureRequest:
    """Replace a signer's request with a copy, which ends its links, codes and sessions. Sends no email."""
    columns = "member_id name email email_key language message title declared_at comments_due invitation_id"
    row = _new_request(act, stage, for_works=False, **{name: getattr(old, name) for name in columns.split()})
    row.draft_id = row.draft_id or old.draft_id
    old.invitation_id = None  # The invitation moves to the new request instead of being revoked.
    _revoke_replaced(session, act, lock_current(session, stage.letter_id, [row.member_id]), row)
    accounts.invite_if_stranded(session, act, row, stage)
    _store(session, act, [row])
    return row


def choose_purpose(session: Session, act: Actor, row: SignatureRequest, stage: Stage) -> Purpose:
    """Return whether a single email should request an action or only deliver a link."""
    needs_action = stage.is_open(act.at) if row.for_works else awaits_answer(session, act, row, stage)
    return Purpose.ask if needs_action else Purpose.link


def email_requests(
    session: Session, act: Actor, rows: Sequence[SignatureRequest], stage: Stage, purpose: Purpose
) -> None:
    """Email each request with a new link."""
    signing_in = links.list_needing_sign_in(session, rows, stage)
    links.queue_request_emails(session, act, rows, stage, signing_in=signing_in, purpose=purpose)


def revoke(session: Session, act: Actor, row: SignatureRequest) -> None:
    """End a request, with its links, code, sessions, unsent emails and pending invitation."""
    row.revoked_at, row.code_hash = act.at, None
    session.flush()
    links.cancel_unsent_links(session, act, row.id)
    signers.revoke_if_pending(session, act, row.invitation_id)
    log.append(session, act, "signoffs:request:revoked", row.id, {"round": row.round_id})


def _revoke_replaced(
    session: Session, act: Actor, existing: Sequence[SignatureRequest], row: SignatureRequest
) -> None:
    """Revoke the requests that *row* replaces. A change of signer also ends what the old one delegated."""
    replaced = [old for old in existing if old.for_works == row.for_works]
    is_new_signer = not row.for_works and not all(is_same_person(old, row) for old in replaced)
    for old in existing if is_new_signer else replaced:
        revoke(session, act, old)


def _build_requests(
    session: Session, act: Actor, invitees: Sequence[signers.Invitee], mailing: Mailing
) -> list[SignatureRequest]:
    """Validate the input and return unsaved requests. An account's own language takes precedence."""
    default_language, rows = members.get_association(session).language, []
    for invitee in invitees:
        person = _validate(session, invitee, mailing.message)
        candidates = (person and person.language, invitee.language, default_language)
        row = _new_request(
            act,
            mailing.stage,
            member_id=invitee.member_id,
            for_works=mailing.for_works,
            name=invitee.name.strip(),
            email=invitee.email.strip(),
            email_key=address_key(invitee.email),
            language=next((code for code in candidates if code in LANGUAGES), LANGUAGES[0]),
            message=mailing.message.strip(),
            title=" ".join(invitee.title.split()),
            comments_due=mailing.comments_due,
        )
        rows.append(row)
    return rows


def _validate(session: Session, invitee: signers.Invitee, message: str) -> identity.PersonView | None:
    """Raise `ValidationError` for invalid input, and otherwise return the address's account, if any."""
    errors = {"name": get_invitee_name_error(invitee.name), "email": get_email_error(invitee.email)}
    for field, text, limit in (("message", message, MAX_MESSAGE), ("title", invitee.title, MAX_TITLE)):
        if len(text) > limit:
            errors[field] = msg("Enter no more than %(n)s characters.", n=limit)
    person = None if errors["email"] else identity.find_person(session, invitee.email)
    if person is not None and person.disabled:
        errors["email"] = msg("%(email)s cannot be asked to sign. Choose someone else.", email=invitee.email)
    if problems := [FieldError(field, error) for field, error in errors.items() if error is not None]:
        raise ValidationError(problems)
    return person


def _new_request(act: Actor, stage: Stage, **columns: object) -> SignatureRequest:
    return SignatureRequest(
        id=new_id(),
        letter_id=stage.letter_id,
        round_id=stage.round_id,
        draft_id=None if stage.round else stage.revision_id,
        sent_at=act.at,
        sent_by=act.person_id,
        sent_by_staff=act.is_staff,
        wrong_codes=0,
        **columns,
    )


def _store(session: Session, act: Actor, rows: Sequence[SignatureRequest]) -> None:
    session.add_all(rows)
    session.flush()
    for row in rows:
        payload = {"round": row.round_id, "member": row.member_id, "for_works": row.for_works}
        log.append(session, act, "signoffs:request:sent", row.id, {**payload, "letter": row.letter_id})
