"""Use cases keep the holder of a link within its letter, and away from what needs an account."""

from dataclasses import replace
from functools import partial

import pytest

from portal import db
from portal.core.actor import Factor, FactorKind
from portal.core.errors import Forbidden, NotFound, ValidationError
from portal.core.ids import new_id
from portal.correspondence.visibility import require_participant
from portal.identity.sessions import load_session
from portal.signoffs.answers import company_names, participation
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.requests import codes
from portal.signoffs.requests.grants import declare_authority, find_granted_role
from portal.signoffs.requests.links import open_link
from portal.signoffs.requests.scope import is_in_scope
from portal.signoffs.requests.service import request_signature
from portal.signoffs.rounds.closing import cancel_round
from tests.support.actors import anonymous_actor
from tests.support.factories import configure
from tests.support.scenarios.link_signer import get_signer_actor
from tests.support.signoffs.requests import answer, open_vote, send_request, start_code_session


def test_link_to_another_letter_cannot_read_declare_or_hand_over(app, vote):
    signer = get_signer_actor(app, vote, send_request(vote))
    actor = replace(signer, grant=replace(signer.grant, round_id=new_id(), letter_id=new_id()))
    with pytest.raises(NotFound):
        db.read(participation.get_own_stage, actor, round_id=vote.round.id)
    with pytest.raises(NotFound):
        db.run(declare_authority, actor, round_id=vote.round.id, title="General Counsel")
    with pytest.raises(NotFound):
        send_request(vote, "chief@company.example", actor=actor)


def test_link_alone_cannot_sign_prepare_read_correspondence_or_invite(app, vote):
    actor = get_signer_actor(app, vote, send_request(vote))
    with pytest.raises(ValidationError):  # The signer has not declared their authority.
        db.run(submit_signoff, actor, submitted=answer(vote))
    with pytest.raises(Forbidden, match="user account"):
        db.run(company_names.prepare_name, actor, round_id=vote.round.id, expected_digest="")
    with pytest.raises(NotFound):
        db.read(require_participant, actor, vote.campaign_id)
    configure(second_factor_for_all=True)
    with pytest.raises(Forbidden, match="needs an account"):
        send_request(vote, "chief@company.example", actor=actor)


def test_code_is_reused_only_for_its_address_for_fifteen_minutes_while_its_request_lasts(vote):
    opened = start_code_session(send_request(vote))
    same, other = send_request(vote, member=1), send_request(vote, "other@company.example", 2)

    def reuse(token, **later):
        return db.run(codes.reuse_code, anonymous_actor(**later), token=token, session_tokens=[opened.token])

    assert reuse(same).person_id == opened.person_id
    with pytest.raises(Forbidden):
        reuse(other)
    with pytest.raises(Forbidden):
        reuse(same, minutes=16)
    send_request(vote, "successor@company.example")
    with pytest.raises(Forbidden):
        reuse(same)


def test_code_is_still_reused_after_a_hand_over_that_keeps_the_link(vote):
    token, other = send_request(vote), send_request(vote, member=1)
    opened = start_code_session(token)
    signer = vote.signatories[vote.member_ids[0]]
    send_request(
        vote, "zoe@company.example", actor=signer, use_case=partial(request_signature, keep_copied=True)
    )
    assert db.run(codes.reuse_code, anonymous_actor(), token=other, session_tokens=[opened.token])


def test_link_of_a_standard_round_does_not_reach_a_strict_one(app, vote):
    grant = get_signer_actor(app, vote, send_request(vote)).grant
    db.run(cancel_round, vote.staff, round_id=grant.round_id, reason="Starting again.")
    round_ids = grant.round_id, open_vote(vote, "strict").round.id
    configure(assurance="standard")
    assert [db.fetch(is_in_scope, grant, "signoffs.sign", {"round_id": key}) for key in round_ids] == [
        True,
        False,
    ]


def test_request_gives_an_account_no_role_once_expired_or_without_a_required_second_factor(vote):
    token = send_request(vote)
    request_id = db.read(open_link, anonymous_actor(), token=token).id
    user = db.fetch(load_session, start_code_session(token).token, anonymous_actor().at, touch=False)
    user = replace(user, factors=(Factor(FactorKind.password, user.created_at),))

    def find_role(**later):
        return db.read(find_granted_role, anonymous_actor(**later), request_id=request_id, user=user)

    assert find_role()
    assert find_role(days=400) is None
    configure(second_factor_for_all=True)
    assert find_role() is None
