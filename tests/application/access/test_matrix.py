"""Every route × everybody × every ownership is answered as the table says; and the table as the policy says."""

from __future__ import annotations

import html
import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import partial
from hashlib import sha256

import pytest
import sqlalchemy as sa
from werkzeug.test import TestResponse

from portal.core.permissions import POLICY, SELF_SERVICE_PERMISSIONS, Permission, Role
from portal.db import Base
from portal.web import responses
from tests.application.access import walk
from tests.application.access.bodies import BODIES
from tests.application.access.walk import MatrixRow
from tests.application.access.world import MEMBER_PERSONAS, PERSONAS, STAFF_PERSONAS, World, sign_in, world
from tests.application.crawl import SimilarUrlFilter, resolve_local_url
from tests.conftest import empty_postgres
from tests.support.tiers import SOAK

pytestmark = [pytest.mark.integration, pytest.mark.timeout(1800)]
STRANGERS = {"anonymous", "disabled"}
SEATLESS = {"no seat", "ended seat"}
EXEMPT = {"session": {"last_seen_at"}, "api_token": {"last_used_at"}}
EXEMPT_TABLES = {"throttle", "letter_editor"}
"""What a GET may change (invariant 9). No sign-in with a company's account is begun here: its provider is silent."""


@dataclass
class Walked:
    """What was answered, and which rows a look has changed."""

    lines: dict[tuple[str, str, str], MatrixRow] = field(default_factory=dict)
    changed: list[str] = field(default_factory=list)
    heads: list[str] = field(default_factory=list)
    access: dict[str, str] = field(default_factory=dict)
    led_to: dict[tuple[str, str], str] = field(default_factory=dict)
    """By persona and address, the page that led there."""
    alike: defaultdict[str, SimilarUrlFilter] = field(
        default_factory=lambda: defaultdict(lambda: SimilarUrlFilter(2))
    )
    answered: dict[tuple[str, str], int] = field(default_factory=dict)
    """The statuses of own pages, by persona and address."""
    dead: list[str] = field(default_factory=list)


def digests(made: World) -> dict[str, str]:
    """By table, a digest over all its rows, without what a GET may change."""
    found = {}
    with made.database.read.connect() as connection:
        for table in Base.metadata.sorted_tables:
            if table.name not in EXEMPT_TABLES:
                columns = [one for one in table.columns if one.name not in EXEMPT.get(table.name, ())]
                rows = sorted(repr(tuple(row)) for row in connection.execute(sa.select(*columns)))
                found[table.name] = sha256("\n".join(rows).encode()).hexdigest()
    return found


def _version(watch: sa.Connection) -> object:
    """Another than before if any other connection has written anything."""
    ask = "PRAGMA data_version" if watch.dialect.name == "sqlite" else "SELECT pg_current_snapshot()::text"
    with watch.begin():  # within one transaction SQLite's stays the same
        return watch.exec_driver_sql(ask).scalar_one()


@pytest.fixture(scope="module", params=["sqlite", "postgres"] if SOAK else ["sqlite"])
def walked(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Walked]:
    """The whole walk, once. What a GET or HEAD writes stays written, and is noticed; a POST is taken back."""
    found, url = Walked(), empty_postgres(request, "access") if request.param == "postgres" else ""
    with (
        world(tmp_path_factory.mktemp("access"), url) as made,
        made.database.read.connect() as watch,
        pytest.MonkeyPatch.context() as patch,
    ):
        # Half of all answers are refusals, of which the status alone is asked; tests/browser looks at their page.
        patch.setattr(responses, "render_template", lambda *_, **__: "")
        before, version = digests(made), _version(watch)
        for rule, method in walk.routes(made):
            found.access[rule.endpoint] = walk.access(made, rule.endpoint)
            if method == "POST":
                with walk.roll_back_transactions():
                    one = walk.build_matrix_row(made, rule, method)
            else:
                one = walk.build_matrix_row(made, rule, method, partial(_gather_links, found))
                found.heads += _heads(made, rule, one)
            found.lines[one.key] = one
            if version != (version := _version(watch)):
                after = digests(made)
                found.changed += [
                    f"{method} {rule.rule}: {name}" for name in before if before[name] != after[name]
                ]
                before = after
        found.dead = _dead_ends(made, found)
        yield found


def _gather_links(found: Walked, persona: str, address: str, answer: TestResponse) -> None:
    """Where somebody's own page leads: of addresses that differ in ids only, the first two."""
    if persona not in {*MEMBER_PERSONAS, *STAFF_PERSONAS} or address == "/styleguide":
        return  # the style guide's links are examples
    found.answered[persona, address] = answer.status_code
    if answer.status_code != 200 or answer.mimetype != "text/html":
        return
    for href in re.findall(r'<a [^>]*?href="([^"]*)"', answer.text):
        target = resolve_local_url(address, html.unescape(href))
        if target and found.alike[persona].takes(target):
            found.led_to[persona, target] = address


def _dead_ends(made: World, found: Walked) -> list[str]:
    """Links that lead somebody to a refusal, or to nothing."""
    dead = []
    for (persona, target), page in found.led_to.items():
        status = found.answered.get((persona, target)) or sign_in(made, persona).get(target).status_code
        if status >= 400:
            dead.append(f"{persona} on {page}: {target} → {status}")
    return dead


def _heads(made: World, rule: walk.Rule, one: MatrixRow) -> list[str]:
    """Where HEAD is answered differently from GET, as a stranger, a company's person and staff to their own."""
    wrong = []
    for persona in ("anonymous", MEMBER_PERSONAS[0], STAFF_PERSONAS[0]):
        (address,) = walk.build_urls(made, rule, persona, "own")
        answer = walk.send_request(made, rule, "HEAD", persona, address)
        if str(answer.status_code) != one.cells[persona]["own"] or answer.data:
            wrong.append(f"HEAD {rule.rule} as {persona} → {answer.status_code}")
    return wrong


@pytest.fixture(scope="module")
def table() -> dict[tuple[str, str, str], MatrixRow]:
    return {one.key: one for one in walk.read_matrix()}


# --- the walk -------------------------------------------------------------------------------------


@pytest.mark.asvs("8.2.1", "8.2.2", "8.3.1")
def test_everybody_is_answered_as_the_table_says(
    walked: Walked, table: dict[tuple[str, str, str], MatrixRow]
) -> None:
    wrong = [
        f"{key[1]} {one.address} as {persona}: {one.cells[persona]} and not {table[key].cells[persona]}"
        for key, one in walked.lines.items()
        if key in table
        for persona in PERSONAS
        if one.cells[persona] != table[key].cells[persona]
    ]
    assert wrong == [], "\n".join(wrong)


def test_the_table_has_every_route_and_no_other(
    walked: Walked, table: dict[tuple[str, str, str], MatrixRow]
) -> None:
    assert sorted(set(walked.lines) - set(table)) == [], "add a row: python -m tests.application.access"
    assert sorted(set(table) - set(walked.lines)) == [], "take the row out"


def test_the_walk_is_whole(walked: Walked) -> None:
    """100 % of routes and methods, everybody, and at least one other's thing wherever an address names one."""
    cells = sum(len(one.cells[persona]) for one in walked.lines.values() for persona in PERSONAS)
    print(f"{len(walked.lines)} routes × methods, {cells} cells")
    assert cells > 5_000
    for one in walked.lines.values():
        assert set(one.cells) == set(PERSONAS)
        if "_id>" in one.address:
            assert "none" in one.cells["viewer"], one.address


def test_every_post_is_sent_with_what_does_it(walked: Walked) -> None:
    """A refusal proves nothing where the same body would be refused to everybody."""
    posts = [one for one in walked.lines.values() if one.method == "POST"]
    assert {one.endpoint for one in posts} == set(BODIES)
    useless = [
        one.endpoint
        for one in posts
        if not any(cell["own"] in {"200", "204", "303"} for cell in one.cells.values())
    ]
    assert useless == [
        "demo.sign_in",  # there are no demo accounts here; see tests/rehearsal/test_demo_sign_in.py
        "identity.company_link",  # nobody answers at the provider's address
        "identity.new_address",  # by a link that is none
        "identity.passkey",  # signing in, with nothing given
        "identity.passkey_options",  # asked for where nobody signs in
        "identity.recovery_text",  # of a page that is not open
        "identity.remove_app",  # nobody here has one
        "identity.reset",  # by a link that is none
        "identity.second",
        "identity.second_factor",
        "identity.sign_in",
        "members.officer",  # Strict forbids self-appointment: tests/members/setup covers it.
        "members.seats",  # nobody has seat 000…
        "members.setup",  # The installation is set up: tests/members/setup covers it.
        "settings.email",  # This is a demo. tests/ops/settings covers these four.
        "settings.seal",
        "settings.test_email",
        "settings.test_timestamps",
        "v1.access_token",  # of no client
        "v1.verify",  # of no digest
    ]


@pytest.mark.asvs("3.5.3", "7.6.2")
def test_get_and_head_change_nothing(walked: Walked) -> None:
    assert walked.changed == []


def test_head_is_answered_as_get(walked: Walked) -> None:
    assert walked.heads == []


def test_everybody_may_follow_every_link_that_they_are_shown(walked: Walked) -> None:
    """Menus and pages lead no role to a 403 or a 404."""
    assert len(walked.led_to) > 500
    assert walked.dead == [], "\n".join(walked.dead)


# --- the table itself -----------------------------------------------------------------------------


def rules(
    walked: Walked, table: dict[tuple[str, str, str], MatrixRow]
) -> Iterator[tuple[MatrixRow, str, frozenset[str]]]:
    """The lines that need a permission, that permission, and the personas whose role has it."""
    for one in table.values():
        access = walked.access[one.endpoint]
        if access not in {"", "public"}:
            roles = POLICY[Permission(access)].roles
            yield one, access, frozenset(role.value for role in Role if role in roles)


def _associations(one: MatrixRow) -> bool:
    """Whether the thing in the address is the association's, and no member's."""
    return any(part in one.address for part in ("endpoint_id", "token_id", "position"))


@pytest.mark.asvs("8.2.1", "8.3.1")
def test_who_may_not_is_refused(walked: Walked, table: dict[tuple[str, str, str], MatrixRow]) -> None:
    for one, access, allowed in rules(walked, table):
        for persona in (*MEMBER_PERSONAS, *STAFF_PERSONAS):
            own = one.cells[persona]["own"]
            # Not every colleague sees a company's seats, claims and invitations: then there are none.
            refused = {"403", "404"} if persona in MEMBER_PERSONAS else {"403"}
            assert persona in allowed or own in refused, f"{one.address} ({access}) as {persona}: {own}"


@pytest.mark.asvs("8.2.2", "8.4.1")
def test_what_is_not_ones_own_is_not_found(
    walked: Walked, table: dict[tuple[str, str, str], MatrixRow]
) -> None:
    """404 and never 403, whoever asks, and the same for what does not exist."""
    for one, _access, _allowed in rules(walked, table):
        for persona in MEMBER_PERSONAS:
            others = {cell for whose, cell in one.cells[persona].items() if whose != "own"}
            if _associations(one):
                assert others <= {"403", "404"}
            else:
                assert others <= {"404"}, f"{one.method} {one.address} as {persona}: {one.cells[persona]}"


def test_what_does_not_exist_is_found_by_nobody(
    walked: Walked, table: dict[tuple[str, str, str], MatrixRow]
) -> None:
    for one in table.values():
        if one.endpoint == "identity.oidc_start":
            continue  # who is signed in is led home, whatever the address names
        if one.endpoint.startswith("v1.") and one.cells["administrator"]["own"] == "401":
            continue  # without a token nothing is looked for
        for persona in (*MEMBER_PERSONAS, *STAFF_PERSONAS):
            for whose in {"none", "mixed"} & set(one.cells[persona]):
                assert one.cells[persona][whose] in {"403", "404"}, f"{one.address} as {persona}"


@pytest.mark.asvs("7.4.2", "8.2.1")
def test_who_is_not_signed_in_is_asked_to_sign_in(
    walked: Walked, table: dict[tuple[str, str, str], MatrixRow]
) -> None:
    """Strangers, and whoever is disabled; who has no seat (any more) is asked to choose one."""
    for one, access, _allowed in rules(walked, table):
        for persona in STRANGERS:
            expected = "401" if one.method == "POST" else "303"
            assert set(one.cells[persona].values()) == {expected}, f"{one.address} as {persona}"
        for persona in SEATLESS:
            if access not in SELF_SERVICE_PERMISSIONS:
                expected = "409" if one.method == "POST" else "303"
                assert set(one.cells[persona].values()) == {expected}, f"{one.address} as {persona}"
