"""The blueprint, and a form helper that other pages share."""

from __future__ import annotations

from typing import Any

from flask import (
    Blueprint,
)

from portal.core.errors import FieldError, ValidationError
from portal.web.context import (
    language,
)

bp = Blueprint("identity", __name__)


def keep_problems(form: Any, error: ValidationError) -> tuple[FieldError, ...]:
    """Put each problem at its field of *form*; those without a field are returned."""
    rest = []
    for problem in error.problems:
        if isinstance(problem.where, str) and problem.where in form:
            form[problem.where].errors = [*form[problem.where].errors, problem.sentence.render(language())]
        else:
            rest.append(problem)
    return tuple(rest)
