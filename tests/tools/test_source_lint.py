"""The checks for committed secrets, private tables and misspelt keys, which ``make check`` runs on the source."""

from pathlib import Path

import pytest

from tools import source_lint


def write_file(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, "utf-8")


@pytest.fixture
def root(tmp_path: Path) -> Path:
    """Return a project without problems, in which two ``models`` modules have tables and an enum."""
    for folder in ("works", "signoffs/sign_on"):
        models = "class State(StrEnum): ...\nclass Row(Base): ...\nclass SignOnLink(Base): ..."
        write_file(tmp_path / "portal" / folder / "models.py", models)
    return tmp_path


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("a.txt", "-----BEGIN PRIVATE KEY-----"),
        ("a.py", 'secret_key = "0123456789abcdef"'),
        ("a.md", "password: 'correct-horse-battery'"),
        ("a.p12", ""),
    ],
)
def test_source_lint_fails_on_private_key_or_password(root: Path, capsys, name, content) -> None:
    write_file(root / "portal" / name, content)
    assert source_lint.main(root) == 1
    assert capsys.readouterr().out == f"portal/{name}: contains a key, token or password\n"


@pytest.mark.parametrize(
    ("file", "line", "status"),
    [
        ("works/exports.py", "from portal.works.models import Row", 0),
        ("letters/service.py", "from portal.works.models import State", 0),
        ("letters/service.py", "from portal.works.models import Row, State", 1),
        ("letters/service.py", "from portal.signoffs.sign_on.models import Row as Other", 1),
        ("letters/service.py", "from portal.works import models", 1),
        ("letters/service.py", "import portal.works.models", 1),
        ("rehearsal/demo_letter.py", "from portal.signoffs.sign_on.models import SignOnLink", 0),
        ("rehearsal/demo_letter.py", "from portal.signoffs.sign_on.models import Row", 1),
    ],
)
def test_source_lint_keeps_table_classes_private(root: Path, capsys, file, line, status) -> None:
    write_file(root / "portal" / file, line)
    assert source_lint.main(root) == status
    assert capsys.readouterr().out.count(f"portal/{file}: imports portal.") == status


@pytest.mark.parametrize(
    ("decorator", "ending", "status"),
    [
        ("@dataclass(frozen=True)", "f: str", 1),
        ("@dataclass", "f: str; _: KW_ONLY; g: str", 1),
        ("@dataclass", "f: ClassVar[str]", 0),
        ("@dataclass", "_: KW_ONLY; f: str", 0),
        ("@dataclass(kw_only=True)", "f: str", 0),
    ],
)
def test_source_lint_allows_five_positional_fields(root: Path, capsys, decorator, ending, status) -> None:
    fields = "a: str; b: str; c: str; d: str; e: str"
    write_file(root / "portal/views.py", f"{decorator}\nclass View: {fields}; {ending}")
    assert source_lint.main(root) == status
    assert capsys.readouterr().out.count("portal/views.py: View has too many positional fields") == status


def test_source_lint_fails_when_there_are_no_models(tmp_path: Path, capsys) -> None:
    assert source_lint.main(tmp_path) == 1
    assert "no models to check" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("file", "line", "name"),
    [
        ("test_other.py", "from tests.works.test_views import page", "works.test_views.page"),
        ("test_other.py", "from tests.works import test_views", "works.test_views"),
        ("test_other.py", "from tests.works import (\n    rows,\n    conftest,\n)", "works.conftest"),
        ("test_other.py", "import tests.conftest", "conftest"),
        ("support/rows.py", "from tests.works.lists import ROWS", "works.lists.ROWS"),
    ],
)
def test_source_lint_fails_on_a_forbidden_import_between_tests(root: Path, capsys, file, line, name) -> None:
    write_file(root / "tests" / file, line)
    assert source_lint.main(root) == 1
    assert capsys.readouterr().out.startswith(f"tests/{file}: imports tests.{name}")


SCHEMAS = """
class FullRecord(TypedDict):
    salt: str
class Projection(TypedDict):
    edition: str
class Addressee(TypedDict):
    names: dict[str, str]
class Shared(TypedDict):
    addressee: NotRequired[Addressee | None]
class Frame(Shared, closed=True):
    order: str
"""


@pytest.mark.parametrize(
    ("code", "problem"),
    [
        ('def f(issue): "suplements" in issue.record', "FullRecord has no key 'suplements'"),
        ('def f(view): view.projection.get("salt")', "Projection has no key 'salt'"),
        ('def f(frame): frame.get("adressee")', "Frame has no key 'adressee'"),
        ('def f(view): "adressee" not in view.frame', "Frame has no key 'adressee'"),
        ('def f(old: Frame | None): (old or {}).get("ordr")', "Frame has no key 'ordr'"),
        ('def f(frame): to = frame["addressee"]; to.get("name")', "Addressee has no key 'name'"),
        ('def f(frame): frame.get("addressee", {}).get("names", {}).get("en")', None),
        ('def f(frame: dict[str, str]): frame.get("width")', None),
    ],
)
def test_source_lint_fails_on_key_that_typed_dict_lacks(root: Path, capsys, code, problem) -> None:
    write_file(root / "portal/core/schemas.py", SCHEMAS)
    write_file(root / "portal/core/reader.py", code)
    assert source_lint.main(root) == bool(problem)
    assert capsys.readouterr().out == (f"portal/core/reader.py:1: {problem}\n" if problem else "")
