"""The schedule from layout 16: one line for most works, no web addresses, and each owner's count."""

import pytest

from portal.letters.pdf.page_template import WIDTH, LayoutContext
from portal.letters.pdf.parts.schedule import layout_schedule
from portal.letters.record.schedule import ScheduleRow
from portal.lib.pdf.pagination import TextBlock
from portal.lib.pdf.tables import GroupHeading, TableBlock
from tests.support.pdf.examples import make_projection

URL = "https://herald.example/fees"
WORK = ScheduleRow(0, ("Elm",), ("Elm",), "Fees", "", "", "", None, ())


def owned_by(*names, count=1):
    return [WORK._replace(owners_en=names, owners_ja=names, title=f"Fees {n}") for n in range(count)]


def lay_out(works, layout=16):
    """Return the schedule's introduction and its tables."""
    letter = LayoutContext(make_projection(languages=("en",)) | {"layout": layout})
    blocks = list(layout_schedule(letter, [work._replace(number=n) for n, work in enumerate(works, 1)]))
    _heading, intro = (block.text for block in blocks if isinstance(block, TextBlock))
    return intro, [block for block in blocks if isinstance(block, TableBlock)]


def list_rows(table):
    return [tuple(row) for row in table.rows if not isinstance(row, GroupHeading)]


def test_url_is_left_to_the_csv_file_unless_nothing_else_tells_works_apart():
    works = [WORK._replace(identifiers=(f"{URL}/{n}",), year=2020 + n // 2) for n in range(3)]
    intro, (table,) = lay_out(works[1:])
    assert list_rows(table) == [("1", "Fees", "2020"), ("2", "Fees", "2021")]
    assert intro.endswith("which also gives web addresses.")

    intro, (table,) = lay_out(works)
    assert [row[1] for row in list_rows(table)] == [f"Fees\n{URL}/0", f"Fees\n{URL}/1", "Fees"]
    assert intro.endswith("only where it is needed to tell works apart.")
    assert "address" not in lay_out([WORK, WORK])[0]


@pytest.mark.parametrize(
    ("details", "headings"),
    [
        ({"title_ja": "霧の灯台守"}, ["No.", "Title", "Other titles", "Year"]),
        (
            {"title": "The Keeper of the Misty Light", "creators": ("Mira Holt", "Tom Vale")}
            | {"identifiers": ("ISBN 9780000000002", URL)},
            ["No.", "Title", "Creators", "Year", "Identifiers"],
        ),
        (
            {"creators": ("Mira Holt",), "identifiers": ("ISRC ZZA012600001", "ISWC T0000000010")},
            ["No.", "Title", "Creators", "Year", "Identifiers"],
        ),
    ],
    ids=["film", "book", "music"],
)
def test_ordinary_work_takes_one_line_and_a_common_type_no_column(details, headings):
    work = WORK._replace(kind="film", year=2020, **details)
    intro, (table,) = lay_out([work, work._replace(year=2021)])
    assert [column.head for column in table.columns] == headings
    assert sum(column.width for column in table.columns) == WIDTH
    assert max(table.measure(WIDTH)[1:]) < 2 * table.look.leading
    assert "All are of the type “Film”." in intro


def test_other_titles_follow_the_title_if_a_column_would_not_fit():
    long = "The Keeper of the Misty Light and the Long Winter of the Northern Harbour"
    _, (table,) = lay_out([WORK._replace(title=long, title_en="Light"), WORK._replace(title_en=long)])
    assert list_rows(table) == [("1", f"{long} / Light"), ("2", f"Fees / {long}")]


@pytest.mark.parametrize(
    ("layout", "elm", "oak", "has_counts"),
    [(16, 10, 10, False), (16, 25, 25, True), (16, 70, 1, True), (16, 70, 0, False), (15, 70, 1, False)],
)
def test_several_owners_are_counted_first_if_the_schedule_runs_past_a_page(layout, elm, oak, has_counts):
    _, (*counts, _works) = lay_out(owned_by("Elm", count=elm) + owned_by("Oak", count=oak), layout)
    expected = [("Elm", str(elm)), ("Oak", str(oak)), ("Total", str(elm + oak))]
    assert list(map(list_rows, counts)) == [expected] * has_counts


def test_joint_work_counts_for_each_owner_and_once_in_the_total():
    intro, (counts, _works) = lay_out(owned_by("Elm", count=70) + owned_by("Elm", "Oak"))
    assert list_rows(counts) == [("Elm", "71"), ("Oak", "1"), ("Total", "71")]
    assert "counts for each" in intro


def test_one_work_with_many_creators_widens_their_column():
    works = [WORK._replace(title="Harbour fees " * 20, creators=(f"Holt {n}",)) for n in range(20)]
    _, (table,) = lay_out([*works, WORK._replace(creators=("Mira Holt",) * 100)])
    assert max(table.measure(WIDTH)) < 30 * table.look.leading
