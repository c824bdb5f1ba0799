"""The base state machine, with rules for participation, works lists and drafting.

Every action calls a service function. It must succeed exactly when the model predicts no error, and a
rejected action must change nothing. The checks in `invariants` run after each step.
"""

from collections.abc import Callable
from datetime import datetime, timedelta
from typing import Any

from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from portal import db
from portal.campaigns.participation import answer_invitation, invite_members
from portal.core.actor import Actor
from portal.core.errors import PortalError
from portal.core.ids import new_id
from portal.drafting import service as drafting
from portal.signoffs import service as signoffs
from portal.signoffs.receipts.document import DisplayedDigests
from portal.signoffs.rounds.closing import abandon_letter
from portal.works.lists.service import replace_rows
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.review import accept_submission, return_submission
from portal.works.submissions.service import submit_list
from tests.signoffs.histories.base import (
    BRIEF,
    ROWS,
    build_company_works,
    get_company_category,
    get_company_weight,
    publish_texts,
    reword_texts,
)
from tests.signoffs.histories.expected import CampaignModel, ExpectedLetter, ExpectedMember
from tests.signoffs.histories.invariants import InvariantChecks
from tests.signoffs.histories.strategies import MEMBER_INDEX
from tests.signoffs.histories.vote import AnswerContent, DisplayedState
from tests.support.factories import configure
from tests.support.scenario import AT

STEPS = 50
"""The number of steps in a complete history."""
NEXT_LIST_STEP = {
    "none": "fill",
    "draft": "submit",
    "submitted": "return",
    "accepted": "return",
    "returned": "submit",
}
"""The next action for a works list in each state."""


class BaseCampaignMachine(InvariantChecks):
    """A campaign up to its first round."""

    def __init__(self) -> None:
        super().__init__()
        self.counts["histories"] += 1

    def teardown(self) -> None:
        super().teardown()
        self.counts["steps"] += self.steps
        self.counts["whole histories"] += self.steps >= STEPS

    @initialize(
        midway=st.sampled_from([True, True, False]),
        two_people=st.sampled_from([False, False, False, True]),
        has_link=st.sampled_from([True, True, False]),
    )
    def start(self, midway: bool, two_people: bool, has_link: bool) -> None:
        """Start on the first day, or with most members joined and the letter published.

        A history that *has_link* is at Standard assurance and takes supporters. The others are at Strict.
        """
        start = self.world.midway if midway else self.world.first_day
        self.campaign_id, self.letter_ids = start.campaign_id, [start.letter_id]
        companies = [
            ExpectedMember(str(signatory.member_id), get_company_category(number), get_company_weight(number))
            for number, (signatory, _) in enumerate(self.world.people)
        ]
        self.model = CampaignModel(
            AT + timedelta(days=1), companies, [ExpectedLetter(["A"] if midway else [])]
        )
        for who in range(start.joined):
            companies[who].part = "joined"
            self.model.list_step(who, "fill", ROWS)
            self.model.list_step(who, "submit")
        self.round_ids: list[str] = []
        self.screens: dict[int, tuple[DisplayedState, DisplayedDigests]] = {}
        self.placed: dict[int, list[tuple[int, str, str]]] = {}
        self.sent: dict[str, AnswerContent] = {}
        self.issues: dict[str, str] = {}
        if two_people:
            self.model.two_people = True
            configure(two_people=True)
        self.has_link, self.supporter_ids = has_link, set()
        configure(assurance="standard" if has_link else "strict")

    def advance(self) -> None:
        """Take the next step on the happy path. Rules call this instead of doing nothing."""
        raise NotImplementedError

    # --- Helpers ---

    @property
    def now(self) -> datetime:
        return self.model.now

    def staff_user(self, person: int) -> Actor:
        """Return one of the two staff actors."""
        return self.actor([self.world.staff, self.world.colleague][person])

    def of(self, who: int, person: int = 0) -> Actor:
        """Return the actor of one of member *who*'s two signatories."""
        return self.actor(self.world.people[who][person])

    def attempt(
        self,
        expected_errors: set[str],
        use_case: Callable[..., Any],
        actor: Actor,
        logged: str = "",
        **kw: Any,
    ) -> Any:
        """Run an operation and return a truthy result, or None if it was rejected as expected.

        *expected_errors* holds the acceptable error codes; if empty, the operation must succeed. *logged* is the kind
        of audit log entry that it must then write.
        """
        before, name = self.count_log_and_messages(), use_case.__name__
        result, rejection = None, None
        try:
            result = db.run(use_case, actor, **kw)
        except PortalError as error:
            rejection = error
        self.counts[f"not {name}" if rejection else name] += 1
        if rejection is not None:
            assert rejection.code in expected_errors, f"{name} was rejected: {rejection.code}, {rejection}"
            assert self.count_log_and_messages() == before, "a rejected action left changes behind"
            return None
        assert not expected_errors, f"{name} was accepted in spite of {expected_errors}"
        assert not logged or logged in self.logged_since(before), "the action was not logged"
        return True if result is None else result

    # --- Participation and works lists ---

    @rule(who=MEMBER_INDEX, part=st.sampled_from(["joined", "joined", "declined", "left"]))
    def take_part(self, who: int, part: str) -> None:
        """Invite a member or, if it is already invited, join, decline or leave."""
        company = self.model.companies[who]
        scope = {"campaign_id": self.campaign_id}
        if company.part == part:
            self.advance()
            return
        if company.part == "unasked":
            self.attempt(set(), invite_members, self.staff, member_ids=[company.member_id], **scope)
            company.part = "invited"
            return
        expected_errors = self.model.errors_for_participation(who, part)
        if part == "left":
            result = self.attempt(expected_errors, signoffs.leave_campaign, self.of(who), **scope)
        else:
            result = self.attempt(
                expected_errors,
                answer_invitation,
                self.of(who),
                member_id=company.member_id,
                join=part == "joined",
                **scope,
            )
        if result:
            company.part = part

    @rule(
        who=MEMBER_INDEX,
        step=st.sampled_from(["next", "next", "next", "fill", "submit", "accept", "return"]),
        rows=st.integers(1, 3),
    )
    def works_list(self, who: int, step: str, rows: int) -> None:
        """Fill, submit, accept or return a works list."""
        if step == "next":
            step = NEXT_LIST_STEP[self.model.companies[who].list]
        company, expected_errors = self.model.companies[who], self.model.errors_for_list(who, step)
        scope = {"campaign_id": self.campaign_id, "member_id": company.member_id}
        if step == "fill":
            result = self.attempt(
                expected_errors,
                replace_rows,
                self.of(who),
                rows=build_company_works(who, rows),
                **scope,
            )
        elif step == "submit":
            result = self.attempt(
                expected_errors,
                submit_list,
                self.of(who),
                "works:list:submitted",
                consent="public",
                **scope,
            )
        else:
            latest = db.read(lambda session, _: get_latest_submission(session, *scope.values()), self.staff)
            scope["submission_id"] = latest.id if latest else new_id()
            if step == "accept":
                result = self.attempt(expected_errors, accept_submission, self.staff, **scope)
            else:
                result = self.attempt(
                    expected_errors, return_submission, self.staff, reason="Look at the years.", **scope
                )
        if result:
            self.model.list_step(who, step, rows)

    # --- Letters ---

    def publish(self, wording: str) -> None:
        """Publish a revision with this wording."""
        result = self.attempt(
            self.model.errors_for_text(wording),
            publish_texts,
            self.staff,
            "drafting:revision:published",
            letter_id=self.letter_ids[-1],
            texts=reword_texts(self.world.texts, wording),
        )
        if result:
            self.model.letter.wordings.append(wording)

    def abandon_or_start_next(self) -> None:
        """Abandon the letter or, if it is already abandoned or issued, start the next one."""
        if not self.model.letter.abandoned and self.model.letter.issue is None:
            expected_errors = self.model.errors_for_abandoning()
            if self.attempt(expected_errors, abandon_letter, self.staff, letter_id=self.letter_ids[-1]):
                self.model.abandon()
            return
        letter = self.attempt(
            set(), drafting.create_letter, self.staff, campaign_id=self.campaign_id, brief=BRIEF
        )
        self.letter_ids.append(letter.id)
        self.model.letters.append(ExpectedLetter())
        self.publish("A")

    # --- Pages ---

    @precondition(lambda self: self.model.vote)
    @rule(who=MEMBER_INDEX)
    def load_page(self, who: int) -> None:
        """Load a member's sign-off page and store what it displays, which may later become stale."""
        screen = self.model.screen(who)
        assert screen is not None
        self.screens[who] = (screen, db.read(self.shown, self.staff, who))
