"""`make tests-for` lists the tests that run a line or render a template."""

import pytest

from portal.config.settings import ROOT
from tools import tests_for

pytestmark = pytest.mark.integration

RULES = """
def is_carried(votes):
    if votes < 0:
        raise ValueError(
            # A line without code.
        )
    return votes > 1
"""
TESTS = """
import jinja2, pytest, runpy

is_carried = runpy.run_path("portal/rules.py")["is_carried"]
pages = jinja2.Environment(loader=jinja2.FileSystemLoader("templates"))

def test_one():
    assert not is_carried(1)

def test_page():
    assert pages.get_template("page.html").render(is_carried=is_carried) == "True"

def test_error():
    pytest.raises(ValueError, is_carried, -1)
"""


def test_each_line_and_template_lists_every_test_that_runs_it(pytester, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    (pytester.mkdir("portal") / "rules.py").write_text(RULES)
    (pytester.mkdir("templates") / "page.html").write_text("{{ is_carried(2) }}")
    pytester.makepyfile(test_rules=TESTS)
    pytester.runpytest_subprocess("-p", "tools.tests_for").assert_outcomes(passed=3)
    (recorded,) = pytester.path.glob(f"{tests_for.DATA_FILE}.*")
    recorded.rename(tests_for.DATA_FILE)

    assert tests_for.list_tests("portal/rules.py:7") == [
        "test_rules.py::test_one",
        "test_rules.py::test_page",
    ]
    assert tests_for.list_tests("portal/rules.py:5") == ["test_rules.py::test_error"]
    assert tests_for.list_tests("templates/page.html") == ["test_rules.py::test_page"]
    assert tests_for.main("templates/other.html") == "No recorded test runs templates/other.html."
