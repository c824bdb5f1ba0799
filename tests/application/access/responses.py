"""Request the routes of some blueprints, and compare the responses with matrix.csv.

The soak requests every cell of the matrix. Other runs request those that `sample_cells` selects.
"""

import html
import re
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from hashlib import sha256
from itertools import groupby
from typing import Final
from zlib import crc32

import sqlalchemy as sa
from werkzeug.routing import Rule
from werkzeug.test import TestResponse

from portal.db import Base
from tests.application.access import walk
from tests.application.access.walk import MatrixRow
from tests.application.access.world import MEMBER_PERSONAS, STAFF_PERSONAS, World, sign_in
from tests.support.crawl import SimilarUrlFilter, resolve_local_url
from tests.support.tiers import SOAK

BLUEPRINTS: Final[Mapping[str, Sequence[str]]] = {
    "test_letter_routes": ("campaigns", "drafting", "evidence", "letters", "sending", "signoffs", "status"),
    "test_association_routes": (
        "", "api", "assets", "audit", "backup", "correspondence", "help", "home", "identity", "layout", "members",
        "microsoft", "notifications", "people", "privacy", "rehearsal", "reports", "settings", "styleguide",
        "system", "tasks", "v1", "works",
    ),
}  # fmt: skip
"""The blueprints of each test module, so that two workers can share them. "" stands for no blueprint."""

REJECTED: Final = frozenset({"401", "403", "404"})
_ROLES: Final = (*MEMBER_PERSONAS, *STAFF_PERSONAS)

# What a GET may change (invariant 9). No single sign-on starts here, because no provider responds.
_EXEMPT_COLUMNS: Final = {"session": {"last_seen_at"}, "api_token": {"last_used_at"}}
_EXEMPT_TABLES: Final = {"throttle", "letter_editor"}


@dataclass
class Results:
    """The number of cells requested, the links found, and a message for each failure."""

    cell_count: int = 0
    links: dict[tuple[str, str], str] = field(default_factory=dict)
    """The page that offered each link, by persona and target URL."""
    wrong_statuses: list[str] = field(default_factory=list)
    wrong_heads: list[str] = field(default_factory=list)
    changed_tables: list[str] = field(default_factory=list)
    dead_links: list[str] = field(default_factory=list)


def get_blueprint(endpoint: str) -> str:
    return endpoint.rpartition(".")[0]


def sample_cells(row: MatrixRow, access: str) -> dict[str, tuple[str, ...]]:
    """Return the ownerships to request outside the soak, by persona.

    These request their own objects: every permitted role, an anonymous user, one rejected role, and one user
    who is disabled or has no seat. One member role, a permitted one if possible, requests every ownership.
    One staff role that is served also requests unknown and mismatched IDs.
    """
    by_policy = walk.permitted_roles(access) if access not in {"", "public"} else frozenset()
    served = [role for role in _ROLES if row.cells[role]["own"] not in REJECTED]
    permitted = [role for role in _ROLES if role in by_policy or role in served]
    rejected = [role for role in _ROLES if role not in permitted]
    own_only = (
        "anonymous",
        *permitted,
        *_pick(row, rejected),
        *_pick(row, ("no seat", "ended seat", "disabled")),
    )
    sample: dict[str, tuple[str, ...]] = dict.fromkeys(own_only, ("own",))

    ownerships = tuple(row.cells["anonymous"])
    members = ([role for role in roles if role in MEMBER_PERSONAS] for roles in (served, permitted, _ROLES))
    for member in _pick(row, next(filter(None, members))):
        sample[member] = ownerships
    for staff in _pick(row, [role for role in served if role in STAFF_PERSONAS]):
        sample[staff] = tuple(name for name in ownerships if name in {"own", "none", "mixed"})
    return sample


def _pick(row: MatrixRow, personas: Sequence[str]) -> list[str]:
    """Return one of *personas*, if there are any. The choice varies by route, but not from run to run."""
    return [personas[crc32(" ".join(row.key).encode()) % len(personas)]] if personas else []


def request_routes(world: World, blueprints: Collection[str]) -> Results:
    """Request every route of *blueprints*. A POST is rolled back; what a GET or HEAD writes is reported."""
    results, matrix = Results(), {row.key: row for row in walk.read_matrix()}
    # test_matrix.py reports the routes that have no row.
    routes = [
        (rule, matrix[key])
        for rule, method in walk.routes(world)
        if (key := (rule.endpoint, method, rule.rule)) in matrix
    ]
    selected = [(rule, row) for rule, row in routes if get_blueprint(row.endpoint) in blueprints]
    url_filters: defaultdict[str, SimilarUrlFilter] = defaultdict(lambda: SimilarUrlFilter(2 if SOAK else 1))
    collect_links = partial(_collect_links, results, url_filters)

    def get_batch(route: tuple[Rule, MatrixRow]) -> object:
        """Hashing every table is slow, so only the soak does it for each route."""
        return route[1].key if SOAK else get_blueprint(route[1].endpoint)

    with world.database.read.connect() as connection:
        digests, version = _hash_tables(world), _get_data_version(connection)
        for _batch, batch_routes in groupby(selected, get_batch):
            writers = []
            for rule, row in batch_routes:
                _request_route(world, rule, row, results, collect_links)
                if version != (version := _get_data_version(connection)):
                    writers.append(f"{row.method} {row.address}")
            if writers:
                before, digests = digests, _hash_tables(world)
                results.changed_tables += [
                    f"{table} was changed by one of: {', '.join(writers)}"
                    for table in before
                    if before[table] != digests[table]
                ]
    results.dead_links = _find_dead_links(world, routes, results.links)
    return results


def _request_route(
    world: World, rule: Rule, expected: MatrixRow, results: Results, collect_links: walk.ResponseCheck
) -> None:
    selection = None if SOAK else sample_cells(expected, walk.access(world, rule.endpoint))
    if expected.method == "POST":
        with walk.roll_back_transactions():
            actual = walk.build_matrix_row(world, rule, "POST", selection=selection)
    else:
        actual = walk.build_matrix_row(world, rule, expected.method, collect_links, selection)
        results.wrong_heads += _check_head(world, rule, actual)
    for persona, statuses in actual.cells.items():
        results.cell_count += len(statuses)
        results.wrong_statuses += [
            f"{actual.method} {rule.rule} as {persona} ({ownership}): {status}, expected {expected_status}"
            for ownership, status in statuses.items()
            if status != (expected_status := expected.cells[persona].get(ownership))
        ]


def _check_head(world: World, rule: Rule, row: MatrixRow) -> list[str]:
    """Return a message for each persona whose HEAD response has a body, or a status other than GET's."""
    served = [role for role in _ROLES if role in row.cells and row.cells[role]["own"] not in REJECTED]
    personas = ["anonymous", *_pick(row, served)]
    if SOAK:
        personas += [MEMBER_PERSONAS[0], STAFF_PERSONAS[0]]
    messages = []
    for persona in personas:
        (url,) = walk.build_urls(world, rule, persona, "own")
        response = walk.send_request(world, rule, "HEAD", persona, url)
        if str(response.status_code) != row.cells[persona]["own"] or response.data:
            messages.append(f"HEAD {rule.rule} as {persona}: {response.status_code}")
    return messages


# --- Links ---


def _collect_links(
    results: Results,
    url_filters: Mapping[str, SimilarUrlFilter],
    persona: str,
    url: str,
    response: TestResponse,
) -> None:
    """Record the links on a page. Of the URLs that differ only in IDs, the filter accepts the first ones."""
    if persona not in _ROLES or url == "/styleguide":
        return  # The style guide's links are examples.
    if response.status_code != 200 or response.mimetype != "text/html":
        return
    for href in re.findall(r'<a [^>]*?href="([^"]*)"', response.text):
        target = resolve_local_url(url, html.unescape(href))
        if target and url_filters[persona].takes(target):
            results.links[persona, target] = url


def _find_dead_links(
    world: World, routes: Sequence[tuple[Rule, MatrixRow]], links: Mapping[tuple[str, str], str]
) -> list[str]:
    """Return a message for each link that leads to an error. A URL in the matrix is not requested again."""
    statuses = {
        (persona, url): int(row.cells[persona]["own"])
        for rule, row in routes
        if row.method == "GET"
        for persona in _ROLES
        for url in walk.build_urls(world, rule, persona, "own")
    }
    messages = []
    for (persona, target), page in links.items():
        status = statuses.get((persona, target)) or sign_in(world, persona).get(target).status_code
        if status >= 400:
            messages.append(f"{persona} on {page}: {target} returns {status}")
    return messages


# --- Changes to the database ---


def _hash_tables(world: World) -> dict[str, str]:
    """Return a digest of each table's rows, without what a GET may change."""
    digests = {}
    with world.database.read.connect() as connection:
        for table in Base.metadata.sorted_tables:
            if table.name not in _EXEMPT_TABLES:
                exempt = _EXEMPT_COLUMNS.get(table.name, ())
                columns = [column for column in table.columns if column.name not in exempt]
                rows = sorted(repr(tuple(row)) for row in connection.execute(sa.select(*columns)))
                digests[table.name] = sha256("\n".join(rows).encode()).hexdigest()
    return digests


def _get_data_version(connection: sa.Connection) -> object:
    """Return a value that changes whenever another connection writes."""
    is_sqlite = connection.dialect.name == "sqlite"
    query = "PRAGMA data_version" if is_sqlite else "SELECT pg_current_snapshot()::text"
    with connection.begin():  # SQLite's value does not change within a transaction.
        return connection.exec_driver_sql(query).scalar_one()
