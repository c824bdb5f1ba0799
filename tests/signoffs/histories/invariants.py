"""Check the invariants after each step by comparing the portal with the reference model."""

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
from portal.letters.dto import IssueView
from portal.signoffs import service as signoffs
from portal.signoffs.dto import ReceiptView, RoundView
from portal.signoffs.receipts.document import DisplayedDigests, verify_receipt
from portal.signoffs.tally import current_signoffs, get_verdict, list_late_withdrawals, list_signoff_history
from portal.works.submissions.latest import get_latest_submission
from tests.signoffs.histories.base import COMPANIES, HistoryWorld, RolledBackMachine
from tests.signoffs.histories.expected import CampaignModel
from tests.signoffs.histories.vote import APPROVALS, AnswerContent, RoundModel

NAMING_BY_EDITION = {"public": {"public"}, "addressee": {"public", "addressee"}}
"""The naming consents that allow a member to be named in each edition."""


class InvariantChecks(RolledBackMachine):
    """Invariant checks and inspection helpers for `CampaignStateMachine`."""

    world: HistoryWorld
    model: CampaignModel
    round_ids: list[str]
    placed: dict[int, list[tuple[int, str, str]]]
    issues: dict[str, str]
    supporter_ids: set[str]
    campaign_id: str
    of: Any
    steps = waits = 0
    last_fingerprint: object = None
    """The state fingerprint at the last comparison."""

    def count_log_and_messages(self) -> tuple[int, int]:
        """Return the audit log's size and the number of messages. Every action increases one of them."""
        query = "SELECT (SELECT max(size) FROM log_head), (SELECT count(*) FROM message)"
        log, messages = self.connection.exec_driver_sql(query).one()
        return log, messages

    def logged_since(self, before: tuple[int, int]) -> list[str]:
        """Return the kinds of the log entries added since *before*."""
        query = f"SELECT kind FROM log_entry WHERE position >= {before[0]} ORDER BY position"
        return list(self.connection.exec_driver_sql(query).scalars())

    def member(self, who: int) -> str:
        """Return the id of the member with index *who*."""
        return self.model.companies[who].member_id

    def shown(self, session: Session, _actor: Actor, who: int) -> DisplayedDigests:
        """Return the digests that the member's sign-off page would display now."""
        view = signoffs.get_round_unchecked(session, self.round_ids[-1])
        submission = get_latest_submission(session, self.campaign_id, self.member(who))
        is_current = submission is not None and submission.state != "returned"
        digest = submission.digest if submission is not None and is_current else None
        return DisplayedDigests(view.revision_digest, digest, view.consent_digest, view.frame_digest)

    def contents(self, content: AnswerContent) -> dict[str, Any]:
        """Return the arguments that the sign-off form would submit."""
        if content.decision not in APPROVALS:
            return {"decision": content.decision, "reason": content.words or ""}
        consents = {
            "text": True,
            "mandate": True,
            "naming": content.naming,
            "listing": content.listing,
            "corrections": content.corrections,
        }
        objection = {"section_id": self.world.section, "text": content.words} if content.words else None
        return {"decision": content.decision, "consents": consents, "reservation": objection}

    def list_reservations(self) -> list[tuple[int, int]]:
        """Return (member, sign-off index) for each reservation in the latest round."""
        return [
            (who, place)
            for who, actions in (self.model.votes[-1].actions if self.model.votes else {}).items()
            for place, signoff in enumerate(actions)
            if signoff.reservation
        ]

    # --- Checks after specific actions ---

    def check_receipt(
        self, receipt: ReceiptView, actor: Actor, content: AnswerContent, shown: DisplayedDigests
    ) -> None:
        """Check that the receipt records the displayed digests, the signer and their authentication."""
        signoff = receipt.document["act"]
        assert verify_receipt(receipt.document)
        assert (signoff["shown"], signoff["decision"]) == (shown.as_json(), content.decision)
        assert signoff["member"]["id"] == actor.member_id
        assert signoff["evidence"]["person"]["id"] == actor.person_id
        assert signoff["evidence"]["proof"]["at"] == signoff["evidence"]["signed_at"]
        assert self.model.two_people <= (signoff["prepared"] is not None)

    def check_record(self, issue: IssueView) -> None:
        """Check that the record lists the approving members in order, with their naming consents."""
        vote = self.model.carried()
        assert vote is not None
        record = db.read(letters.get_full_record, self.staff, issue.id)
        named = [(signatory["member"], signatory["consent"]) for signatory in record["signatories"]["named"]]
        assert named == [
            (self.member(who), answer.naming) for who, answer in vote.signatories(self.model.now).items()
        ]
        assert record["quorum"]["tally"] == vote.tally(self.model.now)
        assert len(record["countersignatures"]) == len(vote.signatures) >= vote.officers

    def check_editions(self, issue_id: str) -> None:
        """Check that each edition names exactly the members that consented to it."""
        vote = self.model.carried()
        assert vote is not None
        counted_answers = vote.signatories(self.model.now)
        for edition, allowed in NAMING_BY_EDITION.items():
            _, projection = db.read(letters.get_edition, self.staff, issue_id=issue_id, name=edition)
            assert projection["signatories"]["total"] == len(counted_answers)
            text = json.dumps(projection)
            for who in range(COMPANIES):
                is_named = who in counted_answers and counted_answers[who].naming in allowed
                assert (f"Company {who}, Inc." in text) == is_named, (edition, who)

    # --- Checks after every step ---

    @invariant()
    def portal_matches_model(self) -> None:
        self.steps += 1
        state = (self.count_log_and_messages(), self.waits, len(self.round_ids))
        if state != self.last_fingerprint:  # `attempt` has checked that rejected actions change nothing.
            self.last_fingerprint = state
            db.read(self.compare, self.staff)
        self.model.now += timedelta(minutes=1)

    def compare(self, session: Session, actor: Actor) -> None:
        """Compare the latest round (and the previous one, at first), the letters and one member's view."""
        for number in range(len(self.round_ids))[-1 if self.placed.get(len(self.round_ids) - 1) else -2 :]:
            self.compare_vote(session, actor, number)
        issued = [
            entry
            for entry in letters.list_campaign_issues(session, self.campaign_id)
            if not entry.supplements
        ]
        assert {issue.letter_id: issue.id for issue in issued} == self.issues, "not exactly one letter"
        assert len({issue.reference for issue in issued}) == len(issued)
        if issued and self.model.letter.issue:
            assert issued[-1].state == self.model.letter.issue
        if self.round_ids:
            self.compare_member_view(session, self.steps % COMPANIES)

    def compare_vote(self, session: Session, actor: Actor, number: int) -> None:
        vote, round_id = self.model.votes[number], self.round_ids[number]
        view = signoffs.get_round_unchecked(session, round_id)
        countersigning = view.countersigning
        assert (view.state, view.frozen_at is not None, countersigning and countersigning.state) == (
            vote.state,
            vote.frozen,
            vote.countersigning,
        )
        assert view.superseded == self.model.is_superseded(vote)
        withdrawn_ids = {signoff.member_id for signoff in list_late_withdrawals(session, round_id)}
        assert withdrawn_ids == {self.member(who) for who in vote.left}
        # One company, one vote, and only for the current text (invariants 1 and 2).
        current = current_signoffs(session, round_id, actor.at)
        expected = {
            self.member(who): signoff.voice for who, signoff in vote.counted_answers(self.model.now).items()
        }
        assert {member: signoff.vote_choice for member, signoff in current.items()} == expected
        self.check_refusals(vote, view, current)
        verdict = get_verdict(session, round_id, actor.at)
        assert (verdict.reached, verdict.tally.as_json()) == (
            vote.reached(self.model.now),
            vote.tally(self.model.now),
        )
        # Exactly the acknowledged sign-offs are stored (invariant 5).
        stored = sorted(
            (signoff.member_id, signoff.sequence, signoff.digest)
            for signoff in list_signoff_history(session, round_id)
            if signoff.member_id not in self.supporter_ids
        )
        acknowledged = [(self.member(who), digest) for who, _, digest in self.placed.get(number, [])]
        assert [(member, digest) for member, _, digest in stored] == sorted(
            acknowledged, key=lambda entry: entry[0]
        )

    def check_refusals(self, vote: RoundModel, view: RoundView, current) -> None:
        """Check, without the model's rules of validity, that no decline, objection or refusal is ignored."""
        for who, answer in vote.latest_answers().items():
            counted = current.get(self.member(who))
            if answer.voice == "decline":
                assert counted, "a decline stopped counting"
            elif counted and counted.approves:
                is_same = (counted.text, counted.frame_digest) == (view.revision_digest, view.frame_digest)
                assert is_same or answer.content.corrections, "kept against a refusal of corrections"
                assert is_same or vote.wording not in answer.opposed, "kept against an objection"

    def compare_member_view(self, session: Session, who: int) -> None:
        """Check that a member sees only its own rounds and sign-offs, and what the visibility allows."""
        vote, round_id, viewer = self.model.votes[-1], self.round_ids[-1], self.of(who)
        others = [self.member(company) for company in range(COMPANIES) if company != who]
        for signer, _, _ in self.placed.get(len(self.round_ids) - 1, [])[-1:]:
            signoff_id = list_signoff_history(session, round_id, self.member(signer))[-1].id
            if signer != who:
                with pytest.raises(NotFound):
                    signoffs.get_receipt(session, viewer, signoff_id=signoff_id)
        if who not in vote.roll:
            with pytest.raises(NotFound):
                signoffs.get_member_round(session, viewer, round_id=round_id)
            return
        member_round = signoffs.get_member_round(session, viewer, round_id=round_id)
        assert len(member_round.actions) == len(vote.actions.get(who, [])) + (who in vote.left)
        assert (member_round.tally is None) == (vote.shows == "nothing")
        answers = [signoff.content for signoff in vote.counted_answers(self.model.now).values()]
        public_count = sum(answer.decision in APPROVALS and answer.naming == "public" for answer in answers)
        assert len(member_round.names) == (public_count if vote.shows == "names" else 0)
        assert not any(other in repr(member_round) for other in (*others, *self.supporter_ids))
