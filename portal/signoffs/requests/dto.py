"""Immutable views of signature requests."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime

from portal.core.assurance import Assurance
from portal.signoffs.dto import RoundView


@dataclass(frozen=True)
class SignatureRequestView:
    """A request as shown to staff and to the member. It never holds a token or a code."""

    id: str
    round_id: str
    member_id: str
    name: str
    email: str
    language: str
    message: str
    title: str
    sent_at: datetime
    sent_by_name: str
    for_works: bool


@dataclass(frozen=True)
class LinkView:
    """What the holder of a link may see without a code.

    ``needs_sign_in`` means that a code is not accepted. ``awaits_enrolment`` means that the same token also
    opens an invitation, which must be accepted first.
    """

    id: str
    round: RoundView
    member_id: str
    member_names: Mapping[str, str]
    name: str
    masked_email: str
    language: str
    message: str
    title: str
    sent_by_name: str
    for_works: bool
    assurance: Assurance
    needs_sign_in: bool
    awaits_enrolment: bool

    @property
    def round_id(self) -> str:
        """The id of the round."""
        return self.round.id
