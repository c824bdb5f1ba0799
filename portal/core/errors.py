"""What may be refused, and in which words.

Each refusal carries the HTTP status and a stable code for machines, and a sentence for people that
says what is wrong and what to do. `portal.web.responses` and `portal.cli` turn them into a page,
a problem+json or a line; nobody else catches them to hide them.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import timedelta
from typing import ClassVar

from portal.core.i18n.field_labels import words_of
from portal.core.i18n.messages import LazyMessage, msg, msg_plural


@dataclass(frozen=True)
class FieldError:
    """One thing that is wrong with an input: where and what.

    ``where`` is a place for machines (`portal.core.i18n.field_labels`: a field, ``line 3, email``), or
    already a sentence; ``place`` is what a person is told.
    """

    where: str | LazyMessage
    sentence: LazyMessage

    @property
    def place(self) -> str | LazyMessage:
        """Where, in words; empty where the problem is with the whole."""
        return self.where if isinstance(self.where, LazyMessage) else words_of(self.where)


class PortalError(Exception):  # noqa: N818 - it reads as what happened: "raise Stale"
    """The request is understood and not carried out."""

    status: ClassVar[int] = 400
    code: ClassVar[str] = "refused"

    def __init__(self, sentence: LazyMessage) -> None:
        super().__init__(str(sentence))
        self.sentence = sentence


class ValidationError(PortalError):
    """The input has problems; all of them are listed."""

    status = 422
    code = "invalid"

    def __init__(self, problems: Iterable[FieldError], sentence: LazyMessage | None = None) -> None:
        self.problems = tuple(problems)
        super().__init__(
            sentence
            or msg_plural(
                "%(n)s entry needs correcting.", "%(n)s entries need correcting.", len(self.problems)
            )
        )


class ProofNeeded(PortalError):
    """The act needs a proof of identity fresher than the session has."""

    status = 401
    code = "proof-needed"

    def __init__(self, sentence: LazyMessage | None = None) -> None:
        super().__init__(sentence or msg("Please confirm that it is you."))


class Forbidden(PortalError):
    """The seat acted from does not allow this."""

    status = 403
    code = "forbidden"

    def __init__(self, sentence: LazyMessage | None = None) -> None:
        super().__init__(sentence or msg("Your role does not allow this. Ask whoever manages your seats."))


class NotFound(PortalError):
    """There is no such thing, or it is somebody else's: the two cannot be told apart."""

    status = 404
    code = "not-found"

    def __init__(self, sentence: LazyMessage | None = None) -> None:
        super().__init__(sentence or msg("There is no such page, or it is not yours to see."))


class Conflict(PortalError):
    """The state of things does not allow it (any more)."""

    status = 409
    code = "conflict"


class StaleDataError(Conflict):
    """What was on the screen has changed meanwhile: read again."""

    code = "stale"


class RateLimitExceeded(PortalError):
    """Too many attempts. *wait* is how long, where that is known; the header Retry-After says it too."""

    status = 429
    code = "too-many"

    def __init__(self, sentence: LazyMessage, wait: timedelta | None = None) -> None:
        super().__init__(sentence)
        self.wait = wait


class Busy(PortalError):
    """The database cannot take it now; the transaction was taken back whole. *wait*: a fair time to."""

    status = 503
    code = "busy"
    wait: ClassVar[timedelta] = timedelta(seconds=10)

    def __init__(self, sentence: LazyMessage | None = None) -> None:
        super().__init__(
            sentence
            or msg(
                "The portal has too much to do at this moment. Nothing was changed and nothing is lost: "
                "please try again in a little while."
            )
        )


class Unreachable(Busy):
    """The database is not there; a transaction that was being committed may be kept, or may not."""

    code = "unreachable"

    def __init__(self) -> None:
        super().__init__(
            msg(
                "The portal’s database does not answer at this moment. Please try again in a little while. "
                "If you had sent a form, look first whether it was done."
            )
        )
