"""The description of the API (OpenAPI 3.1), written from its operations and their shapes."""

from __future__ import annotations

import inspect
from collections.abc import Iterator, Mapping
from functools import cache
from typing import Annotated, Any, Final

from pydantic import Field
from pydantic.json_schema import GenerateJsonSchema, models_json_schema

from portal.api.rest.operations import KEY, PREFIX, TOKEN_PATH, Operation
from portal.api.rest.schemas import ResponseModel
from portal.api.rest.scopes import WORDS
from portal.api.v1 import GROUPS, OPERATIONS

Json = dict[str, Any]
References = Mapping[type, Json]

_TEXT: Final = {"type": "string"}
_REFUSALS: Final = {
    400: "The request is not as this document describes it.",
    401: "There is no token, or it is unknown, revoked or past its time.",
    403: "The token lacks the scope, or its seat the role.",
    404: "There is no such thing.",
    409: "The state of things does not allow it.",
    412: "The thing has changed since its ETag was read.",
    413: "The request is too large.",
    415: "The body is not application/json.",
    422: "The request is well formed, and breaks a rule: a check digit, a time to come, a used key.",
    428: "If-Match is missing.",
    429: "Too many attempts; see Retry-After.",
    503: "The database or the files do not answer at the moment.",
}


class Fault(ResponseModel):
    """One thing that is wrong with a request."""

    where: str
    what: str


class Problem(ResponseModel):
    """A refusal (RFC 9457), in the language of Accept-Language."""

    type: Annotated[str, Field(description="What follows `#` is a code that programs can rely on.")]
    status: int
    title: str
    request: Annotated[str, Field(description="The id of the request in the server's log.")]
    problems: list[Fault] = Field(default_factory=list)


class _Untitled(GenerateJsonSchema):
    """Generators name classes after titles, and two fields of one name would be one class."""

    def field_title_should_be_set(self, _schema: Any) -> bool:
        return False


@cache
def document() -> Json:
    """The whole description, as JSON. It is the same in every installation."""
    shapes = [Problem, *(shape for one in OPERATIONS.values() for shape in (one.body, one.answer) if shape)]
    found, schemas = models_json_schema(
        [(shape, "validation") for shape in dict.fromkeys(shapes)],
        ref_template="#/components/schemas/{model}",
        schema_generator=_Untitled,
    )
    references: References = {shape: reference for (shape, _mode), reference in found.items()}
    paths: dict[str, Json] = {}
    for group in GROUPS:
        for one in group.operations:
            paths.setdefault(one.path, {})[one.method.lower()] = {
                "tags": [group.name],
                **_operation(one, references),
            }
    problem = {"application/problem+json": {"schema": references[Problem]}}
    return {
        "openapi": "3.1.0",
        "info": {
            "title": "Rensho",
            "version": "1",
            "description": "What a secretariat automates. Nobody signs by it.",
        },
        "servers": [{"url": PREFIX}],
        "tags": [{"name": group.name, "description": str(group.title)} for group in GROUPS],
        "paths": paths,
        "components": {
            "schemas": schemas["$defs"],
            "responses": {
                str(status): {"description": text, "content": problem} for status, text in _REFUSALS.items()
            },
            "securitySchemes": _schemes(),
        },
    }


def _schemes() -> Json:
    flow = {"tokenUrl": TOKEN_PATH, "scopes": {scope.value: str(words) for scope, words in WORDS.items()}}
    return {
        "token": {"type": "http", "scheme": "bearer"},
        "client": {"type": "oauth2", "flows": {"clientCredentials": flow}},
    }


def _operation(one: Operation, references: References) -> Json:
    refusals = {str(status): {"$ref": f"#/components/responses/{status}"} for status in _refusals(one)}
    described: Json = {
        "operationId": one.name,
        "summary": str(one.summary),
        "description": inspect.getdoc(one.function),
        "security": [{scheme: [one.scope.value]} for scheme in _schemes()] if one.scope else [],
        "parameters": list(_parameters(one)),
        "responses": {str(one.status): _success(one, references), **refusals},
    }
    if one.body:
        described["requestBody"] = {
            "required": True,
            "content": {"application/json": {"schema": references[one.body]}},
        }
    if one.method == "GET" and one.answer:
        described["responses"]["304"] = {"description": "It is still what If-None-Match names."}
    return described


def _parameters(one: Operation) -> Iterator[Json]:
    for name, shape in one.parts.items():
        yield {
            "name": name,
            "in": "path",
            "required": True,
            "schema": shape.json_schema(),
        }
    if one.paging:
        for name, schema in one.paging.model_json_schema(schema_generator=_Untitled)["properties"].items():
            yield {"name": name, "in": "query", "schema": schema}
    if one.edits:
        said = "The ETag of a GET of this address; `*` changes whatever is there."
        yield {"name": "If-Match", "in": "header", "required": True, "description": said, "schema": _TEXT}
    if one.writes:
        said = "Sent again with the same request within 24 hours, it gets the first answer and does nothing."
        yield {
            "name": "Idempotency-Key",
            "in": "header",
            "description": said,
            "schema": {**_TEXT, "pattern": KEY},
        }


def _success(one: Operation, references: References) -> Json:
    if one.status == 204:
        return {"description": "It is done."}
    if one.answer is None:
        return {
            "description": "The file.",
            "content": {"application/octet-stream": {"schema": {**_TEXT, "format": "binary"}}},
        }
    headers: Json = {"ETag": {"required": True, "schema": _TEXT}}
    if one.creates:
        headers["Location"] = {"required": True, "schema": _TEXT}
    if one.writes:
        headers["Idempotent-Replayed"] = {"description": "`true` on an answer given before.", "schema": _TEXT}
    return {
        "description": inspect.getdoc(one.answer),
        "headers": headers,
        "content": {"application/json": {"schema": references[one.answer]}},
        "links": _links(one),
    }


def _links(one: Operation) -> Json:
    """What can be done next: with what was made, and at the same address with the version that was read."""
    links: Json = {}
    for other in OPERATIONS.values():
        if one.creates and len(other.parts) == 1 and other.path.startswith(one.creates.removesuffix("id}")):
            given = dict.fromkeys(other.parts, "$response.body#/id")
        elif one.parts and other.path == one.path and other is not one:
            given = {name: f"$request.path.{name}" for name in one.parts}
            given |= {"header.If-Match": "$response.header.ETag"} if other.edits else {}
        else:
            continue
        links[other.name] = {"operationId": other.name, "parameters": given}
    return links


def _refusals(one: Operation) -> Iterator[int]:
    yield from (400, 404, 429, 503)
    yield from (401, 403) if one.scope else ()
    yield from (413, 415, 422) if one.body else ()
    yield from (409, 422) if one.writes else ()
    yield from (412, 428) if one.edits else ()
