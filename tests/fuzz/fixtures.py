"""The world in which odd requests are asked: what is known of it, what others must not see, and how it is put back.

Each request meets the same world: what one changed is taken back before the next, whole.
"""

from __future__ import annotations

import io
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from functools import cached_property
from hashlib import sha256
from typing import Any, Final
from urllib.parse import urlsplit

from werkzeug.exceptions import HTTPException

from portal import db
from portal.api.auth import tokens
from portal.api.rest.scopes import Scope
from portal.core.actor import system_actor
from tests.application.access import walk
from tests.application.access.bodies import body_for
from tests.application.access.world import MEMBERS_ALONE, NOTHING, STAFF_ALONE, World
from tests.conftest import ROOT
from tests.fuzz.error_pages import kept
from tests.fuzz.generator import Fields, Known, Upload

REFUSED: Final = frozenset({"401", "403", "404"})
"""What a cell of the table says where nothing is to be had."""
AWAY: Final = ("/sign-in", "/seats", "/account/second", "/second")
"""Where somebody is led who may not, or not yet."""


@dataclass
class Ground:
    """A `World` with what the writer and the judge of odd requests need."""

    made: World
    only: str = ""
    """What is asked for: endpoints in which this regular expression is found."""
    table: Mapping[tuple[str, str], walk.Line] = field(
        default_factory=lambda: {one.key: one for one in walk.table()}
    )
    _bodies: dict[str, Fields] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.routes = walk.routes(self.made)
        self.asked = [one for one in self.routes if re.search(self.only, one[0].endpoint)]
        self.adapter = self.made.app.url_map.bind("localhost")
        self.database = kept(self.made.database)
        self.names = named_fields()
        self.queries = sorted(named_in_queries())
        self.tokens = self._tokens()
        # Putting the world back undoes that a session was used: after half an hour all would be strangers.
        self.database.rows("UPDATE session SET last_seen_at = '2199-01-01T00:00:00.000000Z'")
        self._mark()
        self.database.keep()
        self._others = {self.made.things[whose]["member_id"] for whose in ("other", "elsewhere")}
        self._their_people = self._people(self._others)
        self.rows = self._of_others()

    # --- what is known ------------------------------------------------------------------------------

    def known(self, endpoint: str, persona: str) -> Known:
        """What a writer knows who sends something to *endpoint* as *persona*."""
        cookies = self.made.cookies
        names = [*self.names.get(endpoint.partition(".")[0], ()), *self.names["web"]]
        others = [cookie for name, cookie in sorted(cookies.items()) if name != persona]
        return Known(names, self.queries, self.ids, cookies.get(persona, ""), others)

    @cached_property
    def ids(self) -> Mapping[str, Sequence[str]]:
        """By the name of a thing, its ids: the own company's, others', and one of nothing."""
        found: defaultdict[str, list[str]] = defaultdict(list)
        for whose in ("own", "other", "elsewhere", "none"):
            for name, value in self.made.things[whose].items():
                found[name].append(value)
        return found

    def body(self, endpoint: str) -> Fields:
        """The fields of a form that does what it is for."""
        if endpoint not in self._bodies:
            self._bodies[endpoint] = list(_fields(body_for(endpoint, self.made)))
        return list(self._bodies[endpoint])

    @cached_property
    def addresses(self) -> Sequence[str]:
        """The addresses of all pages that somebody of the own company or of the staff may open."""
        found = set()
        for rule, method in self.routes:
            cells = self.table[rule.endpoint, method].cells
            for persona in (*MEMBERS_ALONE, *STAFF_ALONE):
                if method == "GET" and cells[persona].get("own") == "200":
                    found |= {(persona, one) for one in walk.addresses(self.made, rule, persona, "own")}
                    break
        return sorted(found)

    def _tokens(self) -> Sequence[str]:
        """Tokens of the API: a good one, one that was revoked, one that is over, and an OAuth client's secret."""
        now = datetime.now(UTC)

        def token(days_ago: int, *, client: bool = False) -> tokens.Made:
            act = replace(
                system_actor(now - timedelta(days=days_ago)),
                person_id=self.made.personas["auditor"].person_id,
            )
            return db.run(
                tokens.create, act, name="Odd", valid_for=timedelta(days=9), scopes=list(Scope), client=client
            )

        good, revoked = token(0), token(0)
        db.run(tokens.revoke, system_actor(now), token_id=revoked.id)
        return [one.secret for one in (good, good, token(10), token(0, client=True), revoked)]

    @cached_property
    def files(self) -> Sequence[str]:
        """The digests of the registered originals."""
        rows = self.database.rows("SELECT file_digest FROM letter_edition")
        return sorted(digest for (digest,) in rows if digest)

    def match(self, target: str, method: str) -> tuple[str, Mapping[str, Any]] | None:
        """The endpoint and the parts of its address that answer *method* for *target*; None if none does."""
        try:
            found = self.adapter.match(urlsplit(target).path, method=method)
        except (HTTPException, ValueError):
            return None
        return found[0], found[1]

    # --- what others must not see -------------------------------------------------------------------

    def _mark(self) -> None:
        """Put a word of its own into what other companies wrote, and into the names of their people."""
        for number, whose in enumerate(("other", "elsewhere")):
            member_id = self.made.things[whose]["member_id"]
            for table, column, where in MARKED:
                mark = f"hush{number}{table.replace('_', '')}"
                theirs = where.replace("?", f"'{member_id}'")
                self.database.rows(
                    f"UPDATE {table} SET {column} = {column} || ' {mark}' WHERE {theirs} AND {column} NOT LIKE '%hush%'"
                )

    @cached_property
    def secrets(self) -> frozenset[str]:
        """The ids of what belongs to other companies and their people; a letter's signatories are no secret."""
        things = (self.made.things[whose] for whose in ("other", "elsewhere"))
        own = set(self.made.things["own"].values()) | {NOTHING}
        named = {one[name] for one in things for name in walk.COMPANYS - {"member_id"} if name in one}
        return frozenset(one for one in named - own if len(one) == len(NOTHING))

    def _people(self, members: Iterable[str]) -> set[str]:
        """Who has a seat at one of these companies and nowhere else."""
        seats: defaultdict[str, set[str | None]] = defaultdict(set)
        for person, member in self.database.rows("SELECT person_id, member_id FROM seat"):
            seats[person].add(member)
        return {person for person, at in seats.items() if at <= set(members)}

    def seen_of_others(self, answer: bytes) -> list[str]:
        """What is in *answer* of other companies."""
        words = {word.decode() for word in _TELLING.findall(answer)}
        return sorted(word for word in words if word.startswith("hush") or word in self.secrets)

    # --- what others' rows are ----------------------------------------------------------------------

    def _of_others(self) -> Mapping[str, str]:
        """By table, a digest over the rows that belong to the other companies and their people."""
        found = {}
        for table in db.Base.metadata.sorted_tables:
            column = next((one for one in ("member_id", "person_id") if one in table.columns), None)
            if column is None or table.name in OPEN_TO_ALL:
                continue
            whose = self._others if column == "member_id" else self._their_people
            query = f"SELECT * FROM {table.name} WHERE {column} IN ({', '.join(map(repr, sorted(whose)))})"
            rows = sorted(map(repr, self.database.rows(query)))
            found[table.name] = sha256("\n".join(rows).encode()).hexdigest()
        return found

    def changed_of_others(self) -> list[str]:
        """The tables in which rows of other companies are not what they were."""
        now = self._of_others()
        return [name for name, digest in self.rows.items() if now[name] != digest]


MARKED: Final = (
    ("person", "name", "id IN (SELECT person_id FROM seat WHERE member_id = ?)"),
    ("works_row", "title", "list_id IN (SELECT id FROM works_list WHERE member_id = ?)"),
    ("letter_comment", "text", "member_id = ?"),
    ("inquiry", "text", "member_id = ?"),
    ("invitation", "named_name", "member_id = ?"),
    ("oidc_provider", "name", "member_id = ?"),
)
"""Where other companies' texts are marked: table, column, and which rows are a member's."""
OPEN_TO_ALL: Final = frozenset({"session", "throttle", "letter_editor"})
_TELLING: Final = re.compile(rb"hush[01][a-z]+|[0-9a-f]{32}")


def _fields(body: Mapping[str, Any]) -> Iterator[tuple[str, str | Upload]]:
    """The fields of a body as the test client takes it."""
    for name, value in body.items():
        for one in value if isinstance(value, list) else [value]:
            if isinstance(one, tuple):
                data, file_name = one
                assert isinstance(data, io.BytesIO)
                yield name, Upload(file_name, data.getvalue())
            else:
                yield name, str(one)


def _texts(folder: str, pattern: str) -> Iterator[tuple[str, str]]:
    """The program's files, or the pages', with the room that each is of."""
    for path in sorted((ROOT / folder).rglob(pattern)):
        yield path.relative_to(ROOT / folder).parts[0], path.read_text("utf-8")


def named_fields() -> Mapping[str, Sequence[str]]:
    """The names of the fields of forms, by room."""
    found: defaultdict[str, set[str]] = defaultdict(set)
    written = re.compile(
        r"""^    (\w+) = \w*Field\(|form\.get(?:list)?\(\s*"([^"]+)"|\bname="([\w.-]+)\"""", re.MULTILINE
    )
    for room, text in (*_texts("portal", "*.py"), *_texts("templates", "*.html")):
        found[room] |= {name for names in written.findall(text) for name in names if name}
    return {room: sorted(names) for room, names in found.items() if names}


def named_in_queries() -> set[str]:
    """The parts of a query that the program asks for by name."""
    asks = re.compile(r'(?:args\.get(?:list)?|whole_number)\(\s*"([^"]+)"|"(\w+)" (?:not )?in request\.args')
    found = {
        name for _, text in _texts("portal", "*.py") for names in asks.findall(text) for name in names if name
    }
    return found | {"sort", "order", "page", "select", "q"}
