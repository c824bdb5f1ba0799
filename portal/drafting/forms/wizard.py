"""The questions of the guided brief as fields of a form."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from flask import request
from flask_babel import lazy_gettext as _l
from wtforms import BooleanField, IntegerField, RadioField, SelectField, SelectMultipleField, StringField
from wtforms import TextAreaField as AreaField
from wtforms.validators import Length, Optional
from wtforms.widgets import CheckboxInput, HiddenInput, ListWidget

from portal.core.errors import FieldError
from portal.core.i18n.messages import LazyMessage
from portal.drafting.composition.brief import MAX_BYTES
from portal.drafting.wizard.fields import CHOOSE, Group, Kind, Question, concerned, typed_of
from portal.web.forms import Form

_FEW = 4
"""Up to so many options stand side by side; more are a list to open."""


class StartForm(Form):
    """What the guided brief begins from: an earlier letter of the campaign, an example, or nothing."""

    source = SelectField(_l("Begin from"), validate_choice=False)


def form_of(groups: Iterable[Group], version: int, language: str) -> Form:
    """A form with a field for each question, named `Question.name`, and the version that it began from."""

    class StepForm(Form):
        """One step of the guided brief."""

        version = IntegerField(validators=[Optional()], widget=HiddenInput())

    questions = [one for group in groups for one in group.questions]
    for one in questions:
        setattr(StepForm, one.name, _field(one, language))
    return StepForm(data={"version": version, **{one.name: typed_of(one) for one in questions}})


def _field(one: Question, language: str) -> Any:
    label = one.label.render(language)
    more: dict[str, Any] = {"description": one.hint.render(language) if one.hint else ""}
    choices = [(value, _words(words, language)) for value, words in one.options]
    lang = {"lang": one.language} if one.language else {}
    if one.kind is Kind.yes:
        return BooleanField(label, **more)
    if one.kind in {Kind.many, Kind.numbers}:
        return SelectMultipleField(
            label,
            choices=choices,
            validate_choice=False,
            option_widget=CheckboxInput(),
            widget=ListWidget(prefix_label=False),
            **more,
        )
    if one.kind is Kind.one:
        side_by_side = len(choices) <= _FEW and one.options[0][1] != CHOOSE
        kind = RadioField if side_by_side else SelectField
        return kind(label, choices=choices, validate_choice=False, **more)
    if one.kind is Kind.day:
        return StringField(label, render_kw={"type": "date"}, **more)
    kind = StringField if one.kind is Kind.line else AreaField
    return kind(label, validators=[Length(max=MAX_BYTES)], render_kw=lang, **more)


def _words(words: str | LazyMessage, language: str) -> str:
    return words.render(language) if isinstance(words, LazyMessage) else words


def answers_of(form: Form, groups: Iterable[Group]) -> dict[str, Any]:
    """What was typed, by the questions' names."""
    return {one.name: form[one.name].data for group in groups for one in group.questions}


def tell(
    form: Form, groups: Sequence[Group], problems: Iterable[FieldError], language: str
) -> list[FieldError]:
    """Put each problem at its field; what is left belongs to none."""
    left = []
    for problem in problems:
        one = concerned(groups, problem)
        if one is None:
            left.append(problem)
        else:
            form[one.name].errors = [*form[one.name].errors, problem.sentence.render(language)]
    return left


def is_answered_badly(groups: Sequence[Group], problems: Iterable[FieldError]) -> bool:
    """Whether a problem is with something that was typed, and not with what is still to come."""
    return any(one is not None and one.value for one in (concerned(groups, each) for each in problems))


def sent_rows(path: str) -> int:
    """How many entries of the list at *path* the form that was sent has."""
    prefix = path.replace(".", "-") + "-"
    places = (name.removeprefix(prefix).partition("-")[0] for name in request.form if name.startswith(prefix))
    return max((int(place) for place in places if place.isdecimal() and len(place) <= 2), default=0)


def differing(
    mine: Sequence[Group], theirs: Sequence[Group]
) -> list[tuple[LazyMessage, LazyMessage | None, Any]]:
    """What somebody else saved where it is not what was typed: label, heading of its group, values."""
    typed: Mapping[str, Any] = {one.path: typed_of(one) for group in mine for one in group.questions}
    found = []
    for group in theirs:
        for one in group.questions:
            value = typed_of(one)
            if value != typed.get(one.path):
                words = dict(one.options)
                shown = [words.get(each, each) for each in (value if isinstance(value, list) else [value])]
                found.append((one.label, group.heading, shown))
    return found
