"""Pseudo-localisation, to find user-visible text that bypasses the translation catalogue.

Under `mark_translations`, every translated text is wrapped in 〖 and 〗, which the letter fonts also have.
Anything outside the marks on a page or in an email must be data, such as a name, reference, digest or user
input. `Corpus` holds an installation's data, and `find_untranslated` lists what is neither.
"""

import gettext
import re
import tomllib
import unicodedata
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from email import policy
from email.parser import BytesParser
from html import unescape
from pathlib import Path
from typing import Any
from unittest.mock import patch
from xml.etree.ElementTree import Element

import sqlalchemy as sa
from babel import Locale, support
from flask_babel import Domain

from portal import db
from portal.config.settings import ROOT
from portal.core.i18n import dates, messages
from portal.db import Base
from portal.document.inline import to_plain_text
from portal.drafting.composition.clauses import load_builtin_clauses
from portal.signoffs.rounds import coalition
from portal.web.layout import LANGUAGE_NAMES

OPEN, CLOSE = "〖", "〗"
TEXT_ATTRIBUTES = ("title", "alt", "placeholder", "aria-label", "aria-description", "aria-roledescription")
UNTRANSLATED_TAGS = {"script", "style", "code", "pre", "time", "textarea", "kbd", "samp"}
EXCERPT_TAGS = {"q", "blockquote", "del", "ins", "em"}
"""Elements whose text may be a fragment of the data: a quotation, part of a redline, or words in italics."""
SAME_EVERYWHERE = (
    *("予行 / REHEARSAL", "SHA-256", "PDF", "CSV", "JSON", "XLSX", "TDMRep", "LEI", "eシール", "POST", "GET"),
    *("JST", "UTC", "Microsoft Entra ID", "Google Workspace", "Okta", "Keycloak", "SQLite", "PostgreSQL"),
    *LANGUAGE_NAMES.values(),
)
_WORD = re.compile(r"[^\W\d_]{2,}")
_MACHINE_TEXT = re.compile(
    r"(?<=.) (?:御中|様)(?!\w)|"  # Honorifics in a Japanese letter, whatever the page's language.
    r"https?://\S+|[\w.+-]+@[\w.-]+|(?:sha256:)?[0-9a-f]{8,64}…?|[A-Z]{2,6}-(?:R-)?\d{4}-\d{4}"
    r"|[\w.-]+:\d+/[\w/]*|[A-Za-z0-9+/]{40,}=*"  # A log origin, a key.
    r"|(?-i:\b(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)\b)|\d+月\d+日"  # A date in a chart.
    r"|(?-i:\b(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun), \d)"  # A date in an email, which has no <time> element.
    r"|^\d{1,2} [a-z]+ \d{4}$"  # A letter's dateline, which is in the letter's language.
    r"|[\w-]*\.(?:pdf|json|csv|xlsx|png|mp4|txt|eml|toml|bin)|\b[\w.-]+\.example\b|(?<![\w/])/[\w/<>.{}-]+",
    re.IGNORECASE,
)
_CODE = re.compile(r"[a-z][a-z_:/.-]*")


class MarkingTranslations(gettext.NullTranslations):
    """A catalogue that translates every message by wrapping it in marks."""

    def gettext(self, message: str) -> str:
        return f"{OPEN}{message}{CLOSE}" if message else message

    def ngettext(self, msgid1: str, msgid2: str, n: int) -> str:
        return self.gettext(msgid1 if n == 1 else msgid2)

    def upgettext(self, _context: str, message: str) -> str:
        return self.gettext(message)


@contextmanager
def mark_translations() -> Iterator[None]:
    """Mark every translated message, in any language."""
    marks, babel_marks = MarkingTranslations(), support.NullTranslations()
    babel_marks.add_fallback(marks)
    with (
        patch.object(messages, "load_catalogue", lambda _language: marks),
        patch.object(Domain, "get_translations", lambda _domain: babel_marks),
        # These build the letter's own text in both languages, without the catalogue.
        patch.object(coalition, "_describe_in_english", _between_marks(coalition._describe_in_english)),
        patch.object(coalition, "_describe_in_japanese", _between_marks(coalition._describe_in_japanese)),
    ):
        yield


def _between_marks(describe: Callable[..., list[str]]) -> Callable[..., list[str]]:
    return lambda *args: [f"{OPEN}{text}{CLOSE}" for text in describe(*args)]


class Corpus:
    """The installation's untranslated data: names, titles and texts as they were entered."""

    def __init__(self, database: db.Database, outbox: Path) -> None:
        values: set[str] = set()
        with database.read.connect() as connection:
            for table in Base.metadata.tables.values():
                columns = [column for column in table.columns if not isinstance(column.type, sa.Enum)]
                for row in connection.execute(sa.select(*columns)):
                    for column, value in zip(columns, row, strict=True):
                        values.update([value] if column.name == "slug" and value else _leaves(value))
        for path in outbox.glob("*.eml"):  # Earlier mail, which the inbox page displays.
            mail = BytesParser(policy=policy.default).parsebytes(path.read_bytes())
            body = mail.get_body(("plain",))  # type: ignore[attr-defined]  # the policy makes it an EmailMessage
            values.update(_leaves([str(mail["From"]), str(mail["Subject"]), body.get_content()]))
            if markup := mail.get_body(("html",)):  # type: ignore[attr-defined]
                values.update(_leaves([unescape(text) for text in re.split("<[^>]*>", markup.get_content())]))
        for path in (ROOT / "portal").rglob("*.toml"):
            values.update(_leaves(tomllib.loads(path.read_text(encoding="utf-8"))))
        for clause in load_builtin_clauses():
            values.update(_leaves([*clause.text.values(), *clause.keep.values()]))  # Each as one line.
            values.update(_leaves([to_plain_text(text, notes=False) for text in clause.text.values()]))
            values.update(phrase for phrases in clause.keep.values() for phrase in phrases)
        for tag in ("en", "ja"):
            values.update(dates.get_babel_locale(tag).territories.values())
            values.update(str(name) for name in Locale.parse(tag).languages.values())
        values.update(dates.list_time_zones())
        self._known = frozenset(values)
        self._words = sorted((text for text in values if len(text) > 1), key=len, reverse=True)
        self._joined = "\n".join(self._words)
        self._folded = unicodedata.normalize("NFKC", self._joined)  # As in quoted mentions of a member.

        self._cache: dict[str, str] = {}

    def rest(self, text: str) -> str:
        """Return *text* without known data, or an empty string if no word is left. Results are cached."""
        text = _normalize(text)
        if not _WORD.search(text):
            return ""
        if text not in self._cache:
            self._cache[text] = self._without_data(text)
        return self._cache[text]

    def has_excerpt(self, text: str) -> bool:
        """Return True if *text*, without an ellipsis at either end, is part of the data.

        It may also join a stored value to such a part: a proposal stores only the characters that it changes,
        and a redline extends them to whole words.
        """
        parts = (_normalize(part).strip("… ") for part in (text, self.rest(text)))
        return any(unicodedata.normalize("NFKC", part) in self._folded for part in parts)

    def _without_data(self, text: str) -> str:
        if " › " in text:  # A passage's title: the section's heading and the paragraph's opening words.
            return " ".join(filter(None, map(self.rest, re.split(" [›–] ", text))))
        if text in self._known or (len(text) > (20 if text.isascii() else 9) and text in self._joined):
            return ""
        if text.endswith("…") and f"\n{text[:-1].rstrip()}" in self._joined:  # Data truncated in a chart.
            return ""
        for value in self._words:  # Long strings first: they may contain a reference or URL.
            if len(value) < 12:
                break
            if value in text:
                text = text.replace(value, " ")
        text = _MACHINE_TEXT.sub(" ", text)
        for value in (*SAME_EVERYWHERE, *self._words):
            if not _WORD.search(text):
                return ""
            if value in text:
                text = re.sub(rf"(?<![a-zA-Z]){re.escape(value)}(?![a-zA-Z])", " ", text)
        return text if _WORD.search(text) else ""


def _normalize(text: str) -> str:
    return " ".join(unicodedata.normalize("NFC", text).split())


def _leaves(value: Any) -> Iterator[str]:
    """Yield every string in *value*, whole and by line, skipping internal codes."""
    if isinstance(value, dict):
        for key, item in value.items():
            yield from _leaves(item)
            if not _CODE.fullmatch(str(key)):
                yield from _leaves(key)
    elif isinstance(value, (list, tuple)):
        for item in value:
            yield from _leaves(item)
    elif isinstance(value, str) and not _CODE.fullmatch(value):
        yield from (_normalize(part) for part in (value, *value.splitlines()) if part.strip())


def outside_marks(text: str, depth: int = 0) -> tuple[str, int]:
    """Return the text outside marks, and the number of marks still open at its end."""
    outside_text = []
    for char in text:
        if char == OPEN:
            depth += 1
            outside_text.append(" ")
        elif char == CLOSE:
            depth = max(depth - 1, 0)
        elif depth == 0:
            outside_text.append(char)
    return "".join(outside_text), depth


def find_untranslated(root: Element, corpus: Corpus) -> list[str]:
    """Return a page's visible or accessible texts that are neither translated nor data."""
    untranslated, depth, lang = [], 0, root.get("lang", "")

    def walk(element: Element, is_exempt: bool, is_excerpt: bool) -> Iterator[str]:
        if not isinstance(element.tag, str):
            return
        is_exempt = is_exempt or element.tag in UNTRANSLATED_TAGS or element.get("lang", lang) != lang
        is_exempt = (
            is_exempt or element.get("class") == "word"
        )  # Glossary terms, which are written in each language.
        attributes = [element.get(name, "") for name in TEXT_ATTRIBUTES]
        if element.tag == "input" and element.get("type") in {"submit", "button", "reset"}:
            attributes.append(element.get("value", ""))
        yield from (outside_marks(text)[0] for text in attributes if not is_exempt)
        is_excerpt = is_excerpt or element.tag in EXCERPT_TAGS

        def unmarked(text: str | None) -> list[str]:
            nonlocal depth
            outside, depth = outside_marks(text or "", depth)
            return [] if is_exempt or (is_excerpt and corpus.has_excerpt(outside)) else [outside]

        yield from unmarked(element.text)
        for child in element:
            yield from walk(child, is_exempt, is_excerpt)
            yield from unmarked(child.tail)

    for text in walk(root, is_exempt=False, is_excerpt=False):
        rest = corpus.rest(text)
        if rest:
            untranslated.append(rest.strip())
    return untranslated


def find_untranslated_text(text: str, corpus: Corpus) -> list[str]:
    """Return the parts of a plain text that are neither translated nor data, line by line."""
    outside_text, _ = outside_marks(text)
    return [rest.strip() for line in outside_text.splitlines() if (rest := corpus.rest(line))]
