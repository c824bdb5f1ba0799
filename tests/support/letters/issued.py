"""Real issued letters: one whose signers have personal links, and one signed by three of six members."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import date, timedelta

import pytest
from flask import Flask

from portal import db
from portal.audit import log
from portal.core.actor import Actor
from portal.correspondence.escalation.service import start_follow_up_letter
from portal.drafting.follow_ups import create_follow_up_letter
from portal.drafting.imports.reader import import_text
from portal.drafting.imports.service import create_imported_letter
from portal.drafting.service import load_revision
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.dto import IssueView
from portal.letters.installation import Installation
from tests.support.campaigns import move_to_recipient
from tests.support.queued_mail import list_mail
from tests.support.scenario import CONSENTS, SignoffScenario
from tests.support.scenario_snapshots import run_or_restore
from tests.support.signoffs.requests import open_vote, send_request

SILENT = "silent@company.example"
NAMING = ("public", "addressee", "public", "public", "unnamed", "public")


@dataclass
class Issued:
    """A letter that members 0 and 1 signed. ``EMAIL`` was asked for member 0, and ``SILENT`` for member 2."""

    app: Flask
    scenario: SignoffScenario
    issue: IssueView
    token: str
    silent_token: str

    def run(self, function, **arguments):
        return db.run(function, self.scenario.staff, issue_id=self.issue.id, **arguments)

    def open_link(self, token, client=None):
        """Return the text of the link's page in English, by default in a new browser."""
        client = client or self.app.test_client()
        with client.session_transaction() as cookie:
            cookie["language"] = "en"
        return client.get(f"/sign/{token}", follow_redirects=True).text

    def send_supplement(self):
        scenario = self.scenario
        scenario.letter_id = self.run(supplements.start_supplement)
        scenario.open("1", deadline=scenario.staff.at + timedelta(days=3), requests=False)
        return send_request(scenario, SILENT, 2)


def issue_letter(app, scenario, **later):
    open_vote(scenario)
    return issue_open_vote(app, scenario, **later)


def issue_open_vote(app, scenario, **later):
    """Sign as members 0 and 1, then issue the letter after the `timedelta` that *later* specifies."""
    tokens = send_request(scenario), send_request(scenario, SILENT, 2)
    for member in (0, 1):
        scenario.sign(member, consents={**CONSENTS, "naming": "public", "listing": "withheld"})
    scenario.close()
    staff = scenario.at(scenario.staff, scenario.staff.at + timedelta(**later))
    installation = app.extensions["rensho-installation"]
    issue = scenario.issue(installation, staff, accept_overdue=True)
    db.run(log.sign_checkpoint, staff, key=installation.log_key)
    return Issued(app, scenario, issue, *tokens)


def is_accessible(client, path):
    response = client.get(path, follow_redirects=True)
    return response.status_code == 200 and response.request.path != "/sign-in"


@pytest.fixture
def issued_by_link(app, make_scenario):
    return run_or_restore(issue_letter, app, make_scenario(now=True))


def list_recipients(template):
    return sorted(recipient for recipient, _ in list_mail(template))


def sign_follow_up(issued, naming, at=None, member=0):
    scenario = issued.scenario
    scenario.start_follow_up()
    scenario.publish("Follow-up", lambda _code, text: text)
    open_vote(scenario)
    scenario.sign(member, at=at, consents=CONSENTS | {"naming": naming})


@dataclass
class IssuedLetterFixture:
    """A scenario and its letter, which names two members publicly and one only to the addressee."""

    scenario: SignoffScenario
    installation: Installation
    supporters: tuple[str, ...] = ()
    """The outside organisations that sign the next letter or supplement."""

    def __post_init__(self) -> None:
        self.letter = self.issue_with(0, 1, 2)
        self.round = self.scenario.round

    def carry(self, *members: int) -> None:
        """Open a round, sign for these members and close it. A subclass may sign with other consents."""
        scenario = self.scenario
        scenario.open("1")
        for member in members:
            scenario.sign(member, consents={**CONSENTS, "naming": NAMING[member], "listing": "withheld"})
        if self.supporters:
            scenario.support(*self.supporters)
        scenario.close()

    def pass_vote(self, *members: int) -> None:
        self.carry(*members)
        self.scenario.countersign()

    def issue_with(self, *members: int) -> IssueView:
        """Have these members approve the scenario's current letter, then seal it."""
        self.carry(*members)
        return self.scenario.issue(self.installation)

    def run(self, use_case, actor: Actor | None = None, **arguments):
        """Run a service function on the letter, as staff unless *actor* is given."""
        return db.run(use_case, actor or self.scenario.staff, **{"issue_id": self.letter.id, **arguments})

    def start_supplement(self) -> str:
        self.scenario.letter_id = self.run(supplements.start_supplement)
        return self.scenario.letter_id

    def issue_supplement(self, *members: int) -> IssueView:
        self.start_supplement()
        return self.issue_with(*members)

    def issue_follow_up(self, deadline: date = date(2027, 9, 1), *, edit=lambda: None) -> IssueView:
        today = self.scenario.staff.at.date()
        self.scenario.letter_id = self.run(start_follow_up_letter, deadline=deadline, today=today).id
        edit()
        self.scenario.publish()
        return self.issue_with(0, 2)

    def issue_to(self, recipient: str, *members: int) -> IssueView:
        """Issue the last letter's text to another organization, as release 3.0 could. Its subject is "Fees"."""
        scenario = self.scenario
        text = db.fetch(load_revision, scenario.round.revision_id).document
        text = replace(text, subject=dict.fromkeys(text.subject, "Fees"))
        scenario.letter_id = db.run(
            create_follow_up_letter, scenario.staff, letter_id=scenario.letter_id, text=text
        ).id
        move_to_recipient(scenario.campaign_id, recipient)
        scenario.publish()
        return self.issue_with(*members)

    def start_related_letter(self, name: str) -> str:
        """Turn to a new letter in the case, addressed to the organization *name*, as release 3.0 could."""
        scenario = self.scenario
        move_to_recipient(scenario.campaign_id, name)
        imported = import_text(f"# Fees\n\nDear {name},\n\nPlease act.\n\nYours faithfully,", markdown=True)
        letter = db.run(
            create_imported_letter, scenario.staff, campaign_id=scenario.campaign_id, imported=imported
        )
        scenario.letter_id = letter.id
        scenario.publish()
        return letter.id

    def member(self, number: int) -> Actor:
        """Return the signer of the member at index *number*."""
        return self.scenario.signatories[self.scenario.member_ids[number]]

    def get_addenda(self, edition: str = "public"):
        return self.run(letters.get_addenda, name=edition)


def issue_or_restore(
    make_scenario: Callable[..., SignoffScenario], installation: Installation, members: int = 6
) -> IssuedLetterFixture:
    """Issue the letter of a new scenario, or copy the result of an earlier call with the same keys."""
    return run_or_restore(IssuedLetterFixture, make_scenario(members, officers=1), installation)


@pytest.fixture
def app_and_letter(app, make_scenario):
    """Return the application and a sealed letter, on each supported database."""
    return app, issue_or_restore(make_scenario, app.extensions["rensho-installation"])
