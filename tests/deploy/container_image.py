"""Build deploy/Containerfile with Buildah, over the real base images or local stand-ins (docs/testing.md).

If pulling the two base images fails, or with ``PULL_IMAGES=no``, stand-ins are built with debootstrap and the
host's Python, Caddy, Debian mirror and CA certificates. The output says which were used. The first build
downloads packages from Debian and PyPI, takes about ten minutes on two busy cores, and caches 2 GB in
``~/.cache/rensho/container``. Delete that folder to start again.
"""

import os
import shutil
import ssl
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
import yaml

from portal.config.settings import ROOT
from tests.support.programs import require_program

IMAGE = "localhost/rensho"
PLATFORM_IMAGE = f"{IMAGE}-platform"
PYTHON_IMAGE = "docker.io/library/python:3.15-slim"
_SUITE = "trixie"
"""The Debian release under `PYTHON_IMAGE`."""
_PACKAGES = ("ca-certificates", "libffi8", "libsqlite3-0", "netbase", "tzdata")
"""What Rensho needs of the packages that `PYTHON_IMAGE` adds to Debian."""
_CADDY = "docker.io/library/caddy:2"
_CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "rensho" / "container"


def run_program(*command: str | Path) -> str:
    """Return a command's standard output. If it fails, fail the test with the end of its output."""
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if result.returncode:
        line = " ".join(map(str, command))
        pytest.fail(
            f"{line} exited with {result.returncode}:\n{result.stdout[-3000:]}{result.stderr[-3000:]}"
        )
    return result.stdout.strip()


@dataclass(frozen=True)
class ImageStore:
    """Buildah's storage in a folder of its own, so that no other build picks up a stand-in."""

    folder: Path

    @property
    def command(self) -> list[str]:
        return ["buildah", f"--root={self.folder / 'images'}", f"--runroot={self.folder / 'run'}"]

    def run(self, *arguments: str | Path) -> str:
        return run_program(*self.command, *arguments)

    def find_error(self, *arguments: str) -> str | None:
        """Run Buildah, and return the last line of its error message, or None if it succeeds."""
        result = subprocess.run([*self.command, *arguments], capture_output=True, text=True, check=False)
        if result.returncode == 0:
            return None
        return result.stderr.strip().rpartition("\n")[2] or f"exit status {result.returncode}"


def prepare_base_images() -> tuple[ImageStore, str]:
    """Return a store that holds both base images, and a description of their origin."""
    pull = os.environ.get("PULL_IMAGES") or "yes"
    if pull not in {"yes", "no"}:
        pytest.fail(f"PULL_IMAGES is {pull!r}; use yes or no.", pytrace=False)
    _require_package("buildah")
    if os.geteuid() != 0:
        pytest.skip("The container is untested: its tests need root.")

    reason = "PULL_IMAGES=no"
    if pull == "yes":
        store = _open_store("pulled")
        command = ("pull", "--quiet", "--policy=always")
        reason = store.find_error(*command, PYTHON_IMAGE) or store.find_error(*command, _CADDY)
        if reason is None:
            return store, f"pulled {PYTHON_IMAGE} and {_CADDY}"

    store = _open_store("stand-ins")
    for name, fill_root in ((_CADDY, _copy_caddy), (PYTHON_IMAGE, _bootstrap_python)):
        if store.find_error("inspect", "--type=image", name):
            with TemporaryDirectory(dir=store.folder) as folder:
                root = Path(folder) / "root"
                fill_root(root)
                _import_image(store, name, root)
    return store, f"local stand-ins; the real ones are untested ({reason})"


def read_blueprint() -> tuple[dict, dict[str, str]]:
    """Return the service in render.yaml, and its variables."""
    [service] = yaml.safe_load((ROOT / "render.yaml").read_text("utf-8"))["services"]
    return service, {variable["key"]: variable["value"] for variable in service["envVars"]}


def build_image(store: ImageStore) -> None:
    """Build `IMAGE` and `PLATFORM_IMAGE`, reusing unchanged layers. Skips if containers cannot run here."""
    probe = store.run("from", "--pull-never", PYTHON_IMAGE)
    error = store.find_error("run", "--isolation=chroot", probe, "/bin/true")
    store.run("rm", probe)
    if error:
        pytest.skip(f"The container is untested: Buildah cannot run commands here. {error}")
    options = ("--isolation=chroot", "--format=docker", "--pull-never", "--layers", "--force-rm")
    build = ("build", *options, "--file", ROOT / "deploy/Containerfile")
    store.run(*build, "--target=build", f"--tag={IMAGE}-build", ROOT)  # Pruning keeps only tagged stages.
    store.run(*build, f"--tag={IMAGE}", ROOT)
    service, env = read_blueprint()
    store.run(
        *("build", *options, "--file", ROOT / service["dockerfilePath"], f"--tag={PLATFORM_IMAGE}"),
        *(f"--build-arg={name}={value}" for name, value in env.items()),  # As Render does.
        ROOT / service["dockerContext"],
    )
    store.run("rmi", "--prune")


def _require_package(name: str) -> None:
    if shutil.which(name) is None:
        pytest.skip(f"The container is untested: {name} is not installed. Debian, Ubuntu: apt install {name}")


def _open_store(name: str) -> ImageStore:
    store = ImageStore(_CACHE / name)
    store.folder.mkdir(parents=True, exist_ok=True)
    if error := store.find_error("images"):
        pytest.skip(f"The container is untested: Buildah cannot store images here. {error}")
    return store


def _import_image(store: ImageStore, name: str, root: Path) -> None:
    container = store.run("from", "scratch")
    store.run("copy", container, root, "/")
    store.run("config", "--env=PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", container)
    store.run("commit", "--rm", "--format=docker", container, name)


def _copy_caddy(root: Path) -> None:
    (root / "usr/bin").mkdir(parents=True)
    shutil.copy(require_program("caddy"), root / "usr/bin/caddy")


def _bootstrap_python(root: Path) -> None:
    """Install Debian and a copy of the running Python, with pip as its only package, in /usr/local."""
    source = Path(sys.base_prefix).resolve()
    if source == Path("/usr"):
        pytest.skip("The container is untested: the stand-in needs a Python outside /usr, such as uv's.")
    _bootstrap_debian(root)
    # A folder of its own keeps the libraries that Python bundles from replacing Debian's.
    prefix = Path("usr/local/python")
    ignore = shutil.ignore_patterns("site-packages", "EXTERNALLY-MANAGED")
    shutil.copytree(source, root / prefix, symlinks=True, ignore=ignore)
    for name in ("python", "python3"):
        (root / "usr/local/bin" / name).symlink_to("/" / prefix / "bin/python3")
    run_program("chroot", root, "/usr/local/bin/python", "-I", "-m", "ensurepip")


def _bootstrap_debian(root: Path) -> None:
    """Install a minimal Debian from the host's mirror, if it has one, with the host's CA certificates."""
    _require_package("debootstrap")
    mirrors = []
    if shutil.which("apt-get"):
        mirrors = run_program("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian").split()
    include = f"--include={','.join(_PACKAGES)}"
    run_program("debootstrap", "--variant=minbase", include, _SUITE, root, *mirrors[:1])
    for package in root.glob("var/cache/apt/archives/*.deb"):
        package.unlink()
    if bundle := ssl.get_default_verify_paths().cafile:
        certificates = root / "usr/local/share/ca-certificates"
        certificates.mkdir(parents=True, exist_ok=True)
        shutil.copy(bundle, certificates / "host.crt")
        run_program("chroot", root, "/usr/sbin/update-ca-certificates")
