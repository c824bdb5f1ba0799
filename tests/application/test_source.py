"""Static checks for unsafe constructs in the application's source (OWASP ASVS 5.0: V1, V11, V14)."""

import ast
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

from portal.config.settings import ROOT

FILES = sorted((ROOT / "portal").rglob("*.py"))
CODE_EXECUTION = {"eval", "exec", "compile", "__import__"}
SHELLS = {"system", "popen", "getoutput", "getstatusoutput"}
UNSAFE_MODULES = {"pickle", "marshal", "shelve", "dill", "yaml", "random"}
NON_SECRET_RANDOM = {("portal/jobs/queue.py", "random"), ("portal/api/webhooks/delivery.py", "random")}
"""Jitter for retries."""
SQL_FUNCTIONS = {"text", "exec_driver_sql", "execute", "scalar", "scalars"}
DYNAMIC_SQL_MODULES = {
    "portal/campaigns/case_facts.py",  # Creates views from its own constants.
    *(f"portal/db/{name}.py" for name in ("statements", "engines", "migrations")),
    "portal/ops/backup/dump.py",
    # These give DuckDB only constants and column numbers.
    *(f"portal/works/published_lists/{name}.py" for name in ("candidates", "scan", "sources")),
}
"""These build statements from table and column names, to configure SQLite and to read or fill any table."""


@cache
def list_calls_and_imports(path: Path) -> list[ast.AST]:
    nodes = ast.walk(ast.parse(path.read_text("utf-8")))
    return [node for node in nodes if isinstance(node, ast.Call | ast.Import | ast.ImportFrom)]


def iter_calls() -> Iterator[tuple[str, ast.Call, str]]:
    """Yield the file, node and function name of every call in the application."""
    for path in FILES:
        relative = path.relative_to(ROOT).as_posix()
        for node in list_calls_and_imports(path):
            if isinstance(node, ast.Call):
                name = node.func.id if isinstance(node.func, ast.Name) else getattr(node.func, "attr", "")
                yield relative, node, name


def _is_built_string(node: ast.AST) -> bool:
    """Return True if a string is built by formatting or concatenation."""
    return isinstance(node, ast.JoinedStr | ast.BinOp) or (
        isinstance(node, ast.Call) and getattr(node.func, "attr", "") == "format"
    )


@pytest.mark.integration
@pytest.mark.asvs("1.2.4")
def test_source_builds_no_sql_by_string_formatting() -> None:
    matches = [
        f"{path}:{call.lineno}"
        for path, call, name in iter_calls()
        if name in SQL_FUNCTIONS
        and call.args
        and _is_built_string(call.args[0])
        and path not in DYNAMIC_SQL_MODULES
        and not path.startswith("portal/lib/pdf/")
    ]
    assert matches == []


@pytest.mark.integration
@pytest.mark.asvs("1.3.2", "1.3.7")
def test_source_never_evaluates_strings_as_code_or_templates() -> None:
    matches = [
        f"{path}:{call.lineno}"
        for path, call, name in iter_calls()
        if (isinstance(call.func, ast.Name) and name in CODE_EXECUTION)
        or name in {"render_template_string", "from_string"}
    ]
    assert matches == []


@pytest.mark.integration
@pytest.mark.asvs("1.2.5")
def test_source_runs_no_command_through_a_shell() -> None:
    matches = [
        f"{path}:{call.lineno}"
        for path, call, name in iter_calls()
        if name in SHELLS or any(keyword.arg == "shell" for keyword in call.keywords)
    ]
    assert matches == []


def iter_imported_packages(path: Path) -> Iterator[str]:
    for node in list_calls_and_imports(path):
        if isinstance(node, ast.Import):
            yield from (alias.name.partition(".")[0] for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module:
            yield node.module.partition(".")[0]


@pytest.mark.integration
@pytest.mark.asvs("1.5.2", "11.5.1")
def test_source_imports_no_unsafe_deserializer_and_uses_random_only_for_jitter() -> None:
    matches = {
        (path.relative_to(ROOT).as_posix(), name)
        for path in FILES
        for name in iter_imported_packages(path)
        if name in UNSAFE_MODULES
    }
    assert matches == NON_SECRET_RANDOM


@pytest.mark.integration
@pytest.mark.asvs("11.4.1")
def test_source_does_not_use_md5_or_sha1_for_security() -> None:
    matches = [
        f"{path}:{call.lineno}"
        for path, call, name in iter_calls()
        if name in {"md5", "sha1"} and not any(keyword.arg == "usedforsecurity" for keyword in call.keywords)
    ]
    assert matches == []


@pytest.mark.integration
@pytest.mark.asvs("1.2.9")
def test_only_listed_modules_interpolate_unescaped_text_into_regexes() -> None:
    """A pattern is a literal, or interpolates only escaped text or the application's own constants."""
    functions = {"compile", "sub", "subn", "search", "match", "fullmatch", "findall", "finditer", "split"}
    matches = {
        path
        for path, call, name in iter_calls()
        if name in functions
        and ast.unparse(call.func) == f"re.{name}"
        and isinstance(call.args[0], ast.JoinedStr)
        and "re.escape" not in ast.unparse(call.args[0])
    }
    assert matches <= {
        "portal/works/fields/identifier_cleanup.py",  # Interpolates the names of its own schemes.
        "portal/letters/privacy.py",  # Escapes each word first.
        "portal/drafting/name_lines.py",  # Interpolates its own pattern of job titles.
        # These combine constant parts of a pattern.
        "portal/signoffs/corrections/recipient_names.py",
        "portal/lib/name_changes.py",
        "portal/drafting/imports/assembly.py",
        "portal/drafting/imports/ending.py",
        "portal/drafting/imports/letterhead.py",
        "portal/drafting/imports/pdf_signatories.py",
        "portal/lib/pdf/uploads/paragraphs.py",
        "portal/drafting/imports/conventions.py",
        "portal/drafting/imports/titles.py",
        "portal/drafting/imports/spacing.py",
        "portal/drafting/imports/head.py",
        "portal/document/plain_text.py",
        "portal/document/sentences.py",
        "portal/works/matching/identity.py",
        "portal/works/matching/loose_keys.py",
        "portal/works/fields/work.py",
        "portal/works/published_lists/matching.py",
        "portal/letters/pdf/parts/conventions.py",
        "portal/letters/pdf/parts/letter_text.py",
        "portal/lib/pdf/text/line_breaks.py",
        "portal/document/markup.py",
        "portal/document/inline.py",
        "portal/document/diff.py",
        "portal/document/quantities.py",
        "portal/table_imports/contacts/addresses.py",
        "portal/table_imports/contacts/splitter.py",
        "portal/lib/mentions.py",
        "portal/notifications/graph/sign_in.py",
        "portal/lib/pdf/text/sequences.py",
        "portal/table_imports/tables/skipped_rows.py",
        "portal/table_imports/tables/values/dates.py",
        "portal/works/fields/territories.py",
        "portal/signoffs/signed_works/typed_titles.py",
        "portal/drafting/readiness/consistency_checks.py",
    }


@pytest.mark.asvs("1.2.3")
def test_script_tags_appear_only_in_known_templates() -> None:
    """Scripts are separate files. Pages pass data to them in attributes, which are escaped."""
    templates = sorted((ROOT / "templates").rglob("*.html"))
    matches = [path.name for path in templates if "<script" in path.read_text("utf-8")]
    assert matches == ["base.html", "editor_assets.html", "signature.html"]
    assert '<script src="{{ script_address() }}" defer></script>' in (ROOT / "templates/base.html").read_text(
        "utf-8"
    )
