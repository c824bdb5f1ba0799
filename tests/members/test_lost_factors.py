"""Who has lost every second factor, and no recovery code is left: an administrator takes them away."""

from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import StepUpProof, step_up_binding, system_actor
from portal.core.errors import Conflict, Forbidden, StepUpRequiredError
from portal.core.permissions import Permission, Role
from portal.identity import service as identity
from portal.members import service as members
from tests.conftest import make_act
from tests.members.conftest import PASSWORD, give_seat, make_member, make_person
from tests.support.sessions import ensure_authenticator, start_test_session


@pytest.fixture
def lost(database, inbox):
    """Somebody with an app, who commits a company."""
    person = make_person(password=PASSWORD)
    give_seat(person, make_member(), Role.signatory, authority="President")
    ensure_authenticator(person.id)
    return person


def administrator(person_id=None, **more):
    return make_act(Role.administrator, person_id=person_id or make_person("admin@a.example", "A").id, **more)


def has(person) -> bool:
    return db.read(lambda s, _a: identity.has_second_factor(s, person.id), system_actor(datetime.now(UTC)))


@pytest.mark.asvs("6.4.4")
def test_new_ones_are_set_up_after_the_password(lost):
    token = start_test_session(lost.id).token
    act = administrator()
    assert has(lost)
    db.run(members.reset_person_factors, act, person_id=lost.id)
    assert not has(lost)
    assert db.read(lambda s, a: identity.load_session(s, token, a.at), act) is None
    entered = identity.sign_in(make_act(at=act.at), email=lost.email, password=PASSWORD)
    assert isinstance(entered, identity.SessionGrant)  # no second step; the pages lead to the set-up
    with pytest.raises(Conflict, match="has not set up two-step verification"):
        db.run(members.reset_person_factors, act, person_id=lost.id)


@pytest.mark.parametrize("role", [Role.case_manager, Role.counsel, Role.officer, Role.auditor, Role.manager])
def test_only_an_administrator_may(lost, role):
    with pytest.raises(Forbidden):
        db.run(members.reset_person_factors, make_act(role), person_id=lost.id)
    assert has(lost)


def test_not_ones_own_and_not_without_a_proof_for_this_person(lost):
    with pytest.raises(Forbidden):
        db.run(members.reset_person_factors, administrator(lost.id), person_id=lost.id)
    other = StepUpProof(Permission.person_manage, step_up_binding("somebody else"), datetime.now(UTC))
    for proof in (None, other):
        with pytest.raises(StepUpRequiredError):
            db.run(members.reset_person_factors, administrator(make_person(f"{proof is None}@a.example").id, proof=proof), person_id=lost.id)  # fmt: skip
    assert has(lost)
