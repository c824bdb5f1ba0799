"""Flatten an OpenAPI document into the fields of each request and response."""

import re
from collections.abc import Iterator
from typing import Any

from tools.surface.fields import Field, Fields

_Node = dict[str, Any]


def describe_api(document: _Node) -> dict[str, dict[str, Fields]]:
    """Return the requests and the successful responses, by method, path and operation ID."""
    requests, responses = {}, {}
    prefix = document.get("servers", [{"url": ""}])[0]["url"]
    for path, item in document["paths"].items():
        address = prefix + re.sub(r"\{\w+\}", "{}", path)
        for method in item.keys() & {"get", "post", "put", "patch", "delete"}:
            operation = item[method]
            name = f"{method.upper()} {address} ({operation['operationId']})"
            requests[name] = _describe_request(document, item, operation)
            for status, response in operation["responses"].items():
                if status.startswith("2"):
                    responses[f"{name} {status}"] = _describe_body(document, response)
    return {"requests": requests, "responses": responses}


def _describe_request(document: _Node, path_item: _Node, operation: _Node) -> Fields:
    body = _resolve(document, operation.get("requestBody", {}))
    fields = _describe_body(document, body)
    if fields:
        fields["body"] = Field(required=bool(body.get("required")))
    for node in (*path_item.get("parameters", ()), *operation.get("parameters", ())):
        parameter = _resolve(document, node)
        if parameter["in"] != "path":
            fields[f"{parameter['in']} {parameter['name']}"] = Field(required=bool(parameter.get("required")))
    for requirement in operation.get("security", ()):
        for scopes in requirement.values():
            fields |= {f"scope {scope}": Field(required=True) for scope in scopes}
    return fields


def _describe_body(document: _Node, body: _Node) -> Fields:
    fields: Fields = {}
    for media_type, content in _resolve(document, body).get("content", {}).items():
        fields |= _flatten_schema(document, content.get("schema", {}), media_type.partition("/")[2], ())
    return fields


def _flatten_schema(document: _Node, schema: _Node, name: str, ancestors: tuple[_Node, ...]) -> Fields:
    fields = {name: Field()}
    types: set[str] = set()
    for variant in _iter_variants(document, schema):
        kind = variant.get("type", [])
        types.update([kind] if isinstance(kind, str) else kind)
        if "enum" in variant:
            fields[name].setdefault("choices", []).extend(map(str, variant["enum"]))
        if variant in ancestors:  # The schema is recursive.
            continue
        for key, child in variant.get("properties", {}).items():
            fields |= _flatten_schema(document, child, f"{name}.{key}", (*ancestors, variant))
            if key in variant.get("required", ()):
                fields[f"{name}.{key}"]["required"] = True
        if "items" in variant:
            fields |= _flatten_schema(document, variant["items"], f"{name}[]", (*ancestors, variant))
    if types:
        fields[name]["types"] = sorted(types)
    return fields


def _iter_variants(document: _Node, schema: _Node) -> Iterator[_Node]:
    schema = _resolve(document, schema)
    yield schema
    for keyword in ("anyOf", "oneOf", "allOf"):
        for variant in schema.get(keyword, ()):
            yield from _iter_variants(document, variant)


def _resolve(document: _Node, node: _Node) -> _Node:
    while "$ref" in node:
        reference, node = node["$ref"], document
        for key in reference.split("/")[1:]:
            node = node[key]
    return node
