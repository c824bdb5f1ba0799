"""Use cases keep the holder of a link within its letter, and away from what needs an account."""

from dataclasses import replace

import pytest

from portal import db
from portal.core.errors import Forbidden, NotFound, ValidationError
from portal.core.ids import new_id
from portal.correspondence.visibility import require_participant
from portal.signoffs.answers import company_names, participation
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.requests import codes
from portal.signoffs.requests.grants import declare_authority
from tests.support.actors import anonymous_actor
from tests.support.factories import configure
from tests.support.scenarios.link_signer import get_signer_actor
from tests.support.signoffs.requests import answer, send_request, start_code_session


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
