"""Comments on passages of a letter: written, answered, shown or kept, resolved, withdrawn, followed."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_bytes
from portal.core.errors import FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.core.state_machine import transition
from portal.drafting import service
from portal.drafting.discussion.passages import Passages, passage
from portal.drafting.discussion.policy import (
    Author,
    Rules,
    authors,
    common,
    held_of,
    hold,
    lock,
    reads_all,
    rules,
    share,
    tell,
    visible,
    words,
)
from portal.drafting.models import THREAD, Comment, ThreadState
from portal.drafting.service import LetterView
from portal.drafting.text import markup
from portal.drafting.text.alignment import Place
from portal.drafting.visibility import Audience, Sharing

__all__ = [
    "Audience",
    "CommentView",
    "ThreadView",
    "answer",
    "answered",
    "comment",
    "moderate",
    "reopen",
    "resolve",
    "threads",
    "withdraw",
]


@dataclass(frozen=True)
class CommentView:
    """One comment as its reader may see it.

    ``is_held``: counsel has not cleared it, and only its author and staff see it; ``held_reason`` is why it
    was refused, if it was. A withdrawn comment's ``text`` is empty to everybody but its author and staff.
    """

    id: str
    answers: str | None
    author: Author
    written_at: datetime
    text: str
    audience: Audience
    sharing: Sharing
    sharing_reason: str
    is_held: bool
    held_reason: str
    withdrawn_at: datetime | None


@dataclass(frozen=True)
class ThreadView:
    """Comments that answer each other, at a passage.

    ``place`` is where the passage stands in the revision that is read, None once it is gone; ``passage`` is
    its source as it was when the thread began, on revision ``revision_number``, under ``heading``, and
    ``quote`` the words of it that are meant (empty: all). ``id`` is the first comment's that the reader may
    see.
    """

    id: str
    language: str
    place: Place | None
    heading: str
    passage: str
    quote: str
    revision_id: str
    revision_number: int
    is_resolved: bool
    comments: tuple[CommentView, ...]

    @property
    def is_open(self) -> bool:
        """Whether something is still to be done about it."""
        return not self.is_resolved and any(one.withdrawn_at is None for one in self.comments)

    @property
    def is_held(self) -> bool:
        """Whether counsel has not cleared something in it."""
        return any(one.is_held for one in self.comments)

    @property
    def is_waiting(self) -> bool:
        """Whether staff have to say if participants may read something in it."""
        return any(one.sharing is Sharing.waiting and one.withdrawn_at is None for one in self.comments)

    @property
    def to_answer(self) -> str:
        """The comment that an answer is given to: the last one that is no note within the secretariat."""
        spoken = [one for one in self.comments if not (one.author.is_staff and one.sharing is Sharing.staff)]
        return (spoken or self.comments)[-1].id

    @property
    def authors(self) -> tuple[Author, ...]:
        """Whose its comments are."""
        return tuple(one.author for one in self.comments)


# --- writing --------------------------------------------------------------------------------------


def comment(
    session: Session,
    act: Actor,
    *,
    revision_id: str,
    language: str,
    place: Place,
    quote: str,
    text: str,
    audience: Audience,
    answers: str | None = None,
) -> CommentView:
    """Say something about the passage at *place*, or about the words *quote* of it.

    An answer stands where the comment stands that it *answers*; place and quote are those of its thread.
    Raises `ValidationError`, and `NotFound` where there is no such passage or comment.
    """
    require_permission(act, Permission.comment_write)
    revision = service.revision(session, act, revision_id=revision_id)
    letter = service.letter_of(session, revision.letter_id)
    service.require_alive(letter)
    how = rules(session, act, campaign_id=letter.campaign_id)
    asked = _answered(session, act, letter, how, answers)
    if asked is not None:
        revision = service.revision_of(session, asked.revision_id)
        language, place, quote = asked.language, (asked.section_id, asked.block_id), asked.quote
    _check_quote(quote, passage(revision.document, language, place).source)
    row = Comment(
        id=new_id(),
        answers=answers,
        quote=quote,
        text=words(text, "text"),
        state=ThreadState.open,
        settled_by_name="",
        **common(act, revision=revision, language=language, place=place, audience=audience, how=how),
    )
    session.add(row)
    session.flush()
    payload = {"letter": letter.id, "text": digest_bytes(row.text.encode()), "audience": audience.value}
    log.append(session, act, "drafting:comment:written", row.id, payload)
    hold(session, act, row, letter=letter, text=row.text, language=act.language)
    held = held_of(session, [row.id])
    if asked is not None:
        _reopen(session, act, asked)
        if row.sharing is Sharing.shared and act.is_staff and not held:
            tell(session, act, asked, template="drafting/answered", about=row.id, letter=letter, context={})
    return _comment(act, row, authors(session, act, [row], how)[row.id], held)


def answer(session: Session, act: Actor, *, comment_id: str, text: str, audience: Audience) -> CommentView:
    """Answer a comment; read by nobody who may not read that comment."""
    require_permission(act, Permission.comment_write)
    asked = session.get(Comment, comment_id)
    if asked is None:
        raise NotFound
    return comment(
        session,
        act,
        revision_id=asked.revision_id,
        language=asked.language,
        quote=asked.quote,
        text=text,
        place=(asked.section_id, asked.block_id),
        audience=audience,
        answers=comment_id,
    )


def _answered(
    session: Session, act: Actor, letter: LetterView, how: Rules, answers: str | None
) -> Comment | None:
    """The comment that is answered, if the act may read it."""
    if answers is None:
        return None
    found = next((row for row in visible(session, act, Comment, letter, how)[0] if row.id == answers), None)
    if found is None:
        raise NotFound
    return found


def _check_quote(quote: str, source: str) -> None:
    """The words meant stand in the passage, as it is written or as it is read."""
    if quote not in source and not any(quote in one.text for one in markup.spans(source)):
        raise ValidationError([FieldError("quote", msg("These words do not stand in the passage."))])


def withdraw(session: Session, act: Actor, *, comment_id: str) -> None:
    """Take an own comment back; that there was one is still shown. Saying it again changes nothing."""
    require_permission(act, Permission.comment_write)
    row, _letter = lock(session, act, Comment, comment_id)
    if row.member_id != act.member_id:
        raise NotFound
    if row.withdrawn_at is None:
        row.withdrawn_at = act.at
        log.append(session, act, "drafting:comment:withdrawn", row.id, {})


# --- staff ----------------------------------------------------------------------------------------


def moderate(session: Session, act: Actor, *, comment_id: str, let: bool, reason: str = "") -> None:
    """Let the participants read what was written for them, or keep it to the secretariat with a *reason*.

    Raises `Conflict` for a comment that was written for the secretariat only.
    """
    require_permission(act, Permission.comment_moderate)
    row, letter = lock(session, act, Comment, comment_id)
    share(session, act, row, letter=letter, let=let, reason=reason)


def resolve(session: Session, act: Actor, *, comment_id: str) -> None:
    """Nothing is left to do about the thread of this comment."""
    _settle(session, act, comment_id, ThreadState.resolved)


def reopen(session: Session, act: Actor, *, comment_id: str) -> None:
    """Something is to be done about the thread again."""
    _settle(session, act, comment_id, ThreadState.open)


def _settle(session: Session, act: Actor, comment_id: str, state: ThreadState) -> None:
    """Staff settle every thread, a member those it began."""
    require_permission(act, Permission.comment_write)
    row, _letter = lock(session, act, Comment, comment_id)
    row = _first(session, row)
    if not act.is_staff and row.member_id != act.member_id:
        raise NotFound
    _move(session, act, row, state)


def _reopen(session: Session, act: Actor, asked: Comment) -> None:
    """An answer that a member gives to a resolved thread opens it again: or nobody would see it."""
    first = _first(session, asked)
    if first.state is ThreadState.resolved and not act.is_staff:
        _move(session, act, first, ThreadState.open)


def _move(session: Session, act: Actor, row: Comment, state: ThreadState) -> None:
    row.state = transition(THREAD, row.state, state, msg("The comment"))
    row.settled_at, row.settled_by_name = act.at, act.person_name
    verb = "resolved" if state is ThreadState.resolved else "reopened"
    log.append(session, act, f"drafting:comment:{verb}", row.id, {})


def _first(session: Session, row: Comment) -> Comment:
    """The comment that begins the thread."""
    while row.answers is not None:
        row = session.get_one(Comment, row.answers)
    return row


# --- reading --------------------------------------------------------------------------------------


def threads(session: Session, act: Actor, *, revision_id: str) -> tuple[ThreadView, ...]:
    """The threads begun on this revision or an earlier one, as far as the act may read them, oldest first."""
    require_permission(act, Permission.comment_read)
    revision = service.revision(session, act, revision_id=revision_id)
    letter = service.letter_of(session, revision.letter_id)
    how = rules(session, act, campaign_id=letter.campaign_id)
    rows, held = visible(session, act, Comment, letter, how)
    known = authors(session, act, rows, how)
    passages = Passages(session, letter, revision)
    together: dict[str, list[Comment]] = defaultdict(list)
    for row in rows:
        together[_first(session, row).id].append(row)
    return tuple(
        _thread(
            session,
            passages,
            some[0],
            tuple(_comment(act, row, known[row.id], held) for row in some),
        )
        for some in together.values()
        if passages.has(some[0])
    )


def answered(session: Session, act: Actor, *, letter_id: str) -> int:
    """How many open threads of the acting member end with an answer of staff."""
    require_permission(act, Permission.comment_read)
    letter = service.letter(session, act, letter_id=letter_id)
    if not _has_open(session, letter_id, act.member_id):
        return 0
    how = rules(session, act, campaign_id=letter.campaign_id)
    last: dict[str, Comment] = {}
    for row in visible(session, act, Comment, letter, how)[0]:
        last[_first(session, row).id] = row
    firsts = {key: session.get_one(Comment, key) for key in last}
    return sum(
        last[key].member_id is None and first.member_id == act.member_id and first.state is ThreadState.open
        for key, first in firsts.items()
    )


@db.prepared
def _has_open(letter_id: str, member_id: str | None) -> sa.Executable:
    own = Comment.letter_id == letter_id, Comment.member_id.is_not_distinct_from(member_id)
    return sa.select(Comment.id).where(*own, Comment.state == ThreadState.open).limit(1)


def _thread(
    session: Session, passages: Passages, row: Comment, comments: tuple[CommentView, ...]
) -> ThreadView:
    was = passages.then(row)
    return ThreadView(
        id=row.id,
        language=row.language,
        place=passages.now(row),
        heading=was.heading,
        passage=was.source,
        quote=row.quote,
        revision_id=row.revision_id,
        revision_number=passages.numbers[row.revision_id],
        is_resolved=_first(session, row).state is ThreadState.resolved,
        comments=comments,
    )


def _comment(act: Actor, row: Comment, author: Author, held: Mapping[str, str]) -> CommentView:
    is_told = reads_all(act) or author.is_mine
    return CommentView(
        id=row.id,
        answers=row.answers,
        author=author,
        written_at=row.written_at,
        text=row.text if row.withdrawn_at is None or is_told else "",
        audience=row.audience,
        sharing=row.sharing,
        sharing_reason=row.sharing_reason if is_told else "",
        is_held=row.id in held,
        held_reason=held.get(row.id, ""),
        withdrawn_at=row.withdrawn_at,
    )
