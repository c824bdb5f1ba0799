"""Importing a table into the registry changes only what the preview showed."""

import pytest

from portal import db
from portal.core.errors import StaleDataError, ValidationError
from portal.core.permissions import Role
from portal.members.registry.export import write_members_csv
from portal.members.registry.importer import plan_import
from portal.members.registry.service import create_member, list_members
from portal.members.registry.validation import MemberRow
from tests.support.actors import make_actor
from tests.support.table_imports import import_members

pytestmark = pytest.mark.both_databases

STAFF = make_actor(Role.case_manager)
NUMBER = "8000000000001"
EXISTING_CSV = f"code,name,category,country,weight,corporate number\na,Aoba,film,US,3,\nb,Biwa,music,JP,1,{NUMBER}\n,@Cocoa,games,JP,1,\n"


def plan(text: str):
    return db.read(plan_import, STAFF, data=text.encode())


def run_import(text: str, shown: str | None = None):
    return db.run(import_members, STAFF, data=text.encode(), shown=shown)


def test_member_import_changes_only_columns_in_file(database):
    run_import(EXISTING_CSV)
    text = "code,name,category\na,Aoba Pictures,film\nb,Biwa,music\nd,Daichi,film\n"
    preview = plan(text)
    assert [line.outcome for line in preview.lines] == ["changed", "same", "new"]
    assert [vars(change) for change in preview.lines[0].changes] == [
        {"column": "name_en", "before": "Aoba", "after": "Aoba Pictures"}
    ]
    assert [member.names["en"] for member in preview.absent] == ["@Cocoa"]
    changed, _new = run_import(text, preview.digest)
    assert (changed.names["en"], changed.country, changed.weight) == ("Aoba Pictures", "US", 3)
    exported = write_members_csv(db.read(list_members, STAFF)).decode()
    assert [line.outcome for line in plan(exported).lines] == ["same"] * 4


def test_member_import_with_stale_or_missing_preview_is_rejected(database):
    run_import(EXISTING_CSV)
    our_csv, their_csv = (f"code,name,category\na,{name},film\n" for name in ("Mine", "Theirs"))
    stale_digest = plan(our_csv).digest
    run_import(their_csv, plan(their_csv).digest)
    for shown in (stale_digest, None):
        with pytest.raises(StaleDataError):
            run_import(our_csv, shown)


@pytest.mark.parametrize(
    ("rows", "where"),
    [
        (f"a,Aoba,film,{NUMBER}", "line 2, column corporate_number"),
        (f"b,Biwa,music,\nz,Zao,film,{NUMBER}", "line 3"),
        (f"z,{'Z' * 201},film,", "line 2, column name"),
    ],
)
def test_member_import_reports_line_of_conflicting_or_invalid_row(database, rows, where):
    run_import(EXISTING_CSV)
    text = f"code,name,category,corporate number\n{rows}\n"
    with pytest.raises(ValidationError) as caught:
        run_import(text, plan(text).digest)
    assert [problem.where for problem in caught.value.problems] == [where]
    assert plan(text).report.failed == 1


@pytest.mark.variation
@pytest.mark.parametrize(
    "cells", ["a,Aoba,#N/A,Atlantis,12", "a,Aoba,-,不明,N/A", "a 1,Aoba,film,US,", "b,Biwa,music,JP,8E+12"]
)
def test_member_import_keeps_stored_value_for_unusable_cell(database, cells):
    run_import(EXISTING_CSV)
    preview = plan(f"code,name,category,country,corporate number\n{cells}\n")
    assert (preview.problems, [line.outcome for line in preview.lines]) == ((), ["same"])


@pytest.mark.variation
def test_member_import_treats_kana_reading_as_optional_and_never_erases_it(database):
    roster = "コード,社名,フリガナ,業種\nk,楓出版,{},{}\n"
    assert [notice.code for notice in plan(roster.format("", "")).report.notices] == ["missing-readings"]
    run_import(roster.format("", ""))
    for text in (roster.format("", "出版"), roster.format("カエデ", "出版")):
        run_import(text, plan(text).digest)
    preview = plan(roster.format("", "出版"))
    assert (preview.lines[0].outcome, preview.report.notices) == ("same", ())


def test_member_import_moves_japanese_name_out_of_english_field(database):
    run_import("name_en\nかえで書房\n")
    text = "Company\nかえで書房\n"
    assert [member.names for member in run_import(text, plan(text).digest)] == [{"ja": "かえで書房"}]


def test_member_import_matches_code_stored_in_full_width(database):
    db.run(create_member, STAFF, row=MemberRow({"en": "Aoba"}, slug="０７"))
    assert plan("code,name\n０７,Aoba\n").lines[0].outcome == "same"
