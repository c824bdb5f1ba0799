"""The demo's second campaign: a letter without works lists, sent for signature at Standard assurance."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Final

from sqlalchemy.orm import Session

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, system_actor
from portal.core.assurance import Assurance
from portal.core.permissions import Role
from portal.drafting.imports.reader import import_text
from portal.members import service as members
from portal.rehearsal import scenario
from portal.rehearsal.inputs import EXAMPLE
from portal.sending import service as sending

SIGNER_EMAIL: Final = "hana@kumo-toys.example"
"""The signer who has no account and has not answered. Theirs is the last signature needed."""
_SIGNER_NAME: Final = "Hana Kumoi"
_SIGNER_SLUG: Final = "kumo"
_SIGNED_SLUGS: Final = ("yamazaki", "yoshida")


def send_demo_letter(at: datetime) -> str:
    """Switch the demo to Standard assurance, send the letter shortly before *at*; return the round ID."""
    system = system_actor(at - timedelta(hours=3))
    db.run(members.update_association_settings, system, choices={"assurance": Assurance.standard}, shown="")
    staff = scenario.actor_for_seat(db.read(find_seat, system, None, Role.case_manager), system.at)
    companies = {member.slug: member for member in db.read(members.list_members, staff)}
    seats = {slug: db.read(find_seat, staff, companies[slug].id, Role.signatory) for slug in _SIGNED_SLUGS}
    people = {slug: (seat.person_name, seat.email) for slug, seat in seats.items()}
    people[_SIGNER_SLUG] = (_SIGNER_NAME, SIGNER_EMAIL)
    letter = db.run(
        sending.create_letter,
        staff,
        addressee={"names": {"en": "Paper Kite Store, Inc."}},
        imported=import_text((EXAMPLE / "joint-letter.md").read_text("utf-8"), "en", markdown=True),
    )
    round_ = db.run(
        sending.send_for_signature,
        staff,
        letter_id=letter.id,
        signers=[
            sending.Signer(companies[slug].names["en"], name, email, companies[slug].id)
            for slug, (name, email) in people.items()
        ],
        rule="unanimity",
        deadline=(at + timedelta(days=14)).replace(hour=8, minute=0, second=0, microsecond=0),
        message="This is the letter that we discussed at the last meeting. It takes a minute to sign.",
    )
    for slug, seat in seats.items():
        signer = scenario.actor_for_seat(seat, at - timedelta(hours=1))
        db.run(
            campaigns.answer_invitation,
            signer,
            campaign_id=round_.campaign_id,
            member_id=companies[slug].id,
            join=True,
        )
        scenario.approve_round(signer, round_.id)
    return round_.id


def find_seat(session: Session, _act: Actor, member_id: str | None, role: Role) -> members.SeatView:
    """Return the first user with *role* at a member, or at the association if *member_id* is None."""
    return members.list_active_seats(session, member_id, role)[0]
