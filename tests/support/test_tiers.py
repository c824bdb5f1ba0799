"""Which tests each tier runs, and when a skip counts as a failure."""

import re
import shlex

import pytest

from portal.config.settings import ROOT
from tests.support import tiers

TESTS = """
import shutil
import pytest

def test_plain(): assert shutil.which("sh") is None

def test_plain_skip(): pytest.skip("no excuse")

@pytest.mark.xfail(reason="known")
def test_known(): assert False

@pytest.mark.integration
def test_program(): assert shutil.which("sh")

@pytest.mark.postgres
def test_missing_program(): pytest.skip("not installed")

@pytest.mark.shared("lists")
def test_data(): assert True

@pytest.mark.soak
def test_long(): assert True
"""


@pytest.fixture
def run(pytester, monkeypatch):
    """Run pytest with the plugin on `TESTS`."""
    monkeypatch.setenv("PATH", "/usr/bin:/bin")
    monkeypatch.delenv("RENSHO_NO_SKIP", raising=False)
    monkeypatch.setattr(tiers, "SOAK", False)
    monkeypatch.setattr(tiers, "SHORT_SOAK", False)
    monkeypatch.setattr(tiers, "TEST_DATA", pytester.path)
    pytester.mkdir("lists")
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    pytester.makeini(
        "[pytest]\nmarkers =\n variation\n integration\n postgres\n shared\n soak\n both_databases\n postgres_repeat"
    )
    pytester.makepyfile(test_it=TESTS)
    return lambda *arguments: pytester.runpytest_inprocess(*arguments, plugins=[tiers])


@pytest.mark.variation
def test_the_default_tier_finds_no_other_program_and_may_not_skip(run):
    result = run("-m", "not integration")
    result.assert_outcomes(passed=1, failed=1, xfailed=1, deselected=4)
    result.stdout.fnmatch_lines(["Only tests marked integration may skip*no excuse"])


@pytest.mark.variation
def test_an_integration_test_skips_and_the_summary_says_what_to_install(run, monkeypatch):
    monkeypatch.setattr("tests.support.programs.missing", lambda: [tiers.programs.QPDF])
    result = run("-m", "integration")
    result.assert_outcomes(passed=2, skipped=1, deselected=4)
    result.stdout.fnmatch_lines(["*apt install qpdf", "*brew install qpdf"])


@pytest.mark.variation
def test_in_ci_a_skipped_integration_test_fails(run, monkeypatch):
    monkeypatch.setenv("RENSHO_NO_SKIP", "yes")
    result = run("-m", "integration")
    result.assert_outcomes(passed=2, failed=1, deselected=4)
    result.stdout.fnmatch_lines(["RENSHO_NO_SKIP is set*not installed"])


@pytest.mark.variation
@pytest.mark.parametrize("setting", ["SOAK", "SHORT_SOAK"])
def test_soak_tests_run_only_in_the_soak(run, monkeypatch, setting):
    run("-k", "test_long").assert_outcomes(deselected=7)
    monkeypatch.setattr(tiers, setting, True)
    run("-k", "test_long").assert_outcomes(passed=1, deselected=6)


@pytest.mark.variation
def test_postgres_repeats_only_marked_tests_unless_all_are_requested(run, pytester, monkeypatch):
    pytester.makepyfile(
        test_it="""
        import pytest
        pytestmark = [pytest.mark.postgres, pytest.mark.postgres_repeat]
        def test_rule(): assert True
        @pytest.mark.both_databases
        def test_race(): assert True
        """
    )
    run("-k", "test_race").assert_outcomes(passed=1, deselected=1)
    run("-k", "test_rule").assert_outcomes(deselected=2)
    run("--all-on-postgres").assert_outcomes(passed=2)
    monkeypatch.setattr(tiers, "SOAK", True)
    run().assert_outcomes(passed=2)


@pytest.mark.variation
def test_missing_data_is_reported_only_for_selected_tests(run, pytester):
    assert "not run" not in run("-k", "test_data").stdout.str()
    (pytester.path / "lists").rmdir()
    result = run("-k", "test_data")
    result.assert_outcomes(deselected=7)
    result.stdout.fnmatch_lines(["*not run*", "test_it.py::test_data needs lists/", "*RENSHO_TEST_DATA*"])
    assert "not run" not in run("-m", "not integration").stdout.str()


@pytest.mark.integration
def test_missing_data_is_reported_under_xdist(run, pytester, monkeypatch):
    monkeypatch.setenv("RENSHO_TEST_DATA", str(pytester.path / "elsewhere"))
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    result = pytester.runpytest_subprocess("-p", "xdist", "-p", tiers.__name__, "-n1", "-m", "integration")
    result.stdout.fnmatch_lines(["test_it.py::test_data needs lists/", "Add the data to *elsewhere,*"])


@pytest.mark.variation
def test_skipping_a_whole_file_is_an_error(run, pytester):
    pytester.makepyfile(test_it="import pytest\npytest.skip('all of it', allow_module_level=True)")
    run().assert_outcomes(errors=1)


def test_variation_runs_in_the_integration_tier_without_other_programs(run, pytester):
    pytester.makepyfile(
        test_it=TESTS.partition("def test_plain_skip")[0] + "pytestmark = pytest.mark.variation"
    )
    run("-m", "not integration").assert_outcomes(deselected=0)
    run("-m", "integration").assert_outcomes(passed=1)


@pytest.mark.parametrize(
    ("arguments", "passed"),
    [(["."], 1), (["test_it.py"], 1), ([], 0), (["--durations=10"], 0), (["--durations", "10"], 0)],
)
def test_make_test_runs_variations_only_if_given_a_path(run, pytester, arguments, passed):
    pytester.makepyfile(
        test_it="""
        import pytest
        pytestmark = pytest.mark.variation
        def test_rule(): assert True
        @pytest.mark.postgres
        def test_program(): assert False
        """
    )
    recipe = re.search(
        r"^test:.*\n\t@\$\(PYTEST\)(.*)\$\(ARGS\)", (ROOT / "Makefile").read_text("utf-8"), re.MULTILINE
    )
    run(*shlex.split(recipe[1]), *arguments).assert_outcomes(passed=passed)
