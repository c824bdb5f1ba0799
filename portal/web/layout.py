"""The frame around every page: language, navigation, and what templates are given."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache, partial
from hashlib import sha256
from pathlib import Path
from typing import Any

from flask import Blueprint, Flask, current_app, redirect, request, session, url_for
from flask.typing import ResponseReturnValue
from flask_babel import Babel
from flask_babel import lazy_gettext as _l
from flask_login import current_user

from portal.config import Settings
from portal.core.i18n.messages import LANGUAGES, TRANSLATIONS
from portal.core.permissions import Permission
from portal.web import assets
from portal.web.access import public
from portal.web.components import styleguide
from portal.web.components.shortcuts import shortcuts
from portal.web.context import current_actor, language, signed_in
from portal.web.form_recovery import readable_path
from portal.web.forms import seat_field
from portal.web.hooks import get_hooks
from portal.web.jinja import environment, filters
from portal.web.jinja.filters import finalize, language_name
from portal.web.jinja.highlight import company_marked, marked
from portal.web.local_access import is_demo_available, is_inbox_available
from portal.web.parameters import local_path

__all__ = ["CALENDAR_CHOICES", "LANGUAGE_NAMES", "NAVIGATION", "Item", "finalize", "init"]

bp = Blueprint("shell", __name__)


LANGUAGE_NAMES: Mapping[str, str] = {tag: language_name(tag) for tag in LANGUAGES}
"""Each language's own name, by tag."""
CALENDAR_CHOICES = [("western", _l("Western years (2026年)")), ("era", _l("Japanese eras (令和8年)"))]
"""How Japanese dates are counted, as forms offer it."""


@dataclass(frozen=True)
class Item:
    """One entry of the navigation: its label, where it leads, and who sees it."""

    label: Any
    endpoint: str
    permission: Permission
    staff: bool | None = None  # None: both


NAVIGATION: list[Item] = []
"""Filled by app.py, in the order shown."""


@public(bp, "/language", methods=["POST"])
def switch() -> ResponseReturnValue:
    """Show the portal in the chosen language from now on; a signed-in person's choice is kept with them."""
    chosen = request.form.get("language", "")
    if chosen in LANGUAGES and current_user.is_authenticated:
        get_hooks().save_language(current_actor(), chosen)
    elif chosen in LANGUAGES:
        session["language"] = chosen
    return redirect(local_path(request.form.get("next")) or url_for("desk.home"), 303)


def select_locale() -> str:
    """The person's language; a stranger's choice, else what the browser asks for; else English.

    Written as Babel writes a locale (``pt_BR``).
    """
    if current_user and current_user.is_authenticated and signed_in().language in LANGUAGES:
        tag = signed_in().language
    elif session.get("language") in LANGUAGES:
        tag = str(session["language"])
    else:
        tag = request.accept_languages.best_match(LANGUAGES) or LANGUAGES[0]
    return tag.replace("-", "_")


def navigation() -> list[Item]:
    """The entries that the signed-in person's seat may open."""
    if not current_user.is_authenticated or signed_in().seat_id is None or signed_in().lacks_factor:
        return []
    who = signed_in()
    from portal.core.permissions import POLICY

    return [
        item
        for item in NAVIGATION
        if POLICY[item.permission].roles & who.roles and item.staff in {None, who.member_id is None}
    ]


def at(prefixes: tuple[str, ...]) -> bool:
    """Whether this request's endpoint begins with one of *prefixes* (``works.``)."""
    return (request.endpoint or "").startswith(prefixes)


@lru_cache(maxsize=64)
def _fingerprint(path: str, _modified: float) -> str:
    return sha256(Path(path).read_bytes()).hexdigest()[:10]


def asset(filename: str) -> str:
    """The address of a static file, with its fingerprint, so that it can be cached for good."""
    path = f"{current_app.static_folder}/{filename}"
    return url_for("static", filename=filename, v=_fingerprint(path, Path(path).stat().st_mtime))


def init(app: Flask, settings: Settings) -> None:
    """Set up languages, filters and globals on *app*."""
    app.config["BABEL_TRANSLATION_DIRECTORIES"] = str(TRANSLATIONS)
    app.config["BABEL_DEFAULT_TIMEZONE"] = settings.timezone
    Babel(app, locale_selector=select_locale)
    app.register_blueprint(bp)
    app.register_blueprint(styleguide.bp)
    assets.init(app)
    environment.init(app)
    app.jinja_env.filters.update(filters.FILTERS)
    app.jinja_env.filters.update(marked=marked, company_marked=partial(company_marked, line=filters.company))
    app.jinja_env.globals.update(
        asset=asset,
        at=at,
        current_user=current_user,  # the components are loaded once, without any page's context
        shortcuts=shortcuts,
        navigation=navigation,
        language=language,
        direction=filters.direction,
        theme=filters.theme,
        zone=lambda: filters.style().zone,
        readable_path=readable_path,
        seat_field=seat_field,
        languages=LANGUAGE_NAMES,
        rehearsal=settings.rehearsal,
        demo=settings.demo,
        is_demo_available=is_demo_available,
        is_inbox_available=is_inbox_available,
        may=lambda permission: current_actor().may(Permission(permission)),
    )
    app.jinja_env.globals["portal_name"] = _l("Rensho")
