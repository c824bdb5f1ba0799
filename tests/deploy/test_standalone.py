"""The one-container setup: its script runs here without a container, with Caddy's local certificate authority."""

import os
import re
import shutil
import signal
import ssl
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from urllib.request import urlopen

import pytest

from deploy.loopback import list_child_pids, wait_until
from portal.config.settings import ROOT
from tests.support.cli import build_environment
from tests.support.programs import require_program
from tests.support.servers import free_port

pytestmark = pytest.mark.integration


@pytest.fixture
def container(tmp_path):
    """The running script, with Caddy confined to loopback and kept out of the system's trust store."""
    require_program("caddy")
    shutil.copy(ROOT / "deploy" / "standalone.sh", tmp_path)
    confined = f"\tadmin off\n\tskip_install_trust\n\tdefault_bind 127.0.0.1\n\thttp_port {free_port()}\n"
    caddyfile = (ROOT / "deploy" / "Caddyfile").read_text("utf-8")
    (tmp_path / "Caddyfile").write_text(caddyfile.replace("\tadmin off\n", confined), "utf-8")
    command = tmp_path / "rensho"
    command.write_text(f'#!/bin/sh\nexec {sys.executable} -m portal "$@"\n')
    command.chmod(0o755)
    env = build_environment(
        RENSHO_HOST=f"localhost:{free_port()}",
        RENSHO_DATA=str(tmp_path / "data"),
        RENSHO_MIAL="smtps://user:hunter2@mail.example",
        PORT=str(free_port()),
        PATH=f"{tmp_path}:{os.environ['PATH']}",
    )
    with (tmp_path / "log").open("wb") as log:
        process = subprocess.Popen([tmp_path / "standalone.sh"], cwd=ROOT, env=env, stdout=log, stderr=log)
    try:
        yield process
    finally:
        process.terminate()
        process.wait(40)


def is_running(pid: int) -> bool:
    with suppress(ProcessLookupError):
        os.kill(pid, 0)
        return True
    return False


def test_standalone_script_serves_setup_over_tls_and_stops_when_the_proxy_dies(container, tmp_path: Path):
    log = tmp_path / "log"
    wait_until(
        "the setup link", lambda: "/setup/" in log.read_text() and "certificate obtained" in log.read_text()
    )
    link = re.search(r"https://localhost:\d+/setup/\S+", log.read_text())[0]
    root = tmp_path / "data/tls/caddy/pki/authorities/local/root.crt"

    with urlopen(link, context=ssl.create_default_context(cafile=root), timeout=30) as response:
        assert 'name="password"' in response.read().decode()
        assert "__Host-rensho" in response.headers["Set-Cookie"]
    assert "RENSHO_MIAL is not a setting and is ignored. Did you mean RENSHO_MAIL?" in log.read_text()
    assert "hunter2" not in log.read_text()

    portal, proxy = sorted(list_child_pids(container.pid), key=lambda pid: not list_child_pids(pid))
    os.kill(proxy, signal.SIGKILL)
    assert container.wait(40) == 1
    assert not is_running(portal)


@pytest.mark.parametrize("separator", [" ", ",", ", "])
def test_first_host_name_is_the_base_url_and_the_proxy_gets_all(tmp_path, separator):
    scripts = {
        "rensho": 'echo "$RENSHO_BASE_URL" > url; exec sleep 30',
        "caddy": 'until [ -s url ]; do sleep 0.05; done; echo "$RENSHO_HOST" > hosts',
    }
    for name, script in scripts.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    names = ["new.guild.example", "old.guild.example"]
    env = {
        "RENSHO_HOST": separator.join(names),
        "RENSHO_DATA": ".",
        "PATH": f"{tmp_path}:{os.environ['PATH']}",
    }
    subprocess.run([ROOT / "deploy" / "standalone.sh"], cwd=tmp_path, env=env, check=False, timeout=20)
    assert (tmp_path / "url").read_text() == "https://new.guild.example\n"
    assert (tmp_path / "hosts").read_text().split() == names
