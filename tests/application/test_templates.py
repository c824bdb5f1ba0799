"""Every text that a person reads is translatable: in templates, and in the labels of forms."""

import ast
import inspect
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest
from jinja2 import Environment, nodes

from portal.config import ROOT
from portal.core import errors
from portal.web.responses import flash_and_redirect

TEMPLATES = sorted((ROOT / "templates").rglob("*.*"))
FORMS = sorted(
    path for path in (ROOT / "portal").rglob("*.py") if "wtforms" in path.read_text(encoding="utf-8")
)
SAME_IN_EVERY_LANGUAGE = (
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
_LETTERS = re.compile(r"[^\W\d_]{2,}")
_SPOKEN = re.compile(r"""\b(?:alt|title|placeholder|aria-label|label|summary)\s*=\s*["']([^"'\0]*)["']""")


def literal_text(source: str) -> str:
    """What a template writes itself, outside tags and translations; values it fills in are NUL."""
    written, inside, silent = [], False, 0
    for _line, kind, value in Environment(extensions=["jinja2.ext.i18n"], autoescape=True).lex(source):
        if kind == "name" and value == "trans" and inside:
            silent = 1
        elif kind == "name" and value == "endtrans" and inside:
            silent = 0
        elif kind == "block_begin":
            inside = True
        elif kind == "block_end":
            inside = False
        elif kind == "variable_begin":
            written.append("\0")
        elif kind == "data" and not silent:
            written.append(value)
    return "".join(written)


def untranslated(source: str) -> list[str]:
    text = literal_text(source)
    text = re.sub(r"<!--.*?-->", " ", text, flags=re.DOTALL)
    text = re.sub(r"\0(?:/[\w.-]*\0?)+", " ", text, flags=re.ASCII)  # an address in a mail
    spoken = _SPOKEN.findall(text)
    shown = re.sub(r"<(code|pre)\b[^>]*>.*?</\1>", " ", text, flags=re.DOTALL)
    shown = re.sub(r"<[^>]*>", " ", shown)
    shown = re.sub(r"&[a-z#0-9]+;", " ", shown)
    for words in SAME_IN_EVERY_LANGUAGE:
        shown = shown.replace(words, " ")
    return [word for text in [shown, *spoken] for word in _LETTERS.findall(text)]


@pytest.mark.parametrize("path", TEMPLATES, ids=lambda path: str(path.relative_to(ROOT / "templates")))
def test_templates_speak_through_translations(path: Path) -> None:
    assert untranslated(path.read_text(encoding="utf-8")) == []


@pytest.mark.parametrize(
    ("source", "words"),
    [
        ("<p>{{ _('Fine') }}</p>", []),
        ("<p>Not fine</p>", ["Not", "fine"]),
        ("{% trans %}Fine <b>too</b>{% endtrans %}<b>bad</b>", ["bad"]),
        ("{% trans n=1 %}One{% pluralize %}{{ n }} things{% endtrans %}", []),
        ('<img alt="A dog" src="{{ x }}">', ["dog"]),
        ('<img alt="{{ _("A dog") }}" class="big dog">', []),
        ("{# a comment #}<!-- another --><code>x-y</code>&nbsp;·", []),
        ("{% if a %}yes{% endif %}", ["yes"]),
        ("<p>髙橋</p>", ["髙橋"]),
        ("{{ base_url }}/rounds/{{ id }}/sign\n", []),
        ("{{ base_url }}/rounds/{{ id }} open", ["open"]),
    ],
)
def test_the_check_itself(source: str, words: list[str]) -> None:
    assert untranslated(source) == words


def bare_labels(tree: ast.Module) -> list[str]:
    """Fields of forms, and validators' messages, that are given a text as it stands."""
    bare = []
    for call in ast.walk(tree):
        if not isinstance(call, ast.Call):
            continue
        name = call.func.id if isinstance(call.func, ast.Name) else getattr(call.func, "attr", "")
        if (
            name.endswith("Field")
            and call.args
            and isinstance(call.args[0], ast.Constant)
            and isinstance(call.args[0].value, str)
        ):
            bare.append(call.args[0].value)
        for keyword in call.keywords:
            if (
                keyword.arg in {"label", "description", "message"}
                and isinstance(keyword.value, ast.Constant)
                and _LETTERS.search(str(keyword.value.value))
                and isinstance(keyword.value.value, str)
            ):
                bare.append(keyword.value.value)
    return [text for text in bare if text and text not in SAME_IN_EVERY_LANGUAGE]


@pytest.mark.parametrize("path", FORMS, ids=lambda path: str(path.relative_to(ROOT / "portal")))
def test_labels_of_forms_are_translatable(path: Path) -> None:
    assert bare_labels(ast.parse(path.read_text(encoding="utf-8"))) == []


def test_labels_check_itself() -> None:
    source = (
        "a = StringField('Name')\nb = StringField(_l('Name'))\nc = X(message='Too long')\nd = HiddenField()"
    )
    assert sorted(bare_labels(ast.parse(source))) == ["Name", "Too long"]


# --- texts inside of tags ---------------------------------------------------------------------------

_TRANSLATES = {"_", "gettext", "ngettext", "pgettext", "npgettext"}
_CODE_CALLS = {"url_for", "asset", "may", "namespace", "csrf_token", "at"}
_TOKEN = re.compile(r"[a-z0-9_.:#/%\[\]{}=,+-]*")
_CODES = {"light dark", "{#facts}", "sha256:"}
_SPOKEN_PARAMETERS = {
    "title", "eyebrow", "asked", "label", "hint", "caption", "text", "term", "terms", "pairs", "idle", "empty",
    "summary", "alt", "description", "heading",
}  # fmt: skip
COMPONENTS = ROOT / "templates" / "components.html"


@cache
def macros() -> dict[str, list[str]]:
    """The parameters of every component, in order."""
    tree = Environment(extensions=["jinja2.ext.i18n"], autoescape=True).parse(
        COMPONENTS.read_text(encoding="utf-8")
    )
    return {one.name: [argument.name for argument in one.args] for one in tree.find_all(nodes.Macro)}


def _called(node: nodes.Call) -> str:
    target = node.node
    return target.name if isinstance(target, nodes.Name) else getattr(target, "attr", "")


def _texts(node: nodes.Node) -> Iterator[str]:
    """The literal texts that *node* can come to: through conditions, lists, joins and defaults, not calls."""
    if isinstance(node, nodes.Const) and isinstance(node.value, str):
        yield node.value
    elif isinstance(node, nodes.CondExpr):
        yield from _texts(node.expr1)
        if node.expr2 is not None:
            yield from _texts(node.expr2)
    elif isinstance(node, (nodes.List, nodes.Tuple)):
        for one in node.items:
            yield from _texts(one)
    elif isinstance(node, nodes.Filter):
        if node.node is not None:
            yield from _texts(node.node)
        if node.name in {"default", "d"}:
            for one in node.args:
                yield from _texts(one)
    elif isinstance(node, (nodes.Concat, nodes.Or, nodes.And, nodes.Add)):
        for one in node.iter_child_nodes():
            yield from _texts(one)
    elif isinstance(node, nodes.Dict):
        for pair in node.items:
            yield from _texts(pair.value)
    elif isinstance(node, nodes.Getitem):  # {"open": "Open"}[state]
        yield from _texts(node.node)


def _says(text: str) -> bool:
    bare = re.sub(r"<[^>]*>| [\w-]+=\"[^\"]*\"", " ", text)
    if "@" in bare or bare in _CODES:  # an example of what to type, a word of CSS or of a format
        return False
    for words in SAME_IN_EVERY_LANGUAGE:
        bare = bare.replace(words, " ")
    return _LETTERS.search(bare) is not None


def _looks_said(text: str) -> bool:
    """Whether a literal reads like words for people, wherever it stands: not a code such as ``works.show``."""
    return _says(text) and not _TOKEN.fullmatch(text) and not text.startswith(("<", "&"))


def literals(source: str) -> list[str]:
    """Texts that a template gives to components, prints, or keeps for later, past the translation."""
    environment = Environment(extensions=["jinja2.ext.i18n"], autoescape=True)
    tree, known, found = environment.parse(source), macros(), []

    def walk(node: nodes.Node) -> None:
        if isinstance(node, nodes.Output):
            for one in node.nodes:
                found.extend(text for text in _texts(one) if _says(text))
        if isinstance(node, nodes.Call):
            name = _called(node)
            if name in _TRANSLATES or name in _CODE_CALLS:
                if name in _TRANSLATES:
                    return
            elif name in known:
                given = [*zip(known[name], node.args, strict=False)]
                given += [(keyword.key, keyword.value) for keyword in node.kwargs]
                for parameter, value in given:
                    if parameter in _SPOKEN_PARAMETERS:
                        found.extend(text for text in _texts(value) if _says(text))
        if isinstance(node, nodes.Const) and isinstance(node.value, str) and _looks_said(node.value):
            found.append(node.value)
        if isinstance(node, nodes.Compare):
            return  # what a value is compared with is a code
        for child in node.iter_child_nodes():
            walk(child)

    walk(tree)
    return list(dict.fromkeys(found))


EXAMPLES = {"styleguide.html", "styleguide.py"}
"""The page on which whoever builds pages sees the components: its names and texts are examples, typed in there."""


@pytest.mark.parametrize(
    "path",
    [path for path in TEMPLATES if path.name not in EXAMPLES],
    ids=lambda path: str(path.relative_to(ROOT / "templates")),
)
def test_templates_pass_no_literal_text(path: Path) -> None:
    assert literals(path.read_text(encoding="utf-8")) == []


@pytest.mark.parametrize(
    ("source", "texts"),
    [
        ('{{ ui.head("Board") }}', ["Board"]),
        ('{{ ui.head("board") }}', ["board"]),
        ('{{ ui.head(_("Board")) }}', []),
        ('{{ ui.head(_("Board"), eyebrow="all" if x else _("none")) }}', ["all"]),
        ('{{ ui.tag(_("Open"), "wait") }}', []),
        ('{{ ui.tag("open", "wait") }}', ["open"]),
        ('{{ ui.facts([(_("Name"), name), ("Code", code)]) }}', ["Code"]),
        ('{{ ui.facts([("LEI", code)]) }}', []),
        ('{{ "literal" }}', ["literal"]),
        ('{{ "yes" if x else "no" }}', ["yes", "no"]),
        ('{{ x|default("nothing") }}', ["nothing"]),
        ('{{ {"open": "offen"}[state] }}', ["offen"]),
        ('{% set words = {"open": "Is open"} %}', ["Is open"]),
        ('{% set words = {"open": _("Is open")} %}', []),
        ('{% call ui.panel("People") %}x{% endcall %}', ["People"]),
        ('{{ url_for("works.show", campaign_id=x) }}', []),
        ('{{ _("One %(n)s", n="two three") }}', []),
        ('{{ "<br>" }}{{ x|join(", ") }}{{ "—" }}', []),
        ('{% if x == "open" %}{{ ui.button(_("Go"), "secondary") }}{% endif %}', []),
    ],
)
def test_the_check_of_literals(source: str, texts: list[str]) -> None:
    assert literals(source) == texts


# --- texts in the program ---------------------------------------------------------------------------

PROGRAM = sorted(path for path in (ROOT / "portal").rglob("*.py") if path.name not in EXAMPLES)
_SAID_BY = {
    *("flash", "ValidationError", "InputRequired", "DataRequired", "Markup"),
    *(
        name
        for name, value in vars(errors).items()
        if inspect.isclass(value) and issubclass(value, errors.PortalError)
    ),
    errors.FieldError.__name__,
    flash_and_redirect.__name__,
}


def unsaid(tree: ast.Module) -> list[str]:
    """Texts that are shown to people as they stand in the program: in messages, refusals, choices, markup."""
    found = []
    for call in ast.walk(tree):
        if not isinstance(call, ast.Call):
            continue
        name = call.func.id if isinstance(call.func, ast.Name) else getattr(call.func, "attr", "")
        if name in _SAID_BY:
            place = 1 if name == "FieldError" else 0
            texts = [text for one in call.args[place : place + 1] for text in _python_texts(one)]
            found += texts
        for keyword in call.keywords:
            if keyword.arg == "choices":
                found += [text for one in ast.walk(keyword.value) for text in _labels(one)]
    return [text for text in found if _says(re.sub(r"\{[^}]*\}", " ", text))]


def _python_texts(node: ast.AST) -> list[str]:
    if isinstance(node, ast.Constant) and isinstance(node.value, str):
        return [node.value]
    if isinstance(node, ast.JoinedStr):
        return ["".join(str(one.value) for one in node.values if isinstance(one, ast.Constant))]
    if isinstance(node, ast.IfExp):
        return [*_python_texts(node.body), *_python_texts(node.orelse)]
    if isinstance(node, ast.BinOp):
        return [*_python_texts(node.left), *_python_texts(node.right)]
    return []


def _labels(node: ast.AST) -> list[str]:
    """The label of a choice ``("value", "label")``."""
    return _python_texts(node.elts[1]) if isinstance(node, ast.Tuple) and len(node.elts) == 2 else []


@pytest.mark.parametrize("path", PROGRAM, ids=lambda path: str(path.relative_to(ROOT / "portal")))
def test_the_program_speaks_through_translations(path: Path) -> None:
    assert unsaid(ast.parse(path.read_text(encoding="utf-8"))) == []


@pytest.mark.parametrize(
    ("source", "texts"),
    [
        ("flash('Saved.', 'done')", ["Saved."]),
        ("flash(msg('Saved.').render('en'), 'done')", []),
        ("flash(f'Saved {x}.')", ["Saved ."]),
        ("raise Conflict('Too late')", ["Too late"]),
        ("FieldError('email', 'Wrong')", ["Wrong"]),
        ("FieldError('email', msg('Wrong'))", []),
        ("InputRequired('Give it.')", ["Give it."]),
        ("SelectField(_l('Kind'), choices=[('a', 'Apple'), ('b', _l('Pear'))])", ["Apple"]),
        ("Markup('<p>Nothing here</p>')", ["<p>Nothing here</p>"]),
        ("Markup('<time datetime=\"{}\">{}</time>')", []),
    ],
)
def test_the_check_of_the_program(source: str, texts: list[str]) -> None:
    assert unsaid(ast.parse(source)) == texts
