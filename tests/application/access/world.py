"""Fixture data for the access matrix: two campaigns, and an object of every kind for each company.

The ownerships are ``own`` (the personas' company), ``other`` (another company in the same campaign),
``elsewhere`` (a campaign that the personas' company is not in) and ``none`` (does not exist).
"""

import json
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path

from flask import Flask, g
from flask.testing import FlaskClient

from portal import db
from portal.core.actor import Actor, system_actor
from portal.core.assurance import Assurance
from portal.core.encryption import create_cipher
from portal.core.permissions import MEMBER_ROLES, STAFF_ROLES, Role
from portal.drafting.composition.clauses import load_builtin_clauses
from portal.identity.models import Person
from portal.identity.people.service import create_person
from portal.identity.sessions import SessionGrant
from portal.letters import letterhead
from portal.members.dto import SeatView
from portal.members.registry.logos import describe_image, prepare_logo, set_member_logo
from portal.members.registry.service import create_member, set_association
from portal.members.registry.validation import MemberRow
from portal.members.seats.service import end_seat, load_seat
from portal.notifications.models import Message
from portal.rehearsal import inputs, scenario
from portal.signoffs.rounds.queries import get_round_row
from tests.application.access import campaign
from tests.application.demo_after_issue import load_example_brief
from tests.application.demo_site import Persona
from tests.support.actors import refresh_actor
from tests.support.app import create_migrated_app
from tests.support.databases import use_database
from tests.support.factories import add_seated_user, configure
from tests.support.installations import SECRET
from tests.support.rows import insert, insert_row, query_column, update_row
from tests.support.sessions import bypass_step_up, encode_cookie, start_test_session

MEMBER_PERSONAS = tuple(role.value for role in Role if role in MEMBER_ROLES)
STAFF_PERSONAS = tuple(role.value for role in Role if role in STAFF_ROLES)
PERSONAS = ("anonymous", "no seat", "ended seat", "disabled", *MEMBER_PERSONAS, *STAFF_PERSONAS)
"""Four kinds of user without access, and one user for each single role."""
PASSWORD = scenario.PASSWORD
UNKNOWN_ID = "0" * 32
PERSONAL = ("session_id", "errand_id", "done_errand_id", "passkey_id", "link_id")


@dataclass
class World:
    """The application and the IDs of its objects, by ownership or, for personal objects, by persona."""

    app: Flask
    database: db.Database
    personas: dict[str, Persona] = field(default_factory=dict)
    things: dict[str, dict[str, str]] = field(default_factory=dict)
    personal: dict[str, dict[str, str]] = field(default_factory=dict)
    cookies: dict[str, str] = field(default_factory=dict)

    def thing(self, persona: str, ownership: str, name: str) -> str:
        """Return the value of the URL parameter *name* for *ownership*, relative to *persona*."""
        if name in self.personal[persona] and ownership != "none":
            return self.personal[persona if ownership == "own" else "colleague"][name]
        return self.things[ownership][name]


@contextmanager
def world(folder: Path, url: str = "", assurance: Assurance = Assurance.strict) -> Iterator[World]:
    """Build the world through the use cases, and make its database (SQLite, or *url*) the current one."""
    with open_app(folder, url) as state:
        _populate(state, assurance)
        _sign_in_personas(state)
        yield state


@contextmanager
def open_saved_world(folder: Path) -> Iterator[World]:
    """Open the world saved in *folder*, building it first if necessary. Sessions are always new."""
    ids_file = folder / "world.json"
    if not ids_file.exists():
        folder.mkdir(parents=True, exist_ok=True)
        with world(folder) as state:
            personas = {name: asdict(persona) for name, persona in state.personas.items()}
            ids_file.write_text(json.dumps([personas, state.things, state.personal]))
    with open_app(folder) as state:
        personas, state.things, state.personal = json.loads(ids_file.read_text())
        state.personas = {name: Persona(**persona) for name, persona in personas.items()}
        _sign_in_personas(state)
        yield state


@contextmanager
def open_app(folder: Path, url: str = "") -> Iterator[World]:
    """Open the application on the data in *folder*."""
    app = create_migrated_app(folder, url, demo=True)
    app.testing = True
    app.extensions["csrf"].protect = _skip_csrf_check  # CSRF has its own tests.
    bypass_step_up(app)  # Step-up authentication has its own tests.
    with use_database(db.get_database()) as database:
        yield World(app, database)


def _sign_in_personas(test_world: World) -> None:
    """Sign in every persona that has an account."""
    test_world.cookies = {
        name: encode_cookie(test_world.app, _session(persona).token)
        for name, persona in test_world.personas.items()
        if persona.person_id
    }


def _skip_csrf_check(**_options: bool) -> None:
    g.csrf_valid = True


def sign_in(test_world: World, name: str) -> FlaskClient:
    """Return a new test client with the persona's existing session."""
    client = test_world.app.test_client()
    if test_world.personas[name].person_id is not None:
        client.set_cookie("rensho", test_world.cookies[name])
    return client


def _session(persona: Persona) -> SessionGrant:
    assert persona.person_id is not None
    disabled = persona.name == "disabled"
    if disabled:
        update_row(Person, persona.person_id, disabled_at=None)
    session_grant = start_test_session(persona.person_id, persona.seat_id)
    if disabled:
        update_row(Person, persona.person_id, disabled_at=datetime.now(UTC))
    return session_grant


# --- Fixture data ---


def _populate(test_world: World, assurance: Assurance) -> None:
    start = datetime.now(UTC) - timedelta(days=20)
    system = system_actor(start)
    db.run(
        set_association,
        system,
        names={"en": "Fictional Content Association", "ja": "一般社団法人架空コンテンツ協会"},
        code="FCA",
        address={"en": ["1 Example Street"], "ja": ["東京都架空区一丁目"]},
        contact="office@fca.example",
    )
    if assurance is not Assurance.strict:
        configure(assurance=assurance.value)
    images = {part: (inputs.EXAMPLE / f"{part}.png").read_bytes() for part in letterhead.SIZES}
    files = test_world.app.extensions["rensho-installation"].files
    db.run(letterhead.update_letterhead, system, given=images, removed=frozenset(), files=files)
    staff = scenario.actor_for_seat(_seat(system, None, "staff", sorted(STAFF_ROLES)), start)
    companies = {
        name: _company(staff, name, number) for number, name in enumerate(("own", "other", "elsewhere"), 1)
    }
    logo = prepare_logo(images["logo"])
    for member_id in companies.values():
        db.run(set_member_logo, staff, member_id=member_id, png=logo, files=files)
    actors = {
        name: scenario.actor_for_seat(_seat(system, member_id, name, sorted(MEMBER_ROLES)), start)
        for name, member_id in companies.items()
    }
    _people(test_world, system, companies["own"])
    brief = load_example_brief()
    first = campaign.build_campaign(test_world.app, staff, [actors["own"], actors["other"]], brief)
    second = campaign.build_campaign(test_world.app, staff, [actors["other"], actors["elsewhere"]], brief)
    for ids, ownership in ((first, "own"), (second, "other")):
        ids.shared["signing_token"] = campaign.request_signature(
            staff, ids.shared["round_id"], companies[ownership]
        )
        ids.shared["request_id"] = _sign_on_request(ids.shared["round_id"], logo)
    test_world.things = {
        "own": {**first.shared, **first.of[companies["own"]], "member_id": companies["own"]},
        "other": {**first.shared, **first.of[companies["other"]], "member_id": companies["other"]},
        "elsewhere": {
            **second.shared,
            **second.of[companies["elsewhere"]],
            "member_id": companies["elsewhere"],
        },
    }
    for ownership in ("own", "other", "elsewhere"):
        things = test_world.things[ownership]
        things["provider_id"] = _provider(things["member_id"], ownership)
        things["person_id"] = db.fetch(load_seat, things["seat_id"]).person_id
        things["seatless_person_id"] = _create_seatless_user(system, ownership)
        things["mailed_token"] = "no-such-token"
    test_world.things["own"]["twin_id"] = _company(staff, "twin", 4)  # Is in no campaign.
    shared_ids = {
        **_file_parameters(test_world),
        **campaign.create_api_credentials(test_world.app, refresh_actor(staff), actors["own"]),
    }
    for ownership in ("own", "other", "elsewhere"):
        test_world.things[ownership] |= shared_ids
    test_world.things["own"]["token"], test_world.things["other"]["token"] = _tokens(test_world, first)
    test_world.things["none"] = {
        name: "4242" if value.isdigit() else "NONE-2000-0001" if name == "reference" else UNKNOWN_ID
        for name, value in test_world.things["own"].items()
    }
    test_world.things["none"] |= {
        name: value for name, value in test_world.things["own"].items() if name in campaign.CHOICE_PARAMETERS
    }
    _add_personal_objects(test_world)


def _sign_on_request(round_id: str, logo: bytes) -> str:
    """Add a pending sign-on request with a stored *logo* to the round's letter, and return its ID."""
    with db.transaction() as session:
        letter_id = get_round_row(session, round_id).letter_id
        insert(session, "sign_on_link", letter_id=letter_id, token_hash=round_id)
        row = insert(
            session, "sign_on_request", letter_id=letter_id, round_id=round_id, token_hash=round_id,
            state="pending", organisation="Nova Guild", email="pat@nova.example", language="en",
            logo=describe_image(logo), confirmed_at=datetime.now(UTC),
        )  # fmt: skip
    return str(row["id"])


def _file_parameters(test_world: World) -> dict[str, str]:
    """Return URL parameters for log files, static files and inbox messages."""
    outbox = test_world.app.extensions["rensho-settings"].outbox_dir
    return {
        "position": "0",
        "level": "0",
        "step": "law",
        "tile": "000.p/1",
        "filename": "vendor/VENDOR.toml",
        "figure": "timeline",
        "name": min(test_world.app.extensions["rensho-assets"]),
        "message_id": min(outbox.glob("*.eml")).stem,
        "clause_id": next(
            clause.id for clause in load_builtin_clauses() if clause.citation and not clause.verified_on
        ),
        "outgoing_id": _bounce_message(),
    }


def _bounce_message() -> str:
    """Mark a sent message as bounced and return its ID."""
    message_id = max(
        query_column("SELECT id FROM message WHERE template = 'campaigns/invited' AND state = 'sent'")
    )
    update_row(Message, message_id, state="bounced", last_error="550 no such mailbox")
    return message_id


def _tokens(test_world: World, campaign_ids: campaign.CampaignIds) -> tuple[str, str]:
    """Return the tokens that were emailed in a campaign's two invitations."""
    by_email = scenario._read_invitation_tokens(test_world.app.extensions["rensho-settings"].outbox_dir)
    key = campaign_ids.shared["campaign_id"][-6:]
    first, second = (by_email[f"new-{number}-{key}@company.example"][-1] for number in range(2))
    return first, second


def _company(staff: Actor, name: str, number: int) -> str:
    row = MemberRow(
        names={"en": f"Company {name}, Inc.", "ja": f"株式会社第{number}社"},
        reading=f"ダイ{'アイウエ'[number - 1]}",
        category="publishing",
        slug=f"company-{name}",
        contact_email=f"legal@{name}.example",
    )
    return db.run(create_member, staff, row=row).id


def _create_seatless_user(system: Actor, name: str) -> str:
    """Create a user who has no seat and can therefore be erased."""
    return db.run(create_person, system, email=f"gone@{name}.example", name=f"Gone {name}", language="en").id


def _seat(system: Actor, member_id: str | None, name: str, roles: Iterable[Role]) -> SeatView:
    email = f"{name.replace(' ', '-').replace('_', '-')}@{'fca' if member_id is None else 'company'}.example"
    office = {"title": {"en": "Director"}, "authority": "Director"}
    return add_seated_user(system, member_id, list(roles), email, f"Person {name}", PASSWORD, **office)


def _people(test_world: World, system: Actor, own: str) -> None:
    """Create the `PERSONAS`, and a colleague whose personal objects they must not see."""
    test_world.personas["anonymous"] = Persona("anonymous")
    for name in ("no seat", "ended seat", "disabled", *MEMBER_PERSONAS, "colleague"):
        roles = [Role(name)] if name in MEMBER_PERSONAS else [Role.viewer]
        seat = _seat(system, own, name, roles)
        place = () if name == "no seat" else (seat.id, own)
        test_world.personas[name] = Persona(name, seat.person_id, *place)
        if name in {"no seat", "ended seat"}:
            db.run(end_seat, system, seat_id=seat.id)
    for name in STAFF_PERSONAS:
        seat = _seat(system, None, name, [Role(name)])
        test_world.personas[name] = Persona(name, seat.person_id, seat.id)
        if name == Role.officer:
            officer = scenario.actor_for_seat(seat, system.at)
            installation = test_world.app.extensions["rensho-installation"]
            scenario.add_signature(officer, installation, {"signature": "signature.png"})


def _add_personal_objects(test_world: World) -> None:
    """Create each user's personal objects: a session, a passkey, an SSO link and background tasks."""
    provider = {"provider_id": test_world.things["own"]["provider_id"], "issuer": "https://127.0.0.1:1/own"}
    for name, persona in test_world.personas.items():
        test_world.personal[name] = dict.fromkeys(PERSONAL, UNKNOWN_ID)
        if persona.person_id is not None:
            test_world.personal[name] = {
                "session_id": _session(persona).session_id,
                "passkey_id": insert_row("passkey", person_id=persona.person_id, name="Mine")["id"],
                "link_id": insert_row(
                    "oidc_identity", person_id=persona.person_id, subject=persona.person_id, **provider
                )["id"],
                **campaign.create_tasks(test_world.app, persona.person_id, persona.member_id),
            }
    unknown_ids = dict.fromkeys(PERSONAL, UNKNOWN_ID)
    for ids in test_world.things.values():
        ids.update(unknown_ids)


def _provider(member_id: str, name: str) -> str:
    """Create an identity provider for a company. Nothing listens at its URL."""
    return insert_row(
        "oidc_provider",
        member_id=member_id,
        name=name,
        issuer=f"https://127.0.0.1:1/{name}",
        domains=[f"{name}.example"],
        secret=create_cipher(SECRET, "oidc").encrypt(b"secret"),
    )["id"]
