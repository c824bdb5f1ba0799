"""The daily checkpoint before third parties: witnesses cosign it, a time-stamp authority anchors it.

The association signs its own log, so that signature alone says nothing of *when*, nor that there is only one
log. Nothing waits for these parties: who does not answer is asked again an hour later.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import partial
from http.client import HTTPException
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.audit.log import SignedCheckpoint
from portal.audit.models import Attested, LogAttestation, LogCheckpoint
from portal.audit.signed_note import NoteError, split_note
from portal.audit.witness import Cosigner, submission
from portal.core.actor import Actor
from portal.core.errors import NotFound, PortalError
from portal.core.i18n.messages import LazyMessage, msg
from portal.lib import http_client

SECONDS: Final = 10.0
"""How long a witness may take for one answer."""
SKEW: Final = timedelta(hours=1)
"""How far a party's time may be from ours; what is kept here can never be corrected."""
_MAX_BYTES: Final = 128 * 1024
_REACH: Final = http_client.EgressPolicy(loopback=True, private=True, plain=True)
"""Addresses are the operator's own setting, and what is answered is signed."""

_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Attester:
    """A third party. ``ask`` gives its evidence of a checkpoint and the time in it, or raises `PortalError`."""

    kind: Attested
    name: str
    ask: Callable[[Actor, SignedCheckpoint], tuple[bytes, datetime]]


@dataclass(frozen=True)
class Attestation:
    """That a party has seen the log with ``size`` entries at ``at``, by its own clock."""

    kind: Attested
    name: str
    size: int
    at: datetime


def witness(vkey: str, url: str) -> Attester:
    """The witness with this key and submission prefix. Raises `NoteError` for a key that is none."""
    key = Cosigner.parse(vkey)
    return Attester(Attested.cosigned, key.name, partial(_cosigned, key, url))


def anchor(name: str, stamp: Callable[[bytes], tuple[bytes, datetime]]) -> Attester:
    """A time-stamp authority; *stamp* gives its token (RFC 3161) of some bytes, and the time in it."""
    return Attester(Attested.stamped, name, lambda _act, point: stamp(point.text.encode()))


def _cosigned(key: Cosigner, url: str, act: Actor, point: SignedCheckpoint) -> tuple[bytes, datetime]:
    # The witness says where it stands: our own notes of that would be wrong after an answer that was lost.
    answer = _submit(url, submission(0, (), point.text))
    if answer.status == 409 and answer.body.strip().isdigit() and len(answer.body) <= 20:
        old = int(answer.body)
        if old > point.size:
            raise PortalError(
                msg(
                    "The witness has seen this log with %(seen)s entries, more than the %(now)s shown to it. "
                    "See whether the database is an old one, or another installation uses the log’s key.",
                    seen=old,
                    now=point.size,
                )
            )
        proof = db.read(lambda session, _act: log.consistency(session, old, point.size), act)
        answer = _submit(url, submission(old, proof, point.text))
    if answer.status != 200:
        raise PortalError(_refusal(answer.status))
    try:
        line, seconds = key.cosignature(split_note(point.text)[0], answer.body.decode(errors="replace"))
    except NoteError as error:
        raise PortalError(error.sentence) from error
    return line.encode(), datetime.fromtimestamp(min(seconds, 1 << 36), UTC)  # within Python's years


def _submit(url: str, body: bytes) -> http_client.Answer:
    address = f"{url.rstrip('/')}/add-checkpoint"
    try:
        return http_client.call(
            "POST", address, headers={}, body=body, reach=_REACH, seconds=SECONDS, most_bytes=_MAX_BYTES
        )
    except (OSError, HTTPException, ValueError) as error:
        raise PortalError(msg("No usable answer came (%(reason)s).", reason=error)) from error


def _refusal(status: int) -> LazyMessage:
    if status in {403, 404}:
        return msg("The witness does not know this log’s key. Give it to whoever runs the witness.")
    if status in {409, 422}:
        return msg("The log does not continue what the witness saw. Compare the database with its backups.")
    return msg("No usable answer came (%(reason)s).", reason=f"HTTP {status}")


# --- asking ---------------------------------------------------------------------------------------


def owed(
    session: Session, act: Actor, *, parties: Sequence[Attester], at_once: bool = False
) -> list[tuple[Attester, SignedCheckpoint]]:
    """Who has not attested the checkpoint of the day (UTC) yet; with *at_once*, the latest one.

    The day's is the one that somebody attested today, so that all signatures stand under one.
    """
    point = log.latest_checkpoint(session) if parties else None
    if point is None or not point.size:
        return []
    midnight = act.at.astimezone(UTC).replace(hour=0, minute=0, second=0, microsecond=0)
    today = sa.select(sa.func.max(LogAttestation.size)).where(LogAttestation.asked_at >= midnight)
    if not at_once and (size := session.scalar(today)):
        point = _checkpoint(session, size)
    done = {(one.kind, one.name) for one in _of(session, point.size)}
    return [(one, point) for one in parties if (one.kind, one.name) not in done]


def attest(
    act: Actor, parties: Sequence[Attester], *, at_once: bool = False
) -> list[tuple[str, LazyMessage | None]]:
    """Ask those who are `owed`, outside of any transaction; each name, with what went wrong or None."""
    told: list[tuple[str, LazyMessage | None]] = []
    for party, point in db.read(owed, act, parties=parties, at_once=at_once):
        try:
            evidence, at = party.ask(act, point)
            db.run(_keep, act, Attestation(party.kind, party.name, point.size, at), evidence)
        except PortalError as refused:
            _log.warning("%s has not attested the log: %s", party.name, refused.sentence)
            told.append((party.name, refused.sentence))
        else:
            told.append((party.name, None))
    return told


def _keep(session: Session, act: Actor, one: Attestation, evidence: bytes) -> None:
    # Not an entry of the log: that would give every day something new to attest.
    if abs(one.at - act.at) > SKEW:
        raise PortalError(msg("Its clock and this machine’s differ by more than an hour."))
    row = db.insert(session, LogAttestation).values(**vars(one), evidence=evidence, asked_at=act.at)
    session.execute(row.on_conflict_do_nothing())


# --- reading --------------------------------------------------------------------------------------


def latest(session: Session, _act: Actor) -> list[Attestation]:
    """The last attestation of each party that ever gave one, those of most entries first."""
    party = LogAttestation.kind, LogAttestation.name
    size = sa.func.max(LogAttestation.size)
    query = sa.select(*party, size, sa.func.max(LogAttestation.at)).group_by(*party)
    return [Attestation(*row) for row in session.execute(query.order_by(size.desc(), *party))]


def evidence_of(session: Session, _act: Actor, *, position: int) -> Mapping[str, bytes]:
    """Files, by name, which show that others saw an entry: of each party the earliest that covers it.

    In a folder for each checkpoint: the entry's proof with the cosignatures, the checkpoint as it was
    stamped, and the time stamps. Raises `NotFound` while nobody has attested the entry.
    """
    earliest = (
        sa.select(sa.func.min(LogAttestation.size))
        .where(LogAttestation.size > position)
        .group_by(LogAttestation.kind, LogAttestation.name)
    )
    files: dict[str, bytes] = {}
    for size in sorted(set(session.scalars(earliest))):
        point, given = _checkpoint(session, size), _of(session, size)
        lines = "".join(one.evidence.decode() for one in given if one.kind is Attested.cosigned)
        proof = log.proof_at(session, position, replace(point, text=point.text + lines))
        files[f"{size}/entry-{position}.tlog-proof"] = proof.text().encode()
        files[f"{size}/checkpoint"] = point.text.encode()
        stamps = (one.evidence for one in given if one.kind is Attested.stamped)
        files |= {f"{size}/checkpoint.{number}.tst": one for number, one in enumerate(stamps, start=1)}
    if not files:
        raise NotFound(msg("No witness or time-stamp authority has attested this entry."))
    return files


def _checkpoint(session: Session, size: int) -> SignedCheckpoint:
    row = session.get_one(LogCheckpoint, size)
    return SignedCheckpoint(row.size, row.text, row.at)


def _of(session: Session, size: int) -> Sequence[LogAttestation]:
    query = sa.select(LogAttestation).where(LogAttestation.size == size).order_by(LogAttestation.name)
    return session.scalars(query).all()
