"""Generate portal/lib/charts/world/world.json from the world-atlas package (Natural Earth, public domain).

Run ``python -m tools.world_map FOLDER OUT`` on the unpacked package. The output is deterministic.
"""

import json
import math
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from babel.core import get_global

Point = tuple[float, float]
Json = dict[str, Any]

WIDTH = 1280
CENTRAL_MERIDIAN = 11.6
"""The map is cut at 168.4° W, between Alaska and the islands, where there is no land."""
TOLERANCE = 2.0
MIN_ISLAND_AREA = 14.0
"""Area of the smallest island that is drawn, in square units; a country's largest part always is."""
MAX_DOT_AREA = 60.0
"""Territories smaller than this get a dot as well."""
NOT_DRAWN = {"AQ"}


def project(longitude: float, latitude: float) -> Point:
    """Apply the Equal Earth projection (Šavrič, Patterson and Jenny 2018), unscaled, with y downwards."""
    a1, a2, a3, a4 = 1.340264, -0.081106, 0.000893, 0.003796
    east = math.radians((longitude - CENTRAL_MERIDIAN + 180) % 360 - 180)
    t = math.asin(math.sqrt(3) / 2 * math.sin(math.radians(latitude)))
    x = 2 * math.sqrt(3) * east * math.cos(t)
    x /= 3 * (9 * a4 * t**8 + 7 * a3 * t**6 + 3 * a2 * t**2 + a1)
    return x, -(a4 * t**9 + a3 * t**7 + a2 * t**3 + a1 * t)


SCALE = WIDTH / 2 / project(CENTRAL_MERIDIAN + 179.999, 0)[0]
TOP = -project(0, 83.7)[1] * SCALE
HEIGHT = round(TOP + project(0, -56.5)[1] * SCALE)


def to_map_point(longitude: float, latitude: float) -> Point:
    x, y = project(longitude, latitude)
    return x * SCALE + WIDTH / 2, y * SCALE + TOP


def arcs_of(topology: Json) -> Iterator[list[Point]]:
    """Yield the topology's arcs, decoded and projected to map coordinates."""
    (scale_x, scale_y), (move_x, move_y) = topology["transform"]["scale"], topology["transform"]["translate"]
    for arc in topology["arcs"]:
        x = y = 0
        points = []
        for step_x, step_y in arc:
            x, y = x + step_x, y + step_y
            points.append(to_map_point(x * scale_x + move_x, y * scale_y + move_y))
        yield points


def simplify_arc(points: list[Point], tolerance: float) -> list[Point]:
    """Simplify an arc with Douglas-Peucker. A closed arc is first split at its farthest point."""
    if len(points) < 3:
        return points
    if points[0] == points[-1]:
        far = max(range(len(points)), key=lambda n: math.dist(points[0], points[n]))
        return simplify_arc(points[: far + 1], tolerance)[:-1] + simplify_arc(points[far:], tolerance)
    first, last = points[0], points[-1]
    length = math.dist(first, last) or 1e-9

    def distance_to_chord(point: Point) -> float:
        return (
            abs((last[0] - first[0]) * (first[1] - point[1]) - (first[0] - point[0]) * (last[1] - first[1]))
            / length
        )

    split = max(range(1, len(points) - 1), key=lambda n: distance_to_chord(points[n]))
    if distance_to_chord(points[split]) <= tolerance:
        return [first, last]
    return simplify_arc(points[: split + 1], tolerance)[:-1] + simplify_arc(points[split:], tolerance)


def area(ring: list[Point]) -> float:
    return abs(sum(a[0] * b[1] - b[0] * a[1] for a, b in zip(ring, ring[1:] + ring[:1], strict=True))) / 2


def find_centroid(ring: list[Point]) -> Point:
    """Return the centroid of a ring."""
    double_area = x = y = 0.0
    for a, b in zip(ring, ring[1:] + ring[:1], strict=True):
        cross = a[0] * b[1] - b[0] * a[1]
        double_area, x, y = double_area + cross, x + (a[0] + b[0]) * cross, y + (a[1] + b[1]) * cross
    if not double_area:
        return ring[0]
    return x / 3 / double_area, y / 3 / double_area


def rings_of(geometry: Json, arcs: list[list[Point]]) -> Iterator[list[Point]]:
    """Yield the rings of a geometry. The first of each polygon is its outer ring."""
    polygons = {"Polygon": [geometry["arcs"]], "MultiPolygon": geometry["arcs"]}[geometry["type"]]
    for polygon in polygons:
        for indices in polygon:
            ring: list[Point] = []
            for index in indices:
                arc = arcs[index] if index >= 0 else arcs[~index][::-1]
                ring += arc[1:] if ring else arc
            yield ring[:-1] if ring[0] == ring[-1] else ring


def build_path_data(rings: Iterable[list[Point]], *, keep_largest: bool) -> str:
    """Return compact SVG path data in relative integer coordinates."""
    rings = sorted(rings, key=area, reverse=True)
    drawn_rings = [
        ring for n, ring in enumerate(rings) if area(ring) >= MIN_ISLAND_AREA or (keep_largest and n == 0)
    ]
    data = ""
    x = y = 0
    for ring in drawn_rings:
        points: list[tuple[int, int]] = []
        for point in ring:
            rounded = (round(point[0]), round(point[1]))
            if not points or points[-1] != rounded:
                points.append(rounded)
        if len(points) < 3:
            continue
        steps = []
        for next_x, next_y in points:
            step = f"{next_x - x} {next_y - y}".replace(" -", "-")
            steps.append(step)
            x, y = next_x, next_y
        data += (
            "m" + steps[0] + "l" + "".join(s if s[0] == "-" else f" {s}" for s in steps[1:]).lstrip() + "z"
        )
        x, y = points[0]  # "z" returns to the first point.
    return data


def codes_of(topology: Json) -> Iterator[tuple[str, Json]]:
    """Yield the two-letter code and the geometry of each country that is drawn."""
    numeric = {key: value[0] for key, value in get_global("territory_aliases").items() if key.isdigit()}
    for geometry in topology["objects"]["countries"]["geometries"]:
        code = numeric.get(str(geometry.get("id", "")).zfill(3), "")
        if len(code) == 2 and code not in NOT_DRAWN and geometry.get("type"):
            yield code, geometry


def main(folder: str, out: str) -> None:
    coarse = json.loads((Path(folder) / "countries-110m.json").read_text())
    fine = json.loads((Path(folder) / "countries-50m.json").read_text())
    coarse_arcs = list(arcs_of(coarse))
    arcs = [simplify_arc(arc, TOLERANCE) for arc in coarse_arcs]
    countries, points = {}, {}
    for code, geometry in codes_of(coarse):
        data = build_path_data(rings_of(geometry, arcs), keep_largest=True)
        if data:
            countries[code] = data
    fine_arcs = list(arcs_of(fine))
    largest_of: dict[str, list[Point]] = {}
    for code, geometry in codes_of(fine):  # A territory may share its country's code.
        candidate = max(rings_of(geometry, fine_arcs), key=area)
        largest_of[code] = max(largest_of.get(code, candidate), candidate, key=area)
    for code, largest in largest_of.items():
        x, y = find_centroid(largest)
        needs_dot = code not in countries or area(largest) < MAX_DOT_AREA
        points[code] = [round(x), round(y), int(needs_dot)]
    (land,) = coarse["objects"]["land"]["geometries"]
    south = to_map_point(0, -60)[1]
    rings = [ring for ring in rings_of(land, arcs) if min(y for _, y in ring) < south]
    result: Json = {
        "width": WIDTH,
        "height": HEIGHT,
        "land": build_path_data(rings, keep_largest=False),
        "countries": dict(sorted(countries.items())),
        "points": dict(sorted(points.items())),
    }
    text = json.dumps(result, separators=(",", ":"))
    Path(out).write_text(text + "\n")
    country_bytes = sum(map(len, countries.values()))
    print(
        f"{len(text)} bytes, land {len(result['land'])}, "
        f"{len(countries)} countries {country_bytes}, {len(points)} points"
    )


if __name__ == "__main__":
    main(*sys.argv[1:])
