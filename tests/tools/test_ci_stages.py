"""The stages of ``.ci/run``, with a stand-in for every command that it calls."""

import re
import subprocess

import pytest

from portal.config.settings import ROOT

STAND_INS = {
    "bin/make": 'echo "make $*"; case "$*" in $FAILING) exit 2 ;; esac',
    "bin/git": "",
    "bin/date": "echo 0",
    "bin/id": "echo 0",
    "bin/dirname": "echo bin",
}
STAGES = ["test", "check", "editor", "browser", "application", "letters", "rest"]


@pytest.fixture
def run_ci(tmp_path):
    """Return a function that runs the script. ``make`` fails if its arguments match *failing*."""
    for name, body in STAND_INS.items():
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"#!/bin/sh\n{body}\n")
        path.chmod(0o755)

    def run(*stages, failing=""):
        env = {"PATH": tmp_path / "bin", "HOME": tmp_path, "FAILING": failing}
        command = ["/bin/sh", ROOT / ".ci" / "run", *stages]
        return subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, text=True, check=False)

    return run


def list_started(result):
    return re.findall(r"(?m)^== (\w+)", result.stdout)


def test_every_test_belongs_to_one_stage_of_its_tier(run_ci):
    result = run_ci()
    assert (result.returncode, list_started(result)) == (0, STAGES)
    assert re.search(r"(?m)^make test .*ARGS=--durations=10$", result.stdout)
    *named, rest = re.findall(r"make test-integration .*--durations=10(.*)", result.stdout)
    folders = " ".join(named).split()
    assert rest.split() == [f"--ignore={folder}" for folder in folders]
    assert len(set(folders)) == len(folders)
    assert {ROOT / folder for folder in folders} <= set((ROOT / "tests").iterdir())


@pytest.mark.parametrize(
    ("stage", "failing", "started"),
    [
        ("check", "check", STAGES[:2]),
        ("test", "test *", STAGES[:2]),
        ("editor", "editor", STAGES),
        ("browser", "* tests/browser *", STAGES),
    ],
)
def test_failure_is_reported_and_only_check_or_test_ends_the_run(run_ci, stage, failing, started):
    result = run_ci(failing=failing)
    assert (result.returncode, list_started(result)) == (1, started)
    assert result.stdout.endswith(f"FAILED: {stage}\n")


@pytest.mark.parametrize("stages", [["check"], ["test"], ["editor"], ["letters", "rest"]])
def test_named_stages_run_alone(run_ci, stages):
    result = run_ci(*stages)
    assert (result.returncode, list_started(result)) == (0, stages)
    for target, stage in (("check", "check"), ("browser-tools", "rest"), (".venv/.browser", "rest")):
        assert (f"make {target}\n" in result.stdout) == (stage in stages)


def test_unknown_stage_lists_the_stages_and_runs_nothing(run_ci):
    result = run_ci("check", "letter")
    assert (result.returncode, result.stdout) == (2, "")
    assert set(STAGES) <= set(result.stderr.split())
