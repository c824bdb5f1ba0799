"""Parsing lists of invitees from pasted text, CSV and XLSX, with any column order, and rejecting other input."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core.permissions import Role
from portal.lib.spreadsheets.table import ReadError
from portal.lib.tables.choices import ImportChoices
from portal.members.invitations.bulk_parser import (
    MAX_LINES,
    convert_file_to_text,
    read_invitation_lines,
    read_invitation_table,
    read_roles,
)
from tests.works.workbooks import build_xlsx


def test_an_unquoted_company_name_may_contain_commas():
    [row], _ = read_invitation_lines("Botan Pictures Co., Ltd., gc@botan.example, Baba Ken, General Counsel")
    assert (row.member, row.email, row.name) == ("Botan Pictures Co., Ltd.", "gc@botan.example", "Baba Ken")
    assert (row.authority, row.problems) == ("General Counsel", ())


def test_pasted_invitation_lines_are_parsed_with_mixed_separators():
    text = "code, e-mail, name\nmizuki, aya@mizuki.example, 水城 彩, General Counsel\n\nkumo\tlegal@kumo.example\n"
    rows, problems = read_invitation_lines(text)
    assert problems == ()
    assert [(row.line, row.member, row.email, row.name, row.authority) for row in rows] == [
        (2, "mizuki", "aya@mizuki.example", "水城 彩", "General Counsel"),
        (4, "kumo", "legal@kumo.example", "", ""),
    ]
    assert all(row.problems == () and row.roles is None and row.language is None for row in rows)


def test_invitation_headings_are_recognized_in_any_order_and_language():
    text = "メールアドレス\t会員\t役割\t役職\t言語\t備考\naya@mizuki.example\t7010001008844\t署名権者・閲覧者\t法務部長\t英語\tx\n"
    (row,), problems = read_invitation_lines(text)
    assert problems == ()
    assert (row.member, row.roles, row.title, row.language, row.problems) == (
        "7010001008844",
        {Role.signatory, Role.viewer},
        {"ja": "法務部長"},
        "en",
        (),
    )
    (row,), _ = read_invitation_lines(
        "member;email;roles;title;language\na;a@b.example;Reader/manager;CEO;Japanese"
    )
    assert (row.roles, row.title, row.language) == ({Role.viewer, Role.manager}, {"en": "CEO"}, "ja")


def test_invitation_list_is_read_from_xlsx_and_cp932_files():
    rows = [["会員", "メール", "氏名"], ["mizuki", "aya@mizuki.example", "水城\n彩"]]
    for data in (build_xlsx(rows), "会員,メール,氏名\nmizuki,aya@mizuki.example,水城 彩\n".encode("cp932")):
        (line,), _ = read_invitation_lines(convert_file_to_text(data))
        assert (line.member, line.email, line.name) == ("mizuki", "aya@mizuki.example", "水城 彩")


@pytest.mark.parametrize("text", ["", "nothing here", "\n\n", "a\tb\tc"])
def test_text_without_invitees_gives_error_and_no_rows(text):
    assert read_invitation_lines(text)[0] == ()
    assert read_invitation_lines(text)[1]


@pytest.mark.parametrize(
    ("text", "line"),
    [
        ("mizuki, aya@", 0),
        ("a, a@b.example\na, A@b.example", 1),
        ("a,a@b.example,c,d,e", 0),
        (", a@b.example", 0),
        ("member,email,roles\na,a@b.example,king", 0),
        ("member,email,roles\na,a@b.example,administrator", 0),
        ("member,email,language\na,a@b.example,tlh", 0),
    ],
)
def test_invalid_invitation_line_reports_problem(text, line):
    assert read_invitation_lines(text)[0][line].problems


def test_staff_roles_are_not_recognized_in_invitation_list():
    for word in ("administrator", "case_manager", "officer", "auditor", "counsel", "system"):
        assert read_roles(word) == (None, (word,))


@pytest.mark.variation
def test_oversized_invitation_list_and_corrupt_workbook_are_rejected():
    assert read_invitation_lines("a,a@b.example\n" * (MAX_LINES + 1))[0] == ()
    with pytest.raises(ReadError):
        convert_file_to_text(b"PK\x03\x04 no workbook")


@given(st.text(max_size=200))
def test_arbitrary_text_gives_rows_with_an_email_address_or_a_problem(text):
    rows, _ = read_invitation_lines(text)
    assert all("@" in row.email or row.problems for row in rows)


NOA = ("tsuki", "noa@tsuki.example", "Noa Kent")


@pytest.mark.parametrize("as_file", [False, True])
@pytest.mark.parametrize(
    "text",
    [
        "Guests,,\nOrganisation,Full name,Work email\ntsuki,Noa Kent,noa@tsuki.example",
        "Address,Surname,Forename,Company,Email\n4 Quay Road,Kent,Noa,tsuki,noa@tsuki.example",
        "Name,Surname,Member,Email\nNoa,Kent,tsuki,noa@tsuki.example",
        "Title,Name,Company,Email\nDr.,Noa Kent,tsuki,MAILTO:noa@tsuki.example",
        "会員コード,会社名,氏名,メール,権限\ntsuki,月映画,Noa\u200b Kent,ｎｏａ＠ｔｓｕｋｉ．example,なし",
        "tsuki\tNoa Kent (noa@tsuki.example);",
        'tsuki\tnoa@tsuki.example\t"Noa\nKent"',
        "tsuki，noa@tsuki.example，Noa Kent",
        "tsuki noa@tsuki.example Noa Kent",
        "1\ttsuki\tNoa Kent\tnoa@tsuki.example",
    ],
)
def test_common_invitation_list_layouts_are_read_without_notice(text, as_file):
    parsed = read_invitation_table(text.encode() if as_file else text)
    (line,), report = parsed.lines, parsed.report
    assert (line.member, line.email, line.name) == NOA
    assert (line.authority, line.title, line.problems, report.notices) == ("", {}, (), ())
    assert (report.imported, report.total) == (1, 1 + len(report.skipped))


@pytest.mark.parametrize("first", ["hoshi,,Io Park,Signatory", "hoshi,io.hoshi.example,Io Park,CEO"])
def test_first_line_without_an_email_address_is_an_error(first):
    parsed = read_invitation_table(f"{first}\ntsuki,noa@tsuki.example,Noa Kent,CEO")
    assert [(line.line, bool(line.problems)) for line in parsed.lines] == [(1, True), (2, False)]
    assert (parsed.report.imported, parsed.report.failed) == (1, 1)


@pytest.mark.parametrize(
    ("header", "code"), [("Kunde,Email,Name", "guessed-column"), ("Kunde,Epost,Navn", "unknown-header")]
)
def test_unknown_headings_give_a_notice(header, code):
    parsed = read_invitation_table(f"{header}\n{','.join(NOA)}")
    assert (parsed.lines[-1].member, [notice.code for notice in parsed.report.notices]) == ("tsuki", [code])


def test_quoted_commas_survive_the_conversion_to_text():
    text = convert_file_to_text(b'company,email\n"Kent, Park, Roy",noa@tsuki.example')
    assert read_invitation_lines(text)[0][0].member == "Kent, Park, Roy"


def test_second_table_in_invitation_list_uses_its_own_headings():
    text = "Company,Email,Name\nhoshi,io@hoshi.example,Io\n\nName,Company,Email\nNoa Kent,tsuki,noa@tsuki.example"
    line = read_invitation_table(text).lines[-1]
    assert (line.member, line.email, line.name) == NOA


def test_ditto_marks_repeat_and_error_values_are_rejected():
    lines = read_invitation_table("〃\ta@b.example\ntsuki\tb@b.example\t#REF!\n同上\tc@b.example").lines
    assert [(line.member, bool(line.problems)) for line in lines] == [
        ("", True),
        ("tsuki", True),
        ("tsuki", False),
    ]


def test_repeated_unknown_role_raises_one_import_question():
    text = "member,email,role\na,a@b.example,Boss\nb,b@b.example,boss"
    (question,) = read_invitation_table(text).report.questions
    for answer, roles, failed in (("signatory", {Role.signatory}, 0), ("administrator", None, 2)):
        parsed = read_invitation_table(text, ImportChoices(answers={question.key: answer}))
        assert ([line.roles for line in parsed.lines], parsed.report.failed) == ([roles, roles], failed)
