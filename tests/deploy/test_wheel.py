"""The wheel, built from the sdist, works in a clean virtual environment without extras."""

import re
import shutil
import subprocess
import sys
import tarfile
import zipfile
from pathlib import Path
from urllib.request import Request, urlopen

import pytest

from portal.config.settings import ROOT
from tests.rehearsal.files import EDITIONS, write_inputs
from tests.support.cli import build_environment
from tests.support.servers import free_port, running_server
from tests.support.tiers import SOAK

pytestmark = [pytest.mark.integration, pytest.mark.timeout(900)]  # pip downloads the dependencies.


@pytest.fixture(scope="module")
def dist(tmp_path_factory) -> Path:
    folder = tmp_path_factory.mktemp("dist")
    subprocess.run([sys.executable, "-m", "build", "--no-isolation", "--outdir", folder, ROOT], check=True)
    return folder


@pytest.fixture(scope="module")
def rensho(dist, tmp_path_factory) -> Path:
    """The installed command. Dependencies get the versions that requirements.txt pins."""
    folder = tmp_path_factory.mktemp("venv")
    pins = re.findall(r"^[\w.-]+==\S+", (ROOT / "requirements.txt").read_text("utf-8"), re.MULTILINE)
    constraints = dist / "constraints.txt"
    constraints.write_text("\n".join(pins))
    if shutil.which("uv") and not SOAK:  # Its cache has the packages already.
        subprocess.run([sys.executable, "-m", "venv", "--without-pip", folder], check=True)
        install = ["uv", "pip", "install", "--python", folder / "bin/python"]
    else:
        subprocess.run([sys.executable, "-m", "venv", folder], check=True)
        install = [folder / "bin/python", "-m", "pip", "install", "--no-compile"]
    subprocess.run([*install, "--quiet", "--constraint", constraints, *dist.glob("*.whl")], check=True)
    return folder / "bin/rensho"


@pytest.fixture
def home(tmp_path, monkeypatch) -> Path:
    """An empty home folder, which is also the working directory."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("XDG_DATA_HOME", raising=False)
    monkeypatch.delenv("PYTHONPATH", raising=False)
    monkeypatch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
    return tmp_path


def run(*command: object, **env: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, env=build_environment(**env), capture_output=True, text=True, check=False)


def test_the_wheel_and_the_sdist_contain_every_file_of_the_application(dist):
    files = {
        path.relative_to(ROOT).as_posix()
        for folder in ("portal", "templates", "static", "migrations")
        for path in (ROOT / folder).rglob("*")
        if path.is_file() and "__pycache__" not in path.parts
    }
    assert "portal/translations/ja/LC_MESSAGES/messages.mo" in files
    with zipfile.ZipFile(next(dist.glob("*.whl"))) as wheel:
        packaged = [name for name in wheel.namelist() if ".dist-info/" not in name]
    assert sorted(packaged) == sorted(f"portal/{name.removeprefix('portal/')}" for name in files)
    with tarfile.open(next(dist.glob("*.tar.gz"))) as sdist:
        assert files <= {name.partition("/")[2] for name in sdist.getnames()}


def test_installed_wheel_runs_a_rehearsal_whose_editions_both_verify(rensho, home):
    inputs = write_inputs(home)
    result = run(rensho, "rehearse", inputs.members, inputs.works, inputs.out)
    assert result.returncode == 0, result.stdout + result.stderr
    keys = ["--key", inputs.out / "log.vkey", "--cert", inputs.out / "seal.pem"]
    for edition in EDITIONS:
        letter = inputs.out / f"letter.{edition}.pdf"
        result = run(
            rensho, "verify", "--offline", *keys, "--proof", letter.with_suffix(".tlog-proof"), letter
        )
        assert result.returncode == 0, result.stdout + result.stderr
    assert list(home.rglob("keys")) == []


def test_installed_wheel_serves_the_demo_in_both_languages(rensho, home):
    port = free_port()
    with running_server([rensho, "demo"], home / "demo.log", build_environment(PORT=str(port)), cwd=home):
        for language, heading in (("en", "Sign in"), ("ja", "ログイン")):
            request = Request(f"http://localhost:{port}/sign-in", headers={"Accept-Language": language})
            with urlopen(request, timeout=30) as response:
                page = response.read().decode()
            assert heading in page
        for path in (*re.findall(r'(?:href|src)="(/(?:static|assets)/[^"]+)"', page), "/help"):
            with urlopen(f"http://localhost:{port}{path}", timeout=30) as response:
                assert response.read()
    (database,) = home.rglob("rensho.db")
    assert database.parts[-3:-1] == ("rensho", "demo")
    assert f"Database: {database}" in (home / "demo.log").read_text()


def test_extras_are_not_installed_and_the_error_says_how_to_add_them(rensho, home):
    result = run(rensho, "init", DATABASE_URL="postgresql://localhost/rensho")
    assert result.returncode == 3
    assert 'pip install "rensho[postgres]"' in result.stderr
    packages = {path.name for path in rensho.parents[1].glob("lib/*/site-packages/*")}
    assert "flask" in packages
    assert not packages & {"psycopg", "obstore", "pkcs11", "sudachipy", "sudachidict_small"}
