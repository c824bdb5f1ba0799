"""Reading and updating the contacts in a list of members."""

import pytest

from portal import db
from portal.core.permissions import Role
from portal.members.registry.export import write_members_csv
from portal.members.registry.importer import plan_import
from portal.members.registry.service import list_members
from portal.members.registry.spreadsheet import read_members_csv
from portal.table_imports.tables.choices import ImportChoices
from portal.table_imports.tables.headings import normalize_header
from tests.support.actors import make_actor
from tests.support.table_imports import import_members

STAFF = make_actor(Role.case_manager)
IDA = "ida@otter.example"
SHEET = f"Studio,Contact,Title,Email\nOtter,Ida Voss,Director,{IDA}\n"


def get_contact(entry):
    return entry.contact_name or "", entry.contact_title or "", entry.contact_email


@pytest.mark.parametrize("convert", [str, str.encode], ids=["pasted", "file"])
@pytest.mark.parametrize(
    ("text", "title"),
    [
        (SHEET, "Director"),
        (SHEET.replace("Studio", "Press"), "Director"),
        (f"Name,Press,Email\nIda Voss,Otter,{IDA}", ""),
        (f"Company,Press,Contact,Email\nOtter,Weekly,Ida Voss,{IDA}", ""),
        (f"Member,Name,Email,Role\nOtter,Ida Voss,{IDA},CEO", "CEO"),
        (f"Name,Org,Email,Role\nIda Voss,Otter,{IDA},Manager", ""),
        (f"Member,Name,Email,Role,Title\nOtter,Ida Voss,{IDA},Director,CEO", "CEO"),
        (f"Name\tStudio\tEmail\nIda Voss\tOtter\t{IDA}", ""),
        (f"英文社名,ご担当者,役職,メール\nOtter,Ida Voss様,部長,{IDA}", "部長"),
        (f"Company,First name,Last name,Email\nOtter,Ida,Voss,{IDA}", ""),
        (f"Company,Contact\nOtter,Ida Voss <{IDA}>", ""),
        (f"Company,Contact title,Contact email,Signer,Signer email\nOtter,PA,a@b.example,Ida Voss,{IDA}", ""),
        (f"Otter, Ida Voss, Director, {IDA}", "Director"),
        (f"Otter, Ida Voss <{IDA}>", ""),
        (f"1\tOtter\tIda Voss\t{IDA}", ""),
    ],
)
def test_contact_is_read_without_a_warning(convert, text, title):
    parsed = read_members_csv(convert(text))
    assert [(row.names["en"], *get_contact(row)) for row in parsed.rows] == [
        ("Otter", "Ida Voss", title, IDA)
    ]
    assert [*parsed.problems, *parsed.report.notices, *parsed.report.warnings] == []


def test_second_company_on_a_line_does_not_replace_the_first():
    parsed = read_members_csv(f"Otter Films, Ida Voss <{IDA}>; Wren Films, Bo Li <bo@wren.example>")
    assert [row.contact_email for row in parsed.rows] == [IDA]
    assert [problem.where for problem in parsed.problems] == ["line 1"]


def test_empty_cells_without_a_header_shift_no_column():
    rows = read_members_csv(f"Otter\t\tCEO\t{IDA}\nWren\tBo Li\tCFO\t").rows
    assert list(map(get_contact, rows)) == [("", "CEO", IDA), ("Bo Li", "CFO", "")]


def test_second_person_and_missing_company_are_reported():
    parsed = read_members_csv(f"{SHEET}Otter,Bo Li,CFO,bo@otter.example\n,Cy Do,CEO,cy@wren.example\nLark,,,")
    assert parsed.lines == (2, 5)
    assert [(row.line, "Bo Li" in row.text) for row in parsed.report.reported_skips] == [(3, True)]
    assert [problem.where for problem in parsed.problems] == ["line 4, column Studio"]


@pytest.mark.variation
@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Company,Category\nOtter,film", ("Ida Voss", "Director", IDA)),
        ("Otter, Bo Li, bo@otter.example", ("Bo Li", "", "bo@otter.example")),
        (f"Otter, Ida Vos, {IDA}", ("Ida Vos", "Director", IDA)),
        ("Company,Contact,Email\nOtter,Bo Li,bo@", ("Ida Voss", "Director", IDA)),
    ],
)
def test_second_import_updates_the_member_without_mixing_people(database, text, expected):
    for data in ("slug,name_en,name_ja\no,Otter,かわうそ映画", SHEET, text):
        plan = db.read(plan_import, STAFF, data=data)
        db.run(import_members, STAFF, data=data, shown=plan.digest)
    (member,) = db.read(list_members, STAFF)
    assert get_contact(member) == expected
    assert get_contact(read_members_csv(write_members_csv([member])).rows[0]) == expected


@pytest.mark.parametrize(
    ("headings", "name"), [("Contact", "Ida Voss"), ("First name,Last name", "Ida,Voss")]
)
def test_two_addresses_are_reported_and_the_name_is_kept(headings, name):
    parsed = read_members_csv(f'Company,{headings},Email\nOtter,{name},"{IDA}; bo@otter.example"')
    assert get_contact(parsed.rows[0]) == ("Ida Voss", "", IDA)
    assert [warning.column for warning in parsed.report.warnings] == ["Email"]


@pytest.mark.parametrize(
    "cells",
    [
        *(f'Ida Voss,"bo@otter.example{mark}{IDA}"' for mark in (", ", "/", "／", "\n", "、", " or ")),
        f"Ida Voss,{IDA}, bo@otter.example",
        f"Ida Voss / Bo Li,{IDA}; bo@otter.example",
        f",Ida Voss <{IDA}>; Bo Li <bo@otter.example>",
    ],
)
def test_contact_gets_own_address_and_the_other_is_reported(cells):
    parsed = read_members_csv(f"Company,Name,Email\nOtter,{cells}")
    assert list(map(get_contact, parsed.rows)) == [("Ida Voss", "", IDA)]
    (warning,) = parsed.report.warnings
    assert "bo@otter.example" in warning.message.render("en")


@pytest.mark.parametrize("rows", ["Otter,Yes", "Otter,M012", "Otter,Gold\nWren,Gold", "Otter Ltd,Ida Voss"])
def test_name_is_the_company_if_member_holds_something_else(rows):
    assert read_members_csv(f"Name,Member\n{rows}").rows[0].names["en"] == rows.partition(",")[0]


@pytest.mark.parametrize("field", ["copied", None])
def test_column_with_a_saved_choice_is_not_reported_as_unread(field):
    text = (
        "会社名,代表者名,役職,メールアドレス,担当者名,担当者メールアドレス\n"
        f"川獺出版,水城 彩,社長,{IDA},林 恵,hayashi@otter.example"
    )
    choices = ImportChoices(saved_columns={normalize_header("担当者メールアドレス"): field})
    first, second = read_members_csv(text).report, read_members_csv(text, choices=choices).report
    assert any("only column 4" in str(notice.message) for notice in first.notices)
    assert (second.fields[3], second.fields[5]) == ("contact_email", field)
    assert not any("担当者メールアドレス" in str(notice.message) for notice in second.notices)
