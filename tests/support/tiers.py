"""A pytest plugin that sorts tests into three tiers (docs/testing.md).

- Unmarked tests need only Python. They run with nothing else on ``PATH``, and skipping one is a failure.
- ``variation`` tests follow the same rules, but run in the integration tier to keep ``make test`` short.
  ``make test`` runs them too when it is given a path.
- ``integration`` tests are slow or need other programs. They skip if one is missing, unless
  ``RENSHO_NO_SKIP=yes``.
- ``soak`` tests are collected only with ``RENSHO_SOAK=yes``, which also gives sampled tests their full size,
  or with ``RENSHO_SOAK=short``, which does not.

A test marked ``shared("NAME")`` needs that third-party data set. Without it, the summary lists the test as
not run.

The `database` fixture repeats a test on PostgreSQL only if it is marked ``both_databases``, in the soak,
or with ``--all-on-postgres``, and never if the test also uses `sqlite_database`.
"""

import os
import re
import sys
from collections import ChainMap
from collections.abc import Generator
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from tests.support import programs
from tools.datasets import TEST_DATA

SHORT_SOAK = os.environ.get("RENSHO_SOAK") == "short"
SOAK = bool(os.environ.get("RENSHO_SOAK")) and not SHORT_SOAK
PATIENCE = 240
"""Seconds to wait for something that must happen. Only a failing test waits this long."""
_NOT_RUN = pytest.StashKey[dict[str, str]]()
"""The missing data set of each test function that was deselected for lack of it."""
_NEEDS_ONLY_PYTHON = pytest.StashKey[bool]()
_MODULE_MARKER = re.compile(r"^pytestmark = \[?pytest\.mark\.(\w+)", re.MULTILINE)

INTEGRATION_MARKERS = {"integration", "browser", "postgres", "shared"}
DATABASES = ["sqlite", pytest.param("postgres", marks=[pytest.mark.postgres, pytest.mark.postgres_repeat])]
"""Parameters for a fixture that chooses its databases by the same rule as the `database` fixture."""


@pytest.fixture(scope="session")
def shared_data() -> Path:
    return TEST_DATA


def sample_size(full: int) -> int:
    """Return how many random examples to try: *full* in the soak, otherwise a fifth."""
    return full if SOAK else full // 5


def get_marker_options(request: pytest.FixtureRequest, name: str) -> dict[str, Any]:
    """Return the keyword arguments of a test's markers called *name*. Its own override its module's."""
    return dict(ChainMap(*(marker.kwargs for marker in request.node.iter_markers(name))))


def needs_only_python(item: pytest.Item) -> bool:
    return item.stash[_NEEDS_ONLY_PYTHON]


class _MissingPlaywright:
    """Stands in for every name in Playwright, and skips the test that calls one."""

    def __init__(self, *_arguments: object, **_options: object) -> None:
        pytest.skip("Playwright is not installed; make test-integration installs it.")


def _get_playwright_name(name: str) -> type[_MissingPlaywright]:
    if name.startswith("_"):
        raise AttributeError(name)
    return _MissingPlaywright


def pytest_load_initial_conftests() -> None:
    """Let ``make test``, which does not install Playwright, import the helpers that browser tests share."""
    if find_spec("playwright") is None:
        module = ModuleType("playwright.sync_api")
        module.__getattr__ = _get_playwright_name
        sys.modules[module.__name__] = module


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--all-on-postgres", action="store_true", help="repeat every database test on PostgreSQL"
    )
    parser.addoption(
        "--path-variations", action="store_true", help="if paths are given, count variations as fast tests"
    )


def pytest_configure(config: pytest.Config) -> None:
    config.stash[_NOT_RUN] = {}
    if hasattr(config, "workeroutput"):  # Under xdist, only the workers collect.
        config.workeroutput["not_run"] = config.stash[_NOT_RUN]


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node) -> None:
    node.config.stash[_NOT_RUN].update(getattr(node, "workeroutput", {}).get("not_run", {}))


def _get_slow_markers(config: pytest.Config) -> set[str]:
    """Return the markers that put a test in the integration tier in this run."""
    if config.getoption("path_variations") and config.args_source is pytest.Config.ArgsSource.ARGS:
        return INTEGRATION_MARKERS
    return INTEGRATION_MARKERS | {"variation"}


def is_module_left_out(path: Path, config: pytest.Config) -> bool:
    """Return True if this is ``make test``, and the whole test module is in the integration tier."""
    if config.getoption("markexpr") != "not integration" or not path.match("test_*.py"):
        return False
    marker = _MODULE_MARKER.search(path.read_text("utf-8"))
    return marker is not None and marker[1] in _get_slow_markers(config)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    return is_module_left_out(collection_path, config) or None


def _is_deselected(item: pytest.Item, markers: set[str], config: pytest.Config) -> bool:
    if "postgres_repeat" in markers and "sqlite_database" in item.fixturenames:
        return True
    if SOAK or SHORT_SOAK:
        return False
    if (
        "postgres_repeat" in markers
        and "both_databases" not in markers
        and not config.getoption("all_on_postgres")
    ):
        return True
    return "soak" in markers


def _deselect_without_data(config: pytest.Config, items: list[pytest.Item]) -> None:
    for item in list(items):
        marker = item.get_closest_marker("shared")
        if marker and not (TEST_DATA / marker.args[0]).is_dir():
            config.stash[_NOT_RUN][item.nodeid.partition("[")[0]] = marker.args[0]
            config.hook.pytest_deselected(items=[item])
            items.remove(item)


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> Generator[None]:
    selected, deselected = [], []
    slow_markers = _get_slow_markers(config)
    for item in items:
        markers = {marker.name for marker in item.iter_markers()}
        needs_more = markers & INTEGRATION_MARKERS or "postgres_cluster" in getattr(item, "fixturenames", ())
        item.stash[_NEEDS_ONLY_PYTHON] = not needs_more and "soak" not in markers
        if needs_more or markers & slow_markers:
            item.add_marker(pytest.mark.integration)
        if "browser" in markers and programs.chromium() is None:
            item.add_marker(pytest.mark.skip(reason=programs.CHROMIUM.missing))
        (deselected if _is_deselected(item, markers, config) else selected).append(item)
    config.hook.pytest_deselected(items=deselected)
    items[:] = selected
    yield  # -m and -k select here.
    _deselect_without_data(config, items)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    with pytest.MonkeyPatch.context() as patch:
        if needs_only_python(item):
            patch.setenv("PATH", str(Path(sys.prefix) / "bin"))
            patch.setattr(programs, "POSTGRES_FOLDERS", ())
        return (yield)


def _turn_skip_into_failure(report: pytest.TestReport | pytest.CollectReport, why: str) -> None:
    if report.skipped and not hasattr(report, "wasxfail"):
        reason = report.longrepr[2] if isinstance(report.longrepr, tuple) else str(report.longrepr)
        report.outcome, report.longrepr = "failed", f"{why} {reason}"


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if needs_only_python(item):
        _turn_skip_into_failure(report, "Only tests marked integration may skip or use other programs.")
    elif os.environ.get("RENSHO_NO_SKIP") == "yes":
        _turn_skip_into_failure(report, "RENSHO_NO_SKIP is set.")
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report() -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    report = yield
    _turn_skip_into_failure(report, "A whole file may not be skipped.")
    return report


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """List the tests that lacked their data and, if tests were skipped, the programs to install."""
    if not_run := terminalreporter.config.stash[_NOT_RUN]:
        terminalreporter.section("not run: third-party data is missing")
        for test, data_set in sorted(not_run.items()):
            terminalreporter.line(f"{test} needs {data_set}/")
        terminalreporter.line(f"Add the data to {TEST_DATA}, or set RENSHO_TEST_DATA. See docs/testing.md.")
    if not terminalreporter.stats.get("skipped"):
        return
    terminalreporter.section("not installed on this machine")
    for requirement in programs.missing():
        terminalreporter.line(f"{requirement.name}, for {requirement.purpose}:")
        terminalreporter.line(f"    Debian, Ubuntu: {requirement.debian}")
        terminalreporter.line(f"    macOS:          {requirement.mac}")
