"""Build the container image and use it as docs/deployment.md describes: ``make test-container``.

The image runs as its own user, on loopback. Through deploy/standalone.sh, with Caddy's internal certificates,
the tests set up an association, issue a letter, restart, back up and restore to a new volume. They also run
the health check and upgrade a data folder of 0.6. With the settings in render.yaml, they issue a letter
behind three proxies, on an empty disk that belongs to root.

If the machine cannot run the tests, the target fails with the reason, and the soak skips them.
"""

import json
import re
import sqlite3
import ssl
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from urllib.request import Request, urlopen

import pyotp
import pytest

from deploy.loopback import wait_until
from portal.config.environment import get_public_url
from portal.config.settings import ROOT
from tests.deploy.container_image import (
    PLATFORM_IMAGE,
    ImageStore,
    build_image,
    prepare_base_images,
    read_blueprint,
    run_program,
)
from tests.deploy.container_runner import Deployment
from tests.journeys.journey import Journey
from tests.support.audit.wishes import Wishes
from tests.support.proxies import running_proxies
from tests.support.servers import RunningPortal, free_port, launch_browser
from tests.support.tiers import PATIENCE

pytestmark = pytest.mark.soak

DATA, CADDYFILE = "/var/lib/rensho", "/opt/rensho/deploy/Caddyfile"
RELEASE_0_6 = ROOT / "tests/upgrade/baselines/89b999c1"
SIGNER = "aiko@harbour.example"


@pytest.fixture(scope="module")
def store(pytestconfig) -> ImageStore:
    store, origin = prepare_base_images()
    with pytestconfig.pluginmanager.get_plugin("capturemanager").global_and_fixture_disabled():
        print(f"\nBase images: {origin}")
    build_image(store)
    return store


@pytest.fixture
def deployment(store, tmp_path: Path) -> Deployment:
    port = free_port()
    env = {
        "PORT": str(port),
        "RENSHO_BASE_URL": f"http://localhost:{port}",
        "RENSHO_BACKUP_DIR": "/backups",
        "RENSHO_BACKUP_PASSPHRASE": "lanterns along the quay",
    }
    deployment = Deployment(store, tmp_path, env, {})
    deployment.create_volume("data", DATA)
    deployment.create_volume("backups", "/backups")
    return deployment


@pytest.fixture
def platform(store, tmp_path: Path) -> Deployment:
    """The service in render.yaml, with an empty disk that belongs to root."""
    service, env = read_blueprint()
    env |= {"PORT": str(free_port()), "RENDER_EXTERNAL_URL": f"https://localhost:{free_port()}"}
    disk = tmp_path / "disk"
    disk.mkdir(mode=0o755)
    (disk / "lost+found").mkdir(mode=0o700)
    return Deployment(store, tmp_path, env, {service["disk"]["mountPath"]: disk}, PLATFORM_IMAGE)


@pytest.fixture
def browser() -> Iterator:
    with launch_browser("--ignore-certificate-errors") as browser:
        yield browser


def read_default_command(deployment: Deployment) -> list[str]:
    """Return the image's command, changed to listen on loopback."""
    config = deployment.read_image_config()
    *command, option, address = (config.get("Entrypoint") or []) + config["Cmd"]
    assert (option, address) == ("--host", "0.0.0.0")
    return [*command, option, "127.0.0.1"]


def configure_caddy(deployment: Deployment) -> None:
    """Set a host name, and confine the image's Caddyfile to loopback and internal certificates."""
    before, after = deployment.run("cat", CADDYFILE).split("\tadmin off\n")
    options = ["admin off", "local_certs", "skip_install_trust", "default_bind 127.0.0.1"]
    confined = deployment.mounts[CADDYFILE] = deployment.folder / "Caddyfile"
    confined.write_text("\n".join([before, *options, f"http_port {free_port()}", after]))
    confined.chmod(0o644)
    host = f"localhost:{free_port()}"
    deployment.env.update(RENSHO_HOST=host, RENSHO_BASE_URL=f"https://{host}")


def wait_for_certificate(deployment: Deployment) -> str:
    """Wait until Caddy serves the portal with a certificate from the volume's authority, and return it."""
    root = deployment.mounts[DATA] / "tls/caddy/pki/authorities/local/root.crt"
    url = deployment.env["RENSHO_BASE_URL"]

    def is_serving() -> bool:
        try:
            with urlopen(f"{url}/healthz", context=ssl.create_default_context(cafile=root), timeout=PATIENCE):
                return True
        except OSError:
            return False

    wait_until("Caddy", is_serving, PATIENCE)
    return ssl.get_server_certificate(("localhost", int(url.rpartition(":")[2])))


def start_journey(browser, deployment: Deployment, log: Path) -> Journey:
    portal = RunningPortal(get_public_url(deployment.env), deployment.mounts[DATA], log.read_text())
    return Journey(browser, portal, deployment.folder, "en", Wishes(), plain=True)


def assert_genuine(journey: Journey, letter: Path) -> None:
    recipient = journey.add_user("clerk@commission.example")
    recipient.open(f"{journey.portal.url}/verify")
    recipient.page.locator("input[type=file]").set_input_files(letter)
    recipient.press("Verify file")
    recipient.see("This file is genuine.")


def test_image_runs_as_a_user_who_cannot_change_the_code(deployment):
    assert deployment.run("id", "--user") == "10001"
    assert deployment.run("find", "/opt/rensho", "-writable") == ""


def test_default_command_serves_both_languages_and_passes_the_health_check(deployment):
    _, *health_check = deployment.read_image_config()["Healthcheck"]["Test"]
    with deployment.serve(*read_default_command(deployment)) as log:
        deployment.run(*health_check)
        link = re.search(r"http://\S+/setup/\S+", log.read_text())[0]
        for language, label in (("en", "Choose a password"), ("ja", "パスワード")):
            with urlopen(Request(link, headers={"Accept-Language": language}), timeout=PATIENCE) as response:
                assert label in response.read().decode()
    with pytest.raises(pytest.fail.Exception, match="Connection refused"):
        deployment.run(*health_check)


@pytest.mark.browser
def test_letter_issued_over_tls_survives_a_restart_and_a_restore(deployment, browser, tmp_path: Path):
    configure_caddy(deployment)
    letter = tmp_path / "letter.pdf"
    with deployment.serve("deploy/standalone.sh") as log:
        certificate = wait_for_certificate(deployment)
        journey = start_journey(browser, deployment, log)
        secretary = journey.set_up()
        journey.send_letter(secretary, [SIGNER])
        journey.sign(SIGNER)
        assert "Harbour Press" in journey.countersign(secretary)

    with deployment.serve("deploy/standalone.sh") as log:
        assert wait_for_certificate(deployment) == certificate
        secretary.page.reload()
        copy = secretary.download("Download letter (PDF)", tmp_path / "copy.pdf")
        assert copy.read_bytes() == letter.read_bytes()
        assert_genuine(journey, letter)
        assert "/setup/" not in log.read_text()

    deployment.run("rensho", "backup", "/backups/manual.rensho")
    deployment.create_volume("recovered", DATA)
    deployment.run("rensho", "restore", "/backups/manual.rensho", "--recover")
    with deployment.serve("deploy/standalone.sh") as log:
        wait_for_certificate(deployment)
        assert_genuine(journey, letter)
        assert "/setup/" not in log.read_text()
    assert [problem for user in journey.users for problem in user.problems] == []


@pytest.mark.browser
def test_data_folder_of_release_0_6_is_upgraded_on_start(deployment, browser, tmp_path: Path):
    manifest = json.loads((RELEASE_0_6 / "manifest.json").read_text("utf-8"))
    account = manifest["people"]["staff"]
    run_program("tar", "--extract", "--file", RELEASE_0_6 / "snapshot.tar.xz", "--directory", tmp_path)
    run_program("chown", "--recursive", "10001", deployment.mounts[DATA])

    with deployment.serve(*read_default_command(deployment)) as log:
        journey = start_journey(browser, deployment, log)
        staff = journey.add_user(account["email"])
        staff.open(f"{journey.portal.url}/sign-in")
        staff.page.locator("form:has([type=password]) [name=email]").fill(account["email"])
        staff.enter_credential("Password", manifest["password"])
        staff.press("Sign in")
        staff.enter_credential("Code from your authenticator app", pyotp.TOTP(account["totp"]).now())
        staff.press("Continue")
        for path, name in manifest["downloads"].items():
            download = staff.page.request.get(journey.portal.url + path)
            assert download.ok, path
            if name != "certificate.pdf":  # It is not frozen: see tests/upgrade/test_documents.py.
                assert download.body() == (tmp_path / "downloads" / name).read_bytes(), path
        assert_genuine(journey, tmp_path / "downloads/letter.addressee.pdf")


def list_owners(folder: Path) -> set[int]:
    return {path.lstat().st_uid for path in (folder, *folder.rglob("*"))}


def test_platform_image_runs_every_command_as_the_unprivileged_user(platform):
    [entry_point] = platform.read_image_config()["Entrypoint"]
    assert platform.run("id", "--user") == "0"
    assert platform.run(entry_point, "id", "--user") == "10001"
    assert "0" not in platform.run(entry_point, "id", "--groups").split()
    assert platform.run(entry_point, "find", "/opt/rensho", "-writable") == ""
    for shell in (("sh", "-c"), ("bash", "-lc")):  # A platform's shell bypasses the entry point.
        platform.run(*shell, f"rensho init && rensho backup {DATA}/{shell[0]}.rensho")
        assert list_owners(platform.mounts[DATA]) == {10001}


@pytest.mark.browser
def test_blueprint_issues_a_letter_behind_three_proxies(platform, browser, tmp_path: Path):
    url, disk = platform.env["RENDER_EXTERNAL_URL"], platform.mounts[DATA]
    command, port = read_default_command(platform), int(platform.env["PORT"])
    with running_proxies(tmp_path, url, port, sources=("127.0.0.2", "127.0.0.3")):
        with platform.serve(*command) as log:
            health = f"http://127.0.0.1:{port}{read_blueprint()[0]['healthCheckPath']}"
            with urlopen(health, timeout=PATIENCE) as response:
                assert response.status == 200
            journey = start_journey(browser, platform, log)
            secretary = journey.set_up()
            journey.send_letter(secretary, [SIGNER])
            journey.sign(SIGNER)
            assert "Harbour Press" in journey.countersign(secretary)
            wait_until("the nightly backup", lambda: any(disk.glob("backups/*.rensho")), PATIENCE)
        assert "RENSHO_" not in log.read_text()  # No warning about a setting or the number of proxies.
        assert list_owners(disk) == {10001}
        with platform.serve(*command) as log:
            assert_genuine(journey, tmp_path / "letter.pdf")
            assert "/setup/" not in log.read_text()
    assert (disk / "keys/log.origin").read_text() == f"{url.removeprefix('https://')}/log\n"
    with closing(sqlite3.connect(disk / "rensho.db")) as database:
        addresses = set(re.findall(r"127\.0\.0\.\d+", "".join(database.iterdump())))
    assert "127.0.0.1" in addresses  # The browser's.
    assert not addresses & {"127.0.0.2", "127.0.0.3"}
    assert [problem for user in journey.users for problem in user.problems] == []
