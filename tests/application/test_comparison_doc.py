"""docs/neighbours.md: all 27 complaints are answered, and every test that it names is there."""

import ast
import re
from functools import cache

from tests.conftest import ROOT

DOC = (ROOT / "docs" / "neighbours.md").read_text("utf-8")
COMPLAINTS = re.split(r"^### ", DOC, flags=re.MULTILINE)[1:]


@cache
def found_in(path: str) -> frozenset[str]:
    tree = ast.parse((ROOT / path).read_text("utf-8"))
    return frozenset(one.name for one in tree.body if isinstance(one, ast.FunctionDef))


def test_there_are_27_and_each_is_answered() -> None:
    assert [int(one.split(".")[0]) for one in COMPLAINTS] == list(range(1, 28))
    for one in COMPLAINTS:
        _title, answer, *_ = one.split("\n", 1)
        assert re.search(r"^- (`tests/|By design: .{30})", answer, re.MULTILINE), one


def test_every_test_it_names_is_there() -> None:
    named = re.findall(r"`(tests/[\w/]+\.py)::(test_\w+)`", DOC)
    assert len(named) == DOC.count("::")
    assert [f"{path}::{name}" for path, name in named if name not in found_in(path)] == []
