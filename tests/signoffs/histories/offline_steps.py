"""What a company said by telephone: one of the staff enters it, another confirms it."""

from __future__ import annotations

from datetime import datetime, timedelta
from types import SimpleNamespace

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from portal import db
from portal.core.digest import digest_bytes
from portal.core.ids import new_id
from portal.members import service as members
from portal.signoffs.offline import service as offline
from portal.signoffs.offline.validation import Channel, Heard
from tests.signoffs.histories.expected import LATE, NOT_ALLOWED
from tests.signoffs.histories.setup_steps import Beginning
from tests.signoffs.histories.strategies import SAID, WHO
from tests.signoffs.histories.vote import Said, Vote

FILES = SimpleNamespace(put=digest_bytes)


class Recording(Beginning):
    """The rules for it."""

    def against_hearing(self, vote: Vote, who: int, at: datetime) -> set[str]:
        """What the company has answered itself is never replaced by what staff heard, nor a later word."""
        last = vote.acts.get(who, [None])[-1]
        if last is None:
            return set()
        return {LATE} if (last.voice is not None and not last.heard) or at < last.at else set()

    @precondition(lambda self: self.screens)
    @rule(who=WHO, person=st.integers(0, 1), said=SAID)
    def enter_what_was_said(self, who: int, person: int, said: Said) -> None:
        """It counts for nothing yet."""
        if who not in self.screens:
            return
        screen, shown = self.screens[who]
        vote = self.book.votes[screen.vote]
        at = self.book.now - timedelta(seconds=1)
        against = self.book.against_answer(who, screen) | self.against_hearing(vote, who, at)
        made = self.try_to(
            against or ({LATE} if who in vote.heard else set()), offline.enter, self.secretary(person),
            "signoffs:answer:heard", round_id=self.round_ids[screen.vote], member_id=self.member(who),
            heard=Heard("Speaker of the company", "Head of Legal", Channel.telephone, at), shown=shown,
            uploads=[members.Upload("note.txt", b"They rang at nine.")], files=FILES, key=new_id(),
            **self.contents(said),
        )  # fmt: skip
        if made:
            vote.heard[who] = (person, said, screen, at)

    @precondition(lambda self: self.book.vote)
    @rule(who=WHO, said=SAID)
    def hear(self, who: int, said: Said) -> None:
        """A company rings today; tomorrow somebody looks at the note."""
        self.look(who)
        self.enter_what_was_said(who, 0, said)
        if self.book.votes[-1].heard:
            self.confirm_what_was_said(who, 1)

    @precondition(lambda self: self.book.vote and self.book.vote.heard)
    @rule(which=st.integers(0, 3), person=st.integers(0, 1))
    def confirm_what_was_said(self, which: int, person: int) -> None:
        """Somebody else of the staff has looked at the note: now it is the company's answer."""
        vote, round_id = self.book.votes[-1], self.round_ids[-1]
        who = sorted(vote.heard)[which % len(vote.heard)]
        entered_by, said, screen, at = vote.heard[who]
        against = self.book.against_answer(who, screen) | self.against_hearing(vote, who, at)
        against |= {NOT_ALLOWED} if person == entered_by else set()
        found = [
            one
            for one in db.read(offline.of_round, self.staff, round_id=round_id)
            if (one.member_id, one.state) == (self.member(who), "waiting")
        ]
        receipt = self.try_to(
            against, offline.confirm, self.secretary(person), "signoffs:act:recorded", heard_id=found[0].id,
            shown=found[0].digest,
        )  # fmt: skip
        if receipt:
            del vote.heard[who]
            self.book.sign(who, said, screen, at)
            key = f"heard-{found[0].id}"
            self.placed.setdefault(len(self.round_ids) - 1, []).append((who, key, receipt.digest))
            self.sent[key] = said
