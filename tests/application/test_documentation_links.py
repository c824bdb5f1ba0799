"""Relative links in Markdown files, and manual pages cited in the source, must exist."""

import re
from functools import cache
from pathlib import Path

import pytest

from portal.config.settings import ROOT

FENCED_CODE = re.compile(r"^```.*?^```$", re.MULTILINE | re.DOTALL)
INLINE_CODE = re.compile(r"`[^`\n]*`")
LINK = re.compile(r"\]\(([^)\s]+)\)|\b(?:src|srcset|href)=\"([^\"]+)\"")
CITATION = re.compile(r"(?<![\w/.])docs/[\w/-]+\.\w+(?:#[\w-]+)?", re.ASCII)
COMMAND = re.compile(r"```\w+|`(?:rensho|git|docker|make|systemctl) [^`]*`")
SOURCE_SUFFIXES = {".py", ".md", ".toml", ".html", ".txt"}


def read_prose(page: Path) -> str:
    return FENCED_CODE.sub("", page.read_text("utf-8"))


@cache
def list_anchors(page: Path) -> set[str]:
    headings = re.findall(r"^#+ +(.+?) *$", read_prose(page), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def target_exists(page: Path, link: str) -> bool:
    name, _, anchor = link.partition("#")
    target = page.parent / name if name else page
    return target.exists() and (not anchor or anchor in list_anchors(target))


def test_relative_links_in_markdown_files_resolve() -> None:
    pages = [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("tests/*/README.md")]
    links = [
        (page, markdown or html)
        for page in pages
        for markdown, html in LINK.findall(INLINE_CODE.sub("", read_prose(page)))
        if ":" not in markdown + html
    ]
    assert links
    assert [f"{page.name}: {link}" for page, link in links if not target_exists(page, link)] == []


def read_linked_text(page: Path, link: str) -> str:
    """Return the section that a link names, with its subsections, or else the whole page."""
    name, _, anchor = link.partition("#")
    text = (page.parent / name).read_text("utf-8")
    if not anchor:
        return text
    title = r"[^\w\n]*".join(anchor.replace("-", ""))
    _, level, rest = re.split(rf"(?im)^(#+) {title}$", text, maxsplit=1)
    return re.split(rf"(?m)^#{{1,{len(level)}}} ", rest)[0]


def test_going_live_needs_a_terminal_only_for_a_locked_out_administrator() -> None:
    page = ROOT / "docs/going-live.md"
    text = page.read_text("utf-8")
    assert COMMAND.findall(text) == ["`rensho person forget-factors EMAIL`"]
    links = re.findall(r"\]\(([\w./-]+\.md[^)]*)\)", text)
    assert links
    assert [link for link in links if COMMAND.search(read_linked_text(page, link))] == []


@pytest.mark.variation
def test_documentation_pages_cited_in_source_exist() -> None:
    sources = [path for path in ROOT.glob("portal/**/*") if path.suffix in SOURCE_SUFFIXES]
    sources += [path for path in ROOT.glob("deploy/**/*") if path.is_file()]
    citations = [
        (path.relative_to(ROOT), cited)
        for path in sources
        for cited in CITATION.findall(path.read_text("utf-8", errors="replace"))
    ]
    assert citations
    readme = ROOT / "README.md"
    assert [f"{path}: {cited}" for path, cited in citations if not target_exists(readme, cited)] == []
