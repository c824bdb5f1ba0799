"""In every PUT and PATCH, an omitted field keeps its value and an empty one is cleared."""

from datetime import timedelta

import pytest

from portal.api.openapi import build_openapi_document
from tests.api.scenario import list_path_values
from tests.support.actors import system_now

DOCUMENT = build_openapi_document()
UPDATES = {
    item[method]["operationId"]: (method, path, item[method]["requestBody"]["content"]["application/json"])
    for path, item in DOCUMENT["paths"].items()
    for method in item.keys() & {"put", "patch"}
}
IGNORED = {"id", "left_at", "signer_name", "signer_email", "stage", "created_at"}


def in_both_languages(text):
    return {"en": text, "ja": f"{text} の件"}


def build_body(name):
    """Return a body that sets every field of the operation, to something other than its default."""
    return {
        "edit_member": {
            "code": "M-17",
            "names": {"en": "Gale Guild", "ja": "疾風組合"},
            "reading": "ハヤテクミアイ",
            "kind": "association",
            "category": "music",
            "country": "NZ",
            "weight": 5,
            "corporate_number": "1180301018771",
            "lei": "529900T8BM49AURSDO55",
            "contact_email": "maria@gale.example",
            "contact_name": "Maria Lopez",
            "contact_title": "Counsel",
            "colleagues": [
                {"email": "al@gale.example", "name": "Al Roy", "title": "Clerk", "language": "ja"}
            ],
            "has_left": True,
        },
        "edit_campaign": {
            "is_same_recipient": True,
            "title": in_both_languages("Tolls"),
            "summary": in_both_languages("They are too high"),
            "addressee": {
                "names": in_both_languages("Toll Board"),
                "office": in_both_languages("Legal Office"),
                "person": in_both_languages("Ida Voss"),
                "address": {"en": ["1 Bridge Road"], "ja": ["橋通り一丁目"]},
                "email": "legal@tolls.example",
                "recipients": ["Road Agency"],
                "cc": ["Ferry Council"],
                "blocks": {},  # A block rules out changes to the other fields, so it has its own tests.
                "statement": False,  # A statement cannot have the other fields, so it has its own test.
            },
            "order_rule": "alphabetical",
            "collects_works": False,
        },
        "edit_exhibit": {
            "title": in_both_languages("Survey"),
            "note": in_both_languages("Forty answers"),
            "url": "https://survey.example/",
            "prompt": "Draw a bridge",
            "product": "Sketcher",
            "work": "Long Span",
            "addressee_only": True,
        },
        "edit_text": {"texts": in_both_languages("# Tolls")},
        "extend_round": {
            "deadline": (system_now().at + timedelta(days=9)).isoformat(),
            "reason": "Holidays.",
        },
    }[name]


def iter_omissions(value, schema):
    """Yield each field's path, whether it is required, and *value* without it. No field may be missing."""
    schema = schema.get("anyOf", [schema])[0]
    schema = DOCUMENT["components"]["schemas"].get(schema.get("$ref", "").rpartition("/")[2], schema)
    if isinstance(value, list):
        for path, is_required, rest in iter_omissions(value[0], schema["items"]):
            yield path, is_required, [rest, *value[1:]]
    elif isinstance(value, dict):
        fields = schema.get("properties") or dict.fromkeys(value, schema["additionalProperties"])
        assert fields.keys() - IGNORED == value.keys()
        for name, item in value.items():
            assert "default" not in fields[name], "a generated client would send it"
            yield name, name in schema.get("required", ()), {key: value[key] for key in value if key != name}
            for path, is_required, rest in iter_omissions(item, fields[name]):
                yield f"{name}.{path}", is_required, value | {name: rest}


class Resource:
    """What an operation changes, after every field has been set."""

    def __init__(self, client, name):
        self.client, self.body = client, build_body(name)
        self.method, path, _content = UPDATES[name]
        if name == "edit_campaign":  # The existing ones must go on collecting works.
            body = {"title": {"en": "New"}, "addressee": {"names": {"en": "Port"}}}
            self.url = client.post("/api/v1/campaigns", json=body).location
        else:
            self.url = "/api/v1" + path.format(**{key: ids[-1] for key, ids in list_path_values().items()})
        filled = self.send(self.body)
        assert filled.status_code == 200, filled.text

    def send(self, body):
        return self.client.open(self.url, method=self.method, json=body, headers={"If-Match": "*"})

    def read(self):
        return self.client.get(self.url).json


@pytest.fixture
def fill(api):
    return lambda name: Resource(api, name)


@pytest.mark.parametrize("name", UPDATES)
def test_omitting_a_field_changes_nothing(fill, name):
    resource = fill(name)
    stored = resource.read()
    for path, is_required, body in iter_omissions(resource.body, UPDATES[name][2]["schema"]):
        assert resource.send(body).status_code == (400 if is_required else 200), path
        assert resource.read() == stored, path


def test_campaign_can_be_sent_back_unchanged(fill):
    campaign = fill("edit_campaign")
    stored = campaign.read()
    assert campaign.send(stored).json == stored


def test_empty_value_clears_only_itself(fill):
    campaign = fill("edit_campaign")
    stored = campaign.read()
    cleared = {"office": {}, "cc": [], "email": ""}
    changed = campaign.send({"summary": {"ja": ""}, "addressee": cleared}).json
    assert changed == stored | {
        "summary": {"en": "They are too high"},
        "addressee": stored["addressee"] | cleared | {"email": None},
    }


@pytest.mark.variation
def test_empty_value_clears_a_members_field(fill):
    member = fill("edit_member")
    stored, cleared = member.read(), {"country": "", "category": "", "contact_title": "", "colleagues": []}
    assert member.send(cleared | {"code": ""}).json == stored | cleared | {"code": None}


@pytest.mark.parametrize(
    ("name", "body", "fields"),
    [
        ("edit_member", {"contact_name": "Mario Lopez"}, ["contact_email", "contact_title"]),
        (
            "edit_campaign",
            {"addressee": {"names": {"en": "Rail Board"}, "office": {}, "address": {"en": ["2 Rail Way"]}}},
            ["addressee.person", "addressee.address.ja", "addressee.email"],
        ),
    ],
)
def test_new_name_does_not_inherit_an_omitted_address(fill, name, body, fields):
    resource = fill(name)
    stored, response = resource.read(), resource.send(body)
    assert (response.status_code, [problem["where"] for problem in response.json["problems"]]) == (
        422,
        fields,
    )
    assert resource.read() == stored


@pytest.mark.variation
def test_removing_or_adding_a_translated_name_keeps_the_address(fill):
    campaign = fill("edit_campaign")
    for name in ("", "料金委員会"):
        assert campaign.send({"addressee": {"names": {"ja": name}}}).json["addressee"]["email"]


@pytest.mark.variation
def test_new_name_keeps_an_address_that_the_caller_repeats(fill):
    campaign = fill("edit_campaign")
    renamed = campaign.read()["addressee"] | {"names": {"en": "Rail Board", "ja": "鉄道委員会"}}
    assert renamed["email"]
    assert campaign.send({"addressee": renamed}).json["addressee"] == renamed


def test_field_cannot_change_while_its_language_has_a_block(fill):
    campaign = fill("edit_campaign")
    blocks = {
        "en": {"lines": ["Ida Voss", "Toll Board", "1 Bridge Road"], "cc": ["Ferry Council"]},
        "ja": {"lines": ["橋通り一丁目", "料金委員会 御中"], "cc": ["渡船協議会"]},
    }
    stored = campaign.send({"addressee": {"blocks": blocks}}).json
    assert stored["addressee"]["blocks"] == blocks
    assert campaign.send(stored).json == campaign.send({"summary": stored["summary"]}).json == stored

    moved = {"address": {"en": ["2 Bridge Road"]}}
    response = campaign.send({"addressee": moved})
    assert response.status_code == 422
    assert [problem["where"] for problem in response.json["problems"]] == ["addressee.blocks.en"]
    changed = campaign.send({"addressee": moved | {"blocks": {"en": {}}}}).json["addressee"]
    assert (changed["address"]["en"], changed["blocks"]) == (["2 Bridge Road"], {"ja": blocks["ja"]})

    changed = campaign.send({"addressee": {"blocks": {"ja": {"cc": []}}}}).json["addressee"]
    assert changed["blocks"] == {"ja": blocks["ja"] | {"cc": []}}
    assert campaign.send({"addressee": {"blocks": {"ja": {"line": []}}}}).status_code == 400


def test_changed_block_replaces_the_fields_and_needs_every_language(fill):
    campaign = fill("edit_campaign")
    blocks = {"en": {"lines": ["Toll Board", "9 Weir Road"]}, "ja": {"lines": ["Toll Board の件"]}}
    moved = campaign.send({"addressee": {"blocks": blocks}}).json["addressee"]
    assert moved["address"]["ja"] == []  # An update drops it, which must not count as a changed field.
    moved["blocks"]["en"]["lines"][1] = "8 Weir Road"
    moved = campaign.send({"addressee": moved}).json["addressee"]
    assert (moved["address"]["en"], moved["email"]) == (["8 Weir Road"], "legal@tolls.example")

    other = {"en": {"lines": ["Vantix Ltd"]}}
    response = campaign.send({"addressee": {"blocks": other}})
    assert [problem["where"] for problem in response.json["problems"]] == ["addressee.blocks.ja"]
    changed = campaign.send({"addressee": {"blocks": other | {"ja": {}}}}).json["addressee"]
    assert (changed["names"], [*changed["blocks"]]) == ({"en": "Vantix Ltd"}, ["en"])


@pytest.mark.variation
def test_statement_stays_a_statement(fill):
    campaign = fill("edit_campaign")
    empty = {"names": {}, "office": {}, "person": {}, "address": {}, "email": "", "recipients": []}
    assert campaign.send({"addressee": empty | {"statement": True}}).status_code == 200
    assert campaign.send({"addressee": {"cc": []}}).json["addressee"]["statement"]
