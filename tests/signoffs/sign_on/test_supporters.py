"""Supporters sign like members, but never count as members."""

from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, NotFound
from portal.members import member_merge
from portal.members.registry.service import edit_member, get_member, list_members
from portal.members.registry.validation import MemberRow
from portal.signoffs import tally
from portal.signoffs.requests.dispatch import select_current
from portal.signoffs.rounds import progress
from portal.signoffs.rounds.closing import cancel_round, close_due_rounds, close_round
from portal.signoffs.rounds.queries import get_roll
from portal.signoffs.sign_on import links, supporters
from portal.signoffs.voiding.service import void_approval
from tests.bench.query_counter import count_queries
from tests.support.scenario import AT, DEADLINE, make_answer
from tests.support.scenarios import corrections as correcting
from tests.support.scenarios.offline_answers import confirm, record_answer


def list_names(scenario, actor=None):
    found = db.read(supporters.list_supporters, actor or scenario.staff, round_id=scenario.round.id)
    return sorted(supporter.line.names["en"] for supporter in found)


def get_verdict(scenario):
    return db.read(lambda session, _actor: tally.get_verdict(session, scenario.round.id, AT), scenario.staff)


@pytest.mark.both_databases
def test_accepted_supporter_is_listed_but_not_counted(scenario):
    scenario.open()
    scenario.support("Open Reel Guild", "Ink Society")
    assert list_names(scenario) == ["Ink Society", "Open Reel Guild"]
    counts = get_verdict(scenario).tally
    assert (counts.roll, counts.approved) == (3, 0)
    assert len(db.read(list_members, scenario.staff, with_left=True)) == 3


@pytest.mark.variation
@pytest.mark.both_databases
def test_sign_on_answer_accepted_for_a_member_counts_once(scenario):
    scenario.open()
    member_id = scenario.member_ids[0]
    answer = make_answer("Company 0", scenario.shown(member_id))
    details = {"round_id": scenario.round.id, "member_id": member_id, "answer": answer}
    db.run(supporters.accept_as_member, scenario.staff, **details)
    assert (get_verdict(scenario).tally.approved, list_names(scenario)) == (1, [])
    with pytest.raises(Conflict, match="already answered"):
        db.run(supporters.accept_as_member, scenario.staff, **details)


def void(scenario, accepted):
    target = {"round_id": scenario.round.id, "signoff_id": accepted.signoff_id}
    db.run(void_approval, scenario.staff, **target, reason="Not the organisation's signer.")


def test_supporter_cannot_be_read_edited_or_merged_as_a_member(scenario):
    scenario.open()
    member_id = scenario.support("Ink Society")[0].member_id
    with pytest.raises(NotFound):
        db.read(get_member, scenario.staff, member_id=member_id)
    row = MemberRow(names={"en": "Ink"}, reading="インク", category="music")
    with pytest.raises(NotFound):
        db.run(edit_member, scenario.staff, member_id=member_id, row=row, expected_digest="")
    pair = {"twin_id": member_id, "kept_id": scenario.member_ids[0]}
    with pytest.raises(NotFound):
        db.read(lambda session, _actor: member_merge.plan_registry_merge(session, **pair), scenario.staff)


@pytest.mark.variation
def test_round_without_minimum_needs_one_signature_and_reports_no_milestone(scenario):
    scenario.open("no minimum", only=())
    with pytest.raises(Conflict, match="1 more signature"):
        db.run(close_round, scenario.staff, round_id=scenario.round.id)
    (accepted,) = scenario.support("Ink Society")
    assert get_verdict(scenario).is_certain
    assert db.read(progress.list_rounds_to_report, scenario.staff) == ()
    db.run(close_round, scenario.staff, round_id=scenario.round.id)
    args = (scenario.round.id, {accepted.member_id}, AT)
    assert not db.read(lambda session, _actor: tally.is_quorum_met_without(session, *args), scenario.staff)
    void(scenario, accepted)
    assert scenario.now().was_returned


@pytest.mark.variation
def test_round_without_minimum_lapses_if_nobody_signs(scenario):
    scenario.open("no minimum")
    close_due_rounds(system_actor(DEADLINE))
    assert scenario.now().state == "lapsed"


@pytest.mark.both_databases
def test_new_round_takes_over_the_supporters_whose_signature_was_not_removed(scenario):
    scenario.open()
    valid, voided = scenario.support("Ink Society", "Open Reel Guild")
    void(scenario, voided)
    for _ in range(2):  # The supporter is asked again even if it has not answered in between.
        db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="To be revised.")
        scenario.open()
        roll = db.read(
            lambda session, _actor: get_roll(session, scenario.round.id, supporters=True), scenario.staff
        )
        assert [(line.member_id, line.location) for line in roll] == [(valid.member_id, "Lyon, France")]
        assert list_names(scenario) == []


def test_letter_is_not_issued_while_a_supporter_can_object_to_a_correction(scenario):
    scenario.open()
    scenario.support("Ink Society")
    correcting.confirm(scenario, correcting.propose(scenario), correcting.add_second_staff_user())
    scenario.now()
    scenario.carry()
    scenario.countersign()
    with pytest.raises(Conflict, match="Supporters can still object"):
        scenario.freeze()
    scenario.staff = scenario.at(scenario.staff, AT + timedelta(days=3))
    scenario.freeze()
    assert list_names(scenario) == ["Ink Society"]


@pytest.mark.both_databases
def test_round_without_minimum_stays_open_while_its_link_is_open(scenario):
    scenario.open("no minimum", only=())
    db.run(links.open_link, scenario.staff, letter_id=scenario.letter_id)
    scenario.support("Ink Society")
    assert close_due_rounds(system_actor(AT)) == 0
    close_due_rounds(system_actor(DEADLINE))
    assert scenario.now().state == "carried"


def test_staff_cannot_record_an_answer_for_a_supporter(scenario):
    scenario.open()
    scenario.files = None  # Rejected before any evidence is stored.
    scenario.member_ids.append(scenario.support("Ink Society")[0].member_id)
    with pytest.raises(NotFound, match="not asked to sign"):
        record_answer(scenario, 3, "approve")


@pytest.mark.variation
@pytest.mark.both_databases
def test_sql_statement_count_does_not_grow_with_accepted_answers(scenario):
    scenario.open()
    counts = []
    for size in (1, 2, 30):  # The first fills the caches.
        with count_queries() as counted:
            scenario.support(*(f"Guild {size}-{n}" for n in range(size)))
        counts.append(counted.statements)
    assert counts[2] <= counts[1] + 1  # Appending to the log reads its nodes only at some sizes.


@pytest.mark.variation
def test_staff_record_a_supporters_withdrawal(app, scenario):
    scenario.files = app.extensions["rensho-installation"].files
    scenario.open()
    (accepted,) = scenario.support("Ink Society")
    scenario.member_ids = [accepted.member_id]
    entry = record_answer(scenario, 0, "withdraw")
    confirm(scenario, entry, correcting.add_second_staff_user(entry.at))
    (supporter,) = db.read(supporters.list_all_supporters, scenario.staff, round_id=scenario.round.id)
    assert supporter.state == "withdrawn"


@pytest.mark.parametrize("is_same_signer", [True, False])
def test_supporter_that_withdrew_returns_to_a_later_round_with_one_signer(app, scenario, is_same_signer):
    scenario.files = app.extensions["rensho-installation"].files
    scenario.open()
    answer = make_answer("Ink Society", scenario.shown(scenario.member_ids[0]))
    (first,) = db.run(supporters.accept_answers, scenario.staff, round_id=scenario.round.id, answers=[answer])
    scenario.member_ids = [first.member_id]
    entry = record_answer(scenario, 0, "withdraw")
    confirm(scenario, entry, correcting.add_second_staff_user(entry.at))
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="Too early.")
    scenario.open()
    name, shown = answer.name if is_same_signer else "Kim Lee", scenario.shown(first.member_id)
    answer = replace(answer, supporter_id=first.member_id, name=name, displayed_digests=shown)
    (second,) = db.run(
        supporters.accept_answers, scenario.staff, round_id=scenario.round.id, answers=[answer]
    )
    current = select_current(scenario.round.letter_id, [first.member_id])
    assert db.fetch(lambda session: [row.id for row in session.scalars(current)]) == [second.request_id]
    assert (second.request_id == first.request_id) is is_same_signer
    assert list_names(scenario) == ["Ink Society"]
