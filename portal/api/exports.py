"""The secretariat's tables as CSV or XLSX, over all campaigns, with the rights of whoever asks.

A table is a list of the API read to its end, so the two cannot differ. Works lists have exports of their
own (`portal.works.exports`).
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
from portal.core.actor import Act, require
from portal.core.i18n.messages import Sentence, say, say_n
from portal.core.permissions import Permission
from portal.letters.installation import House
from portal.tasks import service as tasks
from portal.tasks.service import Ending, File, Onward, Progress, Step, Work

EXPORT: Final = "api.export"


@dataclass(frozen=True)
class Table:
    """The list ``list_<its name>``; asked for each row of the table ``within``, if it is part of one."""

    title: Sentence
    within: str | None = None


TABLES: Final = {
    "members": Table(say("Members")),
    "seats": Table(say("People of the members"), "members"),
    "staff": Table(say("People of the association")),
    "authorities": Table(say("Claims of authority")),
    "invitations": Table(say("Invitations"), "members"),
    "campaigns": Table(say("Campaigns")),
    "participants": Table(say("Who takes part"), "campaigns"),
    "exhibits": Table(say("Exhibits"), "campaigns"),
    "submissions": Table(say("Submitted works lists"), "campaigns"),
    "claims": Table(say("Works that several members list"), "campaigns"),
    "drafts": Table(say("Drafts"), "campaigns"),
    "revisions": Table(say("Revisions"), "drafts"),
    "comments": Table(say("Comments"), "drafts"),
    "proposals": Table(say("Proposals"), "drafts"),
    "clauses": Table(say("Clauses")),
    "rounds": Table(say("Votes"), "campaigns"),
    "signoffs": Table(say("Answers in votes"), "rounds"),
    "issues": Table(say("Issued letters"), "campaigns"),
    "letters": Table(say("Published letters")),
    "deliveries": Table(say("Deliveries"), "campaigns"),
    "responses": Table(say("Responses"), "campaigns"),
    "demands": Table(say("Demands"), "campaigns"),
    "inquiries": Table(say("Inquiries"), "campaigns"),
    "messages": Table(say("Messages")),
    "log": Table(say("Log")),
}


def ask(session: Session, act: Act, *, table: str, kind: str) -> str:
    """Have a table of `TABLES` written as a file of a *kind* of `grid.TYPES`; the errand's id."""
    require(act, Permission.table_export)
    return tasks.ask(
        session,
        act,
        kind=EXPORT,
        key=f"{EXPORT}:{table}:{kind}",
        title=say("The table “%(name)s” (.%(kind)s)", name=TABLES[table].title, kind=kind),
        steps=(Step(say("Collect the tables"), 1), Step(say("Write the files"), 1)),
        payload={"table": table, "kind": kind},
        onward=Onward("/exports", say("Export another table")),
    )


def exporter(house: House) -> Work:
    """The worker's part of `ask`."""

    def make(act: Act, payload: Mapping[str, Any], progress: Progress) -> Ending:
        table, kind = payload["table"], payload["kind"]
        progress.step(0)
        items = list(_items(act, table, house))
        progress.step(1)
        headings = list(tabular.columns(OPERATIONS[f"list_{table}"].item, items))
        data = tabular.file(kind, table, headings, tabular.rows(headings, items))
        said = say_n("The table has %(n)s row.", "The table has %(n)s rows.", len(items))
        return Ending(
            lambda _session, _act: said,
            File(house.passing.put(data), f"{table}.{kind}", tabular.TYPES[kind], len(data)),
        )

    return make


def _items(act: Act, table: str, house: House) -> Iterator[dict[str, Any]]:
    operation, within = OPERATIONS[f"list_{table}"], TABLES[table].within
    given = {"house": house} if "house" in operation.takes else {}
    for parts in (
        [dict.fromkeys(operation.parts, one["id"]) for one in _items(act, within, house)] if within else [{}]
    ):
        yield from _all_pages(act, operation, given | parts)


def _all_pages(act: Act, operation: Operation, given: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    assert operation.paging is not None
    cursor: str | None = ""
    while cursor is not None:
        page = db.read(operation.function, act, paging=operation.paging(limit=MOST, cursor=cursor), **given)
        yield from (one.model_dump(mode="json") for one in page.items)
        cursor = page.next_cursor
