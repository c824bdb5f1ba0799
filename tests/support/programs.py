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
    """Return the path of Chromium, or None. The headless shell is preferred because it starts fastest."""
    for name in CHROMIUMS:
        if path := shutil.which(name):
            return path
    return str(MAC_CHROME) if MAC_CHROME.exists() else None


def postgres_program(name: str) -> str | None:
    """Return the path of a PostgreSQL program, or None. Debian and Homebrew install them outside PATH."""
    if on_path := shutil.which(name):
        return on_path
    paths = [path for folder in POSTGRES_FOLDERS for path in sorted(Path("/").glob(f"{folder}/bin/{name}"))]
    return str(paths[-1]) if paths else None


@dataclass(frozen=True)
class ProgramRequirement:
    """An optional program: its purpose, and how to install it on Debian or Ubuntu and on macOS."""

    name: str
    purpose: str
    debian: str
    mac: str

    @property
    def missing(self) -> str:
        return f"{self.name} is not installed; Debian/Ubuntu: {self.debian}; macOS: {self.mac}"


CHROMIUM = ProgramRequirement(
    "Chromium",
    "browser tests",
    "apt install chromium-headless-shell (or: snap install chromium)",
    "brew install --cask google-chrome",
)
POSTGRES = ProgramRequirement(
    "PostgreSQL", "database tests", "apt install postgresql", "brew install postgresql"
)
POPPLER = ProgramRequirement(
    "Poppler (pdftotext, pdfsig)",
    "extracting text and signatures from PDFs",
    "apt install poppler-utils",
    "brew install poppler",
)
QPDF = ProgramRequirement("qpdf", "inspecting PDFs", "apt install qpdf", "brew install qpdf")
SOFTHSM = ProgramRequirement(
    "SoftHSM", "sealing with a PKCS#11 token", "apt install softhsm2", "brew install softhsm"
)
VERAPDF = ProgramRequirement(
    "veraPDF",
    "validating PDF/A and PDF/UA",
    "from verapdf.org, or: micromamba create -p DIR -c conda-forge verapdf, with DIR/bin in PATH",
    "brew install verapdf",
)
MINIO = ProgramRequirement(
    "MinIO's server",
    "S3 storage tests",
    "micromamba create -p DIR -c conda-forge minio-server, with DIR/bin in PATH",
    "brew install minio",
)
LIBFIU = ProgramRequirement(
    "libfiu", "simulating disk failures", "apt install fiu-utils", "there is none; use a container"
)
NGINX = ProgramRequirement("nginx", "reverse proxy tests", "apt install nginx-light", "brew install nginx")
DOVECOT = ProgramRequirement(
    "Dovecot 2.3", "reading bounces over IMAP", "apt install dovecot-imapd", "use a container"
)
CADDY = ProgramRequirement(
    "Caddy 2.7 or newer",
    "the one-container setup",
    "micromamba create -p DIR -c conda-forge caddy, with DIR/bin in PATH",
    "brew install caddy bash",
)
PDFBOX = ProgramRequirement(
    "Java, with PDFBox and Bouncy Castle",
    "verifying seals independently",
    "apt install default-jdk-headless libpdfbox2-java libbcpkix-java",
    "brew install openjdk, and the jar files in /usr/local/share/java",
)
GO = ProgramRequirement(
    "Go, with golang.org/x/mod",
    "verifying receipts independently",
    "apt install golang-go golang-golang-x-mod-dev",
    "brew install go, and golang.org/x/mod in $GOPATH/src",
)
GO_PATH = os.environ.get("GOPATH", "/usr/share/gocode")
"""The location of Go package sources. Defaults to Debian's."""
NPM = ProgramRequirement(
    "axe-core and Lighthouse",
    "accessibility and page speed checks",
    "Node.js 26 or newer from nodejs.org, then: make browser-tools",
    "brew install node, then: make browser-tools",
)
NPM_FOLDER = Path(__file__).parents[1] / "browser" / "node_modules"
PROGRAMS = {
    "pdftotext": POPPLER,
    "pdfsig": POPPLER,
    "pdftoppm": POPPLER,
    "pdfinfo": POPPLER,
    "qpdf": QPDF,
    "softhsm2-util": SOFTHSM,
    "verapdf": VERAPDF,
    "minio": MINIO,
    "nginx": NGINX,
    "javac": PDFBOX,
    "fiu-ctrl": LIBFIU,
    "caddy": CADDY,
    "dovecot": DOVECOT,
}


def missing() -> list[ProgramRequirement]:
    """Return the programs that are not installed."""
    absent = [] if chromium() else [CHROMIUM]
    if not (postgres_program("initdb") and postgres_program("postgres")):
        absent.append(POSTGRES)
    for program, requirement in PROGRAMS.items():
        if shutil.which(program) is None and requirement not in absent:
            absent.append(requirement)
    if shutil.which("go") is None or not has_go_packages():
        absent.append(GO)
    if shutil.which("node") is None or not has_npm_packages():
        absent.append(NPM)
    return absent


def has_go_packages() -> bool:
    """Return True if the sources of Go's transparency log packages are installed."""
    return (Path(GO_PATH) / "src/golang.org/x/mod/sumdb/tlog").is_dir()


def go() -> str:
    """Return the path of Go. Skips the test if Go or its packages are missing."""
    path = shutil.which("go")
    if path is None or not has_go_packages():
        pytest.skip(GO.missing)
    return path


def jars() -> str:
    """Return the class path of PDFBox and Bouncy Castle. Skips the test if they are missing."""
    require_program("javac")  # Running a source file needs the JDK.
    names = ("pdfbox2", "fontbox2", "commons-logging", "bcprov", "bcpkix", "bcutil")
    folders = (Path("/usr/share/java"), Path("/usr/local/share/java"))
    for folder in folders:
        if all((folder / f"{name}.jar").is_file() for name in names):
            return ":".join(str(folder / f"{name}.jar") for name in names)
    return pytest.skip(PDFBOX.missing)


def softhsm() -> Path:
    """Return the path of SoftHSM's PKCS#11 module. Skips the test if it is missing."""
    require_program("softhsm2-util")
    folders = ("/usr/lib/softhsm", "/usr/lib64", "/usr/local/lib/softhsm", "/opt/homebrew/lib/softhsm")
    modules = [path for folder in folders if (path := Path(folder) / "libsofthsm2.so").is_file()]
    if not modules:
        pytest.skip(SOFTHSM.missing)
    return modules[0]


def has_npm_packages() -> bool:
    """Return True if the packages in tests/browser/package.json are installed."""
    names = ("axe-core", "eslint", "lighthouse")
    return all((NPM_FOLDER / name / "package.json").is_file() for name in names)


def npm_packages() -> Path:
    """Return the folder of the npm packages. Skips the test if they are missing."""
    if shutil.which("node") is None or not has_npm_packages():
        pytest.skip(NPM.missing)
    return NPM_FOLDER


def require_program(name: str) -> str:
    """Return the path of a program in `PROGRAMS`. Skips the test if it is missing."""
    path = shutil.which(name)
    if path is None:
        pytest.skip(PROGRAMS[name].missing)
    return path
