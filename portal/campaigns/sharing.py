"""Keep withheld names and titles out of the text that staff share with members.

The search belongs to `portal.letters`, which is in a higher layer. `portal.hooks` connects the two.
"""

from __future__ import annotations

from typing import Any, Protocol

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg


class _Search(Protocol):
    def __call__(
        self, session: Session, campaign_id: str, value: Any, reader_id: str | None, *, is_new: bool
    ) -> str | None: ...


_search: _Search | None = None


def configure_withheld_search(search: _Search | None) -> None:
    """Install `portal.letters.register.public_text.find_withheld` for this process."""
    global _search  # noqa: PLW0603 - set at startup, like the mailer
    _search = search


def require_shareable(
    session: Session, campaign_id: str, field: str, text: str, reader_id: str | None = None
) -> None:
    """Raise `ValidationError` if *text* has a term that is withheld from *reader_id*, or from any member.

    The error names the term, so call this only for text that staff wrote.
    """
    if _search and (term := _search(session, campaign_id, text, reader_id, is_new=True)):
        message = msg("%(name)s cannot be named to other companies. Remove the name.", name=term)
        raise ValidationError([FieldError(field, message)])


def drop_unshareable(session: Session, campaign_id: str, text: str, reader_id: str) -> str:
    """Return a stored *text* for sending again, or "" if `require_shareable` would now reject it."""
    return "" if _search and _search(session, campaign_id, text, reader_id, is_new=True) else text


def is_withheld(session: Session, act: Actor, campaign_id: str, value: Any) -> bool:
    """Return True if the stored text or JSON *value* must be hidden from the actor."""
    if act.is_staff or _search is None:
        return False
    return _search(session, campaign_id, value, act.member_id, is_new=False) is not None
