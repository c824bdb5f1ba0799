"""Start-up and shutdown: a changed URL, a newer database, a log that does not match its checkpoint, and signals."""

import json
import os
import signal
import sqlite3
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import closing, suppress
from pathlib import Path
from urllib.error import URLError
from urllib.request import urlopen

import pytest

from portal import db
from portal.app import create_app
from portal.audit.keys import load_or_make_signer
from portal.audit.signed_note import sign_checkpoint
from portal.config.environment import from_environment
from tests.support.cli import build_environment, run_command
from tests.support.repository import read_instructions
from tests.support.servers import free_port, running_portal, running_server
from tests.support.tiers import PATIENCE

NEXT_REVISION = f"{int(db.migrations._get_head_revision()) + 1:04d}"


@pytest.fixture
def data(tmp_path: Path) -> Path:
    """Return the data folder of an installation that has signed a checkpoint on the default port."""
    assert run_command(tmp_path / "var", "init").returncode == 0
    assert run_command(tmp_path / "var", "backup", tmp_path / "a.rensho").returncode == 0
    assert (tmp_path / "var/keys/checkpoint.last").exists()
    return tmp_path / "var"


def apply_next_migration(data: Path, *, min_revision: str | None = None) -> None:
    """Change the database as the next version's first migration would."""
    with closing(sqlite3.connect(data / "rensho.db")) as database, database:
        database.execute("UPDATE alembic_version SET version_num = ?", [NEXT_REVISION])
        if min_revision:
            database.execute("DROP VIEW IF EXISTS schema_compatibility")
            database.execute(f"CREATE VIEW schema_compatibility AS SELECT '{min_revision}' AS min_revision")


@pytest.mark.variation
def test_commands_run_on_a_database_one_revision_ahead(data: Path):
    apply_next_migration(data)
    result = run_command(data, "init")
    assert result.returncode == 0
    assert "from a newer version of Rensho, and is compatible" in result.stdout
    assert run_command(data, "worker", "--once").returncode == 0


def test_database_that_needs_newer_code_stops_startup_with_a_clear_error(data: Path):
    apply_next_migration(data, min_revision=NEXT_REVISION)
    for command in (["init"], ["up"], ["worker", "--once"]):
        result = run_command(data, *command)
        assert result.returncode == 3
        assert f"needs a newer version of Rensho (migration {NEXT_REVISION};" in result.stderr


@pytest.mark.integration
def test_server_is_ready_on_a_database_one_revision_ahead(data: Path):
    apply_next_migration(data)
    with running_portal(data, workers=1) as running, urlopen(f"{running.url}/readyz", timeout=10) as response:
        assert "migrations: ok" in response.read().decode()


@pytest.mark.integration
def test_startup_probe_and_container_health_check_ignore_http_proxy(data: Path):
    port, proxy = (
        free_port(),
        {"http_proxy": f"http://127.0.0.1:{free_port()}", "no_proxy": "", "NO_PROXY": ""},
    )
    health_check = dict(read_instructions("Containerfile"))["HEALTHCHECK"].partition(" CMD ")[2]
    _python, *arguments = json.loads(health_check)
    # The probe gives up after 30 seconds, and start-up then continues.
    with running_portal(data, port=port, workers=1, seconds=29, **proxy):
        result = subprocess.run(
            [sys.executable, *arguments], env=build_environment(PORT=str(port), **proxy), check=False
        )
    assert result.returncode == 0


@pytest.mark.variation
def test_an_installation_may_move_to_another_port_and_host(data: Path):
    for env in ({"PORT": "8001"}, {"RENSHO_BASE_URL": "https://portal.association.example"}):
        result = run_command(data, "doctor", **env)
        errors = [line for line in result.stdout.splitlines() if line.startswith("BAD")]
        assert "The log is intact" in result.stdout, result.stdout + result.stderr
        assert all("No email server" in line for line in errors)
    assert (data / "keys/log.origin").read_text() == "localhost:8000/log\n"


@pytest.mark.variation
def test_changed_log_origin_stops_startup_with_a_clear_error(data: Path):
    result = run_command(data, "doctor", RENSHO_LOG_ORIGIN="log.association.example")
    assert result.returncode == 3
    assert "localhost:8000/log" in result.stderr
    assert "log.association.example" in result.stderr
    assert "Traceback" not in result.stderr


@pytest.mark.variation
@pytest.mark.parametrize("is_newer", [False, True])
def test_database_behind_its_checkpoint_stops_startup_with_a_clear_error(data: Path, is_newer: bool):
    if is_newer:
        apply_next_migration(data)
    key = load_or_make_signer(data / "keys/log.seed", "localhost:8000/log")
    key.save_checkpoint(sign_checkpoint(key.signer, 1, b"\1" * 32))  # The database lacks this entry.
    result = run_command(data, "doctor")
    assert result.returncode == 3, result.stderr
    assert "Restore the latest backup" in result.stderr
    assert "Traceback" not in result.stderr


def test_unusable_seal_file_stops_startup_without_a_traceback(tmp_path: Path):
    (tmp_path / "seal.p12").write_bytes(b"no such thing")
    result = run_command(tmp_path / "var", "doctor", RENSHO_SEAL_P12=str(tmp_path / "seal.p12"))
    assert result.returncode == 3
    assert "Traceback" not in result.stderr


def is_responding(url: str) -> bool:
    try:
        with urlopen(f"{url}/healthz", timeout=2):
            return True
    except URLError, OSError:
        return False


@pytest.fixture
def default_sighup() -> Iterator[None]:
    """Restore the default SIGHUP handler: child processes would inherit an ignored signal from ``nohup``."""
    before = signal.signal(signal.SIGHUP, signal.SIG_DFL)
    yield
    signal.signal(signal.SIGHUP, before)


@pytest.mark.integration
@pytest.mark.usefixtures("default_sighup")
@pytest.mark.parametrize(
    "signal_number",
    [
        signal.SIGTERM,
        signal.SIGHUP,
        pytest.param(signal.SIGINT, marks=pytest.mark.soak),  # test_cli.py also interrupts a server.
    ],
)
def test_server_stops_responding_after_a_termination_signal(data: Path, signal_number: signal.Signals):
    with running_portal(data) as running:
        assert is_responding(running.url)
        os.kill(running.pid, signal_number)
        time.sleep(0.2)
        os.kill(running.pid, signal_number)  # Both the kernel and the shell send the signal.
        deadline = time.monotonic() + 20
        while is_responding(running.url) and time.monotonic() < deadline:
            time.sleep(0.1)
        assert not is_responding(running.url)


UP_WITH_EXEC = """
import dataclasses, sys
from portal.__main__ import main
from portal.cli import server
run = server._run_gunicorn
server._run_gunicorn = lambda settings, args: run(dataclasses.replace(settings, files_at="unused"), args)
main(sys.argv[1:])
"""
"""Starts gunicorn in a new interpreter, as on macOS or with an object store."""


def list_live_processes(group: int) -> list[Path]:
    found = []
    for path in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):
            state, _parent, its_group = path.read_text().rpartition(")")[2].split()[:3]
            found += [path.parent] if int(its_group) == group and state != "Z" else []
    return found


@pytest.mark.integration
@pytest.mark.skipif(sys.platform != "linux", reason="Reads /proc.")
@pytest.mark.parametrize("start", [("-m", "portal"), ("-c", UP_WITH_EXEC)], ids=["fork", "exec"])
def test_no_server_process_outlives_a_killed_first_process(
    data: Path, tmp_path: Path, start: tuple[str, str]
):
    env = build_environment(RENSHO_DATA=str(data), PORT=str(free_port()))
    with running_server([sys.executable, *start, "up", "--workers", "1"], tmp_path / "log", env) as first:
        (web,) = map(int, Path(f"/proc/{first.pid}/task/{first.pid}/children").read_text().split())
        assert len(list_live_processes(web)) > 1
        first.kill()
        first.wait()
    deadline = time.monotonic() + PATIENCE
    while (left := list_live_processes(web)) and time.monotonic() < deadline:
        time.sleep(0.1)
    if left:
        os.killpg(web, signal.SIGKILL)
    assert not left


@pytest.mark.variation
def test_failed_startup_exits_with_gunicorns_boot_error_status(data: Path):
    with pytest.raises(SystemExit) as caught:
        create_app(from_environment({"RENSHO_DATA": str(data), "RENSHO_REHEARSAL": "yes"}))
    db.set_database(None)
    assert caught.value.code == 3  # Gunicorn's exit status for a boot error.
