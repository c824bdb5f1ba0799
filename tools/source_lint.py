"""``python -m tools.source_lint``: find secrets, forbidden imports, positional dataclasses and misspelt keys.

Prints a ``location: problem`` line for each, and then exits with status 1.
"""

import ast
import re
import sys
from collections.abc import Iterable, Iterator
from itertools import takewhile
from pathlib import Path
from typing import Final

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
_TEST_IMPORT: Final = re.compile(r"(?m)^ *((?:lazy )?(?:from|import) tests\b[^(\n]*(?:\([^)]*\))?)")
_TABLE_CLASS: Final = re.compile(r"(?m)^class (\w+)\(.*\bBase\b")
_TABLE_IMPORT_EXCEPTIONS: Final = {
    "campaigns": {
        "Amendment",
        "Correction",
        "Countersignature",
        "Countersigning",
        "Letter",
        "RollEntry",
        "Round",
        "SignatureRequest",
        "Signoff",
        "WorksList",
    },
    "privacy": {"IdempotentResponse", "SignatureRequest"},
    "rehearsal": {"SignOnLink", "SignOnRequest"},
    "sending": {"SignatureRequest", "SignOnLink", "SignOnRequest"},
    "signoffs": {"Letter", "Merged"},
}
"""The table classes that a package may import from others. The import contracts still apply."""
_MAX_POSITIONAL_FIELDS: Final = 5
_POSITIONAL_DATACLASSES: Final = {
    "DoubtfulLine",  # It is stored as a JSON array.
    "WorkRow",  # Whole catalogues are built from columns, in the order of its fields.
}
_TYPED_NAMES: Final = {
    "frame": "Frame",
    "addressee": "Addressee",
    "act": "SignoffDocument",
    "record": "FullRecord",
    "full": "FullRecord",
    "projection": "Projection",
}
"""The TypedDict that an attribute, key or variable of that name holds, unless it is annotated otherwise."""

type _Schemas = dict[str, dict[str, ast.expr]]
"""The annotation of each key, by the name of its TypedDict."""


def _holds_secret(path: Path) -> bool:
    text = path.read_text("utf-8", errors="ignore")
    return path.suffix in _KEY_SUFFIXES or any(re.search(pattern, text) for pattern in _SECRET_PATTERNS)


def find_secrets(root: Path) -> Iterator[str]:
    """Yield a problem for each shipped file that holds a key, token or password."""
    for folder in _SHIPPED_FOLDERS:
        for path in sorted((root / folder).rglob("*")):
            if path.is_file() and path.suffix not in _BINARY_SUFFIXES and _holds_secret(path):
                yield f"{path.relative_to(root)}: contains a key, token or password"


def _list_private_names(root: Path) -> set[str]:
    """Return the dotted name of each table class, and of each ``models`` module as a whole."""
    names = set()
    for path in root.glob("portal/*/**/models.py"):
        module = ".".join(path.relative_to(root).with_suffix("").parts)
        tables = _TABLE_CLASS.findall(path.read_text("utf-8"))
        names |= {module, *(f"{module}.{table}" for table in tables)}
    return names


def _iter_imported_names(path: Path) -> Iterator[str]:
    for node in ast.walk(ast.parse(path.read_text("utf-8"))):
        if isinstance(node, ast.ImportFrom):
            yield from (f"{node.module}.{alias.name}" for alias in node.names)
        elif isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)


def find_foreign_table_imports(root: Path) -> Iterator[str]:
    """Yield a problem for each import of a table class from outside its package.

    The enums and constants beside it are public. An import contract cannot tell them apart.
    """
    private_names = _list_private_names(root)
    if not private_names:
        yield "portal: no models to check"
    for path in sorted(root.glob("portal/**/*.py")):
        file = path.relative_to(root)
        exceptions = _TABLE_IMPORT_EXCEPTIONS.get(file.parts[1], ())
        for name in sorted(private_names.intersection(_iter_imported_names(path))):
            _portal, package, *_modules, imported = name.split(".")
            if package != file.parts[1] and imported not in exceptions:
                yield f"{file}: imports {name}, which is private to its package"


def _iter_test_imports(source: str) -> Iterator[str]:
    """Yield the dotted name of everything that *source* imports from the tests."""
    for statement in _TEST_IMPORT.finditer(source):
        (node,) = ast.parse(statement[1]).body
        assert isinstance(node, ast.Import | ast.ImportFrom)
        prefix = f"{node.module}." if isinstance(node, ast.ImportFrom) else ""
        yield from (prefix + alias.name for alias in node.names)


def find_forbidden_test_imports(root: Path) -> Iterator[str]:
    """Yield each import from a test module or a conftest, and each that leaves tests/support."""
    for path in sorted(root.glob("tests/**/*.py")):
        file = path.relative_to(root)
        for name in _iter_test_imports(path.read_text("utf-8")):
            if re.search(r"\.(test_|conftest\b)", name):
                yield f"{file}: imports {name}; move the shared code to a module without tests"
            elif file.is_relative_to("tests/support") and not f"{name}.".startswith("tests.support."):
                yield f"{file}: imports {name}, which is outside tests/support"


def _count_positional_fields(node: ast.ClassDef) -> int:
    """Count the fields that a dataclass declares before any ``KW_ONLY``. Any other class has none."""
    decorator = "".join(map(ast.unparse, node.decorator_list))
    if "dataclass" not in decorator or "kw_only=True" in decorator:
        return 0
    fields = [ast.unparse(statement) for statement in node.body if isinstance(statement, ast.AnnAssign)]
    leading = takewhile(lambda field: "KW_ONLY" not in field, fields)
    return sum(not re.search("ClassVar|init=False|kw_only=True", field) for field in leading)


def find_positional_dataclasses(root: Path) -> Iterator[str]:
    """Yield a problem for each dataclass with so many positional fields that callers could swap two."""
    for path in sorted([*root.glob("portal/**/*.py"), *root.glob("tools/**/*.py")]):
        text = path.read_text("utf-8")
        for node in ast.parse(text).body if "@dataclass" in text else ():
            if (
                isinstance(node, ast.ClassDef)
                and node.name not in _POSITIONAL_DATACLASSES
                and _count_positional_fields(node) > _MAX_POSITIONAL_FIELDS
            ):
                yield f"{path.relative_to(root)}: {node.name} has too many positional fields; use kw_only"


def _read_schemas(trees: Iterable[ast.Module]) -> _Schemas:
    classes = [node for tree in trees for node in tree.body if isinstance(node, ast.ClassDef)]
    schemas: _Schemas = {"TypedDict": {}}
    while found := [node for node in classes if any(ast.unparse(base) in schemas for base in node.bases)]:
        for node in found:
            classes.remove(node)
            keys = schemas.setdefault(node.name, {})
            for base in node.bases:
                keys |= schemas.get(ast.unparse(base), {})
            keys |= {ast.unparse(n.target): n.annotation for n in node.body if isinstance(n, ast.AnnAssign)}
    return schemas


def _get_annotated_type(annotation: ast.expr | None) -> str:
    """Return the name of the type in an annotation, without any ``NotRequired`` or ``| None``."""
    text = ast.unparse(annotation) if annotation else ""
    return re.sub(r"(?:NotRequired|Required|ReadOnly)\[|\]| \| None|\w+\.", "", text)


def _infer_type(node: ast.expr, variables: dict[str, str], schemas: _Schemas) -> str:
    """Return the name of an expression's type, or "" if it is not evident."""
    match node:
        case ast.Name(name):
            return variables.get(name) or _TYPED_NAMES.get(name, "")
        case ast.Attribute(attr=name):
            return _TYPED_NAMES.get(name, "")
        case ast.BoolOp(values=[first, *_]):
            return _infer_type(first, variables, schemas)
        case ast.Subscript(parent, ast.Constant(str(key))) | ast.Call(
            ast.Attribute(parent, "get"), [ast.Constant(str(key)), *_]
        ):
            return _get_annotated_type(schemas.get(_infer_type(parent, variables, schemas), {}).get(key))
    return ""


def _iter_key_lookups(function: ast.FunctionDef, schemas: _Schemas) -> Iterator[tuple[int, str, str]]:
    """Yield the line, type and key of each ``x.get("key")`` and ``"key" in x``."""
    variables: dict[str, str] = {}
    for node in ast.walk(function):
        match node:
            case ast.arg(name, annotation) | ast.AnnAssign(ast.Name(name), annotation):
                variables[name] = _get_annotated_type(annotation)
            case ast.Assign([ast.Name(name)], value) | ast.NamedExpr(ast.Name(name), value):
                variables.setdefault(name, _infer_type(value, variables, schemas))
            case ast.Call(ast.Attribute(parent, "get"), [ast.Constant(str(key)), *_]) | ast.Compare(
                ast.Constant(str(key)), [ast.In() | ast.NotIn()], [parent]
            ):
                yield node.lineno, _infer_type(parent, variables, schemas), key


def find_unknown_keys(root: Path) -> Iterator[str]:
    """Yield a problem for each ``get`` or ``in`` with a key that the TypedDict lacks.

    Mypy rejects such a key in a subscript, but here only if it makes a statement unreachable.
    """
    trees = {path: ast.parse(path.read_text("utf-8")) for path in sorted(root.glob("portal/**/*.py"))}
    schemas = _read_schemas(trees.values())
    for path, tree in trees.items():
        functions = (node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef))
        lookups = {lookup for function in functions for lookup in _iter_key_lookups(function, schemas)}
        for line, name, key in sorted(lookups):
            if name in schemas and key not in schemas[name]:
                yield f"{path.relative_to(root)}:{line}: {name} has no key {key!r}"


def main(root: Path = ROOT) -> int:
    """Print the problems. Return 1 if there are any."""
    problems = [
        *find_secrets(root),
        *find_foreign_table_imports(root),
        *find_forbidden_test_imports(root),
        *find_positional_dataclasses(root),
        *find_unknown_keys(root),
    ]
    for problem in problems:
        print(problem)
    return int(bool(problems))


if __name__ == "__main__":
    sys.exit(main())
