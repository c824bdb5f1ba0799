"""What a rehearsal is given, read and checked whole before anything runs."""

from __future__ import annotations

import os
import tomllib
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import cache
from pathlib import Path
from typing import Any, Final

from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.composition import brief as briefs
from portal.drafting.composition.composer import compose
from portal.drafting.wizard import examples
from portal.lib.pdf.text.font_fallback import check_text
from portal.members import service as members
from portal.signoffs.quorum import evaluation
from portal.works.fields.columns import TITLES, Column
from portal.works.formats import spreadsheet

EXAMPLE: Final = Path(__file__).resolve().parent / "example"
SUFFIXES: Final = (".csv", ".xlsx", ".ods", ".tsv")


@dataclass(frozen=True)
class Input:
    """Facts, rule (members named by code), members, works lists by code, how many approve, order of names."""

    facts: briefs.Brief
    rule: dict[str, Any]
    registry: members.MembersRead
    lists: dict[str, Path]
    approve: int | None
    order: str


def read_all(
    members_file: Path,
    works_folder: Path,
    *,
    brief: Path | None,
    quorum_rule: str,
    approve: int | None,
    order: str,
) -> Input:
    """Read and check everything. Raises `ValidationError`; each problem names file, line and column where it can."""
    facts = _brief(brief)
    registry = _members(members_file)
    codes = [row.slug or "" for row in registry.rows]
    rule = _rule(quorum_rule, codes)
    return Input(facts, rule, registry, _lists(works_folder, codes), approve, order)


@cache
def example_association() -> Mapping[str, Any]:
    """The association of rehearsals and of the demonstration, with its people and members."""
    return tomllib.loads((EXAMPLE / "association.toml").read_text(encoding="utf-8"))


def example_stills() -> tuple[bytes, ...]:
    """What the exhibits of the example look like, in their order."""
    return tuple(path.read_bytes() for path in sorted(EXAMPLE.glob("exhibit-*.png")))


def check_folder(out: Path) -> None:
    """Raise `ValidationError` unless files can be written to *out*; makes nothing."""
    place = out
    while not place.exists() and place != place.parent:
        place = place.parent
    if not place.is_dir():
        raise _unusable(place, msg("This is not a folder, so nothing can be written into it."))
    if not os.access(place, os.W_OK | os.X_OK):
        raise _unusable(place, msg("Nothing may be written into this folder."))


def _unusable(path: Path, sentence: LazyMessage) -> ValidationError:
    return ValidationError(
        [FieldError(str(path), sentence)], msg("The input cannot be used; nothing was done.")
    )


def _bytes(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except OSError as error:
        reason = error.strerror or type(error).__name__
        raise _unusable(path, msg("The file cannot be read: %(reason)s.", reason=reason)) from error


# --- brief and rule -------------------------------------------------------------------------------


def _brief(path: Path | None) -> briefs.Brief:
    """The brief, one from which a letter can be composed; None: the one that ships with the portal."""
    unusable, today = msg("The brief cannot be used; nothing was done."), datetime.now(UTC).date()
    try:
        data = examples.example("brief.toml", today).encode() if path is None else _bytes(path)
        facts = briefs.read_toml(data, str(path or "brief.toml"))
    except ValidationError as error:
        raise ValidationError(error.problems, unusable) from error
    try:
        compose(facts, example_association()["association"]["names"], on=today)
    except ValidationError as error:
        problems = [
            FieldError(f"{path or 'brief.toml'}, {one.where}", one.sentence) for one in error.problems
        ]
        raise ValidationError(problems, unusable) from error
    return facts


def _rule(text: str, codes: list[str]) -> dict[str, Any]:
    """A rule in the text itself or in a file; the members it names are among *codes*."""
    path = Path(text)
    is_file = path.suffix in {".toml", ".json"}
    unusable = msg("The quorum rule cannot be used; nothing was done.")
    data = _bytes(path) if is_file else b""
    try:
        rule = evaluation.parse_rule_file(data, str(path)) if is_file else evaluation.parse_rule(text)
    except ValidationError as error:
        raise ValidationError(error.problems, unusable) from error
    try:
        evaluation.bind_members(rule, {code: code for code in codes})
    except ValidationError as error:
        problems = [
            FieldError(f"{path}, {one.where}" if is_file else one.where, one.sentence)
            for one in error.problems
        ]
        raise ValidationError(problems, unusable) from error
    return rule


# --- members and works ----------------------------------------------------------------------------


def _members(path: Path) -> members.MembersRead:
    read = members.read_members_csv(_bytes(path))
    problems = [FieldError(f"{path or 'brief.toml'}, {one.where}", one.sentence) for one in read.problems]
    for row, line in zip(read.rows, read.lines, strict=True):
        if not row.slug:
            sentence = msg("Give the member a code (slug): its works list is found by it.")
            problems.append(FieldError(f"{path}, line {line}", sentence))
        problems += _not_on_paper(f"{path}, line {line}", *row.names.values())
    if not read.rows and not problems:
        problems = [FieldError(str(path), msg("There is no member in this file."))]
    if problems:
        raise ValidationError(problems, msg("The members table cannot be used; nothing was done."))
    return read


def _lists(folder: Path, codes: list[str]) -> dict[str, Path]:
    """Each member's list, by its code: ``<code>.csv``, ``<code>.xlsx``, ``.ods`` or ``.tsv``."""
    if not folder.is_dir():
        raise _unusable(folder, msg("There is no such folder."))
    found, problems = {}, []
    for code in codes:
        paths = [folder / f"{code}{suffix}" for suffix in SUFFIXES]
        path = next((one for one in paths if one.is_file()), None)
        if path is None:
            problems.append(FieldError(str(paths[0]), msg("There is no works list of this member.")))
        else:
            found[code] = path
    problems += [problem for path in found.values() for problem in _list_problems(path)]
    if problems:
        raise ValidationError(problems, msg("The works lists cannot be used; nothing was done."))
    return found


def _list_problems(path: Path) -> list[FieldError]:
    try:
        read = spreadsheet.read(_bytes(path))
    except spreadsheet.ReadError as error:
        where = f"{path}, line {error.line}, column {error.column}" if error.line else str(path)
        return [FieldError(where, error.sentence)]
    if not read.mapping.names_title:  # a guess would be for somebody to look at
        return [FieldError(str(path), spreadsheet.NO_TITLES)]
    problems = [
        FieldError(f"{path}, line {one.line}, column {one.column}", one.sentence) for one in read.problems
    ]
    name_of = {column: name for name, column in read.mapping.taken}
    for row in read.rows:
        for column in TITLES:
            where = f"{path}, line {row.line}, column {name_of.get(column, column.value)}"
            text = {
                Column.title_main: row.title,
                Column.title_ja: row.title_ja,
                Column.title_en: row.title_en,
            }
            if column in name_of:
                problems += _not_on_paper(where, text[column])
    return problems


def _not_on_paper(where: str, *texts: str) -> list[FieldError]:
    """Why these texts cannot be printed in the letter: a character that no typeface here has."""
    problems = []
    for text in texts:
        try:
            check_text(text)
        except ValueError as error:
            problems.append(FieldError(where, msg("This cannot be printed: %(reason)s", reason=str(error))))
    return problems
