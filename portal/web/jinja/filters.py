"""How values are written out in pages: names in their scripts, times in the reader's way, digests, text."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from datetime import UTC, date, datetime
from functools import lru_cache
from typing import Any, Final
from zoneinfo import ZoneInfo

from babel import Locale, UnknownLocaleError
from flask import current_app, g, has_request_context
from flask_babel import gettext, ngettext
from flask_login import current_user
from markupsafe import Markup, escape

from portal.config import Settings
from portal.core.i18n.categories import category_words
from portal.core.i18n.dates import Style, locale_of, write_day, write_instant, zones
from portal.core.i18n.messages import LazyMessage, text_in
from portal.core.i18n.salutations import (
    TO_COMPANY,
    TO_PERSON,
    honoured,
    in_order,
    name_language,
    runs_to_left,
)
from portal.web.context import language, signed_in
from portal.web.hooks import get_hooks

THEMES: Final = ("light", "dark")
"""What a person may choose besides what the device says."""


def finalize(value: Any) -> Any:
    """What Jinja prints for a value: a sentence is rendered in the page's language."""
    return value.render(language()) if isinstance(value, LazyMessage) else value


# --- the reader -------------------------------------------------------------------------------------


def style() -> Style:
    """How dates are written for the reader of this page: as the person chose, else as the association did."""
    if "date_style" not in g:
        who = signed_in() if current_user and current_user.is_authenticated else None
        settings: Settings = current_app.extensions["rensho-settings"]
        calendar = (who.calendar if who else None) or get_hooks().get_default_calendar()
        zone = who.timezone if who and who.timezone in zones() else settings.timezone
        g.date_style = Style(language(), zone, calendar == "era")
    own: Style = g.date_style
    # A page may be written in another language than the one it was asked for in (a refused sign-in).
    return own if own.language == language() else Style(language(), own.zone, own.era)


def reader_zone() -> ZoneInfo:
    """The time zone in which the reader of this page reads and types times."""
    return ZoneInfo(style().zone)


def theme() -> str:
    """``light`` or ``dark`` where the person chose so; empty where the device decides."""
    if not has_request_context() or not (current_user and current_user.is_authenticated):
        return ""
    chosen = signed_in().appearance or ""
    return chosen if chosen in THEMES else ""


def direction() -> str:
    """The direction in which the page's language is written, ``ltr`` or ``rtl``, as Babel has it."""
    return _direction(language())


@lru_cache(maxsize=64)
def _direction(tag: str) -> str:
    return str(locale_of(tag).text_direction)


# --- texts and names --------------------------------------------------------------------------------


def in_language(texts: Mapping[str, Any] | None, wanted: str | None = None) -> Any:
    """The text of the page's language (or of *wanted*), else the English one, else any there is."""
    return text_in(texts, wanted or language())


@lru_cache(maxsize=4_096, typed=True)  # typed: a name that is marked up already equals one that is not
def _marked(name: str, tag: str, element: str, kind: str, page: str) -> Markup:
    """A name with its language, and its direction where the *page* runs the other way."""
    own = "rtl" if runs_to_left(tag) else "ltr"
    way = "" if own == page else Markup(' dir="{}"').format(own)
    return Markup('<{0} class="{1}" lang="{2}"{3}>{4}</{0}>').format(element, kind, tag, way, name)


def company(names: Mapping[str, str] | None, write: Callable[[str], Markup] = escape) -> Markup:
    """A name in two scripts: that of the page's language first, one that differs small beside it.

    *write* makes a name harmless (and may mark a part of it).
    """
    found = in_order(names or {}, language())
    if not found:
        return Markup("")
    html = _marked(write(found[0][1]), found[0][0], "span", "name", direction())
    for tag, name in found[1:2]:
        html += Markup(" ") + _marked(write(name), tag, "small", "name-other", direction())
    return html


def person(name: str | None) -> Markup:
    """A person's name as the person writes it, marked with the language of its script."""
    return _marked(name, name_language(name), "span", "person", direction()) if name else Markup("")


def to_person(name: str) -> str:
    """A person as addressed in the page's language: with 様 in Japanese."""
    return honoured(name, language(), TO_PERSON)


def to_company(names: Mapping[str, str] | None, wanted: str | None = None) -> str:
    """A company as addressed in the page's language (or *wanted*): with 御中 in Japanese."""
    wanted = wanted or language()
    return honoured(text_in(names, wanted), wanted, TO_COMPANY)


def category(text: str) -> str:
    """A member's category, translated where it is a well-known one."""
    return category_words(text).render(language())


def country(code: str) -> str:
    """The country of an ISO 3166-1 code in the page's language; the code where there is no such country."""
    return str(locale_of(language()).territories.get(code.upper(), code))


def language_name(tag: str) -> str:
    """What a language calls itself, as it begins a line: ``English``, ``日本語``; else its tag."""
    try:
        name = Locale.parse(tag, sep="-").get_display_name() or tag
    except (UnknownLocaleError, ValueError):
        return tag
    return name[:1].upper() + name[1:]


def language_in_words(tag: str) -> str:
    """What the page calls a language in its own, as it begins a line: ``Japanese``, ``英語``."""
    try:
        name = Locale.parse(tag, sep="-").get_display_name(locale_of(language())) or tag
    except (UnknownLocaleError, ValueError):
        return tag
    return name[:1].upper() + name[1:]


# --- days and times ---------------------------------------------------------------------------------


def when(
    instant: datetime | date | str | None,
    *,
    weekday: bool = False,
    wanted: str | None = None,
    zone: str | None = None,
) -> Markup:
    """A time in the reader's zone, which is named, machine-readable too; in the language *wanted*, if given.

    With *zone* (an IANA name) it is written as clocks show it there.

    *instant* is aware, or a plain date; a text is read as ISO 8601.
    """
    own = style()
    if wanted or zone:
        own = replace(own, language=wanted or own.language, zone=zone or own.zone)
    if instant is None:
        return Markup("—")
    if isinstance(instant, str):
        instant = datetime.fromisoformat(instant) if "T" in instant else date.fromisoformat(instant)
    if not isinstance(instant, datetime):
        text = write_day(instant, own, weekday=weekday)
        return Markup('<time datetime="{}">{}</time>').format(instant.isoformat(), text)
    return _time(instant.astimezone(UTC), own, weekday=weekday)


@lru_cache(maxsize=4_096)
def _time(instant: datetime, own: Style, *, weekday: bool) -> Markup:
    text, short = write_instant(instant, own, weekday=weekday)
    return Markup('<time datetime="{}">{} <span class="zone">{}</span></time>').format(
        instant.isoformat(timespec="seconds").replace("+00:00", "Z"), text, short
    )


def plain(instant: datetime) -> str:
    """A deadline as a part of a sentence: with weekday and zone, without markup."""
    return " ".join(write_instant(instant, style(), weekday=True))


def due(instant: datetime | date | str | None) -> Markup:
    """A deadline: with its weekday."""
    return when(instant, weekday=True)


def left(instant: datetime) -> str:
    """How long it is until *instant*, in the largest unit that tells: “8 days left”, “passed”."""
    seconds = (instant - datetime.now(UTC)).total_seconds()
    if seconds <= 0:
        return str(gettext("passed"))
    minutes = int(seconds // 60)
    if minutes >= 48 * 60:
        return str(ngettext("%(num)s day left", "%(num)s days left", minutes // (24 * 60)))
    if minutes >= 60:
        return str(ngettext("%(num)s hour left", "%(num)s hours left", minutes // 60))
    return str(ngettext("%(num)s minute left", "%(num)s minutes left", max(minutes, 1)))


# --- other values -----------------------------------------------------------------------------------


def short_digest(digest: str) -> Markup:
    """A digest cut to what a person compares, with the whole of it in the title."""
    return Markup('<code class="digest" title="{}">{}…</code>').format(
        digest, digest.removeprefix("sha256:")[:12]
    )


def together(parts: Iterable[Any]) -> Markup:
    """A few things in one line, parted as the page's language does."""
    return escape(gettext(", ")).join(finalize(one) for one in parts)


def paragraphs(text: str) -> Markup:
    """Plain text with its line breaks, harmless."""
    # All at once: line by line, a megabyte of line breaks from a stranger took seconds.
    return Markup("<br>".join(str(escape(text)).splitlines()))  # noqa: S704 - escaped just here


FILTERS: Final = {
    "together": together,
    "company": company,
    "person": person,
    "to_person": to_person,
    "to_company": to_company,
    "category": category,
    "country": country,
    "language_name": language_name,
    "language_in_words": language_in_words,
    "when": when,
    "due": due,
    "left": left,
    "in_language": in_language,
    "short_digest": short_digest,
    "paragraphs": paragraphs,
}
