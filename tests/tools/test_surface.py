"""The compatibility check reports breaking changes and allows additions."""

import pytest

from tools.surface.application import compare_application, describe_application
from tools.surface.openapi import describe_api
from tools.surface.snapshot import load_snapshot


@pytest.mark.variation
def test_removed_option_and_setting_are_reported(app, tmp_path, monkeypatch):
    monkeypatch.setattr(app.cli.commands["portal"].get_command(None, "rehearse"), "params", [])
    monkeypatch.setattr("tools.surface.settings.from_environment", lambda env: env.get("PORT"))
    problems = list(compare_application(load_snapshot(), describe_application(app, tmp_path)))
    for name in ("rensho rehearse: --quorum", "RENSHO_MAIL"):
        assert f"{name} was removed" in problems
    assert "PORT was removed" not in problems


def describe_schema(*required, **properties):
    body = {"content": {"application/json": {"schema": {"$ref": "#/Item"}}}}
    operation = {"operationId": "add", "requestBody": body, "responses": {"201": body}}
    schema = {"properties": {**properties, "parent": {"$ref": "#/Item"}}, "required": required}
    return describe_api({"paths": {"/items": {"post": operation}}, "Item": schema})


@pytest.mark.parametrize(
    ("current", "problems"),
    [
        (describe_schema("a", a={"type": "string"}, b={"properties": {"c": {}}, "required": ["c"]}), []),
        (describe_schema(), ["json.a was removed"] * 2),
        (describe_schema(a={"type": "string"}), ["json.a may now be missing"]),
        (describe_schema("a", "b", a={"type": "string"}, b={}), ["json.b is now required"]),
        (describe_schema("a", a={"type": "string", "enum": ["x"]}), ["json.a accepts only ['x']"]),
        (
            describe_schema("a", a={"anyOf": [{"type": "integer"}]}),
            ["json.a accepts only ['integer']", "json.a may now have another type"],
        ),
    ],
)
def test_api_may_not_accept_or_promise_less(current, problems):
    found = compare_application(describe_schema("a", a={"type": "string"}), current)
    assert [problem.partition(": ")[2] for problem in found] == problems
