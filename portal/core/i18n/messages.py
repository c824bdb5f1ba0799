"""A sentence for a person, not yet in that person's language.

Rules and use cases decide *what* is to be said; only the edge (page, mail, PDF, terminal) knows
*to whom*. So they hand out a `LazyMessage`, and the edge renders it.
"""

from __future__ import annotations

import gettext
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from pathlib import Path
from types import MappingProxyType
from typing import Any

from portal.core.paths import PACKAGE_DIR

TRANSLATIONS = PACKAGE_DIR / "translations"
SOURCE = "en"
"""The language in which the texts stand in the source; it needs no catalogue."""


def discovered(folder: Path) -> tuple[str, ...]:
    """The languages of the portal's own words as BCP 47 tags: the source's, and one for each catalogue.

    A catalogue is a file ``<code>/LC_MESSAGES/messages.po`` in *folder*, its code written as gettext does
    (``ja``, ``pt_BR``). Nothing else lists languages.
    """
    codes = sorted(path.parent.parent.name for path in folder.glob("*/LC_MESSAGES/messages.po"))
    return (SOURCE, *(tag for tag in (code.replace("_", "-") for code in codes) if tag != SOURCE))


LANGUAGES: tuple[str, ...] = discovered(TRANSLATIONS)
"""The languages of the portal's own words, as BCP 47 tags; the first is the source's."""


def fitting(tag: str, languages: tuple[str, ...] = LANGUAGES) -> str | None:
    """The language of *languages* that a reader of *tag* is served by (``pt`` for ``pt-BR``), or None."""
    folded = {one.casefold(): one for one in languages}
    wanted = tag.replace("_", "-").casefold()
    while wanted:
        if wanted in folded:
            return folded[wanted]
        wanted = wanted.rpartition("-")[0]
    return None


def text_in(texts: Mapping[str, Any] | None, language: str) -> Any:
    """Of *texts* by language that of *language*, else of its primary one, else English, else any; else ""."""
    texts = texts or {}
    for tag in (language, language.partition("-")[0], SOURCE):
        if texts.get(tag):
            return texts[tag]
    return next((text for text in texts.values() if text), "")


@lru_cache(maxsize=32)
def catalogue(language: str) -> gettext.NullTranslations:
    """The translations into *language*; what it lacks stays English."""
    code = language.replace("-", "_")
    return gettext.translation("messages", str(TRANSLATIONS), languages=[code], fallback=True)


@dataclass(frozen=True)
class LazyMessage:
    """A message id (the English text, with ``%(name)s`` places) and what goes into the places.

    A parameter may itself be a sentence; it is rendered in the same language.
    """

    msgid: str
    params: Mapping[str, object] = field(default_factory=lambda: MappingProxyType({}))
    plural: str | None = None
    n: int | None = None

    def render(self, language: str) -> str:
        """The text in *language*; in English where that language has no translation."""
        words = catalogue(language)
        if self.plural is not None and self.n is not None:
            text = words.ngettext(self.msgid, self.plural, self.n)
        else:
            text = words.gettext(self.msgid)
        values = {
            key: value.render(language) if isinstance(value, LazyMessage) else value
            for key, value in self.params.items()
        }
        # Without places there is nothing to fill in, and a "100 %" in the text must stay as it is.
        return text % values if values else text

    def in_each(self, languages: Iterable[str]) -> dict[str, str]:
        """The text by language, as records keep it."""
        return {language: self.render(language) for language in languages}

    def __str__(self) -> str:
        return self.render(SOURCE)

    def as_json(self) -> dict[str, Any]:
        """The sentence as JSON, so that it can be kept and rendered later; `from_json` gives it back."""
        values = {key: _plain(value) for key, value in self.params.items()}
        return {"msgid": self.msgid, "params": values, "plural": self.plural, "n": self.n}


@dataclass(frozen=True)
class _InLanguages(LazyMessage):
    texts: Mapping[str, str] = field(default_factory=dict)

    def render(self, language: str) -> str:
        return str(text_in(self.texts, language))


def in_languages(texts: Mapping[str, str]) -> LazyMessage:
    """Words that are there by language already, as a part of a sentence; not to be kept as JSON."""
    return _InLanguages("", texts=texts)


def _plain(value: object) -> object:
    if isinstance(value, LazyMessage):
        return value.as_json()
    return value if isinstance(value, int) else str(value)


def from_json(value: Mapping[str, Any]) -> LazyMessage:
    """The sentence of `LazyMessage.as_json`."""
    params = {
        key: from_json(given) if isinstance(given, Mapping) else given
        for key, given in value["params"].items()
    }
    return LazyMessage(value["msgid"], MappingProxyType(params), value["plural"], value["n"])


def msg(msgid: str, /, **params: object) -> LazyMessage:
    """A sentence: ``say("%(name)s has signed.", name=...)``."""
    return LazyMessage(msgid, MappingProxyType(params))


def msg_plural(singular: str, plural: str, n: int, /, **params: object) -> LazyMessage:
    """A sentence that depends on a number, which is available in it as ``%(n)s``."""
    return LazyMessage(singular, MappingProxyType({"n": n, **params}), plural, n)
