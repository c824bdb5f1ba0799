"""Jinja as Flask sets it up, without what it does anew for each of a page's many hundred words and links."""

from __future__ import annotations

import threading
from collections.abc import MutableMapping
from functools import lru_cache
from typing import Any

from flask import Flask, request, url_for
from flask.templating import Environment
from jinja2 import Template
from markupsafe import Markup

from portal.core.i18n import messages
from portal.web.context import language


class Templates(Environment):
    """The environment of all pages. Its globals are set before the first template is loaded."""

    _loading = threading.RLock()

    def get_template(self, *args: Any, **kw: Any) -> Template:
        """One at a time: after a start every thread would compile the same frame, which takes a second."""
        with self._loading:
            return super().get_template(*args, **kw)

    def make_globals(self, d: MutableMapping[str, Any] | None) -> MutableMapping[str, Any]:
        """A copy, where Jinja has a chain that is slow to copy for every page and import."""
        return {**self.globals, **(d or {})}


def translated(msgid: str, /, **values: Any) -> Markup:
    """``_()`` of templates, as Jinja's own: the text is trusted, the *values* in it are escaped."""
    text = messages.catalogue(language()).gettext(msgid)
    return Markup(text) % values if values else _whole(text)  # noqa: S704 - our own catalogue


@lru_cache(maxsize=4_096)
def _whole(text: str) -> Markup:
    return Markup(text) % {}  # noqa: S704 - our own catalogue


def init(app: Flask) -> None:
    """Give *app*'s templates the quick ways; after Flask-Babel, whose ``_()`` is replaced."""

    @lru_cache(maxsize=512)
    def fixed(endpoint: str, _root: str) -> str:
        return url_for(endpoint)

    def address(endpoint: str, /, **values: Any) -> str:
        if values or endpoint.startswith("."):
            return app.url_for(endpoint, **values)
        return fixed(endpoint, request.script_root)

    app.jinja_env.globals.update(_=translated, gettext=translated, url_for=address)
