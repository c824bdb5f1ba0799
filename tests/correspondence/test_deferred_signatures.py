"""A signature that the officer was not shown moves to the next round, if its consent still applies."""

import pytest

from portal import db
from portal.letters import supplements
from portal.signoffs import service as signoffs
from portal.signoffs import tally
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.rounds.deferral import defer_newcomers, get_deferrals
from portal.signoffs.rounds.opening import add_to_roll
from portal.signoffs.signed_works.entries import list_entries
from tests.support.factories import configure
from tests.support.scenario import CONSENTS


def _open_late_round(issued) -> str:
    return db.run(supplements.get_or_open_round, issued.scenario.staff, letter_id=issued.round.letter_id)


@pytest.fixture
def deferred(issued):
    """Close a supplement that shows company 3, and return the later signature of company 4."""
    scenario, round_id = issued.scenario, _open_late_round(issued)
    scenario.submissions.clear()
    for member_id in scenario.member_ids[3:5]:
        db.run(add_to_roll, scenario.staff, round_id=round_id, member_id=member_id)
    scenario.round = db.read(signoffs.get_round, scenario.staff, round_id=round_id)
    scenario.sign(3)
    (shown,) = db.fetch(list_entries, scenario.now(), scenario.staff.at)
    late = scenario.sign(4, consents={**CONSENTS, "naming": "addressee"}).signoff
    db.run(defer_newcomers, scenario.staff, round_id, shown.token)
    db.run(close_round, scenario.staff, round_id=round_id)
    assert db.fetch(get_deferrals, round_id) == {late.member_id: None}
    return late


def _carry_over(issued):
    """Return the supplement by withdrawing its only signature, and list the next round's answers."""
    issued.scenario.withdraw(3)
    db.run(supplements.carry_over, issued.scenario.staff, issued.scenario.round.id)
    return list(db.fetch(tally.get_latest_answers, _open_late_round(issued)).values())


def test_deferred_signature_is_left_out_and_then_carried_with_its_consents(issued, deferred):
    scenario = issued.scenario
    assert len(db.fetch(list_entries, scenario.now(), scenario.staff.at)) == 1
    assert db.fetch(tally.get_tally, deferred.round_id, scenario.staff.at).approved == 1
    (copy,) = _carry_over(issued)
    assert (copy.member_id, copy.consents) == (deferred.member_id, deferred.consents)
    assert copy.act["carried"]["digest"] == deferred.digest


def test_deferred_signature_is_not_carried_to_different_terms(issued, deferred):
    configure(assurance="strict")
    assert _carry_over(issued) == []


def test_withdrawn_signature_is_not_carried(issued, deferred):
    issued.scenario.withdraw(4)
    assert db.fetch(get_deferrals, deferred.round_id) == {}
    assert _carry_over(issued) == []
