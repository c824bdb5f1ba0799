"""An issued letter whose signers have personal links."""

from dataclasses import dataclass
from datetime import timedelta

import pytest
from flask import Flask

from portal import db
from portal.audit import log
from portal.letters import supplements
from portal.letters.dto import IssueView
from tests.support.queued_mail import list_mail
from tests.support.scenario import CONSENTS, SignoffScenario
from tests.support.scenario_snapshots import run_or_restore
from tests.support.signoffs.requests import open_vote, send_request

SILENT = "silent@company.example"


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
