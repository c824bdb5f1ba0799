"""One type for all the works of an imported list that have none."""

from __future__ import annotations

import re
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace
from typing import Final

from portal.core.i18n.messages import msg
from portal.lib.tables.choices import ImportChoices, Question
from portal.lib.tables.reader import MappedTable
from portal.lib.tables.report import ImportReport
from portal.works.fields.cell_parsers import parse_work_kind
from portal.works.fields.cell_text import CellError
from portal.works.fields.columns import WorkField
from portal.works.fields.work import KIND_LABELS, WorkKind, WorkRow
from portal.works.formats.column_rules import ResolvedColumns

_KEY: Final = "default-kind"
_ARTICLE_HEADING: Final = re.compile("headline|article|見出し|記事", re.IGNORECASE)
_OPTIONS: Final = {kind.value: label for kind, label in KIND_LABELS.items() if kind is not WorkKind.other}


def offer_default_kind(
    report: ImportReport, choices: ImportChoices, sample: Iterable[WorkRow]
) -> ImportReport:
    """Add the question to a preview's report. The reader does not ask it, because it is not a doubt."""
    answer = choices.answers.get(_KEY, "")
    if not answer and all(row.kind is not WorkKind.other for row in sample):
        return report
    options = (*_OPTIONS.items(), ("", msg("Clear answer"))) if answer else tuple(_OPTIONS.items())
    question = Question(_KEY, msg("Type for all works that have none (optional)"), options, answer)
    return replace(report, questions=(*report.questions, question))


def apply_default_kind(resolved: ResolvedColumns, table: MappedTable, choices: ImportChoices) -> None:
    """Give the rows without a type the chosen one, or else the one that the titles' heading states."""
    stated = WorkKind.article.value if _ARTICLE_HEADING.search(table.heading(WorkField.title_main)) else ""
    if (answer := choices.answers.get(_KEY) or stated) not in _OPTIONS:
        return
    cells = resolved.cells.get(WorkField.kind, [""] * len(table.lines))
    unstated = set(filter(_is_unstated, set(cells)))
    resolved.cells[WorkField.kind] = [answer if text in unstated else text for text in cells]


def _is_unstated(text: str) -> bool:
    with suppress(CellError):
        return parse_work_kind(text) is WorkKind.other
    return False
