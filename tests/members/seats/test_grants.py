"""Whoever grants a seat proves who they are, for just this grant: who, where, as what (decision 0014)."""

import itertools
import re
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import StepUpProof, step_up_binding, step_up_binding_with_input, system_actor
from portal.core.errors import StepUpRequiredError
from portal.core.permissions import STEP_UP_MAX_AGE, Permission, Role
from portal.identity import service as identity
from portal.members import service as members
from portal.members.invitations.service import get_invitation_binding
from portal.members.models import Invitation, Seat
from tests.conftest import make_act
from tests.identity.mfa.authenticator import SoftwareAuthenticator
from tests.identity.pages import Browser
from tests.members.conftest import AT, PASSWORD, give_seat, make_member, make_person, read_invitation_tokens
from tests.members.invitations.test_service import ALL, house, invite, stranger
from tests.members.views.test_registry import app
from tests.support.sessions import (
    client_for,
    ensure_authenticator,
    next_code,
    restore_step_up,
    start_test_session,
)

__all__ = ["app", "house"]
ASKED = 'class="field proof"'
SEND, SEATS = Permission.invitation_send, Permission.seat_manage
AYA, NEXT = "aya@mizuki.example", "next@mizuki.example"
_NUMBERS = itertools.count()


def manager_of(member, proof: StepUpProof | None = None):
    """An act of somebody who manages the member's seats, with this proof and no other."""
    person = make_person(f"boss{next(_NUMBERS)}@mizuki.example", "束 長")
    give_seat(person, member, Role.manager)
    return replace(make_act(Role.manager, person_id=person.id, member_id=member.id, at=AT), proof=proof)


def proof(about: str, permission: Permission = SEND, at=AT) -> StepUpProof:
    return StepUpProof(permission, about, at)


def with_proof(act, given: StepUpProof):
    return replace(act, proof=given)


def rows() -> list:
    """All invitations and seats, as they are."""
    with db.get_database().readers() as session:
        return [
            tuple(row)
            for table in (Invitation.__table__, Seat.__table__)
            for row in session.execute(sa.select(table).order_by(table.c.id))
        ]


def refused(use_case, act, *proofs: StepUpProof | None, **given) -> None:
    """None of the proofs is one for this grant; nothing came of it."""
    before = rows()
    for one in proofs:
        with pytest.raises(StepUpRequiredError):
            db.run(use_case, replace(act, proof=one), **given)
    assert rows() == before


OLD = AT - STEP_UP_MAX_AGE - timedelta(seconds=1)


@pytest.mark.asvs("7.5.3", "8.2.1")
def test_an_invitation_needs_a_proof_of_its_address_its_member_and_its_roles(house):
    act = manager_of(house)
    roles = [Role.viewer, Role.signatory]
    right = get_invitation_binding(house.id, AYA, roles)
    given = {"email": AYA, "name": "Aya", "roles": roles, "member_id": house.id, "authority": "Director"}
    refused(
        members.invite_person, act, None, proof(right, at=OLD), proof(right, SEATS), proof(""),
        proof(get_invitation_binding(house.id, NEXT, roles)), proof(get_invitation_binding(None, AYA, roles)),
        proof(get_invitation_binding(house.id, AYA, [Role.viewer])), proof(get_invitation_binding(house.id, AYA, ALL)), **given,
    )  # fmt: skip
    sent = db.run(members.invite_person, with_proof(act, proof(right)), **given)
    assert (sent.email, sent.roles) == (AYA, frozenset(roles))


def test_letter_case_and_the_order_of_roles_make_no_difference(house):
    one = get_invitation_binding(house.id, " Aya@Mizuki.example", [Role.viewer, Role.manager])
    assert one == get_invitation_binding(house.id, AYA, [Role.manager, Role.viewer])
    assert one != get_invitation_binding(house.id, AYA, [Role.manager])
    assert step_up_binding_with_input("x", ["a", "b"]) != step_up_binding_with_input("x", ["a"], ["b"])


def test_a_list_needs_a_proof_of_just_what_its_preview_showed(house):
    act = make_act(Role.case_manager, person_id=make_person("staff@alliance.example").id, at=AT)
    lines, _ = members.read_invitation_lines(f"mizuki, {AYA}, Aya\nmizuki, {NEXT}, Next")
    given = {"lines": lines, "roles": [Role.viewer], "language": "en"}
    plan = db.read(members.plan_invitations, act, **given)
    right, given = step_up_binding(members.BULK_INVITE_BINDING, plan.digest), {**given, "shown": plan.digest}
    refused(
        members.invite_many, act, None, proof(right, at=OLD), proof(step_up_binding(members.BULK_INVITE_BINDING, "another")),
        proof(get_invitation_binding(house.id, AYA, [Role.viewer])), **given,
    )  # fmt: skip
    assert len(db.run(members.invite_many, with_proof(act, proof(right)), **given)) == 2


def test_another_address_needs_a_proof_of_it(house):
    act = manager_of(house)
    sent = invite(house, roles=[Role.viewer])
    given = {"invitation_id": sent.id, "email": NEXT}
    settled = step_up_binding(members.ADDRESS_CORRECTION_BINDING, sent.id)
    right = step_up_binding_with_input(settled, [NEXT])
    refused(
        members.correct_invitation_email, act, None, proof(right, at=OLD), proof(step_up_binding_with_input(settled, [AYA])),
        proof(get_invitation_binding(house.id, NEXT, [Role.viewer])), **given,
    )  # fmt: skip
    assert db.run(members.correct_invitation_email, with_proof(act, proof(right)), **given).email == NEXT


def test_the_colleague_named_is_invited_with_a_proof_of_whom(house, inbox):
    act = manager_of(house)
    sent = invite(house, roles=[Role.viewer])
    (token,) = read_invitation_tokens(inbox)
    db.run(members.redirect_invitation, stranger(), token=token, name="Next", email=NEXT)
    given = {"invitation_id": sent.id}
    right = step_up_binding(*members.get_referral_binding_parts(sent.id, NEXT))
    wrong = step_up_binding(*members.get_referral_binding_parts(sent.id, AYA))
    refused(members.invite_referred_colleague, act, None, proof(right, at=OLD), proof(wrong), **given)
    assert db.run(members.invite_referred_colleague, with_proof(act, proof(right)), **given).email == NEXT


def test_a_seat_is_handed_over_changed_and_ended_each_with_its_own_proof(house):
    act = manager_of(house)
    seat = give_seat(make_person(AYA), house, Role.viewer)
    hand_over = step_up_binding_with_input(step_up_binding("hand over", seat.id), [NEXT])
    roles = step_up_binding_with_input(step_up_binding("roles", seat.id), ["contributor"])
    end = step_up_binding("end", seat.id)
    each = {
        members.hand_over: (hand_over, {"email": NEXT, "name": "Next"}),
        members.grant_roles: (roles, {"roles": [Role.contributor]}),
        members.end_seat: (end, {}),
    }
    for use_case, (right, given) in each.items():
        wrong = [proof(one, SEATS) for one, _ in each.values() if one != right]
        wrong += [proof(step_up_binding(seat.id), SEATS), proof(right, SEATS, OLD), proof(right, SEND)]
        refused(use_case, act, None, *wrong, seat_id=seat.id, **given)
        db.run(use_case, with_proof(act, proof(right, SEATS)), seat_id=seat.id, **given)


def test_more_roles_than_were_proved_are_not_given(house):
    act = manager_of(house)
    seat = give_seat(make_person(AYA), house, Role.viewer)
    proved = proof(step_up_binding_with_input(step_up_binding("roles", seat.id), ["viewer"]), SEATS)
    refused(members.grant_roles, act, proved, seat_id=seat.id, roles=[Role.viewer, Role.manager])


def test_what_grants_nothing_needs_none(house):
    act = manager_of(house)
    sent = invite(house, roles=[Role.viewer])
    db.run(members.resend_invitation, act, invitation_id=sent.id)
    db.run(members.set_reminders, act, invitation_id=sent.id, remind=False)
    db.run(members.revoke_invitation, act, invitation_id=sent.id)


# --- on the pages ---------------------------------------------------------------------------------


@pytest.fixture
def boss(app):
    """A manager of Mizuki whose phone shows codes, in a browser; forms ask for proofs."""
    restore_step_up(app)
    member = make_member()
    person = make_person("boss@mizuki.example", "束 長", PASSWORD)
    seat = give_seat(person, member, Role.manager)
    ensure_authenticator(person.id)
    browser = Browser(app)
    browser.client = client_for(app, person.id, seat.id)
    browser.path, browser.member, browser.person = f"/members/{member.id}/invite", member, person
    return browser


FIELDS = {"name": "Aya", "roles": ["viewer"], "language": "en"}


def code() -> dict[str, str]:
    return {"code": next_code("boss@mizuki.example")}


def test_the_page_asks_in_the_same_form_and_keeps_what_was_typed(boss):
    assert ASKED in boss.get(boss.path)
    text = boss.post(boss.path, 422, email=AYA, **FIELDS)
    assert f'value="{AYA}"' in text
    assert ASKED in text
    assert boss.post(boss.path, email=AYA, **FIELDS, **code()) == f"/members/{boss.member.id}"


def test_a_proof_that_was_given_is_for_that_address_alone(boss):
    """The first try is refused for another reason; then a proof stands, for this person and no other."""
    invite(boss.member, system_actor(datetime.now(UTC)), email=AYA, roles=[Role.viewer])  # it has not expired
    assert ASKED not in boss.post(boss.path, 422, email=AYA, **FIELDS, **code())
    boss.post(boss.path, 422, email=NEXT, **FIELDS)
    assert [row.email for row in _invitations()] == [AYA]


def with_passkey(browser) -> SoftwareAuthenticator:
    """A passkey of whoever is signed in in this browser."""
    device, entered = SoftwareAuthenticator(), start_test_session(browser.person.id)
    act = make_act(person_id=browser.person.id, at=datetime.now(UTC))
    act = replace(
        act, proof=StepUpProof(Permission.factor_change, step_up_binding(browser.person.id), act.at)
    )
    options = db.run(identity.create_registration_options, act, session_id=entered.session_id)
    db.run(
        identity.add_passkey,
        act,
        token=entered.token,
        answer=device.makes(options),
        name="Phone",
        recovery=(),
    )
    return device


def signed(browser, device: SoftwareAuthenticator, **typed) -> str:
    """What the page's script gets from the passkey for these fields of the form."""
    page = browser.get(browser.path)
    place = re.search(r'data-for="([^"]+)" data-about="([^"]+)" data-typed="([^"]+)"', page)
    fields = {f"typed-{name}": typed[name] for name in place[3].split()}
    answer = browser.client.post(
        "/passkeys/options",
        data={"csrf_token": browser.token(browser.path), "for": place[1], "about": place[2],
              "typed": place[3].split(), **fields},
    )  # fmt: skip
    return device.signs(answer.get_data(as_text=True))


def test_a_passkey_signs_what_is_in_the_form_by_then(boss):
    """The script sends the fields along that the act is about; what is changed after that is not signed."""
    device = with_passkey(boss)
    for email, roles in ((NEXT, ["viewer"]), (AYA, ["viewer", "manager"])):
        answer = signed(boss, device, email=AYA, roles=["viewer"])
        boss.post(boss.path, 422, **{**FIELDS, "email": email, "roles": roles}, passkey=answer)
    assert _invitations() == []
    answer = signed(boss, device, email=" AYA@mizuki.example ", roles=["viewer"])
    boss.post(boss.path, **FIELDS, email=AYA, passkey=answer)
    assert [row.email for row in _invitations()] == [AYA]


def _invitations():
    with db.get_database().readers() as session:
        return list(session.scalars(sa.select(Invitation)))


@pytest.mark.parametrize("path", ["address", "named"])
def test_the_pages_of_one_invitation_ask_too(boss, path, tmp_path):
    sent = invite(boss.member, email=AYA, roles=[Role.viewer])
    here = f"/invitations/{sent.id}"
    given = {"email": NEXT} if path == "address" else {}
    if path == "named":
        token = read_invitation_tokens(tmp_path / "outbox")[-1]
        db.run(members.redirect_invitation, stranger(), token=token, name="Next", email=NEXT)
    page = here if path == "named" else f"{here}/{path}"
    assert ASKED in boss.get(page)
    answer = boss.post(f"{here}/{path}", 401 if path == "named" else 422, page=page, **given)
    assert ASKED in answer
    assert re.search(r"<details class=.ask ask-primary. open", answer) or path == "address"
    boss.post(f"{here}/{path}", page=page, **given, **code())
    assert NEXT in [row.email for row in _invitations()]
