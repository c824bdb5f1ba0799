"""Proposals as they are read: what each would change, where that stands now, what became of it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import cached_property
from typing import Any

from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.permissions import Permission
from portal.drafting import service
from portal.drafting.discussion.comments import ThreadView, threads
from portal.drafting.discussion.passages import Passages
from portal.drafting.discussion.policy import Author, authors, held_of, reads_all, rules, visible
from portal.drafting.models import Proposal, ProposalState
from portal.drafting.service import LetterView, RevisionView
from portal.drafting.text import redline
from portal.drafting.text.alignment import Place
from portal.drafting.text.edits import Change, ChangeKind, source_at
from portal.drafting.text.plain_text import ParsedText
from portal.drafting.visibility import Audience, Sharing


@dataclass(frozen=True)
class ProposalView:
    """A proposal as its reader may see it.

    ``change`` speaks of revision ``revision_number``; ``place`` is where that passage stands in the
    revision that is read, None once it is gone. ``pieces`` lead from the ``passage`` to the wording
    proposed, ``after``; of a move they are the passage, and ``behind`` is what it would stand behind.
    ``answer`` is staff's reason and ``taken`` the passage as staff then left it; both are empty to whom
    they do not concern.
    """

    id: str
    author: Author
    written_at: datetime
    language: str
    change: Change
    place: Place | None
    heading: str
    passage: str
    after: str
    behind: str
    revision_id: str
    revision_number: int
    reason: str
    source: str
    audience: Audience
    sharing: Sharing
    sharing_reason: str
    is_held: bool
    held_reason: str
    state: ProposalState
    decided_at: datetime | None
    answer: str
    taken: str

    @cached_property
    def pieces(self) -> tuple[redline.Piece, ...]:
        """Compared when shown: a Word file may bring thousands, and most pages only count them."""
        return redline.diff("" if self.change.kind is ChangeKind.insert else self.passage, self.after)

    @property
    def is_open(self) -> bool:
        """Whether staff have to decide on it."""
        return self.state is ProposalState.open

    @property
    def is_waiting(self) -> bool:
        """Whether staff have to say if participants may read it."""
        return self.is_open and self.sharing is Sharing.waiting

    @property
    def authors(self) -> tuple[Author, ...]:
        """Whose it is."""
        return (self.author,)


def proposals(session: Session, act: Actor, *, revision_id: str) -> tuple[ProposalView, ...]:
    """What was proposed for this revision or an earlier one, as far as the act may read it, oldest first."""
    require_permission(act, Permission.comment_read)
    revision = service.revision(session, act, revision_id=revision_id)
    letter = service.letter_of(session, revision.letter_id)
    how = rules(session, act, campaign_id=letter.campaign_id)
    rows, _held = visible(session, act, Proposal, letter, how)
    return views(session, act, letter, revision, rows)


def said_at(session: Session, act: Actor, *, revision_id: str) -> Counter[Place]:
    """How many open threads and proposals the act may read at each passage of a revision."""
    said: tuple[ThreadView | ProposalView, ...] = (
        *threads(session, act, revision_id=revision_id),
        *proposals(session, act, revision_id=revision_id),
    )
    return Counter(one.place for one in said if one.is_open and one.place is not None)


def views(
    session: Session, act: Actor, letter: LetterView, revision: RevisionView, rows: Sequence[Proposal]
) -> tuple[ProposalView, ...]:
    """*rows*, which the act may read, as it may see them beside *revision*."""
    how = rules(session, act, campaign_id=letter.campaign_id)
    known, held = authors(session, act, rows, how), held_of(session, [row.id for row in rows])
    passages = Passages(session, letter, revision)
    return tuple(_view(act, row, passages, known[row.id], held) for row in rows if passages.has(row))


def _view(
    act: Actor, row: Proposal, passages: Passages, author: Author, held: Mapping[str, str]
) -> ProposalView:
    change, was = change_of(row.change), passages.then(row)
    text = passages.text(row)
    after = after_change(text, change)
    is_told = reads_all(act) or author.is_mine
    return ProposalView(
        id=row.id,
        author=author,
        written_at=row.written_at,
        language=row.language,
        change=change,
        place=passages.now(row),
        heading=was.heading,
        passage=was.source,
        after=after,
        behind="" if change.behind is None else source_at(text, change.behind) or "",
        revision_id=row.revision_id,
        revision_number=passages.numbers[row.revision_id],
        reason=row.reason,
        source=row.source if is_told else "",
        audience=row.audience,
        sharing=row.sharing,
        sharing_reason=row.sharing_reason if is_told else "",
        is_held=row.id in held,
        held_reason=held.get(row.id, ""),
        state=row.state,
        decided_at=row.decided_at,
        answer=row.answer if is_told else "",
        # What the working copy says is staff's until it is published.
        taken=row.taken or "" if reads_all(act) else "",
    )


def after_change(text: ParsedText, change: Change) -> str:
    """The passage's source once *change* is made: of an insertion the new one, empty if it is removed."""
    before = source_at(text, change.place) or ""
    if change.kind is ChangeKind.reword:
        return before[: change.start] + change.text + before[change.end :]
    return {ChangeKind.insert: change.text, ChangeKind.remove: "", ChangeKind.move: before}[change.kind]


def json_of(change: Change) -> dict[str, Any]:
    """The change as it is kept."""
    return {
        "kind": change.kind.value,
        "place": list(change.place),
        "start": change.start,
        "end": change.end,
        "text": change.text,
        "demand": change.demand,
        "behind": None if change.behind is None else list(change.behind),
    }


def change_of(kept: Mapping[str, Any]) -> Change:
    """The change of `json_of`."""
    (section_id, block_id), behind = kept["place"], kept["behind"]
    return Change(
        ChangeKind(kept["kind"]),
        (section_id, block_id),
        kept["start"],
        kept["end"],
        kept["text"],
        kept["demand"],
        None if behind is None else (behind[0], behind[1]),
    )
