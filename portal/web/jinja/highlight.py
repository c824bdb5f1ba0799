"""Highlight search terms in a text, regardless of the script they were typed in."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from markupsafe import Markup, escape

from portal.core.normalization import SearchTerms, find_match_spans


def highlight_matches(text: str, words: SearchTerms) -> Markup:
    """Escape *text* and wrap the matches of *words* in ``<mark>`` tags."""
    html, end = Markup(""), 0
    for start, stop in find_match_spans(text, words):
        html += escape(text[end:start]) + Markup("<mark>{}</mark>").format(text[start:stop])
        end = stop
    return html + escape(text[end:])


def highlight_company_name(
    names: Mapping[str, str] | None, words: SearchTerms, *, line: Callable[..., Markup]
) -> Markup:
    """Format a company's names with the filter *line*, highlighting the matches of *words*."""
    return line(names, write=lambda text: highlight_matches(text, words))
