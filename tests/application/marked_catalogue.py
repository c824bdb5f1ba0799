"""Whether everything that a person reads went through the catalogue.

With `marking`, every translated text comes out between 〖 and 〗, which the typefaces of the letters have too. What stands outside of these marks on a page
or in a mail must then be data: a name, a reference, a digest, what somebody typed. `Corpus` knows the data
of an installation, and `unmarked` lists what is neither.
"""

import gettext
import re
import tomllib
import unicodedata
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from email import policy
from email.parser import BytesParser
from pathlib import Path
from typing import Any
from unittest.mock import patch
from xml.etree.ElementTree import Element

import flask_babel
import sqlalchemy as sa
from babel import Locale

from portal import db
from portal.config import ROOT
from portal.core.i18n import dates, messages
from portal.db import Base
from portal.drafting.composition.clauses import library
from portal.signoffs.rounds import coalition
from portal.web.layout import LANGUAGE_NAMES

OPEN, CLOSE = "〖", "〗"
SPOKEN = ("title", "alt", "placeholder", "aria-label", "aria-description", "aria-roledescription")
SILENT = {"script", "style", "code", "pre", "time", "textarea", "kbd", "samp"}
SAME_EVERYWHERE = (
    *("予行 / REHEARSAL", "SHA-256", "PDF", "CSV", "JSON", "XLSX", "TDMRep", "LEI", "eシール", "POST", "GET"),
    *("JST", "UTC"),
    *LANGUAGE_NAMES.values(),
)
_WORD = re.compile(r"[^\W\d_]{2,}")
_MACHINE = re.compile(
    r"(?<=.) (?:御中|様)(?!\w)|"  # a name as it is addressed in a Japanese letter, whatever the page's language
    r"https?://\S+|[\w.+-]+@[\w.-]+|(?:sha256:)?[0-9a-f]{8,64}…?|[A-Z]{2,6}-(?:R-)?\d{4}-\d{4}"
    r"|[\w.-]+:\d+/[\w/]*|[A-Za-z0-9+/]{40,}=*"  # a log's origin, a key
    r"|(?-i:\b(?:Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec)\b)|\d+月\d+日"  # a day in a picture
    r"|[\w-]+\.(?:pdf|json|csv|xlsx|png|mp4|txt|eml|toml|bin)|\b[\w.-]+\.example\b|(?<![\w/])/[\w/<>.{}-]+",
    re.IGNORECASE,
)
_CODE = re.compile(r"[a-z][a-z_:/.-]*")


class Marks(gettext.NullTranslations):
    """A catalogue in which every text is there, between marks."""

    def gettext(self, message: str) -> str:
        return f"{OPEN}{message}{CLOSE}" if message else message

    def ngettext(self, msgid1: str, msgid2: str, n: int) -> str:
        return self.gettext(msgid1 if n == 1 else msgid2)

    ugettext, ungettext = gettext, ngettext  # as Flask-Babel calls them


@contextmanager
def marking() -> Iterator[None]:
    """Every text of the portal's own is marked, in whatever language."""
    marks = Marks()
    with (
        patch.object(messages, "catalogue", lambda _language: marks),
        patch.object(flask_babel.Domain, "get_translations", lambda _self: marks),
        # What a letter says in its own languages, whatever the page's, is written in both in one place.
        patch.object(coalition, "_english", _between_marks(coalition._english)),
        patch.object(coalition, "_japanese", _between_marks(coalition._japanese)),
    ):
        yield


def _between_marks(say: Callable[..., list[str]]) -> Callable[..., list[str]]:
    return lambda *given: [f"{OPEN}{one}{CLOSE}" for one in say(*given)]


class Corpus:
    """What the installation holds that is nobody's translation: names, titles, texts, as they were given."""

    def __init__(self, database: db.Database, outbox: Path) -> None:
        found: set[str] = set()
        with database.read.connect() as connection:
            for table in Base.metadata.tables.values():
                columns = [one for one in table.columns if not isinstance(one.type, sa.Enum)]
                for row in connection.execute(sa.select(*columns)):
                    for column, value in zip(columns, row, strict=True):
                        found.update([value] if column.name == "slug" and value else _leaves(value))
        for path in outbox.glob("*.eml"):  # mail that was written before, and is read in the inbox
            mail = BytesParser(policy=policy.default).parsebytes(path.read_bytes())
            body = mail.get_body(("plain",))  # type: ignore[attr-defined]  # an EmailMessage, by its policy
            found.update(_leaves([str(mail["Subject"]), body.get_content()]))
        for path in (ROOT / "portal").rglob("*.toml"):
            found.update(_leaves(tomllib.loads(path.read_text(encoding="utf-8"))))
        for clause in library():
            found.update(_leaves([*clause.text.values(), *clause.keep.values()]))  # each as one line
            found.update(words for some in clause.keep.values() for words in some)
        for tag in ("en", "ja"):
            found.update(dates.locale_of(tag).territories.values())
            found.update(str(name) for name in Locale.parse(tag).languages.values())
        found.update(dates.zones())
        self._known = frozenset(found)
        self._words = sorted((one for one in found if len(one) > 1), key=len, reverse=True)
        self._whole = "\n".join(self._words)

        self._told: dict[str, str] = {}

    def rest(self, text: str) -> str:
        """*text* without what is data; empty if no word is left. The same names stand on many pages."""
        text = _flat(text)
        if not _WORD.search(text):
            return ""
        if text not in self._told:
            self._told[text] = self._without_data(text)
        return self._told[text]

    def _without_data(self, text: str) -> str:
        if text in self._known or (len(text) > 20 and text in self._whole):
            return ""
        if (
            text.endswith("…") and f"\n{text[:-1].rstrip()}" in self._whole
        ):  # the beginning of data, in a picture
            return ""
        for words in self._words:  # whole lines of data first, for they may hold a reference or an address
            if len(words) < 12:
                break
            if words in text:
                text = text.replace(words, " ")
        text = _MACHINE.sub(" ", text)
        for words in (*SAME_EVERYWHERE, *self._words):
            if not _WORD.search(text):
                return ""
            if words in text:
                text = re.sub(rf"(?<![a-zA-Z]){re.escape(words)}(?![a-zA-Z])", " ", text)
        return text if _WORD.search(text) else ""


def _flat(text: str) -> str:
    return " ".join(unicodedata.normalize("NFC", text).split())


def _leaves(value: Any) -> Iterator[str]:
    """Every text in *value*, whole and by line; words that are codes of the program are none."""
    if isinstance(value, dict):
        for key, one in value.items():
            yield from _leaves(one)
            if not _CODE.fullmatch(str(key)):
                yield from _leaves(key)
    elif isinstance(value, (list, tuple)):
        for one in value:
            yield from _leaves(one)
    elif isinstance(value, str) and not _CODE.fullmatch(value):
        yield from (_flat(part) for part in (value, *value.splitlines()) if part.strip())


def outside_marks(text: str, depth: int = 0) -> tuple[str, int]:
    """What of *text* stands outside of marks, and how many marks are open after it."""
    kept = []
    for char in text:
        if char == OPEN:
            depth += 1
            kept.append(" ")
        elif char == CLOSE:
            depth = max(depth - 1, 0)
        elif depth == 0:
            kept.append(char)
    return "".join(kept), depth


def unmarked(root: Element, corpus: Corpus) -> list[str]:
    """The texts of a page, seen or read aloud, that are neither translated nor data."""
    found, depth, own = [], 0, root.get("lang", "")

    def walk(element: Element, silent: bool) -> Iterator[str]:
        nonlocal depth
        if not isinstance(element.tag, str):
            return
        silent = silent or element.tag in SILENT or element.get("lang", own) != own
        silent = (
            silent or element.get("class") == "word"
        )  # of the glossary, which is written in each language
        spoken = [element.get(name, "") for name in SPOKEN]
        if element.tag == "input" and element.get("type") in {"submit", "button", "reset"}:
            spoken.append(element.get("value", ""))
        yield from (outside_marks(text)[0] for text in spoken if not silent)
        kept, depth = outside_marks(element.text or "", depth)
        if not silent:
            yield kept
        for child in element:
            yield from walk(child, silent)
            kept, depth = outside_marks(child.tail or "", depth)
            if not silent:
                yield kept

    for text in walk(root, silent=False):
        rest = corpus.rest(text)
        if rest:
            found.append(rest.strip())
    return found


def unmarked_text(text: str, corpus: Corpus) -> list[str]:
    """The same of a plain text, line by line."""
    kept, _ = outside_marks(text)
    return [rest.strip() for line in kept.splitlines() if (rest := corpus.rest(line))]
