"""The rules that differ between Standard and Strict assurance."""

from dataclasses import replace

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.core.assurance import Assurance
from portal.core.errors import Forbidden, StepUpRequiredError
from portal.core.permissions import Permission, Role
from portal.identity.login.step_up import perform_step_up
from portal.identity.mfa.verification import SubmittedCredentials
from portal.identity.sessions import open_session
from portal.members.invitations.answers import read_invitation
from portal.members.seats.service import add_seat
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.receipts.layouts import v2 as layout_v2
from portal.signoffs.receipts.layouts.v2_labels import WordingV2
from portal.signoffs.requests.links import open_link
from portal.signoffs.rounds.frame import get_assurance
from portal.signoffs.seat_check import needs_second_person
from portal.wiring.step_up import find_recent_step_up
from tests.support.actors import anonymous_actor
from tests.support.client import submit
from tests.support.factories import PASSWORD, configure
from tests.support.scenarios import corrections
from tests.support.sessions import client_with, ensure_authenticator, start_test_session
from tests.support.signoffs.requests import (
    answer,
    create_account,
    dismiss_requests,
    manage,
    open_vote,
    prove_address,
    send_request,
)


def find_proof(app, scenario, permission=Permission.signoff_place, minutes=1, path=None):
    """Return the proof that a session has this many minutes after signing in."""
    token = start_test_session(scenario.staff.person_id).token
    with app.test_request_context(path or f"/rounds/{scenario.round.id}/sign"):
        return find_recent_step_up(token, permission, "about", anonymous_actor(minutes=minutes))


@pytest.mark.variation
def test_assurance_defaults_to_strict(app, draft):
    configure(assurance=None)  # As in an installation that never chose a level.
    draft.open(deadline=anonymous_actor(days=3).at)
    assert "assurance" not in draft.round.frame
    assert get_assurance(draft.round.frame) is Assurance.strict
    assert find_proof(app, draft) is None
    assert find_proof(app, draft, path="/members") is None


def test_strict_campaign_overrides_standard_installation(app, draft):
    campaign = db.read(campaigns.get_campaign, draft.staff, draft.campaign_id)
    fields = {name: getattr(campaign, name) for name in ("title", "addressee", "summary", "order_rule")}
    db.run(campaigns.update_campaign, draft.staff, campaign_id=campaign.id, **fields, strict=True)
    assert get_assurance(open_vote(draft).round.frame) is Assurance.strict
    assert find_proof(app, draft, path=f"/drafts/{draft.letter_id}") is None
    assert find_proof(app, draft, path="/members") is not None


def test_assurance_level_is_frozen_when_round_opens(app, draft):
    open_vote(draft, "strict")
    configure(assurance="standard")
    assert find_proof(app, draft) is None


def test_sign_in_replaces_step_up_for_15_minutes_at_standard(app, vote):
    assert find_proof(app, vote, minutes=14).from_sign_in
    assert find_proof(app, vote, minutes=16) is None
    for permission in (Permission.countersignature_place, Permission.factor_change):
        assert find_proof(app, vote, permission) is None


def test_evidence_omits_step_up_when_recent_sign_in_was_used(vote):
    actor = vote.at(vote.signatories[vote.member_ids[0]], anonymous_actor().at)
    actor = replace(actor, proof=replace(actor.proof, from_sign_in=True))
    receipt = db.run(submit_signoff, actor, submitted=answer(vote)).document
    assert receipt["act"]["evidence"]["proof"] is None
    printed = dict(layout_v2._list_answer_rows(receipt, WordingV2("en")))
    assert "authority_stated_by" in printed  # The seat was granted without a verified claim.
    assert "authority_verified_by" not in printed


def test_staff_need_a_second_factor_at_standard(app, vote):
    grant = db.run(open_session, anonymous_actor(), person_id=vote.staff.person_id, factors=[])
    assert client_with(app, grant).get("/members").location.startswith("/account/second-factor")


@pytest.mark.variation
def test_sole_staff_user_confirms_own_correction_at_standard(vote):
    assert corrections.confirm(vote, corrections.propose(vote), vote.staff).number == 1


def test_second_person_is_needed_at_strict_or_when_colleague_exists(vote):
    def needs_two(frame):
        return db.read(needs_second_person, vote.staff, frame=frame, permission=Permission.answer_confirm)

    assert (needs_two(vote.round.frame), needs_two({})) == (False, True)
    db.run(add_seat, vote.staff, person_id=create_account().id, member_id=None, roles=[Role.case_manager])
    assert needs_two(vote.round.frame)
    with pytest.raises(Forbidden):
        corrections.confirm(vote, corrections.propose(vote), vote.staff)


def test_signature_request_at_strict_is_invitation_with_step_up_and_enrolment(app, draft):
    vote = open_vote(draft, "strict")
    with pytest.raises(StepUpRequiredError):
        send_request(vote, actor=replace(vote.staff, proof=None))
    with pytest.raises(Forbidden, match="Ask the association"):
        send_request(vote, actor=vote.at(vote.signatories[vote.member_ids[0]], anonymous_actor().at))
    token = send_request(vote)
    assert db.read(open_link, anonymous_actor(), token=token).awaits_enrolment
    client, page = app.test_client(), f"/rounds/{vote.round.id}/sign"
    prove_address(client, f"/invitation/{token}")
    fields = {"answer": "accept", "name": "Kana Mori", "password": PASSWORD}
    assert submit(client, f"/invitation/{token}?next={page}", **fields).location == page
    assert client.get(f"/sign/{token}", follow_redirects=True).request.path == "/account/second-factor"


def test_revoking_a_strict_request_revokes_its_invitation(draft):
    token = send_request(open_vote(draft, "strict"))
    manage(draft, dismiss_requests)
    assert db.read(read_invitation, anonymous_actor(), token=token).state == "revoked"


@pytest.mark.variation
def test_step_up_accepts_correct_password_despite_wrong_code(vote):
    person = create_account()
    ensure_authenticator(person.id)
    credentials = SubmittedCredentials(password=PASSWORD, code="00000")
    token = start_test_session(person.id).token
    proof, _grant = perform_step_up(token, Permission.signoff_place, "about", credentials, anonymous_actor())
    assert [factor.kind for factor in proof.factors] == ["password"]


@pytest.mark.variation
def test_header_sign_in_link_keeps_next_parameter(app):
    assert 'href="/sign-in?next=/members"' in app.test_client().get("/sign-in?next=/members").text
