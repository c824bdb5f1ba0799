"""The functions, templates and folders that docs/architecture.md leads a newcomer through must exist."""

import re
from pkgutil import resolve_name

from portal.config.settings import ROOT


def read_section(heading: str) -> str:
    page = (ROOT / "docs/architecture.md").read_text("utf-8")
    return page.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]


def test_main_path_names_each_function_where_it_is_defined() -> None:
    names = re.findall(r"`(\w+(?:\.\w+)+)`", read_section("One letter through the code"))
    assert names
    for name in names:
        found = resolve_name(f"portal.{name}")
        if callable(found):
            assert f"{found.__module__}.{found.__name__}" == f"portal.{name}"


def test_main_path_names_existing_templates() -> None:
    paths = re.findall(r"`(templates/[^`]+)`", read_section("One letter through the code"))
    assert paths
    assert [path for path in paths if not (ROOT / path).exists()] == []


def test_every_signoffs_folder_is_described() -> None:
    described = re.findall(r"^\| `(\w+)/`", read_section("Inside signoffs"), re.MULTILINE)
    assert set(described) == {path.parent.name for path in ROOT.glob("portal/signoffs/*/__init__.py")}


def test_searching_for_a_templates_name_finds_what_renders_it() -> None:
    files = [*ROOT.glob("portal/**/*.py"), *ROOT.glob("templates/**/*.html")]
    named = {name for file in files for name in re.findall(r"[\w/]+\.html", file.read_text("utf-8"))}
    folder = ROOT / "templates"
    assert {path.relative_to(folder).as_posix() for path in folder.rglob("*.html")} - named == set()
