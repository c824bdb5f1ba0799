"""``python -m tools.untranslated``: find user-visible text that bypasses translation.

Checks templates (their own text and the strings in their expressions), form labels and the messages in the
application's Python source. Prints a ``path: problem`` line for each, and then exits with status 1.
"""

import ast
import inspect
import re
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Final

from jinja2 import Environment, nodes

from portal.config.settings import ROOT
from portal.core import errors
from portal.web.responses import flash_and_redirect

SAME_IN_EVERY_LANGUAGE: Final = (
    "予行",
    "REHEARSAL",
    "SHA-256",
    "Authorization: Bearer",
    "Subject:",
    "PDF",
    "CSV",
    "JSON",
    "XLSX",
    "LEI",
)
_STYLE_GUIDE_FILES: Final = {"styleguide.html", "styleguide.py"}
"""The style guide is for developers. The strings that it passes to components are examples."""
_WORD: Final = re.compile(r"[^\W\d_]{2,}")
_JINJA: Final = Environment(extensions=["jinja2.ext.i18n"], autoescape=True)


def _has_words(text: str) -> bool:
    """Return True if *text* has a word that needs translation, apart from its markup."""
    plain = re.sub(r"<[^>]*>| [\w-]+=\"[^\"]*\"", " ", text)
    if "@" in plain or plain in _KNOWN_CODES:  # An example address, or a keyword of CSS or a format.
        return False
    for term in SAME_IN_EVERY_LANGUAGE:
        plain = plain.replace(term, " ")
    return _WORD.search(plain) is not None


# --- Template text ---

_TEXT_ATTRIBUTE: Final = re.compile(
    r"""\b(?:alt|title|placeholder|aria-label|label|summary)\s*=\s*["']([^"'\0]*)["']"""
)


def _extract_static_text(source: str) -> str:
    """Return a template's output outside ``trans`` blocks, with NUL in place of each expression."""
    parts, in_tag, in_trans = [], False, False
    for _line, kind, value in _JINJA.lex(source):
        if kind == "name" and in_tag and value in {"trans", "endtrans"}:
            in_trans = value == "trans"
        elif kind in {"block_begin", "block_end"}:
            in_tag = kind == "block_begin"
        elif kind == "variable_begin":
            parts.append("\0")
        elif kind == "data" and not in_trans:
            parts.append(value)
    return "".join(parts)


def find_template_words(source: str) -> list[str]:
    """Return the untranslated words in a template's content and its user-visible attributes."""
    text = re.sub(r"<!--.*?-->", " ", _extract_static_text(source), flags=re.DOTALL)
    text = re.sub(r"\0(?:/[\w.-]*\0?)+", " ", text, flags=re.ASCII)  # A URL in an email.
    content = re.sub(r"<(code|pre)\b[^>]*>.*?</\1>", " ", text, flags=re.DOTALL)
    content = re.sub(r"<[^>]*>", " ", content)
    content = re.sub(r"&[a-z#0-9]+;", " ", content)
    for term in SAME_IN_EVERY_LANGUAGE:
        content = content.replace(term, " ")
    return [word for part in [content, *_TEXT_ATTRIBUTE.findall(text)] for word in _WORD.findall(part)]


# --- Strings in template expressions ---

_GETTEXT_FUNCTIONS: Final = {"_", "gettext", "ngettext", "pgettext", "npgettext"}
_FUNCTIONS_WITHOUT_TEXT: Final = {"url_for", "asset", "may", "namespace", "csrf_token", "at"}
_IDENTIFIER: Final = re.compile(r"[a-z0-9_.:#/%?\[\]{}=,+-]*")
_KNOWN_CODES: Final = {"light dark", "{#facts}", "sha256:"}
_TEXT_PARAMETERS: Final = {
    "title", "eyebrow", "intro", "label", "hint", "caption", "text", "term", "terms", "pairs", "idle",
    "empty", "summary", "alt", "description", "heading",
}  # fmt: skip


@cache
def _load_component_parameters() -> dict[str, list[str]]:
    """Return the parameter names of each component macro, in order."""
    tree = _JINJA.parse((ROOT / "templates" / "components.html").read_text(encoding="utf-8"))
    return {macro.name: [argument.name for argument in macro.args] for macro in tree.find_all(nodes.Macro)}


def _list_operands(node: nodes.Node) -> list[nodes.Node | None]:
    """Return the subexpressions that can become part of the value of *node*. Calls have none."""
    if isinstance(node, nodes.CondExpr):
        return [node.expr1, node.expr2]
    if isinstance(node, nodes.Filter):
        return [node.node, *(node.args if node.name in {"default", "d"} else ())]
    if isinstance(node, nodes.List | nodes.Tuple | nodes.Concat | nodes.Or | nodes.And | nodes.Add):
        return [*node.iter_child_nodes()]
    if isinstance(node, nodes.Dict):
        return [pair.value for pair in node.items]
    if isinstance(node, nodes.Getitem):  # {"open": "Open"}[state]
        return [node.node]
    return []


def _iter_possible_texts(node: nodes.Node) -> Iterator[str]:
    """Yield the string literals with words that *node* can evaluate to."""
    if isinstance(node, nodes.Const) and isinstance(node.value, str) and _has_words(node.value):
        yield node.value
    for operand in _list_operands(node):
        if operand is not None:
            yield from _iter_possible_texts(operand)


def _is_prose(text: str) -> bool:
    """Return True if *text* is prose in any context, unlike an identifier such as ``works.show``."""
    return _has_words(text) and not _IDENTIFIER.fullmatch(text) and not text.startswith(("<", "&"))


def _iter_component_texts(name: str, call: nodes.Call) -> Iterator[str]:
    """Yield the literals in a call's user-visible arguments, if *name* is a component."""
    parameters = _load_component_parameters().get(name)
    if parameters is None or name in _FUNCTIONS_WITHOUT_TEXT:
        return
    arguments = [*zip(parameters, call.args, strict=False), *((kw.key, kw.value) for kw in call.kwargs)]
    for parameter, value in arguments:
        if parameter in _TEXT_PARAMETERS:
            yield from _iter_possible_texts(value)


def _iter_template_strings(node: nodes.Node) -> Iterator[str]:
    if isinstance(node, nodes.Compare):  # A value is compared with a code, not with text.
        return
    if isinstance(node, nodes.Output):
        for child in node.nodes:
            yield from _iter_possible_texts(child)
    elif isinstance(node, nodes.Call):
        name = node.node.name if isinstance(node.node, nodes.Name) else getattr(node.node, "attr", "")
        if name in _GETTEXT_FUNCTIONS:
            return
        yield from _iter_component_texts(name, node)
    elif isinstance(node, nodes.Const) and isinstance(node.value, str) and _is_prose(node.value):
        yield node.value
    for descendant in node.iter_child_nodes():
        yield from _iter_template_strings(descendant)


def find_template_strings(source: str) -> list[str]:
    """Return the untranslated strings that a template prints, assigns or passes to a component."""
    return list(dict.fromkeys(_iter_template_strings(_JINJA.parse(source))))


# --- Python source ---

_MESSAGE_CALLS: Final = {
    *("flash", "ValidationError", "InputRequired", "DataRequired", "Markup"),
    *(
        name
        for name, value in vars(errors).items()
        if inspect.isclass(value) and issubclass(value, errors.PortalError)
    ),
    errors.FieldError.__name__,
    flash_and_redirect.__name__,
}


def _iter_calls(tree: ast.AST) -> Iterator[tuple[str, ast.Call]]:
    for node in ast.walk(tree):
        if isinstance(node, ast.Call):
            yield node.func.id if isinstance(node.func, ast.Name) else getattr(node.func, "attr", ""), node


def _get_string(node: ast.AST) -> str:
    """Return the value of a string literal, or an empty string for any other node."""
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else ""


def find_form_labels(tree: ast.Module) -> list[str]:
    """Return the untranslated labels, descriptions and validator messages of form fields."""
    labels = []
    for name, call in _iter_calls(tree):
        if name.endswith("Field") and call.args:
            labels.append(_get_string(call.args[0]))
        for keyword in call.keywords:
            text = _get_string(keyword.value)
            if keyword.arg in {"label", "description", "message"} and _WORD.search(text):
                labels.append(text)
    return [label for label in labels if label and label not in SAME_IN_EVERY_LANGUAGE]


def _list_python_strings(node: ast.AST) -> list[str]:
    if isinstance(node, ast.JoinedStr):
        return ["".join(map(_get_string, node.values))]
    if isinstance(node, ast.IfExp):
        return [*_list_python_strings(node.body), *_list_python_strings(node.orelse)]
    if isinstance(node, ast.BinOp):
        return [*_list_python_strings(node.left), *_list_python_strings(node.right)]
    return [_get_string(node)]


def find_python_messages(tree: ast.Module) -> list[str]:
    """Return the untranslated strings in flash messages, errors, choice labels and markup."""
    expressions: list[ast.expr] = []
    for name, call in _iter_calls(tree):
        if name in _MESSAGE_CALLS:
            position = 1 if name == "FieldError" else 0
            expressions += call.args[position : position + 1]
        expressions += [
            choice.elts[1]
            for keyword in call.keywords
            if keyword.arg == "choices"
            for choice in ast.walk(keyword.value)
            if isinstance(choice, ast.Tuple) and len(choice.elts) == 2
        ]
    texts = [text for expression in expressions for text in _list_python_strings(expression)]
    return [text for text in texts if _has_words(re.sub(r"\{[^}]*\}", " ", text))]


# --- Command ---


def _check_template(path: Path) -> Iterator[str]:
    source = path.read_text(encoding="utf-8")
    if words := find_template_words(source):
        yield f"untranslated text: {' '.join(words)!r}"
    if path.name not in _STYLE_GUIDE_FILES:
        yield from (f"untranslated string: {text!r}" for text in find_template_strings(source))


def _check_module(path: Path) -> Iterator[str]:
    source = path.read_text(encoding="utf-8")
    tree = ast.parse(source, path)
    if "wtforms" in source:
        yield from (f"untranslated form label: {text!r}" for text in find_form_labels(tree))
    if path.name not in _STYLE_GUIDE_FILES:
        yield from (f"untranslated message: {text!r}" for text in find_python_messages(tree))


def main(root: Path = ROOT) -> int:
    """Print the problems in the checkout at *root*. Return 1 if there are any, or nothing to check."""
    problems = []
    for folder, pattern, check in (("templates", "*.*", _check_template), ("portal", "*.py", _check_module)):
        paths = sorted((root / folder).rglob(pattern))
        if not paths:
            problems.append(f"{folder}: no files to check")
        problems += [f"{path.relative_to(root)}: {problem}" for path in paths for problem in check(path)]
    for problem in problems:
        print(problem)
    return int(bool(problems))


if __name__ == "__main__":
    sys.exit(main())
