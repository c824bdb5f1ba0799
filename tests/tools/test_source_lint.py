"""The checks for committed secrets and private models, which ``make check`` runs on the source."""

from pathlib import Path

import grimp
import pytest

from tools import source_lint


@pytest.fixture
def graph() -> grimp.ImportGraph:
    """Return an import graph in which one package's models have only permitted importers."""
    graph = grimp.ImportGraph()
    for importer in ("portal.works.lists", "portal.models"):
        graph.add_import(importer=importer, imported="portal.works.models")
    return graph


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("a.txt", "-----BEGIN PRIVATE KEY-----"),
        ("a.py", 'secret_key = "0123456789abcdef"'),
        ("a.md", "password: 'correct-horse-battery'"),
        ("a.p12", ""),
    ],
)
def test_source_lint_fails_on_private_key_or_password(tmp_path: Path, graph, capsys, name, content) -> None:
    (tmp_path / "portal").mkdir()
    (tmp_path / "portal" / name).write_text(content, "utf-8")
    assert source_lint.main(tmp_path, graph) == 1
    assert capsys.readouterr().out == f"portal/{name}: contains a key, token or password\n"


def test_source_lint_allows_model_imports_only_within_their_package(tmp_path: Path, graph, capsys) -> None:
    graph.add_import(importer="portal.works.exports", imported="portal.works.models")
    assert source_lint.main(tmp_path, graph) == 0
    graph.add_import(importer="portal.letters.service", imported="portal.works.models")
    assert source_lint.main(tmp_path, graph) == 1
    assert capsys.readouterr().out.startswith("portal.letters.service: imports portal.works.models")


def test_source_lint_fails_when_there_are_no_models(tmp_path: Path, capsys) -> None:
    assert source_lint.main(tmp_path, grimp.ImportGraph()) == 1
    assert "no models to check" in capsys.readouterr().out


@pytest.mark.parametrize(
    "line", ["from tests.works.test_views import page", "from tests.works import test_views"]
)
def test_source_lint_fails_on_import_from_a_test_module(tmp_path: Path, graph, capsys, line) -> None:
    (tmp_path / "tests").mkdir()
    (tmp_path / "tests/test_other.py").write_text(line, "utf-8")
    assert source_lint.main(tmp_path, graph) == 1
    assert capsys.readouterr().out.startswith("tests/test_other.py: imports a test module")
