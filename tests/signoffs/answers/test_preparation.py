"""An answer is prepared by one person and signed by another; where the association wants that, not otherwise."""

from dataclasses import replace

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, NotFound, StaleDataError, ValidationError
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.members import service as members
from portal.signoffs import service as signoffs
from tests.conftest import make_act
from tests.members.conftest import make_person
from tests.signoffs.stage import AT, CONSENTS


@pytest.fixture
def voting(stage):
    stage.open()
    return stage


def want_two(stage, wanted=True):
    one = db.read(lambda s, _a: members.get_association(s), stage.staff)
    db.run(
        members.set_association, system_actor(AT), names=one.names, code=one.code, address=one.address, contact=one.contact,
        choices={"two_people": wanted},
    )  # fmt: skip


def colleague(stage, *roles, member=0, name="Clerk"):
    person = make_person(f"{new_id()}@example.example", name)
    member_id = stage.member_ids[member]
    db.run(members.add_seat, system_actor(AT), person_id=person.id, member_id=member_id, roles=roles)
    return make_act(*roles, person_id=person.id, person_name=name, member_id=member_id, at=AT)


def prepare(stage, act, decision="approve", **more):
    values = {"consents": CONSENTS, "shown": stage.shown(act.member_id), **more}
    return db.run(signoffs.prepare_answer, act, round_id=stage.round.id, decision=decision, **values)


def latest(stage, member=0):
    return db.read(
        lambda s, _a: signoffs.get_latest_prepared_answer(s, stage.round.id, stage.member_ids[member]),
        stage.staff,
    )


def test_what_is_prepared_waits_and_commits_nobody(voting):
    clerk = colleague(voting, Role.contributor)
    prepared = prepare(voting, clerk)
    assert latest(voting) == prepared
    assert prepared.person_name == "Clerk"
    assert db.read(lambda s, act: signoffs.current_signoffs(s, voting.round.id, act.at), voting.staff) == {}
    assert latest(voting, 1) is None
    again = prepare(voting, clerk, "decline", reason="Not  ours.")
    assert latest(voting) == again
    assert again.content == {
        "decision": "decline",
        "consents": None,
        "reason": "Not ours.",
        "reservation": None,
    }


def test_the_evidence_says_who_prepared_it(voting):
    clerk = colleague(voting, Role.contributor)
    prepared = prepare(voting, clerk)
    act = voting.sign(0).document["act"]
    assert act["prepared"]["person"] == {"id": clerk.person_id, "name": "Clerk"}
    assert act["prepared"]["id"] == prepared.id
    assert voting.sign(1).document["act"]["prepared"] is None
    # something else than what was prepared is the signatory's own
    assert voting.sign(0, "abstain").document["act"]["prepared"] is None


def test_without_the_setting_one_person_may_do_both(voting):
    prepare(voting, voting.signatories[voting.member_ids[0]])
    assert voting.sign(0).signoff.approves


def test_two_people_are_two_people(voting):
    want_two(voting)
    with pytest.raises(Conflict, match="A colleague must prepare"):
        voting.sign(0)
    me = voting.signatories[voting.member_ids[0]]
    prepare(voting, me)
    with pytest.raises(Conflict, match="an answer that you prepared"):
        voting.sign(0)
    clerk = colleague(voting, Role.contributor)
    prepare(voting, clerk)
    with pytest.raises(Conflict, match="prepared by Clerk without changing it"):
        voting.sign(0, consents={**CONSENTS, "naming": "unnamed"})
    with pytest.raises(Conflict, match="prepared by Clerk without changing it"):
        voting.sign(0, "decline", reason="x")
    assert voting.sign(0).signoff.approves
    # taking it back needs no preparation: silence is not signed
    assert voting.withdraw(0)


def test_one_with_two_accounts_is_not_two_people(voting):
    want_two(voting)
    me = voting.signatories[voting.member_ids[0]]
    prepare(voting, colleague(voting, Role.contributor, name=f" {me.person_name.upper()}"))
    with pytest.raises(Conflict, match="an answer that you prepared"):
        voting.sign(0)
    want_two(voting, wanted=False)
    assert voting.sign(0).document["act"]["prepared"] is None


def test_what_was_prepared_for_another_text_is_not_signed_for_this_one(voting):
    want_two(voting)
    clerk = colleague(voting, Role.manager)
    prepare(voting, clerk)
    from tests.signoffs.stage import make_submission

    voting.submissions[voting.member_ids[0]] = make_submission(7)
    with pytest.raises(Conflict, match="A colleague must prepare"):
        voting.sign(0)
    prepare(voting, clerk)
    assert voting.sign(0)


def test_a_preparation_by_oneself_replaces_a_colleagues(voting):
    """Else a signatory could change the answer after the colleague, and sign the older one's name under it."""
    want_two(voting)
    prepare(voting, colleague(voting, Role.contributor))
    prepare(voting, voting.signatories[voting.member_ids[0]], consents={**CONSENTS, "naming": "unnamed"})
    with pytest.raises(Conflict):
        voting.sign(0, consents={**CONSENTS, "naming": "unnamed"})
    with pytest.raises(Conflict):
        voting.sign(0)


def test_what_is_refused(voting):
    clerk = colleague(voting, Role.contributor)
    with pytest.raises(ValidationError):
        prepare(voting, clerk, consents={**CONSENTS, "mandate": False})
    with pytest.raises(ValidationError):
        prepare(voting, clerk, "withdraw")
    with pytest.raises(StaleDataError):
        prepare(voting, clerk, shown=replace(voting.shown(clerk.member_id), revision="sha256:" + "0" * 64))
    with pytest.raises(Forbidden):
        prepare(voting, colleague(voting, Role.viewer))
    with pytest.raises(Forbidden):
        prepare(voting, replace(voting.staff, member_id=None), shown=voting.shown(clerk.member_id))
    with pytest.raises(NotFound):
        prepare(voting, replace(clerk, member_id=new_id()), shown=voting.shown(clerk.member_id))
    db.run(signoffs.cancel_round, voting.staff, round_id=voting.round.id, reason="x")
    with pytest.raises(Conflict):
        prepare(voting, clerk)
