"""Fixture data for API tests: the demo with one issued letter and a second under vote."""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from wsgiref.simple_server import WSGIRequestHandler, make_server

from flask import Flask

from portal import db
from portal.api.auth import tokens
from portal.api.rest.operations import API_PREFIX, Operation
from portal.api.rest.scopes import Scope
from portal.core.actor import Actor
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.drafting.wizard import examples
from portal.rehearsal import demo, scenario
from portal.signoffs.rounds.opening import open_round
from tests.application import demo_after_issue
from tests.application.demo_after_issue import load_example_brief
from tests.support.actors import system_now
from tests.support.app import create_migrated_app
from tests.support.factories import add_seated_user
from tests.support.loopback import QuietHandler, serving
from tests.support.rows import query_column

TABLES = {
    "member_id": "member", "invitation_id": "invitation", "campaign_id": "campaign", "exhibit_id": "exhibit",
    "submission_id": "works_submission", "letter_id": "letter", "revision_id": "revision", "round_id": "round",
    "issue_id": "letter_issue", "delivery_id": "delivery", "response_id": "response",
}  # fmt: skip


def brief() -> str:
    """Return the example brief as TOML text."""
    return examples.load_example_brief("brief.toml", system_now().at.date())


def create_api_app(folder: Path, url: str = "") -> Flask:
    """Create the application with its data, on SQLite or the empty database at *url*, now current."""
    app = create_migrated_app(folder, url, demo=True)
    campaign_id = demo.create_demo_data(system_now().at, app.extensions["rensho-installation"])
    demo_after_issue.finish_demo_campaign(app)
    actor = demo_after_issue._staff(Role.case_manager)
    revision = scenario.publish_draft(actor, campaign_id, load_example_brief(), "Once more.")
    db.run(open_round, actor, letter_id=revision.letter_id, rule="1", deadline=actor.at + timedelta(days=3))
    return app


def list_path_values() -> dict[str, list[str]]:
    """Return the existing values of each path parameter, oldest first."""
    ids = {part: query_column(f"SELECT id FROM {table} ORDER BY id") for part, table in TABLES.items()}
    return ids | {
        "reference": query_column("SELECT reference FROM letter_issue ORDER BY id"),
        "edition": ["public"],
    }


def operation_path(operation: Operation) -> str:
    return API_PREFIX + operation.path.format(
        **{part: values[0] for part, values in list_path_values().items()}
    )


def create_user(*roles: Role, member_id: str | None = None) -> Actor:
    """Create a user of *member_id* or of the staff, by default a case manager, and return their actor."""
    seat = add_seated_user(
        system_now(), member_id, roles or [Role.case_manager], f"{new_id()}@alliance.example", "霧島 光"
    )
    return scenario.actor_for_seat(seat, datetime.now(UTC))


def token(actor: Actor | None = None, **kw) -> tokens.CreatedToken:
    """Create an API token, by default with every scope and for a new case manager."""
    arguments = {"name": "Statistics", "valid_for": timedelta(days=9), "scopes": list(Scope)} | kw
    return db.run(tokens.create_token, actor or create_user(), **arguments)


def create_api_client(app: Flask, secret: str = ""):
    client = app.test_client()
    client.environ_base["HTTP_AUTHORIZATION"] = f"Bearer {secret or token().secret}"
    return client


class _QuietHandler(WSGIRequestHandler):
    log_message = QuietHandler.log_message


@contextmanager
def serve_app(application) -> Iterator[str]:
    """Serve *application* in a thread and yield its URL."""
    with serving(make_server("127.0.0.1", 0, application, handler_class=_QuietHandler)) as server:
        yield f"http://localhost:{server.server_port}"
