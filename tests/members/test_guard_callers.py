"""Use cases that give or end access check the step-up and the company themselves, after reading the data."""

from dataclasses import replace
from functools import partial

import pytest

from portal import db
from portal.core.assurance import Assurance
from portal.core.errors import Forbidden, NotFound, StepUpRequiredError
from portal.core.permissions import Role
from portal.identity.mfa import service as mfa
from portal.identity.people.service import get_people
from portal.members.invitations import contacts, signers
from portal.members.people import access
from portal.members.registry.service import create_member
from portal.members.registry.validation import MemberRow
from portal.members.seats.service import add_seat
from portal.members.setup.settings import change_assurance
from tests.support.actors import make_actor
from tests.support.refusals import find_unrefused
from tests.support.scenario import AT, build_scenario


def list_calls(scenario, actor):
    """Return the ways in which *actor* might invite someone to the first company, or remove its signer."""
    member_id = scenario.member_ids[0]
    person_id = scenario.signatories[member_id].person_id
    email = db.fetch(get_people, [person_id])[person_id].email
    invitee = signers.Invitee(member_id, "Aiko Mori", "aiko@company.example", "en", "")
    return {
        "invite a signer": partial(
            db.run, signers.invite_unless_seated, actor, invitee, Role.signatory, binding=None
        ),
        "add a seat": partial(
            db.run,
            add_seat,
            actor,
            person_id=scenario.officers[0].person_id,
            member_id=member_id,
            roles=[Role.viewer],
        ),
        "invite a manager": partial(db.run, signers.invite_manager, actor, invitee, binding=None),
        "end access": partial(
            db.run, access.end_access, actor, member_id=member_id, email=email, binding="x"
        ),
        "remove an account": partial(db.run, access.remove_account, actor, member_id, email, binding="x"),
    }


def test_giving_or_ending_access_at_strict_assurance_needs_step_up(database):
    scenario = build_scenario(assurance="strict")
    staff = replace(scenario.staff, proof=None)
    calls = list_calls(scenario, staff) | {
        "invite contacts": partial(db.run, contacts.invite_contacts, staff),
        "lower the assurance": partial(db.run, change_assurance, staff, level=Assurance.standard),
    }
    assert find_unrefused(calls, StepUpRequiredError, "") == {}


def test_manager_cannot_give_or_end_access_at_another_company(database):
    scenario = build_scenario(assurance="strict")
    manager = make_actor(Role.manager, member_id=scenario.member_ids[1], at=AT)
    assert find_unrefused(list_calls(scenario, manager), NotFound, "") == {}


def test_changing_a_second_factor_needs_step_up(database):
    user = replace(build_scenario().staff, proof=None)
    calls = {
        "remove the app": partial(db.run, mfa.remove_app, user, session_id="", needed=False),
        "renew recovery codes": partial(db.run, mfa.renew_recovery_codes, user),
        "add a passkey": partial(db.run, mfa.add_passkey, user, token="", answer="", name="Laptop"),
    }
    assert find_unrefused(calls, StepUpRequiredError, "") == {}


def test_viewer_is_invited_only_by_staff_or_the_companys_own_manager(database):
    scenario = build_scenario()
    own, other = scenario.member_ids[:2]
    invitee = signers.Invitee(own, "Aiko Mori", "aiko@company.example", "en", "")
    with pytest.raises(Forbidden):
        db.run(signers.invite_viewer, scenario.signatories[own], invitee)
    with pytest.raises(NotFound):
        db.run(signers.invite_viewer, make_actor(Role.manager, member_id=other, at=AT), invitee)


def test_inviting_a_corrected_contact_at_strict_assurance_needs_step_up(database):
    staff = build_scenario(assurance="strict").staff
    row = MemberRow({"en": "Echo"}, contact_email="legal@echo.example")
    member = db.run(create_member, staff, row=row, require_reading=False)
    with pytest.raises(StepUpRequiredError):
        db.run(
            contacts.invite_corrected_contact, replace(staff, proof=None), member_id=member.id, binding="x"
        )
