"""``python -m tools.tests_for FILE[:LINE]``: list the tests that run a module, a line or a template.

As a pytest plugin, this module records the lines that each test runs, in one coverage context per test.
``make tests-for`` does both.
"""

import ast
import sys
from collections.abc import Generator
from pathlib import Path
from typing import Final

import pytest
from coverage import Coverage, CoverageData

DATA_FILE: Final = ".coverage-tests"
_COVERAGE: Final = pytest.StashKey[Coverage]()


@pytest.hookimpl(wrapper=True)
def pytest_runtestloop(session: pytest.Session) -> Generator[None, object, object]:
    """Measure the tests. A template's compiled code has its file name, so coverage records that too."""
    measured = ["portal/*", "templates/*"]
    coverage = Coverage(DATA_FILE, data_suffix=True, config_file=False, include=measured)
    coverage.set_option("run:disable_warnings", ["no-data-collected", "no-sysmon-context"])
    session.stash[_COVERAGE] = coverage
    with coverage.collect():
        result = yield
    coverage.save()
    return result


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item: pytest.Item) -> None:
    item.session.stash[_COVERAGE].switch_context(item.nodeid)
    sys.monitoring.restart_events()  # Python otherwise reports a line only the first time that it runs.


def _find_statement_start(path: Path, line: int) -> int:
    nodes = ast.walk(ast.parse(path.read_text("utf-8")))
    statements = (node for node in nodes if isinstance(node, ast.stmt))
    return max((s.lineno for s in statements if s.lineno <= line <= (s.end_lineno or 0)), default=line)


def list_tests(location: str) -> list[str]:
    """Return the IDs of the recorded tests that run *location*. A template's line number is ignored."""
    name, _, line = location.partition(":")
    path, data = Path(name).resolve(), CoverageData(DATA_FILE)
    data.read()
    by_line = data.contexts_by_lineno(str(path))
    if line and path.suffix == ".py":
        return sorted(by_line.get(int(line)) or by_line.get(_find_statement_start(path, int(line)), []))
    return sorted({test for tests in by_line.values() for test in tests})


def main(location: str) -> int | str:
    if not (tests := list_tests(location)):
        return f"No recorded test runs {location}."
    print(*tests, sep="\n")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
