"""Exporting all tables of a campaign as one ZIP file."""

import io
import zipfile
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.evidence.service import ExhibitView
from portal.status.exports import write_exhibits_csv
from portal.worker import make_worker
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.formats.spreadsheet import read_works_file
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.works.sample_lists import MIST, ROCKET, make_works_scenario


@pytest.mark.variation
def test_campaign_zip_contains_all_tables_with_safe_names_and_cells(app):
    scenario = make_works_scenario()
    scenario.submit_works(scenario.one, MIST, ROCKET)
    scenario.submit_works(scenario.other, WorkRow("=1+1", kind=WorkKind.tv))
    with db.get_database().write.begin() as connection:
        connection.execute(
            sa.text("UPDATE member SET names = :names WHERE id = :id"),
            {"names": '{"en":"=cmd/../Evil"}', "id": scenario.other.member_id},
        )
    staff, board = client_with_new_seat(app, scenario.staff), f"/campaigns/{scenario.campaign_id}/board"
    task_url = submit(staff, f"/campaigns/{scenario.campaign_id}/tables", on="/account").headers["Location"]
    make_worker(app.extensions["rensho-installation"]).drain(datetime.now(UTC) + timedelta(seconds=1))
    file = staff.get(f"{task_url}/file")
    assert file.headers["Content-Disposition"] == "attachment; filename=campaign-tables.zip"
    with zipfile.ZipFile(io.BytesIO(file.data)) as archive:
        files = {name: archive.read(name) for name in archive.namelist()}
    assert {"members.csv", "exhibits.csv"} < set(files)
    lists = {name: read_works_file(data).rows for name, data in files.items() if name.startswith("works/")}
    assert sorted(row.title for rows in lists.values() for row in rows) == sorted(
        ["=1+1", MIST.title, ROCKET.title]
    )
    assert all(".." not in name for name in files)
    assert b"'=cmd" in files["members.csv"]
    assert b"coded values for programs. To read the answers, open who-signed/" in files["README.txt"]
    assert b"no signature covers is withheld" in files["README.txt"]
    assert files["members.csv"] == staff.get(f"{board}.csv").data


@pytest.mark.variation
def test_members_cannot_start_or_open_campaign_export(app):
    scenario = make_works_scenario()
    staff = client_with_new_seat(app, scenario.staff)
    task_url = submit(staff, f"/campaigns/{scenario.campaign_id}/tables", on="/account").headers["Location"]
    assert staff.get(task_url).status_code == 200
    client = client_with_new_seat(app, scenario.one)
    assert submit(client, f"/campaigns/{scenario.campaign_id}/tables", on="/account").status_code == 403
    assert client.get(task_url).status_code == 404


def test_exhibits_csv_contains_titles_and_escapes_formulas():
    exhibit = ExhibitView(
        id="e", campaign_id="c", number=1, title={"ja": "灯台の映像"}, note={}, url=None, prompt="=HYPERLINK()", product="Fable 2", captured_at=datetime(2026, 11, 1, tzinfo=UTC),
        sha256="sha256:x", file_name="a.png", size=5, picture=None,
    )  # fmt: skip
    text = write_exhibits_csv([exhibit]).decode("utf-8-sig")
    assert "灯台の映像" in text
    assert "'=HYPERLINK()" in text
