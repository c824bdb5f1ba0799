"""State machine rules for requests through a sign-on link, and the supporters that they become.

The model of a round knows nothing of supporters, so each comparison with it shows that they changed no
result.
"""

import json
from dataclasses import dataclass, replace

import pytest
import sqlalchemy as sa
from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, RequestGrant
from portal.core.errors import NotFound
from portal.core.ids import new_id
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.issuance import service as issuance
from portal.sending.sign_on import requests, review
from portal.signoffs import service as signoffs
from portal.signoffs.answers.service import submit_signoff, withdraw_signoff
from portal.signoffs.models import Signoff
from portal.signoffs.receipts.document import DisplayedDigests
from portal.signoffs.requests.grants import declare_authority
from portal.signoffs.requests.links import VALID_AFTER_DEADLINE
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.sign_on import links
from portal.signoffs.sign_on.models import SignOnRequest
from portal.signoffs.sign_on.supporters import list_supporters
from tests.signoffs.histories.expected import CONFLICT
from tests.signoffs.histories.invariants import NAMING_BY_EDITION
from tests.signoffs.histories.setup_steps import BaseCampaignMachine
from tests.signoffs.histories.strategies import MEMBER_INDEX
from tests.signoffs.histories.vote import AnswerContent, DisplayedState, ExpectedSignoff
from tests.support.arguments import countersigning_arguments, make_submitted
from tests.support.queued_mail import read_secret

_NAMING = st.sampled_from(["public", "addressee", "unnamed"])
_DECISION = st.sampled_from(["accept", "accept", "reject"])
_INDEX = st.integers(0, 5)
_TABLES_WITH_NAMES = (
    "member", "person", "roll_entry", "signature_request", "signoff", "log_entry", "message", "letter_issue",
)  # fmt: skip


@dataclass
class Applicant:
    """A visitor's request. ``who`` is the member that it claims to be, and ``vote`` the round that it is in."""

    id: str
    organisation: str
    signer: str
    who: int | None
    vote: int
    signoff: ExpectedSignoff
    state: str = "pending"
    """As stored, or else "member" for a member's answer, "withdrawn", "asked again" or "added" after issue."""
    member_id: str = ""


class SupporterRules(BaseCampaignMachine):
    """Rules for visitors, their review and supporters. They apply to histories with a sign-on link."""

    def __init__(self) -> None:
        super().__init__()
        self.applicants: list[Applicant] = []

    def list_applicants(self, *states: str) -> list[Applicant]:
        """Return the current letter's applicants in these states."""
        letter = len(self.model.letters) - 1
        return [
            applicant
            for applicant in self.applicants
            if applicant.state in states and self.model.votes[applicant.vote].letter == letter
        ]

    @property
    def takes_requests(self) -> bool:
        vote = self.model.vote
        return bool(self.has_link and vote and (self.is_in_force or not self.model.over(vote)))

    @property
    def is_in_force(self) -> bool:
        return self.model.letter.issue in {"sealed", "published"}

    # --- Requests ---

    @precondition(lambda self: self.has_link and self.model.vote and not self.model.letter.abandoned)
    @rule(naming=_NAMING, who=st.none() | MEMBER_INDEX)
    def ask_to_sign(self, naming: str, who: int | None) -> None:
        """Send and confirm a request, for an outsider or in a member's name."""
        link = db.run(links.open_link, self.staff, letter_id=self.letter_ids[-1])
        token, number = link.path.removeprefix("/sign-on/"), len(self.applicants)
        visitor = replace(self.staff, person_id=None, person_name="", roles=frozenset(), proof=None)
        if not self.takes_requests:
            with pytest.raises(NotFound):
                db.read(requests.load_page, visitor, token=token)
            return
        view = db.read(requests.load_page, visitor, token=token).round
        organisation = f"Guild {number:03}" if who is None else f"Company {who}, Inc."
        texts = {
            "organisation": organisation,
            "location": "Wales",
            "name": f"Visitor {number:03}",
            "title": "Chair",
        }
        shown = DisplayedDigests(view.revision_digest, None, view.consent_digest, view.frame_digest)
        application = requests.Application(
            texts=texts,
            email=f"chair@guild{number}.example",
            naming=naming,
            corrections=True,
            displayed_digests=shown,
        )
        request_token = requests.submit_request(
            visitor, token=token, application=application, files=self.installation.files
        )
        requests.confirm_request(
            visitor, token=token, request_token=request_token, code=read_secret("signoffs/code")["code"]
        )
        request_id = self.select(SignOnRequest.id, name=texts["name"])
        signoff = self.build_signoff(naming)
        self.applicants.append(
            Applicant(request_id, organisation, texts["name"], who, signoff.screen.vote, signoff)
        )
        self.counts["ask_to_sign"] += 1

    @precondition(lambda self: self.list_applicants("pending"))
    @rule(which=_INDEX, decision=_DECISION)
    def review_request(self, which: int, decision: str) -> None:
        """Reject a request, or accept it as a supporter or as the answer of the member that it names."""
        pending = self.list_applicants("pending")
        request, letter_id = pending[which % len(pending)], self.letter_ids[-1]
        if decision == "reject":
            self.attempt(
                set(), review.reject_requests, self.staff, letter_id=letter_id, request_ids=[request.id]
            )
            request.state = "rejected"
        elif request.who is None:
            self.accept_supporter(request)
        else:
            self.accept_as_member(request, request.who)

    @precondition(lambda self: self.takes_requests)
    @rule(naming=_NAMING, who=st.none() | MEMBER_INDEX, decision=_DECISION)
    def ask_and_review(self, naming: str, who: int | None, decision: str) -> None:
        """Send a request and have it reviewed in one step."""
        self.ask_to_sign(naming, who)
        db.read(self.compare, self.staff)
        self.review_request(-1, decision)

    def accept_supporter(self, one: Applicant) -> None:
        vote = self.model.votes[-1]
        has_started = vote.signatures or vote.countersigning not in {None, "open"}
        is_running = (
            vote.state in {"open", "carried"} and not has_started and not self.model.is_superseded(vote)
        )
        outcome = self.attempt(
            set() if is_running or self.is_in_force else {CONFLICT},
            review.accept_requests,
            self.staff,
            letter_id=self.letter_ids[-1],
            request_ids=[one.id],
        )
        if not outcome:
            return
        is_outdated = self.is_in_force and one.signoff.screen.wording != vote.wording
        assert list(outcome.skipped if is_outdated else outcome.decided) == [one.id]
        if not is_outdated:
            one.state, one.member_id = "accepted", self.select(SignOnRequest.member_id, id=one.id)
            self.supporter_ids.add(one.member_id)
            if self.is_in_force:
                self.countersign_and_add(one)

    def narrow_answer(self, content: AnswerContent, who: int) -> AnswerContent:
        """Limit a sign-on answer to the member's last approval in any round."""
        answers = [signoff.content for vote in self.model.votes for signoff in vote.actions.get(who, [])]
        last = next((answer for answer in reversed(answers) if answer.naming), content)
        naming = max(content.naming, last.naming, key=("public", "addressee", "unnamed").index)
        return replace(content, naming=naming, corrections=content.corrections and last.corrections)

    def accept_as_member(self, one: Applicant, who: int) -> None:
        vote = self.model.votes[-1]
        is_rejected = (
            self.model.over(vote) or self.model.two_people or who not in vote.roll or who in vote.actions
        )
        privacy = ("public", "addressee", "unnamed").index
        is_withheld = any(
            other.who == who and privacy(other.signoff.content.naming) > privacy(one.signoff.content.naming)
            for other in (*self.list_applicants("pending"), *self.list_applicants("lapsed"))
        )
        if self.attempt(
            {CONFLICT} if is_rejected or is_withheld else set(),
            review.accept_for_member,
            self.staff,
            "signoffs:signoff:placed",
            letter_id=self.letter_ids[-1],
            request_id=one.id,
            member_id=self.member(who),
        ):
            content = self.narrow_answer(one.signoff.content, who)
            one.state, vote.actions[who] = (
                "member",
                [replace(one.signoff, content=content, at=self.model.now)],
            )
            row = self.select(Signoff, round_id=self.round_ids[-1], member_id=self.member(who))
            self.placed.setdefault(one.vote, []).append((who, row.key, row.digest))

    def countersign_and_add(self, one: Applicant) -> None:
        """Seal a late supporter's signature. It appears only then, and the member count is unchanged."""
        issue_id, installation = self.issues[self.letter_ids[-1]], self.installation
        before = db.read(letters.get_addenda, self.staff, issue_id=issue_id, name="addressee")
        assert one.organisation not in repr(before), "shown before the countersignature"
        round_id = db.run(supplements.get_or_open_round, self.staff, letter_id=self.letter_ids[-1])
        view = db.read(signoffs.get_round, self.staff, round_id=round_id)
        for officer in self.world.officers[: view.officers_needed]:
            supplement = db.run(
                issuance.countersign_and_issue,
                self.actor(officer),
                round_id=round_id,
                revision_digest=view.revision_digest,
                frame_digest=view.frame_digest,
                installation=installation,
                **countersigning_arguments(accept_empty_annex=True),
            )
        issuance.seal_issue(self.staff, issue_id=supplement.id, installation=installation)
        after = db.read(letters.get_addenda, self.staff, issue_id=issue_id, name="addressee")
        assert (after.total, after.supporter_total) == (before.total, before.supporter_total + 1)
        self.check_supporters_named(supplement.id, [one])
        one.state = "added"
        self.counts["countersign_and_add"] += 1

    # --- Supporters ---

    @precondition(lambda self: self.list_applicants("accepted", "asked again"))
    @rule(which=_INDEX)
    def answer_as_supporter(self, which: int) -> None:
        """Withdraw a supporter's signature or, if it was asked again, sign the new round."""
        supporters, vote = self.list_applicants("accepted", "asked again"), self.model.votes[-1]
        supporter, round_id = supporters[which % len(supporters)], self.round_ids[-1]
        if (
            vote.frozen
            or self.model.now >= vote.deadline + VALID_AFTER_DEADLINE
            or self.model.letter.abandoned
        ):
            self.advance()
            return
        request_id = self.select(SignatureRequest.id, member_id=supporter.member_id)
        grant = RequestGrant(
            request_id=request_id,
            round_id=round_id,
            campaign_id=self.campaign_id,
            letter_id=self.letter_ids[-1],
            for_supporter=True,
        )
        actor = replace(self.of(0), member_id=supporter.member_id, grant=grant)
        if supporter.state == "accepted":
            is_running = self.model.state_after_deadline(vote) in {"open", "carried"}
            errors = set() if is_running else {CONFLICT}
            if self.attempt(errors, withdraw_signoff, actor, round_id=round_id, key=new_id()):
                self.model.close_if_overdue(vote)
                supporter.state = "withdrawn"
                self.counts["supporter withdrew"] += 1
        elif not self.model.over(vote):
            view, signoff = (
                db.read(signoffs.get_round, actor, round_id=round_id),
                self.build_signoff("public"),
            )
            shown = DisplayedDigests(view.revision_digest, None, view.consent_digest, view.frame_digest)
            db.run(declare_authority, actor, round_id=round_id, title="Chair")
            answer = {
                "round_id": round_id,
                "displayed_digests": shown,
                "key": new_id(),
                **self.contents(signoff.content),
            }
            self.attempt(
                set(), submit_signoff, actor, "signoffs:signoff:placed", submitted=make_submitted(**answer)
            )
            supporter.state, supporter.signoff = "accepted", signoff
            self.counts["supporter signed again"] += 1

    def carry_over_applicants(self) -> None:
        """Apply a new round: supporters must sign again, and requests for another text lapse."""
        for entry in self.list_applicants("pending", "accepted", "asked again"):
            entry.vote = len(self.model.votes) - 1
            if entry.state != "pending":
                entry.state = "asked again"
                self.counts["supporter asked again"] += 1
                continue
            entry.state = self.select(SignOnRequest.state, id=entry.id)  # Changed terms end a request too.
            assert entry.state == "lapsed" or entry.signoff.screen.wording == self.model.votes[-1].wording

    def advance_supporters(self) -> bool:
        """Take the supporters' next step on the happy path, and return False if there is none."""
        if not self.takes_requests:
            return False
        if self.list_applicants("asked again") and not self.is_in_force:
            states = [entry.state for entry in self.list_applicants("accepted", "asked again")]
            self.answer_as_supporter(states.index("asked again"))
        elif not self.list_applicants("added" if self.is_in_force else "accepted"):
            self.ask_and_review("public", None, "accept")
        else:
            return False
        return True

    # --- Helpers and checks ---

    def build_signoff(self, naming: str) -> ExpectedSignoff:
        screen = DisplayedState(len(self.model.votes) - 1, self.model.votes[-1].wording, 0)
        return ExpectedSignoff(AnswerContent("approve", naming, "withheld", True), screen, 0, self.model.now)

    def select(self, column, **values):
        return db.fetch(lambda session: session.scalars(sa.select(column).filter_by(**values)).one())

    def list_counted(self, number: int, validity: str = "counts") -> list[Applicant]:
        """Return the supporters whose signature has this *validity*. Closing does not end their waiting."""
        vote = replace(self.model.votes[number], ended=None)
        return [
            applicant
            for applicant in self.applicants
            if (applicant.state, applicant.vote) == ("accepted", number)
            and vote.validity(-1, applicant.signoff, self.model.now) == validity
        ]

    def compare(self, session: Session, actor: Actor) -> None:
        super().compare(session, actor)
        if not self.applicants:
            return
        listed = list_supporters(session, actor, round_id=self.round_ids[-1])
        expected = self.list_counted(len(self.round_ids) - 1)
        assert {entry.line.member_id for entry in listed} == {entry.member_id for entry in expected}
        if unaccepted := [
            entry for entry in self.applicants if entry.state in {"pending", "rejected", "lapsed"}
        ]:
            texts = [entry.signer for entry in unaccepted] + [
                entry.organisation for entry in unaccepted if entry.who is None
            ]
            for table in _TABLES_WITH_NAMES:
                rows = self.connection.exec_driver_sql(f'SELECT * FROM "{table}"')
                stored = str([tuple(row) for row in rows])
                assert [text for text in texts if text in stored] == [], f"in {table} before acceptance"

    def check_editions(self, issue_id: str) -> None:
        super().check_editions(issue_id)
        self.check_supporters_named(issue_id, self.list_counted(len(self.round_ids) - 1))

    def check_supporters_named(self, issue_id: str, signed: list[Applicant]) -> None:
        """Check that each edition counts the *signed* supporters, and names exactly those that consented."""
        for edition, allowed in NAMING_BY_EDITION.items():
            _, projection = db.read(letters.get_edition, self.staff, issue_id=issue_id, name=edition)
            assert projection["signatories"].get("supporters_total", 0) == len(signed)
            text = json.dumps(projection)
            named = [entry for entry in self.applicants if entry.who is None and entry.organisation in text]
            assert named == [entry for entry in signed if entry.signoff.content.naming in allowed], edition
