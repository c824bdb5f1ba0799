"""A fast path for identifiers in their usual formats, for imports of 100,000 rows.

`portal.works.fields.identifiers` defines what is valid, mostly through python-stdnum. This module gives the
same result for plainly formatted text in a few microseconds, and no result for any other text. A test
compares the two.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cache
from operator import mul
from string import ascii_uppercase
from typing import Any, Final

from stdnum import isbn, isrc, numdb
from stdnum.exceptions import InvalidChecksum

FastPathResult = tuple[str, bool]
"""The number in canonical form, and whether a check character was verified."""


def parse_identifier_fast(scheme: str, text: str) -> FastPathResult | None:
    """Parse *text* as a number of *scheme*. Return None if the fast path cannot decide.

    Raise `InvalidChecksum` if the format is valid but the check character is wrong.
    """
    reader = _PARSERS.get(scheme)
    if reader is None or len(text) > _MAX_LENGTH or not text.isascii():
        return None
    return reader(text)


_MAX_LENGTH: Final = 40


def _compact(text: str) -> str:
    return text.replace("-", "").replace(" ", "").upper()


# --- Check characters ---


def _make_checksum_validator(weights: Iterable[int], modulus: int, rest: int = 0) -> Callable[[str], None]:
    """Return a validator: the digits' weighted sum modulo *modulus* must be *rest*. X counts as 10."""
    weights = tuple(weights)
    expected = (rest + ord("0") * sum(weights)) % modulus

    def demand(digits: str) -> None:
        # ":" follows "9" in ASCII, so it counts as 10.
        if sum(map(mul, weights, digits.replace("X", ":").encode())) % modulus != expected:
            raise InvalidChecksum

    return demand


_check_ean = _make_checksum_validator((3, 1) * 7, 10)
_check_isbn10 = _make_checksum_validator(range(10, 0, -1), 11)
_check_issn = _make_checksum_validator(range(8, 0, -1), 11)
_check_iswc = _make_checksum_validator((*range(1, 10), 1), 10, rest=-1)
_check_mod_11_2 = _make_checksum_validator((pow(2, place, 11) for place in range(15, -1, -1)), 11, rest=1)

ChecksumState = list[Any]
"""A state of the ISO 7064 Mod 37,36 automaton: the next state, indexed by character code."""


def _build_states() -> list[ChecksumState]:
    states: list[ChecksumState] = [[None] * 128 for _ in range(36)]
    for number, state in enumerate(states):
        for value, char in enumerate("0123456789" + ascii_uppercase):
            state[ord(char)] = states[((number or 36) * 2 % 37 + value) % 36]
    return states


_STATES: Final = _build_states()


def _advance_state(text: str, state: ChecksumState = _STATES[18]) -> ChecksumState:
    for code in text.encode():
        state = state[code]
    return state


def _check_mod_37_36(state: ChecksumState) -> None:
    if state is not _STATES[1]:
        raise InvalidChecksum


# --- Schemes ---


def _is_digits(text: str, length: int) -> bool:
    """Return True if *text* is *length* digits, the last of which may be X."""
    return len(text) == length and (text.isdecimal() or (text[-1] == "X" and text[:-1].isdecimal()))


def _parse_isbn(text: str) -> FastPathResult | None:
    bare = _compact(text)
    if _is_digits(bare, 10):
        _check_isbn10(bare)
        bare = f"978{bare[:9]}"
        bare += str(-sum(map(mul, (1, 3) * 6, map(int, bare))) % 10)
    elif len(bare) == 13 and bare.isdecimal() and bare.startswith(("978", "979")):
        _check_ean("0" + bare)
    else:
        return None
    edges, ends = _load_isbn_ranges()
    end = ends[bisect_right(edges, bare[:12]) - 1]
    if end is None:
        return isbn.format(bare), True
    group, registrant = end
    return f"{bare[:3]}-{bare[3:group]}-{bare[group:registrant]}-{bare[registrant:12]}-{bare[12]}", True


@cache
def _load_isbn_ranges() -> tuple[list[str], list[tuple[int, int] | None]]:
    """Return ISBN range boundaries, and where the group and the registrant end in each range.

    Boundaries omit the check digit. python-stdnum has the ranges of the International ISBN Agency; it is
    queried once per boundary, as nothing changes between two. None means an unassigned group or registrant.
    """
    edges = sorted({"0" * 12, *_iter_range_boundaries("", numdb.get("isbn").prefixes)})
    ends: list[tuple[int, int] | None] = []
    for edge in edges:
        prefix, group, registrant, item, _ = isbn.split(edge + "0")
        whole = prefix and group and registrant and item
        ends.append((3 + len(group), 3 + len(group) + len(registrant)) if whole else None)
    return edges, ends


def _iter_range_boundaries(
    before: str, ranges: Iterable[tuple[int, str, str, Mapping[str, str], Any]]
) -> Iterator[str]:
    for _, low, high, _, within in ranges:
        yield (before + low).ljust(12, "0")
        yield str(int((before + high).ljust(12, "9")) + 1)
        yield from _iter_range_boundaries(before + low, within)


def _parse_issn(text: str) -> FastPathResult | None:
    bare = _compact(text)
    if not _is_digits(bare, 8):
        return None
    _check_issn(bare)
    return f"{bare[:4]}-{bare[4:]}", True


def _parse_isni(text: str) -> FastPathResult | None:
    bare = _compact(text)
    if not _is_digits(bare, 16):
        return None
    _check_mod_11_2(bare)
    return f"{bare[:4]} {bare[4:8]} {bare[8:12]} {bare[12:]}", True


def _parse_gtin(text: str) -> FastPathResult | None:
    bare = _compact(text)
    if len(bare) not in {8, 12, 13, 14} or not bare.isdecimal():
        return None
    _check_ean(bare.zfill(14))
    return bare, True


_ISMN_REGISTRANT: Final = dict(zip("0123456789", (3, 4, 4, 4, 5, 5, 5, 6, 6, 7), strict=True))
"""The length of the publisher element, by its first digit (ISO 10957)."""


def _parse_ismn(text: str) -> FastPathResult | None:
    bare = _compact(text)
    if len(bare) != 13 or not bare.isdecimal() or not bare.startswith("9790"):
        return None
    _check_ean("0" + bare)
    end = 4 + _ISMN_REGISTRANT[bare[4]]
    return f"979-0-{bare[4:end]}-{bare[end:12]}-{bare[12]}", True


_ISWC: Final = re.compile(r"T-?([0-9]{3})[.-]?([0-9]{3})[.-]?([0-9]{3})-?([0-9])").fullmatch


def _parse_iswc(text: str) -> FastPathResult | None:
    match = _ISWC(text)
    if match is None:
        return None
    first, second, third, last = match.groups()
    _check_iswc(first + second + third + last)
    return f"T-{first}.{second}.{third}-{last}", True


_EIDR: Final = re.compile(r"[0-9A-F]{20}[0-9A-Z]").fullmatch


def _parse_eidr(text: str) -> FastPathResult | None:
    bare = _compact(text.removeprefix("10.5240/"))
    if not _EIDR(bare):
        return None
    _check_mod_37_36(_advance_state(bare))
    return f"10.5240/{bare[:4]}-{bare[4:8]}-{bare[8:12]}-{bare[12:16]}-{bare[16:20]}-{bare[20]}", True


_ISAN: Final = re.compile(r"[0-9A-F]{16}(?:[0-9A-F]{8}|[0-9A-Z](?:[0-9A-F]{8}[0-9A-Z])?)?").fullmatch


def _parse_isan(text: str) -> FastPathResult | None:
    """Parse an ISAN. With a version, the second check character covers all but the first one."""
    bare = _compact(text)
    if not _ISAN(bare):
        return None
    work = f"{bare[:4]}-{bare[4:8]}-{bare[8:12]}-{bare[12:16]}"
    if len(bare) == 16:
        return work, False
    if len(bare) == 24:
        return f"{work}-{bare[16:20]}-{bare[20:]}", False
    state = _advance_state(bare[:16])
    _check_mod_37_36(state[ord(bare[16])])
    if len(bare) == 17:
        return f"{work}-{bare[16]}", True
    _check_mod_37_36(_advance_state(bare[17:], state))
    return f"{work}-{bare[16]}-{bare[17:21]}-{bare[21:25]}-{bare[25]}", True


_GRID: Final = re.compile(r"A1[0-9A-Z]{16}").fullmatch


def _parse_grid(text: str) -> FastPathResult | None:
    bare = _compact(text)
    if not _GRID(bare):
        return None
    _check_mod_37_36(_advance_state(bare))
    return f"A1-{bare[2:7]}-{bare[7:17]}-{bare[17]}", True


# Leave numbers that start with "ISRC" to the slow path: it may be a prefix, or an Icelandic code.
_ISRC: Final = re.compile(r"(?!ISRC)([A-Z]{2})([0-9A-Z]{3})([0-9]{2})([0-9]{5})").fullmatch


def _parse_isrc(text: str) -> FastPathResult | None:
    match = _ISRC(_compact(text))
    return ("-".join(match.groups()), False) if match and _is_country(match[1]) else None


@cache
def _is_country(code: str) -> bool:
    """Return True if python-stdnum accepts *code* as the first two letters of an ISRC."""
    return isrc.is_valid(f"{code}A000000000")


_JASRAC: Final = re.compile(r"[0-9][0-9A-Z][0-9]{6}").fullmatch


def _parse_jasrac(text: str) -> FastPathResult | None:
    bare = _compact(text)
    return (f"{bare[:3]}-{bare[3:7]}-{bare[7]}", False) if _JASRAC(bare) else None


_PARSERS: Final[Mapping[str, Callable[[str], FastPathResult | None]]] = {
    "isan": _parse_isan,
    "eidr": _parse_eidr,
    "isbn": _parse_isbn,
    "issn": _parse_issn,
    "ismn": _parse_ismn,
    "iswc": _parse_iswc,
    "isrc": _parse_isrc,
    "grid": _parse_grid,
    "isni": _parse_isni,
    "gtin": _parse_gtin,
    "jasrac": _parse_jasrac,
}
