"""The actors of a campaign's tests."""

from dataclasses import dataclass
from datetime import UTC, datetime

from portal import db
from portal.core.actor import Actor
from portal.core.ids import new_id
from portal.core.permissions import Role
from tests.support.actors import make_actor
from tests.support.rows import insert

AT = datetime(2026, 11, 20, 9, tzinfo=UTC)


@dataclass(frozen=True)
class Actors:
    staff: Actor
    member: Actor
    other_member: Actor


def create_actors() -> Actors:
    member_actors = [make_actor(Role.signatory, Role.manager, member_id=new_id(), at=AT) for _ in range(2)]
    actors = Actors(make_actor(Role.case_manager, at=AT), *member_actors)

    def insert_rows(session, _actor):
        for actor in (actors.staff, *member_actors):
            insert(
                session,
                "person",
                id=actor.person_id,
                email=f"{actor.person_id}@member.example",
                language="en",
            )
            if actor.member_id:
                insert(session, "member", id=actor.member_id, names={"en": "Mizuki", "ja": "水城"})
                insert(
                    session,
                    "seat",
                    person_id=actor.person_id,
                    member_id=actor.member_id,
                    roles=["manager"],
                    title={},
                )

    db.run(insert_rows, actors.staff)
    return actors
