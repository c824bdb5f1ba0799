"""Highlight search terms in a text, regardless of the script they were typed in."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from markupsafe import Markup, escape

from portal.core.normalization import Words, spans


def marked(text: str, words: Words) -> Markup:
    """Escape *text* and wrap the matches of *words* in ``<mark>`` tags."""
    html, end = Markup(""), 0
    for start, stop in spans(text, words):
        html += escape(text[end:start]) + Markup("<mark>{}</mark>").format(text[start:stop])
        end = stop
    return html + escape(text[end:])


def company_marked(names: Mapping[str, str] | None, words: Words, *, line: Callable[..., Markup]) -> Markup:
    """Format a company's names with the filter *line*, highlighting the matches of *words*."""
    return line(names, write=lambda text: marked(text, words))
