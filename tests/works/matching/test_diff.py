"""Which works of a new table are in the list already; what a table says nothing about stays."""

from fractions import Fraction

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.works.fields.columns import WorkField
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import CoOwner, HolderRole, OtherTitle, TitleType, WorkKind, WorkRight, WorkRow
from portal.works.matching import diff
from portal.works.matching.diff import COMPARED_FIELDS, diff_works, match_imported_works

ISBN, ISBN_2, DOI = (
    parse_identifier("isbn", "9784088725093"),
    parse_identifier("isbn", "9784063842760"),
    parse_identifier("doi", "10.1000/x"),
)
MIST = WorkRow("霧", kind=WorkKind.tv, published="2014", code="a-1", title_en="Mist", identifiers=(ISBN, DOI))


def targets(there, given, *columns):
    found = match_imported_works(
        WorkColumns.of(there),
        range(1, len(there) + 1),
        WorkColumns.of(given),
        frozenset(columns or WorkField),
    )
    return found.targets, found.same, list(found.works)


@pytest.mark.parametrize(
    ("new", "target"),
    [
        (WorkRow("another title", code="a-1"), 1),
        (WorkRow("another title", identifiers=(ISBN,)), 1),
        (WorkRow("き り", kind=WorkKind.tv, published="2014"), None),
        (WorkRow("霧!", kind=WorkKind.tv, published="2014-04"), 1),
        (WorkRow("霧", kind=WorkKind.film, published="2014"), None),
        (WorkRow("霧", kind=WorkKind.tv, published="2014", code="a-2"), None),
        (WorkRow("霧", kind=WorkKind.tv, published="2014", identifiers=(ISBN_2,)), None),
        (WorkRow("nothing alike"), None),
    ],
)
def test_a_work_is_found_again_by_the_surest_thing_it_says(new, target):
    assert targets([MIST], [new])[0] == (target,)


def test_each_is_found_once_and_a_code_of_two_says_nothing():
    twice = [WorkRow("A", code="x"), WorkRow("B", code="x")]
    assert targets(twice, [WorkRow("C", code="x")])[0] == (None,)
    assert targets([MIST], [MIST, MIST])[:2] == ((1, None), (True, False))


def test_what_a_table_has_no_column_for_stays():
    """A list of titles and years must not wipe out kinds, codes and numbers."""
    new = WorkRow("霧", published="2014-10")
    found, same, works = targets([MIST], [new], WorkField.title_main, WorkField.published)
    assert (found, same) == ((1,), (False,))
    assert works == [
        WorkRow(
            "霧", kind=WorkKind.tv, published="2014-10", code="a-1", title_en="Mist", identifiers=(ISBN, DOI)
        )
    ]


def test_a_column_of_one_scheme_changes_only_its_numbers():
    new = WorkRow("霧", code="a-1", identifiers=(ISBN_2,))
    _, _, works = targets([MIST], [new], WorkField.title_main, WorkField.code, WorkField.isbn)
    assert works[0].identifiers == (ISBN_2, DOI)


def test_a_title_alone_is_enough_only_where_it_stands_once():
    columns = (WorkField.title_main,)
    assert targets([MIST], [WorkRow("霧")], *columns)[0] == (1,)
    two = [MIST, WorkRow("霧", kind=WorkKind.film)]
    assert targets(two, [WorkRow("霧")], *columns)[:2] == ((1,), (True,))  # nothing new is said of either
    assert targets(two, [WorkRow("霧", published="2020")], *columns, WorkField.published)[0] == (None,)


def test_works_at_one_address_are_not_taken_for_one_another():
    home = "https://a.example/anime"
    there = [WorkRow("赤い星", url=home, notice="© A"), WorkRow("青い海", url=home, notice="© B")]
    new = [WorkRow(title, url=home) for title in ("新しい山", "赤い星", "青い海")]
    found, _, works = targets(there, new, WorkField.title_main, WorkField.url)
    assert found == (None, 1, 2)
    assert [row.notice for row in works] == ["", "© A", "© B"]


def test_a_table_without_the_main_title_leaves_it():
    there = [WorkRow("鋼", title_en="Steal", code="1")]
    new = [WorkRow("Steel", title_en="Steel", code="1")]
    _, _, works = targets(there, new, WorkField.code, WorkField.title_en)
    assert works == [WorkRow("鋼", title_en="Steel", code="1")]


def test_many_of_one_title_are_compared_once_each():
    """A thousand photographs called 無題 are a thousand looks, not a million."""
    looks = []
    there = [WorkRow("無題", code=f"a{n}") for n in range(1_000)]
    new = [WorkRow("無題", code=f"b{n}") for n in range(1_000)]
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(diff, "are_distinct_works", lambda *rows: looks.append(rows) or True)
        assert targets(there, new)[0] == (None,) * 1_000
    assert len(looks) <= 1_000


FULL = WorkRow(
    "霧", "霧", "Mist", "Kiri", "キリ", WorkKind.tv, "2014-10", (ISBN,), (CoOwner("A", Fraction(1, 3)),), "https://c.example/1",
    "a-1", None, ("JP",), (OtherTitle("M", TitleType.short, "en"),), ("JP",), HolderRole.owner, (WorkRight.adaptation,),
    Fraction(1, 2), "2014", "2030", "© A", True, "robots.txt",
)  # fmt: skip


def test_only_the_line_is_not_compared():
    assert set(COMPARED_FIELDS) == set(WorkRow.__dataclass_fields__) - {"line"}
    assert targets([FULL], [WorkRow(**{**{n: getattr(FULL, n) for n in COMPARED_FIELDS}, "line": 9})])[1] == (
        True,
    )


def test_differences_name_the_fields():
    before = [MIST, WorkRow("gone")]
    after = [WorkRow("new"), WorkRow("霧", kind=WorkKind.tv, published="2015", code="a-1", title_en="Mist")]
    found = diff_works(WorkColumns.of(before), WorkColumns.of(after))
    assert [
        (one.before and one.before.title, one.after and one.after.title, one.fields) for one in found
    ] == [
        (None, "new", ()),
        ("霧", "霧", ("published", "identifiers")),
        ("gone", None, ()),
    ]


rows = st.builds(
    WorkRow, st.sampled_from(["霧", "塩", "A", "B"]), code=st.sampled_from(["", "1", "2"]),
    identifiers=st.sampled_from([(), (ISBN,), (ISBN_2, DOI)]), published=st.sampled_from(["", "2001"]),
)  # fmt: skip


@given(st.lists(rows, max_size=6))
def test_a_list_given_once_more_changes_nothing(works):
    found = match_imported_works(WorkColumns.of(works), range(len(works)), WorkColumns.of(works))
    assert sorted(found.targets) == list(range(len(works)))
    assert list(found.works) == works


@given(st.lists(rows, max_size=6), st.lists(rows, max_size=6))
def test_every_target_is_a_row_and_stands_once(there, new):
    found = match_imported_works(WorkColumns.of(there), range(1, len(there) + 1), WorkColumns.of(new))
    given_targets = [one for one in found.targets if one is not None]
    assert len(set(given_targets)) == len(given_targets)
    assert set(given_targets) <= set(range(1, len(there) + 1))
    assert found.new + found.changed + sum(found.same) == len(new)
