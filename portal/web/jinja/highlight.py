"""What was looked for, marked where it stands in a text, in whatever script it was typed."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from markupsafe import Markup, escape

from portal.core.normalization import Words, spans


def marked(text: str, words: Words) -> Markup:
    """*text*, harmless, with what *words* found in it between ``mark`` tags."""
    html, end = Markup(""), 0
    for start, stop in spans(text, words):
        html += escape(text[end:start]) + Markup("<mark>{}</mark>").format(text[start:stop])
        end = stop
    return html + escape(text[end:])


def company_marked(names: Mapping[str, str] | None, words: Words, *, line: Callable[..., Markup]) -> Markup:
    """A company's line in two scripts (*line* of `portal.web.jinja.filters`), marked."""
    return line(names, write=lambda text: marked(text, words))
