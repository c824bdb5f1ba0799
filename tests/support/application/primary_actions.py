"""Find the primary actions of a page."""

import re

from markupsafe import Markup

_PRIMARY = re.compile(r'<(a|button)\b[^>]* class="btn"[^>]*>(.*?)</\1>', re.DOTALL)
_COLLAPSED = re.compile(
    r"<details\b(?![^>]* open)[^>]*>.*?</details>|<span class=.if-other-answer.>.*?</span>", re.DOTALL
)
"""Closed sections, and the button that replaces "Approve and sign" when another answer is selected."""


def list_primary_actions(html: str) -> list[str]:
    """Return the distinct labels of the primary buttons outside collapsed sections."""
    return sorted({Markup(label).striptags() for _tag, label in _PRIMARY.findall(_COLLAPSED.sub("", html))})
