"""Prepared answers, and the optional rule that one person prepares an answer and another signs it."""

from dataclasses import replace

import pytest

from portal import db
from portal.core.errors import Conflict, Forbidden, NotFound, StaleDataError, ValidationError
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.signoffs.answers.answer import Answer
from portal.signoffs.answers.preparation import get_latest_prepared_answer, prepare_answer
from portal.signoffs.rounds.closing import cancel_round
from portal.signoffs.tally import current_signoffs
from tests.support.factories import configure
from tests.support.scenario import CONSENTS
from tests.support.signoffs.rounds import add_colleague


@pytest.fixture
def voting(scenario):
    scenario.open()
    return scenario


def prepare(scenario, actor, decision="approve", **more):
    values = {"consents": CONSENTS, "displayed_digests": scenario.shown(actor.member_id), **more}
    shown = values.pop("displayed_digests")
    return db.run(
        prepare_answer,
        actor,
        round_id=scenario.round.id,
        answer=Answer(decision, **values),
        displayed_digests=shown,
    )


def get_latest_prepared(scenario, member=0):
    return db.read(
        lambda s, _a: get_latest_prepared_answer(s, scenario.round.id, scenario.member_ids[member]),
        scenario.staff,
    )


@pytest.mark.variation
def test_prepared_answer_is_stored_but_not_counted(voting):
    clerk = add_colleague(voting, Role.contributor)
    prepared = prepare(voting, clerk)
    assert get_latest_prepared(voting) == prepared
    assert prepared.person_name == "Clerk"
    assert db.read(lambda s, actor: current_signoffs(s, voting.round.id, actor.at), voting.staff) == {}
    assert get_latest_prepared(voting, 1) is None
    replacement = prepare(voting, clerk, "decline", reason="Not  ours.")
    assert get_latest_prepared(voting) == replacement
    assert replacement.content == {
        "decision": "decline",
        "consents": None,
        "reason": "Not ours.",
        "reservation": None,
    }


@pytest.mark.variation
def test_evidence_names_preparer_only_if_prepared_answer_was_signed(voting):
    clerk = add_colleague(voting, Role.contributor)
    prepared = prepare(voting, clerk)
    action = voting.sign(0).document["act"]
    assert action["prepared"]["person"] == {"id": clerk.person_id, "name": "Clerk"}
    assert action["prepared"]["id"] == prepared.id
    assert voting.sign(1).document["act"]["prepared"] is None
    # An answer that differs from the prepared one is attributed to the signatory alone.
    assert voting.sign(0, "abstain").document["act"]["prepared"] is None


@pytest.mark.variation
def test_signatory_may_sign_own_prepared_answer_without_two_person_rule(voting):
    prepare(voting, voting.signatories[voting.member_ids[0]])
    assert voting.sign(0).signoff.approves


def test_two_person_rule_requires_unchanged_answer_prepared_by_colleague(voting):
    configure(two_people=True)
    with pytest.raises(Conflict, match="A colleague must prepare"):
        voting.sign(0)
    signatory = voting.signatories[voting.member_ids[0]]
    prepare(voting, signatory)
    with pytest.raises(Conflict, match="an answer that you prepared"):
        voting.sign(0)
    clerk = add_colleague(voting, Role.contributor)
    prepare(voting, clerk)
    with pytest.raises(Conflict, match="prepared by Clerk without changing it"):
        voting.sign(0, consents={**CONSENTS, "naming": "unnamed"})
    with pytest.raises(Conflict, match="prepared by Clerk without changing it"):
        voting.sign(0, "decline", reason="x")
    assert voting.sign(0).signoff.approves
    # A withdrawal needs no preparation.
    assert voting.withdraw(0)


def test_two_person_rule_treats_accounts_with_same_name_as_one_person(voting):
    configure(two_people=True)
    signatory = voting.signatories[voting.member_ids[0]]
    prepare(voting, add_colleague(voting, Role.contributor, name=f" {signatory.person_name.upper()}"))
    with pytest.raises(Conflict, match="an answer that you prepared"):
        voting.sign(0)
    configure(two_people=False)
    assert voting.sign(0).document["act"]["prepared"] is None


def test_prepared_answer_cannot_be_signed_after_works_list_changes(voting):
    configure(two_people=True)
    clerk = add_colleague(voting, Role.manager)
    prepare(voting, clerk)
    from tests.support.scenario import make_submission

    voting.submissions[voting.member_ids[0]] = make_submission(7)
    with pytest.raises(Conflict, match="A colleague must prepare"):
        voting.sign(0)
    prepare(voting, clerk)
    assert voting.sign(0)


def test_signatorys_own_preparation_supersedes_colleagues(voting):
    """Otherwise a signatory could change the answer and sign it as prepared by the colleague."""
    configure(two_people=True)
    prepare(voting, add_colleague(voting, Role.contributor))
    prepare(voting, voting.signatories[voting.member_ids[0]], consents={**CONSENTS, "naming": "unnamed"})
    with pytest.raises(Conflict):
        voting.sign(0, consents={**CONSENTS, "naming": "unnamed"})
    with pytest.raises(Conflict):
        voting.sign(0)


def test_preparing_answer_is_rejected_if_invalid_stale_unauthorized_or_late(voting):
    clerk = add_colleague(voting, Role.contributor)
    with pytest.raises(ValidationError):
        prepare(voting, clerk, consents={**CONSENTS, "mandate": False})
    with pytest.raises(ValidationError):
        prepare(voting, clerk, "withdraw")
    with pytest.raises(StaleDataError):
        prepare(
            voting,
            clerk,
            displayed_digests=replace(voting.shown(clerk.member_id), revision="sha256:" + "0" * 64),
        )
    with pytest.raises(Forbidden):
        prepare(voting, add_colleague(voting, Role.viewer))
    with pytest.raises(Forbidden):
        prepare(
            voting, replace(voting.staff, member_id=None), displayed_digests=voting.shown(clerk.member_id)
        )
    with pytest.raises(NotFound):
        prepare(voting, replace(clerk, member_id=new_id()), displayed_digests=voting.shown(clerk.member_id))
    db.run(cancel_round, voting.staff, round_id=voting.round.id, reason="x")
    with pytest.raises(Conflict):
        prepare(voting, clerk)
