"""Find the programs that integration tests need, and say how to install a missing one."""

import os
import shutil
from dataclasses import dataclass
from pathlib import Path

import pytest

CHROMIUMS = (
    "chromium-headless-shell",
    "chromium",
    "chromium-browser",
    "google-chrome",
    "google-chrome-stable",
)
MAC_CHROME = Path("/Applications/Google Chrome.app/Contents/MacOS/Google Chrome")
POSTGRES_FOLDERS = ("usr/lib/postgresql/*", "opt/homebrew/opt/postgresql*", "usr/local/opt/postgresql*")


def chromium() -> str | None:
    """The path of a Chromium, the headless shell first because it starts fastest; None without one."""
    for name in CHROMIUMS:
        if found := shutil.which(name):
            return found
    return str(MAC_CHROME) if MAC_CHROME.exists() else None


def postgres_program(name: str) -> str | None:
    """The path of one of PostgreSQL's programs, which Debian and Homebrew keep off the search path."""
    if found := shutil.which(name):
        return found
    places = [path for folder in POSTGRES_FOLDERS for path in sorted(Path("/").glob(f"{folder}/bin/{name}"))]
    return str(places[-1]) if places else None


@dataclass(frozen=True)
class Need:
    """Something to install: what for, and how on Debian or Ubuntu and on macOS."""

    name: str
    what_for: str
    debian: str
    mac: str

    @property
    def missing(self) -> str:
        return f"{self.name} is not installed; Debian/Ubuntu: {self.debian}; macOS: {self.mac}"


CHROMIUM = Need(
    "Chromium", "tests that click through the portal",
    "apt install chromium-headless-shell (or: snap install chromium)", "brew install --cask google-chrome",
)  # fmt: skip
POSTGRES = Need(
    "PostgreSQL", "tests on the second database", "apt install postgresql", "brew install postgresql"
)
POPPLER = Need(
    "Poppler (pdftotext, pdfsig)", "reading letters back", "apt install poppler-utils", "brew install poppler"
)
QPDF = Need("qpdf", "looking into letters", "apt install qpdf", "brew install qpdf")
SOFTHSM = Need("SoftHSM", "a seal whose key is in a token", "apt install softhsm2", "brew install softhsm")
VERAPDF = Need(
    "veraPDF", "whether letters are PDF/A and PDF/UA",
    "from verapdf.org, or: micromamba create -p DIR -c conda-forge verapdf, with DIR/bin in PATH", "brew install verapdf",
)  # fmt: skip
MINIO = Need(
    "MinIO's server", "files in an S3-compatible store",
    "micromamba create -p DIR -c conda-forge minio-server, with DIR/bin in PATH", "brew install minio",
)  # fmt: skip
LIBFIU = Need("libfiu", "a disk that fails", "apt install fiu-utils", "there is none; use a container")
NGINX = Need("nginx", "the portal behind its proxy", "apt install nginx-light", "brew install nginx")
PDFBOX = Need(
    "Java, with PDFBox and Bouncy Castle", "the check of seals with software that is not ours",
    "apt install default-jdk-headless libpdfbox2-java libbcpkix-java",
    "brew install openjdk, and the jar files in /usr/local/share/java",
)  # fmt: skip
GO = Need(
    "Go, with golang.org/x/mod", "the check of receipts with software that is not ours",
    "apt install golang-go golang-golang-x-mod-dev", "brew install go, and golang.org/x/mod in $GOPATH/src",
)  # fmt: skip
GO_PATH = os.environ.get("GOPATH", "/usr/share/gocode")
"""Where the sources of Go's packages are; Debian's default."""
NPM = Need(
    "axe-core and Lighthouse", "the check of accessibility, and of pages on a slow phone",
    "apt install nodejs npm, then: make browser-tools", "brew install node, then: make browser-tools",
)  # fmt: skip
NPM_FOLDER = Path(__file__).parents[1] / "browser" / "node_modules"
PROGRAMS = {
    "pdftotext": POPPLER, "pdfsig": POPPLER, "pdftoppm": POPPLER, "pdfinfo": POPPLER, "qpdf": QPDF,
    "softhsm2-util": SOFTHSM, "verapdf": VERAPDF, "minio": MINIO, "nginx": NGINX, "javac": PDFBOX,
    "fiu-ctrl": LIBFIU,
}  # fmt: skip


def missing() -> list[Need]:
    """What this machine lacks."""
    lacks = [] if chromium() else [CHROMIUM]
    if not (postgres_program("initdb") and postgres_program("postgres")):
        lacks.append(POSTGRES)
    for program, need in PROGRAMS.items():
        if shutil.which(program) is None and need not in lacks:
            lacks.append(need)
    if shutil.which("go") is None or not has_go_packages():
        lacks.append(GO)
    if shutil.which("node") is None or not has_npm_packages():
        lacks.append(NPM)
    return lacks


def has_go_packages() -> bool:
    """Whether Go's own packages for transparency logs are installed, as sources."""
    return (Path(GO_PATH) / "src/golang.org/x/mod/sumdb/tlog").is_dir()


def go() -> str:
    """The path of Go; skips the test that asks where it or its packages are not installed."""
    found = shutil.which("go")
    if found is None or not has_go_packages():
        pytest.skip(GO.missing)
    return found


def jars() -> str:
    """The class path of PDFBox and Bouncy Castle; skips the test that asks where they are not installed."""
    tool("javac")  # a source file is run
    names = ("pdfbox2", "fontbox2", "commons-logging", "bcprov", "bcpkix", "bcutil")
    folders = (Path("/usr/share/java"), Path("/usr/local/share/java"))
    for folder in folders:
        if all((folder / f"{name}.jar").is_file() for name in names):
            return ":".join(str(folder / f"{name}.jar") for name in names)
    return pytest.skip(PDFBOX.missing)


def softhsm() -> Path:
    """SoftHSM's PKCS#11 module; skips the test that asks where it is not installed."""
    tool("softhsm2-util")
    folders = ("/usr/lib/softhsm", "/usr/lib64", "/usr/local/lib/softhsm", "/opt/homebrew/lib/softhsm")
    found = [path for folder in folders if (path := Path(folder) / "libsofthsm2.so").is_file()]
    if not found:
        pytest.skip(SOFTHSM.missing)
    return found[0]


def has_npm_packages() -> bool:
    """Whether what tests/browser/package.json asks for is installed."""
    return all((NPM_FOLDER / name / "package.json").is_file() for name in ("axe-core", "lighthouse"))


def npm_packages() -> Path:
    """The folder of the npm packages; skips the test that asks where they are not installed."""
    if shutil.which("node") is None or not has_npm_packages():
        pytest.skip(NPM.missing)
    return NPM_FOLDER


def tool(name: str) -> str:
    """The path of a program of `PROGRAMS`; skips the test that asks where it is not installed."""
    found = shutil.which(name)
    if found is None:
        pytest.skip(PROGRAMS[name].missing)
    return found
