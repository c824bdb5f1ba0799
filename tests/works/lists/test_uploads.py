"""A file is looked at before it is taken, read in another way where it was misread, and updates a list."""

import io
import json
import re
import zlib
from dataclasses import replace
from datetime import UTC, datetime

import lxml.html
import pytest
from werkzeug.datastructures import MultiDict

from portal import db
from portal.core.errors import Forbidden, StaleDataError
from portal.tasks import service as tasks
from portal.works import service as works
from portal.works.fields.columns import WorkField
from portal.works.fields.identifiers import IdentifierScheme, parse_identifier
from portal.works.fields.work import WorkKind, WorkRight, WorkRow
from portal.works.formats.spreadsheet import ReadOptions, WorksImportOptions, read_works_file
from portal.works.models import Upload
from tests.application.html_checks import page, text_of
from tests.application.small_app import client_with_new_seat, submit
from tests.works.sample_lists import WorksScenario, make_works_scenario
from tests.works.workbooks import build_xlsx


@pytest.fixture
def stage(app) -> WorksScenario:
    return make_works_scenario()


class AtHome:
    """The first member at its list."""

    def __init__(self, app, stage) -> None:
        self.stage, self.client, self.home = (
            stage,
            client_with_new_seat(app, stage.one),
            f"/campaigns/{stage.campaign_id}/works",
        )

    def reads(self, path=""):
        answer = self.client.get(self.home + path)
        assert answer.status_code == 200, answer.text
        return text_of(page(answer.text))

    def gives(self, data: bytes, name="works.csv"):
        return submit(self.client, f"{self.home}/upload", on=self.home, file=(io.BytesIO(data), name))

    def sends(self, path: str, **fields):
        form = self.client.get(f"{self.home}/preview").text
        shown = re.search(r'name="shown"[^>]*value="([^"]+)"', form)[1]
        return submit(self.client, self.home + path, on=f"{self.home}/preview", shown=shown, **fields)

    def works(self):
        return [
            (row.title, row.published)
            for row in db.read(works.get_draft_works, self.stage.one, **self.here())
        ]

    def version(self) -> str:
        return str(self.stage.list(self.stage.one).version)

    def here(self):
        return self.stage.here(self.stage.one)

    def preview(self):
        return db.read(works.get_upload_preview, self.stage.one, **self.here())


@pytest.fixture
def member(app, stage):
    return AtHome(app, stage)


def test_a_column_is_corrected_and_remembered_for_the_next_file(member):
    table = "件名,メモ\n霧,塩\n潮騒,塔\n".encode()
    assert member.gives(table).status_code == 303
    assert member.preview().upload.rows == 3  # no name is known, so the first row is taken for a work
    assert member.sends("/read", head="0").status_code == 303
    assert [row.title for row in member.preview().sample] == ["霧", "潮騒"]
    assert "Best guess" in member.reads("/preview")
    twice = member.sends("/read", head="0", **{"column-0": "title", "column-1": "title"})
    assert twice.status_code == 422
    assert "for one column only" in twice.text
    assert member.sends("/read", head="0", **{"column-0": "title", "column-1": "code"}).status_code == 303
    assert [(row.title, row.code) for row in member.preview().sample] == [("霧", "塩"), ("潮騒", "塔")]
    assert member.sends("/confirm", do="discard").status_code == 303
    member.gives("件名,メモ\n雲,駅\n".encode())
    assert [(row.title, row.code) for row in member.preview().sample] == [("雲", "駅")]


def test_what_was_detected_is_overruled(member):
    member.gives("Title;Year\nGarçon;2001\n".encode("cp1252"))
    preview = member.preview()
    assert member.sends("/read", encoding="cp1252", separator=",", head="0").status_code == 303
    assert member.preview().how == ReadOptions("cp1252", ",", "")
    assert member.preview().upload.id != preview.upload.id


def test_a_sheet_is_chosen(member):
    member.gives(build_xlsx([["Title"], ["One"], ["Two"]], [["Title"], ["Other"]]), "works.xlsx")
    assert member.preview().sheets == ("Sheet1", "Sheet2")
    member.sends("/read", sheet="Sheet2", head="0")
    assert [row.title for row in member.preview().sample] == ["Other"]


def test_a_table_is_pasted(member):
    answer = submit(member.client, f"{member.home}/paste", table="題名\t年\n霧\t2014\n雲\t平成24年")
    assert answer.status_code == 303
    assert member.sends("/confirm", do="replace").status_code == 303
    assert member.works() == [("霧", "2014"), ("雲", "2012")]
    assert submit(member.client, f"{member.home}/paste", table="").status_code == 422
    assert submit(member.client, f"{member.home}/paste", table='Title\n"open').status_code == 422


def test_a_file_updates_what_it_names_and_leaves_the_rest(member):
    member.stage.fill(
        member.stage.one,
        WorkRow("霧", code="1", kind=WorkKind.tv),
        WorkRow("雲", code="2"),
        WorkRow("潮", code="3"),
    )
    member.gives("作品番号,題名,年\n2,雲の駅,2019\n1,霧,\n9,灯台,2020\n".encode())
    preview = member.preview()
    assert (preview.new, preview.changed, preview.gone) == (1, 1, 1)
    assert "Not in the file" in member.reads("/preview")
    assert member.sends("/confirm", do="add").status_code == 303
    assert member.works() == [("霧", ""), ("雲の駅", "2019"), ("潮", ""), ("灯台", "2020")]
    rows = db.read(works.get_draft_works, member.stage.one, **member.here())
    assert rows[0].kind is WorkKind.tv  # the file has no column for it
    version = member.stage.list(member.stage.one).version
    db.run(works.undo_last_change, member.stage.one, **member.here(), shown=version)
    assert member.works() == [("霧", ""), ("雲", ""), ("潮", "")]


def test_a_list_that_moved_is_not_updated_by_what_was_compared_before(member):
    member.stage.fill(member.stage.one, WorkRow("霧", code="1"))
    member.gives("作品番号,題名\n1,雲\n".encode())
    member.stage.fill(member.stage.one, WorkRow("潮", code="1"), WorkRow("塩", code="2"))
    assert "Your list has changed since this file was read." in member.reads("/preview")
    assert member.sends("/confirm", do="add").status_code == 409
    assert member.sends("/confirm", do="replace").status_code == 409  # it was filled up from the old list
    assert member.works() == [("潮", ""), ("塩", "")]
    member.sends("/read", head="0", **{"column-0": "code", "column-1": "title"})
    assert member.sends("/confirm", do="add").status_code == 303
    assert member.works() == [("雲", ""), ("塩", "")]


BAD = "題名,種別,年,ISBN,持分\n霧,テレビ,20x1,9784088725094,150%\n雲,映画,2013,,\n,テレビ,2014,,\n"


def test_bad_rows_wait_in_the_list_until_they_are_mended(member):
    member.gives(BAD.encode())
    member.sends("/confirm", do="replace")
    assert member.works() == [("雲", "2013")]
    assert member.stage.list(member.stage.one).to_mend == 2
    text = member.reads("/mend")
    assert "First published: “20x1” is not a valid date." in text
    assert "Enter a title." in text
    refused = submit(member.client, f"{member.home}/submit", consent="public", version=member.version())
    assert refused.status_code == 422
    assert "2 rows have errors." in refused.text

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
    assert member.works() == [("雲", "2013"), ("霧", "2011")]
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
    assert member.stage.list(member.stage.one).to_mend == 0
    answer = submit(member.client, f"{member.home}/submit", consent="public", version=member.version())
    assert answer.status_code == 303


def fix_first_row(member, **changes):
    """Submit the first invalid row's form as a browser would, and return the list's works."""
    path = f"{member.home}/mend/1"
    (form,) = lxml.html.fromstring(member.client.get(path).text).xpath("//form[.//*[@name='share']]")
    fields = MultiDict([pair for pair in form.form_values() if pair[0] not in changes] + [*changes.items()])
    assert member.client.post(path, data=fields).status_code == 303
    return list(db.read(works.get_draft_works, member.stage.one, **member.here()))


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
    member.gives(table.encode())
    member.sends("/confirm", do="replace")
    (expected,) = read_works_file(table.replace("250%", "25%").encode()).rows
    assert fix_first_row(member, share="25%") == [replace(expected, line=0)]


def test_fixed_row_keeps_the_rights_that_were_recognized(member):
    member.gives(b"Title,Rights\nDelta Bridge,adaptation|juggling\n")
    member.sends("/confirm", do="replace")
    assert fix_first_row(member)[0].rights == (WorkRight.adaptation,)


def test_fixed_row_keeps_the_title_and_identifiers_of_the_work_that_it_replaces(member):
    work = WorkRow("Mist", code="1", identifiers=(parse_identifier(IdentifierScheme.isbn, "9784088725093"),))
    member.stage.fill(member.stage.one, work)
    member.gives(b"Your code,Title,Your share\n1,,250%\n")
    member.sends("/confirm", do="add")
    assert fix_first_row(member, share="") == [work]


def test_a_corrected_file_settles_what_waited(member):
    member.gives(BAD.encode())
    member.sends("/confirm", do="replace")
    member.gives(BAD.replace("20x1,9784088725094,150%", "2011,,").encode())
    member.sends("/confirm", do="add")
    assert member.works() == [("雲", "2013"), ("霧", "2011")]
    assert member.stage.list(member.stage.one).to_mend == 1  # the row without a title, which is as it was


def test_a_first_file_of_mistakes_is_not_thrown_away_by_the_second(member):
    member.gives("題名,権利開始日\n霧,20x1\n".encode())
    member.sends("/confirm", do="replace")
    member.gives("題名,年\n雲,2013\n".encode())
    assert 'value="add"' in member.client.get(f"{member.home}/preview").text
    member.sends("/confirm", do="add")
    assert member.stage.list(member.stage.one).to_mend == 1


def test_a_mended_row_takes_the_place_of_the_work_with_its_code(member):
    member.stage.fill(member.stage.one, WorkRow("霧", code="1", notice="© A", kind=WorkKind.tv))
    member.gives("作品番号,題名,権利開始日\n1,霧の駅,20x1\n".encode())
    member.sends("/confirm", do="add")
    form = member.client.get(f"{member.home}/mend/1").text
    assert "Work number 1 in your list has the same internal code" in form
    assert "© A" in form
    row = {"title": "霧の駅", "kind": "tv", "published": "2011", "code": "1", "consent": "", "notice": "© A"}
    answer = submit(member.client, f"{member.home}/mend/1", **row, since="", version=member.version())
    assert answer.status_code == 303
    assert member.works() == [("霧の駅", "2011")]
    db.run(
        works.undo_last_change,
        member.stage.one,
        **member.here(),
        shown=member.stage.list(member.stage.one).version,
    )
    assert member.works() == [("霧", "")]
    assert member.stage.list(member.stage.one).to_mend == 1


def test_a_column_that_is_not_to_be_read_is_not_told_by_its_values(member):
    table = "題名,社内締切\n霧,2014-10-02\n雲,2015-10-02\n".encode()
    member.gives(table)
    assert member.preview().mapping.guessed == {1}
    member.sends("/read", head="0", **{"column-0": "title", "column-1": ""})
    member.gives(table + b"\xe6\xbd\xae,2016-10-02\n")
    assert member.preview().mapping.columns == (WorkField.title_main, None)


def test_a_cell_too_many_is_still_one_in_the_file_with_remarks(member):
    member.gives(b"Title,English title,Code\nHello, World,X,c1\nA,B,c2\n")
    again = read_works_file(member.client.get(f"{member.home}/remarks").data)
    assert [row.title for row in again.rows] == ["A"]
    assert again.left_out == 1


def test_mending_can_be_undone(member):
    member.gives(BAD.encode())
    member.sends("/confirm", do="replace")
    here = member.here()
    submit(member.client, f"{member.home}/mend/take-out", on=f"{member.home}/mend", version=member.version())
    assert member.stage.list(member.stage.one).to_mend == 0
    db.run(
        works.undo_last_change, member.stage.one, **here, shown=member.stage.list(member.stage.one).version
    )
    assert member.stage.list(member.stage.one).to_mend == 2
    found = db.read(works.get_invalid_row, member.stage.one, **here, number=1)
    assert found.cells[WorkField.published] == "20x1"


def test_the_same_file_comes_back_with_what_is_wrong(member):
    member.gives(BAD.encode("cp932"))
    answer = member.client.get(f"{member.home}/remarks")
    lines = answer.data.decode("utf-8-sig").splitlines()
    assert lines[0] == "Problems to fix,題名,種別,年,ISBN,持分"
    assert "20x1" in lines[1]
    assert "incorrect check digit" in lines[1]
    assert lines[2] == ",雲,映画,2013,,"
    again = read_works_file(answer.data)
    assert [row.title for row in again.rows] == ["雲"]
    member.gives(build_xlsx([["Title", "Rights from"], ["Fog", "20x1"], ["A", 2001]]), "works.xlsx")
    answer = member.client.get(f"{member.home}/remarks")
    assert answer.mimetype.endswith("spreadsheetml.sheet")
    assert [row.title for row in read_works_file(answer.data).rows] == ["A"]


def test_a_long_file_is_read_and_given_back_with_remarks_by_the_worker(app, member, monkeypatch):
    monkeypatch.setattr("portal.works.formats.spreadsheet.SMALL_ROWS", 2)
    work = app.extensions["rensho-worker"]().drain
    member.gives(BAD.encode())
    work(datetime.now(UTC))
    assert member.preview().problem_count == 4
    assert member.client.get(f"{member.home}/remarks").status_code == 303  # not by a GET: it takes long
    assert submit(member.client, f"{member.home}/remarks", on=f"{member.home}/preview").status_code == 303
    work(datetime.now(UTC))
    (done,) = [one for one in db.read(tasks.list_own_tasks, member.stage.one) if one.file]
    answer = member.client.get(f"/work/{done.id}/file")
    assert "20x1" in answer.data.decode("utf-8-sig").splitlines()[1]
    assert [row.title for row in read_works_file(answer.data).rows] == ["雲"]


def test_a_warning_keeps_the_listed_value_and_is_in_the_error_report(member):
    member.stage.fill(member.stage.one, WorkRow("霧", kind=WorkKind.tv, published="2011"))
    member.gives("題名,種別,年\n霧,テレビ,20x1\n".encode())
    assert "is not a valid date" in member.client.get(f"{member.home}/remarks").text
    member.sends("/confirm", do="replace")
    assert member.works() == [("霧", "2011")]


def test_an_upload_stored_without_a_report_still_opens(member):
    member.gives(BAD.encode())

    def remove_report(session, _act):
        upload = session.query(Upload).one()
        content = json.loads(zlib.decompress(upload.content))
        del content["report"], content["choices"]
        upload.content = zlib.compress(json.dumps(content).encode())

    db.run(remove_report, member.stage.one)
    report = member.preview().report
    assert (report.total, report.imported, report.failed, report.fields[0]) == (3, 1, 2, "title")
    assert "雲" in member.reads("/preview")
    assert member.sends("/confirm", do="replace").status_code == 303


def test_a_reading_that_is_not_on_the_screen_any_more_is_not_confirmed(member):
    member.gives(b"Title\nA\n")
    old = member.preview().upload.id
    member.gives(b"Title\nA\n")
    with pytest.raises(StaleDataError):
        db.run(works.confirm_upload, member.stage.one, **member.here(), shown=old)


def test_a_file_without_column_names_is_told_by_its_values():
    result = read_works_file(
        "霧の灯台守,2014-10-02,978-4-08-872509-3\n雲の駅,2019-03-01,978-4-06-384276-0\n".encode()
    )
    assert result.mapping.row == -1
    assert [(row.title, row.published, len(row.identifiers)) for row in result.rows] == [
        ("霧の灯台守", "2014-10-02", 1),
        ("雲の駅", "2019-03-01", 1),
    ]
    named = read_works_file("題名,x\n霧,9784088725093\n雲,9784063842760\n".encode())
    assert named.mapping.guessed == {1}
    assert named.rows[0].identifiers[0].scheme.value == "isbn"
    told = read_works_file(
        b"Title,Note\nA,B\n", wanted=WorksImportOptions(columns={0: None, 1: WorkField.title_main})
    )
    assert [row.title for row in told.rows] == ["B"]


def test_another_member_finds_nothing_of_it(app, stage, member):
    member.gives(BAD.encode())
    other = client_with_new_seat(app, stage.other)
    for path in ("/preview", "/remarks", "/mend/1"):
        assert other.get(member.home + path).status_code == 404
    with pytest.raises(Forbidden):
        db.read(works.get_upload_preview, stage.staff, **member.here())
