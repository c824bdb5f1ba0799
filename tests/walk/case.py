"""A walk through a whole case, which chance alone would not complete.

The order of events is fixed. The companies' parts, their choices and the values that they enter are random.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from dataclasses import replace
from datetime import timedelta

from tests.walk import goals
from tests.walk.actors import Actors, Step, Tab, advance_tab
from tests.walk.browser import Browser, Offer
from tests.walk.filling import Pick
from tests.walk.goals import Goal
from tests.walk.installation import Mail
from tests.walk.people import COMPANIES, Person, Role, get_work_title

_Visit = Generator[Step, None, Tab]
_LETTER = """\
# Request for a meeting

Dear Commissioner, {.salutation}

We beleive that our members' works have been copied.

1. Name a contact.

2. Publish your findings.

Yours faithfully, {.closing}
"""
_TERMS = {"threshold": "no minimum", "officers_needed": None, "issuers": None, "reservations": None}


class GoalMissed(Exception):
    """The pages offered no way to the next event of the case."""


class CaseActors(Actors):
    def act(self) -> Iterator[Step]:
        discreet, regretful, wavering, replaced = self.random.sample(COMPANIES[:4], 4)
        newcomer, successor = self.random.sample(COMPANIES[4:], 2)
        self.is_focused = True
        self._filler.presets = {"collects_works": "y", "statement": None, "addressee": "Copyright Commission"}
        yield from self._set_up()

        yield from self._manage(goals.WRITE, self._home, text_en=_LETTER)
        letter = yield from self._send(goals.SEND, self._home)
        yield self._pause(timedelta(days=16))
        yield from self._manage(goals.EXTEND, letter)
        yield from self._sign_after_detour(discreet)
        yield from self._sign(regretful, naming="public")
        yield from self._issue(letter)

        supplement = yield from self._send(goals.SUPPLEMENT, letter)
        yield from self._change_signer(replaced, self.random.choice([letter, supplement]))
        yield from self._sign(wavering, naming=self._choose_narrow_naming())
        old_tab = yield from self._open(self.cast[0], supplement)
        yield from self._sign(newcomer, naming="public")
        yield from self._answer(wavering, goals.WITHDRAW)
        yield from self._pursue(old_tab, goals.COUNTERSIGN)

        signer = self._find_signer(wavering)
        supplement = yield from self._send(
            goals.SUPPLEMENT, letter, lines=f"{wavering}, {signer.name}, {signer.email}"
        )
        yield from self._sign(wavering)
        yield from self._sign(replaced, naming=self.random.choice(["public", "addressee", "unnamed"]))
        yield from self._answer(successor, goals.DECLINE, decision="decline")
        yield from self._manage(goals.COUNTERSIGN, supplement)
        yield from self._answer(regretful, goals.REMOVE_NAME)

        yield from self._manage(goals.RECORD_DELIVERY, letter, slip="slip.txt")
        summary = f"They will talk only to {discreet}, about {get_work_title(discreet)}."
        question = yield from self._manage(goals.RECORD_REPLY, letter, file="private.txt", summary=summary)
        yield from self._follow(question, "Do not share")
        summary = "They are willing to talk."
        tab = yield from self._manage(
            goals.RECORD_REPLY, letter, file="reply.txt", summary=summary, demand_1="met", demand_2="refused"
        )
        tab = yield from self._pursue(tab, goals.SHARE_FILES, sight="files")
        tab = yield from self._pursue(tab, goals.REQUEST_MANDATES)
        enquiry = yield from self._answer(newcomer, goals.ENQUIRE, exhibits="claim.txt")
        yield from self._follow(enquiry, "claim.txt")
        yield from self._offer_evidence_and_read_files(discreet)
        yield from self._answer(replaced, goals.GRANT_MANDATE)
        yield from self._manage(goals.RECORD_OPINION, _bookmark(tab))
        yield from self._merge(successor, wavering, letter)

        draft = yield from self._manage(goals.FOLLOW_UP, letter)
        follow_up = yield from self._send(goals.SEND, _bookmark(draft))
        # The merged company now has one signer: that of the record which signed.
        self._find_signer(successor).links_ended_at = draft.page.opened_at
        for company in self.random.sample([discreet, regretful, wavering], 3):
            yield from self._sign(company)
        yield from self._issue(follow_up)

    def _choose_narrow_naming(self) -> str:
        return self.random.choice(["addressee", "unnamed"])

    def _find_signer(self, company: str) -> Person:
        return [person for person in self.cast if (person.company, person.role) == (company, Role.signer)][-1]

    def _open(self, person: Person, link: Offer, mail: Mail | None = None) -> _Visit:
        tab = Tab(person, person.browser, goals.READ, mail)
        step = self._take(tab, tab.goal, link, "")
        yield step
        return advance_tab(step)

    def _pursue(self, tab: Tab, goal: Goal, **presets: str | None) -> _Visit:
        """Continue from the tab's page until *goal* is met. Raises `GoalMissed` if it is not."""
        self._filler.presets, step = {"decision": None, **presets}, None
        for step in self._visit(replace(tab, goal=goal)):
            yield step
        if not (
            step and step.result.is_completion and goal.is_met_by(replace(step.offer, label=step.tab.button))
        ):
            labels = [offer.label for offer in (step.result if step else tab.page).offers]
            raise GoalMissed(f"{tab.person} could not {goal.name}. The page offers {labels}")
        return advance_tab(step)

    def _manage(self, goal: Goal, link: Offer, **presets: str | None) -> _Visit:
        tab = yield from self._open(self.cast[0], link)
        return (yield from self._pursue(tab, goal, **presets))

    def _answer(self, company: str, goal: Goal, **presets: str | None) -> _Visit:
        """Pursue *goal* in a new browser, from any of the links that the company's signer was sent."""
        signer = self._find_signer(company)
        signer.browser = Browser(self.installation.app)
        links = [
            (replace(link, url=link.url.partition("?next=")[0]), mail)
            for mail in signer.inbox
            for link in mail.links
            if link.path.startswith("/sign/")
        ]
        tab = yield from self._open(signer, *self.random.choice(links))
        return (yield from self._pursue(tab, goal, **presets))

    def _follow(self, tab: Tab, label: str) -> _Visit:
        for offer in tab.page.offers:
            if offer.label == label:
                return (yield from self._open(tab.person, offer, tab.mail))
        raise GoalMissed(f"{tab.person} found no link “{label}” on {tab.page}")

    def _offer_evidence_and_read_files(self, company: str) -> Iterator[Step]:
        tab = yield from self._answer(company, goals.OFFER_EVIDENCE)
        (mail,) = (mail for mail in tab.person.inbox if mail.subject.startswith("Response received"))
        tab = yield from self._open(tab.person, mail.links[0], mail)
        for filename in ("slip.txt", "reply.txt"):
            yield from self._follow(tab, filename)

    def _sign(self, company: str, naming: str | None = None) -> _Visit:
        """Without *naming*, sign in a hurry: keep what is preselected, or else take the first option."""
        return (yield from self._answer(company, goals.SIGN, naming=naming))

    def _sign_after_detour(self, company: str) -> Iterator[Step]:
        naming = self._choose_narrow_naming()
        tab = yield from self._answer(company, goals.UPLOAD, naming=naming, separator=None, encoding=None)
        # The signer selected it on the page, whether or not the upload button submitted it.
        tab = replace(tab, picks=(Pick("naming", naming, may_widen=False), *tab.picks))
        yield from self._pursue(tab, goals.SIGN, naming=None)

    def _send(self, goal: Goal, link: Offer, **presets: str) -> Generator[Step, None, Offer]:
        """Send a letter or supplement for signature, and return a link to its Status page."""
        return _bookmark((yield from self._manage(goal, link, **_TERMS, **presets)))

    def _issue(self, status: Offer) -> Iterator[Step]:
        for goal in (goals.CLOSE, goals.COUNTERSIGN, goals.PUBLISH):
            yield from self._manage(goal, status)

    def _change_signer(self, company: str, status: Offer) -> Iterator[Step]:
        tab = yield from self._open(self.cast[0], status)
        link = tab.page.find_link(f"//tr[contains(., '{company}')]//a[starts-with(., 'Change signer')]")
        yield from self._manage(goals.CHANGE_SIGNER, link)

    def _merge(self, kept: str, duplicate: str, status: Offer) -> Iterator[Step]:
        tab = yield from self._open(self.cast[0], status)
        goal = replace(goals.MERGE, labels=(*goals.MERGE.labels, f"^{duplicate}", "^Search$"))
        link = tab.page.find_link(f"//a[contains(@href, '/members/')][contains(., '{kept}')]")
        yield from self._manage(goal, link, q=duplicate)


def _bookmark(tab: Tab) -> Offer:
    return Offer(f"a bookmark of {tab.page.heading}", tab.page.url)
