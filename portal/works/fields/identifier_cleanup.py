"""Strip the text around an identifier: scheme names, registry URLs and notes.

Schemes are named by the values of `portal.works.fields.identifiers.IdentifierScheme`.
"""

from __future__ import annotations

import re
import unicodedata
from typing import Final


def scheme_of(text: str) -> str | None:
    """Return the scheme whose name or URL prefixes *text*, or None."""
    for scheme, named in _NAMED.items():
        if named.match(text) or (scheme in _ADDRESSES and _ADDRESSES[scheme].match(text)):
            return scheme
    bare = _DOI_ADDRESS.sub("", text)
    return "eidr" if bare.startswith("10.5240/") else "doi" if bare.startswith("10.") else None


def number_in(scheme: str, text: str) -> str:
    """Normalize *text* to NFKC and strip what precedes and follows the number."""
    text = unicodedata.normalize("NFKC", text).strip()
    if named := _NAMED[scheme].match(text):
        text = text[named.end() :]
    if scheme in {"doi", "eidr"}:
        return _DOI_ADDRESS.sub("", text)  # A DOI can contain brackets or any other character.
    if scheme in _ADDRESSES and (address := _ADDRESSES[scheme].match(text)):
        return re.split(r"-00$|[/?#]", text[address.end() :], maxsplit=1)[0]
    if scheme == "isbn":
        text = _BOOK_CODE.sub("", text)
    if text.endswith(".0") and text[:-2].isdecimal():
        return text[:-2]  # Spreadsheets turn integers into floats.
    return _NOTE.sub("", text)


def _named(names: str, about: str = r"code|number|no\.?|id") -> re.Pattern[str]:
    """Compile a pattern for a scheme prefix, as in ``ISRC JP-…``, ``JANコード：49…`` or ``urn:isbn:978…``."""
    return re.compile(rf"(?:urn:)?(?:{names})(?:作品)?(?:コード|番号|\s*(?:{about}))?[\s:=#]*", re.IGNORECASE)


_NAMED: Final = {
    **{name: _named(name) for name in ("isan", "eidr", "doi", "issn", "ismn", "iswc", "isni", "grid")},
    "isbn": _named(r"isbn(?:(?:-1[03]|[\s(]*1[03](?![0-9]))桁?\)?)?"),
    # "ISRC" followed by exactly eight characters is part of the number (IS-RC0-12-34567 is Icelandic). "NO"
    # and "ID" mean Norway and Indonesia unless a complete number follows.
    "isrc": _named(
        r"isrc(?![0-9a-z][0-9]{7}$)", r"(?:code|number|no|id)(?=(?:[^\w(]*[0-9a-z]){12}(?![0-9a-z]))\.?"
    ),
    "gtin": _named(r"(?:gtin|jan|ean|upc)(?:-?(?:8|12|13|14)(?![0-9]))?(?=code|[^a-z])"),
    "jasrac": _named("jasrac"),
    "wikidata": _named("wikidata|ウィキデータ"),
    "ndl": _named("ndl(?:bib)?|国立国会図書館(?:書誌)?|書誌(?=id)"),
    "jpno": _named("jpno|全国書誌|jp(?=番号)"),
    "madb": _named("madb|メディア芸術データベース"),
}
_DOI_ADDRESS: Final = re.compile(r"^(?:https?://(?:dx\.|www\.)?doi\.org/|doi:\s*)", re.IGNORECASE)
_ADDRESSES: Final = {
    scheme: re.compile(rf"https?://(?:{place})", re.IGNORECASE)
    for scheme, place in {
        "issn": r"portal\.issn\.org/resource/issn/",
        "isni": r"(?:www\.)?isni\.org/(?:isni/)?",
        "wikidata": r"(?:www\.|m\.)?wikidata\.org/(?:wiki|entity)/",
        "ndl": r"id\.ndl\.go\.jp/bib/|(?:ndlsearch|iss)\.ndl\.go\.jp/books/R100000002-I",
        "jpno": r"id\.ndl\.go\.jp/jpno/",
        "madb": r"mediaarts-db\.(?:artmuseums|bunka)\.go\.jp/id/",
    }.items()
}
"""URL prefixes that are followed by an identifier."""
_NOTE: Final = re.compile(r"[(\[【〔〈《「『](?!(?:[^0-9]{0,20}[0-9]){5})[^()]{1,20}[)\]】〕〉》」』]$")
_BOOK_CODE: Final = re.compile(r"\sC[0-9]{4}(?:\s.*)?$")
"""The subject code and price printed after an ISBN in Japan: C9979 ¥400E."""
