"""Export the secretariat's tables as CSV or XLSX, across all campaigns, with the requester's rights.

Each table is an API list read to its last page, so the export and the API cannot differ. Works lists have
their own exports (`portal.works.exports`).
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from sqlalchemy.orm import Session

from portal import db
from portal.api.rest import tabular
from portal.api.rest.operations import Operation
from portal.api.rest.schemas import MOST
from portal.api.v1 import OPERATIONS
from portal.core.actor import Actor, require_permission
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.core.permissions import Permission
from portal.letters.installation import Installation
from portal.tasks import service as tasks
from portal.tasks.service import File, NextLink, Progress, Step, TaskResult, Work

EXPORT: Final = "api.export"


@dataclass(frozen=True)
class Table:
    """A table backed by the operation ``list_<name>``, called for each row of the parent table ``within``."""

    title: LazyMessage
    within: str | None = None


TABLES: Final = {
    "members": Table(msg("Members")),
    "seats": Table(msg("People of the members"), "members"),
    "staff": Table(msg("People of the association")),
    "authorities": Table(msg("Claims of authority")),
    "invitations": Table(msg("Invitations"), "members"),
    "campaigns": Table(msg("Campaigns")),
    "participants": Table(msg("Who takes part"), "campaigns"),
    "exhibits": Table(msg("Exhibits"), "campaigns"),
    "submissions": Table(msg("Submitted works lists"), "campaigns"),
    "claims": Table(msg("Works that several members list"), "campaigns"),
    "drafts": Table(msg("Drafts"), "campaigns"),
    "revisions": Table(msg("Revisions"), "drafts"),
    "comments": Table(msg("Comments"), "drafts"),
    "proposals": Table(msg("Proposals"), "drafts"),
    "clauses": Table(msg("Clauses")),
    "rounds": Table(msg("Votes"), "campaigns"),
    "signoffs": Table(msg("Answers in votes"), "rounds"),
    "issues": Table(msg("Issued letters"), "campaigns"),
    "letters": Table(msg("Published letters")),
    "deliveries": Table(msg("Deliveries"), "campaigns"),
    "responses": Table(msg("Responses"), "campaigns"),
    "demands": Table(msg("Demands"), "campaigns"),
    "inquiries": Table(msg("Inquiries"), "campaigns"),
    "messages": Table(msg("Messages")),
    "log": Table(msg("Log")),
}


def ask(session: Session, act: Actor, *, table: str, kind: str) -> str:
    """Enqueue a background task that exports a table, and return the task's id.

    *table* is a key of `EXPORT_TABLES` and *kind* a key of `tabular.EXPORT_MEDIA_TYPES`.
    """
    require_permission(act, Permission.table_export)
    return tasks.ask(
        session,
        act,
        kind=EXPORT,
        key=f"{EXPORT}:{table}:{kind}",
        title=msg("The table “%(name)s” (.%(kind)s)", name=TABLES[table].title, kind=kind),
        steps=(Step(msg("Collect the tables"), 1), Step(msg("Write the files"), 1)),
        payload={"table": table, "kind": kind},
        onward=NextLink("/exports", msg("Export another table")),
    )


def exporter(house: Installation) -> Work:
    """Return the handler of the task that `request_table_export` enqueues."""

    def make(act: Actor, payload: Mapping[str, Any], progress: Progress) -> TaskResult:
        table, kind = payload["table"], payload["kind"]
        progress.step(0)
        items = list(_items(act, table, house))
        progress.step(1)
        headings = list(tabular.columns(OPERATIONS[f"list_{table}"].item, items))
        data = tabular.file(kind, table, headings, tabular.rows(headings, items))
        summary = msg_plural("The table has %(n)s row.", "The table has %(n)s rows.", len(items))
        return TaskResult(
            lambda _session, _act: summary,
            File(house.passing.put(data), f"{table}.{kind}", tabular.TYPES[kind], len(data)),
        )

    return make


def _items(act: Actor, table: str, house: Installation) -> Iterator[dict[str, Any]]:
    operation, within = OPERATIONS[f"list_{table}"], TABLES[table].within
    arguments = {"house": house} if "house" in operation.takes else {}
    for parts in (
        [dict.fromkeys(operation.parts, parent["id"]) for parent in _items(act, within, house)]
        if within
        else [{}]
    ):
        yield from _all_pages(act, operation, arguments | parts)


def _all_pages(act: Actor, operation: Operation, arguments: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    assert operation.paging is not None
    cursor: str | None = ""
    while cursor is not None:
        page = db.read(
            operation.function, act, paging=operation.paging(limit=MOST, cursor=cursor), **arguments
        )
        yield from (item.model_dump(mode="json") for item in page.items)
        cursor = page.next_cursor
