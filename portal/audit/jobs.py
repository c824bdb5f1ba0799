"""Background jobs for the audit log: sign checkpoints and collect attestations."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import timedelta
from functools import partial

from sqlalchemy.orm import Session

from portal import db
from portal.audit import attestation, log
from portal.audit.keys import LogKey
from portal.core.actor import Actor
from portal.jobs.registry import JobRegistry, Lane


def register_jobs(jobs: JobRegistry, log_key: LogKey, attesters: Sequence[attestation.Attester]) -> None:
    jobs.add_periodic(
        Lane.fast,
        "audit.checkpoint",
        every=timedelta(seconds=1),
        run=partial(_sign_checkpoint, log_key),
        due=partial(db.read, _has_unsigned_entries),
    )
    jobs.add_periodic(
        Lane.slow,
        "audit.attest",
        every=timedelta(hours=1),
        run=partial(_attest, attesters),
        due=lambda act: bool(db.read(attestation.list_pending_attestations, act, parties=attesters)),
    )


def _sign_checkpoint(log_key: LogKey, act: Actor) -> None:
    db.run(log.sign_checkpoint, act, key=log_key)


def _has_unsigned_entries(session: Session, _act: Actor) -> bool:
    checkpoint = log.get_latest_checkpoint(session)
    return checkpoint is None or checkpoint.size != log.get_log_size(session)


def _attest(attesters: Sequence[attestation.Attester], act: Actor) -> None:
    attestation.request_attestations(act, attesters)
