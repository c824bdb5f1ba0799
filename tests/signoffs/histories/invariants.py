"""What is looked at after each step: the invariants of DESIGN §3, as the book has them and as the portal shows them."""

from __future__ import annotations

import json
from datetime import timedelta
from typing import Any

import pytest
from hypothesis.stateful import invariant
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.errors import NotFound
from portal.letters import service as letters
from portal.signoffs import service as signoffs
from portal.signoffs.receipts.document import DisplayedDigests, verify_receipt
from portal.works import service as works
from tests.signoffs.histories.base import COMPANIES, Ground, World
from tests.signoffs.histories.expected import Book
from tests.signoffs.histories.vote import APPROVALS, Said

NAMED = {"public": {"public"}, "addressee": {"public", "addressee"}}
"""Whom each edition may name, by what they allowed."""


class Looking:
    """The eyes of `machine.Histories`."""

    ground: Ground
    world: World
    book: Book
    round_ids: list[str]
    placed: dict[int, list[tuple[int, str, str]]]
    issues: dict[str, str]
    campaign_id: str
    staff: Any
    of: Any
    steps = waits = 0
    looked: object = None
    """What was there when the last look was taken."""

    def ledger(self) -> tuple[int, int]:
        """How long the log is, and how many messages there are: whatever is done adds to one of them."""
        query = "SELECT (SELECT max(size) FROM log_head), (SELECT count(*) FROM message)"
        log, messages = self.ground.write.exec_driver_sql(query).one()
        return log, messages

    def logged_since(self, before: tuple[int, int]) -> list[str]:
        """The kinds of the log's new entries."""
        query = f"SELECT kind FROM log_entry WHERE position >= {before[0]} ORDER BY position"
        return list(self.ground.write.exec_driver_sql(query).scalars())

    def member(self, who: int) -> str:
        return self.book.companies[who].member_id

    def shown(self, session: Session, _act: Actor, who: int) -> DisplayedDigests:
        """The digests of what the company's page shows now."""
        view = signoffs.round_by_id(session, self.round_ids[-1])
        submission = works.latest_submission(session, self.campaign_id, self.member(who))
        counts = submission is not None and submission.state != "returned"
        digest = submission.digest if submission is not None and counts else None
        return DisplayedDigests(view.revision_digest, digest, view.consent_digest, view.frame_digest)

    def contents(self, said: Said) -> dict[str, Any]:
        """What the form sends."""
        if said.decision not in APPROVALS:
            return {"decision": said.decision, "reason": said.words or ""}
        consents = {
            "text": True, "mandate": True, "naming": said.naming, "listing": said.listing,
            "corrections": said.corrections,
        }  # fmt: skip
        objection = {"section_id": self.world.section, "text": said.words} if said.words else None
        return {"decision": said.decision, "consents": consents, "reservation": objection}

    def objections(self) -> list[tuple[int, int]]:
        """Of the last vote: which company's which act has a reservation."""
        return [
            (who, place)
            for who, acts in (self.book.votes[-1].acts if self.book.votes else {}).items()
            for place, one in enumerate(acts)
            if one.reservation
        ]

    # --- after single acts ----------------------------------------------------------------------

    def check_receipt(
        self, receipt: signoffs.ReceiptView, act: Actor, said: Said, shown: DisplayedDigests
    ) -> None:
        """What was seen is what was signed; and the evidence says who did it, for whom, and how he proved it."""
        told = receipt.document["act"]
        assert verify_receipt(receipt.document)
        assert (told["shown"], told["decision"]) == (shown.as_json(), said.decision)
        assert told["member"]["id"] == act.member_id
        assert told["evidence"]["person"]["id"] == act.person_id
        assert told["evidence"]["proof"]["at"] == told["evidence"]["signed_at"]
        assert self.book.two_people <= (told["prepared"] is not None)

    def check_record(self, issue: letters.IssueView) -> None:
        """Names are computed: those who approved, in the letter's order, as each allowed."""
        vote = self.book.carried()
        assert vote is not None
        record = db.read(letters.full_record_of, self.staff, issue.id)
        named = [(one["member"], one["consent"]) for one in record["signatories"]["named"]]
        assert named == [
            (self.member(who), said.naming) for who, said in vote.signatories(self.book.now).items()
        ]
        assert record["quorum"]["tally"] == vote.tally(self.book.now)
        assert len(record["countersignatures"]) == len(vote.signatures) >= vote.officers

    def check_editions(self, issue_id: str) -> None:
        """Each edition names whom it may, and of the others there is no trace in it."""
        vote = self.book.carried()
        assert vote is not None
        standing = vote.signatories(self.book.now)
        for edition, allowed in NAMED.items():
            _, projection = db.read(letters.edition, self.staff, issue_id=issue_id, name=edition)
            assert projection["signatories"]["total"] == len(standing)
            text = json.dumps(projection)
            for who in range(COMPANIES):
                shown = who in standing and standing[who].naming in allowed
                assert (f"Company {who}, Inc." in text) == shown, (edition, who)

    # --- after every step -----------------------------------------------------------------------

    @invariant()
    def everything_is_as_it_must_be(self) -> None:
        self.steps += 1
        now = (self.ledger(), self.waits, len(self.round_ids))
        if now != self.looked:  # a refused act has left nothing behind, as `try_to` has seen
            self.looked = now
            db.read(self.compare, self.staff)
        self.book.now += timedelta(minutes=1)

    def compare(self, session: Session, act: Actor) -> None:
        """The vote, and the one before it when it begins; the letters; what the companies see, each in turn."""
        for number in range(len(self.round_ids))[-1 if self.placed.get(len(self.round_ids) - 1) else -2 :]:
            self.compare_vote(session, act, number)
        issued = letters.issues_of_campaign(session, self.campaign_id)
        assert {one.letter_id: one.id for one in issued} == self.issues, "not exactly one letter"
        assert len({one.reference for one in issued}) == len(issued)
        if issued and self.book.letter.issue:
            assert issued[-1].state == self.book.letter.issue
        if self.round_ids:
            self.compare_sight(session, self.steps % COMPANIES)

    def compare_vote(self, session: Session, act: Actor, number: int) -> None:
        vote, round_id = self.book.votes[number], self.round_ids[number]
        view = signoffs.round_by_id(session, round_id)
        part = view.countersigning
        assert (view.state, view.frozen_at is not None, part and part.state) == (
            vote.state, vote.frozen, vote.countersigning,
        )  # fmt: skip
        assert view.superseded == self.book.passed_over(vote)
        gone = {one.member_id for one in signoffs.withdrawn_since(session, round_id)}
        assert gone == {self.member(who) for who in vote.left}
        # One company, one voice, and none for another text.
        stands = signoffs.current_signoffs(session, round_id, act.at)
        expected = {self.member(who): one.voice for who, one in vote.standing(self.book.now).items()}
        assert {member: one.voice for member, one in stands.items()} == expected
        for one in stands.values():
            corrected = one.consents is None or one.consents.corrections
            assert one.text == view.revision_digest or (view.amendments and corrected)
        verdict = signoffs.verdict(session, round_id, act.at)
        assert (verdict.reached, verdict.tally.as_json()) == (
            vote.reached(self.book.now),
            vote.tally(self.book.now),
        )
        # Nothing acknowledged is lost, and nothing else is there.
        acts = sorted(
            (one.member_id, one.sequence, one.digest) for one in signoffs.history(session, round_id)
        )
        given = [(self.member(who), digest) for who, _, digest in self.placed.get(number, [])]
        assert [(member, digest) for member, _, digest in acts] == sorted(given, key=lambda one: one[0])

    def compare_sight(self, session: Session, who: int) -> None:
        """A company sees the vote it is in, its own acts, and of the others what the vote shows."""
        vote, round_id, me = self.book.votes[-1], self.round_ids[-1], self.of(who)
        others = [self.member(one) for one in range(COMPANIES) if one != who]
        for one, _, _ in self.placed.get(len(self.round_ids) - 1, [])[-1:]:
            theirs = signoffs.history(session, round_id, self.member(one))[-1].id
            if one != who:
                with pytest.raises(NotFound):
                    signoffs.receipt(session, me, signoff_id=theirs)
        if who not in vote.roll:
            with pytest.raises(NotFound):
                signoffs.ballot(session, me, round_id=round_id)
            return
        ballot = signoffs.ballot(session, me, round_id=round_id)
        assert len(ballot.acts) == len(vote.acts.get(who, [])) + (who in vote.left)
        assert (ballot.tally is None) == (vote.shows == "nothing")
        said = [one.said for one in vote.standing(self.book.now).values()]
        public = sum(one.decision in APPROVALS and one.naming == "public" for one in said)
        assert len(ballot.names) == (public if vote.shows == "names" else 0)
        assert not any(other in repr(ballot) for other in others)
