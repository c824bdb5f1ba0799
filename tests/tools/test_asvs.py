"""What is said of OWASP ASVS 5.0: complete, once, and of places that are there."""

from pathlib import Path

import pytest

from tests.support.tiers import SHARED_DATA
from tools import asvs

JUNIT = """<testsuites><testsuite>
<testcase classname="tests.a" name="test_one[x]"/><testcase classname="tests.a" name="test_two"><failure/></testcase>
<testcase classname="tests.a" name="test_three[x]"><skipped/></testcase><testcase classname="tests.a" name="test_three[y]"/>
<testcase classname="tests.a" name="test_four"><skipped/></testcase></testsuite></testsuites>"""


def test_every_requirement_stands_once() -> None:
    said = (
        asvs.load_statements()
    )  # raises where something is said twice, of no requirement, or names no place
    assert len(said.numbers) == len(set(said.numbers)) == asvs.REQUIREMENT_COUNT


@pytest.mark.shared
def test_the_numbers_are_those_of_the_standard() -> None:
    known = asvs.read_requirement_texts(SHARED_DATA / "asvs" / "asvs-5.0.0-en.csv")
    assert list(known) == list(asvs.load_statements().numbers)


def test_a_reason_is_given_for_what_is_not_applicable_or_untested() -> None:
    said = asvs.load_statements()
    for reasons in (said.not_applicable, said.untested):
        assert [number for number, why in reasons.items() if len(why) < 15] == []


def test_markers_are_found_where_tests_have_them(tmp_path: Path) -> None:
    (tmp_path / "test_x.py").write_text(
        "import pytest\npytestmark = pytest.mark.asvs('1.1.1')\n"
        "@pytest.mark.asvs('6.2.1', 'V6.2.2')\n@pytest.mark.slow\ndef test_a(): pass\n",
        "utf-8",
    )
    found = {(number, name) for number, _path, name in asvs.find_marked_tests(tmp_path)}
    assert found == {("1.1.1", ""), ("6.2.1", "test_a"), ("6.2.2", "test_a")}


def test_a_test_counts_only_if_it_passed(tmp_path: Path) -> None:
    (tmp_path / "junit.xml").write_text(JUNIT, "utf-8")
    bad = asvs.read_failed_tests(tmp_path / "junit.xml")
    assert bad == {("tests/a.py", "test_two"), ("tests/a.py", "test_four")}
    said = asvs.Statements(
        {"6": "x"}, ("6.1.1", "6.1.2", "6.1.3", "6.1.4"), {"6.1.2": "README.md"}, {"6.1.3": "why"}, {}
    )
    tests = [("6.1.1", "tests/a.py", "test_one"), ("6.1.2", "tests/a.py", "test_two")]
    found = asvs.evaluate_requirements(said, tests, bad)
    assert [one.status for one in found] == ["pass", "untested", "not applicable", "untested"]
    assert asvs.list_mandatory_untested(found) == ["6.1.2", "6.1.4"]
    printed = "\n".join(asvs.report(said, found, {}))
    assert "tests/a.py::test_one" in printed
    assert "failed: tests/a.py::test_two" in printed


def test_a_place_that_is_not_there_is_told(tmp_path: Path) -> None:
    path = tmp_path / "asvs.toml"
    path.write_text(
        '[chapter.6]\nname = "x"\nrequirements = "6.1.1"\n[documented]\n"6.1.1" = "docs/verifying.md#no-such-heading"\n'
        "[not_applicable]\n[untested]\n",
        "utf-8",
    )
    with pytest.raises(ValueError, match="no-such-heading"):
        asvs.load_statements(path)
