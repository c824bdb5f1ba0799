"""What named a work of several lists before seasons and parts had one spelling. Pure.

Decisions of then are known by nothing else (their ``row_keys`` are null), so the rule stays as it was.
"""

from __future__ import annotations

import re
import unicodedata
from collections import defaultdict
from collections.abc import Iterable
from urllib.parse import urlsplit

from portal.works.fields.work import WorkRow
from portal.works.matching.keys import Listed


def earlier_key(rows: Iterable[Listed]) -> str:
    """The key that a work had whose *rows* these are: the surest that two members share; empty if none."""
    members: dict[str, set[str]] = defaultdict(set)
    for one in rows:
        for key in _keys(one.row):
            members[key].add(one.member_id)
    shared = [key for key, some in members.items() if len(some) > 1]
    return min(shared, key=lambda key: (("id", "at", "title").index(key.partition(":")[0]), key), default="")


def _keys(row: WorkRow) -> Iterable[str]:
    yield from (f"id:{one.key}" for one in row.identifiers)
    if address := _address(row.url):
        yield f"at:{address}"
    for title in (row.title, row.title_ja, row.title_en):
        if key := _title(title):
            yield f"title:{row.kind.value}:{row.year or ''}:{key}"


def _address(url: str) -> str:
    try:
        parts = urlsplit(url)
        host = (parts.hostname or "").removeprefix("www.")
    except ValueError:  # unbalanced brackets
        return ""
    path = parts.path.rstrip("/")
    return f"{host}{path}" + (f"?{parts.query}" if parts.query else "") if path or parts.query else ""


def _title(title: str) -> str:
    text = unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", title).casefold())
    text = "".join(chr(ord(c) + 0x60) if "ぁ" <= c <= "ゖ" else c for c in text)
    return re.sub(r"[\W_ー]", "", text) or re.sub(r"\s", "", text)
