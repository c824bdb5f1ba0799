"""Build forms from the brief wizard's questions."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from flask import request
from flask_babel import lazy_gettext as _l
from wtforms import (
    BooleanField,
    FileField,
    IntegerField,
    RadioField,
    SelectField,
    SelectMultipleField,
    StringField,
)
from wtforms import TextAreaField as AreaField
from wtforms.validators import Length, Optional
from wtforms.widgets import CheckboxInput, HiddenInput, ListWidget

from portal.core.errors import FieldError
from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.composition.brief import MAX_BYTES
from portal.drafting.wizard.fields import (
    EMPTY_CHOICE_LABEL,
    QuestionGroup,
    QuestionKind,
    WizardQuestion,
    find_question_for_error,
    to_form_value,
)
from portal.web.forms import Form

_MAX_RADIO_OPTIONS = 4
"""Maximum number of options shown as radio buttons. More are shown in a drop-down list."""


class WizardStartForm(Form):
    """The wizard's starting point: an earlier letter of the campaign, an example, or an empty brief."""

    source = SelectField(_l("Copy answers from"), validate_choice=False)


class BriefUploadForm(Form):
    """A saved TOML brief. The overview renders this form, and ``sending.another`` handles it."""

    file = FileField(_l("Brief (TOML file)"), render_kw={"required": True, "accept": ".toml"})


def build_step_form(groups: Iterable[QuestionGroup], version: int, language: str) -> Form:
    """Build a form with a field per question (named `WizardQuestion.name`) and a hidden version field."""

    class StepForm(Form):
        """One step of the wizard."""

        version = IntegerField(validators=[Optional()], widget=HiddenInput())

    questions = [question for group in groups for question in group.questions]
    for question in questions:
        setattr(StepForm, question.name, _build_field(question, language))
    return StepForm(
        data={"version": version, **{question.name: to_form_value(question) for question in questions}}
    )


def _build_field(question: WizardQuestion, language: str) -> Any:
    message = msg("%(label)s (optional)", label=question.label) if question.optional else question.label
    label = message.render(language)
    options: dict[str, Any] = {"description": question.hint.render(language) if question.hint else ""}
    choices = [(value, _render_label(option_label, language)) for value, option_label in question.options]
    lang = {"lang": question.language} if question.language else {}
    if question.kind is QuestionKind.yes:
        return BooleanField(label, **options)
    if question.kind in {QuestionKind.many, QuestionKind.numbers}:
        return SelectMultipleField(
            label,
            choices=choices,
            validate_choice=False,
            option_widget=CheckboxInput(),
            widget=ListWidget(prefix_label=False),
            **options,
        )
    if question.kind is QuestionKind.one:
        use_radios = len(choices) <= _MAX_RADIO_OPTIONS and question.options[0][1] != EMPTY_CHOICE_LABEL
        field_class = RadioField if use_radios else SelectField
        return field_class(label, choices=choices, validate_choice=False, **options)
    if question.kind is QuestionKind.day:
        return StringField(label, render_kw={"type": "date"}, **options)
    field_class = StringField if question.kind is QuestionKind.line else AreaField
    return field_class(label, validators=[Length(max=MAX_BYTES)], render_kw=lang, **options)


def _render_label(label: str | LazyMessage, language: str) -> str:
    return label.render(language) if isinstance(label, LazyMessage) else label


def read_form_answers(form: Form, groups: Iterable[QuestionGroup]) -> dict[str, Any]:
    """Return the submitted values, keyed by question name."""
    return {question.name: form[question.name].data for group in groups for question in group.questions}


def attach_step_errors(
    form: Form, groups: Sequence[QuestionGroup], problems: Iterable[FieldError], language: str
) -> list[FieldError]:
    """Attach each error to its field, and return the errors that belong to no field."""
    unassigned = []
    for problem in problems:
        question = find_question_for_error(groups, problem)
        if question is None:
            unassigned.append(problem)
        else:
            form[question.name].errors = [*form[question.name].errors, problem.message.render(language)]
    return unassigned


def has_invalid_answer(groups: Sequence[QuestionGroup], problems: Iterable[FieldError]) -> bool:
    """Return True if an error concerns an entered value rather than a missing one."""
    return any(
        question is not None and question.value
        for question in (find_question_for_error(groups, problem) for problem in problems)
    )


def count_submitted_rows(path: str) -> int:
    """Return the number of rows that the submitted form has for the list at *path*."""
    prefix = path.replace(".", "-") + "-"
    rows = (name.removeprefix(prefix).partition("-")[0] for name in request.form if name.startswith(prefix))
    return max((int(row) for row in rows if row.isdecimal() and len(row) <= 2), default=0)


def list_differing_answers(
    mine: Sequence[QuestionGroup], theirs: Sequence[QuestionGroup]
) -> list[tuple[LazyMessage, LazyMessage | None, Any]]:
    """Return (label, group heading, values) for each answer in *theirs* that differs from *mine*."""
    my_values: Mapping[str, Any] = {
        question.path: to_form_value(question) for group in mine for question in group.questions
    }
    differences = []
    for group in theirs:
        for question in group.questions:
            value = to_form_value(question)
            if value != my_values.get(question.path):
                labels = dict(question.options)
                values = [labels.get(item, item) for item in (value if isinstance(value, list) else [value])]
                differences.append((question.label, group.heading, values))
    return differences
