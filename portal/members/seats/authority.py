"""Authority to commit a member, or to countersign: claimed for somebody else, verified by staff. Use cases.

Three people are in it, and no two are one: whoever claims, whoever verifies, and the person concerned.
What is verified is what was on the verifier's screen, for the name the person bore then.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any, Final, Protocol

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.digest import digest_bytes
from portal.core.errors import Conflict, FieldError, Forbidden, NotFound, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import STAFF_ROLES, Permission, Role
from portal.identity import service as identity
from portal.members.authority_rules import (
    MAX_FILES,
    MAX_REASON,
    Basis,
    Standing,
    basis_problems,
    file_problem,
    kept_name,
    media_type,
    same_name,
)
from portal.members.dto import ClaimView, EvidenceView, SeatView
from portal.members.models import Authority, AuthorityFile, AuthorityState, Seat
from portal.members.seats import authority_emails as mail
from portal.members.seats import authority_store
from portal.members.seats.service import managed, require_administrator, require_seats, seat, seat_views

NEEDED: Final = msg("Say why, in a few words.")
OWN: Final = msg(
    "Nobody claims or verifies their own authority. Ask somebody else of your company, or the association."
)


class Files(Protocol):
    """Where evidence is kept, under its digest."""

    def put(self, data: bytes) -> str:
        """Keep *data*; its digest."""

    def get(self, digest: str) -> bytes:
        """The bytes of *digest*; `NotFound` if they are missing."""


@dataclass(frozen=True)
class Upload:
    """A file as it was sent: its name and its bytes."""

    name: str
    data: bytes


# --- claiming ---------------------------------------------------------------------------------------


def claim_authority(
    session: Session, act: Actor, *, seat_id: str, basis: Basis, uploads: Sequence[Upload], files: Files
) -> ClaimView:
    """Claim that somebody else may commit the member (or countersign): the role waits for staff to verify.

    By a manager of the member, or by staff; of the association's own seats by an administrator. A claim that
    waited is replaced; a verified one stays in effect until the new one is verified. Raises `Forbidden` for
    one's own seat, `ValidationError` for a basis or files that will not do.
    """
    row = managed(session, act, Permission.authority_claim, seat_id, step_up_binding(seat_id))
    view = seat(session, seat_id)
    _require_another(act, view)
    problems = [
        *basis_problems(basis, staff=row.member_id is None, files=len(uploads), at=act.at),
        *upload_problems(uploads),
    ]
    if problems:
        raise ValidationError(problems)
    role = Role.officer if row.member_id is None else Role.signatory
    row.roles = sorted({*row.roles, role.value})
    session.flush()
    claim = authority_store.add(session, act, row, basis, claimed_by=act.person_id)
    _keep(session, act, claim, uploads, files)
    mail.to_verifiers(session, act, claim_id=claim.id, seat=view)
    return claim_view(session, claim)


def _require_another(act: Actor, concerned: SeatView) -> None:
    """Not oneself: neither as the same person, nor by a second account that bears the same name."""
    if Role.system in act.roles:
        return
    if act.person_id == concerned.person_id or same_name(act.person_name, concerned.person_name):
        raise Forbidden(OWN)


def upload_problems(uploads: Sequence[Upload], there: int = 0) -> list[FieldError]:
    """What is wrong with files of evidence; *there* are of the claim already."""
    if len(uploads) + there > MAX_FILES:
        return [FieldError("files", msg("At most %(n)s files.", n=MAX_FILES))]
    found = (file_problem(one.name, one.data) for one in uploads)
    return [FieldError("files", sentence) for sentence in found if sentence is not None]


def _keep(session: Session, act: Actor, claim: Authority, uploads: Iterable[Upload], files: Files) -> None:
    """Rows of the files; the bytes are in the store before a row names them. The same file counts once."""
    known = set(
        session.scalars(sa.select(AuthorityFile.sha256).where(AuthorityFile.authority_id == claim.id))
    )
    for one in uploads:
        kind, digest = media_type(one.data), digest_bytes(one.data)
        assert kind is not None  # upload_problems
        if digest in known:
            continue
        known.add(files.put(one.data))
        session.add(
            AuthorityFile(
                id=new_id(),
                authority_id=claim.id,
                sha256=digest,
                name=kept_name(one.name, kind),
                media_type=kind,
                size=len(one.data),
                added_by=act.person_id,
                added_at=act.at,
            )
        )
        log.append(session, act, "members:authority:evidenced", claim.id, {"file": digest})
    session.flush()


def add_evidence(
    session: Session, act: Actor, *, claim_id: str, answer: str, uploads: Sequence[Upload], files: Files
) -> ClaimView:
    """More files for a claim that waits, or an answer to what staff asked; by whoever may claim."""
    claim, row = _locked(session, act, Permission.authority_claim, claim_id)
    require_administrator(act, row.member_id)
    _require_another(act, seat(session, row.id))
    if claim.state is not AuthorityState.claimed:
        raise Conflict(msg("This claim has been decided; make a new one."))
    there = len(_files_of(session, claim.id))
    problems = upload_problems(uploads, there)
    if not uploads and not answer.strip():
        problems.append(FieldError("answer", msg("Write an answer, or add a file.")))
    if len(answer) > MAX_REASON:
        problems.append(FieldError("answer", msg("At most %(n)s characters.", n=MAX_REASON)))
    if problems:
        raise ValidationError(problems)
    _keep(session, act, claim, uploads, files)
    if answer.strip():
        claim.answer, claim.answered_at = answer.strip(), act.at
        session.flush()
        log.append(session, act, "members:authority:answered", claim.id, {})
    mail.to_verifiers(session, act, claim_id=claim.id, seat=seat(session, row.id), about=new_id())
    return claim_view(session, claim)


# --- deciding ---------------------------------------------------------------------------------------


def verify_authority(session: Session, act: Actor, *, claim_id: str, shown: str) -> ClaimView:
    """Staff has checked the claim: the role is in effect from now on, for the name the person bears.

    *shown* is the digest (`ClaimView.digest`) of what was on the screen: `StaleDataError` where the name, a file, an
    answer or the state is another now. `Forbidden` for whoever claimed, and for the person concerned.
    """
    claim, row, view = _to_decide(session, act, claim_id, shown)
    if row.ended_at is not None:
        raise Conflict(msg("This seat has ended."))
    authority_store.verify(session, act, row, claim, by=act.person_id, name=view.seat.person_name)
    decided = claim_view(session, claim)
    mail.to_people(session, act, what="verified", claim=decided)
    return decided


def refuse_authority(session: Session, act: Actor, *, claim_id: str, shown: str, reason: str) -> ClaimView:
    """Staff does not accept the claim, and says why. A verified authority of the seat stays as it is."""
    claim, _row, _view = _to_decide(session, act, claim_id, shown)
    authority_store.end(session, act, claim, AuthorityState.refused, _reason(reason))
    decided = claim_view(session, claim)
    mail.to_people(session, act, what="refused", claim=decided)
    return decided


def ask_about_authority(session: Session, act: Actor, *, claim_id: str, question: str) -> ClaimView:
    """Staff asks the member before it decides; the claim goes on waiting."""
    claim, _row = _locked(session, act, Permission.authority_verify, claim_id, to_look=True)
    if claim.state is not AuthorityState.claimed:
        raise Conflict(msg("This claim has been decided; make a new one."))
    claim.question, claim.asked_at = _reason(question, "question"), act.at
    claim.answer, claim.answered_at = None, None
    session.flush()
    log.append(session, act, "members:authority:asked", claim.id, {})
    view = claim_view(session, claim)
    mail.to_people(session, act, what="asked", claim=view, about=new_id())
    return view


def withdraw_authority(session: Session, act: Actor, *, claim_id: str, reason: str) -> ClaimView:
    """Take a claim, or a verified authority, back; by a manager of the member or by staff.

    From a verified one nothing can be signed any more, and whoever is signed in there is signed out.
    What was signed on it stays. A verified one needs a reason.
    """
    claim, row = _locked(session, act, Permission.authority_withdraw, claim_id)
    require_administrator(act, row.member_id)
    stood = claim.state is AuthorityState.verified
    text = _reason(reason) if stood else (reason.strip()[:MAX_REASON] or None)
    authority_store.end(session, act, claim, AuthorityState.withdrawn, text)
    if stood:
        identity.revoke_sessions_of_seat(session, act, seat_id=row.id, person_id=row.person_id)
    view = claim_view(session, claim)
    mail.to_people(session, act, what="withdrawn", claim=view)
    return view


def _to_decide(session: Session, act: Actor, claim_id: str, shown: str) -> tuple[Authority, Seat, ClaimView]:
    claim, row = _locked(session, act, Permission.authority_verify, claim_id, shown)
    view = claim_view(session, claim)
    _require_another(act, view.seat)
    if claim.claimed_by is not None and claim.claimed_by == act.person_id:
        raise Forbidden(msg("Whoever claims an authority does not verify it. Ask a colleague."))
    if same_name(view.claimed_by_name, view.seat.person_name) and view.claimed_by is not None:
        raise Forbidden(
            msg("Whoever claims this bears the name of the person concerned. Have somebody else claim it.")
        )
    if shown != view.digest:
        raise StaleDataError(
            msg("The claim is not what was on your screen. Read it again before you decide.")
        )
    return claim, row, view


def _reason(text: str, where: str = "reason") -> str:
    if not text.strip():
        raise ValidationError([FieldError(where, NEEDED)])
    if len(text.strip()) > MAX_REASON:
        raise ValidationError([FieldError(where, msg("At most %(n)s characters.", n=MAX_REASON))])
    return text.strip()


def _locked(
    session: Session, act: Actor, permission: Permission, claim_id: str, *shown: str, to_look: bool = False
) -> tuple[Authority, Seat]:
    """The claim and its seat, locked in this order everywhere: seat, claim. Access before existence.

    The proof is about the claim, and about what was *shown* of it where that is decided on.
    """
    found = session.execute(
        sa.select(Authority.seat_id, Seat.member_id)
        .join(Seat, Seat.id == Authority.seat_id)
        .where(Authority.id == claim_id)
    ).first()
    if found is None:
        raise NotFound
    require_seats(act, permission, found.member_id, step_up_binding(claim_id, *shown), to_look=to_look)
    row = db.lock(session, Seat, found.seat_id)
    return db.lock(session, Authority, claim_id), row


# --- reading ----------------------------------------------------------------------------------------


def claim_views(session: Session, rows: Iterable[Authority]) -> tuple[ClaimView, ...]:
    """The frozen values of rows (for this room)."""
    found = list(rows)
    seats = session.scalars(sa.select(Seat).where(Seat.id.in_({one.seat_id for one in found})))
    of = {view.id: view for view in seat_views(session, seats)}
    names = authority_store.names_of(
        session, {who for one in found for who in (one.claimed_by, one.verified_by, one.closed_by)}
    )
    evidence: dict[str, list[EvidenceView]] = {}
    query = sa.select(AuthorityFile).where(AuthorityFile.authority_id.in_([one.id for one in found]))
    for one in session.scalars(query.order_by(AuthorityFile.id)):
        evidence.setdefault(one.authority_id, []).append(_evidence(one))
    return tuple(
        ClaimView(
            one.id,
            of[one.seat_id],
            authority_store.basis_of(one),
            one.state.value,
            one.vouched,
            one.claimed_by,
            names.get(one.claimed_by or "", ""),
            one.claimed_at,
            names.get(one.verified_by or "", ""),
            one.verified_at,
            one.verified_name,
            names.get(one.closed_by or "", ""),
            one.closed_at,
            one.reason,
            one.question,
            one.asked_at,
            one.answer,
            one.answered_at,
            tuple(evidence.get(one.id, ())),
        )
        for one in found
    )


def claim_view(session: Session, row: Authority) -> ClaimView:
    """The frozen value of one row (for this room)."""
    return claim_views(session, [row])[0]


def _evidence(row: AuthorityFile) -> EvidenceView:
    return EvidenceView(row.id, row.name, row.media_type, row.size, row.sha256, row.added_at)


@db.prepared
def _files_of(claim_id: str) -> sa.Select[AuthorityFile]:
    return sa.select(AuthorityFile).where(AuthorityFile.authority_id == claim_id)


def _require_reader(act: Actor, row: Seat) -> None:
    """Staff, the member's managers and the person concerned; for everybody else there is no such claim."""
    require_permission(act, Permission.authority_read)
    if act.roles & (STAFF_ROLES | {Role.system}) and act.is_staff:
        return
    if row.person_id == act.person_id:
        return
    if row.member_id is not None and row.member_id == act.member_id and Role.manager in act.roles:
        return
    raise NotFound


def get_claim(session: Session, act: Actor, *, claim_id: str) -> ClaimView:
    """One claim, for staff, the member's managers and the person concerned; `NotFound` for anybody else."""
    row = session.get(Authority, claim_id)
    if row is None:
        raise NotFound
    _require_reader(act, session.get_one(Seat, row.seat_id))
    return claim_view(session, row)


def claims_of_seat(session: Session, act: Actor, *, seat_id: str) -> tuple[ClaimView, ...]:
    """All claims of a seat, newest first."""
    row = session.get(Seat, seat_id)
    if row is None:
        raise NotFound
    _require_reader(act, row)
    query = sa.select(Authority).where(Authority.seat_id == seat_id).order_by(Authority.id.desc())
    return claim_views(session, session.scalars(query))


def claims_after(session: Session, act: Actor, *, after: str, limit: int) -> tuple[ClaimView, ...]:
    """For staff: at most *limit* claims of any seat whose ids follow *after*, the oldest first."""
    require_permission(act, Permission.member_read)
    query = sa.select(Authority).where(Authority.id > after).order_by(Authority.id).limit(limit)
    return claim_views(session, session.scalars(query))


def waiting_claims(session: Session, act: Actor) -> tuple[ClaimView, ...]:
    """What staff is to verify, the oldest first."""
    require_permission(act, Permission.authority_verify, to_look=True)
    return claim_views(session, session.scalars(_waiting().order_by(Authority.id)))


def count_waiting(session: Session, act: Actor) -> int:
    """How many claims wait for this act's decision; 0 for who decides none."""
    if not act.may(Permission.authority_verify):
        return 0
    return _count_waiting(session)


@db.cached_query
def _count_waiting(session: Session) -> int:
    return session.scalar(sa.select(sa.func.count()).select_from(_waiting().subquery())) or 0


def _waiting() -> sa.Select[Any]:
    return (
        sa.select(Authority)
        .join(Seat, Seat.id == Authority.seat_id)
        .where(Authority.state == AuthorityState.claimed, Seat.ended_at.is_(None))
    )


def read_evidence(
    session: Session, act: Actor, *, claim_id: str, file_id: str, files: Files
) -> tuple[EvidenceView, bytes]:
    """A file of evidence with its bytes; `NotFound` unless it is of this claim and the act may read that."""
    get_claim(session, act, claim_id=claim_id)
    row = session.get(AuthorityFile, file_id)
    if row is None or row.authority_id != claim_id:
        raise NotFound
    return _evidence(row), files.get(row.sha256)


# --- acting on it -----------------------------------------------------------------------------------


def hold_seat(session: Session, act: Actor, *roles: Role) -> SeatView | None:
    """The acting person's live seat with one of *roles* in effect, locked to the transaction's end; or None.

    Whoever withdraws the authority, or ends the seat, waits for the lock or made this wait: an act is either
    before that, or it is refused. For rooms in which people bind.
    """
    found = db.first(seat_views(session, _held(session, act.person_id, act.member_id)))
    return found if found is not None and found.roles & set(roles) else None


@db.prepared
def _held(person_id: str | None, member_id: str | None) -> sa.Select[Seat]:
    whose = Seat.person_id == person_id, Seat.member_id.is_not_distinct_from(member_id)
    return sa.select(Seat).where(*whose, Seat.ended_at.is_(None)).with_for_update()


def authority_record(session: Session, standing: Standing) -> dict[str, Any]:
    """The authority somebody acts on as JSON, for the evidence of the act: basis, verifier, dates, files."""
    basis, said = standing.basis, "%Y-%m-%dT%H:%M:%S.%fZ"
    return {
        "id": standing.id,
        "kind": basis.kind.value,
        "basis": basis.words,
        "document_date": basis.document_date.isoformat() if basis.document_date else None,
        "valid_until": basis.valid_until.strftime(said) if basis.valid_until else None,
        "verified_at": standing.verified_at.strftime(said),
        "verified_by": standing.verified_by,
        "verified_name": standing.verified_name,
        "evidence": sorted(one.sha256 for one in _files_of(session, standing.id)),
    }
