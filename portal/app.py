"""The one place that knows everyone: puts settings, database, rooms, worker and keys together."""

from __future__ import annotations

import importlib
from collections.abc import Iterable, Mapping
from contextlib import nullcontext, suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from flask import Flask, g
from flask_babel import lazy_gettext as _l
from flask_login import LoginManager
from flask_wtf.csrf import CSRFProtect
from sqlalchemy.exc import OperationalError
from sqlalchemy.orm import Session
from werkzeug.middleware.proxy_fix import ProxyFix
from whitenoise import WhiteNoise

from portal import config, db
from portal.audit.log import Inconsistent
from portal.audit.signed_note import NoteError
from portal.config import Settings
from portal.core.actor import STRONG_ROLES, Act, FactorKind, Permission, Proof, system_act
from portal.core.errors import Forbidden, NotFound
from portal.core.extras import MissingExtraError
from portal.core.i18n.messages import say
from portal.core.paths import PACKAGE_DIR, STATIC_DIR, TEMPLATES_DIR
from portal.drafting.composition.missing_exhibits import described
from portal.letters.installation import House, open_house
from portal.letters.seal.signer import BadSealKey
from portal.members import service as members
from portal.members.invitations.sso_adapter import Doors
from portal.notifications import delivery, mailer
from portal.ops.monitoring import views
from portal.ops.monitoring.middleware import Watched, note_route
from portal.privacy.purge import read_retention_period
from portal.signoffs.receipts.checkpoint import checkpoint_for
from portal.signoffs.rounds.readiness import SealFacts
from portal.web import access, layout, responses
from portal.web.cookies import SessionCookie
from portal.web.form_parser import SentRequest
from portal.web.jinja.environment import Templates
from portal.web.layout import Item
from portal.worker import make_worker, make_workers

ROOMS = (
    "identity",
    "tasks",
    "members",
    "notifications",
    "audit",
    "campaigns",
    "works",
    "evidence",
    "drafting",
    "signoffs",
    "letters",
    "correspondence",
    "dashboard",
)
MODELS = (*(room for room in ROOMS if room != "dashboard"), "jobs", "api")

NAVIGATION = [
    Item(_l("Home"), "desk.home", Permission.desk_open),
    Item(_l("Campaigns"), "campaigns.index", Permission.campaign_read),
    Item(_l("Members"), "members.index", Permission.member_read, staff=True),
    Item(_l("Messages"), "notifications.index", Permission.messages_read, staff=True),
]

MEBIBYTE = 1 << 20


def load_models() -> None:
    """Load every room's tables, so that ``Base.metadata`` is whole."""
    for room in MODELS:
        importlib.import_module(f"portal.{room}.models")


def _configure(app: Flask, settings: Settings) -> None:
    app.request_class = SentRequest
    app.jinja_environment = Templates
    app.config.update(
        SECRET_KEY=settings.secret_key,
        # Oldest first, as itsdangerous wants them: it signs with the last and takes any.
        SECRET_KEY_FALLBACKS=list(settings.secrets[:0:-1]),
        WTF_CSRF_SECRET_KEY=list(settings.secrets[::-1]),
        SESSION_COOKIE_NAME="__Host-rensho" if settings.secure else "rensho",
        SESSION_COOKIE_SECURE=settings.secure,
        SESSION_COOKIE_HTTPONLY=True,
        SESSION_COOKIE_SAMESITE="Lax",
        MAX_CONTENT_LENGTH=64 * MEBIBYTE,
        MAX_FORM_MEMORY_SIZE=8 * MEBIBYTE,
        MAX_FORM_PARTS=2_000,
        WTF_CSRF_TIME_LIMIT=12 * 3600,
        SEND_FILE_MAX_AGE_DEFAULT=31_536_000,
        TEMPLATES_AUTO_RELOAD=False,
    )
    app.jinja_options = {"finalize": layout.finalize, "trim_blocks": True, "lstrip_blocks": True}


def _load_signed_in(token: str) -> access.SignedIn | None:
    """The person behind a session's token, with the seat acted from; None sends to sign-in."""
    from portal.identity import service as identity

    def load(session: Any, act: Any) -> access.SignedIn | None:
        view = identity.load_session(session, token, act.at, touch=not access.is_by_itself())
        if view is None:
            return None
        seat, seats = members.seat_for_session(session, view.person_id, view.seat_id)
        association = None if view.is_strong else members.find_association(session, act)
        return access.SignedIn(
            token=token,
            session_id=view.id,
            person_id=view.person_id,
            person_name=view.person_name,
            email=view.email,
            language=view.language,
            seat_id=seat.id if seat else None,
            member_id=seat.member_id if seat else None,
            member_names=seat.member_names if seat else None,
            roles=seat.roles if seat else frozenset(),
            factors=view.factors,
            authority=seat.authority if seat else "",
            seats=seats,
            two_factors_for_all=association is not None and association.second_factor_for_all,
            calendar=view.calendar,
            timezone=view.timezone,
            appearance=view.appearance,
        )

    return db.read(load, system_act(datetime.now(UTC)))


def _limits(settings: Settings) -> db.Limits:
    return db.Limits(settings.statement_seconds, settings.lock_seconds, settings.idle_seconds)


def create_app(settings: Settings | None = None) -> Flask:
    """The portal as a WSGI application.

    *settings* default to the environment's. The database must be at the newest migration
    (``rensho init`` brings it there).
    """
    from portal import cli

    settings = settings or config.from_environment()
    app = Flask(
        "portal",
        root_path=str(PACKAGE_DIR),
        template_folder=str(TEMPLATES_DIR),
        static_folder=str(STATIC_DIR),
    )
    _configure(app, settings)
    app.session_interface = SessionCookie()
    app.extensions["rensho-settings"] = settings
    try:
        db.use(db.Database(settings.database_url, _limits(settings)))
        house = open_house(settings)
    except (NoteError, BadSealKey, MissingExtraError) as error:
        cli.refuse_to_start(error.sentence)
    app.extensions["rensho-house"] = house
    app.extensions["rensho-log-key"] = house.log_key
    app.extensions["rensho-passing"] = house.passing
    mailer.configure(_mailer(house))
    _hand_down(app)
    app.extensions["rensho-seal"] = partial(_seal, house)
    try:
        _refuse_an_older_database(house)
    except Inconsistent as error:
        cli.refuse_to_start(error.sentence)
    except OperationalError as error:
        # Without its own text, in which the database's address may stand, with the password.
        reason = type(error.orig).__name__
        cli.refuse_to_start(
            say(
                "The database cannot be reached (%(reason)s). See whether it runs, and DATABASE_URL.",
                reason=reason,
            )
        )
    responses.init(app)
    for first in (note_route, access.read_head_as_get, access.refuse_nonsense):
        app.before_request(first)
    CSRFProtect(app)
    login = LoginManager(app)
    login.session_protection = None  # the session table decides
    login.user_loader(_load_signed_in)
    app.before_request(access.check_access)
    layout.init(app, settings)
    layout.NAVIGATION[:] = NAVIGATION
    app.context_processor(_association)
    for module in (
        "portal.privacy.views",
        "portal.identity.views.sso",
        "portal.members.views.sso",
        "portal.cli.api",
        "portal.cli.sso",
        "portal.cli.backup",
        "portal.cli.auditor",
        "portal.cli.keys",
    ):
        importlib.import_module(module)  # adds pages to its room's, and commands
    for room in ROOMS:
        app.register_blueprint(importlib.import_module(f"portal.{room}.views").bp)
    for module in ("portal.help.views", "portal.api.views", "portal.api.routes", "portal.rehearsal.views"):
        app.register_blueprint(importlib.import_module(module).bp)
    measures = views.measured(settings)
    views.init(app, house, measures)
    app.extensions["rensho-worker"] = partial(make_worker, house)
    app.extensions["rensho-workers"] = partial(make_workers, house)
    app.extensions["rensho-make-worker"] = make_worker
    cli.init(app)
    app.wsgi_app = partial(_in_one_reading, app.wsgi_app)  # type: ignore[method-assign]
    if settings.trusted_proxies:
        app.wsgi_app = ProxyFix(app.wsgi_app, x_for=settings.trusted_proxies, x_proto=1)  # type: ignore[method-assign]
    app.wsgi_app = WhiteNoise(  # type: ignore[method-assign]  # Flask's documented way to wrap itself
        app.wsgi_app,
        root=str(STATIC_DIR),
        prefix="static/",
        max_age=int(timedelta(days=365).total_seconds()),
        allow_all_origins=False,  # no other site needs our files
        add_headers_function=partial(_safety, settings),
    )
    app.wsgi_app = Watched(app.wsgi_app, trusts=settings.trusted_proxies > 0, measures=measures)  # type: ignore[method-assign]
    return app


def _in_one_reading(app: WSGIApplication, environ: WSGIEnvironment, start: StartResponse) -> Iterable[bytes]:
    """A page reads in one transaction. A form does not: it may check a password or a file in between."""
    with db.one_page() if environ["REQUEST_METHOD"] in {"GET", "HEAD"} else nullcontext():
        return app(environ, start)


def _mailer(house: House) -> mailer.Mailer:
    later = {"signoffs/receipt": partial(checkpoint_for, house.log_key)}
    return replace(delivery.mailer_for(house.settings, _reader), later=later)


def _hand_down(app: Flask) -> None:
    """What rooms below ask of rooms above, by name: they may not know them (DESIGN §5)."""
    app.extensions |= {
        "rensho-prove": _prove,
        "rensho-standing-proof": _standing_proof,
        "rensho-ways": _ways,
        "rensho-needs-second": _needs_second,
        "rensho-seat-names": _seat_names,
        "rensho-sees": _sees,
        "rensho-take-seat": _take_seat,
        "rensho-doors": Doors(),
        "rensho-token-state": _token_state,
        "rensho-keep-language": _keep_language,
        "rensho-calendar": _calendar,
        "rensho-kept": read_retention_period,
        "rensho-described-exhibits": described,
    }


def _seal(house: House, at: datetime) -> SealFacts:
    """What a vote has to know of the key that will seal its letter."""
    return SealFacts(house.sealer.not_after, house.sealer.problem(at))


def _safety(settings: Settings, headers: Any, _path: str, _url: str) -> None:
    """The headers of a file: a picture opened by itself is a document, and an SVG may hold a script."""
    for name, value in responses.safety(secure=settings.secure).items():
        headers[name] = value


def _refuse_an_older_database(house: House) -> None:
    """Stop the start on a database that is behind the last checkpoint that was signed (DESIGN §7)."""
    from portal.audit import log

    if db.is_at_head(db.current()):
        db.read(
            lambda session, _act: log.require_consistent(session, house.log_key),
            system_act(datetime.now(UTC)),
        )


def _read_association() -> None:
    """What every page needs of the association, asked for once a request."""
    if "association_names" not in g:
        found = db.read(members.find_association, system_act(datetime.now(UTC)))
        g.association_names = dict(found.names) if found else {}
        g.association_contact = found.contact if found else ""
        g.association_calendar = found.calendar if found else "western"


def _association() -> dict[str, Any]:
    """The association's names for the head of every page, and where it is written to."""
    _read_association()
    return {"association_names": g.association_names, "association_contact": g.association_contact}


def _calendar() -> str:
    """How Japanese dates are counted for whoever did not choose."""
    _read_association()
    return str(g.association_calendar)


def _keep_language(act: Act, language: str) -> None:
    """The language that a signed-in person has just chosen, from now on for mail too."""
    from portal.identity import service as identity

    db.run(identity.choose_language, act, language=language)


def _reader(email: str) -> mailer.Reader:
    """How whoever has this address reads dates: by their own choice, else by the association's."""
    from portal.identity import service as identity

    def find(session: Session, act: Act) -> mailer.Reader:
        person = identity.find_person(session, email)
        association = members.find_association(session, act)
        calendar = (person and person.calendar) or (association and association.calendar)
        return mailer.Reader(zone=person.timezone if person else None, era=calendar == "era")

    return db.read(find, system_act(datetime.now(UTC)))


def _prove(
    token: str, permission: Permission, about: str, given: Mapping[str, str], act: Act
) -> tuple[Proof, str]:
    """Check what was given for one act: the proof, and the session's new token."""
    from portal.identity import service as identity

    proof, entered = identity.prove(token, permission, about, identity.Answer(**given), act)
    return proof, entered.token


def _standing_proof(token: str, permission: Permission, about: str, act: Act) -> Proof | None:
    """The proof that was given for just this act before, while it is fresh."""
    from portal.identity import service as identity

    return db.read(identity.standing_proof, act, token=token, permission=permission, about=about)


def _ways(token: str, permission: Permission, act: Act) -> frozenset[FactorKind]:
    """With which factors the person of this session can prove an act."""
    from portal.identity import service as identity

    return db.read(identity.ways, act, token=token, permission=permission)


def _needs_second(person_id: str) -> bool:
    """Whether a person has to keep a second factor, for any seat's role or because everybody has to."""

    def find(session: Session, act: Act) -> bool:
        seats = members.seats_of(session, person_id)
        association = members.find_association(session, act)
        if association is not None and association.second_factor_for_all and seats:
            return True
        return any(STRONG_ROLES & (seat.roles | seat.granted) for seat in seats)

    return db.read(find, system_act(datetime.now(UTC)))


def _seat_names(seat_id: str, person_id: str) -> tuple[bool, Mapping[str, str] | None]:
    """Whether the seat, live or ended, is this person's, and the names of its member (None: association)."""
    try:
        found = db.read(lambda session, _act: members.seat(session, seat_id), system_act(datetime.now(UTC)))
    except NotFound:
        return False, None
    return (True, found.member_names) if found.person_id == person_id else (False, None)


def _take_seat(act: Act, session_id: str, seat_id: str) -> str | None:
    """Let a new session act from the seat that the person acted from before, if it is still theirs.

    The session's new token; None where the seat is not theirs (any more).
    """
    with suppress(NotFound, Forbidden):
        return db.run(members.choose_seat, act, session_id=session_id, seat_id=seat_id).token
    return None


def _token_state(token: str) -> str:
    """What a token in a cookie is worth: `live`, `superseded` by a newer one, or `dead`."""
    from portal.identity import service as identity

    db.look_again()  # another tab may have replaced it while this page was made
    return db.read(identity.token_state, system_act(datetime.now(UTC)), token=token).value


def _sees(act: Act, parts: Mapping[str, Any]) -> bool:
    """Whether the act could look at everything that an address names."""
    from portal.dashboard import visibility

    return db.read(visibility.sees, act, parts=parts)
