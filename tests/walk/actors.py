"""Staff, signers and their colleagues, who take turns to visit the portal."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from random import Random

from tests.walk import goals
from tests.walk.browser import Offer, OfferBrowser, Page
from tests.walk.filling import Entry, Filler, Pick
from tests.walk.goals import Goal
from tests.walk.installation import Installation, Mail
from tests.walk.labels import reads_as
from tests.walk.people import OUTSIDERS, Cast, Person, Role

_STEP = timedelta(seconds=7)
_BETWEEN_VISITS = timedelta(minutes=1)
_PAUSES = (
    timedelta(minutes=40),
    timedelta(days=3),
    timedelta(days=3),
    timedelta(days=16),
    timedelta(days=50),
)
_MAX_STEPS_PER_VISIT = 10
_NEW_BROWSER_RATE = 0.6
_OLD_EMAIL_RATE = 0.25
_OLD_TAB_RATE = 0.12
_INTERRUPTION_RATE = 0.05
_SECOND_TAB_RATE = 0.15
_VISITS_AFTER_WITHDRAWAL = 6
_AGENDA_RATE = 0.85
_AGENDA_REPEAT_RATE = 0.08
_MAX_AGENDA_ATTEMPTS = 4
_STEPS_BEFORE_HURRY = 150
"""From then on, people finish signing without reservations, so that steps remain for the later stages."""


@dataclass(frozen=True)
class Tab:
    """An open page, and what was entered on the way to it but has not taken effect yet."""

    person: Person
    browser: OfferBrowser
    goal: Goal
    mail: Mail | None = None
    """The email through which the person came."""
    page: Page | None = None
    typed: dict[str, str] = field(default_factory=dict)
    chosen: dict[str, list[str]] = field(default_factory=dict)
    picks: tuple[Pick, ...] = ()
    """The consents selected for the next answer. Unlike other input, they must survive a detour."""
    button: str = ""
    """The label of the last button pressed, other than those of a sign-in."""


@dataclass(frozen=True)
class Step:
    """One request and its result, or a pause, which has only a description and ``mails``."""

    description: str
    mails: list[Mail]
    tab: Tab | None = None
    """The tab before the step, with the entry added."""
    offer: Offer | None = None
    entry: Entry = field(default_factory=Entry)
    result: Page | None = None


class Actors:
    def __init__(self, installation: Installation, seed: int) -> None:
        self.installation, self.random, self.cast = installation, Random(seed), Cast()
        self.seed = seed
        self.faults: list[str] = []
        """What the actors have found wrong since the last step."""
        self._filler = Filler(self.random, self.cast, installation.wait)
        self.is_focused = False
        """Whether people go straight to their goal, without straying or leaving tabs open."""
        self._stage, self._tabs = "draft", []
        self._signed: set[str] = set()
        self._attempts: Counter[Goal] = Counter()
        self._visits: Counter[str] = Counter()
        self._home: Offer | None = None
        self._circulates = seed % 2 == 1  # So that even a few walks reach the comments stage.
        self._agenda = {stage: list(items) for stage, items in goals.SIGN_ON_AGENDA.items() if seed % 3 == 0}
        self._agenda_attempts = self._steps = 0
        self._sign_on_link: Offer | None = None

    def act(self) -> Iterator[Step]:
        """Set up the portal, then take one letter through its life. This may never end."""
        yield from self._set_up()
        visits_left = _VISITS_AFTER_WITHDRAWAL
        while visits_left:
            visits_left -= self._stage == "withdrawn"
            self.installation.wait(_BETWEEN_VISITS)
            goal = self._choose_goal()
            if self._tabs and self.random.random() < _OLD_TAB_RATE:
                yield from self._visit(self._tabs.pop(self.random.randrange(len(self._tabs))), is_old=True)
            elif goal is goals.WAIT:
                yield self._pause()
            elif Role.visitor in goal.roles:
                yield from self._ask_to_sign(goal)
            elif person := self._choose_person(goal):
                yield from self._arrive(person, goal)

    def take_faults(self) -> list[str]:
        faults, self.faults = self.faults, []
        return faults

    def _set_up(self) -> Iterator[Step]:
        secretary = self.cast.add(Role.secretary)
        secretary.browser = OfferBrowser(self.installation.app)
        for step in self._visit(
            Tab(secretary, secretary.browser, goals.SET_UP), self.installation.print_setup_link()
        ):
            yield step
        self._home = step.result.find_link("//header//a[@class='brand']")
        if self.random.random() < 0.4:
            settings = step.result.find_link("//nav//a[.='Settings']")
            yield from self._visit(Tab(secretary, secretary.browser, goals.INVITE_OFFICER), settings)
            officer = self.cast[-1]
            officer.browser = OfferBrowser(self.installation.app)
            yield from self._visit(Tab(officer, officer.browser, goals.SET_UP), officer.inbox[-1].links[0])
        yield from self._visit(Tab(secretary, secretary.browser, goals.START), self._home)

    def _pause(self, pause: timedelta | None = None) -> Step:
        pause = pause or self.random.choices(_PAUSES, (4, 4, 4, 1, 0.5))[0]
        self.installation.wait(pause)
        if pause > timedelta(hours=12):  # Nobody fills in a page that has been open for days.
            self._tabs.clear()
        mails = self._deliver_mail()
        self._stage = goals.infer_stage(self._stage, [mail.subject for mail in mails])
        return Step(f"Everyone waits for {pause}", mails)

    @property
    def _is_hurried(self) -> bool:
        return self._stage == "out for signature" and self._steps > _STEPS_BEFORE_HURRY

    def _choose_goal(self) -> Goal:
        if self._circulates and self._stage == "draft":
            return goals.CIRCULATE
        if goal := self._choose_from_agenda():
            return goal
        contacted = {person.company for person in self.cast if _list_mails(person)} - {None, *OUTSIDERS}
        is_answered = self._stage == "out for signature" and contacted <= self._signed
        if self._is_hurried:
            self._filler.presets = {"decision": "approve"}
            return self.random.choice([goals.CLOSE, goals.CLOSE, goals.WAIT]) if is_answered else goals.SIGN
        self._filler.presets = {}
        weights: dict[Goal, float] = dict(goals.WEIGHTS["answered" if is_answered else self._stage])
        if self._agenda.get(self._stage):  # These could end the stage before its agenda is done.
            weights |= {goals.WAIT: 0, goals.CLOSE: 0, goals.PUBLISH: 0, goals.WITHDRAW_LETTER: 0}
        self._visits[self._stage] += 1
        weights[next(iter(weights))] *= 1 + self._visits[self._stage] / 15
        for goal in goals.DISRUPTIVE & weights.keys():
            weights[goal] *= (len(self._signed) + 0.1) / 6 ** self._attempts[goal]
        (goal,) = self.random.choices(list(weights), list(weights.values()))
        self._attempts[goal] += 1
        return goal

    def _choose_from_agenda(self) -> Goal | None:
        if (items := self._agenda.get(self._stage)) is None:
            return None
        if self._agenda_attempts == _MAX_AGENDA_ATTEMPTS:
            self._tick_off(items)
        if items and self.random.random() < _AGENDA_RATE:
            self._agenda_attempts += 1
            return items[0]
        if self.random.random() < _AGENDA_REPEAT_RATE:
            return self.random.choice(
                [goal for goal in goals.SIGN_ON_AGENDA[self._stage] if goal not in goals.DISRUPTIVE]
            )
        return None

    def _tick_off(self, items: list[Goal]) -> None:
        """Remove the first goal from the agenda."""
        del items[:1]
        self._agenda_attempts = 0

    def _ask_to_sign(self, goal: Goal) -> Iterator[Step]:
        """Forward the sign-on link to someone new, at an outside organisation or at a member."""
        unsigned = {person.company for person in self.cast if person.role is Role.signer} - self._signed
        companies = self.cast.list_unasked_companies(OUTSIDERS) if goal is goals.ASK else sorted(unsigned)
        if self._sign_on_link and companies:
            visitor = self.cast.add(Role.visitor, companies[0])
            yield from self._visit(
                Tab(visitor, OfferBrowser(self.installation.app), goal), self._sign_on_link
            )

    def _choose_person(self, goal: Goal) -> Person | None:
        people = [
            person
            for person in self.cast
            if person.role in goal.roles and (person.is_staff or _list_mails(person))
        ]
        weights = [self._get_eagerness(person, goal) for person in people]
        return self.random.choices(people, weights)[0] if people else None

    def _get_eagerness(self, person: Person, goal: Goal) -> float:
        """Return the weight with which *person* is chosen to pursue *goal*."""
        if person.is_staff:
            return 1
        if self._is_hurried and person.company in self._signed:
            return 0.01
        if person.has_lost(_list_mails(person)[-1]):
            return 0.05
        return 0.2 if goal is goals.SIGN and person.company in self._signed else 1

    def _arrive(self, person: Person, goal: Goal) -> Iterator[Step]:
        """Start a visit from an email or, for staff, usually from the home page."""
        if person.browser is None or self.random.random() < (0.03 if person.is_staff else _NEW_BROWSER_RATE):
            person.browser = OfferBrowser(self.installation.app)
        mails = _list_mails(person)
        if goal.labels and not person.is_staff:
            mails = [mail for mail in mails if mail.links[0].path.startswith("/sign/")] or mails
        if person.is_staff and not (mails and goal is goals.LOOK_AROUND and self.random.random() < 0.5):
            yield from self._visit(Tab(person, person.browser, goal), self._home)
            return
        mail = self.random.choice(mails) if self.random.random() < _OLD_EMAIL_RATE else mails[-1]
        link = self.random.choice(mail.links) if goal in {goals.READ, goals.LOOK_AROUND} else mail.links[0]
        if goal.labels:  # A goal starts from the letter, not from the page that the email names.
            link = Offer(link.label, link.url.partition("?next=")[0])
        yield from self._visit(Tab(person, person.browser, goal, mail), link)

    def _visit(self, tab: Tab, link: Offer | None = None, *, is_old: bool = False) -> Iterator[Step]:
        """Pursue the tab's goal, from *link* or else from the page that it shows."""
        use_counts: Counter[str] = Counter()
        steps_left = _MAX_STEPS_PER_VISIT if tab.goal.labels else 5
        while steps_left > 0:
            goal = goals.SIGN_IN if tab.page and tab.page.is_interruption else tab.goal
            offer = link or goals.choose_offer(
                self.random, tab.page, goal, use_counts, is_focused=self.is_focused
            )
            if offer is None:
                return
            may_linger = goal is not goals.SIGN_IN and self._stage != "draft" and not self.is_focused
            if offer.is_post and may_linger and self.random.random() < _INTERRUPTION_RATE:
                self._tabs.append(tab)
                return
            step = self._take(tab, goal, offer, "returns to an old tab and " * is_old)
            yield step
            result, is_old = step.result, False
            if result.is_error or (result.is_sign_in and not tab.person.has_account):
                return
            pressed = replace(offer, label=step.tab.button)  # A sign-in may have come between.
            if tab.goal.is_met_by(pressed) and result.is_completion:
                return
            if offer.is_post and result.alerts and result.alerts == tab.page.alerts:  # Rejected twice.
                return
            if result.is_download and tab.page is None:
                return
            if (
                may_linger
                and offer.form is None
                and goal.is_offered_by(result)
                and self.random.random() < _SECOND_TAB_RATE
            ):
                second_step = self._take(tab, goal, offer, "opens a second tab and ")
                yield second_step
                self._tabs.append(advance_tab(second_step))
            if goal is not goals.SIGN_IN:
                steps_left -= 1 if link or goal.wants(offer) or not goal.labels else 4
            is_signed_out = tab.person.is_staff and link is self._home is not None and not result.is_sign_in
            link = result.find_link("//header//a[.='Sign in']") if is_signed_out else None
            tab = tab if result.is_download else advance_tab(step)

    def _take(self, tab: Tab, goal: Goal, offer: Offer, preamble: str) -> Step:
        """Follow the link or fill in and submit the form, then update the walk's state."""
        self.installation.wait(_STEP)
        self._steps += 1
        if offer.form is None:
            entry, tab = Entry(), tab if goal is goals.SIGN_IN else replace(tab, typed={}, chosen={})
            result = tab.browser.follow(offer)
        else:
            entry = self._filler.fill(tab.person, goal, tab.page, offer)
            form_text = " ".join(
                value
                for form_field in offer.fields
                for value in entry.values.get(form_field.name, form_field.default)
            )
            pending_text = {
                name: text
                for name, text in tab.typed.items()
                if (text in form_text and name not in entry.abandoned)
                or any(form_field.name == "kept" for form_field in offer.fields)
            }
            tab = replace(
                tab,
                typed=pending_text | entry.typed,
                chosen=tab.chosen | entry.values,
                picks=tab.picks + entry.picks,
            )
            tab = tab if goal is goals.SIGN_IN else replace(tab, button=offer.label)
            result = tab.browser.submit(offer, entry.values, entry.files)
        sent_at = datetime.now(UTC)
        mails = self._deliver_mail() if offer.is_post else []
        if reads_as("^(Replace all links|Send request)", tab.button):
            self._end_links(tab, mails, sent_at, keeps_copied=_is_ticked("keep_copied", offer, entry))
        for url in result.tree.xpath("//input[@id='sign-on-url']/@value"):
            self._sign_on_link = Offer("the sign-on link", url)
        if (
            self._agenda.get(self._stage, [])[:1] == [tab.goal]
            and result.is_completion
            and tab.goal.is_met_by(offer)
        ):
            self._tick_off(self._agenda[self._stage])
        if result.is_completion and goals.SIGN.is_met_by(offer) and tab.person.role is Role.signer:
            self._signed.add(tab.person.company)
            if tab.chosen.get("decision") == ["approve_with_reservation"]:  # It may not count.
                self._signed.discard(tab.person.company)
        elif result.is_completion and (goals.DECLINE.is_met_by(offer) or goals.RETRACT.is_met_by(offer)):
            self._signed.discard(tab.person.company)
        if offer.is_post and self._stage != "withdrawn":
            stage = goals.infer_stage(self._stage, [*result.notices, *(mail.subject for mail in mails)])
            keeps_answers = stage in {self._stage, "paused"} or goals.EXTEND.is_met_by(offer)
            cues = ("sign again", "The letter has changed:")
            if not keeps_answers or any(cue in mail.subject for mail in mails for cue in cues):
                self._signed.clear()
            self._stage = stage
        description = f"{tab.person} {preamble}{offer}{f' with {entry}' if str(entry) else ''} → {result}"
        return Step(description, mails, tab, offer, entry, result)

    def _deliver_mail(self) -> list[Mail]:
        mails = self.installation.run_worker()
        for mail in mails:
            if person := self.cast.find(mail.to):
                person.inbox.append(mail)
                if person.company in OUTSIDERS and mail.subject.startswith(
                    "Your request to sign was accepted"
                ):
                    person.role = Role.supporter
        return mails

    def _end_links(self, tab: Tab, mails: list[Mail], at: datetime, *, keeps_copied: bool) -> None:
        """Record which of a company's links are revoked by a request to a new person, or by a resent one.

        A new signer ends nobody's copies. Only staff also end a request for the works list. A signer who
        stays copied keeps their links, unless staff replaced them.
        """
        is_resent, is_staff = tab.button.startswith("Replace all links"), tab.person.is_staff
        for mail in mails:
            recipient = self.cast.find(mail.to)
            if not recipient or recipient.is_staff or not (len(recipient.inbox) == 1 or is_resent):
                continue
            for person in self.cast:
                is_affected = recipient.role is person.role or (is_staff and recipient.role is Role.signer)
                if person.company != recipient.company or not is_affected:
                    continue
                if is_resent:
                    person.links_ended_at = at
                elif person is not recipient and not person.is_replaced:
                    person.is_replaced = True
                    if is_staff or not keeps_copied:
                        person.links_ended_at = at


def _is_ticked(name: str, offer: Offer, entry: Entry) -> bool:
    return any(entry.values.get(name, box.default) for box in offer.fields if box.name == name)


def _list_mails(person: Person) -> list[Mail]:
    return [mail for mail in person.inbox if mail.links and "invit" not in mail.links[0].path]


def advance_tab(step: Step) -> Tab:
    """Return the tab after a step. What was entered stays pending until an action is completed."""
    if step.result.is_completion:
        picks = () if "signoffs/receipt.html" in step.result.templates else step.tab.picks
        return replace(step.tab, page=step.result, typed={}, chosen={}, picks=picks)
    return replace(step.tab, page=step.result)
