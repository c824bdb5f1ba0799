"""What a program sent, read into its shape; what does not fit is said in sentences, each with its place."""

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
"""Problems at most in one answer."""
_CONTROL: Final = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]")
_SENTENCES: Final = {
    "missing": msg("Please fill this in."),
    "string_too_short": msg("Please fill this in."),
    "extra_forbidden": msg("There is no field of this name."),
    "json_invalid": msg("This is no JSON in UTF-8."),
}


class Malformed(Invalid):
    """The request is not what the OpenAPI document describes; one that is may still be `Invalid`."""

    status = 400
    code = "malformed"


def body(shape: type[G], data: bytes) -> G:
    """The JSON text *data*; nothing is converted. Raises `Malformed`, `Invalid` for what is not kept."""
    try:
        given = shape.model_validate_json(data, strict=True)
    except ValidationError as error:
        raise _malformed(error) from None
    if problems := list(_unkept(given.model_dump(), ())):
        raise Invalid(problems[:_TOLD])
    return given


def query(shape: type[G], values: Mapping[str, Sequence[str]]) -> G:
    """The parameters of an address, each given once. Raises `Malformed`."""
    try:
        return shape.model_validate(
            {name: some[0] if len(some) == 1 else some for name, some in values.items()}
        )
    except ValidationError as error:
        raise _malformed(error) from None


def path(shapes: Mapping[str, TypeAdapter[str]], parts: Mapping[str, str]) -> dict[str, str]:
    """The parts of a path. Raises `NotFound`: what is no id names nothing."""
    try:
        return {name: shape.validate_python(parts[name]) for name, shape in shapes.items()}
    except ValidationError:
        raise NotFound from None


def unfit(rule: str) -> LazyMessage:
    """That a value breaks this *rule* of the OpenAPI document."""
    return msg("This value is not as the description of the API asks (%(rule)s).", rule=rule)


def _malformed(error: ValidationError) -> Malformed:
    found = error.errors(include_input=False)[:_TOLD]
    return Malformed(FieldError(".".join(map(str, one["loc"])), _sentence(one)) for one in found)


def _sentence(error: ErrorDetails) -> LazyMessage:
    kind = error["type"]
    return _SENTENCES.get(kind) or unfit(" ".join(map(str, [kind, *error.get("ctx", {}).values()])))


def _unkept(value: object, path: tuple[str, ...]) -> Iterator[FieldError]:
    """What forms stop at the door too: control characters, and years that are slips."""
    if isinstance(value, dict | list):
        for key, one in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _unkept(one, (*path, str(key)))
    elif isinstance(value, str) and _CONTROL.search(value):
        yield FieldError(
            ".".join(path), msg("There are invisible control characters in this text; type it again.")
        )
    elif isinstance(value, datetime) and not 1990 <= value.year <= 2100:
        yield FieldError(".".join(path), msg("Give a date between the years 1990 and 2100."))
