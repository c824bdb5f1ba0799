"""Access to every route for a code session: a signer at Standard assurance who entered an emailed code."""

from collections.abc import Iterator
from dataclasses import dataclass

import pytest
from flask import request_finished
from flask_login import current_user
from werkzeug.routing import Rule

from portal.core.assurance import Assurance
from portal.signoffs.requests.scope import ALLOWED_ENDPOINTS, LINK_ENDPOINT_PREFIX
from tests.application.access import walk
from tests.application.access.bodies import BODIES, body_for
from tests.application.access.world import World, world
from tests.application.demo_site import Persona
from tests.support.sessions import encode_cookie
from tests.support.signoffs.requests import start_code_session

pytestmark = [pytest.mark.integration, pytest.mark.timeout(600)]
SIGNER = "code session"


@dataclass(frozen=True)
class Outcome:
    """A response's status, and whether the application took the request as coming from a signed-in user."""

    status: int
    is_signed_in: bool


@pytest.fixture(scope="module")
def standard_world(
    tmp_path_factory: pytest.TempPathFactory, database_url: str, blank_error_pages: None
) -> Iterator[World]:
    """Yield a world at Standard assurance, with a code session for the personas' company."""
    with world(tmp_path_factory.mktemp("code-session"), database_url, Assurance.standard) as test_world:
        session = start_code_session(test_world.things["own"]["signing_token"])
        test_world.personas[SIGNER] = Persona(SIGNER, session.person_id)
        test_world.cookies[SIGNER] = encode_cookie(test_world.app, session.token)
        yield test_world


def send(test_world: World, rule: Rule, method: str, url: str, persona: str = SIGNER) -> Outcome:
    """Send one request and roll back what it writes."""
    signed_in = []

    def record_user(_app: object, **_details: object) -> None:
        signed_in.append(current_user.is_authenticated)

    body = body_for if rule.endpoint in BODIES else lambda _endpoint, _world: {}
    with walk.roll_back_transactions(), request_finished.connected_to(record_user, test_world.app):
        response = walk.send_request(test_world, rule, method, persona, url, body)
    return Outcome(response.status_code, any(signed_in))


def list_routes(test_world: World) -> list[tuple[Rule, str]]:
    """Return every route and method, including the API writes that the matrix leaves out."""
    return [
        (rule, method)
        for rule in test_world.app.url_map.iter_rules()
        for method in sorted((rule.methods or set()) - {"HEAD", "OPTIONS"})
    ]


def list_allowed_routes(test_world: World) -> list[tuple[Rule, str]]:
    routes = [
        (rule, method) for rule, method in list_routes(test_world) if rule.endpoint in ALLOWED_ENDPOINTS
    ]
    assert {rule.endpoint for rule, _method in routes} == ALLOWED_ENDPOINTS
    return routes


def build_urls(test_world: World, rule: Rule, ownership: str) -> list[str]:
    """Return the matrix's URLs, with the request's campaign in place of the company's other campaigns."""
    ids, urls = test_world.things["own"], walk.build_urls(test_world, rule, "signatory", ownership)
    if substitute := walk.IN_STATE.get(rule.endpoint, {}).get("campaign_id"):
        return [url.replace(ids[substitute], ids["campaign_id"]) for url in urls]
    return urls


def test_code_session_is_anonymous_on_every_route_outside_the_allowlist(standard_world: World) -> None:
    routes = [
        (rule, method)
        for rule, method in list_routes(standard_world)
        if rule.endpoint not in ALLOWED_ENDPOINTS and not rule.endpoint.startswith(LINK_ENDPOINT_PREFIX)
    ]
    assert len(routes) > 300
    anonymous = {row.key: int(row.cells["anonymous"]["own"]) for row in walk.read_matrix()}
    failures = []
    for rule, method in routes:
        (url,) = build_urls(standard_world, rule, "own")
        outcome = send(standard_world, rule, method, url)
        expected = anonymous.get((rule.endpoint, method, rule.rule), 401)  # API writes have no row.
        if outcome != Outcome(expected, is_signed_in=False):
            failures.append(f"{method} {rule.rule}: {outcome}, but {expected} for an anonymous user")
    assert failures == [], "\n".join(failures)


def test_code_session_is_signed_in_on_allowed_routes_of_its_campaign(standard_world: World) -> None:
    """Without this, the other tests would pass for a session that had ended."""
    failures = [
        f"{method} {rule.rule}: {outcome}"
        for rule, method in list_allowed_routes(standard_world)
        for url in build_urls(standard_world, rule, "own")
        if rule.endpoint != "identity.sign_out"
        and not (outcome := send(standard_world, rule, method, url)).is_signed_in
    ]
    assert failures == [], "\n".join(failures)


def test_code_session_reaches_no_other_company_on_allowed_routes(standard_world: World) -> None:
    """The response is a 404, or the one that asks an anonymous user to sign in."""
    failures = []
    for rule, method in list_allowed_routes(standard_world):
        denials = {Outcome(404, True), Outcome(404, False), Outcome(401 if method == "POST" else 303, False)}
        failures += [
            f"{method} {rule.rule} ({ownership}): {outcome}"
            for ownership in walk.ownerships(rule)
            if ownership != "own"
            for url in build_urls(standard_world, rule, ownership)
            if (outcome := send(standard_world, rule, method, url)) not in denials
        ]
    assert failures == [], "\n".join(failures)


def test_code_session_is_anonymous_in_other_campaigns_of_its_company(standard_world: World) -> None:
    ids = standard_world.things["own"]
    routes = [
        (rule, method)
        for rule, method in list_allowed_routes(standard_world)
        if "campaign_id" in rule.arguments
    ]
    assert routes
    for rule, method in routes:
        (url,) = build_urls(standard_world, rule, "own")
        outcome = send(
            standard_world, rule, method, url.replace(ids["campaign_id"], ids["early_campaign_id"])
        )
        assert outcome == Outcome(401 if method == "POST" else 303, False), f"{method} {rule.rule}"


def test_code_session_is_anonymous_at_the_signing_link_of_another_company(standard_world: World) -> None:
    routes = [
        (rule, method)
        for rule, method in list_routes(standard_world)
        if rule.endpoint.startswith(LINK_ENDPOINT_PREFIX)
    ]
    assert routes
    for rule, method in routes:
        (url,) = build_urls(standard_world, rule, "elsewhere")
        anonymous = send(standard_world, rule, method, url, "anonymous")
        assert send(standard_world, rule, method, url) == Outcome(anonymous.status, False), (
            f"{method} {rule.rule}"
        )
