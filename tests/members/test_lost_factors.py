"""An administrator resets the second factors of a user who has lost them all and has no recovery code."""

from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import StepUpProof, step_up_binding, system_actor
from portal.core.errors import Conflict, Forbidden, StepUpRequiredError
from portal.core.permissions import Permission, Role
from portal.identity import accounts
from portal.identity.login.service import sign_in
from portal.identity.sessions import SessionGrant, load_session
from portal.members.accounts import reset_person_factors
from tests.support.actors import make_actor
from tests.support.factories import PASSWORD, give_seat, make_member, make_person
from tests.support.sessions import ensure_authenticator, start_test_session


@pytest.fixture
def signatory(database, inbox):
    """A signatory with an authenticator app."""
    person = make_person(password=PASSWORD)
    give_seat(person, make_member(), Role.signatory, authority="President")
    ensure_authenticator(person.id)
    return person


def administrator(person_id=None, **more):
    return make_actor(
        Role.administrator, person_id=person_id or make_person("admin@a.example", "A").id, **more
    )


def has_second_factor(person) -> bool:
    return db.read(lambda s, _a: accounts.has_second_factor(s, person.id), system_actor(datetime.now(UTC)))


@pytest.mark.asvs("6.4.4")
def test_factor_reset_ends_sessions_and_allows_password_sign_in(signatory):
    token = start_test_session(signatory.id).token
    actor = administrator()
    assert has_second_factor(signatory)
    db.run(reset_person_factors, actor, person_id=signatory.id)
    assert not has_second_factor(signatory)
    assert db.read(lambda s, a: load_session(s, token, a.at), actor) is None
    grant = sign_in(make_actor(at=actor.at), email=signatory.email, password=PASSWORD)
    assert isinstance(grant, SessionGrant)  # No second factor is requested.
    with pytest.raises(Conflict, match="has not set up two-step verification"):
        db.run(reset_person_factors, actor, person_id=signatory.id)


@pytest.mark.variation
@pytest.mark.parametrize("role", [Role.case_manager, Role.counsel, Role.officer, Role.auditor, Role.manager])
def test_only_administrator_can_reset_second_factors(signatory, role):
    with pytest.raises(Forbidden):
        db.run(reset_person_factors, make_actor(role), person_id=signatory.id)
    assert has_second_factor(signatory)


def test_factor_reset_requires_another_user_and_step_up_for_that_user(signatory):
    with pytest.raises(Forbidden):
        db.run(reset_person_factors, administrator(signatory.id), person_id=signatory.id)
    wrong_proof = StepUpProof(Permission.person_manage, step_up_binding("somebody else"), datetime.now(UTC))
    for proof in (None, wrong_proof):
        with pytest.raises(StepUpRequiredError):
            db.run(
                reset_person_factors,
                administrator(make_person(f"{proof is None}@a.example").id, proof=proof),
                person_id=signatory.id,
            )
    assert has_second_factor(signatory)
