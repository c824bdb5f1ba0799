"""``python -m tools.source_lint``: find committed secrets, and imports of private models and of test modules.

Prints a ``location: problem`` line for each, and then exits with status 1.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import grimp

from portal.config.settings import ROOT

_SHIPPED_FOLDERS: Final = ("portal", "templates", "static", "migrations", "docs")
"""The tests are not searched, because their credentials give access to nothing."""
_KEY_SUFFIXES: Final = {".p12", ".pfx", ".key", ".pem"}
_BINARY_SUFFIXES: Final = {".pyc", ".png", ".ttf", ".otf"}
_SECRET_PATTERNS: Final = (
    "-----BEGIN [A-Z ]*PRIVATE KEY-----",
    r"\b(?:AKIA|ghp_|glpat-|xox[bp]-|sk_live_)\w{10,}",
    r"""(?i)\b(?:secret_key|password|passphrase|client_secret)["']?\s*[:=]\s*["'][^"'{}<>%$ ]{16,}["']""",
)
_TEST_MODULE_IMPORT: Final = re.compile(r"(?m)^ *(?:from|import) tests\b[\w.]*(?:\.| import (?:.*, )?)test_")


def _holds_secret(path: Path) -> bool:
    text = path.read_text("utf-8", errors="ignore")
    return path.suffix in _KEY_SUFFIXES or any(re.search(pattern, text) for pattern in _SECRET_PATTERNS)


def find_secrets(root: Path) -> Iterator[str]:
    """Yield a problem for each shipped file that holds a key, token or password."""
    for folder in _SHIPPED_FOLDERS:
        for path in sorted((root / folder).rglob("*")):
            if path.is_file() and path.suffix not in _BINARY_SUFFIXES and _holds_secret(path):
                yield f"{path.relative_to(root)}: contains a key, token or password"


def find_foreign_model_imports(graph: grimp.ImportGraph) -> Iterator[str]:
    """Yield a problem for each import of a package's models from outside, which must call its service.

    An import contract's wildcards cannot express "the same package".
    """
    models = graph.find_matching_modules("portal.*.models")
    if not models:
        yield "portal: no models to check"
    for module in sorted(models):
        package = module.split(".")[1]
        allowed = (f"portal.{package}.", "portal.models")
        for importer in sorted(graph.find_modules_that_directly_import(module)):
            if not importer.startswith(allowed):
                yield f"{importer}: imports {module}, which is private to its package"


def find_test_module_imports(root: Path) -> Iterator[str]:
    """Yield a problem for each file that imports from a test module."""
    for path in sorted(root.glob("tests/**/*.py")):
        if _TEST_MODULE_IMPORT.search(path.read_text("utf-8")):
            yield f"{path.relative_to(root)}: imports a test module; move the shared code to tests/support"


def main(root: Path = ROOT, graph: grimp.ImportGraph | None = None) -> int:
    """Print the problems. Return 1 if there are any."""
    graph = grimp.build_graph("portal", cache_dir=None) if graph is None else graph
    problems = [*find_secrets(root), *find_foreign_model_imports(graph), *find_test_module_imports(root)]
    for problem in problems:
        print(problem)
    return int(bool(problems))


if __name__ == "__main__":
    sys.exit(main())
