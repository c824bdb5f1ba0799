"""matrix.csv lists every route and agrees with the permission policy. These tests send no requests."""

from collections.abc import Iterator

import pytest

from portal.core.permissions import SELF_SERVICE_PERMISSIONS
from tests.application.access import responses, walk
from tests.application.access.bodies import BODIES, NEVER_ACCEPTED
from tests.application.access.walk import MatrixRow
from tests.application.access.world import MEMBER_PERSONAS, STAFF_PERSONAS, World, open_app

SIGNED_OUT = {"anonymous", "disabled"}
SEATLESS = {"no seat", "ended seat"}


@pytest.fixture(scope="module")
def empty_world(tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    with open_app(tmp_path_factory.mktemp("routes")) as world:
        yield world


@pytest.fixture(scope="module")
def matrix() -> list[MatrixRow]:
    return list(walk.read_matrix())


@pytest.fixture(scope="module")
def protected_rows(empty_world: World, matrix: list[MatrixRow]) -> list[tuple[MatrixRow, str]]:
    """Return the rows of the routes that need a permission, each with that permission."""
    declared = [(row, walk.access(empty_world, row.endpoint)) for row in matrix]
    rows = [(row, access) for row, access in declared if access not in {"", "public"}]
    assert len(rows) > 300
    return rows


# --- Completeness ---


def test_matrix_lists_exactly_the_application_routes(empty_world: World, matrix: list[MatrixRow]) -> None:
    routes = {(rule.endpoint, method, rule.rule) for rule, method in walk.routes(empty_world)}
    listed = {row.key for row in matrix}
    assert sorted(routes - listed) == [], "add a row: python -m tests.application.access"
    assert sorted(listed - routes) == [], "remove the row"


def test_matrix_lists_every_ownership_of_every_route(empty_world: World, matrix: list[MatrixRow]) -> None:
    rules = {(rule.endpoint, rule.rule): rule for rule, _method in walk.routes(empty_world)}
    assert sum(len(cells) for row in matrix for cells in row.cells.values()) > 5_000
    for row in matrix:
        assert tuple(row.cells["viewer"]) == walk.ownerships(rules[row.endpoint, row.address]), row.key
        if "_id>" in row.address:
            assert "none" in row.cells["viewer"], row.address


def test_request_sample_has_every_permitted_role_and_each_kind_of_outsider(
    protected_rows: list[tuple[MatrixRow, str]],
) -> None:
    roles = {*MEMBER_PERSONAS, *STAFF_PERSONAS}
    for row, permission in protected_rows:
        sample, permitted = responses.sample_cells(row, permission), walk.permitted_roles(permission) & roles
        assert all("own" in sample[persona] for persona in ("anonymous", *permitted)), row.key
        rejected = {role for role in roles - permitted if row.cells[role]["own"] in responses.REJECTED}
        assert not rejected or rejected & set(sample), row.key
        members = (permitted & set(MEMBER_PERSONAS)) or MEMBER_PERSONAS
        assert any(sample.get(member) == tuple(row.cells[member]) for member in members), row.key


def test_every_post_body_is_accepted_for_some_persona_unless_exempt(matrix: list[MatrixRow]) -> None:
    """A rejection proves nothing about access if the same body is rejected for everyone."""
    posts = [row for row in matrix if row.method == "POST"]
    assert {row.endpoint for row in posts} == set(BODIES)
    never_accepted = sorted(
        row.endpoint
        for row in posts
        if not any(cell["own"] in {"200", "204", "303"} for cell in row.cells.values())
    )
    assert never_accepted == sorted(NEVER_ACCEPTED)


# --- Agreement with the policy ---


def _names_association_object(row: MatrixRow) -> bool:
    """Return True if the object in the URL belongs to the association, and not to a member."""
    return any(part in row.address for part in ("endpoint_id", "token_id", "position"))


@pytest.mark.asvs("8.2.1", "8.3.1")
def test_matrix_rejects_every_role_without_the_permission(
    protected_rows: list[tuple[MatrixRow, str]],
) -> None:
    for row, permission in protected_rows:
        permitted = walk.permitted_roles(permission)
        for persona in (*MEMBER_PERSONAS, *STAFF_PERSONAS):
            status = row.cells[persona]["own"]
            # A company's seats, claims and invitations are hidden from some of its users, who get a 404.
            rejected = {"403", "404"} if persona in MEMBER_PERSONAS else {"403"}
            assert persona in permitted or status in rejected, (
                f"{row.address} ({permission}) as {persona}: {status}"
            )


@pytest.mark.asvs("8.2.2", "8.4.1")
def test_matrix_gives_members_404_for_objects_of_other_companies(
    protected_rows: list[tuple[MatrixRow, str]],
) -> None:
    """The status is never 403, whatever the role, and is the same as for an object that does not exist."""
    for row, _permission in protected_rows:
        expected = {"403", "404"} if _names_association_object(row) else {"404"}
        for persona in MEMBER_PERSONAS:
            statuses = {status for ownership, status in row.cells[persona].items() if ownership != "own"}
            assert statuses <= expected, f"{row.method} {row.address} as {persona}: {row.cells[persona]}"


def test_matrix_rejects_unknown_and_mismatched_ids_for_every_role(matrix: list[MatrixRow]) -> None:
    for row in matrix:
        if row.endpoint == "identity.oidc_start":
            continue  # A signed-in user is redirected to the home page, whatever the URL names.
        if row.endpoint == "backup.progress":
            continue  # It looks nothing up, and leads to the sign-in page.
        if row.endpoint.startswith("v1.") and row.cells["administrator"]["own"] == "401":
            continue  # Without a token, nothing is looked up.
        for persona in (*MEMBER_PERSONAS, *STAFF_PERSONAS):
            for ownership in {"none", "mixed"} & set(row.cells[persona]):
                assert row.cells[persona][ownership] in {"403", "404"}, f"{row.address} as {persona}"


@pytest.mark.asvs("7.4.2", "8.2.1")
def test_matrix_denies_protected_routes_to_anonymous_disabled_and_seatless_users(
    protected_rows: list[tuple[MatrixRow, str]],
) -> None:
    """Anonymous and disabled users are asked to sign in, and users without a seat to choose one."""
    for row, permission in protected_rows:
        for persona in SIGNED_OUT:
            expected = "401" if row.method == "POST" else "303"
            assert set(row.cells[persona].values()) == {expected}, f"{row.address} as {persona}"
        for persona in SEATLESS:
            if permission not in SELF_SERVICE_PERMISSIONS:
                expected = "409" if row.method == "POST" else "303"
                assert set(row.cells[persona].values()) == {expected}, f"{row.address} as {persona}"
