"""Declare API operations. Routes, the OpenAPI document, CLI commands and exports derive from them.

An operation's function takes the session and the actor, then any of these by name: its path parameters,
``body``, ``paging``, ``if_match``, ``installation`` and ``prepared``. Its annotations define the schemas.
Only `portal.api.exports` passes ``is_export``.

spectree and APIFlask are not used because they run outside the transaction: ``If-Match`` must be compared
under the lock, and an idempotent response must commit with its action.
"""

import re
import threading
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from inspect import Parameter, signature
from typing import Any, Final, get_args, get_type_hints

from pydantic import TypeAdapter

from portal.api.rest.schemas import Download, Page, Paging, RequestModel, ResponseModel
from portal.api.rest.scopes import Scope
from portal.core.actor import Actor
from portal.core.i18n.messages import LazyMessage

API_PREFIX: Final = "/api/v1"
TOKEN_PATH: Final = "/api/oauth/token"  # noqa: S105 - a URL path, not a secret
IDEMPOTENCY_KEY_PATTERN: Final = r"^[!-~]{1,200}$"
"""The pattern of a valid ``Idempotency-Key``."""
MAX_UPLOAD_REQUEST_BYTES: Final = 64 << 20
"""The size limit of a request that contains a file, in bytes."""
_ANNOTATIONS_LOCK: Final = threading.Lock()


@dataclass(frozen=True, kw_only=True)
class Operation:
    """One HTTP method on one path. An operation without a ``scope`` is public.

    ``creates`` is the path of the created resource, with an ``{id}`` placeholder. ``asks`` marks a read-only
    POST. ``counted`` is a rate limit check that runs first, outside the transaction, and may raise
    `RateLimitExceeded`. ``most_bytes`` is the size limit of the request. ``prepare`` does slow work with the
    actor, the body and any other arguments that it names, before the transaction starts. Its result is passed
    as ``prepared``.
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
    prepare: Callable[..., object] | None = None

    @cached_property
    def parameter_types(self) -> Mapping[str, Any]:
        """The function's type annotations, by parameter name."""
        with _ANNOTATIONS_LOCK:  # Two threads would each create their own class for the same `Page[…]`.
            return get_type_hints(self.function, include_extras=True)

    @property
    def name(self) -> str:
        return self.function.__name__

    @cached_property
    def parts(self) -> Mapping[str, TypeAdapter[str]]:
        """The validators of the path parameters, by name."""
        return {name: TypeAdapter(self.parameter_types[name]) for name in re.findall(r"\{(\w+)\}", self.path)}

    @property
    def body(self) -> type[RequestModel] | None:
        return self.parameter_types.get("body")

    @cached_property
    def requires_body(self) -> bool:
        """False if the function has a default for its ``body``, which a request may then omit."""
        return signature(self.function).parameters["body"].default is Parameter.empty

    def run_prepare(self, actor: Actor, arguments: Mapping[str, Any]) -> object:
        """Call ``prepare`` with those of the *arguments* that it takes."""
        assert self.prepare is not None
        names = list(signature(self.prepare).parameters)[2:]
        return self.prepare(actor, arguments["body"], **{name: arguments[name] for name in names})

    @property
    def paging(self) -> type[Paging] | None:
        return self.parameter_types.get("paging")

    @property
    def answer(self) -> type[ResponseModel] | None:
        """The response schema, or None if the response is a file or empty."""
        result = self.parameter_types["return"]
        return result if issubclass(result, ResponseModel) else None

    @property
    def item(self) -> type[ResponseModel]:
        """The schema of one item of a list response, or of the response itself if it is not a list."""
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
        """Whether the operation requires ``If-Match``."""
        return "if_match" in self.parameter_types

    @property
    def status(self) -> int:
        """The HTTP status of a successful response."""
        return 201 if self.creates else 204 if self.method == "DELETE" else 200


@dataclass(frozen=True)
class OperationGroup:
    """The operations on one type of resource. ``name`` is their OpenAPI tag."""

    name: str
    title: LazyMessage
    operations: list[Operation] = field(default_factory=list)

    def route[F: Callable[..., ResponseModel | Download | None]](
        self, address: str, scope: Scope | None, summary: LazyMessage, **more: Any
    ) -> Callable[[F], F]:
        """Declare an operation at *address*, such as ``GET /members/{member_id}``.

        *more* is passed to `Operation`.
        """
        method, path = address.split()

        def declare(function: F) -> F:
            self.operations.append(
                Operation(function=function, method=method, path=path, scope=scope, summary=summary, **more)
            )
            return function

        return declare
