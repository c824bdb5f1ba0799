"""Reading a value from outside field by field, so that all that is wrong with it is told at once. Pure."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Mapping
from datetime import date, datetime
from typing import Any

import tomli_w

from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.parsing import instant_of
from portal.drafting.text.document import check_text

Text = Mapping[str, str]
"""The same text in each language of the letter."""


def parse_toml(data: bytes, name: str, max_bytes: int) -> tuple[str, dict[str, Any]]:
    """The text and the value of a TOML file (UTF-8). Raises `ValidationError` with file and line."""
    if len(data) > max_bytes:
        raise ValidationError(
            [FieldError(name, msg("The file has more than %(most)s bytes.", most=max_bytes))]
        )
    try:
        text = data.decode("utf-8-sig")
    except UnicodeDecodeError as error:
        line = data[: error.start].count(b"\n") + 1
        raise ValidationError(
            [FieldError(f"{name}, line {line}", msg("The file is not UTF-8 text."))]
        ) from error
    try:
        return text, tomllib.loads(text)
    except (ValueError, RecursionError) as error:  # a number may have more digits than Python reads
        told = "nested too deep" if isinstance(error, RecursionError) else str(error)
        found = re.search(r"line (\d+)", told)
        where = f"{name}, line {found.group(1)}" if found else name
        raise ValidationError(
            [FieldError(where, msg("This is not valid TOML: %(error)s", error=told))]
        ) from error


def place_in(text: str, name: str, path: str) -> str:
    """``brief.toml, line 31, demands[2].deadline``: tomllib keeps no lines, so the field is looked for."""
    parts = re.findall(r"([a-z_]+)(?:\[(\d+)\])?", path)
    lines = text.splitlines()
    start, found = 0, None
    for key, place in parts:
        table = rf"(?:\w+\.)*{key}"
        pattern = rf"\s*\[\[{table}\]\]" if place else rf"\s*(\[{table}\]|{key}\s*=|{key}\.)"
        hits = [n for n, line in enumerate(lines) if n >= start and re.match(pattern, line)]
        wanted = int(place) - 1 if place else 0
        if wanted >= len(hits):
            break
        found = start = hits[wanted]
    return f"{name}, {path}" if found is None else f"{name}, line {found + 1}, {path}"


def toml_of(value: Mapping[str, Any], within: str = "") -> str:
    """Serialize a JSON object without nulls as TOML. *within* is a dotted prefix for its tables' names."""
    if not within:
        return tomli_w.dumps(value)
    path = within.removesuffix(".")
    for name in reversed(path.split(".")):
        value = {name: value}
    return tomli_w.dumps(value).removeprefix(f"[{path}]\n")


class Reader:
    """Collects in ``problems`` what is wrong; each method gives something usable in any case."""

    def __init__(self, languages: tuple[str, ...]) -> None:
        self.languages = languages
        self.problems: list[FieldError] = []

    def refuse(self, where: str, sentence: LazyMessage) -> None:
        self.problems.append(FieldError(where, sentence))

    def table(self, value: Mapping[str, Any], key: str, where: str) -> Mapping[str, Any]:
        one = value.get(key)
        if isinstance(one, Mapping):
            return one
        self.refuse(where, msg("This part is missing."))
        return {}

    def tables(
        self, value: Mapping[str, Any], key: str, *, least: int, within: str = ""
    ) -> list[Mapping[str, Any]]:
        many, where = value.get(key, []), f"{within}{key}"
        if not isinstance(many, list) or not all(isinstance(one, Mapping) for one in many):
            self.refuse(where, msg("This must be a list; write [[%(key)s]] before each entry.", key=where))
            return []
        if len(many) < least:
            self.refuse(where, msg("At least one is needed."))
        return many

    def words(self, value: Mapping[str, Any], key: str, where: str) -> tuple[str, ...]:
        many = value.get(key, [])
        if not isinstance(many, list) or any(
            not isinstance(one, str) or check_text(one, 200) for one in many
        ):
            self.refuse(where, msg('This must be a list of short texts, as in ["opt-out"].'))
            return ()
        return tuple(many)

    def address(self, value: Mapping[str, Any], where: str) -> Mapping[str, tuple[str, ...]]:
        """The lines of an address by language; one language is enough."""
        address: dict[str, tuple[str, ...]] = {}
        given = value.get("address", {})
        for language, lines in given.items() if isinstance(given, Mapping) else ():
            if language not in self.languages:
                self.refuse(f"{where}.{language}", msg("This is not a language of the letter."))
            elif not isinstance(lines, list) or any(
                not isinstance(line, str) or check_text(line, 200) for line in lines
            ):
                self.refuse(f"{where}.{language}", msg("Give the address as a list of lines."))
            elif lines:
                address[language] = tuple(lines)
        if not address:
            self.refuse(where, msg("Give the address in at least one language."))
        return address

    def known(self, value: Mapping[str, Any], where: str, names: set[str]) -> None:
        for key in value:
            if key not in names:
                self.refuse(f"{where}{key}", msg("There is no such field; check the spelling."))

    def text(self, value: Mapping[str, Any], key: str, where: str, *, most: int = 2_000) -> Text:
        one = self.text_if_any(value, key, where, most=most)
        if one is None:
            self.refuse(where, msg("This text is missing."))
            return dict.fromkeys(self.languages, "")
        return one

    def text_if_any(
        self, value: Mapping[str, Any], key: str, where: str, *, most: int = 2_000
    ) -> Text | None:
        one = value.get(key)
        if one is None:
            return None
        if not isinstance(one, Mapping):
            self.refuse(where, msg('Give it once a language: { en = "…", ja = "…" }.'))
            return None
        result = {}
        for language in self.languages:
            text = one.get(language)
            wrong = (
                msg("The text in “%(language)s” is missing.", language=language)
                if not isinstance(text, str)
                else check_text(text, most)
            )
            if wrong is not None:
                self.refuse(f"{where}.{language}", wrong)
            result[language] = text if isinstance(text, str) else ""
        self.known(one, f"{where}.", set(self.languages))
        return result

    def day(self, value: Mapping[str, Any], key: str, where: str) -> date | None:
        one = value.get(key)
        if isinstance(one, date) and not isinstance(one, datetime):
            return one
        if isinstance(one, str):
            try:
                return date.fromisoformat(one)
            except ValueError:
                pass
        if one is not None:
            self.refuse(where, msg("This is not a date like 2026-12-18."))
        return None

    def instant(self, value: Mapping[str, Any], key: str, where: str) -> datetime | None:
        one = value.get(key)
        at = instant_of(one) if isinstance(one, str | datetime) else None
        if at is not None:
            return at
        self.refuse(where, msg("This is not a time with its zone, like 2026-10-01T03:04:05Z."))
        return None

    def line(self, value: Mapping[str, Any], key: str, where: str) -> str | None:
        one = value.get(key)
        if one is None:
            return None
        wrong = check_text(one, 2_000) if isinstance(one, str) else msg("This must be a text.")
        if wrong is not None:
            self.refuse(where, wrong)
        return str(one)

    def choice(self, value: Mapping[str, Any], key: str, where: str, names: tuple[str, ...]) -> str:
        one = value.get(key)
        if isinstance(one, str) and one in names:
            return one
        self.refuse(where, msg("This must be one of: %(names)s.", names=", ".join(names)))
        return names[0]
