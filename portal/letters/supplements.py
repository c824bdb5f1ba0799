"""Use cases that add to an issued letter and leave it as it is (docs/after-the-letter.md).

Members join by a supplement letter with a vote of its own. A correction, a withdrawal and a name taken off
need nobody's vote: they are entries of the register.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.digest import digest_of
from portal.core.errors import Conflict, FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.drafting import follow_ups
from portal.drafting.service import Supplemented, revision_of
from portal.drafting.text import document
from portal.letters import service
from portal.letters.models import STANDING, Issue, Notice, NoticeKind
from portal.letters.record.redaction import mentioned
from portal.letters.register import queries
from portal.letters.register.addenda import Sequel
from portal.members import service as members
from portal.signoffs import tally

MAX_TEXT: Final = 2_000
"""Characters of an entry in one language."""


@dataclass(frozen=True)
class Outlook:
    """What could be added to a letter.

    ``unsigned``: the names of those who take part and have not signed. ``pending``: the id of the supplement
    letter that is under way. ``unentered``: how many withdrawals have no entry yet.
    """

    issue: service.IssueView
    sequel: Sequel
    unsigned: tuple[Mapping[str, str], ...]
    pending: str | None
    unentered: int


def outlook(session: Session, act: Actor, *, issue_id: str) -> Outlook:
    """For staff. Raises `NotFound` until the letter is sealed."""
    sequel = service.sequel(session, act, issue_id=issue_id, name="addressee")
    row = session.get_one(Issue, issue_id)
    names = tuple(one.names for one in members.roll_members(session, _unsigned(session, row)))
    view = service.view_of(session, row)
    return Outlook(view, sequel, names, _pending(session, row), len(unentered(session, view)))


# --- members that join ----------------------------------------------------------------------------


def begin(session: Session, act: Actor, *, issue_id: str) -> str:
    """The id of the supplement letter by which members join: the one under way, else a new one.

    One at a time, so that no company is on the roll of two. Raises `Conflict` where the letter does not
    stand, is a supplement itself, or nobody is left to join.
    """
    require_permission(act, Permission.letter_create)
    view = service.issue(session, act, issue_id)
    service.require_standing(view)
    if view.supplements:
        raise Conflict(msg("Members join the letter itself, %(reference)s.", reference=view.supplements))
    campaigns.lock_campaign(session, view.campaign_id)
    row = session.get_one(Issue, issue_id)
    if pending := _pending(session, row):
        return pending
    if not _unsigned(session, row):
        raise Conflict(msg("All who take part have signed. Ask further members to take part first."))
    of = Supplemented(row.reference, row.record["date"], row.round_id, sorted(_signed(session, row)))
    text = revision_of(session, tally.text_of(session, row.letter_id, row.record["revision"]["digest"]).id)
    return follow_ups.supplement(session, act, letter_id=row.letter_id, text=text.document, of=of).id


def _pending(session: Session, row: Issue) -> str | None:
    sealed = {one.letter_id for one in queries.supplements(session, row)}
    begun = follow_ups.supplements_of(session, row.campaign_id, row.reference)
    return next((letter_id for letter_id in begun if letter_id not in sealed), None)


def _signed(session: Session, row: Issue) -> set[str]:
    letters = [row, *(one for one in queries.supplements(session, row) if one.state in STANDING)]
    return {one["member"] for letter in letters for one in letter.record["signatories"]["named"]}


def _unsigned(session: Session, row: Issue) -> list[str]:
    signed = members.with_merged(session, _signed(session, row))
    asked = campaigns.participants(session, row.campaign_id)
    return [one.member_id for one in asked if one.state == "joined" and one.member_id not in signed]


# --- entries of the register ----------------------------------------------------------------------


def unentered(session: Session, issue: service.IssueView) -> list[str]:
    """The ids of the members that withdrew, and that no entry speaks of yet. Access is the caller's."""
    gone = [one.member_id for one in tally.withdrawn_since(session, issue.round_id)]
    entered = queries.notices(session, issue.id) if gone else ()
    told = {member for one in entered if one.kind is NoticeKind.withdrawal for member in one.members}
    return [member for member in gone if member not in told]


def enter(session: Session, act: Actor, *, issue_id: str, kind: str, text: Mapping[str, str]) -> None:
    """Enter a ``correction``, or the ``withdrawal`` of all who are `unentered`; *text* is by language.

    Raises `ValidationError` at ``text_<language>`` or ``kind``, `Conflict` where the letter does not stand or the
    entry is there already.
    """
    require_permission(act, Permission.letter_withdraw, about=step_up_binding(issue_id))
    row = db.lock(session, Issue, issue_id)
    view = service.view_of(session, row)
    service.require_standing(view)
    words = {language: " ".join(one.split()) for language, one in text.items() if one.strip()}
    _check_words(session, row, words)
    if kind == NoticeKind.withdrawal:
        if not (gone := unentered(session, view)):
            raise Conflict(msg("No withdrawal waits for its entry. Only a member itself withdraws."))
        _add(session, act, row, NoticeKind.withdrawal, words, gone)
    elif kind != NoticeKind.correction or not words:
        raise ValidationError(
            [FieldError("kind", msg("Say what is to be corrected, in one language at least."))]
        )
    elif any(one.text == words for one in queries.notices(session, issue_id)):
        raise Conflict(msg("The register has this entry already."))
    else:
        _add(session, act, row, NoticeKind.correction, words, ())


def _check_words(session: Session, row: Issue, words: Mapping[str, str]) -> None:
    """An entry is public: it names no company of the campaign that the public page does not."""
    sequel = queries.sequel_of(session, row, "public")
    shown = [vars(one) for part in (sequel, *sequel.joined.values()) for one in part.names if one.names]
    asked = members.roll_members(
        session, [one.member_id for one in campaigns.participants(session, row.campaign_id)]
    )
    everyone = [
        *row.record["signatories"]["named"],
        *({"member": one.member_id, "names": one.names} for one in asked),
    ]
    for language, text in words.items():
        wrong = document.check_text(text, MAX_TEXT)
        if wrong is None and (names := mentioned(text, shown, everyone)):
            wrong = msg("%(name)s may not be named in public. Take the name out.", name=names[0])
        if wrong is not None:
            raise ValidationError([FieldError(f"text_{language}", wrong)])


def is_named(session: Session, act: Actor, *, issue_id: str) -> bool:
    """Whether the public page of a sealed letter names the acting member. Raises `NotFound`."""
    if service.issue(session, act, issue_id).sealed_at is None:
        return False
    off = queries.unnamed(queries.notices(session, issue_id), "public")
    named = session.get_one(Issue, issue_id).record["signatories"]["named"]
    return act.member_id in {one["member"] for one in named if one["consent"] == "public"} - off.keys()


def withdraw_name(session: Session, act: Actor, *, issue_id: str) -> None:
    """The acting member has its name taken off the public page, which says that one was; its approval stays.

    Raises `Conflict` where the page does not name it.
    """
    require_permission(act, Permission.name_withdraw, about=step_up_binding(issue_id))
    row = db.lock(session, Issue, issue_id)
    if not is_named(session, act, issue_id=issue_id):
        raise Conflict(msg("The public page of this letter does not name your company."))
    _add(session, act, row, NoticeKind.unnaming, {}, [act.member_id or ""])


def _add(
    session: Session, act: Actor, row: Issue, kind: NoticeKind, text: Mapping[str, str], about: Sequence[str]
) -> None:
    """The next entry under a letter that is locked."""
    number = len(queries.notices(session, row.id)) + 1
    session.add(
        Notice(
            issue_id=row.id,
            number=number,
            kind=kind,
            text=dict(text),
            members=list(about),
            at=act.at,
            entered_by=act.person_id,
        )
    )
    payload = {"reference": row.reference, "number": number, "members": list(about), "text": digest_of(text)}
    log.append(session, act, f"letters:{kind.value}:entered", row.id, payload)
