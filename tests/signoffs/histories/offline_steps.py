"""State machine rules for offline answers."""

from datetime import datetime, timedelta
from types import SimpleNamespace

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from portal import db
from portal.core.digest import digest_bytes
from portal.core.ids import new_id
from portal.members.seats.authority import EvidenceUpload
from portal.signoffs.offline import service as offline
from portal.signoffs.offline.queries import list_offline_answers
from portal.signoffs.offline.validation import Channel, OfflineAnswerSource
from tests.signoffs.histories.expected import CONFLICT, FORBIDDEN
from tests.signoffs.histories.setup_steps import BaseCampaignMachine
from tests.signoffs.histories.strategies import ANSWER, MEMBER_INDEX
from tests.signoffs.histories.vote import AnswerContent, DisplayedState
from tests.support.arguments import make_offline_entry

FILES = SimpleNamespace(put=digest_bytes)


class OfflineAnswerRules(BaseCampaignMachine):
    """Rules in which one staff user records an answer and another confirms it."""

    def errors_for_offline_answer(self, who: int, screen: DisplayedState, at: datetime) -> set[str]:
        """Return the errors for any answer, and one if the member has answered directly or later."""
        vote, errors = self.model.votes[screen.vote], self.model.errors_for_answer(who, screen)
        last = vote.actions.get(who, [None])[-1]
        if last is None:
            return errors
        is_own = last.voice is not None and not last.is_offline
        has_lapsed = self.has_link and vote.validity(who, last, self.model.now) == "stale"
        return errors | {CONFLICT} if (is_own and not has_lapsed) or at < last.at else errors

    @precondition(lambda self: self.screens)
    @rule(who=MEMBER_INDEX, person=st.integers(0, 1), content=ANSWER)
    def record_offline_answer(self, who: int, person: int, content: AnswerContent) -> None:
        """Record an offline answer, which does not count yet."""
        if who not in self.screens:
            return
        screen, shown = self.screens[who]
        vote = self.model.votes[screen.vote]
        at = self.model.now - timedelta(seconds=1)
        expected_errors = self.errors_for_offline_answer(who, screen, at)
        result = self.attempt(
            expected_errors or ({CONFLICT} if who in vote.offline_answers else set()),
            offline.record_offline_answer,
            self.staff_user(person),
            "signoffs:answer:heard",
            entry=make_offline_entry(
                round_id=self.round_ids[screen.vote],
                member_id=self.member(who),
                source=OfflineAnswerSource("Speaker of the company", "Head of Legal", Channel.telephone, at),
                displayed_digests=shown,
                uploads=[EvidenceUpload("note.txt", b"They rang at nine.")],
                with_list=True,
                key=new_id(),
                **self.contents(content),
            ),
            files=FILES,
        )
        if result:
            vote.offline_answers[who] = (person, content, screen, at)

    @precondition(lambda self: self.model.vote)
    @rule(who=MEMBER_INDEX, content=ANSWER)
    def record_and_confirm(self, who: int, content: AnswerContent) -> None:
        """Record and confirm an offline answer in one step."""
        self.load_page(who)
        self.record_offline_answer(who, 0, content)
        if self.model.votes[-1].offline_answers:
            self.confirm_offline_answer(who, 1)

    @precondition(lambda self: self.model.vote and self.model.vote.offline_answers)
    @rule(which=st.integers(0, 3), person=st.integers(0, 1))
    def confirm_offline_answer(self, which: int, person: int) -> None:
        """Confirm a pending offline answer, which makes it the member's answer."""
        vote, round_id = self.model.votes[-1], self.round_ids[-1]
        who = sorted(vote.offline_answers)[which % len(vote.offline_answers)]
        entered_by, answer, screen, at = vote.offline_answers[who]
        expected_errors = self.errors_for_offline_answer(who, screen, at)
        expected_errors |= {FORBIDDEN} if person == entered_by else set()
        pending = [
            entry
            for entry in db.read(list_offline_answers, self.staff, round_id=round_id)
            if (entry.member_id, entry.state) == (self.member(who), "waiting")
        ]
        receipt = self.attempt(
            expected_errors,
            offline.confirm_offline_answer,
            self.staff_user(person),
            "signoffs:act:recorded",
            heard_id=pending[0].id,
            expected_digest=pending[0].digest,
        )
        if receipt:
            del vote.offline_answers[who]
            self.model.sign(who, answer, screen, at)
            key = f"heard-{pending[0].id}"
            self.placed.setdefault(len(self.round_ids) - 1, []).append((who, key, receipt.digest))
            self.sent[key] = answer
            if answer.naming and not answer.listing:
                assert receipt.signoff.consents.listing is None, "a choice was invented"
                self.counts["no listing choice"] += 1

    @precondition(lambda self: self.model.vote and self.has_link)
    @rule(who=MEMBER_INDEX, corrections=st.booleans())
    def record_without_list(self, who: int, corrections: bool) -> None:
        """Record an approval that covers no works list, and says nothing about listing works."""
        self.works_list(who, "return", 0)
        self.record_and_confirm(who, AnswerContent("approve", "public", None, corrections))
