"""The map: the committed shapes are the ones named, small, and carry the figures they are given."""

import hashlib
import re
import tomllib

import pytest
from babel.core import Locale

from portal.lib.charts.maps import WORLD, is_drawn, territories
from portal.lib.charts.shapes import ChartLabels, box_of, overlap
from portal.lib.charts.svg import svg
from portal.works.fields.territories import codes
from tests.lib.pdf.images import of, parsed, sound, texts

SAID = ChartLabels("territories", "Territories & <works>", "Japan 9")


def test_the_shapes_are_those_of_the_list():
    (entry,) = tomllib.loads(WORLD.with_name("WORLD.toml").read_text())["file"]
    assert hashlib.sha256(WORLD.read_bytes()).hexdigest() == entry["sha256"]
    assert (WORLD.parent / entry["licence_text"]).is_file()
    assert WORLD.stat().st_size <= 40_000


def test_every_place_is_a_country_and_within_the_sheet():
    import json

    world = json.loads(WORLD.read_text())
    assert set(world["points"]) | set(world["countries"]) <= codes()
    assert {"JP", "US", "FR", "SG", "HK", "TW", "KR"} <= set(world["points"])
    assert len(world["countries"]) > 160
    assert all(0 <= x <= world["width"] and 0 <= y <= world["height"] for x, y, _ in world["points"].values())
    for data in [world["land"], *world["countries"].values()]:
        assert re.fullmatch(r"(m-?\d+[ -]\d+l[-\d ]+z)+", data.replace("z", "z")), data[:60]


def test_only_what_has_a_figure_is_drawn():
    picture = sound(
        territories({"JP": 9, "US": 4, "SG": 1, "FR": 0}, {"JP": 2}, said=SAID),
        may_meet={"figure-wide", "figure-narrow"},
    )
    shaded = [shape for shape in picture.shapes if shape.look in {"land-1", "land-2", "land-3"}]
    assert [shape.look for shape in shaded] == ["land-1", "land-2", "land-3"]
    assert "a6 6" in shaded[0].data  # Singapore, too small for a shape
    assert "a6 6" not in shaded[2].data
    assert len(of(picture, "based")) == 1
    assert texts(picture, "figure-wide") == ["9", "4", "1"]
    assert texts(picture, "figure-narrow") == ["9", "4", "1"]


def test_figures_do_not_cover_one_another():
    picture = territories(dict.fromkeys(codes(), 123), {}, said=SAID)
    for look in ("figure-wide", "figure-narrow"):
        labels = of(picture, look)
        assert len(labels) >= 18
        boxes = [box_of(label) for label in labels]
        assert not any(overlap(a, b) for n, a in enumerate(boxes) for b in boxes[n + 1 :])


def test_the_whole_world_in_figures_stays_small():
    picture = territories(dict.fromkeys(codes(), 12_345), dict.fromkeys(codes(), 9), said=SAID)
    few = territories(dict.fromkeys(["JP", "US", "FR", "GB", "KR", "CN"], 5), {"JP": 5}, said=SAID)
    assert len(svg(few)) <= 15_000
    assert len(svg(picture)) <= 30_000


def test_nothing_at_all():
    picture = sound(territories({}, {}, said=SAID))
    assert len(picture.shapes) == 1
    parsed(picture)


@pytest.mark.parametrize("language", ["en", "ja"])
def test_what_is_not_drawn_has_a_name_for_the_table(language):
    missing = [code for code in codes() if not is_drawn(code)]
    assert len(missing) < 25
    assert all(Locale(language).territories[code] for code in missing)
