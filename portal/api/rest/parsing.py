"""Validate API requests against their schemas, and report each error with its field path."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from typing import Final, TypeVar

from pydantic import TypeAdapter, ValidationError
from pydantic_core import ErrorDetails

from portal.api.rest.schemas import RequestModel
from portal.core.errors import FieldError, NotFound
from portal.core.errors import ValidationError as Invalid
from portal.core.i18n.messages import LazyMessage, msg

G = TypeVar("G", bound=RequestModel)
_TOLD: Final = 50
"""The maximum number of errors in one response."""
_CONTROL: Final = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]")
_SENTENCES: Final = {
    "missing": msg("Please fill this in."),
    "string_too_short": msg("Please fill this in."),
    "extra_forbidden": msg("There is no field of this name."),
    "json_invalid": msg("This is no JSON in UTF-8."),
}


class Malformed(Invalid):
    """The request does not match the OpenAPI document. One that matches may still fail validation."""

    status = 400
    code = "malformed"


def body(shape: type[G], data: bytes) -> G:
    """Parse a JSON body strictly, without type coercion.

    Raises `MalformedRequestError` for a schema violation, and `Invalid` for control characters or an
    implausible year.
    """
    try:
        model = shape.model_validate_json(data, strict=True)
    except ValidationError as error:
        raise _malformed(error) from None
    if problems := list(_unkept(model.model_dump(), ())):
        raise Invalid(problems[:_TOLD])
    return model


def query(shape: type[G], values: Mapping[str, Sequence[str]]) -> G:
    """Parse query parameters, each of which may appear only once. Raises `MalformedRequestError`."""
    try:
        return shape.model_validate(
            {
                name: occurrences[0] if len(occurrences) == 1 else occurrences
                for name, occurrences in values.items()
            }
        )
    except ValidationError as error:
        raise _malformed(error) from None


def path(shapes: Mapping[str, TypeAdapter[str]], parts: Mapping[str, str]) -> dict[str, str]:
    """Validate path parameters. Raises `NotFound`, because a malformed id identifies nothing."""
    try:
        return {name: shape.validate_python(parts[name]) for name, shape in shapes.items()}
    except ValidationError:
        raise NotFound from None


def unfit(rule: str) -> LazyMessage:
    """Return the message for a value that violates *rule* of the OpenAPI document."""
    return msg("This value is not as the description of the API asks (%(rule)s).", rule=rule)


def _malformed(error: ValidationError) -> Malformed:
    errors = error.errors(include_input=False)[:_TOLD]
    return Malformed(FieldError(".".join(map(str, details["loc"])), _sentence(details)) for details in errors)


def _sentence(error: ErrorDetails) -> LazyMessage:
    kind = error["type"]
    return _SENTENCES.get(kind) or unfit(" ".join(map(str, [kind, *error.get("ctx", {}).values()])))


def _unkept(value: object, path: tuple[str, ...]) -> Iterator[FieldError]:
    """Yield errors for control characters and implausible years, which the web forms also keep out."""
    if isinstance(value, dict | list):
        for key, item in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _unkept(item, (*path, str(key)))
    elif isinstance(value, str) and _CONTROL.search(value):
        yield FieldError(
            ".".join(path), msg("There are invisible control characters in this text; type it again.")
        )
    elif isinstance(value, datetime) and not 1990 <= value.year <= 2100:
        yield FieldError(".".join(path), msg("Give a date between the years 1990 and 2100."))
