"""Request every route, and compare the responses with matrix.csv.

The soak requests every cell of the matrix. Other runs request those that `sample_cells` selects.
"""

import html
import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import groupby
from typing import Final
from zlib import crc32

import sqlalchemy as sa
from werkzeug.routing import Rule
from werkzeug.test import TestResponse

from tests.application.access import walk
from tests.application.access.walk import MatrixRow
from tests.application.access.world import MEMBER_PERSONAS, STAFF_PERSONAS, World, sign_in
from tests.application.demo_site import hash_tables
from tests.support.crawl import SimilarUrlFilter, resolve_local_url
from tests.support.tiers import SOAK

REJECTED: Final = frozenset({"401", "403", "404"})
_ROLES: Final = (*MEMBER_PERSONAS, *STAFF_PERSONAS)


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


def request_routes(world: World) -> Results:
    """Request every route. A POST is rolled back; what a GET or HEAD writes is reported."""
    results, matrix = Results(), {row.key: row for row in walk.read_matrix()}
    # test_matrix.py reports the routes that have no row.
    routes = [
        (rule, matrix[key])
        for rule, method in walk.routes(world)
        if (key := (rule.endpoint, method, rule.rule)) in matrix
    ]
    url_filters: defaultdict[str, SimilarUrlFilter] = defaultdict(lambda: SimilarUrlFilter(2 if SOAK else 1))
    collect_links = partial(_collect_links, results, url_filters)

    def get_batch(route: tuple[Rule, MatrixRow]) -> object:
        """Hashing every table is slow, so only the soak does it for each route, not each blueprint."""
        return route[1].key if SOAK else route[1].endpoint.rpartition(".")[0]

    with world.database.read.connect() as connection:
        digests, version = hash_tables(world.database), _get_data_version(connection)
        for _batch, batch_routes in groupby(routes, get_batch):
            writers = []
            for rule, row in batch_routes:
                _request_route(world, rule, row, results, collect_links)
                if version != (version := _get_data_version(connection)):
                    writers.append(f"{row.method} {row.address}")
            if writers:
                before, digests = digests, hash_tables(world.database)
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


def _get_data_version(connection: sa.Connection) -> object:
    """Return a value that changes whenever another connection writes."""
    is_sqlite = connection.dialect.name == "sqlite"
    query = "PRAGMA data_version" if is_sqlite else "SELECT pg_current_snapshot()::text"
    with connection.begin():  # SQLite's value does not change within a transaction.
        return connection.exec_driver_sql(query).scalar_one()
