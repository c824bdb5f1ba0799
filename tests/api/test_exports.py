"""Table exports and the deadline calendar feed, both parsed with third-party libraries."""

import csv
import io
import re
import zipfile

import pytest
from icalendar import Calendar
from python_calamine import CalamineWorkbook

from portal import db
from portal.api import exports
from portal.api.rest import tabular
from portal.api.v1 import OPERATIONS
from portal.core.errors import Conflict
from portal.core.permissions import Role
from portal.identity.people.email_addresses import ERASED_DOMAIN
from portal.members.registry.membership import set_has_left
from portal.members.seats.service import end_seat, list_person_seats
from portal.people import member_merge
from portal.privacy import erasure
from portal.rehearsal import scenario
from portal.signoffs.rounds import closing
from portal.signoffs.rounds.queries import get_round_row
from tests.api import scenario as api_scenario
from tests.application import demo_after_issue
from tests.support.app import client_of
from tests.support.client import submit
from tests.support.rows import insert
from tests.support.sessions import client_for

STORED_IN = {
    "members": "member WHERE NOT is_supporter",
    "seats": "seat WHERE member_id IS NOT NULL",
    "staff": "seat WHERE member_id IS NULL",
    "authorities": "authority",
    "invitations": "invitation",
    "campaigns": "campaign",
    "exhibits": "exhibit",
    "submissions": "works_submission",
    "drafts": "letter",
    "revisions": "revision",
    "comments": "letter_comment",
    "proposals": "letter_proposal",
    "rounds": "round",
    "issues": "letter_issue",
    "deliveries": "delivery",
    "responses": "response",
    "inquiries": "inquiry",
}
COUNTED_IN = {"participants": "participation", "signoffs": "roll_entry"}
REFERS_TO = {
    "member_id": ["members"],
    "member_ids": ["members"],
    "joint_issuers": ["members"],
    "seat_id": ["seats", "staff"],
    "campaign_id": ["campaigns"],
    "letter_id": ["drafts"],
    "revision_id": ["revisions"],
    "round_id": ["rounds"],
    "issue_id": ["issues"],
}


def read_tables(data):
    archive = zipfile.ZipFile(io.BytesIO(data))
    return {
        name: list(csv.DictReader(io.StringIO(archive.read(f"{name}.csv").decode("utf-8-sig"))))
        for name in exports.EXPORT_TABLES
    }


def make_former_records(api):
    """End a membership, merge a record, erase two users and remove an exhibit. Return both members' ids."""
    staff = api_scenario.create_user(Role.administrator, Role.case_manager)
    values = api_scenario.list_path_values()
    db.run(closing.cancel_round, staff, round_id=values["round_id"][-1], reason="The list is changing.")
    left, twin, *_ = api_scenario.query_column("SELECT member_id FROM works_submission ORDER BY id")
    db.run(set_has_left, staff, member_ids=[left], has_left=True)
    kept = api.post("/api/v1/members", json={"names": {"en": "Ivy Press"}}).json["id"]
    ids = {"kept_id": kept, "twin_id": twin}
    shown = db.read(member_merge.preview_member_merge, staff, **ids).digest
    db.run(member_merge.merge_members, staff, expected_digest=shown, **ids)
    for member_id in (kept, None):
        user = api_scenario.create_user(Role.viewer if member_id else Role.auditor, member_id=member_id)
        (seat,) = db.fetch(list_person_seats, user.person_id)
        with db.transaction() as session:
            address = {"email": seat.email, "email_key": seat.email, "member_id": member_id}
            insert(session, "invitation", state="revoked", roles=[], **address)
        db.run(end_seat, staff, seat_id=seat.id)
        shown = db.read(erasure.preview_erasure, staff, person_id=user.person_id).digest
        db.run(erasure.erase_account, staff, person_id=user.person_id, expected_digest=shown)
    assert api.delete(f"/api/v1/exhibits/{values['exhibit_id'][0]}").status_code == 204
    with db.transaction() as session:
        draft = {"campaign_id": values["campaign_id"][0], "letter_id": values["letter_id"][-1]}
        insert(session, "letter_issue", state="void", round_id=values["round_id"][-1], **draft)
    return {left, twin}


@pytest.mark.variation
def test_export_has_every_stored_row_and_every_identifier_resolves(api_app, api):
    former = make_former_records(api)
    auditor = client_of(api_app, api_scenario.create_user(Role.auditor))
    task_url = submit(auditor, "/exports", table="all", kind="csv").location
    api_app.extensions["rensho-worker"]().drain()
    tables = read_tables(auditor.get(f"{task_url}/file").data)

    ids = {name: sorted(row["id"] for row in tables[name]) for name in STORED_IN}
    for name, source in STORED_IN.items():
        assert ids[name] == sorted(api_scenario.query_column(f"SELECT id FROM {source}")), name
    for name, source in COUNTED_IN.items():
        assert [len(tables[name])] == api_scenario.query_column(f"SELECT count(*) FROM {source}"), name
    for name, rows in tables.items():
        for column in {key for row in rows for key in row if key.endswith(("_id", "_ids", "_issuers"))}:
            used = {one for row in rows for one in re.findall(r"[\w-]+", row[column])}
            assert used <= {one for target in REFERS_TO[column] for one in ids[target]}, (name, column)

    assert {row["id"] for row in tables["members"] if row["left_at"]} == former
    assert former.isdisjoint(item["id"] for item in api.get("/api/v1/members").json["items"])
    erased = [row for row in tables["seats"] + tables["staff"] if row["email"].endswith(ERASED_DOMAIN)]
    assert [(row["person_name"], row["roles"], bool(row["ended_at"])) for row in erased] == [
        ("—", "[]", True)
    ] * 2
    assert sum(bool(row["removed_at"]) for row in tables["exhibits"]) == 1
    assert "replaced" in {row["state"] for row in tables["submissions"]}


@pytest.mark.integration
def test_every_api_list_can_be_exported_as_a_table(api_app, api):
    assert {name for name, item in OPERATIONS.items() if item.paging} == {
        f"list_{name}" for name in (*exports.EXPORT_TABLES, "works", "letter_deliveries")
    }
    for submission in api.get(api_scenario.operation_path(OPERATIONS["list_submissions"])).json["items"][:2]:
        api.post(f"/api/v1/submissions/{submission['id']}/return", json={"reason": "One is missing."})
        member = next(
            item for item in demo_after_issue._signatories() if item.member_id == submission["member_id"]
        )
        scenario.submit_works_file(
            member, submission["campaign_id"], b"title,kind,year\nHarbour Lights,film,2001\n", "works.csv"
        )
    api.post("/api/v1/members", json={"names": {"en": "=1+1"}, "category": "games"})
    with db.transaction() as session:
        round_ = get_round_row(session, api_scenario.list_path_values()["round_id"][-1])
        insert(session, "sign_on_link", letter_id=round_.letter_id)
        columns = {"letter_id": round_.letter_id, "round_id": round_.id, "confirmed_at": round_.opened_at}
        insert(session, "sign_on_request", state="pending", email="pat@nova.example", **columns)
    auditor, worker = (
        client_of(api_app, api_scenario.create_user(Role.auditor)),
        api_app.extensions["rensho-worker"](),
    )

    def export(table, kind):
        task_url = submit(auditor, "/exports", table=table, kind=kind).location
        worker.drain()
        return auditor.get(f"{task_url}/file").data

    tables = read_tables(export("all", "csv"))
    assert [name for name, rows in tables.items() if not rows] == ["supporters"]  # The scenario has none.
    assert all(row["subject.en"] or row["subject.ja"] for row in tables["signoffs"])
    assert {bool(row["answered_by"]) for row in tables["signoffs"] if row["decision"]} == {True}
    assert tables["members"][-1]["names.en"] == "'=1+1"
    header, *rows = (
        CalamineWorkbook.from_filelike(io.BytesIO(export("members", "xlsx")))
        .get_sheet_by_index(0)
        .to_python()
    )
    assert [dict(zip(header, row, strict=True)) for row in rows] == [
        *tables["members"][:-1],
        tables["members"][-1] | {"names.en": "=1+1"},
    ]


@pytest.mark.variation
@pytest.mark.parametrize("role", [Role.case_manager, Role.administrator])
def test_every_role_that_exports_gets_all_tables(api_app, role):
    client = client_of(api_app, api_scenario.create_user(role))
    task_url = submit(client, "/exports", table="all", kind="xlsx").location
    api_app.extensions["rensho-worker"]().drain()
    archive = zipfile.ZipFile(io.BytesIO(client.get(f"{task_url}/file").data))
    assert archive.namelist() == [f"{name}.xlsx" for name in exports.EXPORT_TABLES]


def test_xlsx_export_rejects_oversized_cell_instead_of_truncating():
    with pytest.raises(Conflict):
        tabular.write_export_file("xlsx", "log", ["content"], [["x" * 32_768]])


def create_feed_url(browser) -> str:
    return re.search(r"/calendar/[\w-]+\.ics", submit(browser, "/calendar").text)[0]


@pytest.mark.variation
def test_calendar_feed_contains_only_deadlines_visible_to_the_user(api_app, api):
    def events(person_id):
        feed = api_app.test_client().get(create_feed_url(client_for(api_app, person_id)))
        return {item["UID"]: item for item in Calendar.from_ical(feed.data).events}

    vote = api.get(f"/api/v1/rounds/{api_scenario.list_path_values()['round_id'][-1]}").json
    demands = api.get(f"/api/v1/campaigns/{vote['campaign_id']}/demands").json["items"]
    by_uid = events(next(demo_after_issue._signatories()).person_id)
    assert by_uid.pop(f"{vote['id']}@rensho").start.isoformat()[:19] == vote["deadline"][:19]
    assert (
        [str(item.start) for item in by_uid.values()]
        == [item["deadline"] for item in demands if item["deadline"]]
        != []
    )
    assert all("期限" in item["SUMMARY"] for item in by_uid.values())
    invited_id = api_scenario.query_column("SELECT member_id FROM participation WHERE state = 'invited'")[0]
    assert events(api_scenario.create_user(Role.viewer, member_id=invited_id).person_id) == {}


def test_calendar_url_is_revocable_and_is_not_an_api_token(api_app):
    browser, anonymous = client_of(api_app, api_scenario.create_user()), api_app.test_client()
    old_url, new_url = create_feed_url(browser), create_feed_url(browser)
    assert [
        anonymous.get(path).status_code
        for path in (old_url, new_url, f"/calendar/{api_scenario.token().secret}.ics")
    ] == [404, 200, 404]
    assert (
        api_scenario.create_api_client(api_app, new_url[len("/calendar/") : -len(".ics")])
        .get("/api/v1/members")
        .status_code
        == 401
    )
    submit(browser, "/calendar/end", on="/calendar")
    assert anonymous.get(new_url).status_code == 404
