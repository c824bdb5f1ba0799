"""A campaign's actors, and an addressee whose address blocks differ from each other and from its fields."""

from dataclasses import dataclass

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.models import Campaign
from portal.campaigns.signing_rounds import list_sent_addressees
from portal.core.actor import Actor
from portal.core.ids import new_id
from portal.core.permissions import Role
from tests.support.actors import make_actor
from tests.support.factories import AT
from tests.support.rows import insert_row

FIELDS = {
    "names": {"en": "Port Authority", "ja": "港湾局"},
    "office": None,
    "person": {"en": "Jane Holloway"},
    "address": {"en": ["7 Lock Street"]},
    "recipients": ["River Board"],
    "cc": ["Ferry Council"],
}
BLOCKS = {
    "en": {
        "lines": ["Port Authority", "Ms Jane Holloway", "7 Lock Street", "", "River Board"],
        "cc": ["Ferry Council"],
    },
    "ja": {"lines": ["港湾局　御中", "", "河川局　御中"], "cc": ["渡船協議会"]},
}
ADDRESSEE = {**FIELDS, "blocks": BLOCKS}


def with_block(language, **changes):
    """Return `ADDRESSEE` with other ``lines`` or ``cc`` in one language, and the same fields."""
    return {**FIELDS, "blocks": {**BLOCKS, language: {**BLOCKS[language], **changes}}}


@dataclass(frozen=True)
class Actors:
    staff: Actor
    member: Actor
    other_member: Actor


def create_actors() -> Actors:
    member_actors = [make_actor(Role.signatory, Role.manager, member_id=new_id(), at=AT) for _ in range(2)]
    actors = Actors(make_actor(Role.case_manager, at=AT), *member_actors)
    for actor in (actors.staff, *member_actors):
        insert_row("person", id=actor.person_id, email=f"{actor.person_id}@member.example", language="en")
    for actor in member_actors:
        insert_row("member", id=actor.member_id, names={"en": "Mizuki", "ja": "水城"})
        insert_row("seat", person_id=actor.person_id, member_id=actor.member_id, roles=["manager"])
    return actors


def change_recipient(actor, campaign_id, **details):
    """Replace some of the details of the campaign's addressee, for the same recipient."""
    db.run(update_addressee, actor, campaign_id, **details)


def update_addressee(session, actor, campaign_id, **details):
    old = campaigns.get_campaign(session, actor, campaign_id)
    unchanged = {"title": old.title, "summary": old.summary, "order_rule": old.order_rule}
    campaigns.update_campaign(
        session,
        actor,
        campaign_id=old.id,
        addressee={**old.addressee, **details},
        is_same_recipient=True,
        **unchanged,
    )


def move_to_recipient(campaign_id, name):
    """Give a case another recipient as release 3.0 could, and group its letters as the upgrade does."""
    with db.transaction() as session:
        row = session.get_one(Campaign, campaign_id)
        groups = row.former_recipients or []
        sent = list_sent_addressees(session, campaign_id)
        row.former_recipients = [*groups, [one for one in sent if not any(one in group for group in groups)]]
        row.addressee = {"names": {"en": name}}
