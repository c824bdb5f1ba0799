"""Template filters that format names, dates and times, digests and text for the current user."""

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
"""The themes that a user can choose instead of the device's setting."""


def finalize(value: Any) -> Any:
    """Render a `LazyMessage` in the page's language when Jinja prints it. Other values pass through."""
    return value.render(language()) if isinstance(value, LazyMessage) else value


# --- User preferences ---


def style() -> Style:
    """Return the date style for the current user, falling back to the association's defaults."""
    if "date_style" not in g:
        user = signed_in() if current_user and current_user.is_authenticated else None
        settings: Settings = current_app.extensions["rensho-settings"]
        calendar = (user.calendar if user else None) or get_hooks().get_default_calendar()
        zone = user.timezone if user and user.timezone in zones() else settings.timezone
        g.date_style = Style(language(), zone, calendar == "era")
    cached: Style = g.date_style
    # The page's language can change during a request, for example after a rejected sign-in.
    return cached if cached.language == language() else Style(language(), cached.zone, cached.era)


def reader_zone() -> ZoneInfo:
    """Return the time zone in which the current user reads and enters times."""
    return ZoneInfo(style().zone)


def theme() -> str:
    """Return the user's theme, ``light`` or ``dark``, or an empty string to follow the device."""
    if not has_request_context() or not (current_user and current_user.is_authenticated):
        return ""
    chosen = signed_in().appearance or ""
    return chosen if chosen in THEMES else ""


def direction() -> str:
    """Return the text direction of the page's language, ``ltr`` or ``rtl``."""
    return _direction(language())


@lru_cache(maxsize=64)
def _direction(tag: str) -> str:
    return str(locale_of(tag).text_direction)


# --- Texts and names ---


def in_language(texts: Mapping[str, Any] | None, wanted: str | None = None) -> Any:
    """Return the text in *wanted* (default: the page's language), else in English, else in any language."""
    return text_in(texts, wanted or language())


@lru_cache(maxsize=4_096, typed=True)  # typed: a Markup compares equal to the same plain str.
def _marked(name: str, tag: str, element: str, kind: str, page: str) -> Markup:
    """Wrap a name in an element with ``lang``, and with ``dir`` if it differs from the *page* direction."""
    name_direction = "rtl" if runs_to_left(tag) else "ltr"
    dir_attribute = "" if name_direction == page else Markup(' dir="{}"').format(name_direction)
    return Markup('<{0} class="{1}" lang="{2}"{3}>{4}</{0}>').format(element, kind, tag, dir_attribute, name)


def company(names: Mapping[str, str] | None, write: Callable[[str], Markup] = escape) -> Markup:
    """Format a company's name in the page's language, followed by one different name in small print.

    *write* must escape the name, and may highlight part of it.
    """
    ordered = in_order(names or {}, language())
    if not ordered:
        return Markup("")
    html = _marked(write(ordered[0][1]), ordered[0][0], "span", "name", direction())
    for tag, name in ordered[1:2]:
        html += Markup(" ") + _marked(write(name), tag, "small", "name-other", direction())
    return html


def person(name: str | None) -> Markup:
    """Format a person's name, tagged with the language of its script."""
    return _marked(name, name_language(name), "span", "person", direction()) if name else Markup("")


def to_person(name: str) -> str:
    """Add the honorific for a person in the page's language (様 in Japanese)."""
    return honoured(name, language(), TO_PERSON)


def to_company(names: Mapping[str, str] | None, wanted: str | None = None) -> str:
    """Return a company's name with its honorific (御中 in Japanese), in *wanted* or the page's language."""
    wanted = wanted or language()
    return honoured(text_in(names, wanted), wanted, TO_COMPANY)


def category(text: str) -> str:
    """Return a member category's label, translated if the category is a well-known one."""
    return category_words(text).render(language())


def country(code: str) -> str:
    """Return the name of an ISO 3166-1 country in the page's language, or the code if it is unknown."""
    return str(locale_of(language()).territories.get(code.upper(), code))


def language_name(tag: str) -> str:
    """Return a language's capitalized native name (``English``, ``日本語``), or the tag if it is unknown."""
    try:
        name = Locale.parse(tag, sep="-").get_display_name() or tag
    except (UnknownLocaleError, ValueError):
        return tag
    return name[:1].upper() + name[1:]


def language_in_words(tag: str) -> str:
    """Return a language's capitalized name in the page's language (``Japanese``, ``英語``)."""
    try:
        name = Locale.parse(tag, sep="-").get_display_name(locale_of(language())) or tag
    except (UnknownLocaleError, ValueError):
        return tag
    return name[:1].upper() + name[1:]


# --- Dates and times ---


def when(
    instant: datetime | date | str | None,
    *,
    weekday: bool = False,
    wanted: str | None = None,
    zone: str | None = None,
) -> Markup:
    """Format a date or time as a ``<time>`` element. A time includes the name of its zone.

    *instant* is an aware datetime, a date or an ISO 8601 string. *wanted* overrides the language, and *zone*
    (an IANA name) the user's time zone.
    """
    date_style = style()
    if wanted or zone:
        date_style = replace(date_style, language=wanted or date_style.language, zone=zone or date_style.zone)
    if instant is None:
        return Markup("—")
    if isinstance(instant, str):
        instant = datetime.fromisoformat(instant) if "T" in instant else date.fromisoformat(instant)
    if not isinstance(instant, datetime):
        text = write_day(instant, date_style, weekday=weekday)
        return Markup('<time datetime="{}">{}</time>').format(instant.isoformat(), text)
    return _time(instant.astimezone(UTC), date_style, weekday=weekday)


@lru_cache(maxsize=4_096)
def _time(instant: datetime, own: Style, *, weekday: bool) -> Markup:
    text, zone_name = write_instant(instant, own, weekday=weekday)
    return Markup('<time datetime="{}">{} <span class="zone">{}</span></time>').format(
        instant.isoformat(timespec="seconds").replace("+00:00", "Z"), text, zone_name
    )


def plain(instant: datetime) -> str:
    """Format a deadline as plain text, with weekday and time zone."""
    return " ".join(write_instant(instant, style(), weekday=True))


def due(instant: datetime | date | str | None) -> Markup:
    """Format a deadline as a ``<time>`` element, with its weekday."""
    return when(instant, weekday=True)


def left(instant: datetime) -> str:
    """Return the time left until *instant* in days, hours or minutes: “8 days left”, or “passed”."""
    seconds = (instant - datetime.now(UTC)).total_seconds()
    if seconds <= 0:
        return str(gettext("passed"))
    minutes = int(seconds // 60)
    if minutes >= 48 * 60:
        return str(ngettext("%(num)s day left", "%(num)s days left", minutes // (24 * 60)))
    if minutes >= 60:
        return str(ngettext("%(num)s hour left", "%(num)s hours left", minutes // 60))
    return str(ngettext("%(num)s minute left", "%(num)s minutes left", max(minutes, 1)))


# --- Other values ---


def short_digest(digest: str) -> Markup:
    """Abbreviate a digest to 12 characters, with the full value in the title attribute."""
    return Markup('<code class="digest" title="{}">{}…</code>').format(
        digest, digest.removeprefix("sha256:")[:12]
    )


def together(parts: Iterable[Any]) -> Markup:
    """Join *parts* with the list separator of the page's language."""
    return escape(gettext(", ")).join(finalize(part) for part in parts)


def paragraphs(text: str) -> Markup:
    """Escape plain text and convert its line breaks to ``<br>``."""
    # Escape once, not per line: a megabyte of untrusted line breaks would take seconds.
    return Markup("<br>".join(str(escape(text)).splitlines()))  # noqa: S704 - escaped on this line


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
