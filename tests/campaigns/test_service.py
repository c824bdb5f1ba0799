"""Creating a campaign, inviting members, participation, stage transitions and visibility to uninvited members."""

from dataclasses import replace

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.models import PARTICIPATION_TRANSITIONS, STAGE_TRANSITIONS, ParticipationState, Stage
from portal.campaigns.participation import (
    answer_invitation,
    end_participation,
    invite_members,
    list_participants,
    require_joined,
)
from portal.core.errors import Conflict, Forbidden, NotFound, ValidationError
from portal.core.ids import new_id
from portal.core.permissions import Role
from tests.support.campaigns import Actors, create_actors

CAMPAIGN_FIELDS = {
    "title": {"en": "Fable Video 2", "ja": "動画生成モデル"},
    "addressee": {
        "names": {"en": "Fable Systems Inc."},
        "office": None,
        "person": None,
        "address": {"en": ["1 Example Street"]},
        "email": None,
    },
    "summary": {"en": "Clips like our members' films."},
    "order_rule": "gojuon",
}


@pytest.fixture
def actors(database) -> Actors:
    return create_actors()


def create(actors, **changes):
    return db.run(campaigns.create_campaign, actors.staff, **{**CAMPAIGN_FIELDS, **changes})


def invite(actors, campaign, *invited):
    return db.run(
        invite_members,
        actors.staff,
        campaign_id=campaign.id,
        member_ids=[a.member_id for a in invited],
    )


def answer(actors, campaign, actor, *, join=True, reason=""):
    return db.run(
        answer_invitation,
        actor,
        campaign_id=campaign.id,
        member_id=actor.member_id,
        join=join,
        reason=reason,
    )


def list_log_kinds(session, _actor):
    return list(session.scalars(sa.text("SELECT kind FROM log_entry ORDER BY position")))


@pytest.mark.both_databases
def test_invited_members_join_decline_and_leave_and_each_step_is_logged(actors):
    campaign = create(actors)
    assert (campaign.stage, campaign.title["ja"], campaign.order_rule) == (
        Stage.outreach,
        "動画生成モデル",
        "gojuon",
    )
    assert invite(actors, campaign, actors.member, actors.other_member) == 2
    assert invite(actors, campaign, actors.member) == 0
    assert answer(actors, campaign, actors.member).state == "joined"
    assert answer(actors, campaign, actors.member).state == "joined"  # Idempotent.
    assert (
        answer(actors, campaign, actors.other_member, join=False, reason="Not our product.").reason
        == "Not our product."
    )
    assert answer(actors, campaign, actors.other_member).state == "joined"
    left = db.run(
        end_participation,
        actors.other_member,
        campaign_id=campaign.id,
        member_id=actors.other_member.member_id,
        reason="Settled.",
    )
    assert left.state == "left"
    with pytest.raises(Conflict):
        answer(actors, campaign, actors.other_member)
    participants = db.fetch(list_participants, campaign.id)
    assert sorted(participant.state for participant in participants) == ["joined", "left"]
    assert db.read(list_log_kinds, actors.staff) == [
        "campaigns:campaign:created",
        "campaigns:participation:invited",
        "campaigns:participation:invited",
        "campaigns:participation:joined",
        "campaigns:participation:declined",
        "campaigns:participation:joined",
        "campaigns:participation:left",
    ]


@pytest.mark.both_databases
def test_invited_users_get_one_email_even_if_invited_twice(actors):
    campaign = create(actors)
    invite(actors, campaign, actors.member)
    invite(actors, campaign, actors.member, actors.other_member)
    messages = db.read(
        lambda s, _a: s.execute(sa.text("SELECT recipient, template FROM message ORDER BY recipient")).all(),
        actors.staff,
    )
    assert sorted(messages) == sorted(
        (f"{a.person_id}@member.example", "campaigns/invited") for a in (actors.member, actors.other_member)
    )


@pytest.mark.parametrize(
    "changes",
    [
        {"title": {"en": " "}},
        {"addressee": {"names": {"en": " "}}},
        {"addressee": {"names": {}, "office": {"en": "Legal"}}},
        {"addressee": {"names": {}, "address": {"en": ["1 Example Street"]}}},
        {"addressee": {}},
        {"order_rule": "by_size"},
    ],
)
def test_campaign_with_invalid_title_addressee_or_order_rule_is_rejected(actors, changes):
    with pytest.raises(ValidationError):
        create(actors, **changes)
    campaign = create(actors)
    with pytest.raises(ValidationError):
        db.run(
            campaigns.update_campaign,
            actors.staff,
            campaign_id=campaign.id,
            **{**CAMPAIGN_FIELDS, **changes},
        )


@pytest.mark.both_databases
def test_campaign_can_be_edited_and_advanced_but_not_moved_back(actors):
    campaign = create(actors)
    edited = db.run(
        campaigns.update_campaign,
        actors.staff,
        campaign_id=campaign.id,
        **{**CAMPAIGN_FIELDS, "order_rule": "alphabetical"},
    )
    assert edited.order_rule == "alphabetical"
    assert (
        db.run(campaigns.move_stage, actors.staff, campaign_id=campaign.id, stage=Stage.letter).stage
        is Stage.letter
    )
    with pytest.raises(Conflict):
        db.run(campaigns.move_stage, actors.staff, campaign_id=campaign.id, stage=Stage.outreach)


@pytest.mark.parametrize("old", list(Stage))
def test_stage_transitions_move_forward_except_to_litigation(old):
    order = list(Stage)
    assert all(order.index(new) > order.index(old) for new in STAGE_TRANSITIONS[old] - {Stage.litigation})
    assert set(STAGE_TRANSITIONS) == set(Stage)
    assert set(PARTICIPATION_TRANSITIONS) == set(ParticipationState)


@pytest.mark.both_databases
def test_campaign_is_hidden_from_uninvited_members(actors):
    campaign = create(actors)
    invite(actors, campaign, actors.member)
    assert db.read(campaigns.get_campaign, actors.member, campaign.id).id == campaign.id
    assert [c.id for c in db.read(campaigns.list_campaigns, actors.member)] == [campaign.id]
    assert db.read(campaigns.list_campaigns, actors.other_member) == ()
    for attempt in (
        lambda: db.read(campaigns.get_campaign, actors.other_member, campaign.id),
        lambda: db.read(campaigns.get_campaign, actors.staff, new_id()),
        lambda: answer(actors, campaign, actors.other_member),
        lambda: db.run(
            answer_invitation,
            actors.other_member,
            campaign_id=campaign.id,
            member_id=actors.member.member_id,
            join=True,
        ),
        lambda: db.read(
            lambda s, _a: require_joined(s, campaign.id, actors.other_member.member_id),
            actors.other_member,
        ),
    ):
        with pytest.raises(NotFound):
            attempt()
    with pytest.raises(Conflict):
        db.read(lambda s, _a: require_joined(s, campaign.id, actors.member.member_id), actors.member)


@pytest.mark.parametrize("roles", [{Role.viewer}, {Role.contributor}])
def test_viewer_and_contributor_cannot_answer_campaign_invitation(actors, roles):
    campaign = create(actors)
    invite(actors, campaign, actors.member)
    with pytest.raises(Forbidden):
        answer(actors, campaign, replace(actors.member, roles=frozenset(roles)))


def test_members_cannot_create_edit_advance_or_invite_to_campaigns(actors):
    campaign = create(actors)
    for attempt in (
        lambda: db.run(campaigns.create_campaign, actors.member, **CAMPAIGN_FIELDS),
        lambda: db.run(campaigns.update_campaign, actors.member, campaign_id=campaign.id, **CAMPAIGN_FIELDS),
        lambda: db.run(campaigns.move_stage, actors.member, campaign_id=campaign.id, stage=Stage.letter),
        lambda: db.run(invite_members, actors.member, campaign_id=campaign.id, member_ids=[]),
    ):
        with pytest.raises(Forbidden):
            attempt()


def test_unknown_member_cannot_be_invited(actors):
    campaign = create(actors)
    with pytest.raises(NotFound):
        db.run(invite_members, actors.staff, campaign_id=campaign.id, member_ids=[new_id()])
