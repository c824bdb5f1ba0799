"""Lists of people to invite: pasted, CSV, XLSX; in any order of columns; and everything that is no list."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core.permissions import Role
from portal.lib.spreadsheets.table import ReadError
from portal.members.invitations.bulk_parser import (
    MAX_LINES,
    convert_file_to_text,
    read_invitation_lines,
    read_roles,
)
from tests.works.workbooks import build_xlsx


def test_an_unquoted_company_name_may_contain_commas():
    [row], _ = read_invitation_lines("Botan Pictures Co., Ltd., gc@botan.example, Baba Ken, General Counsel")
    assert (row.member, row.email, row.name) == ("Botan Pictures Co., Ltd.", "gc@botan.example", "Baba Ken")
    assert (row.authority, row.problems) == ("General Counsel", ())


def test_lines_without_headings():
    text = "code, e-mail, name\nmizuki, aya@mizuki.example, 水城 彩, General Counsel\n\nkumo\tlegal@kumo.example\n"
    rows, problems = read_invitation_lines(text)
    assert problems == ()
    assert [(row.line, row.member, row.email, row.name, row.authority) for row in rows] == [
        (2, "mizuki", "aya@mizuki.example", "水城 彩", "General Counsel"),
        (4, "kumo", "legal@kumo.example", "", ""),
    ]
    assert all(row.problems == () and row.roles is None and row.language is None for row in rows)


def test_headings_in_any_order_and_language():
    text = "メールアドレス\t会員\t役割\t役職\t言語\t備考\naya@mizuki.example\t7010001008844\t署名権者・閲覧者\t法務部長\t英語\tx\n"
    (row,), problems = read_invitation_lines(text)
    assert problems == ()
    assert (row.member, row.roles, row.title, row.language, row.problems) == (
        "7010001008844", {Role.signatory, Role.viewer}, {"ja": "法務部長"}, "en", ()
    )  # fmt: skip
    (row,), _ = read_invitation_lines(
        "member;email;roles;title;language\na;a@b.example;Reader/manager;CEO;Japanese"
    )
    assert (row.roles, row.title, row.language) == ({Role.viewer, Role.manager}, {"en": "CEO"}, "ja")


def test_a_workbook_and_a_japanese_file():
    rows = [["会員", "メール", "氏名"], ["mizuki", "aya@mizuki.example", "水城\n彩"]]
    for data in (build_xlsx(rows), "会員,メール,氏名\nmizuki,aya@mizuki.example,水城 彩\n".encode("cp932")):
        (line,), _ = read_invitation_lines(convert_file_to_text(data))
        assert (line.member, line.email, line.name) == ("mizuki", "aya@mizuki.example", "水城 彩")


@pytest.mark.parametrize("text", ["", "nothing here", "\n\n", "a\tb\tc"])
def test_no_list_at_all(text):
    assert read_invitation_lines(text)[0] == ()
    assert read_invitation_lines(text)[1]


@pytest.mark.parametrize(
    ("text", "line"),
    [
        ("mizuki, aya@", 0), ("a, a@b.example\na, A@b.example", 1), ("a,a@b.example,c,d,e", 0),
        (", a@b.example", 0), ("member,email,roles\na,a@b.example,king", 0),
        ("member,email,roles\na,a@b.example,administrator", 0), ("member,email,language\na,a@b.example,tlh", 0),
    ],
)  # fmt: skip
def test_lines_that_are_wrong_say_so(text, line):
    assert read_invitation_lines(text)[0][line].problems


def test_staff_roles_are_no_words_here():
    for word in ("administrator", "case_manager", "officer", "auditor", "counsel", "system"):
        assert read_roles(word) == (None, (word,))


def test_too_many_lines_and_a_broken_file():
    assert read_invitation_lines("a,a@b.example\n" * (MAX_LINES + 1))[0] == ()
    with pytest.raises(ReadError):
        convert_file_to_text(b"PK\x03\x04 no workbook")


@given(st.text(max_size=200))
def test_any_lines_are_read(text):
    read_invitation_lines(text)
