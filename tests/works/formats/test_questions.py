"""A guess about a works table only asks, and only an answer or the Listing column withholds a work."""

import csv
import io
from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from portal.core.errors import Conflict
from portal.rehearsal.works_files import describe_answers, read_unattended
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import WorkListing
from portal.works.formats.spreadsheet import WorksImportOptions, read_works_file
from portal.works.matching.diff import match_imported_works
from tests.support.workbooks import build_workbook

DETAILED = "Title,Year,Type\nFog,2001,film\nDew,2002,film\nIce,2003,film\n"
REMARK = "We will send the rest next week"


def read(text, answers=None):
    data = text if isinstance(text, bytes) else text.encode()
    return read_works_file(data, options=WorksImportOptions(answers=answers or {}))


def answer_all(text, answer):
    return read(text, dict.fromkeys(read(text).doubts.answers, answer))


def listings(result):
    return {row.title: row.consent for row in result.rows}


@pytest.mark.parametrize(
    ("text", "line", "reason"),
    [
        ("Title\nFog\n[CONFIDENTIAL] Project Wren\n", 3, "mark"),
        ("題名,発行年\n【社外秘】新作ゼット,2001\n", 2, "mark"),
        ("Title,Notes\nFog,Do not list before May\nDew,Reprint\n", 2, "mark"),
        ("Title,Listing,Notes\nFog,public,社外秘\n", 2, "mark"),
        ("Confidential,\nTitle,Year\nFog,2001\n", 1, "caption"),
        (f"Title\nFog\n{REMARK}\n", 3, "remark"),
        (f"No.,Title\n1,Fog\n2,{REMARK}\n", 3, "remark"),
        (f"Title,Notes\nFog,\n,{REMARK}\n", 3, "remark"),
        ("題名,公表年\n※略さず記入,※西暦\n霧,2001\n", 2, "remark"),
        (DETAILED + "Total,3,\n", 5, "remark"),
        (DETAILED + "■ Films,,\nMist,2004,film\n", 5, "remark"),
        (DETAILED + "Northern Shelf,,\nMist,2004,novel\n", 5, "no-details"),
    ],
)
def test_doubtful_line_is_asked_about_and_nothing_is_decided(text, line, reason):
    result = read(text)
    assert [(one.line, one.reason, one.answer) for one in result.doubts.lines] == [(line, reason, "")]
    assert "withheld" not in listings(result).values()
    with pytest.raises(Conflict):
        result.doubts.require_answers()


@pytest.mark.parametrize(
    "text",
    [
        DETAILED,
        "Title,Year\nFog,2001\nDew,2002\nIce,\n",
        f"Title,Year\n{REMARK},2001\n",
        "Title,Listing\nFog,withheld\nDew,confidential\nIce,public\n",
        "Title,Listing\nFog (confidential),withheld\n",
        "Title,掲載媒体,List price\nFog,月刊霧,12\nDew,週刊露,15\n",
        "Title,Episodes\nFog,1\nDew,1\nIce,12\n",
        "Title,Illustrated\nFog,No\nDew,no\n",
        "Title,Remarks\nFog,OK\nDew,Reprint\nIce,Boxed\n",
        "Title,Status\nFog,In print\nDew,Out of print\n",
        "Title,OK to publish,Under NDA\nFog,yes,no\nDew,yes,\n",
    ],
)
def test_ordinary_list_raises_no_question(text):
    assert not read(text).doubts


@pytest.mark.parametrize("heading", ["OK to announce?", "Legal"])
def test_answers_mixed_with_other_text_raise_a_question(heading):
    text = f"Title,{heading}\nFog,Yes\nDew,No\nIce,Not yet\nMist,\nHail,ask Tom\n"
    (question,) = read(text).doubts.columns
    assert list(listings(answer_all(text, question.options[0][0])).values()) == [None, *["withheld"] * 4]


def test_mark_in_an_unrelated_yes_or_no_column_keeps_its_question():
    result = answer_all("Title,Illustrated\nFog,Yes\nDew,No\nIce,Confidential\n", "unrelated")
    assert [(line.line, line.reason, line.answer) for line in result.doubts.lines] == [(4, "mark", "")]


@pytest.mark.shared("catalogue")
def test_real_lists_raise_no_question(shared_data):
    paths = list((shared_data / "catalogue/works").glob("*.csv"))
    assert (len(paths), [path.name for path in paths if read(path.read_bytes()).doubts]) == (36, [])


def test_each_answer_decides_its_line():
    text = "Title\nFog\nDew (confidential)\n"
    assert listings(answer_all(text, "list")) == {"Fog": None, "Dew (confidential)": None}
    assert listings(answer_all(text, "withhold")) == {"Fog": None, "Dew (confidential)": "withheld"}
    omitted = answer_all(text, "omit")
    assert (listings(omitted), [row.line for row in omitted.report.reported_skips]) == ({"Fog": None}, [3])
    assert answer_all(text, "perhaps").doubts.is_open


def test_withholding_one_work_keeps_the_listings_of_the_others():
    result = answer_all("Title,Notes\nFog,社外秘\nDew,重版\n", "withhold")
    existing = WorkColumns.from_rows(replace(row, consent=WorkListing.addressee) for row in result.rows)
    matches = match_imported_works(existing, range(2), result.rows, result.columns, result.ignored_cells)
    assert [row.consent for row in matches.works] == ["withheld", "addressee"]


def test_ditto_marks_keep_their_meaning_around_a_doubtful_line():
    text = (
        "Title,Year,Type\nFog,2001,film\n■ More,,\nDew,〃,film\nIce (confidential),2003,film\nMist,〃,film\n"
    )
    assert [row.published for row in answer_all(text, "omit").rows] == ["2001", "2001", "2003"]
    repeated = answer_all("Title,Year\nFog (confidential),2001\n〃,2002\n", "withhold")
    assert [row.consent for row in repeated.rows] == ["withheld"] * 2


def test_merged_line_can_be_listed_as_a_title():
    def write(book):
        sheet = book.add_worksheet()
        sheet.write_row("A1", ["Title", "Territories"])
        sheet.merge_range("A2:B2", "Night Ferry")
        sheet.write_row("A3", ["Fog", "JP"])

    assert list(listings(answer_all(build_workbook(write), "list"))) == ["Night Ferry", "Fog"]


def test_left_out_remark_is_a_comment_unless_a_line_has_a_mark():
    text = f"Title,Listing\nFog,\nN/A,\n{REMARK},\n"
    assert answer_all(text, "omit").doubts.comment == REMARK
    assert answer_all(text, "list").doubts.comment == ""
    assert answer_all(text + "Dew (confidential),withheld\n", "omit").doubts.comment == ""


def test_staff_list_a_marked_line_only_if_the_company_said_so():
    text = "Title\nFog\nDew (confidential)\n"
    with pytest.raises(Conflict):
        answer_all(text, "list").doubts.require_answers(by_staff=True)
    cleared = answer_all(text, "cleared")
    cleared.doubts.require_answers(by_staff=True)
    assert listings(cleared)["Dew (confidential)"] is None


@pytest.mark.parametrize(
    ("heading", "forbids", "allows"),
    [
        ("Include in letter", "No", "Yes"),
        ("Public performance rights", "No", "Yes"),
        ("AI disclosure", "No", "Yes"),
        ("Confidential?", "yes", "no"),
        ("Do not disclose", "x", ""),
        ("Under NDA", "until May", ""),
        ("掲載NG（○を記入）", "○", ""),
        ("書簡への掲載", "×", "○"),
        ("状態", "非公開", "公開"),
        ("OK to announce?", "Not yet", "Yes"),
        ("Cleared for release", "No", "Yes"),
        ("情報解禁", "未", "済"),
        ("発表可否", "×", "○"),
        ("Legal", "No - ask Tom", "Yes"),
        ("Ready", "0", "1"),
        ("法務", "", "○"),
    ],
)
def test_column_that_may_forbid_listing_gets_one_question(heading, forbids, allows):
    text = f"Title,{heading}\nFog,{allows}\nDew,{forbids}\nIce,〃\n"
    result = read(text)
    (question,) = result.doubts.columns
    assert (question.answer, result.doubts.lines, result.report.questions) == ("", (), ())
    assert set(listings(result).values()) == {None}
    assert set(listings(answer_all(text, "unrelated")).values()) == {None}
    assert listings(answer_all(text, question.options[0][0])) == {
        "Fog": None,
        "Dew": "withheld",
        "Ice": "withheld",
    }


def test_rehearsal_answers_for_itself_and_reports_each_line():
    details = "Title,Year,Type,Notes\n" + "".join(f"Fog {number},2001,film,\n" for number in range(3))
    result = read_unattended(f"{details}Dew,2002,film,Confidential\n{REMARK},,,\nIce,,,\n".encode())
    assert list(listings(result).items())[3:] == [("Dew", "withheld"), ("Ice", None)]
    assert [row.line for row in result.report.reported_skips] == [6]
    assert [str(message).split(" (")[0] for message in describe_answers(result.doubts)] == [
        "Withheld line 5",
        "Listed line 7",
    ]


TITLES = [
    "Fog",
    "Dew",
    "霧",
    "Private",
    "Wren (confidential)",
    "N/A",
    "【小説】",
    "Total",
    "以下は非公開",
    REMARK,
    "",
]
ROWS = st.tuples(
    st.sampled_from(TITLES),
    st.sampled_from(["", "", "2001"]),
    st.sampled_from(["", "", "Reprint", "社外秘"]),
    st.sampled_from(["", "", "", "public", "withheld"]),
    st.sampled_from(["", "", "", "No"]),
)


@settings(max_examples=60, derandomize=True, deadline=None)
@given(rows=st.lists(ROWS.filter(any), min_size=1, max_size=8), data=st.data())
def test_every_line_is_accounted_for_and_no_guess_withholds_or_drops_one(rows, data):
    output = io.StringIO()
    csv.writer(output).writerows([("Title", "Year", "Notes", "Listing", "Include in letter"), *rows])
    by_line, asked = dict(enumerate(rows, 2)), read(output.getvalue()).doubts
    choices = st.sampled_from(["", "list", "withhold", "omit"])
    answers = {line.key: data.draw(choices) for line in asked.lines}
    withholds_no = bool(asked.columns) and data.draw(st.booleans())
    if withholds_no:
        answers[asked.columns[0].key] = asked.columns[0].options[0][0]
    result = read(output.getvalue(), answers)

    works = {row.line: row for row in result.rows}
    skipped = {row.line for row in result.report.reported_skips}
    assert sorted([*works, *skipped, *(row.line for row in result.unread)]) == list(by_line)
    given_answers = {line.line: line.answer for line in result.doubts.lines}
    assert all(line.answer == answers.get(line.key, "") for line in result.doubts.lines)
    for line, row in by_line.items():
        is_repeat = row in rows[: line - 2]
        assert (line in skipped) == (is_repeat or given_answers.get(line) == "omit")
        if line in works:
            is_chosen = given_answers.get(line) == "withhold" or (withholds_no and row[4] == "No")
            assert (works[line].consent == "withheld") == (is_chosen or row[3] == "withheld")
            if row[2] == "社外秘" and works[line].consent != "withheld":
                assert line in given_answers
