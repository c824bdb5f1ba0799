"""Set-up steps for journeys, and other users' actions during them, run through the use cases."""

import time
from dataclasses import replace
from datetime import UTC, datetime, timedelta

from portal import db
from portal.campaigns.participation import list_participants
from portal.core.actor import Actor, system_actor
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting.composition import brief as briefs
from portal.identity.people.service import create_person
from portal.members.invitations.service import invite_person
from portal.members.registry.service import create_member
from portal.members.registry.validation import MemberRow
from portal.members.seats.service import add_seat
from portal.rehearsal import scenario
from portal.signoffs.dto import RoundView
from portal.signoffs.quorum.rules import parse_rule
from portal.signoffs.rounds.opening import open_round
from tests.application.demo_after_issue import load_example_brief
from tests.browser.site import Site
from tests.support.actors import refresh_actor
from tests.support.audit.contents import read_emails
from tests.support.sessions import ensure_authenticator

PASSWORD = "paper boats under the bridge"
LEGAL = frozenset({Role.signatory, Role.manager, Role.contributor})
NAME, EMAIL = "髙橋 直子", "naoko@takahashi-eizo.example"
STAFF_EMAIL, OFFICER_EMAIL = "sakura@alliance.example", "makoto@alliance.example"
COLLEAGUE_EMAIL = "kaede@alliance.example"


def create_staff() -> Actor:
    """Create a staff user who may do everything except countersign."""
    return _create_user(
        STAFF_EMAIL, "雲野 さくら", "事務局長", [Role.case_manager, Role.counsel, Role.administrator]
    )


def create_colleague() -> Actor:
    """Create a second staff user, with the counsel role."""
    return _create_user(COLLEAGUE_EMAIL, "月岡 楓", "法務担当", [Role.counsel])


def create_officer() -> Actor:
    return _create_user(OFFICER_EMAIL, "星川 誠", "代表理事", [Role.officer])


def create_signatory(member_id: str) -> Actor:
    return _create_user(EMAIL, NAME, "法務部長", list(LEGAL), member_id)


def _create_user(email: str, name: str, title: str, roles: list[Role], member_id: str | None = None) -> Actor:
    actor = system_actor(datetime.now(UTC))
    person = db.run(create_person, actor, email=email, name=name, language="en", password=PASSWORD)
    ensure_authenticator(person.id)
    seat = db.run(
        add_seat,
        actor,
        person_id=person.id,
        member_id=member_id,
        roles=roles,
        title={"ja": title},
        authority=title,
    )
    return scenario.actor_for_seat(seat, datetime.now(UTC))


def load_brief_without_exhibits() -> briefs.Brief:
    """Return the example brief without exhibits, with every fact stated on belief."""
    brief = load_example_brief()
    facts = tuple(replace(fact, basis=briefs.FactBasis.belief, exhibits=()) for fact in brief.facts)
    return replace(brief, facts=facts, exhibits=())


def invite_member_to_campaign(staff: Actor) -> str:
    """Create a member, add it to a new campaign and invite its signatory. Return the campaign's ID."""
    row = MemberRow(
        names={"en": "Takahashi Eizo Inc.", "ja": "髙橋映像株式会社"},
        reading="タカハシエイゾウ",
        category="animation",
        country="JP",
        slug="takahashi",
        contact_email=EMAIL,
    )
    member = db.run(create_member, staff, row=row)
    campaign = scenario.set_up_campaign(staff, load_brief_without_exhibits(), [member.id], "gojuon")
    db.run(
        invite_person,
        staff,
        email=EMAIL,
        name=NAME,
        roles=LEGAL,
        member_id=member.id,
        language="en",
        title={"ja": "法務部長"},
        authority="法務部長",
    )
    return campaign.id


def publish_first_draft(staff: Actor, campaign_id: str) -> drafting.RevisionView:
    return scenario.publish_draft(
        refresh_actor(staff), campaign_id, load_brief_without_exhibits(), "The first revision."
    )


def open_vote(staff: Actor, revision: drafting.RevisionView) -> RoundView:
    """Open a round that needs two thirds of the members and ends in eight days."""
    rule = {"kind": "share", "at_least": "2/3", "of": "roll", "by": "members"}
    campaign_id = db.fetch(drafting.load_letter, revision.letter_id).campaign_id
    return db.run(
        open_round,
        refresh_actor(staff),
        letter_id=revision.letter_id,
        rule=parse_rule(rule),
        deadline=datetime.now(UTC) + timedelta(days=8),
        also=[one.member_id for one in db.fetch(list_participants, campaign_id)],
    )


def mailed_link(portal: Site, email: str) -> str:
    """Wait for an invitation to *email* and return the link in the newest one."""
    until = time.monotonic() + 60
    while True:
        for mail in reversed(read_emails(portal.folder / "outbox")):
            if mail.to == email and (invitation := scenario.parse_invitation_email(mail.path)):
                return f"{portal.url}/invitation/{invitation[1]}"
        assert time.monotonic() < until, f"no invitation came by mail to {email}"
        time.sleep(0.05)


def get_only_id(portal: Site, table: str) -> str:
    """Return the ID of the only row in *table*."""
    (row_id,) = portal.query(f"SELECT id FROM {table}")
    return row_id
