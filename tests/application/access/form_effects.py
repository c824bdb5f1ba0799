"""Submit a form as staff, and observe whom it emails and which pages of others it changes."""

import re
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

import lxml.html
import sqlalchemy as sa
from werkzeug.routing import Rule

from portal.jobs.models import Job
from portal.notifications.models import Message
from tests.application.access import walk
from tests.application.access.world import STAFF_PERSONAS, World, sign_in
from tests.support.db_snapshots import restore_snapshot, save_snapshot
from tests.support.queued_mail import list_message_rows
from tests.support.rows import execute, query_column
from tests.support.statements import record_statements

_READERS = ("anonymous", "signatory", "manager")
"""The public, and the roles that together can open every page of a company."""
_ACCEPTED = frozenset({"200", "204", "303"})
_SKIPPED_PATH = re.compile(r"^/(account|api|help|styleguide)\b|\.")
"""Files, and pages that show nothing from staff. One of an account's pages has a new secret each time."""
_WRITTEN_TABLE = re.compile(r'^(?:INSERT INTO|UPDATE|DELETE FROM) "?(\w+)')
_READ_TABLE = re.compile(r'(?:FROM|JOIN|,) "?(\w+)(?![\w.])')
_BOOKKEEPING = frozenset({"session", "throttle", "job", "log_entry", "log_head", "log_node"})
"""Tables that almost every request writes. A change to these alone is not looked for on pages."""
_STAFF_ADDRESSES = "SELECT email FROM person JOIN seat ON person.id = person_id WHERE member_id IS NULL"


@dataclass(frozen=True)
class _Page:
    """What one reader saw at a URL, and the tables that were read to show it."""

    reader: str
    url: str
    text: str
    tables: frozenset[str]


class FormObserver:
    """Submits forms in a *world* on SQLite, each from the state that it had at first. Stop the clock."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._matrix = {row.key: row for row in walk.read_matrix()}
        self._views = {
            name: query_column(f"SELECT sql FROM sqlite_master WHERE name = '{name}'")[0]
            for name in query_column("SELECT name FROM sqlite_master WHERE type = 'view'")
        }
        self._worker = world.app.extensions["rensho-worker"]()
        self._worker._schedule = ()  # Periodic jobs send what is due, whichever form was submitted.
        execute(sa.delete(Job))
        self._staff_addresses = query_column(_STAFF_ADDRESSES)
        self._old_messages = query_column("SELECT id FROM message")
        self._pages = [self._read(reader, url) for reader, url in self._list_urls()]
        self._snapshot = save_snapshot(world.database)

    def observe(self, rule: Rule, *, compares_pages: bool) -> list[str]:
        """Return the emails to others than staff that the form and its jobs queue, and a page that changes.

        A form that no staff role can submit in this world has no effects.
        """
        cells = self._matrix[rule.endpoint, "POST", rule.rule].cells
        persona = next((name for name in STAFF_PERSONAS if cells[name]["own"] in _ACCEPTED), None)
        if persona is None:
            return []
        (url,) = walk.build_urls(self._world, rule, persona, "own")
        with record_statements() as statements:
            response = walk.send_request(self._world, rule, "POST", persona, url)
            self._worker.drain(datetime.now(UTC) + timedelta(hours=1))  # Some jobs wait for more changes.
        assert str(response.status_code) in _ACCEPTED, f"{rule.endpoint}: {response.status_code}"
        effects = self._list_emails()
        if compares_pages:
            written = {match[1] for statement in statements if (match := _WRITTEN_TABLE.match(statement))}
            effects += self._find_changed_page(written - _BOOKKEEPING)
        restore_snapshot(self._world.database, self._snapshot)
        return effects

    def _list_emails(self) -> list[str]:
        rows = list_message_rows(
            Message.id.not_in(self._old_messages), Message.recipient.not_in(self._staff_addresses)
        )
        return sorted({f"emails {row.template}" for row in rows})

    def _find_changed_page(self, written_tables: set[str]) -> list[str]:
        for page in self._pages:
            if page.tables & written_tables and self._read(page.reader, page.url).text != page.text:
                return [f"changes {page.url} for {page.reader}"]
        return []

    def _list_urls(self) -> list[tuple[str, str]]:
        """Return each page that a company or the public can open, with the first reader who can."""
        urls = []
        for rule, method in walk.routes(self._world):
            cells = self._matrix[rule.endpoint, method, rule.rule].cells
            readers = [name for name in _READERS if cells[name]["own"] == "200"]
            if method == "GET" and readers and not _SKIPPED_PATH.search(rule.rule):
                urls += [(readers[0], url) for url in walk.build_urls(self._world, rule, readers[0], "own")]
        return urls

    def _read(self, reader: str, url: str) -> _Page:
        with record_statements() as statements:
            response = sign_in(self._world, reader).get(url)
        if response.mimetype != "text/html" or not response.text:
            return _Page(reader, url, "", frozenset())
        tables = set(_READ_TABLE.findall(" ".join(statements)))
        for view in tables & self._views.keys():
            tables.update(_READ_TABLE.findall(self._views[view]))
        return _Page(reader, url, lxml.html.fromstring(response.text).text_content(), frozenset(tables))
