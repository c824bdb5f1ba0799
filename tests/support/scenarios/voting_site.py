"""An application with a client for each user of a sign-off scenario."""

from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.campaigns.participation import list_participants
from portal.sending.review import build_review, check_review
from portal.signoffs.models import Visibility
from portal.signoffs.rounds.terms import RoundTerms
from tests.support.client import hidden_fields, require_status
from tests.support.scenario import DEADLINE
from tests.support.sessions import client_for


class Site:
    """The application and a scenario, with one test client per user."""

    def __init__(self, app, scenario):
        self.app, self.scenario, self.clients = app, scenario, {}

    def client(self, actor):
        """Return a client that is signed in as the actor's user, with a recent step-up."""
        if actor.person_id not in self.clients:
            self.clients[actor.person_id] = client_for(self.app, actor.person_id)
        return self.clients[actor.person_id]

    def get(self, actor, path, status=200):
        return require_status(self.client(actor).get(path), status).text

    def post(self, actor, path, status=303, *, page=None, **data):
        """POST with the token of *page* (default: the same path), and its hidden fields."""
        fields = hidden_fields(self.client(actor).get(page or path).text)
        return require_status(self.client(actor).post(path, data=fields | data), status)

    def member(self, n):
        """Return the actor of member *n*'s signatory."""
        return self.scenario.signatories[self.scenario.member_ids[n]]


@pytest.fixture
def site(app, make_scenario):
    return Site(app, make_scenario(3, now=True))


SIGN = {"decision": "approve", "text": "y", "mandate": "y", "naming": "public", "listing": "public"}


def check_before_sending(scenario, rule="2/3", **terms):
    """Return the warnings and obstacles that Review lists for the scenario's letter."""
    actor, round_terms = scenario.staff, RoundTerms(DEADLINE, **terms)
    review = db.read(build_review, actor, letter_id=scenario.letter_id, signers=[])
    return db.read(check_review, actor, review=review, rule=rule, terms=round_terms)


def open_vote(site, visibility="nothing", **options):
    """Open a round that ends in 20 days, and return its ID. See `SignoffScenario.open` for *options*."""
    deadline = datetime.now(UTC) + timedelta(days=20)
    participants = db.fetch(list_participants, site.scenario.campaign_id)
    invited_ids = [one.member_id for one in participants if one.state == "invited"]
    terms = {"deadline": deadline, "visibility": Visibility(visibility), "also": invited_ids}
    return site.scenario.open(**terms, **options).id
