"""A campaign up to its vote: who takes part, the works lists, the letter; and how anything is done at all.

Every act is a use case of a room's service. It is accepted exactly where the book has nothing against it; a
refused one leaves no trace. After each step the portal is looked at again (`looking`).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack
from datetime import timedelta
from typing import Any

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, precondition, rule

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, system_actor
from portal.core.errors import PortalError
from portal.core.ids import new_id
from portal.drafting import service as drafting
from portal.members import service as members
from portal.signoffs import service as signoffs
from portal.signoffs.receipts.document import DisplayedDigests
from portal.works import service as works
from tests.signoffs.histories.base import (
    BRIEF,
    ROWS,
    World,
    at,
    category_of,
    put_out,
    reworded,
    undone,
    weight_of,
    works_of,
)
from tests.signoffs.histories.expected import Book, Company, Letter
from tests.signoffs.histories.invariants import Looking
from tests.signoffs.histories.strategies import WHO
from tests.signoffs.histories.vote import Said, Screen
from tests.signoffs.stage import AT

STEPS = 50
"""Of a whole history."""
NEXT = {"none": "fill", "draft": "submit", "submitted": "return", "accepted": "return", "returned": "submit"}
"""What is done to a works list that is so far."""


class Beginning(Looking, RuleBasedStateMachine):
    """One campaign up to its vote. ``world``, ``house`` and ``database`` are the test's."""

    world: World
    house: Any
    database: db.Database
    seen: Counter[str]
    """What happened over all histories of a run, so that nobody takes idle ones for a proof."""

    def __init__(self) -> None:
        super().__init__()
        self.end = ExitStack()
        self.ground = self.end.enter_context(undone(self.database))
        self.seen["histories"] += 1

    def teardown(self) -> None:
        self.end.close()
        self.seen["steps"] += self.steps
        self.seen["whole histories"] += self.steps >= STEPS

    @initialize(
        midway=st.sampled_from([True, True, False]), two_people=st.sampled_from([False, False, False, True])
    )
    def begin(self, midway: bool, two_people: bool) -> None:
        """On the first day, or when most companies are in and the letter is published."""
        start = self.world.midway if midway else self.world.first_day
        self.campaign_id, self.letter_ids = start.campaign_id, [start.letter_id]
        companies = [
            Company(str(one.member_id), category_of(number), weight_of(number))
            for number, (one, _) in enumerate(self.world.people)
        ]
        self.book = Book(AT + timedelta(days=1), companies, [Letter(["A"] if midway else [])])
        for who in range(start.joined):
            companies[who].part = "joined"
            self.book.list_step(who, "fill", ROWS)
            self.book.list_step(who, "submit")
        self.round_ids: list[str] = []
        self.screens: dict[int, tuple[Screen, DisplayedDigests]] = {}
        self.placed: dict[int, list[tuple[int, str, str]]] = {}
        self.sent: dict[str, Said] = {}
        self.issues: dict[str, str] = {}
        if two_people:
            self.book.two_people = True
            db.run(want_two_people, system_actor(self.book.now))

    def go_on(self) -> None:
        """What comes next where nothing goes wrong; what a step does that would lead nowhere."""
        raise NotImplementedError

    # --- acting ---------------------------------------------------------------------------------

    def act(self, who: Actor) -> Actor:
        return at(who, self.book.now)

    @property
    def staff(self) -> Actor:
        return self.act(self.world.staff)

    def secretary(self, person: int) -> Actor:
        """One of two of the staff."""
        return self.act([self.world.staff, self.world.colleague][person])

    def of(self, who: int, person: int = 0) -> Actor:
        return self.act(self.world.people[who][person])

    def try_to(
        self, against: set[str], use_case: Callable[..., Any], act: Actor, logged: str = "", **kw: Any
    ) -> Any:
        """Carry it out; None where it was refused, as it had to be. *logged* is in the log afterwards."""
        before, name = self.ledger(), use_case.__name__
        made, refused = None, None
        try:
            made = db.run(use_case, act, **kw)
        except PortalError as error:
            refused = error
        self.seen[f"not {name}" if refused else name] += 1
        if refused is not None:
            assert refused.code in against, f"{name} was refused: {refused.code}, {refused}"
            assert self.ledger() == before, "a refused act has left something behind"
            return None
        assert not against, f"{name} was accepted in spite of {against}"
        assert not logged or logged in self.logged_since(before), "the log does not tell of it"
        return True if made is None else made

    # --- the campaign, the works lists ----------------------------------------------------------

    @rule(who=WHO, part=st.sampled_from(["joined", "joined", "declined", "left"]))
    def take_part(self, who: int, part: str) -> None:
        """A company is invited if it was not; else it joins, declines or leaves."""
        one = self.book.companies[who]
        here = {"campaign_id": self.campaign_id}
        if one.part == part:
            self.go_on()
            return
        if one.part == "unasked":
            self.try_to(set(), campaigns.invite_members, self.staff, member_ids=[one.member_id], **here)
            one.part = "invited"
            return
        against = self.book.against_part(who, part)
        if part == "left":
            made = self.try_to(against, signoffs.leave_campaign, self.of(who), **here)
        else:
            made = self.try_to(
                against,
                campaigns.answer,
                self.of(who),
                member_id=one.member_id,
                join=part == "joined",
                **here,
            )
        if made:
            one.part = part

    @rule(
        who=WHO,
        step=st.sampled_from(["next", "next", "next", "fill", "submit", "accept", "return"]),
        rows=st.integers(1, 3),
    )
    def works_list(self, who: int, step: str, rows: int) -> None:
        """A works list is filled, submitted, accepted, returned."""
        if step == "next":
            step = NEXT[self.book.companies[who].list]
        one, against = self.book.companies[who], self.book.against_list(who, step)
        here = {"campaign_id": self.campaign_id, "member_id": one.member_id}
        if step == "fill":
            made = self.try_to(against, works.replace_rows, self.of(who), rows=works_of(who, rows), **here)
        elif step == "submit":
            made = self.try_to(
                against, works.submit, self.of(who), "works:list:submitted", consent="public", **here
            )
        else:
            latest = db.read(lambda session, _: works.latest_submission(session, *here.values()), self.staff)
            here["submission_id"] = latest.id if latest else new_id()
            if step == "accept":
                made = self.try_to(against, works.accept, self.staff, **here)
            else:
                made = self.try_to(against, works.return_, self.staff, reason="Look at the years.", **here)
        if made:
            self.book.list_step(who, step, rows)

    # --- the letter -----------------------------------------------------------------------------

    def publish(self, wording: str) -> None:
        """Freeze a revision with this wording."""
        made = self.try_to(
            self.book.against_text(wording), put_out, self.staff, "drafting:revision:published",
            letter_id=self.letter_ids[-1], texts=reworded(self.world.texts, wording),
        )  # fmt: skip
        if made:
            self.book.letter.wordings.append(wording)

    def give_up_or_begin_anew(self) -> None:
        """Give the letter up; where it was, or is issued, begin the next one."""
        if not self.book.letter.given_up and self.book.letter.issue is None:
            against = self.book.against_giving_up()
            if self.try_to(against, signoffs.abandon_letter, self.staff, letter_id=self.letter_ids[-1]):
                self.book.give_up()
            return
        letter = self.try_to(
            set(), drafting.create_letter, self.staff, campaign_id=self.campaign_id, brief=BRIEF
        )
        self.letter_ids.append(letter.id)
        self.book.letters.append(Letter())
        self.publish("A")

    # --- the pages -----------------------------------------------------------------------------

    @precondition(lambda self: self.book.vote)
    @rule(who=WHO)
    def look(self, who: int) -> None:
        """A company opens the page; what is on it stays there while the world goes on."""
        screen = self.book.screen(who)
        assert screen is not None
        self.screens[who] = (screen, db.read(self.shown, self.staff, who))


def want_two_people(session: Any, act: Actor) -> None:
    """The association's setting that preparer and signatory are two people."""
    one = members.association(session)
    members.set_association(
        session, act, names=one.names, code=one.code, address=one.address, contact=one.contact,
        choices={"two_people": True},
    )  # fmt: skip
