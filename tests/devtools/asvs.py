"""``make asvs``: what of OWASP ASVS 5.0, levels 1 and 2, is shown by tests, documented, not applicable or untested.

What no test shows is said in `docs/asvs.toml`, by the requirements' numbers and in words of our own; the
requirements' texts are in the standard (CC BY-SA 4.0), of which ``ASVS=`` names a copy. A test says what it shows with
``@pytest.mark.asvs("6.2.1")``. Where a JUnit file of a run is given, a test counts only if it passed in that run.
"""

from __future__ import annotations

import ast
import csv
import re
import sys
import textwrap
import tomllib
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import Final
from xml.etree import ElementTree as ET

from portal.config import ROOT

STATEMENTS: Final = ROOT / "docs" / "asvs.toml"
NUMBER: Final = 253
"""How many requirements levels 1 and 2 have."""
MUST_BE_TESTED: Final = ("6.", "7.", "8.", "10.5.")
ORDER: Final = ("pass", "documented", "not applicable", "untested")


@dataclass(frozen=True)
class Found:
    """What is known of one requirement: its status, and the tests, the place or the reason."""

    number: str
    status: str
    why: tuple[str, ...] = ()


@dataclass(frozen=True)
class Statements:
    """`docs/asvs.toml`: chapters with their numbers, and what is said of those that no test shows."""

    chapters: Mapping[str, str]
    numbers: tuple[str, ...]
    documented: Mapping[str, str]
    not_applicable: Mapping[str, str]
    untested: Mapping[str, str]
    notes: Mapping[str, str] = field(default_factory=dict)


def statements(path: Path = STATEMENTS) -> Statements:
    """The reviewed file. Raises `ValueError` where it contradicts itself, or names a place that is not there."""
    read = tomllib.loads(path.read_text(encoding="utf-8"))
    chapters = {key: str(one["name"]) for key, one in read["chapter"].items()}
    numbers = tuple(number for one in read["chapter"].values() for number in one["requirements"].split())
    said = Statements(
        chapters, numbers, read["documented"], read["not_applicable"], read["untested"], read.get("also", {})
    )
    given = [*said.documented, *said.not_applicable, *said.untested]
    wrong = [f"{one} is said twice" for one in {one for one in given if given.count(one) > 1}]
    wrong += [f"{one} is no requirement of levels 1 and 2" for one in given if one not in numbers]
    wrong += [f"{one}: there is no {place}" for one, place in said.documented.items() if not exists(place)]
    if wrong:
        raise ValueError("; ".join(sorted(wrong)))
    return said


@cache
def exists(place: str) -> bool:
    """Whether a place (``docs/log.md#what-an-entry-shows``) is there, with its heading."""
    name, _, heading = place.partition("#")
    path = ROOT / name
    return path.is_file() and (not heading or heading in _headings(path.read_text(encoding="utf-8")))


def _headings(text: str) -> set[str]:
    """The anchors that a reader of Markdown makes of the headings of *text*."""
    titles = re.findall(r"^#+ +(.+?) *$", text, re.MULTILINE)
    return {re.sub(r" ", "-", re.sub(r"[^\w\- ]", "", title.lower())) for title in titles}


# --- tests ----------------------------------------------------------------------------------------


def marked(folder: Path = ROOT / "tests") -> Iterator[tuple[str, str, str]]:
    """Of every test with a marker: a requirement's number, the file's path, the name (or the class's)."""
    for path in sorted(folder.rglob("*.py")):
        if "node_modules" in path.parts:
            continue
        text = path.read_text(encoding="utf-8")
        if "asvs(" not in text:
            continue
        where = path.relative_to(ROOT if path.is_relative_to(ROOT) else folder).as_posix()
        tree = ast.parse(text)
        for node in ast.walk(tree):
            if isinstance(node, ast.FunctionDef | ast.ClassDef | ast.AsyncFunctionDef):
                for decorator in node.decorator_list:
                    yield from ((number, where, node.name) for number in _numbers(decorator))
            if isinstance(node, ast.Assign) and any(
                isinstance(one, ast.Name) and one.id == "pytestmark" for one in node.targets
            ):
                yield from ((number, where, "") for number in _numbers(node.value))


def _numbers(node: ast.AST) -> Iterator[str]:
    """The numbers in every ``…mark.asvs(…)`` within *node*."""
    for one in ast.walk(node):
        if isinstance(one, ast.Call) and isinstance(one.func, ast.Attribute) and one.func.attr == "asvs":
            given = (a.value for a in one.args if isinstance(a, ast.Constant))
            yield from (a.removeprefix("V") for a in given if isinstance(a, str))


def failed(junit: Path) -> set[tuple[str, str]]:
    """The tests (path, name) that did not pass in a run, or of which no case passed because all were skipped."""
    passed, bad = set(), set()
    for case in ET.parse(junit).getroot().iter("testcase"):
        path = case.get("classname", "").replace(".", "/") + ".py"
        key = (path, case.get("name", "").partition("[")[0])
        problems = {child.tag for child in case} & {"failure", "error", "skipped"}
        (bad if problems & {"failure", "error"} else set() if problems else passed).add(key)
        if problems == {"skipped"}:
            bad.add((key[0], f"{key[1]} skipped"))
    skipped = {(path, name.removesuffix(" skipped")) for path, name in bad if name.endswith(" skipped")}
    return {one for one in bad if not one[1].endswith(" skipped")} | (skipped - passed)


# --- the report -----------------------------------------------------------------------------------


def judged(
    said: Statements,
    tests: Iterable[tuple[str, str, str]],
    bad: set[tuple[str, str]] = frozenset(),  # type: ignore[assignment]
) -> list[Found]:
    """Every requirement with its status, in the order of the standard."""
    shown: dict[str, list[str]] = {}
    broken: dict[str, list[str]] = {}
    for number, path, name in tests:
        into = broken if (path, name) in bad else shown
        into.setdefault(number, []).append(f"{path}::{name}" if name else path)
    found = []
    for number in said.numbers:
        if number in broken:
            found.append(Found(number, "untested", tuple(f"failed: {one}" for one in broken[number])))
        elif number in shown:
            found.append(Found(number, "pass", tuple(dict.fromkeys(shown[number]))))
        elif number in said.documented:
            found.append(Found(number, "documented", (said.documented[number],)))
        elif number in said.not_applicable:
            found.append(Found(number, "not applicable", (said.not_applicable[number],)))
        else:
            found.append(Found(number, "untested", tuple(filter(None, [said.untested.get(number)]))))
    return found


def texts(path: Path) -> Mapping[str, str]:
    """The texts of the requirements by number, from a copy of the standard."""
    with path.open(encoding="utf-8", newline="") as file:
        rows = csv.DictReader(file)
        return {
            row["req_id"].removeprefix("V"): row["req_description"] for row in rows if row["L"] in {"1", "2"}
        }


def missing(found: Iterable[Found]) -> list[str]:
    """The untested requirements of the chapters in which none may be."""
    return [one.number for one in found if one.status == "untested" and one.number.startswith(MUST_BE_TESTED)]


def report(said: Statements, found: list[Found], known: Mapping[str, str]) -> Iterator[str]:
    """The lines that are printed."""
    for chapter, name in said.chapters.items():
        yield f"\nV{chapter} {name}\n"
        for one in (one for one in found if one.number.split(".")[0] == chapter):
            yield f"  {one.number:8} {one.status}"
            if one.number in known:
                yield textwrap.fill(
                    known[one.number], 108, initial_indent=" " * 11, subsequent_indent=" " * 11
                )
            yield from (textwrap.indent(textwrap.fill(why, 95), " " * 13) for why in one.why)
    yield f"\n{'chapter':48}{'':4}" + "".join(f"{status:>16}" for status in ORDER)
    for chapter, name in said.chapters.items():
        of = [one.status for one in found if one.number.split(".")[0] == chapter]
        yield f"V{chapter:3}{name:48}" + "".join(f"{of.count(status):16}" for status in ORDER)
    every = [one.status for one in found]
    yield f"{'all ' + str(len(found)):52}" + "".join(f"{every.count(status):16}" for status in ORDER)


def main(arguments: list[str]) -> int:
    """Print the report; 1 where a requirement that must be shown is not."""
    said = statements()
    path = Path(arguments[0]) if arguments and arguments[0] else None
    known = texts(path) if path is not None and path.is_file() else {}
    junit = Path(arguments[1]) if len(arguments) > 1 else None
    found = judged(said, marked(), failed(junit) if junit else set())
    print("\n".join(report(said, found, known)))
    if not known:
        print("\nThe texts of the requirements are not here; ASVS=… names a copy of the standard.")
    if lacking := missing(found):
        print(f"\nUntested, and must not be: {' '.join(lacking)}")
    return int(bool(lacking))


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))
