"""What an answer must be: of a member on the roll, in an open round, about what was shown, and whole."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from typing import Any, Final

from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.errors import Conflict, FieldError, Forbidden, NotFound, StaleDataError, ValidationError
from portal.core.i18n.messages import msg
from portal.drafting import service as drafting
from portal.drafting.text.document import check_text
from portal.signoffs.consents import Consents, parse_consents
from portal.signoffs.dto import RoundView
from portal.signoffs.models import Decision, RollEntry, Round, RoundState
from portal.signoffs.receipts.document import DisplayedDigests
from portal.works import service as works

MAX_REASON: Final = 2_000
"""Characters of a reason, a reservation or its answer."""


MOVED: Final = {
    "revision": msg("The text is not the one that was on your screen. Read it again before you decide."),
    "submission": msg("Your works list changed after you opened this page. Read it again before you decide."),
    "consents": msg("The words of the consents are not those on your screen. Read them again."),
    "frame": msg(
        "Addressee, order of names or exhibits are not those that were on your screen. "
        "Read them again before you decide."
    ),
}
"""What is said where something shown (a field of `DisplayedDigests`) is not what is there now."""


class Withdrawing(StrEnum):
    """What withdrawing does at a time. Its page tells this, and its form says which it told."""

    undoes = "undoes"
    """The vote runs: the company stands as if it had not answered, and can answer again."""
    final = "final"
    """The vote is closed: the company cannot come back to the letter."""
    idle = "idle"
    """No letter comes of the vote."""
    registered = "registered"
    """The letter has its number and stays as it is; the register says from then on who withdrew."""


WITHDRAWING_MOVED: Final = msg(
    "The vote or the letter has moved on since you opened this page, and withdrawing means something else "
    "now. Read the page again before you withdraw."
)


@dataclass(frozen=True)
class Submission:
    """The works submission that an answer is about; ``id`` None: there is none."""

    id: str | None
    digest: str | None
    works: int

    def as_json(self) -> dict[str, Any] | None:
        """As the act names it; None where no list was submitted."""
        return None if self.id is None else {"id": self.id, "digest": self.digest, "works": self.works}


def roll_line_of(session: Session, act: Actor, row: Round) -> RollEntry:
    """The acting member's line of the roll, locked: a member does one thing at a time.

    Raises `NotFound`, `Forbidden` for the association.
    """
    if act.member_id is None:
        raise Forbidden(msg("Sign-offs are the members’; the association cannot place one."))
    line = db.hold(session, RollEntry, row.id, act.member_id)
    if line is None:
        raise NotFound(msg("Your company is not on the roll of this vote."))
    return line


def decision_of(value: Decision | str) -> Decision:
    """A decision as sent. Raises `ValidationError` for what is none, or is not placed here."""
    if value in set(Decision) - {Decision.withdraw}:
        return Decision(value)
    raise ValidationError([FieldError("decision", msg("Choose what your company decides."))])


def require_open(view: RoundView, act: Actor) -> None:
    """Stop where the round takes no answers (any more)."""
    if view.superseded and view.state is RoundState.open:
        raise StaleDataError(msg("A newer revision was published; this vote is over. Read the new text."))
    if not view.takes_acts(act.at):
        raise Conflict(msg("This vote takes no answers any more."))


def submission_now(session: Session, campaign_id: str, member_id: str) -> Submission:
    """The works submission that an answer of now is about; an empty one where there is none."""
    found = works.latest_submission(session, campaign_id, member_id)
    if found is None or found.state == "returned":
        return Submission(None, None, 0)
    return Submission(found.id, found.digest, found.count)


def require_current(view: RoundView, submission: Submission, shown: DisplayedDigests) -> None:
    """What you saw is what you sign (DESIGN §3.2)."""
    now = shown_now(view, submission.digest).as_json()
    for name, digest in shown.as_json().items():
        if digest != now[name]:
            raise StaleDataError(MOVED[name])


def withdrawing_now(view: RoundView, at: datetime) -> Withdrawing:
    """What withdrawing from the vote does at this time."""
    if view.frozen_at is not None:
        return Withdrawing.registered
    if view.takes_acts(at):
        return Withdrawing.undoes
    return Withdrawing.final if view.leads_to_letter else Withdrawing.idle


def shown_now(view: RoundView, submission: str | None) -> DisplayedDigests:
    """What a sign-off page that is opened now shows; *submission* is the works submission's digest."""
    return DisplayedDigests(view.revision_digest, submission, view.consent_digest, view.frame_digest)


def contents_of(
    session: Session,
    view: RoundView,
    decision: Decision,
    consents: Mapping[str, Any] | None,
    reason: str,
    reservation: Mapping[str, str] | None,
) -> tuple[Consents | None, dict[str, str] | None]:
    """The consents and the reservation that belong to the decision; nothing of the form is kept beside it."""
    if decision is Decision.decline:
        wrong = check_text(" ".join(reason.split()), MAX_REASON)
        if wrong is not None:
            raise ValidationError(
                [FieldError("reason", wrong)], msg("Say in a few words why your company declines.")
            )
    if decision in {Decision.abstain, Decision.decline}:
        return None, None
    given = parse_consents(consents or {})
    if decision is Decision.approve:
        return given, None
    section = (reservation or {}).get("section_id", "")
    text = " ".join((reservation or {}).get("text", "").split())
    document = drafting.revision_of(session, view.revision_id).document
    known = {one.id for one in document.sections[document.languages[0]]}
    problems = []
    if section not in known:
        problems.append(
            FieldError("section_id", msg("Choose the part of the letter the reservation is about."))
        )
    if (wrong := check_text(text, MAX_REASON)) is not None:
        problems.append(FieldError("reservation", wrong))
    if problems:
        raise ValidationError(problems)
    return given, {"section_id": section, "text": text}
