"""Tables as files, and deadlines as a calendar; both read back by libraries of others."""

import csv
import io
import re

import pytest
from icalendar import Calendar
from python_calamine import CalamineWorkbook

from portal.api import exports
from portal.api.rest import tabular
from portal.api.v1 import OPERATIONS
from portal.core.errors import Conflict
from portal.core.permissions import Role
from portal.rehearsal import scenario
from tests.api import scenario as api_scenario
from tests.application import demo_after_issue
from tests.application.small_app import client_of, submit
from tests.support.sessions import client_for


def test_every_list_is_a_table(portal, api):
    assert {name for name, one in OPERATIONS.items() if one.paging} == {
        f"list_{name}" for name in (*exports.EXPORT_TABLES, "works")
    }
    for submission in api.get(api_scenario.address(OPERATIONS["list_submissions"])).json["items"][:2]:
        api.post(f"/api/v1/submissions/{submission['id']}/return", json={"reason": "One is missing."})
        member = next(
            one for one in demo_after_issue._signatories() if one.member_id == submission["member_id"]
        )
        scenario.submit_works_file(
            member, submission["campaign_id"], b"title,kind,year\nHarbour Lights,film,2001\n", "works.csv"
        )
    api.post("/api/v1/members", json={"names": {"en": "=1+1"}, "category": "games"})
    auditor, worker = (
        client_of(portal, api_scenario.colleague(Role.auditor)),
        portal.extensions["rensho-worker"](),
    )

    def exported(table, kind):
        errand = submit(auditor, "/exports", table=table, kind=kind).location
        worker.drain()
        return auditor.get(f"{errand}/file").data

    found = {
        name: list(csv.DictReader(io.StringIO(exported(name, "csv").decode("utf-8-sig"))))
        for name in exports.EXPORT_TABLES
    }
    assert [name for name, rows in found.items() if not rows] == []
    for name, table in (
        ("signoffs", "roll_entry"),
        ("deliveries", "delivery"),
        ("revisions", "revision"),
        ("authorities", "authority"),
        ("proposals", "letter_proposal"),
    ):
        assert [len(found[name])] == api_scenario.column(f"SELECT count(*) FROM {table}")
    assert found["members"][-1]["names.en"] == "'=1+1"
    head, *rows = (
        CalamineWorkbook.from_filelike(io.BytesIO(exported("members", "xlsx")))
        .get_sheet_by_index(0)
        .to_python()
    )
    assert [dict(zip(head, row, strict=True)) for row in rows] == [
        *found["members"][:-1],
        found["members"][-1] | {"names.en": "=1+1"},
    ]


def test_a_sheet_cuts_nothing_silently():
    with pytest.raises(Conflict):
        tabular.write_export_file("xlsx", "log", ["content"], [["x" * 32_768]])


def subscribed(browser) -> str:
    return re.search(r"/calendar/[\w-]+\.ics", submit(browser, "/calendar").text)[0]


def test_a_calendar_has_the_deadlines_of_its_seat(portal, api):
    def events(person_id):
        feed = portal.test_client().get(subscribed(client_for(portal, person_id)))
        return {one["UID"]: one for one in Calendar.from_ical(feed.data).events}

    vote = api.get(f"/api/v1/rounds/{api_scenario.list_path_values()['round_id'][-1]}").json
    demands = api.get(f"/api/v1/campaigns/{vote['campaign_id']}/demands").json["items"]
    found = events(next(demo_after_issue._signatories()).person_id)
    assert found.pop(f"{vote['id']}@rensho").start.isoformat()[:19] == vote["deadline"][:19]
    assert (
        [str(one.start) for one in found.values()]
        == [one["deadline"] for one in demands if one["deadline"]]
        != []
    )
    assert all("期限" in one["SUMMARY"] for one in found.values())
    asked = api_scenario.column("SELECT member_id FROM participation WHERE state = 'invited'")[0]
    assert events(api_scenario.colleague(Role.viewer, member_id=asked).person_id) == {}


def test_a_calendars_address_opens_nothing_else_and_can_be_ended(portal):
    browser, stranger = client_of(portal, api_scenario.colleague()), portal.test_client()
    old, new = subscribed(browser), subscribed(browser)
    assert [
        stranger.get(one).status_code for one in (old, new, f"/calendar/{api_scenario.token().secret}.ics")
    ] == [404, 200, 404]
    assert (
        api_scenario.create_api_client(portal, new[len("/calendar/") : -len(".ics")])
        .get("/api/v1/members")
        .status_code
        == 401
    )
    submit(browser, "/calendar/end", on="/calendar")
    assert stranger.get(new).status_code == 404
