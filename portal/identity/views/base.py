"""The identity blueprint and a shared form helper."""

from __future__ import annotations

from typing import Any

from flask import (
    Blueprint,
)

from portal.core.errors import FieldError, ValidationError
from portal.web.context import current_language

bp = Blueprint("identity", __name__)


def attach_field_errors(form: Any, error: ValidationError) -> tuple[FieldError, ...]:
    """Attach validation errors to the fields of *form* and return those that match no field."""
    unmatched = []
    for problem in error.problems:
        if isinstance(problem.where, str) and problem.where in form:
            form[problem.where].errors = [
                *form[problem.where].errors,
                problem.sentence.render(current_language()),
            ]
        else:
            unmatched.append(problem)
    return tuple(unmatched)
