"""The state of a whole case, and the visits from which its stages are made."""

from collections.abc import Generator
from dataclasses import replace
from datetime import timedelta
from functools import partial
from random import Random
from urllib.parse import parse_qs, urlencode, urlsplit
from zoneinfo import ZoneInfo

from tests.support.microsoft import MicrosoftMock
from tests.support.sso.mock_provider import MockProvider, ProviderFaults
from tests.walk import goals
from tests.walk.actors import Actors, Step, Tab, advance_tab
from tests.walk.browser import Offer, OfferBrowser
from tests.walk.case.options import Options
from tests.walk.filling import Preset
from tests.walk.goals import Goal
from tests.walk.installation import Installation, Mail
from tests.walk.labels import reads_as
from tests.walk.people import COMPANIES, OUTSIDERS, Person, Role

Visit = Generator[Step, None, Tab]
Stage = Generator[Step]

ZONE = ZoneInfo("Asia/Tokyo")
_TO_ACCOUNT = "^(Set up your account|Sign in\\b)"


class GoalMissed(Exception):
    """The pages offered no way to the next event of the case."""


def aim_for(*labels: str) -> Goal:
    """Return the goal of pressing the first of *labels*, by way of the others."""
    return Goal(f"press {labels[0]}", (), labels)


def bookmark(tab: Tab) -> Offer:
    return Offer(f"a bookmark of {tab.page.heading}", tab.page.url)


def address(path: str) -> Offer:
    return Offer(path, f"http://localhost:8000{path}")


class Parts:
    """Which company plays which part. The first five are the founders."""

    def __init__(self, random: Random) -> None:
        self.founders = random.sample(COMPANIES[:5], 5)
        self.steady, self.discreet, self.regretful, self.tardy, self.wavering = self.founders
        self.replaced, self.newcomer, self.successor = random.sample(COMPANIES[5:], 3)
        self.supporter, self.late_supporter = OUTSIDERS[:2]


class Case(Actors):
    """People who go straight to each goal that a stage gives them."""

    draft: str
    """The path of the first letter's draft. The next two are the paths of its case and its issue."""
    campaign: str
    issue: str
    status: Offer
    """A link to the first letter's Status page."""

    def __init__(
        self,
        installation: Installation,
        seed: int,
        options: Options,
        provider: MockProvider,
        microsoft: MicrosoftMock,
    ) -> None:
        super().__init__(installation, seed)
        self.options, self.parts = options, Parts(self.random)
        self.provider, self.microsoft = provider, microsoft
        self.series: str | None = None
        """The code that references have after a recovery."""
        self.is_focused = self._filler.is_careful = True
        self.member_paths: dict[str, str] = {}
        self.public_page: Offer | None = None
        self.merged: dict[str, str] = {}
        """The name under which each merged company now signs."""
        self.signatories: set[str] = set()
        """Who has signed the document that is sealed next."""
        self.sealed_signatories: set[str] = set()
        """Who is in the sealed first letter or one of its supplements."""
        self.consents = dict.fromkeys((*COMPANIES, *OUTSIDERS), ("public", "same"))
        """The naming and listing that each organisation wants."""
        if options.has("naming"):
            self.consents |= {
                self.parts.discreet: (self.private_naming, "same"),
                self.parts.tardy: ("public", "withheld"),
                self.parts.wavering: ("unnamed", "same"),
                self.parts.late_supporter: ("unnamed", "same"),
            }

    @property
    def private_naming(self) -> str:
        return "unnamed" if self.options.kind == "statement" else "addressee"

    @property
    def first_roll(self) -> list[str]:
        """The companies that are asked to sign the first letter. The last does not answer in time."""
        parts = self.parts
        return [*parts.founders[:4], parts.newcomer if self.options.has("late") else parts.wavering]

    @property
    def secretary(self) -> Person:
        return self.cast[0]

    @property
    def chair(self) -> Person | None:
        return next((person for person in self.cast if person.role is Role.officer), None)

    def find_signer(self, company: str) -> Person:
        return [person for person in self.cast if person.company == company][-1]

    def wait(self, **period: int) -> Step:
        return self._pause(timedelta(**period))

    def open(self, person: Person, link: Offer, mail: Mail | None = None) -> Visit:
        """Follow *link*, and sign in if the page asks for that."""
        person.browser = person.browser or OfferBrowser(
            self.installation.app, self.options.language, partial(self._visit_provider, person)
        )
        tab = yield from self._use(Tab(person, person.browser, goals.READ, mail), link)
        for _ in range(3):
            if tab.page.is_sign_in:
                tab = yield from self.press(tab, goals.SIGN_IN.labels[0], goals.SIGN_IN)
        return tab

    def _visit_provider(self, person: Person, url: str) -> str:
        claims = {"sub": person.email, "email": person.email, "name": person.name}
        self.provider.faults = ProviderFaults(claims=lambda usual: usual | claims)
        (callback,) = parse_qs(urlsplit(url).query)["redirect_uri"]
        return f"{callback}?{urlencode(self.provider.authorize(url))}"

    def _use(self, tab: Tab, offer: Offer, goal: Goal = goals.READ) -> Visit:
        step = self._take(tab, goal, offer, "")
        yield step
        return advance_tab(step)

    def press(self, tab: Tab, label: str, goal: Goal = goals.READ, /, **presets: Preset) -> Visit:
        """Press one button, or follow one link."""
        if not (offer := tab.page.find_offer(label)):
            raise _describe_miss(tab, f"find {label}")
        if offer.form is None:
            return (yield from self.open(tab.person, offer, tab.mail))
        self._filler.presets = presets
        return (yield from self._use(tab, offer, goal))

    def pursue(self, tab: Tab, goal: Goal, /, **presets: Preset) -> Visit:
        """Continue from the tab's page until *goal* is met. Raises `GoalMissed` if it is not."""
        self._filler.presets, step = presets, None
        for step in self._visit(replace(tab, goal=goal)):
            yield step
            tab = advance_tab(step)
        if not (step and step.result.is_completion and reads_as(goal.labels[0], step.tab.button)):
            raise _describe_miss(tab, goal.name)
        return tab

    def manage(self, goal: Goal, link: Offer, /, **presets: Preset) -> Visit:
        tab = yield from self.open(self.secretary, link)
        return (yield from self.pursue(tab, goal, **presets))

    def change_signer(self, company: str, status: Offer, **presets: Preset) -> Visit:
        tab = yield from self.open(self.secretary, status)
        member_id = self.member_paths[company].rpartition("/")[2]
        link = tab.page.find_link(f"//a[contains(@href, '/signers/{member_id}')]")
        return (yield from self.manage(goals.CHANGE_SIGNER, link, **presets))

    def enter(self, company: str, *, by_oldest_link: bool = False) -> Visit:
        """Follow any of the personal links that the company's signer was sent about the newest case."""
        signer = self.find_signer(company)
        if not signer.has_account:
            signer.browser = None
        links = [
            (replace(link, url=link.url.partition("?next=")[0]), mail)
            for mail in signer.inbox
            for link in mail.links
            if link.path.startswith("/sign/")
        ]
        if not links:  # At Strict, a circulated draft brings only an invitation.
            links = [(address("/") if signer.has_account else signer.inbox[-1].links[0], None)]
        tab = yield from self.open(signer, *(links[0] if by_oldest_link else self.random.choice(links)))
        if tab.page.find_offer("^Email me a new link"):  # Its invitation has lapsed.
            yield from self.press(tab, "^Email me a new link")
            tab = yield from self.open(signer, signer.inbox[-1].links[0], signer.inbox[-1])
        elif "signoffs/sign_expired.html" in tab.page.templates and not signer.has_account:
            # At Strict, only staff can replace an invitation that a recovery has revoked.
            yield from self.change_signer(company, self.status, name=signer.name, email=signer.email)
            tab = yield from self.open(signer, signer.inbox[-1].links[0], signer.inbox[-1])
        if tab.page.find_offer(_TO_ACCOUNT):
            signer.has_account = True
            tab = yield from self.press(tab, _TO_ACCOUNT)
        if "members/invitation.html" in tab.page.templates:
            tab = yield from self.accept_invitation(tab)
        if tab.page.find_offer("^Read draft"):
            tab = yield from self.press(tab, "^Read draft")
        return tab

    def accept_invitation(self, tab: Tab) -> Visit:
        tab.person.has_account = True
        if provider := tab.page.find_link("//main//a[contains(@href, '/oidc/')]"):
            return (yield from self.open(tab.person, provider, tab.mail))
        for label in ("^Email me a code", "^Continue$", "^Accept invitation", "^Verify and continue"):
            if tab.page.find_offer(label):
                tab = yield from self.press(tab, label, goals.SET_UP)
        return tab

    def answer(self, company: str, goal: Goal, /, **presets: Preset) -> Visit:
        tab = yield from self.enter(company)
        return (yield from self.pursue(tab, goal, **presets))


def _describe_miss(tab: Tab, action: str) -> GoalMissed:
    labels = list(dict.fromkeys(offer.label for offer in tab.page.offers))
    return GoalMissed(f"{tab.person} could not {action}. The page offers {labels}")
