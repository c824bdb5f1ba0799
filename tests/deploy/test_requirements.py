"""The lock files agree with each other and with pyproject.toml, and each make target installs the right one."""

import re
import shutil
import subprocess
import tomllib

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

from portal.config.settings import ROOT

PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]


def read_pins(name: str) -> dict[str, str]:
    return dict(re.findall(r"^([\w.-]+)==(\S+)", (ROOT / name).read_text("utf-8"), re.MULTILINE))


def test_each_lock_file_includes_the_smaller_one_at_the_same_versions():
    base, full, dev = map(read_pins, ("requirements-base.txt", "requirements.txt", "requirements/dev.txt"))
    assert base.items() < full.items() < dev.items()


def test_base_lock_file_satisfies_every_dependency_and_has_no_extras():
    pins = read_pins("requirements-base.txt")
    for required in map(Requirement, PROJECT["dependencies"]):
        assert pins.pop(canonicalize_name(required.name)) in required.specifier, required
    optional = {
        Requirement(line).name for extra in PROJECT["optional-dependencies"].values() for line in extra
    }
    assert not optional & pins.keys()


@pytest.mark.integration
@pytest.mark.skipif(not shutil.which("make"), reason="make is not installed")
@pytest.mark.parametrize(("target", "with_extras"), [("run", False), ("install", True)])
def test_make_installs_the_extras_except_for_the_demo(target, with_extras, tmp_path):
    command = ["make", "--dry-run", target, f"VENV={tmp_path}"]
    installed = set(
        re.findall(r"--require-hashes -r ([\w./-]+)", subprocess.check_output(command, cwd=ROOT, text=True))
    )
    assert ("requirements.txt" in installed) == with_extras
    assert installed - {"requirements.txt"} == {"requirements-base.txt", "requirements/build.txt"}


@pytest.mark.integration
@pytest.mark.skipif(not shutil.which("make"), reason="make is not installed")
@pytest.mark.parametrize(
    ("target", "expected"),
    [
        ("test", set()),
        ("check", set()),
        ("test-integration", {"playwright"}),
        ("bench", {"playwright", "typst"}),
        ("soak", {"playwright", "typst"}),
    ],
)
def test_make_installs_playwright_and_typst_only_where_needed(target, expected, tmp_path):
    script = subprocess.check_output(["make", "--dry-run", target, f"VENV={tmp_path}"], cwd=ROOT, text=True)
    pins = {pin for name in re.findall(r"--require-hashes -r ([\w./-]+)", script) for pin in read_pins(name)}
    assert pins & {"pytest", "playwright", "typst"} == {"pytest", *expected}
