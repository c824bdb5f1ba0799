"""Read XLSX and ODS files in a sandboxed subprocess (`portal.lib.spreadsheets.sandbox`)."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path
from typing import Any, Final

from portal.core.i18n.messages import LazyMessage, msg
from portal.lib.spreadsheets.table import Grid, ReadError, ReadOptions, Table

SANDBOX_TIMEOUT: Final = 90.0
# The subprocess runs in isolated mode, ignoring the environment. Only the folder passed here is added to its
# path.
SANDBOX_BOOTSTRAP: Final = (
    "import sys; sys.path.append(sys.argv[1]); from sandbox.main import main; sys.exit(main(sys.argv[2]))"
)

_ERROR_MESSAGES: Final[dict[str, LazyMessage]] = {
    "damaged": msg("The workbook is damaged. Open it, save it again as XLSX, and try once more."),
    "parts": msg("The file has too many parts, or two of the same name, for a workbook."),
    "xlsb": msg("This is a binary Excel workbook (.xlsb). Save it as XLSX."),
    "not-a-workbook": msg("This is a ZIP file but not a workbook. Save the table as XLSX or CSV."),
    "macros": msg("The workbook contains macros. Save it as XLSX, without macros."),
    "links": msg("The workbook has links to other files. Save it with values only."),
    "formulas": msg(
        "The workbook has formulas that were never worked out. Open it, save it again, and try once more."
    ),
    "password": msg("The workbook is protected with a password. Save it without one."),
    "empty": msg("No sheet of the workbook has any content."),
    "no-sheet": msg("There is no sheet “%(name)s” with any content. There is: %(names)s."),
    "memory": msg("Reading the workbook needs too much memory. Divide it, or save it as CSV."),
    "time": msg("Reading the workbook took too long. Divide it, or save it as CSV."),
    "inflates": msg("The workbook unpacks to more than %(most)s MB. Divide it, or save it as CSV."),
    "rows": msg("The sheet has cells below row %(most)s. Divide the list, or clear what stands there."),
    "columns": msg("The sheet has cells beyond column %(most)s. Clear what stands there."),
    "sparse": msg(
        "The sheet reaches to row %(rows)s and column %(columns)s but is almost empty. "
        "Clear what stands far from the table."
    ),
}


def read_workbook(data: bytes, sheet: str = "") -> Table:
    """Read the visible sheet named *sheet*, or else the first one that looks like a table.

    The subprocess is limited to 90 s and 1.5 GiB of memory. Raises `ReadError` with the reason for a failure.
    """
    try:
        child = subprocess.run(  # noqa: S603 - our own program; the sheet name is only compared
            [
                sys.executable,
                "-I",
                "-c",
                SANDBOX_BOOTSTRAP,
                str(Path(__file__).parent),
                sheet.replace("\0", "")[:1_000],
            ],
            input=data,
            capture_output=True,
            timeout=SANDBOX_TIMEOUT,
            env={},
            check=False,
        )
    except subprocess.TimeoutExpired as error:
        raise ReadError(_ERROR_MESSAGES["time"]) from error
    if child.returncode == 3:
        raise _to_read_error(json.loads(child.stdout.rpartition(b"\n")[2]))
    if child.returncode == 1:  # An uncaught exception in the reader.
        raise ReadError(_ERROR_MESSAGES["damaged"])
    if child.returncode:  # Killed by a resource limit, or aborted by its allocator.
        raise ReadError(_ERROR_MESSAGES["memory"])
    return _decode_table(child.stdout)


def _to_read_error(rejection: dict[str, Any]) -> ReadError:
    message = _ERROR_MESSAGES[rejection.pop("refused")]
    return ReadError(msg(message.msgid, **rejection) if rejection else message)


def _decode_table(output: bytes) -> Table:
    """Decode the output of `portal.lib.spreadsheets.sandbox.protocol`."""
    end = output.index(b"\n")
    header = json.loads(output[:end])
    lines: list[int] = []
    columns: list[list[str]] = []
    while end + 1 < len(output):
        begin, end = end + 1, output.index(b"\n", end + 1)
        numbers, sizes = json.loads(output[begin:end])
        lines += numbers
        columns = columns or [[] for _ in sizes]
        for column, size in zip(columns, sizes, strict=True):
            column.extend(output[end + 1 : end + 1 + size].decode().split("\0"))
            end += size
    return Table(
        Grid(tuple(columns), lines), ReadOptions(header["kind"], "", header["sheet"]), tuple(header["sheets"])
    )
