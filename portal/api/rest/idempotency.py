"""A request that is sent again under its ``Idempotency-Key`` is answered again, and done once.

After draft-ietf-httpapi-idempotency-key-header. The answer is kept in the transaction of the act: both are
there or neither is, whatever crashes. A refusal has changed nothing, and is not kept.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from datetime import timedelta
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.api.models import KeptAnswer
from portal.core.actor import Actor
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg

KEPT: Final = timedelta(hours=24)


@dataclass(frozen=True)
class Key:
    """A key of one token, with the digest of the request that it came with."""

    token_id: str
    text: str
    request: str


def once(session: Session, act: Actor, key: Key, do: Callable[[], str]) -> tuple[str, bool]:
    """The answer of *do*, and whether it is an earlier one. Raises `ValidationError` for a key of another request."""
    # Else the second of two at once could be refused for what the first has done, and not get its answer.
    db.in_turn(session, f"api:{key.token_id}:{key.text}")
    kept = session.get(KeptAnswer, (key.token_id, key.text))
    if kept is None:
        answer = do()
        session.add(
            KeptAnswer(token_id=key.token_id, key=key.text, request=key.request, answer=answer, at=act.at)
        )
        return answer, False
    if kept.request != key.request:
        raise ValidationError(
            [FieldError("Idempotency-Key", msg("This key was used for another request. Take a new one."))]
        )
    return kept.answer, True


def is_past(session: Session, act: Actor) -> bool:
    """Whether `sweep` would find something."""
    return session.scalar(sa.select(KeptAnswer.key).where(KeptAnswer.at < act.at - KEPT).limit(1)) is not None


def sweep(session: Session, act: Actor) -> None:
    """Forget the answers that are older than `KEPT`."""
    session.execute(sa.delete(KeptAnswer).where(KeptAnswer.at < act.at - KEPT))
