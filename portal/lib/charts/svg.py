"""Render a chart as SVG, styled by classes because the Content Security Policy bans inline styles."""

from __future__ import annotations

from collections.abc import Sequence
from html import escape

from portal.lib.charts.shapes import SIZE, Box, Dot, Label, Line, Outline, Picture, Point, Shape


def svg(picture: Picture, variant: str = "") -> str:
    """Return the chart as an ``<svg>`` element. *variant* ("wide", "narrow") varies its ids and class."""
    labels = picture.said
    name = f"{labels.name}-{variant}" if variant else labels.name
    kind = f"chart-{variant}" if variant else "chart-all"
    return (
        f'<svg class="chart-picture {kind}" viewBox="0 0 {_n(picture.width)} {_n(picture.height)}"'
        f' width="{_n(picture.width)}" height="{_n(picture.height)}" font-size="{_n(SIZE)}" role="img"'
        f' xmlns="http://www.w3.org/2000/svg" aria-labelledby="{name}-title"'
        f' aria-describedby="{name}-description"><title id="{name}-title">{escape(labels.title)}</title>'
        f'<desc id="{name}-description">{escape(labels.description)}</desc>'
        f"{''.join(map(_shape, picture.shapes))}</svg>"
    )


def _shape(shape: Shape) -> str:
    if isinstance(shape, Label):
        anchor = "" if shape.anchor == "start" else f' text-anchor="{shape.anchor}"'
        size = "" if shape.size == SIZE else f' font-size="{_n(shape.size)}"'
        return (
            f'<text class="c-{shape.look}" x="{_n(shape.x)}" y="{_n(shape.y)}"{anchor}{size}>'
            f"{escape(shape.text)}</text>"
        )
    if isinstance(shape, Box):
        return (
            f'<rect class="c-{shape.look}" x="{_n(shape.x)}" y="{_n(shape.y)}" width="{_n(shape.width)}"'
            f' height="{_n(shape.height)}"/>'
        )
    if isinstance(shape, Dot):
        return (
            f'<circle class="c-{shape.look}" cx="{_n(shape.x)}" cy="{_n(shape.y)}" r="{_n(shape.radius)}"/>'
        )
    if isinstance(shape, Outline):
        return f'<path class="c-{shape.look}" d="{escape(shape.data)}"/>'
    return f'<path class="c-{shape.look}" d="{_path(shape)}"/>'


def _path(line: Line) -> str:
    return "".join(_run(part) + ("Z" if line.closed else "") for part in line.parts)


def _run(points: Sequence[Point]) -> str:
    """Encode points as path data, using H and V for straight steps because they are shorter than L."""
    x, y = (_n(value) for value in points[0])
    out = [f"M{x} {y}"]
    for point in points[1:]:
        next_x, next_y = (_n(value) for value in point)
        if next_y == y:
            out.append(f"H{next_x}")
        elif next_x == x:
            out.append(f"V{next_y}")
        else:
            out.append(f"L{next_x} {next_y}")
        x, y = next_x, next_y
    return "".join(out)


def _n(value: float) -> str:
    """Format a number with at most one decimal place."""
    return f"{value:.1f}".removesuffix(".0")
