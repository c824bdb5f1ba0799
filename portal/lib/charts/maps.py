"""A map of the world with counts: where works claim rights, where members are based. Pure geometry.

The shapes are Natural Earth's (public domain) in `world/world.json`, cut down and projected to Equal
Earth by `tests/devtools/world_map.py`. A picture has the land once and only those countries that have a figure.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Any, Final

from portal.lib.charts.shapes import (
    Area,
    ChartLabels,
    Dot,
    Label,
    Outline,
    Picture,
    Shape,
    box_of,
    first_free,
)

WORLD: Final = Path(__file__).with_name("world") / "world.json"
SIZES: Final[Mapping[str, tuple[float, int]]] = {"wide": (23.0, 36), "narrow": (52.0, 18)}
"""Height of the figures in the map's units, half a pixel at a desk and a quarter on a phone; how many."""
MOST_RINGS: Final = 40
"""More would be a pattern and no information; the table has them all."""


@cache
def _world() -> Mapping[str, Any]:
    found: Mapping[str, Any] = json.loads(WORLD.read_text(encoding="ascii"))
    return found


def is_drawn(code: str) -> bool:
    """Whether the map has a place for this territory (ISO 3166-1 alpha-2)."""
    return code in _world()["points"]


def territories(works: Mapping[str, int], members: Mapping[str, int], *, said: ChartLabels) -> Picture:
    """Land with the territories of *works* shaded and numbered, and a ring where there are *members*.

    Both by ISO 3166-1 alpha-2 code. Shades say little (one of three, by the square root of the number),
    the figures say all that has room; those of phones are their own, larger labels.
    """
    world = _world()
    most = max(works.values(), default=1) or 1
    shapes: list[Shape] = [Outline("land", world["land"])]
    for shade in (1, 2, 3):
        found = [code for code in sorted(works) if works[code] and _shade(works[code], most) == shade]
        data = "".join(map(_shape_of, found))
        shapes += [Outline(f"land-{shade}", data)] if data else []
    based = sorted((code for code in members if members[code] and is_drawn(code)), key=lambda c: -members[c])
    shapes += [Dot("based", *_at(code), 10) for code in sorted(based[:MOST_RINGS])]
    rings = [(x - 12, y - 12, x + 12, y + 12) for x, y in map(_at, based[:MOST_RINGS])]
    for variant, (size, number) in SIZES.items():
        shapes += _figures(works, variant, size, rings)[:number]
    return Picture(said, world["width"], world["height"], tuple(shapes))


def _shape_of(code: str) -> str:
    """A territory's path data, from the origin; one too small to be seen has a dot as well."""
    world = _world()
    data = f"M0 0{world['countries'][code]}" if code in world["countries"] else ""
    if code in world["points"] and world["points"][code][2]:
        x, y, _ = world["points"][code]
        data += f"M{x - 6} {y}a6 6 0 1 0 12 0a6 6 0 1 0-12 0"
    return data


def _shade(n: int, most: int) -> int:
    """1, 2 or 3: the upper bound of the first is a ninth of the most, of the second four ninths."""
    return 1 if n * 9 <= most else 2 if n * 9 <= most * 4 else 3


def _at(code: str) -> tuple[float, float]:
    x, y, _ = _world()["points"][code]
    return float(x), float(y)


def _figures(works: Mapping[str, int], variant: str, size: float, rings: list[Area]) -> list[Shape]:
    """The numbers of works, the greatest first; one that would cover another is left to the table."""
    world = _world()
    sheet: Area = (0.0, 0.0, world["width"], world["height"])
    found: list[Shape] = []
    taken = list(rings)
    for code in sorted(works, key=lambda one: (-works[one], one)):
        if not works[code] or code not in world["points"]:
            continue
        (x, y), text = _at(code), str(works[code])
        # Above or below before beside: a 1 beside a ring reads as 10.
        places = [
            (x, y + size * 0.36, "middle"),
            (x, y - 13 - size * 0.3, "middle"),
            (x, y + 13 + size * 0.9, "middle"),
            (x + 20, y + size * 0.36, "start"),
            (x - 20, y + size * 0.36, "end"),
        ]
        label = first_free(
            [Label(f"figure-{variant}", *place[:2], text, place[2], size) for place in places], taken, sheet
        )
        if label is not None:
            found.append(label)
            left, top, right, bottom = box_of(label)
            # 9 and 5 are not 95; and a line of a browser is higher than its figures
            taken.append((left - size * 0.6, top - size * 0.5, right + size * 0.6, bottom + size * 0.5))
    return found
