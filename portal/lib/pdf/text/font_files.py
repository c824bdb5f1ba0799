"""One face: a font file read once, with what setting a line needs of it.

The files lie in `faces/`, listed with their digests and licences in `faces/FACES.toml`. They are the
source packages' own, only gzip-compressed, so that anybody can compare them with the originals.
"""

from __future__ import annotations

import gzip
import hashlib
import struct
import tomllib
from collections import Counter
from dataclasses import dataclass
from functools import cache, cached_property
from pathlib import Path
from typing import Any

import uharfbuzz as hb

FACES = Path(__file__).parent / "faces"


@dataclass(frozen=True, slots=True)
class Glyph:
    """One glyph on a line, in thousandths of the type size.

    `text` is what a reader copies out of it: "" for the second and later glyphs of a cluster.
    """

    gid: int
    text: str
    advance: int
    dx: int = 0
    dy: int = 0


@dataclass(frozen=True, slots=True)
class Metrics:
    """What a PDF font descriptor says, in thousandths of an em; `italic` in degrees."""

    ascent: int
    descent: int
    cap_height: int
    bbox: tuple[int, int, int, int]
    italic: float
    fixed: bool


class Face:
    """A font file with TrueType outlines. Immutable after loading; shared between documents."""

    def __init__(self, name: str, data: bytes) -> None:
        self.name = name
        self.outlines = hb.Face(hb.Blob(data))
        if "glyf" not in self.outlines.table_tags:
            raise ValueError(f"{name} has no TrueType outlines, which a PDF font of this kind needs")
        self._shaper = hb.Font(self.outlines)
        self._scale: float = 1000 / self.outlines.upem
        self.gids: dict[int, int] = {
            code: self._shaper.get_nominal_glyph(code) for code in self.outlines.unicodes
        }
        self.advances = [
            round(self._shaper.get_glyph_h_advance(gid) * self._scale)
            for gid in range(self.outlines.glyph_count)
        ]
        self.postscript = str(self.outlines.get_name(hb.OTNameIdPredefined.POSTSCRIPT_NAME)).replace(" ", "")
        self.metrics = self._metrics()

    @cached_property
    def sequences(self) -> dict[tuple[int, int], int]:
        """(character, selector) → glyph: the forms that a variation selector asks for. Few letters do."""
        return {
            (code, selector): self._shaper.get_variation_glyph(code, selector)
            for selector in self.outlines.variation_selectors
            for code in self.outlines.variation_unicodes(selector)
        }

    def _metrics(self) -> Metrics:
        """From their places in the tables (OpenType): fontTools is slow to load."""
        head, hhea, os2, post = (
            self.outlines.reference_table(tag).data for tag in ("head", "hhea", "OS/2", "post")
        )

        def thousandths(table: bytes, at: int) -> int:
            return round(int.from_bytes(table[at : at + 2], signed=True) * self._scale)

        left, low, right, high = (thousandths(head, at) for at in (36, 38, 40, 42))
        angle, fixed = struct.unpack_from(">4xi4xI", post)
        return Metrics(
            ascent=thousandths(hhea, 4),
            descent=thousandths(hhea, 6),
            cap_height=thousandths(os2, 88) or thousandths(hhea, 4),  # an old table ends before it
            bbox=(left, low, right, high),
            italic=angle / 65536,
            fixed=bool(fixed),
        )

    def blank(self, gid: int) -> int:
        """How much of the glyph's advance is empty, left and right together, in thousandths of the size."""
        drawn = self._shaper.get_glyph_extents(gid)
        return self.advances[gid] - round(abs(drawn.width) * self._scale) if drawn else 0

    def shape(self, text: str, *, rightward: bool = True) -> list[Glyph]:
        """Glyphs of `text` in visual order, kerned and with marks placed (OpenType, by HarfBuzz).

        Ligatures stay off: a letter is read back character by character.
        """
        buffer = hb.Buffer()
        buffer.add_str(text)
        buffer.guess_segment_properties()
        buffer.direction = "ltr" if rightward else "rtl"
        hb.shape(self._shaper, buffer, {"liga": False, "clig": False, "dlig": False})
        starts = sorted({info.cluster for info in buffer.glyph_infos})
        ends = dict(zip(starts, [*starts[1:], len(text)], strict=True))
        shares = Counter(info.cluster for info in buffer.glyph_infos)
        glyphs, told = [], set()
        for info, place in zip(buffer.glyph_infos, buffer.glyph_positions, strict=True):
            # The advancing glyph of a cluster carries its text; marks over it carry none.
            tells = info.cluster not in told and (shares[info.cluster] == 1 or place.x_advance != 0)
            if tells:
                told.add(info.cluster)
            glyphs.append(
                Glyph(
                    info.codepoint,
                    text[info.cluster : ends[info.cluster]] if tells else "",
                    round(place.x_advance * self._scale),
                    round(place.x_offset * self._scale),
                    round(place.y_offset * self._scale),
                )
            )
        return glyphs

    def outline(self, gid: int, pen: Any) -> None:
        """Draws the glyph into a fontTools pen, in font units (`units` to the em)."""
        self._shaper.draw_glyph_with_pen(gid, pen)

    @property
    def units(self) -> int:
        return int(self.outlines.upem)


@cache
def catalogue() -> dict[str, dict[str, str]]:
    """The faces of `faces/FACES.toml` by name."""
    listed = tomllib.loads((FACES / "FACES.toml").read_text(encoding="utf-8"))["face"]
    return {entry["name"]: entry for entry in listed}


@cache
def face(name: str) -> Face:
    """The face of this name, read on first use and kept. Raises ValueError if the file was changed."""
    entry = catalogue()[name]
    data = gzip.decompress((FACES / entry["file"]).read_bytes())
    # Checked here and not only in a test: the letter's bytes depend on the face's.
    if hashlib.sha256(data).hexdigest() != entry["font_sha256"]:
        raise ValueError(f"the font file {entry['file']} is not the one listed in FACES.toml")
    return Face(name, data)
