"""Find the POST forms in the templates' source, so that no state of a page can hide one."""

import inspect
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from types import FunctionType

from portal.config.settings import ROOT

TEMPLATES = ROOT / "templates"
TARGETS = {
    "drafting/brief_step.html": "drafting.brief_step",
    "drafting/talk.html": "drafting.moderate_comment drafting.moderate_proposal",
    "evidence/notice.html": "evidence.notice",
    "identity/oidc_unverified.html": "members.invitation",
    "people/form.html": "people.add_person people.choose_signer people.correct_person people.remove_person",
    "sending/add_signer.html": "sending.add_signer",
    "signoffs/request_signer.html": "signoffs.request_signer",
    "signoffs/sign_continue.html": "signoffs.link",
    "signoffs/signing.html": "signoffs.link signoffs.sign",
    "table_imports/preview.html": "members.import works.read_again",
    "works/about.html": "works.own_changes works.submitted_changes",
}
"""Where a template's forms post, if neither the form nor the view that renders it shows that."""
_FORM = re.compile(r'(<form\s[^<]*?method="post".*?>)\s*$.*?</form>', re.DOTALL | re.MULTILINE)
_COMPONENT = re.compile(r"\bui\.(?:action|confirm)\(.*?(?:\}\}\s*$|%\})", re.DOTALL | re.MULTILINE)
_INCLUDE = re.compile(r'\{% include "([^"]+)" %\}')
_TARGET = re.compile(r'action="(\{\{.*?\}\})')
_STRING = re.compile(r"""(["'])(.*?)\1""")
_BUTTON = re.compile(r"ui\.button\(|<button\b")
_LABEL = re.compile(r'(?:_|ngettext)\(\s*"([^"]+)"')
_INPUT = re.compile(r"ui\.(?:field|file_drop|proof|table|pick)\(|<(?:textarea|select)\b")


@dataclass(frozen=True)
class TemplateForm:
    """A form in a template. *endpoints* is empty if the source does not show where it posts."""

    template: str
    label: str
    """The English label of its first button."""
    endpoints: frozenset[str]
    names_readers: bool


def find_forms(views: Mapping[str, FunctionType]) -> list[TemplateForm]:
    """Return the forms of all pages. *views* has the view of each endpoint that accepts a POST."""
    rendered = {endpoint: _list_strings(inspect.unwrap(view), set()) for endpoint, view in views.items()}
    forms = []
    for path in sorted(TEMPLATES.rglob("*.html")):
        name = path.relative_to(TEMPLATES).as_posix()
        if name not in {"components.html", "styleguide.html"}:
            own = frozenset(endpoint for endpoint, strings in rendered.items() if name in strings)
            forms += parse_forms(
                name, path.read_text("utf-8"), frozenset(views), own.union(TARGETS.get(name, "").split())
            )
    return forms


def parse_forms(
    name: str, source: str, endpoints: frozenset[str], own: frozenset[str]
) -> Iterator[TemplateForm]:
    """Yield a template's forms. One that names none of the *endpoints* posts to the page's *own* views."""

    def resolve(expression: str, position: int) -> frozenset[str]:
        expression += _find_assignments(expression, source[:position])
        blueprint = name.partition("/")[0]
        strings = (text for _quote, text in _STRING.findall(expression))
        return endpoints & {blueprint + text if text.startswith(".") else text for text in strings}

    for match in _FORM.finditer(source):
        text = _INCLUDE.sub(lambda include: (TEMPLATES / include[1]).read_text("utf-8"), match[0])
        targets = resolve(" ".join(_TARGET.findall(match[1])), match.start()) or own
        targets |= resolve(" ".join(_TARGET.findall(text)), match.start())
        button = _BUTTON.search(text)
        yield TemplateForm(
            name, _find_label(text[button.start() :]) if button else "", targets, _has_readers(text)
        )
    for match in _COMPONENT.finditer(source):
        targets = resolve(match[0].partition("(")[2], match.start()) or own
        yield TemplateForm(name, _find_label(match[0]), targets, "readers=" in match[0])


def _has_readers(form: str) -> bool:
    """Return True if a button follows the form's last `ui.readers`, with no field between them."""
    _, is_called, rest = form.rpartition("ui.readers(")
    button = _BUTTON.search(rest)
    return bool(is_called and button and not _INPUT.search(rest, 0, button.start()))


def _find_label(source: str) -> str:
    match = _LABEL.search(source)
    return match[1] if match else ""


def _find_assignments(expression: str, before: str) -> str:
    """Return the last assignment of a URL to each variable in *expression*."""
    assignments = {
        variable: value
        for variables, value in re.findall(r"\{% set ([\w, ]+) = (.*?)%\}", before, re.DOTALL)
        for variable in variables.split(", ")
        if "url_for(" in value
    }
    return " ".join(assignments.get(word, "") for word in re.findall(r"\w+", _STRING.sub("", expression)))


def _list_strings(function: FunctionType, seen: set[FunctionType]) -> set[object]:
    """Return the constants in *function* and in the functions of its module that it calls."""
    seen.add(function)
    constants = set(function.__code__.co_consts)
    for name in function.__code__.co_names:
        called = dict.get(function.__globals__, name)
        if (
            isinstance(called, FunctionType)
            and called.__module__ == function.__module__
            and called not in seen
        ):
            constants |= _list_strings(called, seen)
    return constants
