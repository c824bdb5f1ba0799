"""The members import takes the same choices, and gives the same report, as the preview page."""

import base64
from unittest import mock

import pytest

from portal import db
from portal.api.auth.tokens import revoke_token
from portal.api.v1 import members as operations
from portal.core.errors import Forbidden
from portal.core.permissions import Role
from portal.db.sessions import ReadOnlySession
from portal.members.people.colleagues import CompanyPerson
from portal.members.people.service import choose_signer
from portal.members.registry import importer
from portal.members.registry.importer import plan_import, save_import_columns
from tests.api import scenario
from tests.bench.query_counter import count_queries
from tests.support.actors import make_actor
from tests.support.table_imports import import_members

DIFFERENCE = "/api/v1/registry/difference"
IMPORT = "/api/v1/registry/import"
TABLE = "Roster,,\nName,Country,Notes\nWren Books,Albion,Kestrel Films\n"
FILE = {"name": "roster.csv", "content": base64.b64encode(TABLE.encode()).decode()}


def test_member_import_api_reports_warnings_and_applies_options(api):
    report = api.post(DIFFERENCE, json={"file": FILE}).json["report"]
    assert (report["total"], report["imported"], len(report["skipped"])) == (3, 1, 2)
    assert [(warning["line"], warning["column"]) for warning in report["warnings"]] == [(3, "Country")]
    (question,) = report["questions"]
    assert question["options"]["GB"] == "GB United Kingdom"

    options = {"columns": [None, "country", "name_en"], "answers": {question["key"]: "GB"}}
    body = {"file": FILE, "options": options}
    digest = api.post(DIFFERENCE, json=body).json["digest"]
    imported = api.post("/api/v1/registry/import", json=body | {"digest": digest}).json
    assert [(member["names"], member["country"]) for member in imported["members"]] == [
        ({"en": "Kestrel Films"}, "GB")
    ]
    assert imported["report"]["warnings"] == []

    for invalid in (
        {"columns": ["name_en", "name_en"]},
        {"columns": ["name_en", "colour"]},
        {"encoding": "rot13"},
    ):
        assert api.post(DIFFERENCE, json={"file": FILE, "options": invalid}).status_code == 422


def as_body(text, **options):
    return {
        "file": {"name": "members.csv", "content": base64.b64encode(text.encode()).decode()},
        "options": options,
    }


def sync(api, text, **options):
    """Preview and import a sheet, and return the preview."""
    body = as_body(text, **options)
    preview = api.post(DIFFERENCE, json=body).json
    assert api.post("/api/v1/registry/import", json=body | {"digest": preview["digest"]}).status_code == 200
    return preview


def list_outcomes(preview):
    return [line["outcome"] for line in preview["lines"]]


@pytest.mark.variation
def test_row_numbers_are_not_codes_so_renumbering_renames_nobody(api):
    sync(api, "ID,Company\n1,Otter Ltd\n2,Wren Ltd")
    assert list_outcomes(sync(api, "ID,Company\n1,Kite Ltd\n2,Wren Ltd")) == ["new", "same"]


@pytest.mark.variation
def test_id_column_that_counts_from_one_stays_the_code_once_stored(api):
    sync(api, "ID,Company\n1,Otter Ltd\n2,Wren Ltd\n3,Lark Ltd", columns=["slug", "name_en"])
    preview = sync(api, "ID,Company\n1,Otter Ltd\n2,Kite Ltd\n3,Lark Limited")
    assert list_outcomes(preview) == ["same", "changed", "changed"]


@pytest.mark.variation
@pytest.mark.parametrize("heading", ["ID", "Code"])
@pytest.mark.parametrize("stored", [["slug", None, "name_en"], [None, "slug", "name_en"]])
def test_column_with_the_stored_codes_is_the_code(api, heading, stored):
    head = f"{heading},Membership No,Company\n"
    sync(api, f"{head}1,2,Otter Ltd\n2,1,Wren Ltd", columns=stored)
    preview = sync(api, f"{head}1,2,Otter Ltd\n2,1,Kite Ltd")
    assert list_outcomes(preview) == ["same", "changed"]
    assert not (stored[0] and preview["report"]["notices"])


def test_sheet_without_a_known_name_uses_the_column_that_resembles_the_codes(api):
    sync(api, "ID,Company\n301,Otter Ltd")
    assert list_outcomes(sync(api, "ID,Membership No,Company\n301,A7,Kite Ltd")) == ["changed"]


@pytest.mark.variation
@pytest.mark.parametrize("rows", ["9,Otter Limited,", "1,Kite Ltd,鳶\n9,Kite Ltd,凧"])
def test_import_gives_no_member_the_name_of_another(api, rows):
    sync(api, "Code,Company\n1,Otter Ltd")
    response = api.post(DIFFERENCE, json=as_body(f"Code,name_en,name_ja\n{rows}"))
    assert (response.status_code, "line 2, column name_en" in response.text) == (422, True)


def test_preview_lists_the_colleagues_that_a_cc_column_adds(api):
    sync(api, "Company,Email\nOtter Ltd,ida@otter.example")
    (line,) = sync(api, "Company,Email,CC\nOtter Ltd,ida@otter.example,Bo Li <bo@otter.example>")["lines"]
    assert line["changes"] == [{"column": "copied", "before": "", "after": "bo@otter.example, Bo Li"}]


def test_numbering_that_restarts_is_not_the_code(api):
    assert list_outcomes(sync(api, "ID,Company\n1,Otter Ltd\n1,Wren Ltd")) == ["new", "new"]


def test_sync_keeps_the_appointee_until_the_contact_is_replaced(api):
    text = "会社名,Contact,Email\n株式会社川獺,Ida Voss,ida@otter.example"
    sync(api, text)
    member_id = sync(api, text)["lines"][0]["member_id"]
    url, person = f"/api/v1/members/{member_id}", CompanyPerson("al@otter.example", "Al Roy")
    db.run(choose_signer, make_actor(Role.case_manager), member_id=member_id, person=person, keep_copied=True)
    body = api.get(url).json
    assert (body["signer_name"], body["signer_email"]) == (person.name, person.email)
    assert body["contact_email"] == body["colleagues"][0]["email"] == "ida@otter.example"

    def put(**changes):
        return api.put(url, json=body | changes, headers={"If-Match": api.get(url).headers["ETag"]}).json

    assert put() == put(signer_email="bo@otter.example") == put(colleagues=[]) == body
    assert put(contact_email="voss@otter.example", colleagues=[])["signer_email"] == person.email
    assert (
        put(contact_email="bo@otter.example", contact_name="Bo Li", colleagues=[])["signer_name"] == "Bo Li"
    )


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, "ida@otter.example"),
        ({"contact_name": "Ida Voss"}, "ida@otter.example"),
        ({"contact_email": ""}, ""),
    ],
)
def test_update_keeps_an_omitted_address_and_clears_an_empty_one(api, fields, expected):
    sheet = "Company,Contact,Email\nOtter Ltd,Ida Voss,ida@otter.example"
    sync(api, sheet)
    url = "/api/v1/members/" + sync(api, sheet)["lines"][0]["member_id"]
    body = {"names": {"en": "Otter Ltd"}, "weight": 3, **fields}
    member = api.put(url, json=body, headers={"If-Match": api.get(url).headers["ETag"]}).json
    assert (member["weight"], member["contact_email"], member["signer_email"]) == (3, expected, expected)


def preview_body(api, text="Company,Email\nOtter Ltd,ida@otter.example"):
    return as_body(text) | {"digest": api.post(DIFFERENCE, json=as_body(text)).json["digest"]}


def run_before_writing(monkeypatch, action):
    """Call *action* once, between the next request's planning and its write transaction."""
    run = db.run

    def interrupt(use_case, *args, **options):
        if use_case.__name__ == "import_registry":
            monkeypatch.setattr(db, "run", run)
            action()
        return run(use_case, *args, **options)

    monkeypatch.setattr(db, "run", interrupt)


def test_import_is_planned_outside_the_write_transaction_and_not_for_a_retry(api):
    body, headers = preview_body(api), {"Idempotency-Key": "1"}
    with mock.patch.object(importer, "plan_import", wraps=plan_import) as plan:
        first, retry = (api.post(IMPORT, json=body, headers=headers) for _ in range(2))
    assert (retry.json, retry.headers["Idempotent-Replayed"]) == (first.json, "true")
    assert [isinstance(call.args[0], ReadOnlySession) for call in plan.call_args_list] == [True]


def test_new_members_are_written_in_one_batch(api):
    body = preview_body(api, "Code,Company\n" + "".join(f"w{n},Wharf {n} Ltd\n" for n in range(100)))
    with count_queries() as counts:
        assert len(api.post(IMPORT, json=body).json["members"]) == 100
    assert counts.statements < 100


@pytest.mark.parametrize(("name", "status"), [("Otter Ltd", 409), ("Wren Ltd", 200)])
def test_member_added_during_planning_fails_the_import_only_if_it_is_in_the_file(
    api, monkeypatch, name, status
):
    body, staff = preview_body(api), make_actor(Role.case_manager)
    run_before_writing(monkeypatch, lambda: db.run(import_members, staff, data=f"Company\n{name}"))
    assert api.post(IMPORT, json=body).status_code == status


def test_columns_saved_during_planning_fail_the_import(api, monkeypatch):
    body, staff = preview_body(api), make_actor(Role.case_manager)
    choice = {"columns": {"Email": None}, "header": ("Company", "Email")}
    run_before_writing(monkeypatch, lambda: db.run(save_import_columns, staff, **choice))
    assert api.post(IMPORT, json=body).status_code == 409


def test_token_revoked_during_planning_cannot_import(api_app, monkeypatch):
    owner = scenario.create_user()
    token = scenario.token(owner)
    api = scenario.create_api_client(api_app, token.secret)
    body = preview_body(api)
    run_before_writing(monkeypatch, lambda: db.run(revoke_token, owner, token_id=token.id))
    assert api.post(IMPORT, json=body).status_code == 401


def test_file_is_not_read_without_the_permission_to_import(api_app):
    body = operations.RegistryImport(file={"name": "m.csv", "content": "not base64"}, digest="")
    with pytest.raises(Forbidden):
        operations._prepare_import(make_actor(Role.viewer), body)


@pytest.mark.parametrize("email", ["ida@ivy.example", ""])
def test_blank_cells_change_nothing(api, email):
    details = {"code": "M-17", "weight": 5, "category": "games", "kind": "association", "country": "GB"}
    contact = {"contact_name": "Ida Voss", "contact_title": "Director", "contact_email": email}
    stored = api.post("/api/v1/members", json={"names": {"en": "Ivy Press"}, **details, **contact}).json
    header = "name_en,slug,weight,category,kind,country,contact_name,contact_title,contact_email"
    for address in {"", email}:
        assert list_outcomes(sync(api, f"{header}\nIvy Press,,,,,,,,{address}\n")) == ["same"]
        assert api.get(f"/api/v1/members/{stored['id']}").json == stored


def test_new_address_with_blank_name_inherits_no_name_or_title(api):
    contact = {"contact_name": "Ida Voss", "contact_title": "Director", "contact_email": "ida@ivy.example"}
    stored = api.post("/api/v1/members", json={"names": {"en": "Ivy Press"}, **contact}).json
    sync(api, "name_en,contact_name,contact_title,contact_email\nIvy Press,,,office@ivy.example\n")
    member = api.get(f"/api/v1/members/{stored['id']}").json
    assert [member[key] for key in contact] == ["", "", "office@ivy.example"]
