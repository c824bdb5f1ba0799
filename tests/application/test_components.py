"""Pages are built only from the components that /styleguide shows."""

import re
from dataclasses import replace

import pytest
from flask import Flask

from portal.config.settings import ROOT
from portal.web import assets
from tests.support.html_checks import page

TEMPLATES = ROOT / "templates"
COMPONENT_TEMPLATES = (
    "components.html",
    "styleguide.html",
    "base.html",
    "drafting/macros.html",
    "drafting/pdf_pages.html",
    "sending/_signer_table.html",
    "signoffs/parts.html",
    "signoffs/signing.html",
)
MAIN_PAGE_TEMPLATES = (
    "audit/recovery.html",
    "campaigns/letter_options.html",
    "campaigns/parts.html",
    "correspondence/issued.html",
    "correspondence/press_parts.html",
    "status/company_table.html",
    "status/index.html",
    "status/more.html",
    "status/sign_on.html",
    "status/signing.html",
    "drafting/pdf_pages.html",
    "letters/editions.html",
    "letters/preflight.html",
    "letters/sealing.html",
    "letters/withdrawn.html",
    "members/index*.html",
    "members/name_proposals.html",
    "members/parts.html",
    "members/people.html",
    "people/company.html",
    "notifications/warning.html",
    "sending/review.html",
    "sending/sign_on_parts.html",
    "sending/tracked_requests.html",
    "settings/local_links.html",
    "signoffs/approval_review.html",
    "signoffs/change_parts.html",
    "signoffs/corrected.html",
    "signoffs/countersign*.html",
    "signoffs/issued.html",
    "signoffs/list_annex.html",
    "signoffs/list_choice.html",
    "signoffs/mentions.html",
    "signoffs/parts.html",
    "signoffs/recorded.html",
    "signoffs/rule.html",
    "signoffs/schedule.html",
    "signoffs/sign.html",
)
NOT_IN_STYLEGUIDE = {
    "tabs": "part of the base template of campaign pages",
    "todo_link": "a part of ui.todo_list and ui.letters",
    "tab": "a part of ui.tabs",
    "masthead": "holds the main heading of a public letter, and a page has only one",
    "hint_and_errors": "a part of ui.field",
    "keys": "part of the base template",
    "spans": "a part of ui.prose",
    "_signature": "a part of ui.signature_block",
    "proof_field": "a part of ui.proof",
    "dialog": "part of the base template",
}
LAYOUT_CLASSES = {
    # These arrange components and format table columns.
    *(
        "stack",
        "columns",
        "sides",
        "even",
        "two",
        "beside",
        "choice-row",
        "choice-line",
        "actions",
        "row-links",
        "filter",
        "search",
        "num",
        "long",
        "ref",
        "wrap",
    ),
    *("steps", "grid", "scroll", "unseen", "inline", "text", "plain", "paper", "chart", "cells"),
    *("unless-statement", "only-press"),
    "events",
}
_CLASS = re.compile(r'class="([^"{]*)"')
_MACRO = re.compile(r"\{% macro (\w+)\(")


def find_css_classes(source: str) -> set[str]:
    return {name for group in _CLASS.findall(source) for name in group.split()}


def fetch_styleguide(app: Flask) -> str:
    return str(app.test_client().get("/styleguide").text)


@pytest.mark.variation
def test_the_styleguide_shows_every_component(empty_app: Flask) -> None:
    macros = set(_MACRO.findall((TEMPLATES / "components.html").read_text("utf-8")))
    used = set(re.findall(r"\bui\.(\w+)\(", (TEMPLATES / "styleguide.html").read_text("utf-8")))
    assert macros - used - set(NOT_IN_STYLEGUIDE) == set()
    assert set(NOT_IN_STYLEGUIDE) <= macros, "a listed macro no longer exists"
    page(fetch_styleguide(empty_app), "/styleguide")


def test_styleguide_returns_404_outside_demo_mode(empty_app: Flask) -> None:
    settings = empty_app.extensions["rensho-settings"]
    empty_app.extensions["rensho-settings"] = replace(settings, demo=False)
    try:
        assert empty_app.test_client().get("/styleguide").status_code == 404
    finally:
        empty_app.extensions["rensho-settings"] = settings


def test_templates_use_only_component_and_layout_css_classes(empty_app: Flask) -> None:
    known = LAYOUT_CLASSES | find_css_classes(fetch_styleguide(empty_app))
    for name in COMPONENT_TEMPLATES:
        known |= find_css_classes((TEMPLATES / name).read_text("utf-8"))
    unknown_by_template = {}
    for path in sorted(TEMPLATES.rglob("*.html")):
        unknown = find_css_classes(path.read_text("utf-8")) - known
        name = path.relative_to(TEMPLATES).as_posix()
        if unknown and name not in COMPONENT_TEMPLATES:
            unknown_by_template[name] = sorted(unknown)
    assert unknown_by_template == {}


def test_templates_of_the_main_pages_have_no_line_over_200_characters() -> None:
    for pattern in MAIN_PAGE_TEMPLATES:
        lines = [line for path in TEMPLATES.glob(pattern) for line in path.read_text("utf-8").splitlines()]
        assert lines, f"no template matches {pattern}"
        assert [line for line in lines if len(line) > 200] == [], pattern


def filter_chart_classes(names: set[str]) -> set[str]:
    """Return the *names* that charts generate: ``c-`` plus a shape's style, or ``chart-`` plus a variant."""
    source = "".join(path.read_text("utf-8") for path in (ROOT / "portal").rglob("*.py"))
    generated = set()
    for name in names:
        style = name.partition("-")[2]
        prefix = style.rpartition("-")[0] or "nothing"
        if f'"{style}"' in source or re.search(rf'"{re.escape(prefix)}-{{', source):
            generated |= {name} if name.startswith(("c-", "chart-")) else set()
    return generated


@pytest.mark.integration
def test_every_css_class_in_templates_is_styled_and_every_style_is_used() -> None:
    css = assets.bundle_css(ROOT / "static")
    styled = set(re.findall(r"\.([a-z][\w-]*)", re.sub(r"\{[^{}]*\}", "{}", css)))
    source = "".join(path.read_text("utf-8") for path in TEMPLATES.rglob("*.html"))
    source += (TEMPLATES / "mail" / "layout.jinja").read_text("utf-8")
    source += "".join(path.read_text("utf-8") for path in (ROOT / "static" / "js").glob("*.js"))
    source += "".join(path.read_text("utf-8") for path in (ROOT / "portal").rglob("*.py"))
    unused = styled - set(re.findall(r"[\w-]+", source))
    # Templates build the names of tones and states, such as st-good, note-wait and task-now.
    dynamic = {name for name in unused if re.search(rf"{re.escape(name.rpartition('-')[0])}-\{{\{{", source)}
    assert unused - dynamic - filter_chart_classes(unused) == set()
    assert find_css_classes("".join(p.read_text("utf-8") for p in TEMPLATES.rglob("*.html"))) - styled <= {
        "digest"
    }
