"""Exceptions for expected failures that are reported to the user.

Each has an HTTP status, a stable machine-readable code, and a translatable message that explains what is
wrong and what to do. `portal.web.responses` and `portal.cli` turn them into a page, a problem+json response
or a line of output. Other code must not swallow them.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import timedelta
from typing import ClassVar

from portal.core.i18n.field_labels import describe_error_location
from portal.core.i18n.messages import LazyMessage, msg, msg_plural


@dataclass(frozen=True)
class FieldError:
    """One validation error and its location in the input.

    ``where`` is either a machine-readable location such as ``line 3, email`` (see
    `portal.core.i18n.field_labels`) or a ready-made message. `location` is the form shown to the user.
    """

    where: str | LazyMessage
    message: LazyMessage

    @property
    def location(self) -> str | LazyMessage:
        """The human-readable location; empty if the error concerns the input as a whole."""
        return self.where if isinstance(self.where, LazyMessage) else describe_error_location(self.where)


@dataclass(frozen=True)
class PassageError(FieldError):
    """A ``passage`` that may mention the secret ``term`` of the companies with the names ``owners``.

    Show it only to staff, who keep the passage by sending back its ``digest``. One that ``is_guess`` has only
    the leading words of a name, or a short title without quotation marks. If ``passage`` is empty, ``term``
    names a file that could not be searched.
    """

    term: str
    passage: str
    owners: tuple[Mapping[str, str], ...]
    digest: str
    is_guess: bool = False


class UnconfirmedPassagesError(Exception):
    """Staff must edit or keep these passages. It is no `PortalError`, so that no view catches it."""

    code: ClassVar[str] = "unconfirmed"
    BACK: ClassVar[str] = "back"
    """The answer, instead of a digest, that shows the form again with the passages as its errors."""

    def __init__(self, problems: Iterable[PassageError]) -> None:
        super().__init__(self.code)
        self.problems = tuple(problems)


class PortalError(Exception):
    """Base class for errors where the request was understood but rejected."""

    status: ClassVar[int] = 400
    code: ClassVar[str] = "refused"

    def __init__(self, message: LazyMessage) -> None:
        super().__init__(str(message))
        self.message = message


class ValidationError(PortalError):
    """The input is invalid. ``problems`` lists every error."""

    status = 422
    code = "invalid"

    def __init__(self, problems: Iterable[FieldError], message: LazyMessage | None = None) -> None:
        self.problems = tuple(problems)
        super().__init__(
            message or msg_plural("Correct %(n)s error.", "Correct %(n)s errors.", len(self.problems))
        )


class StepUpRequiredError(PortalError):
    """The action requires step-up authentication."""

    status = 401
    code = "proof-needed"

    def __init__(self, message: LazyMessage | None = None) -> None:
        super().__init__(message or msg("Confirm your identity to continue."))


class Forbidden(PortalError):
    """The actor's seat lacks the required role."""

    status = 403
    code = "forbidden"

    def __init__(self, message: LazyMessage | None = None) -> None:
        super().__init__(message or msg("You do not have permission to do this. Contact your administrator."))


class NotFound(PortalError):
    """The object does not exist or belongs to someone else. The two cases are indistinguishable."""

    status = 404
    code = "not-found"

    def __init__(self, message: LazyMessage | None = None) -> None:
        super().__init__(
            message or msg("This page does not exist, or you do not have permission to view it.")
        )


class Conflict(PortalError):
    """The current state does not allow the action."""

    status = 409
    code = "conflict"


class StaleDataError(Conflict):
    """The data changed after it was displayed, so the user must reload it."""

    code = "stale"


class RateLimitExceeded(PortalError):
    """Too many attempts. *wait* is the delay, if known, and is also sent in the Retry-After header."""

    status = 429
    code = "too-many"

    def __init__(self, message: LazyMessage, wait: timedelta | None = None) -> None:
        super().__init__(message)
        self.wait = wait


class DatabaseBusyError(PortalError):
    """The database is temporarily unavailable, and the whole transaction was rolled back.

    *wait* is the suggested delay before a retry.
    """

    status = 503
    code = "busy"
    wait: ClassVar[timedelta] = timedelta(seconds=10)

    def __init__(self, message: LazyMessage | None = None) -> None:
        super().__init__(message or msg("The portal is busy. Nothing was changed. Try again shortly."))


class DatabaseUnreachableError(DatabaseBusyError):
    """The database cannot be reached. A commit that was in progress may or may not have succeeded."""

    code = "unreachable"

    def __init__(self) -> None:
        super().__init__(
            msg(
                "The database is not responding. Try again shortly. Before resubmitting a form, check "
                "whether it was processed."
            )
        )
