"""Fixture data for fault tests: a coalition with an open vote and letters that are ready to issue."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

from flask import Flask

from portal import db
from portal.app import create_app
from portal.campaigns.participation import answer_invitation
from portal.config.environment import from_environment
from portal.core.actor import Actor, system_actor
from portal.core.assurance import Assurance
from portal.core.permissions import Role
from portal.drafting.composition.brief import Brief
from portal.identity.mfa.demo_authenticator import enrol_demo_authenticator
from portal.letters.installation import Installation
from portal.members.dto import SeatView
from portal.members.registry.service import create_member, update_association_settings
from portal.members.registry.validation import MemberRow
from portal.members.seats.service import load_seat
from portal.notifications import mailer
from portal.rehearsal import scenario
from portal.rehearsal.inputs import load_example_association
from portal.signoffs.dto import RoundView
from portal.signoffs.rounds.opening import open_round
from tests.application.demo_after_issue import load_example_brief
from tests.support.databases import use_database
from tests.support.factories import add_seated_user
from tests.support.issuing import close_and_countersign

SECRET_KEY = "x" * 40
WORKS = "作品名,英題,種別,発表年,地域\n夜間飛行{0},Night Flight {0},アニメ映画,2019,JP\n"


@dataclass(frozen=True)
class SeatedUser:
    """A user with a seat, who can be signed in."""

    email: str
    person_id: str
    seat_id: str
    member_id: str | None


@dataclass(frozen=True)
class Coalition:
    """The fixture's users and IDs.

    ``vote`` is the round that is open to the *signatories*. ``letters`` are approved and countersigned, but
    not issued.
    """

    staff: SeatedUser
    signatories: Sequence[SeatedUser]
    vote: str
    letters: Sequence[str]
    officer: SeatedUser | None = None


@contextmanager
def open_portal(environment: Mapping[str, str]) -> Iterator[Flask]:
    """Yield the application with these settings, and make its database the current one."""
    app = create_app(from_environment(environment))
    try:
        with use_database(db.get_database()):
            yield app
    finally:
        mailer.configure_mailer(None)


@contextmanager
def open_new_portal(folder: Path | str) -> Iterator[Flask]:
    """Yield the application on a migrated SQLite database in *folder*."""
    with open_portal({"RENSHO_DATA": str(folder), "RENSHO_SECRET_KEY": SECRET_KEY}) as app:
        db.run_migrations(db.get_database())
        yield app


def acting(user: SeatedUser) -> Actor:
    """Return an actor for *user*, with a fresh step-up proof."""
    return scenario.actor_for_seat(db.fetch(load_seat, user.seat_id), datetime.now(UTC))


def build_coalition(
    app: Flask,
    *,
    companies: int,
    letters: int = 0,
    works: Callable[[int], str] = WORKS.format,
    assurance: Assurance | None = None,
) -> Coalition:
    """Create an association of *companies* with an open vote, and *letters* that are ready to issue.

    The letters are approved by the first three companies. *works* returns the CSV works list for a company's
    index.
    """
    installation, now = app.extensions["rensho-installation"], datetime.now(UTC)
    system = system_actor(now - timedelta(days=2))
    scenario.set_up_association(system, installation, load_example_association()["association"])
    if assurance:
        db.run(update_association_settings, system, choices={"assurance": assurance}, expected_digest="")
    roles = [Role.case_manager, Role.counsel, Role.administrator]
    staff = _create_seat(system, None, "staff", roles)
    officer = _create_seat(system, None, "officer", [Role.officer])
    seats = [_create_company(scenario.actor_for_seat(staff, now), number) for number in range(companies)]
    brief = load_example_brief()
    letter_ids = []
    for _ in range(letters):
        round_ = _open_round(staff, seats[:3], brief, now, installation, works)
        for seat in seats[:3]:
            scenario.approve_round(scenario.actor_for_seat(seat, now), round_.id)
        close_and_countersign(
            round_, scenario.actor_for_seat(staff, now), scenario.actor_for_seat(officer, now)
        )
        letter_ids.append(round_.letter_id)
    vote = _open_round(staff, seats, brief, now, installation, works)
    return Coalition(
        _to_user(staff), [_to_user(signatory) for signatory in seats], vote.id, letter_ids, _to_user(officer)
    )


def use_standard_assurance() -> None:
    """Let companies sign later letters with an emailed code."""
    system = system_actor(datetime.now(UTC))
    db.run(update_association_settings, system, choices={"assurance": "standard"}, expected_digest="")


def _create_seat(actor: Actor, member_id: str | None, name: str, roles: Sequence[Role]) -> SeatView:
    office = {"title": {"en": "Director"}, "authority": "Director"}
    seat = add_seated_user(actor, member_id, roles, f"{name}@faults.example", f"Person {name}", **office)
    db.run(enrol_demo_authenticator, actor, person_id=seat.person_id)
    return seat


def _create_company(staff: Actor, number: int) -> SeatView:
    row = MemberRow(
        names={"en": f"Company {number}, Inc.", "ja": f"株式会社第{number}社"},
        reading="ダイ",
        category="anime",
        slug=f"company-{number}",
        contact_email=f"legal{number}@faults.example",
    )
    member = db.run(create_member, staff, row=row)
    return _create_seat(staff, member.id, f"signatory{number}", [Role.signatory, Role.contributor])


def _open_round(
    staff: SeatView,
    seats: Sequence[SeatView],
    brief: Brief,
    now: datetime,
    installation: Installation,
    works: Callable[[int], str],
) -> RoundView:
    """Create a campaign of these companies with their works, and open a round on its draft."""
    actor = scenario.actor_for_seat(staff, now - timedelta(hours=1))
    member_ids = [seat.member_id for seat in seats if seat.member_id]
    campaign = scenario.set_up_campaign(actor, brief, member_ids, "alphabetical")
    scenario.add_exhibits(actor, installation, campaign.id, brief)
    for number, seat in enumerate(seats):
        own = scenario.actor_for_seat(seat, now - timedelta(hours=1))
        assert seat.member_id
        db.run(answer_invitation, own, campaign_id=campaign.id, member_id=seat.member_id, join=True)
        scenario.submit_works_file(own, campaign.id, works(number).encode(), "works.csv")
    revision = scenario.publish_draft(actor, campaign.id, brief, "First.")
    return db.run(
        open_round,
        actor,
        letter_id=revision.letter_id,
        rule={"kind": "share", "at_least": "2/3", "of": "roll", "by": "members"},
        deadline=now + timedelta(days=8),
    )


def _to_user(seat: SeatView) -> SeatedUser:
    return SeatedUser(seat.email, seat.person_id, seat.id, seat.member_id)
