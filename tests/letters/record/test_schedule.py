"""From layout 5, the sealed schedule escapes formulas, and the original titles can still be recovered."""

import csv
import io
import zipfile
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.record import editions, schema
from portal.letters.record.schedule import ScheduleRow, build_schedule_workbook, read_schedule, write_schedule
from tests.support.letters.record_examples import SALT, SIGNATORIES, make_letter_content
from tests.support.letters.seal_examples import AT
from tests.support.pdf.examples import make_sample_letter
from tests.support.pdf.poppler import extract_pdf_text

TITLES = ("=SUM(A1)", "+Anima", "-Zero-", "@Home", "'=Quoted", "'Tis Spring")
ROWS = [
    ScheduleRow(n, ("Aoba",), ("Aoba",), title, "", "", "tv", None, ()) for n, title in enumerate(TITLES, 1)
]


def read_cells(data):
    return list(csv.reader(io.StringIO(data.decode(), newline="")))[1:]


@pytest.mark.parametrize(
    ("layout", "expected"),
    [(4, TITLES), (5, ("'=SUM(A1)", "'+Anima", "'-Zero-", "'@Home", "''=Quoted", "'Tis Spring"))],
)
def test_schedule_formulas_are_escaped_only_from_layout_5(monkeypatch, layout, expected):
    monkeypatch.setattr(schema, "LAYOUT", layout)
    member = replace(SIGNATORIES[0], consent=schema.Consent.public)
    works = [
        schema.ScheduledWork(owners=(member.member_id,), title=title, titles={}, kind="tv")
        for title in TITLES
    ]
    full = schema.build_full_record(make_letter_content(1), [member], works, salt=SALT)
    projection, schedule = editions.project_record(full, schema.EditionKind.public, works)
    assert tuple(row[3] for row in read_cells(schedule)) == expected
    assert projection["schedule"]["digest"] == full["schedule"]["digest"]


@given(st.text("'=+-@＝ \u3000\t\r\n\",a", min_size=1, max_size=5))
def test_every_schedule_column_is_escaped_reversibly(text):
    row = ScheduleRow(1, (text,), (text,), text, text, text, text, None, (text,), (text,))
    data = write_schedule([row], escaped=True)
    cells = read_cells(data)[0]
    assert not any(cell.startswith(tuple("\t\r\n")) for cell in cells)
    assert not any(cell.lstrip(" \u3000").startswith(tuple("=+-@＝")) for cell in cells)
    assert read_schedule(data, escaped=True) == (row,)


@pytest.mark.integration
@pytest.mark.parametrize("layout", [4, 5])
def test_pdf_prints_schedule_titles_unescaped(layout):
    record, _ = make_sample_letter(languages=("en",), each=1, exhibits=0)
    pdf = render_letter_pdf({**record, "layout": layout}, write_schedule(ROWS, escaped=layout == 5))
    text = extract_pdf_text(pdf)
    assert [title for title in TITLES if title not in text or f"'{title}" in text] == []


def project_creators(edition, *creators):
    works = [
        schema.ScheduledWork(owners=("m1",), title="Mist", titles={}, kind="tv", creators=creators),
        schema.ScheduledWork(
            owners=("m1",),
            title="Salt",
            titles={},
            kind="tv",
            consent=schema.Consent.withheld,
            creators=("Bo Ek",),
        ),
    ]
    others = {"m9": {"en": "Absent Pictures Ltd"}}
    full = schema.build_full_record(make_letter_content(4), SIGNATORIES, works, salt=SALT, others=others)
    return editions.project_record(full, schema.EditionKind(edition), works)[1]


@pytest.mark.parametrize(("edition", "shown"), [("public", ()), ("addressee", ("吉祥工房",))])
def test_creator_that_names_a_hidden_company_is_left_out(edition, shown):
    schedule = project_creators(edition, "Ann Lee", "吉祥工房", "ETOILE MUSIQUE", "Absent Pictures")
    assert [row.creators for row in read_schedule(schedule)] == [("Ann Lee", *shown)]


def test_schedule_has_no_creators_column_unless_a_listed_work_needs_it():
    assert b"creators" not in project_creators("public")
    assert project_creators("public", "Étoile Musique") == project_creators("public")


@pytest.mark.integration
def test_pdf_prints_creators_and_keeps_other_titles():
    record, _ = make_sample_letter(languages=("en",), each=1, exhibits=0)
    row = ROWS[0]._replace(title="霧", title_en="Mist Road", creators=("Ann Lee", "Bo Ek"))
    text = extract_pdf_text(render_letter_pdf({**record, "layout": 6}, write_schedule([row], escaped=True)))
    assert [part for part in ("Creators", "Ann Lee; Bo Ek", "Mist Road") if part not in text] == []


@pytest.mark.parametrize("escaped", [False, True])
def test_schedule_workbook_has_unescaped_titles_as_text(escaped):
    workbook = build_schedule_workbook(write_schedule(ROWS, escaped=escaped), AT, escaped=escaped)
    sheet = zipfile.ZipFile(io.BytesIO(workbook)).read("xl/worksheets/sheet1.xml").decode()
    assert [title for title in TITLES if f"<t>{title}</t>" not in sheet] == []
    assert "<f>" not in sheet
