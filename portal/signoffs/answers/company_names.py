"""Let a company accept its corrected name, by answering or by confirming it (see `rounds.signed_names`)."""

from __future__ import annotations

import secrets
from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.assurance import Assurance
from portal.core.digest import digest_of
from portal.core.errors import Conflict, StaleDataError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission, Role
from portal.identity import service as identity
from portal.identity.people.email_addresses import address_key
from portal.members.invitations.joining import find_proposer
from portal.signoffs import emails, tally
from portal.signoffs.answers.entry import list_printed_names
from portal.signoffs.consents import Naming
from portal.signoffs.dto import RollLine, RoundView
from portal.signoffs.models import RollEntry, Round, SignedName
from portal.signoffs.preconditions import lock_roll_entry
from portal.signoffs.receipts.document import build_actor_evidence
from portal.signoffs.rounds.frame import get_assurance
from portal.signoffs.rounds.queries import build_round_view, get_roll_line, to_roll_line
from portal.signoffs.rounds.signed_names import apply_current_names, apply_signed_names
from portal.signoffs.seat_check import require_live_seat

NAME_CHANGED_MESSAGE: Final = msg("The association has corrected your company’s name. Check it again.")


def format_name(view: RoundView, line: RollLine) -> str:
    """Return every name that the round's letter prints for *line*."""
    return " / ".join(name for name, _language in list_printed_names(line, sorted(view.subject)))


def digest_name(view: RoundView, line: RollLine) -> str:
    """Return the digest of `format_name`, which a form posts back to identify what it showed."""
    return digest_of(format_name(view, line))


def load_names(session: Session, round_id: str, line: RollLine) -> tuple[RollLine, RollLine]:
    """Return a line of the frozen roll with its signed name, and with its current name."""
    return apply_signed_names(session, round_id, [line])[0], apply_current_names(session, [line])[0]


def find_name_to_confirm(session: Session, view: RoundView, member_id: str) -> RollLine | None:
    """Return the company with its current name, if it is named under another one that it can still replace.

    The result reveals that the company has signed. The caller checks access.
    """
    answer = tally.get_latest_answers_for(session, view.id, [member_id]).get(member_id)
    if not (view.accepts_names and answer and answer.consents) or answer.consents.naming is Naming.unnamed:
        return None
    signed, current = load_names(session, view.id, get_roll_line(session, view.id, member_id))
    return None if format_name(view, signed) == format_name(view, current) else current


def confirm_name(session: Session, act: Actor, *, round_id: str, shown: str) -> None:
    """Have the letter print the company's current name. Its answer and receipt do not change. Idempotent.

    *shown* is the displayed `digest_name`. Raises `StaleDataError` if the name has changed since, and
    `Conflict` if an officer has countersigned or the letter will not be issued.
    """
    binding = step_up_binding(round_id, shown)
    require_permission(act, Permission.signoff_place, member_id=act.member_id, about=binding)
    row = db.lock_row_shared(session, Round, round_id)
    signed, current = load_names(session, round_id, to_roll_line(lock_roll_entry(session, act, row)))
    authority = require_live_seat(session, act, Permission.signoff_place, binding=False, frame=row.frame)
    view = build_round_view(session, row)
    if shown != digest_name(view, current):
        raise StaleDataError(NAME_CHANGED_MESSAGE)
    if shown != digest_name(view, signed):
        if not view.accepts_names:
            raise Conflict(msg("The names in this letter can no longer be changed."))
        store_signed_name(session, act, round_id, current, build_actor_evidence(act, authority))


def store_signed_name(
    session: Session, act: Actor, round_id: str, line: RollLine, evidence: Mapping[str, Any]
) -> None:
    """Store and log the names of *line* as signed. Lock its roll entry or the round first."""
    key = {"round_id": round_id, "member_id": line.member_id}
    last = session.scalar(sa.select(sa.func.max(SignedName.number)).filter_by(**key)) or 0
    columns = {
        **key,
        "number": last + 1,
        "spelling": {name: getattr(line, name) for name in ("names", "legal_name", "language", "reading")},
        "evidence": {**evidence, "salt": secrets.token_hex(16)},
    }
    session.add(SignedName(**columns, at=act.at))
    session.flush()
    log.append(session, act, "signoffs:name:accepted", round_id, {"act": digest_of(columns)})


def request_name_confirmation(
    session: Session, act: Actor, *, round_id: str, member_id: str, proposal: Mapping[str, Any] | None = None
) -> None:
    """Email the company's signers if it has a name to confirm, once for each name.

    *proposal* has the ``names`` that the contact proposed and the time (``at``). If the contact signed and
    proposed exactly the new name, the proposal is stored as the confirmation instead.
    """
    view = build_round_view(session, db.lock_row_shared(session, Round, round_id))
    db.lock_row_readonly(session, RollEntry, round_id, member_id)  # Wait for an answer that is being stored.
    if line := find_name_to_confirm(session, view, member_id):
        if proposal and (evidence := _build_proposal_evidence(session, view, member_id, proposal)):
            store_signed_name(session, act, round_id, line, evidence)
            return
        name = format_name(view, line)
        emails.notify_members(
            session,
            act,
            template="signoffs/name_corrected",
            round_=view,
            member_ids=[member_id],
            roles=(Role.signatory,),
            about=digest_of(name)[-16:],
            context={"new_name": name},
        )


def _build_proposal_evidence(
    session: Session, view: RoundView, member_id: str, proposal: Mapping[str, Any]
) -> dict[str, Any] | None:
    """Return the evidence that the signer proposed the current name, or None if it must be confirmed."""
    email = find_proposer(session, member_id, datetime.fromisoformat(proposal["at"]))
    if not email or get_assurance(view.frame) is Assurance.strict:  # Joining needs only an emailed link.
        return None
    signed, current = load_names(session, view.id, get_roll_line(session, view.id, member_id))
    proposed = replace(
        signed,
        names={code: proposal["names"].get(f"name_{code}", name) for code, name in signed.names.items()},
        legal_name=proposal["names"].get("legal_name", signed.legal_name),
    )
    answer = tally.get_latest_answers_for(session, view.id, [member_id])[member_id]
    if format_name(view, proposed) != format_name(view, current) or not _is_signer(
        session, answer.act["evidence"], email
    ):
        return None
    return {"proposal": {**proposal, "channel": "invitation_link", "by_signer_of": answer.digest}}


def _is_signer(session: Session, evidence: Mapping[str, Any], email: str) -> bool:
    if request := evidence.get("signature_request"):
        return address_key(request["sent_to"]) == address_key(email)
    person = identity.find_person(session, email)
    return (
        person is not None and Role.signatory in evidence["roles"] and person.id == evidence["person"]["id"]
    )
