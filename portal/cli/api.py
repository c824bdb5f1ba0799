"""``rensho api …``: each operation of the API as a command, asked over HTTP (docs/api-client.md).

Needs no installation where it runs. Also available as ``python -m portal.cli.api``.
"""

from __future__ import annotations

import base64
import json
import os
import sys
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, get_args
from urllib.parse import quote

import click

from portal.cli.base import exit_with_error, get_terminal_language, group
from portal.core.errors import PortalError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id

if TYPE_CHECKING:
    from portal.api.client import Client
    from portal.api.rest.operations import Operation
    from portal.api.rest.schemas import RequestModel

# One item is one line, and nothing that a member typed steers a terminal.
_ESCAPES: Final = {code: repr(chr(code))[1:-1] for code in (*range(0x20), *range(0x7F, 0xA0), ord("\\"))}
_FIELDS: Final = "FIELDS are name=text, name:=JSON or name=@file; a.b=… is a field within a field. Names: "


class _Commands(click.Group):
    """Made when they are asked for: a start of the portal does not pay for them."""

    def list_commands(self, _ctx: click.Context) -> list[str]:
        from portal.api.v1 import OPERATIONS

        return [name.replace("_", "-") for name in OPERATIONS]

    def get_command(self, _ctx: click.Context, cmd_name: str) -> click.Command | None:
        from portal.api.v1 import OPERATIONS

        operation = OPERATIONS.get(cmd_name.replace("-", "_"))
        if operation is None:
            return None
        summary = operation.summary.render(get_terminal_language())
        return click.Command(
            cmd_name,
            callback=partial(_run, operation),
            params=list(_parameters(operation)),
            short_help=summary,
            help=f"{summary}\n\n{operation.function.__doc__}",
            epilog=_FIELDS + ", ".join(operation.body.model_fields) if operation.body else None,
        )


api = _Commands(
    "api",
    help="Call a portal's REST API.\n\nSet PORTAL_URL to its URL and PORTAL_TOKEN to a token. "
    "For an OAuth client, set PORTAL_CLIENT_ID and put its secret in PORTAL_TOKEN.",
)
group.add_command(api)


def _parameters(operation: Operation) -> Iterator[click.Parameter]:
    from portal.api.rest import tabular

    yield from (click.Argument([name]) for name in operation.parts)
    if operation.body:
        yield click.Argument(["fields"], nargs=-1)
    if operation.paging:
        yield click.Option(["--cursor"], default="", help="begin behind this item")
    if operation.writes:
        yield click.Option(["--key"], help="an Idempotency-Key: run again with it, nothing is done twice")
    if operation.answer:
        kinds = click.Choice(["table", "tsv", "json", *tabular.TYPES])
        yield click.Option(["--format"], type=kinds, help="default: table on a terminal, else tsv")
        yield click.Option(["--columns", "-c"], help="these only, with commas between them")
        yield click.Option(["--no-header", "-H"], is_flag=True, help="tsv without the line of headings")


def _run(operation: Operation, **given: Any) -> None:
    from portal.api.client import Client, Declined

    path = operation.path.format(**{name: quote(given[name], safe="") for name in operation.parts})
    try:
        chosen = _chosen(operation, given.get("columns"))  # before anything is done
        url = os.environ.get("PORTAL_URL", "http://localhost:8000")
        secret, client_id = (
            os.environ.get(name, "").strip() for name in ("PORTAL_TOKEN", "PORTAL_CLIENT_ID")
        )
        found = _ask(Client(url, secret, client_id, get_terminal_language()), operation, path, given)
        if operation.answer:
            _show(operation, found, chosen, given)
        else:
            click.echo(found, nl=False)
    except Declined as error:
        click.echo(str(error), err=True)
        sys.exit(1)
    except PortalError as error:
        exit_with_error(error)


def _ask(client: Client, operation: Operation, path: str, given: Mapping[str, Any]) -> Any:
    """All items of a list, one thing, or bytes. An edit reads first, and changes the given fields of that."""
    if operation.paging:
        return list(client.items(path, given["cursor"]))
    headers = {"Idempotency-Key": given["key"] or new_id()} if operation.writes else {}
    body: dict[str, Any] = {}
    if operation.body:
        if operation.edits:
            present = client.ask("GET", path)
            headers["If-Match"] = present.etag
            body = {
                name: value for name, value in present.json().items() if name in operation.body.model_fields
            }
        for field in given["fields"]:
            _put(body, operation.body, field)
    answer = client.ask(operation.method, path, body if operation.body else None, headers)
    return answer.json() if operation.answer else answer.body


def _put(body: dict[str, Any], shape: type[RequestModel], field: str) -> None:
    try:
        name, text = field.split("=", 1)
        *outer, last = name.removesuffix(":").split(".")
        for part in outer:
            body = body.setdefault(part, {})
        body[last] = _value(shape, name, text)
    except (ValueError, TypeError, AttributeError, OSError) as error:
        said = msg(
            "“%(field)s” cannot be read. Write name=text, name:=JSON, or name=@file of a file that is there.",
            field=field,
        )
        raise PortalError(said) from error


def _value(shape: type[RequestModel], name: str, text: str) -> Any:
    from portal.api.rest.schemas import Upload

    if text.startswith("@"):
        file = Path(text[1:])
        kind = shape.model_fields[name].annotation if name in shape.model_fields else None
        if Upload in (kind, *get_args(kind)):
            return {"name": file.name, "content": base64.b64encode(file.read_bytes()).decode()}
        text = file.read_text("utf-8-sig")
    return json.loads(text) if name.endswith(":") else text


def _chosen(operation: Operation, columns: str | None) -> Sequence[str]:
    from portal.api.rest import tabular

    if not columns:
        return ()
    known = list(tabular.columns(operation.item, ()))
    if not set(columns.split(",")) <= {*known, *operation.item.model_fields}:
        raise PortalError(msg("Choose among these columns: %(columns)s", columns=",".join(known)))
    return columns.split(",")


def _show(operation: Operation, found: Any, chosen: Sequence[str], given: Mapping[str, Any]) -> None:
    from portal.api.rest import tabular

    kind = given["format"] or ("table" if sys.stdout.isatty() else "tsv")
    if kind == "json":
        click.echo(json.dumps(found, ensure_ascii=False, indent=2))
        return
    items = found if operation.paging else [found]
    headings = list(chosen or tabular.columns(operation.item, items))
    cells = tabular.rows(headings, items)
    if kind in tabular.TYPES:
        click.echo(tabular.file(kind, operation.name, headings, cells), nl=False)
        return
    lines = [[cell.translate(_ESCAPES) for cell in row] for row in (headings, *cells)]
    if kind == "table":
        _aligned(lines if operation.paging else list(zip(*lines, strict=True)))
    else:
        click.echo("".join("\t".join(row) + "\n" for row in lines[given["no_header"] :]), nl=False)


def _aligned(lines: Sequence[Sequence[str]]) -> None:
    from rich.cells import cell_len, set_cell_size

    widths = [max(map(cell_len, column)) for column in zip(*lines, strict=True)]
    for row in lines:
        click.echo("  ".join(map(set_cell_size, row, widths)).rstrip())


if __name__ == "__main__":
    api()
