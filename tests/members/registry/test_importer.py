"""A table against the registry: what was shown is changed, and nothing else."""

import pytest

from portal import db
from portal.core.errors import StaleDataError, ValidationError
from portal.core.permissions import Role
from portal.members import service as members
from tests.conftest import make_act

STAFF = make_act(Role.case_manager)
NUMBER = "8000000000001"
THERE = f"code,name,category,country,weight,corporate number\na,Aoba,film,US,3,\nb,Biwa,music,JP,1,{NUMBER}\n,@Cocoa,games,JP,1,\n"


def plan(text: str):
    return db.read(members.plan_import, STAFF, data=text.encode())


def take(text: str, shown: str | None = None):
    return db.run(members.import_members, STAFF, data=text.encode(), shown=shown)


def test_only_what_the_file_says_changes(database):
    take(THERE)
    text = "code,name,category\na,Aoba Pictures,film\nb,Biwa,music\nd,Daichi,film\n"
    found = plan(text)
    assert [one.outcome for one in found.lines] == ["changed", "same", "new"]
    assert [vars(one) for one in found.lines[0].changes] == [
        {"column": "name_en", "before": "Aoba", "after": "Aoba Pictures"}
    ]
    assert [one.names["en"] for one in found.absent] == ["@Cocoa"]
    changed, _new = take(text, found.digest)
    assert (changed.names["en"], changed.country, changed.weight) == ("Aoba Pictures", "US", 3)
    exported = members.write_members_csv(db.read(members.list_members, STAFF)).decode()
    assert [one.outcome for one in plan(exported).lines] == ["same"] * 4


def test_nothing_is_overwritten_unseen(database):
    take(THERE)
    mine, theirs = (f"code,name,category\na,{name},film\n" for name in ("Mine", "Theirs"))
    seen = plan(mine).digest
    take(theirs, plan(theirs).digest)
    for shown in (seen, None):
        with pytest.raises(StaleDataError):
            take(mine, shown)


@pytest.mark.parametrize(
    ("rows", "where"),
    [
        (f"a,Aoba,film,{NUMBER}", "line 2, column corporate_number"),
        (f"b,Biwa,music,\nz,Zao,film,{NUMBER}", "line 3"),
        (f"z,{'Z' * 201},film,", "line 2, column name"),
    ],
)
def test_what_the_registry_cannot_take_is_said_with_its_line(database, rows, where):
    take(THERE)
    text = f"code,name,category,corporate number\n{rows}\n"
    with pytest.raises(ValidationError) as refusal:
        take(text, plan(text).digest)
    assert [one.where for one in refusal.value.problems] == [where]
    assert plan(text).report.failed == 1


@pytest.mark.parametrize(
    "cells", ["a,Aoba,#N/A,Atlantis,12", "a,Aoba,-,不明,N/A", "a 1,Aoba,film,US,", "b,Biwa,music,JP,8E+12"]
)
def test_an_unusable_cell_keeps_the_stored_value(database, cells):
    take(THERE)
    found = plan(f"code,name,category,country,corporate number\n{cells}\n")
    assert (found.problems, [line.outcome for line in found.lines]) == ((), ["same"])


def test_a_reading_is_optional_and_never_erased(database):
    roster = "コード,社名,フリガナ,業種\nk,楓出版,{},{}\n"
    assert [notice.code for notice in plan(roster.format("", "")).report.notices] == ["missing-readings"]
    take(roster.format("", ""))
    for text in (roster.format("", "出版"), roster.format("カエデ", "出版")):
        take(text, plan(text).digest)
    found = plan(roster.format("", "出版"))
    assert (found.lines[0].outcome, found.report.notices) == ("same", ())


def test_a_japanese_name_stored_as_english_is_moved(database):
    take("name_en\nかえで書房\n")
    text = "Company\nかえで書房\n"
    assert [member.names for member in take(text, plan(text).digest)] == [{"ja": "かえで書房"}]


def test_a_code_stored_in_full_width_still_matches(database):
    db.run(members.create_member, STAFF, row=members.MemberRow({"en": "Aoba"}, slug="０７"))
    assert plan("code,name\n０７,Aoba\n").lines[0].outcome == "same"
