"""Encode QR codes with segno, and choose their mask pattern several times faster than it does.

Segno scores the eight masks module by module in Python, which took a tenth of a short letter's time. The
choice here must equal segno's, because issued letters are reproduced byte for byte.
"""

import re
from functools import lru_cache

import segno

_LONG_RUN = re.compile(rb"\0\0\0\0\0+|\x01\x01\x01\x01\x01+")
# Dark and light in the ratio 1:1:3:1:1, with four light modules or the margin (2) on one side.
_FINDER_LIKE = re.compile(rb"\x01\0\x01\x01\x01\0\x01(?:(?=[\0\x02]{4})|(?<=[\0\x02]{4}.{7}))")
_MARGIN = b"\x02" * 4


def build_qr_matrix(text: str) -> list[bytes]:
    """Return the rows of the QR code for *text*, with at least error level M. A dark module is 1."""
    code = segno.make(text, error="m", micro=False, mask=0)
    size, modules = len(code.matrix), _pack(code)
    scored = _get_scored_modules(size)
    candidates = (modules ^ change for change in _get_mask_changes(int(code.version)))
    best = min(candidates, key=lambda candidate: _score(candidate & scored, size))
    return _split_rows(best.to_bytes(size * size), size)


def _pack(code: segno.QRCode) -> int:
    """Return the symbol as one integer with a byte per module, so that one operation covers all modules."""
    return int.from_bytes(b"".join(code.matrix))


def _split_rows(modules: bytes, size: int) -> list[bytes]:
    return [modules[start : start + size] for start in range(0, len(modules), size)]


@lru_cache(8)
def _get_mask_changes(version: int) -> tuple[int, ...]:
    """Return the modules that each mask inverts in a symbol with mask 0.

    They include the format information, whose code is linear. They depend on neither data nor error level.
    """
    symbols = [_pack(segno.make("0", version=version, mask=mask)) for mask in range(8)]
    return tuple(symbol ^ symbols[0] for symbol in symbols)


@lru_cache(8)
def _get_scored_modules(size: int) -> int:
    """Return all modules except the format and version information, which are scored as light."""
    reserved = [(8, index) for index in (*range(6), 7, 8, *range(size - 8, size))]
    if size >= 45:  # From version 7.
        reserved += [(row, column) for row in range(6) for column in range(size - 11, size - 8)]
    modules = bytearray(b"\x01" * size * size)
    for row, column in reserved:
        modules[row * size + column] = modules[column * size + row] = 0
    return int.from_bytes(modules)


def _score(symbol: int, size: int) -> int:
    """Return the penalty of a masked symbol (ISO/IEC 18004:2015, 7.8.3.1)."""
    modules = symbol.to_bytes(size * size)
    columns = [modules[start::size] for start in range(size)]
    lines = _MARGIN.join([b"", *_split_rows(modules, size), *columns, b""])
    runs = _LONG_RUN.findall(lines)
    # Each 2×2 block is counted at its lower right module, so not in the first row or column.
    corners = int.from_bytes((b"\0" + b"\x01" * (size - 1)) * (size - 1))
    left, above = symbol >> 8, symbol >> 8 * size
    blocks = corners & ~((symbol ^ left) | (symbol ^ above) | (symbol ^ (above >> 8)))
    imbalance = abs(symbol.bit_count() / size**2 * 100 - 50)
    return (
        sum(map(len, runs))
        - 2 * len(runs)
        + 3 * blocks.bit_count()
        + 40 * len(_FINDER_LIKE.findall(lines))
        + 10 * int(imbalance / 5)
    )
