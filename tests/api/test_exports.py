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
from portal.rehearsal import scenario
from portal.signoffs.rounds.queries import get_round_row
from tests.api import scenario as api_scenario
from tests.application import demo_after_issue
from tests.application.rows import insert
from tests.application.small_app import client_of, submit
from tests.support.sessions import client_for


@pytest.mark.integration
def test_every_api_list_can_be_exported_as_a_table(portal, api):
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
        client_of(portal, api_scenario.create_user(Role.auditor)),
        portal.extensions["rensho-worker"](),
    )

    def export(table, kind):
        task_url = submit(auditor, "/exports", table=table, kind=kind).location
        worker.drain()
        return auditor.get(f"{task_url}/file").data

    archive = zipfile.ZipFile(io.BytesIO(export("all", "csv")))
    tables = {
        name: list(csv.DictReader(io.StringIO(archive.read(f"{name}.csv").decode("utf-8-sig"))))
        for name in exports.EXPORT_TABLES
    }
    assert [name for name, rows in tables.items() if not rows] == ["supporters"]  # The scenario has none.
    for name, table in (
        ("signoffs", "roll_entry"),
        ("deliveries", "delivery"),
        ("revisions", "revision"),
        ("authorities", "authority"),
        ("proposals", "letter_proposal"),
    ):
        assert [len(tables[name])] == api_scenario.query_column(f"SELECT count(*) FROM {table}")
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
def test_every_role_that_exports_gets_all_tables(portal, role):
    client = client_of(portal, api_scenario.create_user(role))
    task_url = submit(client, "/exports", table="all", kind="xlsx").location
    portal.extensions["rensho-worker"]().drain()
    archive = zipfile.ZipFile(io.BytesIO(client.get(f"{task_url}/file").data))
    assert archive.namelist() == [f"{name}.xlsx" for name in exports.EXPORT_TABLES]


def test_xlsx_export_rejects_oversized_cell_instead_of_truncating():
    with pytest.raises(Conflict):
        tabular.write_export_file("xlsx", "log", ["content"], [["x" * 32_768]])


def create_feed_url(browser) -> str:
    return re.search(r"/calendar/[\w-]+\.ics", submit(browser, "/calendar").text)[0]


@pytest.mark.variation
def test_calendar_feed_contains_only_deadlines_visible_to_the_user(portal, api):
    def events(person_id):
        feed = portal.test_client().get(create_feed_url(client_for(portal, person_id)))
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


def test_calendar_url_is_revocable_and_is_not_an_api_token(portal):
    browser, anonymous = client_of(portal, api_scenario.create_user()), portal.test_client()
    old_url, new_url = create_feed_url(browser), create_feed_url(browser)
    assert [
        anonymous.get(path).status_code
        for path in (old_url, new_url, f"/calendar/{api_scenario.token().secret}.ics")
    ] == [404, 200, 404]
    assert (
        api_scenario.create_api_client(portal, new_url[len("/calendar/") : -len(".ics")])
        .get("/api/v1/members")
        .status_code
        == 401
    )
    submit(browser, "/calendar/end", on="/calendar")
    assert anonymous.get(new_url).status_code == 404
