"""The check for text that bypasses translation, which ``make check`` runs on the source."""

import ast
from pathlib import Path

import pytest

from tools import untranslated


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
def test_template_text_outside_translations_is_found(source: str, words: list[str]) -> None:
    assert untranslated.find_template_words(source) == words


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
def test_untranslated_strings_in_template_expressions_are_found(source: str, texts: list[str]) -> None:
    assert untranslated.find_template_strings(source) == texts


def test_untranslated_form_labels_and_validator_messages_are_found() -> None:
    source = (
        "a = StringField('Name')\nb = StringField(_l('Name'))\nc = X(message='Too long')\nd = HiddenField()"
    )
    assert sorted(untranslated.find_form_labels(ast.parse(source))) == ["Name", "Too long"]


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
def test_untranslated_messages_in_python_source_are_found(source: str, texts: list[str]) -> None:
    assert untranslated.find_python_messages(ast.parse(source)) == texts


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """Return a checkout with one template and one module, both fully translated."""
    for folder, name, source in (
        ("templates", "good.html", "<p>{{ _('Fine') }}</p>"),
        ("portal", "good.py", "flash(_('Saved.'))"),
    ):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / name).write_text(source, "utf-8")
    return tmp_path


def test_translation_lint_passes_translated_files(checkout: Path, capsys) -> None:
    assert untranslated.main(checkout) == 0
    assert capsys.readouterr().out == ""


@pytest.mark.parametrize(
    ("path", "source", "problem"),
    [
        ("templates/bad.html", "<p>Not fine</p>", "untranslated text: 'Not fine'"),
        ("templates/bad.txt", '{{ ui.head("Board") }}', "untranslated string: 'Board'"),
        ("portal/bad.py", "import wtforms\nwtforms.StringField('Name')", "untranslated form label: 'Name'"),
        ("portal/bad.py", "flash('Saved.')", "untranslated message: 'Saved.'"),
    ],
)
def test_translation_lint_fails_and_names_file_with_untranslated_text(
    checkout: Path, capsys, path: str, source: str, problem: str
) -> None:
    (checkout / path).write_text(source, "utf-8")
    assert untranslated.main(checkout) == 1
    assert capsys.readouterr().out == f"{path}: {problem}\n"


def test_translation_lint_fails_when_there_are_no_files(tmp_path: Path, capsys) -> None:
    assert untranslated.main(tmp_path) == 1
    assert "templates: no files to check" in capsys.readouterr().out
