"""A company's last choice holds throughout a case, and limits any answer that its signer did not confirm."""

from datetime import timedelta

import pytest

from portal import db
from portal.core.digest import digest_of
from portal.members.models import Merged
from portal.signoffs.answers.history import get_earlier_consents
from portal.signoffs.consents import Naming
from portal.signoffs.models import Signoff
from portal.signoffs.rounds.closing import cancel_round
from portal.signoffs.sign_on import supporters
from portal.signoffs.voiding.service import void_approval
from tests.support.scenario import AT, CONSENTS, make_answer

pytestmark = pytest.mark.both_databases
UNNAMED = CONSENTS | {"naming": "unnamed", "listing": "withheld"}


@pytest.fixture(autouse=True)
def opened(scenario):
    scenario.open()


def get_naming(scenario):
    return db.fetch(get_earlier_consents, scenario.round, scenario.member_ids[0]).get("naming")


def get_stored_naming(accepted):
    row = db.fetch(db.get_row, Signoff, accepted.signoff_id)
    assert (row.act["consents"], digest_of(row.act)) == (row.consents, row.digest)
    return row.consents["naming"]


def test_sign_on_answer_keeps_members_narrower_choice_but_explicit_consents_widen_it(scenario):
    scenario.sign(0, consents=UNNAMED)
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="A new deadline.")
    target = {"round_id": scenario.open().id, "member_id": scenario.member_ids[0]}
    answer = make_answer("Company 0", scenario.shown(target["member_id"]))
    accepted = db.run(supporters.accept_as_member, scenario.staff, **target, answer=answer)
    assert get_stored_naming(accepted) == "unnamed"
    assert scenario.sign(0).signoff.consents.naming == get_naming(scenario) == "public"


def test_supporter_keeps_narrower_choice_made_from_same_address(scenario):
    scenario.support("Ink Society", email="vera@ink.example", naming=Naming.addressee)
    assert get_stored_naming(*scenario.support("The Ink Society", email="Vera@ink.example")) == "addressee"
    assert get_stored_naming(*scenario.support("Open Reel Guild")) == "public"


def test_merged_records_narrow_choice_until_company_signs_again(scenario):
    kept, middle, last = scenario.member_ids
    scenario.sign(last, consents=UNNAMED)
    scenario.sign(kept, at=AT + timedelta(hours=1))
    merges = [
        Merged(member_id=twin, into_id=into, at=AT + timedelta(hours=2))
        for twin, into in ((last, middle), (middle, kept))
    ]
    db.run(lambda session, _actor: session.add_all(merges), scenario.staff)
    assert get_naming(scenario) == "unnamed"
    scenario.sign(kept, at=AT + timedelta(hours=3))
    assert get_naming(scenario) == "public"


@pytest.mark.variation
def test_answer_stored_last_counts_even_if_its_request_started_first(scenario):
    scenario.sign(0, at=AT + timedelta(seconds=1))
    scenario.sign(0, consents=UNNAMED)
    assert get_naming(scenario) == "unnamed"


def test_listing_choice_outlasts_signature_that_was_not_asked_for_one(scenario, monkeypatch):
    scenario.sign(0, consents=UNNAMED)
    monkeypatch.setattr("portal.signoffs.preconditions.has_schedule", lambda _frame: False)
    assert scenario.sign(0).signoff.consents.listing is None
    last = db.fetch(get_earlier_consents, scenario.round, scenario.member_ids[0])
    assert (last["naming"], last["listing"]) == ("public", "withheld")


def test_voided_signature_is_no_choice_of_public_naming(scenario):
    target = {"round_id": scenario.round.id, "signoff_id": scenario.sign(0).signoff.id}
    db.run(void_approval, scenario.staff, **target, reason="Signed without authority.")
    assert get_naming(scenario) is None
