"""Uploading a works file: previewing, changing how it is read, updating a list and fixing invalid rows."""

import json
import zlib
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.errors import Forbidden, StaleDataError
from portal.table_imports.spreadsheets.table import ReadOptions
from portal.tasks import service as tasks
from portal.works.fields.columns import WorkField
from portal.works.fields.identifiers import IdentifierScheme, parse_identifier
from portal.works.fields.work import WorkKind, WorkRight, WorkRow
from portal.works.formats.spreadsheet import WorksImportOptions, read_works_file
from portal.works.lists.invalid_rows import get_invalid_row
from portal.works.lists.service import get_draft_works, undo_last_change
from portal.works.lists.uploads import confirm_upload, get_upload_preview
from portal.works.models import Upload
from tests.support.app import client_with_new_seat
from tests.support.client import Page, submit
from tests.support.workbooks import build_xlsx
from tests.support.works.sample_lists import WorksListPage


@pytest.fixture
def member(app, works_scenario):
    """Return the works list page of a signed-in member."""
    return WorksListPage(app, works_scenario)


@pytest.mark.variation
def test_corrected_column_mapping_is_saved_for_next_upload(member):
    table = "件名,メモ\n霧,塩\n潮騒,塔\n".encode()
    assert member.upload(table).status_code == 303
    assert member.preview().upload.rows == 2  # no heading is recognized, so the first row awaits an answer
    assert member.post_preview("/read", head="0").status_code == 303
    assert [row.title for row in member.preview().sample] == ["霧", "潮騒"]
    assert "Best guess" in member.page_text("/preview")
    rejected = member.post_preview("/read", head="0", **{"column-0": "title", "column-1": "title"})
    assert rejected.status_code == 422
    assert "for one column only" in rejected.text
    assert (
        member.post_preview("/read", head="0", **{"column-0": "title", "column-1": "code"}).status_code == 303
    )
    assert [(row.title, row.code) for row in member.preview().sample] == [("霧", "塩"), ("潮騒", "塔")]
    assert member.post_preview("/confirm", do="discard").status_code == 303
    member.upload("件名,メモ\n雲,駅\n".encode())
    assert [(row.title, row.code) for row in member.preview().sample] == [("雲", "駅")]


@pytest.mark.variation
def test_member_can_override_detected_encoding_and_separator(member):
    member.upload("Title;Year\nGarçon;2001\n".encode("cp1252"))
    preview = member.preview()
    assert member.post_preview("/read", encoding="cp1252", separator=",", head="0").status_code == 303
    assert member.preview().read_options == ReadOptions("cp1252", ",", "")
    assert member.preview().upload.id != preview.upload.id


@pytest.mark.variation
def test_member_can_choose_sheet_to_import(member):
    member.upload(build_xlsx([["Title"], ["One"], ["Two"]], [["Title"], ["Other"]]), "works.xlsx")
    assert member.preview().sheets == ("Sheet1", "Sheet2")
    member.post_preview("/read", sheet="Sheet2", head="0")
    assert [row.title for row in member.preview().sample] == ["Other"]


def test_pasted_table_is_imported_unless_empty_or_malformed(member):
    response = submit(member.client, f"{member.home}/paste", table="題名\t年\n霧\t2014\n雲\t平成24年")
    assert response.status_code == 303
    assert member.post_preview("/confirm", do="replace").status_code == 303
    assert member.works() == [("霧", "2014"), ("雲", "2012")]
    assert submit(member.client, f"{member.home}/paste", table="").status_code == 422
    assert submit(member.client, f"{member.home}/paste", table='Title\n"open').status_code == 422


@pytest.mark.variation
def test_upload_updates_matching_works_and_leaves_others_unchanged(member):
    member.scenario.fill(
        member.scenario.one,
        WorkRow("霧", code="1", kind=WorkKind.tv),
        WorkRow("雲", code="2"),
        WorkRow("潮", code="3"),
    )
    member.upload("作品番号,題名,年\n2,雲の駅,2019\n1,霧,\n9,灯台,2020\n".encode())
    preview = member.preview()
    assert (preview.new, preview.changed, preview.gone) == (1, 1, 1)
    assert "Not in the file" in member.page_text("/preview")
    assert member.post_preview("/confirm", do="add").status_code == 303
    assert member.works() == [("霧", ""), ("雲の駅", "2019"), ("潮", ""), ("灯台", "2020")]
    rows = db.read(get_draft_works, member.scenario.one, **member.scope())
    assert rows[0].kind is WorkKind.tv  # the file has no column for it
    version = member.scenario.list(member.scenario.one).version
    db.run(undo_last_change, member.scenario.one, **member.scope(), expected_version=version)
    assert member.works() == [("霧", ""), ("雲", ""), ("潮", "")]


@pytest.mark.variation
def test_upload_must_be_reread_after_the_list_changes(member):
    member.scenario.fill(member.scenario.one, WorkRow("霧", code="1"))
    member.upload("作品番号,題名\n1,雲\n".encode())
    member.scenario.fill(member.scenario.one, WorkRow("潮", code="1"), WorkRow("塩", code="2"))
    assert "Your list has changed since this file was read." in member.page_text("/preview")
    assert member.post_preview("/confirm", do="add").status_code == 409
    assert member.post_preview("/confirm", do="replace").status_code == 409  # it has values from the old list
    assert member.works() == [("潮", ""), ("塩", "")]
    member.post_preview("/read", head="0", **{"column-0": "code", "column-1": "title"})
    assert member.post_preview("/confirm", do="add").status_code == 303
    assert member.works() == [("雲", ""), ("塩", "")]


CSV_WITH_ERRORS = (
    "題名,種別,年,ISBN,持分\n霧,テレビ,20x1,9784088725094,150%\n雲,映画,2013,,\n,テレビ,2014,,\n"
)


@pytest.mark.integration
def test_invalid_rows_block_submission_until_fixed_or_removed(member):
    member.upload(CSV_WITH_ERRORS.encode())
    member.post_preview("/confirm", do="replace")
    assert member.works() == [("雲", "2013")]
    assert member.scenario.list(member.scenario.one).to_mend == 2
    text = member.page_text("/mend")
    assert "First published: “20x1” is not a valid date." in text
    assert "Enter a title." in text
    rejected = submit(member.client, f"{member.home}/submit", consent="public", version=member.version())
    assert rejected.status_code == 422
    assert "2 rows have errors." in rejected.text

    form = member.client.get(f"{member.home}/mend/1").text
    assert "ISBN 9784088725094" in form
    row = {
        "title": "霧",
        "kind": "tv",
        "published": "2011",
        "share": "",
        "identifiers": "ISBN 9784088725093",
        "consent": "",
        "version": member.version(),
    }
    assert submit(member.client, f"{member.home}/mend/1", **{**row, "published": "x"}).status_code == 422
    assert submit(member.client, f"{member.home}/mend/1", **row).status_code == 303
    assert member.works() == [("霧", "2011"), ("雲", "2013")]
    assert (
        submit(
            member.client,
            f"{member.home}/mend/take-out",
            on=f"{member.home}/mend",
            number="2",
            version=member.version(),
        ).status_code
        == 303
    )
    assert member.scenario.list(member.scenario.one).to_mend == 0
    response = submit(member.client, f"{member.home}/submit", consent="public", version=member.version())
    assert response.status_code == 303


def fix_first_row(member, **changes):
    """Submit the first invalid row's form as a browser would, and return the list's works."""
    path = f"{member.home}/mend/1"
    assert Page(member.client.get(path)).find_form("share").send(member.client, **changes).status_code == 303
    return list(db.read(get_draft_works, member.scenario.one, **member.scope()))


@pytest.mark.integration
@pytest.mark.parametrize(
    ("heading", "cell"),
    [
        ("Rights", "reproduction|adaptation"),
        ("Rights", "翻案"),
        ("ISBN", "9784088725093|9780306406157"),
        ("Copyright notice", "© Aoba\nAnimation"),
        ("Copyright notice", "'=Aoba"),
        ("Listing", "withheld"),
    ],
)
def test_fixed_row_equals_the_row_imported_without_the_error(member, heading, cell):
    table = f'Title,{heading},Your share\nDelta Bridge,"{cell}",250%\n'
    member.upload(table.encode())
    member.post_preview("/confirm", do="replace")
    (expected,) = read_works_file(table.replace("250%", "25%").encode()).rows
    assert fix_first_row(member, share="25%") == [replace(expected, line=0)]


def test_fixed_row_keeps_the_rights_that_were_recognized(member):
    member.upload(b"Title,Rights\nDelta Bridge,adaptation|juggling\n")
    member.post_preview("/confirm", do="replace")
    assert fix_first_row(member)[0].rights == (WorkRight.adaptation,)


def test_fixed_row_keeps_the_title_and_identifiers_of_the_work_that_it_replaces(member):
    work = WorkRow("Mist", code="1", identifiers=(parse_identifier(IdentifierScheme.isbn, "9784088725093"),))
    member.scenario.fill(member.scenario.one, work)
    member.upload(b"Your code,Title,Your share\n1,,250%\n")
    member.post_preview("/confirm", do="add")
    assert fix_first_row(member, share="") == [work]


def test_corrected_upload_resolves_earlier_invalid_rows(member):
    member.upload(CSV_WITH_ERRORS.encode())
    member.post_preview("/confirm", do="replace")
    member.upload(CSV_WITH_ERRORS.replace("20x1,9784088725094,150%", "2011,,").encode())
    member.post_preview("/confirm", do="add")
    assert member.works() == [("雲", "2013"), ("霧", "2011")]
    assert member.scenario.list(member.scenario.one).to_mend == 1  # the row that still has no title


@pytest.mark.variation
def test_second_upload_retains_invalid_rows_of_the_first(member):
    member.upload("題名,権利開始日\n霧,20x1\n".encode())
    member.post_preview("/confirm", do="replace")
    member.upload("題名,年\n雲,2013\n".encode())
    assert 'value="add"' in member.client.get(f"{member.home}/preview").text
    member.post_preview("/confirm", do="add")
    assert member.scenario.list(member.scenario.one).to_mend == 1


@pytest.mark.integration
def test_fixed_row_replaces_work_with_same_code(member):
    member.scenario.fill(member.scenario.one, WorkRow("霧", code="1", notice="© A", kind=WorkKind.tv))
    member.upload("作品番号,題名,権利開始日\n1,霧の駅,20x1\n".encode())
    member.post_preview("/confirm", do="add")
    form = member.client.get(f"{member.home}/mend/1").text
    assert "Work number 1 in your list has the same internal code" in form
    assert "© A" in form
    row = {"title": "霧の駅", "kind": "tv", "published": "2011", "code": "1", "consent": "", "notice": "© A"}
    response = submit(member.client, f"{member.home}/mend/1", **row, since="", version=member.version())
    assert response.status_code == 303
    assert member.works() == [("霧の駅", "2011")]
    db.run(
        undo_last_change,
        member.scenario.one,
        **member.scope(),
        expected_version=member.scenario.list(member.scenario.one).version,
    )
    assert member.works() == [("霧", "")]
    assert member.scenario.list(member.scenario.one).to_mend == 1


def test_ignored_column_is_not_guessed_again_on_next_upload(member):
    table = "題名,社内締切\n霧,2014-10-02\n雲,2015-10-02\n".encode()
    member.upload(table)
    assert "Import as “" in member.page_text("/preview")
    member.post_preview("/read", head="0", **{"column-0": "title", "column-1": ""})
    member.upload(table + b"\xe6\xbd\xae,2016-10-02\n")
    assert member.preview().mapping.columns == (WorkField.title_main, None)
    assert "Import as “" not in member.page_text("/preview")


def test_row_with_extra_cell_stays_invalid_in_error_report(member):
    member.upload(b"Title,English title,Code\nHello, World,X,c1\nA,B,c2\n")
    reread = read_works_file(member.client.get(f"{member.home}/remarks").data)
    assert [row.title for row in reread.rows] == ["A"]
    assert reread.left_out == 1


def test_removing_invalid_rows_can_be_undone(member):
    member.upload(CSV_WITH_ERRORS.encode())
    member.post_preview("/confirm", do="replace")
    scope = member.scope()
    submit(member.client, f"{member.home}/mend/take-out", on=f"{member.home}/mend", version=member.version())
    assert member.scenario.list(member.scenario.one).to_mend == 0
    db.run(
        undo_last_change,
        member.scenario.one,
        **scope,
        expected_version=member.scenario.list(member.scenario.one).version,
    )
    assert member.scenario.list(member.scenario.one).to_mend == 2
    invalid_row = db.read(get_invalid_row, member.scenario.one, **scope, number=1)
    assert invalid_row.cells[WorkField.published] == "20x1"


@pytest.mark.integration
def test_error_report_is_the_uploaded_file_with_problems_column(member):
    member.upload(CSV_WITH_ERRORS.encode("cp932"))
    response = member.client.get(f"{member.home}/remarks")
    lines = response.data.decode("utf-8-sig").splitlines()
    assert lines[0] == "Problems to fix,題名,種別,年,ISBN,持分"
    assert "20x1" in lines[1]
    assert "incorrect check digit" in lines[1]
    assert lines[2] == ",雲,映画,2013,,"
    reread = read_works_file(response.data)
    assert [row.title for row in reread.rows] == ["雲"]
    member.upload(build_xlsx([["Title", "Rights from"], ["Fog", "20x1"], ["A", 2001]]), "works.xlsx")
    response = member.client.get(f"{member.home}/remarks")
    assert response.mimetype.endswith("spreadsheetml.sheet")
    assert [row.title for row in read_works_file(response.data).rows] == ["A"]


def test_worker_reads_large_upload_and_builds_its_error_report(app, member, monkeypatch):
    monkeypatch.setattr("portal.works.formats.spreadsheet.SMALL_ROWS", 2)
    run_jobs = app.extensions["rensho-worker"]().drain
    member.upload(CSV_WITH_ERRORS.encode())
    run_jobs(datetime.now(UTC))
    assert member.preview().problem_count == 4
    assert member.client.get(f"{member.home}/remarks").status_code == 303  # too slow for a GET
    assert submit(member.client, f"{member.home}/remarks", on=f"{member.home}/preview").status_code == 303
    run_jobs(datetime.now(UTC))
    (report_task,) = [task for task in db.read(tasks.list_own_tasks, member.scenario.one) if task.file]
    response = member.client.get(f"/work/{report_task.id}/file")
    assert "20x1" in response.data.decode("utf-8-sig").splitlines()[1]
    assert [row.title for row in read_works_file(response.data).rows] == ["雲"]


@pytest.mark.variation
def test_invalid_optional_cell_is_reported_and_keeps_the_existing_value(member):
    member.scenario.fill(member.scenario.one, WorkRow("霧", kind=WorkKind.tv, published="2011"))
    member.upload("題名,種別,年\n霧,テレビ,20x1\n".encode())
    assert "is not a valid date" in member.client.get(f"{member.home}/remarks").text
    member.post_preview("/confirm", do="replace")
    assert member.works() == [("霧", "2011")]


def test_an_upload_stored_without_a_report_still_opens(member):
    member.upload(CSV_WITH_ERRORS.encode())

    def remove_report(session, _actor):
        upload = session.query(Upload).one()
        content = json.loads(zlib.decompress(upload.content))
        del content["report"], content["choices"]
        upload.content = zlib.compress(json.dumps(content).encode())

    db.run(remove_report, member.scenario.one)
    report = member.preview().report
    assert (report.total, report.imported, report.failed, report.fields[0]) == (3, 1, 2, "title")
    assert "雲" in member.page_text("/preview")
    assert member.post_preview("/confirm", do="replace").status_code == 303


@pytest.mark.variation
def test_confirming_superseded_upload_of_same_file_is_rejected(member):
    member.upload(b"Title\nA\n")
    first_id = member.preview().upload.id
    member.upload(b"Title\nA\n")
    with pytest.raises(StaleDataError):
        db.run(confirm_upload, member.scenario.one, **member.scope(), upload_id=first_id)


def test_columns_without_known_headings_are_guessed_from_values():
    result = read_works_file(
        "霧の灯台守,2014-10-02,978-4-08-872509-3\n雲の駅,2019-03-01,978-4-06-384276-0\n".encode()
    )
    assert result.mapping.row == -1
    assert [(row.title, row.published, len(row.identifiers)) for row in result.rows] == [
        ("霧の灯台守", "2014-10-02", 1),
        ("雲の駅", "2019-03-01", 1),
    ]
    with_header = read_works_file("題名,x\n霧,9784088725093\n雲,9784063842760\n".encode())
    assert with_header.mapping.guessed == {1}
    assert with_header.rows[0].identifiers[0].scheme.value == "isbn"
    explicit = read_works_file(
        b"Title,Note\nA,B\n", options=WorksImportOptions(columns={0: None, 1: WorkField.title_main})
    )
    assert [row.title for row in explicit.rows] == ["B"]


def test_upload_is_hidden_from_other_members_and_staff(app, works_scenario, member):
    member.upload(CSV_WITH_ERRORS.encode())
    other = client_with_new_seat(app, works_scenario.other)
    for path in ("/preview", "/remarks", "/mend/1"):
        assert other.get(member.home + path).status_code == 404
    with pytest.raises(Forbidden):
        db.read(get_upload_preview, works_scenario.staff, **member.scope())
