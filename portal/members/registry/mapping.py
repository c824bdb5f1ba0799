"""Correct the column mapping of a members table where a heading alone does not settle it.

Rosters mix companies with their contact people, so "Name" and フリガナ can belong to either.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Final

from portal.core.i18n.messages import msg
from portal.lib.company_names import get_base_key, get_exact_key
from portal.lib.spreadsheets.notices import Notice
from portal.lib.spreadsheets.table import Table
from portal.lib.tables.choices import ImportChoices
from portal.lib.tables.headings import normalize_header
from portal.lib.tables.reader import MappedTable, map_table, open_source
from portal.members.registry.columns import JAPANESE_NAME_HEADINGS, MEMBERS_SCHEMA, READING_HEADINGS

_PERSON_HEADING: Final = re.compile("担当|代表者|氏名")


def read_members_table(data: bytes, choices: ImportChoices) -> MappedTable:
    """Open a members table and map its columns, unless the user has mapped them. Raises `ReadError`."""
    source = open_source(data, MEMBERS_SCHEMA, choices)
    table = map_table(source, MEMBERS_SCHEMA, choices)
    if choices.columns is not None:
        return table
    if table.missing:
        table = _find_name_column(source, table, choices)
    for key, is_personal in (("name_en", _may_name_people), ("name_kana", _may_be_personal_reading)):
        heading = table.heading(key)
        if heading and normalize_header(heading) not in choices.saved_columns and is_personal(table):
            message = msg(
                "The column “%(column)s” was skipped because it appears to contain contact details. To "
                "import it, change the column mapping.",
                column=heading,
            )
            table = replace(
                table,
                cells={other: column for other, column in table.cells.items() if other != key},
                layout=replace(
                    table.layout,
                    fields=tuple(None if other == key else other for other in table.layout.fields),
                    notices=(*table.layout.notices, Notice("ambiguous-column", message)),
                ),
            )
    return table


def has_heading(table: MappedTable, key: str, headings: Iterable[str]) -> bool:
    """Return True if the column of the field *key* has one of *headings*."""
    return key in table.cells and normalize_header(table.heading(key)) in map(normalize_header, headings)


def _find_name_column(source: Table, table: MappedTable, choices: ImportChoices) -> MappedTable:
    """Take the names from a column "Legal name", or else from the first one that holds legal forms."""
    fields, header = dict(enumerate(table.layout.fields)), table.layout.header_row
    if has_heading(table, "legal_name", ("legal name",)):
        fields[table.layout.fields.index("legal_name")] = "name_en"
        return map_table(source, MEMBERS_SCHEMA, replace(choices, header_row=header, columns=fields))
    for position, column in enumerate(source.grid.columns):
        if fields[position] is None and _are_company_names(column[header + 1 :]):
            if header < 0 and choices.header_row is None and not _are_company_names(column[:1]):
                header = 0
            fields[position] = "name_en"
            table = map_table(source, MEMBERS_SCHEMA, replace(choices, header_row=header, columns=fields))
            message = msg(
                "Column %(column)s appears to contain member names. Check the header row and column mapping.",
                column=position + 1,
            )
            notices = (*table.layout.notices, Notice("guessed-column", message))
            return replace(
                table, layout=replace(table.layout, guessed=frozenset({position}), notices=notices)
            )
    return table


def _are_company_names(column: Sequence[str]) -> bool:
    """Return True if at least half of the first values have a legal form, such as Ltd. or 株式会社."""
    names = [name for name in column[:50] if name.strip()]
    return 2 * sum(get_base_key(name) != get_exact_key(name) for name in names) >= max(1, len(names))


def _may_name_people(table: MappedTable) -> bool:
    """Return True for a column such as "Name" beside 会社名, unless it evidently names companies."""
    return (
        "name_ja" in table.cells
        and has_heading(table, "name_en", ("name", "member", "member name"))
        and not has_heading(table, "name_ja", JAPANESE_NAME_HEADINGS)
        and not _are_company_names(table.cells["name_en"])
    )


def _may_be_personal_reading(table: MappedTable) -> bool:
    """Return True for a plain フリガナ that directly follows a column such as 担当者名."""
    position = table.layout.fields.index("name_kana")
    return (
        position > 0
        and has_heading(table, "name_kana", READING_HEADINGS)
        and _PERSON_HEADING.search(table.layout.headings[position - 1]) is not None
    )
