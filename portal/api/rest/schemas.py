"""What requests and answers are made of. The same classes check a request and describe it in OpenAPI."""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from datetime import datetime
from typing import Annotated, Any, ClassVar, Final, Generic, Self, TypeVar

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, WithJsonSchema

from portal.core.digest import digest_bytes
from portal.core.errors import FieldError, PortalError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.parsing import instant_of

MOST: Final = 500
"""Items on a page."""
_LANGUAGE: Final = r"^[a-z]{2,3}(-[A-Za-z0-9]{2,8}){0,2}$"
_RFC_3339: Final = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:[0-5]\d)", re.ASCII)


def _instant(given: object) -> datetime:
    # Pydantic's own reader takes numbers too, and times without seconds.
    if not isinstance(given, str) or not _RFC_3339.fullmatch(given.upper()):
        raise ValueError("RFC 3339")
    at = datetime.fromisoformat(given.upper())
    return instant_of(at) or at  # in UTC; a year out of reach gets its sentence in `portal.api.rest.parsing`


def _by_language(value: dict[str, Any]) -> WithJsonSchema:
    """Pydantic writes ``patternProperties``, which allows other keys, and which generators do not read."""
    return WithJsonSchema(
        {"type": "object", "propertyNames": {"pattern": _LANGUAGE}, "additionalProperties": value}
    )


WHOLE: Final = BeforeValidator(
    lambda given: int(given) if isinstance(given, float) and given.is_integer() else given
)
"""For an integer that is sent: JSON Schema takes ``2.0`` for one."""
Id = Annotated[str, Field(pattern=r"^[0-9a-f]{32}$")]
Instant = Annotated[datetime, BeforeValidator(_instant)]
Line = Annotated[str, Field(max_length=200)]
Prose = Annotated[str, Field(min_length=1, max_length=2_000)]
_Language = Annotated[str, Field(pattern=_LANGUAGE)]
_LINE: Final = {"type": "string", "maxLength": 200}
Lines = Annotated[dict[_Language, Line], _by_language(_LINE), Field(examples=[{"en": "Example", "ja": "例"}])]
Address = Annotated[dict[_Language, list[Line]], _by_language({"type": "array", "items": _LINE})]
Paragraphs = Annotated[
    dict[_Language, Annotated[str, Field(max_length=4_000)]],
    _by_language({"type": "string", "maxLength": 4_000}),
]
Texts = Annotated[dict[str, str], Field(description="By language (BCP 47).")]


class RequestModel(BaseModel):
    """What a program sends. A field that is not known is refused: a slip in its name would lose its value."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)


class ResponseModel(BaseModel):
    """What a program is told: the fields that are named here, and nothing else of a room's value."""

    model_config = ConfigDict(from_attributes=True, frozen=True, defer_build=True)

    @classmethod
    def of(cls, view: object, /, **given: object) -> Self:
        """With the fields that are *given*; the others are the attributes of *view* of the same names."""
        return cls.model_validate(
            {name: given[name] if name in given else getattr(view, name) for name in cls.model_fields}
        )


class Reason(RequestModel):
    """Why, in words that the members concerned read."""

    reason: Prose


class Upload(RequestModel):
    """A file."""

    name: Annotated[str, Field(min_length=1, max_length=200)]
    content: Annotated[str, Field(description="Its bytes in base64 (RFC 4648 §4).", examples=["UmVuc2hv"])]

    @property
    def safe_name(self) -> str:
        """The name without what cannot stand in a header."""
        return "".join(one for one in self.name if one.isprintable())

    def read(self) -> bytes:
        """The bytes. Raises `ValidationError`."""
        try:
            return base64.b64decode(self.content, validate=True)
        except ValueError:
            raise ValidationError([FieldError("content", msg("Give the file’s bytes in base64."))]) from None


@dataclass(frozen=True)
class Download:
    """An answer that is a file of the store, read when the transaction has ended."""

    name: str
    digest: str


# --- pages ----------------------------------------------------------------------------------------

S = TypeVar("S", bound=ResponseModel)


class Page(ResponseModel, Generic[S]):
    """A part of a list."""

    items: list[S]
    next_cursor: Annotated[str | None, Field(description="The `cursor` of the next page; null on the last.")]


class Paging(RequestModel):
    """Which part of a list. A cursor is the key of the last item seen: what is added shifts nothing."""

    limit: Annotated[int, Field(ge=1, le=MOST, description="Items at most.")] = 100
    cursor: Annotated[
        str, Field(pattern=r"^[0-9A-Za-z-]{0,64}$", description="`next_cursor` of the page before.")
    ] = ""

    def page(self, items: Iterable[S], key: Callable[[Any], str] = lambda one: one.id) -> Page[S]:
        """That part of a whole list, in the order of *key*."""
        return self.cut(sorted((one for one in items if key(one) > self.cursor), key=key), key)

    def cut(self, rest: list[S], key: Callable[[S], str]) -> Page[S]:
        """The beginning of *rest*, which has more than ``limit`` items if the list goes on."""
        following = key(rest[self.limit - 1]) if len(rest) > self.limit else None
        return Page.model_construct(items=rest[: self.limit], next_cursor=following)


class Counting(Paging):
    """Which part of a long list whose items are numbered, and of which the database reads no more."""

    cursor: Annotated[
        str, Field(pattern=r"^[0-9]{0,9}$", description="The number of the last item seen.")
    ] = ""

    @property
    def first(self) -> int:
        """The lowest number that is asked for."""
        return int(self.cursor) + 1 if self.cursor else 0


# --- versions (RFC 9110 §13.1.1) ------------------------------------------------------------------


class Moved(PortalError):
    """The thing is not what the program read."""

    status: ClassVar[int] = 412
    code: ClassVar[str] = "stale"

    def __init__(self) -> None:
        super().__init__(msg("It has changed since you read it. Read it again, and send its new ETag."))


def json_text(shown: ResponseModel) -> str:
    """An answer as it is sent."""
    return shown.model_dump_json(serialize_as_any=True)


def etag_of(text: str) -> str:
    """The entity tag of an answer, without its quotation marks; the order of keys plays no part."""
    return digest_bytes(json.dumps(json.loads(text), sort_keys=True).encode())[-32:]


@dataclass(frozen=True)
class IfMatch:
    """Which versions of a thing a request means to change."""

    holds_for: Callable[[str], bool]

    def require(self, present: ResponseModel) -> None:
        """Raise `Moved` unless *present*, as a GET would give it, is one of them."""
        if not self.holds_for(etag_of(json_text(present))):
            raise Moved
