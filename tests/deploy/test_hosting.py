"""``rensho up --host`` behind a proxy that someone else runs, and the mistakes that are common there."""

import os
import shutil
import sys
from pathlib import Path

import pytest
from playwright.sync_api import Browser

from portal import db
from portal.config.environment import from_environment
from portal.config.variables import InvalidSettingError
from tests.journeys.journey import Journey
from tests.support.app import create_test_app
from tests.support.audit.wishes import Wishes
from tests.support.cli import build_environment, run_command
from tests.support.proxies import running_proxies
from tests.support.servers import RunningPortal, free_port, launch_browser, running_server

SIGNER = "aiko@harbour.example"


def issue_letter(browser: Browser, portal: RunningPortal, folder: Path) -> Journey:
    journey = Journey(browser, portal, folder, "en", Wishes(), plain=True)
    secretary = journey.set_up()
    journey.send_letter(secretary, [SIGNER])
    journey.sign(SIGNER)
    assert "Harbour Press" in journey.countersign(secretary)
    assert secretary.page.goto(f"{portal.url}/inbox").status == 404
    return journey


def verify_letter(journey: Journey) -> None:
    recipient = journey.add_user("clerk@commission.example")
    recipient.open(f"{journey.portal.url}/verify")
    recipient.page.locator("input[type=file]").set_input_files(journey.folder / "letter.pdf")
    recipient.press("Verify file")
    recipient.see("This file is genuine. It is identical to a letter issued by the association.")


@pytest.mark.browser
def test_letter_issued_behind_a_tls_proxy_verifies_after_a_restart(tmp_path: Path):
    url, port, data, log = (
        f"https://localhost:{free_port()}",
        free_port(),
        tmp_path / "data",
        tmp_path / "log",
    )
    env = build_environment(RENSHO_DATA=str(data), RENSHO_BASE_URL=url, PORT=str(port))
    command = [sys.executable, "-m", "portal", "up", "--host", "127.0.0.1", "--workers", "1"]
    with running_proxies(tmp_path, url, port), launch_browser("--ignore-certificate-errors") as browser:
        with running_server(command, log, env):
            journey = issue_letter(browser, RunningPortal(url, data, log.read_text()), tmp_path)
        assert "RENSHO_TRUSTED_PROXIES" not in log.read_text()
        with running_server(command, log, env):
            verify_letter(journey)
        assert "/setup/" not in log.read_text()


@pytest.fixture
def no_listening(monkeypatch):
    """Fail before any socket is bound."""
    monkeypatch.setattr("portal.cli.server._require_free_port", lambda *_: pytest.fail("about to listen"))


@pytest.mark.usefixtures("no_listening")
@pytest.mark.parametrize("env", [{}, {"RENSHO_BASE_URL": "http://localhost:8000", "RENSHO_DEMO": "yes"}])
def test_local_installation_cannot_listen_beyond_loopback(tmp_path: Path, env):
    result = run_command(tmp_path, "up", "--host", "::", **env)
    assert result.returncode == 3
    assert "set RENSHO_BASE_URL" in result.stderr
    assert env or not (tmp_path / "keys/log.origin").exists()


@pytest.mark.usefixtures("no_listening")
@pytest.mark.parametrize(
    ("host", "port", "error"), [("letters.example", "8000", "IP address"), ("::1", "web", "PORT is “web”")]
)
def test_invalid_host_or_port_is_named(tmp_path: Path, host, port, error):
    result = run_command(tmp_path, "up", "--host", host, PORT=port, RENSHO_BASE_URL="http://letters.example")
    assert result.returncode
    assert error in result.stdout + result.stderr


@pytest.mark.parametrize("name", ["", "keys", "files", "rensho.db"])
def test_unwritable_data_is_named_with_the_remedy(tmp_path: Path, monkeypatch, name):
    (tmp_path / name).mkdir(exist_ok=True)
    monkeypatch.setattr(os, "access", lambda path, _mode: path != tmp_path / name)  # Root ignores file modes.
    with pytest.raises(InvalidSettingError, match=f"cannot write to {tmp_path / name}: .*chown"):
        from_environment({"RENSHO_DATA": str(tmp_path)})


def test_data_folder_that_cannot_be_created_is_named(tmp_path: Path):
    (tmp_path / "file").touch()
    with pytest.raises(InvalidSettingError, match=r"Not a directory.*RENSHO_DATA"):
        from_environment({"RENSHO_DATA": str(tmp_path / "file/data")})


@pytest.mark.variation
def test_lost_keys_are_named_and_restoring_them_helps(tmp_path: Path):
    keys = tmp_path / "keys"
    run_command(tmp_path, "init")
    run_command(tmp_path, "backup", tmp_path / "a.rensho")  # Signs a checkpoint.
    shutil.copytree(keys, tmp_path / "copy")
    for lose in ((keys / "secret").unlink, lambda: shutil.rmtree(keys)):
        lose()
        result = run_command(tmp_path, "init")
        [line] = result.stderr.splitlines()
        assert result.returncode == 3
        assert str(keys) in line
        assert "restore" in line
    shutil.copytree(tmp_path / "copy", keys, dirs_exist_ok=True)
    assert run_command(tmp_path, "init").returncode == 0


@pytest.mark.parametrize(("name", "status"), [("empty.db", 503), ("unreachable/folder.db", 200)])
def test_health_check_fails_only_on_an_unmigrated_database(sqlite_database, tmp_path: Path, name, status):
    client = create_test_app(tmp_path).test_client()
    db.set_database(db.Database(f"sqlite:///{tmp_path / name}"))
    assert client.get("/healthz").status_code == status
    db.get_database().dispose()


def test_former_host_redirects_once_to_the_same_path_at_the_base_url(sqlite_database, tmp_path: Path):
    client = create_test_app(tmp_path, base_url="https://new.example").test_client()
    for path in ("/verify/FCA-1", "/verify?reference=a%26b", "/%40other.example", "/%5Cother.example/%3F"):
        response = client.get(path, base_url="https://old.example")
        assert response.location == f"https://new.example{path}{'&' if '?' in path else '?'}moved=1"
        assert f'href="https://new.example{path}"' in response.text
        assert client.get(response.location.replace("new.", "old.")).status_code == 400
    assert client.post("/verify", base_url="https://old.example").status_code == 400


@pytest.mark.variation
@pytest.mark.parametrize(("trusted", "warnings"), [(0, 1), (1, 1), (2, 0), (3, 1)])
def test_wrong_proxy_count_is_logged_once(sqlite_database, tmp_path: Path, caplog, trusted, warnings):
    client = create_test_app(tmp_path, trusted_proxies=trusted).test_client()
    client.get("/healthz", headers={"X-Forwarded-For": "192.0.2.1"})
    for _ in range(2):
        client.get("/sign-in", headers={"X-Forwarded-For": "198.51.100.1, 203.0.113.9"})
    assert caplog.text.count(f"RENSHO_TRUSTED_PROXIES is {trusted}") == warnings
