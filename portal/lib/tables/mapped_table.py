"""A table whose data rows have been found and whose columns have been mapped to fields."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from portal.lib.spreadsheets.notices import Notice
from portal.lib.tables.choices import Question
from portal.lib.tables.report import CellIssue, ImportReport
from portal.lib.tables.schema import TableSchema


@dataclass(frozen=True)
class MappedTable:
    """The data rows of a table, ready to be parsed.

    ``cells`` holds the texts by field key, column-wise, and ``lines`` each row's line in the file.
    ``row_errors`` is keyed by row index, and ``links`` by row index and field key. ``missing`` lists the
    required groups that have no column. ``layout`` is the report before any value has been parsed.
    """

    schema: TableSchema
    cells: Mapping[str, Sequence[str]]
    lines: Sequence[int]
    row_errors: Mapping[int, CellIssue]
    links: Mapping[tuple[int, str], str]
    missing: tuple[Sequence[str], ...]
    layout: ImportReport

    def heading(self, key: str) -> str:
        """Return the heading of a field's column as written in the file, or "" if it has none."""
        fields = self.layout.fields
        return self.layout.headings[fields.index(key)] if key in fields else ""

    def iter_rows(self) -> Iterator[tuple[int, dict[str, str]]]:
        """Yield each data row as (line, texts by field key). Fields without a column are absent."""
        for index, line in enumerate(self.lines):
            yield line, {key: column[index] for key, column in self.cells.items()}

    def build_report(
        self,
        *,
        failed: int,
        warnings: Iterable[CellIssue] = (),
        notices: Iterable[Notice] = (),
        questions: Iterable[Question] = (),
    ) -> ImportReport:
        """Complete the report. *failed* counts the data rows with errors, including ``row_errors``."""
        return replace(
            self.layout,
            imported=len(self.lines) - failed,
            failed=failed,
            warnings=tuple(warnings),
            notices=(*self.layout.notices, *notices),
            questions=(*self.layout.questions, *questions),
        )
