"""Every page is made of the components that /styleguide shows, and of nothing else."""

import re

from flask import Flask

from portal.config import ROOT
from portal.web import assets
from tests.application.html_checks import page

TEMPLATES = ROOT / "templates"
SHOWN = (
    "components.html",
    "styleguide.html",
    "base.html",
    "drafting/macros.html",
    "signoffs/parts.html",
    "signoffs/signing.html",
)
NOT_ON_ONE_PAGE = {
    "within": "stands in the frame of a campaign's pages",
    "hint_and_errors": "a part of ui.field",
    "keys": "stands in the frame",
    "spans": "a part of ui.prose",
    "proof_field": "a part of ui.proof",
    "dialog": "stands in the frame",
}
LAYOUT = {
    # how components lie beside each other, and how a column of a table is set
    *(
        "stack",
        "columns",
        "sides",
        "even",
        "two",
        "beside",
        "actions",
        "filter",
        "search",
        "num",
        "long",
        "ref",
        "wrap",
    ),
    *("steps", "grid", "scroll", "unseen", "inline", "text", "plain", "paper", "chart", "cells"),
}
_CLASS = re.compile(r'class="([^"{]*)"')
_MACRO = re.compile(r"\{% macro (\w+)\(")


def classes(source: str) -> set[str]:
    return {name for group in _CLASS.findall(source) for name in group.split()}


def styleguide(app: Flask) -> str:
    return str(app.test_client().get("/styleguide").text)


def test_the_styleguide_shows_every_component(app: Flask) -> None:
    macros = set(_MACRO.findall((TEMPLATES / "components.html").read_text("utf-8")))
    used = set(re.findall(r"\bui\.(\w+)\(", (TEMPLATES / "styleguide.html").read_text("utf-8")))
    assert macros - used - set(NOT_ON_ONE_PAGE) == set()
    assert set(NOT_ON_ONE_PAGE) <= macros, "a name that is no macro any more"
    page(styleguide(app), "/styleguide")


def test_it_is_shown_in_the_demonstration_only(app: Flask) -> None:
    settings = app.extensions["rensho-settings"]
    from dataclasses import replace

    app.extensions["rensho-settings"] = replace(settings, demo=False)
    try:
        assert app.test_client().get("/styleguide").status_code == 404
    finally:
        app.extensions["rensho-settings"] = settings


def test_pages_have_no_classes_of_their_own(app: Flask) -> None:
    """A class stands in components.html, or is shown on the living page, or is one of the layout's."""
    known = LAYOUT | classes(styleguide(app))
    for name in SHOWN:
        known |= classes((TEMPLATES / name).read_text("utf-8"))
    own = {}
    for path in sorted(TEMPLATES.rglob("*.html")):
        strange = classes(path.read_text("utf-8")) - known
        name = path.relative_to(TEMPLATES).as_posix()
        if strange and name not in SHOWN:
            own[name] = sorted(strange)
    assert own == {}


def drawn(names: set[str]) -> set[str]:
    """Those of *names* that a picture has: ``c-`` and the look of a shape, ``chart-`` and a variant."""
    source = "".join(path.read_text("utf-8") for path in (ROOT / "portal").rglob("*.py"))
    found = set()
    for name in names:
        look = name.partition("-")[2]
        together = look.rpartition("-")[0] or "nothing"
        if f'"{look}"' in source or re.search(rf'"{re.escape(together)}-{{', source):
            found |= {name} if name.startswith(("c-", "chart-")) else set()
    return found


def test_every_class_is_styled_and_every_styled_class_is_used() -> None:
    sheet = assets.bundle_css(ROOT / "static")
    styled = set(re.findall(r"\.([a-z][\w-]*)", re.sub(r"\{[^{}]*\}", "{}", sheet)))
    written = "".join(path.read_text("utf-8") for path in TEMPLATES.rglob("*.html"))
    written += (TEMPLATES / "mail" / "layout.jinja").read_text("utf-8")
    written += "".join(path.read_text("utf-8") for path in (ROOT / "static" / "js").glob("*.js"))
    written += "".join(path.read_text("utf-8") for path in (ROOT / "portal").rglob("*.py"))
    dead = styled - set(re.findall(r"[\w-]+", written))
    # tones and states, whose names are put together: st-good, note-wait, task-now
    put_together = {
        name for name in dead if re.search(rf"{re.escape(name.rpartition('-')[0])}-\{{\{{", written)
    }
    assert dead - put_together - drawn(dead) == set()
    assert classes("".join(p.read_text("utf-8") for p in TEMPLATES.rglob("*.html"))) - styled <= {"digest"}
