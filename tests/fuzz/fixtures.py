"""Fixture data for fuzzing: valid inputs, and markers that reveal leaks between companies.

Every request sees the same data, because all changes are undone before the next one.
"""

import io
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from hashlib import sha256
from typing import Any, Final
from urllib.parse import urlsplit

from werkzeug.exceptions import HTTPException

from portal import db
from portal.api.auth import tokens
from portal.config.settings import ROOT
from tests.api import scenario as api_scenario
from tests.application.access import walk
from tests.application.access.bodies import body_for
from tests.application.access.world import MEMBER_PERSONAS, STAFF_PERSONAS, UNKNOWN_ID, World
from tests.fuzz.generator import Fields, GeneratorHints, Upload
from tests.fuzz.restore import create_restore_point
from tests.support.actors import system_now

REJECTED: Final = frozenset({"401", "403", "404"})
"""Status codes in the access matrix that mean access is denied."""
DENIED_REDIRECTS: Final = ("/sign-in", "/seats", "/account/second", "/second")
"""Redirect targets for users who are not, or not yet, authorised."""


@dataclass
class FuzzContext:
    """A `World` with the data that the fuzzer's generator and oracle need."""

    made: World
    only: str = ""
    """Regular expression that selects the endpoints to fuzz."""
    table: Mapping[tuple[str, str], walk.MatrixRow] = field(
        default_factory=lambda: {(row.endpoint, row.method): row for row in walk.read_matrix()}
    )
    _bodies: dict[str, Fields] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.routes = walk.routes(self.made)
        self.asked = [route for route in self.routes if re.search(self.only, route[0].endpoint)]
        self.adapter = self.made.app.url_map.bind("localhost")
        self.database = create_restore_point(self.made.database)
        self.names = find_form_fields()
        self.queries = sorted(find_query_parameters())
        self.tokens = self._tokens()
        # Restoring the database undoes session activity, so sessions would expire after half an hour.
        self.database.rows("UPDATE session SET last_seen_at = '2199-01-01T00:00:00.000000Z'")
        self._mark()
        self.database.keep()
        self._others = {self.made.things[ownership]["member_id"] for ownership in ("other", "elsewhere")}
        self._their_people = self._people(self._others)
        self.rows = self._of_others()

    # --- Generator input ---

    def known(self, endpoint: str, persona: str) -> GeneratorHints:
        """Return the generator's hints for a request to *endpoint* as *persona*."""
        cookies = self.made.cookies
        names = [*self.names.get(endpoint.partition(".")[0], ()), *self.names["web"]]
        others = [cookie for name, cookie in sorted(cookies.items()) if name != persona]
        return GeneratorHints(names, self.queries, self.ids, cookies.get(persona, ""), others)

    @cached_property
    def ids(self) -> Mapping[str, Sequence[str]]:
        """IDs by parameter name: the own company's, other companies' and a nonexistent one."""
        ids: defaultdict[str, list[str]] = defaultdict(list)
        for ownership in ("own", "other", "elsewhere", "none"):
            for name, value in self.made.things[ownership].items():
                ids[name].append(value)
        return ids

    def body(self, endpoint: str) -> Fields:
        """Return the fields of a valid form for *endpoint*."""
        if endpoint not in self._bodies:
            self._bodies[endpoint] = list(_fields(body_for(endpoint, self.made)))
        return list(self._bodies[endpoint])

    @cached_property
    def addresses(self) -> Sequence[str]:
        """A ``(persona, url)`` pair for each page that the own company or staff may open."""
        pages = set()
        for rule, method in self.routes:
            cells = self.table[rule.endpoint, method].cells
            for persona in (*MEMBER_PERSONAS, *STAFF_PERSONAS):
                if method == "GET" and cells[persona].get("own") == "200":
                    pages |= {(persona, url) for url in walk.build_urls(self.made, rule, persona, "own")}
                    break
        return sorted(pages)

    def _tokens(self) -> Sequence[str]:
        """Create API secrets: a valid token, an expired one, an OAuth client's and a revoked one."""

        def token(days_ago: int, *, client: bool = False) -> tokens.CreatedToken:
            actor = replace(system_now(days=-days_ago), person_id=self.made.personas["auditor"].person_id)
            return api_scenario.token(actor, name="Fuzz", client=client)

        good, revoked = token(0), token(0)
        db.run(tokens.revoke_token, system_now(), token_id=revoked.id)
        return [created.secret for created in (good, good, token(10), token(0, client=True), revoked)]

    @cached_property
    def files(self) -> Sequence[str]:
        """The digests of the registered originals."""
        rows = self.database.rows("SELECT file_digest FROM letter_edition")
        return sorted(digest for (digest,) in rows if digest)

    def match(self, target: str, method: str) -> tuple[str, Mapping[str, Any]] | None:
        """Return the endpoint and URL parameters for *method* and *target*, or None if no route matches."""
        try:
            matched = self.adapter.match(urlsplit(target).path, method=method)
        except HTTPException, ValueError:
            return None
        return matched[0], matched[1]

    # --- Leak detection ---

    def _mark(self) -> None:
        """Append a unique marker to other companies' texts and to their users' names."""
        for number, ownership in enumerate(("other", "elsewhere")):
            member_id = self.made.things[ownership]["member_id"]
            for table, column, where in MARKED:
                marker = f"hush{number}{table.replace('_', '')}"
                condition = where.replace("?", f"'{member_id}'")
                self.database.rows(
                    f"UPDATE {table} SET {column} = {column} || ' {marker}' WHERE {condition} AND {column} NOT LIKE '%hush%'"
                )

    @cached_property
    def secrets(self) -> frozenset[str]:
        """The IDs of other companies' objects and users. Member IDs are not secret."""
        id_maps = (self.made.things[ownership] for ownership in ("other", "elsewhere"))
        own_ids = set(self.made.things["own"].values()) | {UNKNOWN_ID}
        other_ids = {
            ids[name] for ids in id_maps for name in walk.OWNED_PARAMETERS - {"member_id"} if name in ids
        }
        return frozenset(value for value in other_ids - own_ids if len(value) == len(UNKNOWN_ID))

    def _people(self, members: Iterable[str]) -> set[str]:
        """Return the IDs of the users whose seats are all at these companies."""
        seats: defaultdict[str, set[str | None]] = defaultdict(set)
        for person, member in self.database.rows("SELECT person_id, member_id FROM seat"):
            seats[person].add(member)
        return {person for person, employers in seats.items() if employers <= set(members)}

    def seen_of_others(self, body: bytes) -> list[str]:
        """Return the other companies' markers and IDs that appear in *body*."""
        words = {word.decode() for word in _LEAK_PATTERN.findall(body)}
        return sorted(word for word in words if word.startswith("hush") or word in self.secrets)

    # --- Detection of changes to other companies' rows ---

    def _of_others(self) -> Mapping[str, str]:
        """Return a digest of the rows of other companies and their users, by table."""
        digests = {}
        for table in db.Base.metadata.sorted_tables:
            column = next((name for name in ("member_id", "person_id") if name in table.columns), None)
            if column is None or table.name in OPEN_TO_ALL:
                continue
            owners = self._others if column == "member_id" else self._their_people
            query = f"SELECT * FROM {table.name} WHERE {column} IN ({', '.join(map(repr, sorted(owners)))})"
            rows = sorted(map(repr, self.database.rows(query)))
            digests[table.name] = sha256("\n".join(rows).encode()).hexdigest()
        return digests

    def changed_of_others(self) -> list[str]:
        """Return the tables in which other companies' rows have changed."""
        current = self._of_others()
        return [name for name, digest in self.rows.items() if current[name] != digest]


MARKED: Final = (
    ("person", "name", "id IN (SELECT person_id FROM seat WHERE member_id = ?)"),
    ("works_row", "title", "list_id IN (SELECT id FROM works_list WHERE member_id = ?)"),
    ("letter_comment", "text", "member_id = ?"),
    ("inquiry", "text", "member_id = ?"),
    ("invitation", "named_name", "member_id = ?"),
    ("oidc_provider", "name", "member_id = ?"),
)
"""Where markers are added: table, column, and the condition that selects a member's rows."""
OPEN_TO_ALL: Final = frozenset({"session", "throttle", "letter_editor"})
_LEAK_PATTERN: Final = re.compile(rb"hush[01][a-z]+|[0-9a-f]{32}")


def _fields(body: Mapping[str, Any]) -> Iterator[tuple[str, str | Upload]]:
    """Convert a test client's body to a list of fields."""
    for name, value in body.items():
        for item in value if isinstance(value, list) else [value]:
            if isinstance(item, tuple):
                data, file_name = item
                assert isinstance(data, io.BytesIO)
                yield name, Upload(file_name, data.getvalue())
            else:
                yield name, str(item)


def _texts(folder: str, pattern: str) -> Iterator[tuple[str, str]]:
    """Yield the package name and text of each matching source file or template."""
    for path in sorted((ROOT / folder).rglob(pattern)):
        yield path.relative_to(ROOT / folder).parts[0], path.read_text("utf-8")


def find_form_fields() -> Mapping[str, Sequence[str]]:
    """Return the names of form fields, by package."""
    by_package: defaultdict[str, set[str]] = defaultdict(set)
    pattern = re.compile(
        r"""^    (\w+) = \w*Field\(|form\.get(?:list)?\(\s*"([^"]+)"|\bname="([\w.-]+)\"""", re.MULTILINE
    )
    for package, text in (*_texts("portal", "*.py"), *_texts("templates", "*.html")):
        by_package[package] |= {name for names in pattern.findall(text) for name in names if name}
    return {package: sorted(names) for package, names in by_package.items() if names}


def find_query_parameters() -> set[str]:
    """Return the query parameters that the application reads by name."""
    pattern = re.compile(
        r'(?:args\.get(?:list)?|whole_number)\(\s*"([^"]+)"|"(\w+)" (?:not )?in request\.args'
    )
    parameters = {
        name
        for _, text in _texts("portal", "*.py")
        for names in pattern.findall(text)
        for name in names
        if name
    }
    return parameters | {"sort", "order", "page", "select", "q"}
