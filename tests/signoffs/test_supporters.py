"""Supporters sign like members, but never count as members."""

import pytest

from portal import db
from portal.core.errors import Conflict
from portal.members import service as members
from portal.signoffs import supporters, tally
from tests.signoffs.requests.helpers import configure
from tests.signoffs.scenario import AT, make_answer


@pytest.fixture
def scenario(scenario):
    configure(assurance="standard")
    return scenario


def list_names(scenario, act=None):
    found = db.read(supporters.list_supporters, act or scenario.staff, round_id=scenario.round.id)
    return sorted(supporter.line.names["en"] for supporter in found)


def get_verdict(scenario):
    return db.read(lambda session, _act: tally.get_verdict(session, scenario.round.id, AT), scenario.staff)


def test_accepted_supporter_is_listed_but_not_counted(scenario):
    scenario.open()
    scenario.support("Open Reel Guild", "Ink Society")
    assert list_names(scenario) == ["Ink Society", "Open Reel Guild"]
    count = get_verdict(scenario).tally
    assert (count.roll, count.approved) == (3, 0)
    assert len(db.read(members.list_members, scenario.staff, with_left=True)) == 3


def test_answer_accepted_as_a_members_counts_once(scenario):
    scenario.open()
    member_id = scenario.member_ids[0]
    answer = make_answer("Company 0", scenario.shown(member_id))
    details = {"round_id": scenario.round.id, "member_id": member_id, "answer": answer}
    db.run(supporters.accept_as_member, scenario.staff, **details)
    assert (get_verdict(scenario).tally.approved, list_names(scenario)) == (1, [])
    with pytest.raises(Conflict, match="already answered"):
        db.run(supporters.accept_as_member, scenario.staff, **details)
