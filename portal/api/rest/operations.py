"""An operation is a use case with an address. Route, OpenAPI, command and export are made of it.

Its function takes the session and the act, then by these names what it needs: the parts of its path,
``body``, ``paging``, ``if_match``, ``house``. Their annotations, and that of its result, are the shapes.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Final, TypeVar, get_args, get_type_hints

from pydantic import TypeAdapter

from portal.api.rest.schemas import Download, Page, Paging, RequestModel, ResponseModel
from portal.api.rest.scopes import Scope
from portal.core.actor import Actor
from portal.core.i18n.messages import LazyMessage

PREFIX: Final = "/api/v1"
TOKEN_PATH: Final = "/api/oauth/token"  # noqa: S105 - an address
KEY: Final = r"^[!-~]{1,200}$"
"""What an ``Idempotency-Key`` looks like."""
WITH_FILE: Final = 64 << 20
"""Bytes of a request that holds a file."""

F = TypeVar("F", bound=Callable[..., ResponseModel | Download | None])


@dataclass(frozen=True)
class Operation:
    """One method on one path. Without a ``scope`` it is for anybody.

    ``creates``: the path of what it makes, with ``{id}``. ``asks``: a POST that changes nothing.
    ``counted`` is called first, outside the transaction, and may raise `TooMany`.
    """

    function: Callable[..., Any]
    method: str
    path: str
    scope: Scope | None
    summary: LazyMessage
    creates: str | None = None
    asks: bool = False
    most_bytes: int = 1 << 20
    counted: Callable[[Actor], None] | None = None

    @cached_property
    def takes(self) -> Mapping[str, Any]:
        """The annotations of its function, by name."""
        return get_type_hints(self.function, include_extras=True)

    @property
    def name(self) -> str:
        return self.function.__name__

    @cached_property
    def parts(self) -> Mapping[str, TypeAdapter[str]]:
        """The names in its path, with their shapes."""
        return {name: TypeAdapter(self.takes[name]) for name in re.findall(r"\{(\w+)\}", self.path)}

    @property
    def body(self) -> type[RequestModel] | None:
        return self.takes.get("body")

    @property
    def paging(self) -> type[Paging] | None:
        return self.takes.get("paging")

    @property
    def answer(self) -> type[ResponseModel] | None:
        """The shape of its JSON; None where it gives a file, or nothing."""
        result = self.takes["return"]
        return result if issubclass(result, ResponseModel) else None

    @property
    def item(self) -> type[ResponseModel]:
        """The shape of one line of its answer: that of the items, if it is a list."""
        assert self.answer is not None
        if not issubclass(self.answer, Page):
            return self.answer
        item: type[ResponseModel] = get_args(self.answer.model_fields["items"].annotation)[0]
        return item

    @property
    def writes(self) -> bool:
        return self.method != "GET" and not self.asks

    @property
    def edits(self) -> bool:
        """Whether it needs ``If-Match``."""
        return "if_match" in self.takes

    @property
    def status(self) -> int:
        """That of its success."""
        return 201 if self.creates else 204 if self.method == "DELETE" else 200


@dataclass(frozen=True)
class Group:
    """The operations on one kind of things; ``name`` is their tag in OpenAPI."""

    name: str
    title: LazyMessage
    operations: list[Operation] = field(default_factory=list)

    def at(self, address: str, scope: Scope | None, summary: LazyMessage, **more: Any) -> Callable[[F], F]:
        """Declare an operation at *address* (``GET /members/{member_id}``); *more* as in `Operation`."""
        method, path = address.split()

        def declare(function: F) -> F:
            self.operations.append(Operation(function, method, path, scope, summary, **more))
            return function

        return declare
