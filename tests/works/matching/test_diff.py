"""Matching imported works to those already listed. Fields that the file omits are preserved."""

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


def match(existing, imported, *columns):
    result = match_imported_works(
        WorkColumns.from_rows(existing),
        range(1, len(existing) + 1),
        WorkColumns.from_rows(imported),
        frozenset(columns or WorkField),
    )
    return result.targets, result.same, list(result.works)


@pytest.mark.parametrize(
    ("new", "target"),
    [
        (WorkRow("another title", code="a-1"), 1),
        (WorkRow("another title", identifiers=(ISBN,)), None),
        (WorkRow("Mist: A Tale", identifiers=(ISBN,)), 1),
        (WorkRow("き り", kind=WorkKind.tv, published="2014"), None),
        (WorkRow("霧!", kind=WorkKind.tv, published="2014-04"), 1),
        (WorkRow("霧", kind=WorkKind.film, published="2014"), None),
        (WorkRow("霧", kind=WorkKind.tv, published="2014", code="a-2"), None),
        (WorkRow("霧", kind=WorkKind.tv, published="2014", identifiers=(ISBN_2,)), None),
        (WorkRow("nothing alike"), None),
    ],
)
def test_imported_work_is_matched_by_code_then_identifier_then_title(new, target):
    assert match([MIST], [new])[0] == (target,)


def test_work_is_matched_once_and_ambiguous_code_matches_nothing():
    same_code = [WorkRow("A", code="x"), WorkRow("B", code="x")]
    assert match(same_code, [WorkRow("C", code="x")])[0] == (None,)
    assert match([MIST], [MIST, MIST])[:2] == ((1, None), (True, False))


def test_import_preserves_fields_without_a_column():
    """A file of titles and years must not erase kinds, codes or identifiers."""
    new = WorkRow("霧", published="2014-10")
    result, same, works = match([MIST], [new], WorkField.title_main, WorkField.published)
    assert (result, same) == ((1,), (False,))
    assert works == [
        WorkRow(
            "霧", kind=WorkKind.tv, published="2014-10", code="a-1", title_en="Mist", identifiers=(ISBN, DOI)
        )
    ]


def test_isbn_column_leaves_other_identifier_schemes_unchanged():
    new = WorkRow("霧", code="a-1", identifiers=(ISBN_2,))
    _, _, works = match([MIST], [new], WorkField.title_main, WorkField.code, WorkField.isbn)
    assert works[0].identifiers == (ISBN_2, DOI)


def test_match_by_title_alone_updates_only_an_unambiguous_work():
    columns = (WorkField.title_main,)
    assert match([MIST], [WorkRow("霧")], *columns)[0] == (1,)
    namesakes = [MIST, WorkRow("霧", kind=WorkKind.film)]
    assert match(namesakes, [WorkRow("霧")], *columns)[:2] == ((1,), (True,))  # the row changes neither
    assert match(namesakes, [WorkRow("霧", published="2020")], *columns, WorkField.published)[0] == (None,)


def test_works_sharing_a_url_are_matched_by_title():
    home = "https://a.example/anime"
    existing = [WorkRow("赤い星", url=home, notice="© A"), WorkRow("青い海", url=home, notice="© B")]
    new = [WorkRow(title, url=home) for title in ("新しい山", "赤い星", "青い海")]
    result, _, works = match(existing, new, WorkField.title_main, WorkField.url)
    assert result == (None, 1, 2)
    assert [row.notice for row in works] == ["", "© A", "© B"]


def test_import_without_main_title_column_preserves_title():
    existing = [WorkRow("鋼", title_en="Steal", code="1")]
    new = [WorkRow("Steel", title_en="Steel", code="1")]
    _, _, works = match(existing, new, WorkField.code, WorkField.title_en)
    assert works == [WorkRow("鋼", title_en="Steel", code="1")]


@pytest.mark.variation
def test_matching_many_identical_titles_takes_linear_comparisons():
    comparisons = []
    existing = [WorkRow("無題", code=f"a{n}") for n in range(1_000)]
    new = [WorkRow("無題", code=f"b{n}") for n in range(1_000)]
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(diff, "are_distinct_works", lambda *rows: comparisons.append(rows) or True)
        assert match(existing, new)[0] == (None,) * 1_000
    assert len(comparisons) <= 1_000


FULL = WorkRow(
    "霧",
    "霧",
    "Mist",
    "Kiri",
    "キリ",
    WorkKind.tv,
    "2014-10",
    (ISBN,),
    (CoOwner("A", Fraction(1, 3)),),
    "https://c.example/1",
    "a-1",
    None,
    ("JP",),
    (OtherTitle("M", TitleType.short, "en"),),
    ("JP",),
    HolderRole.owner,
    (WorkRight.adaptation,),
    Fraction(1, 2),
    "2014",
    "2030",
    "© A",
    True,
    "robots.txt",
)


def test_comparison_covers_every_field_except_line_number():
    assert set(COMPARED_FIELDS) == set(WorkRow.__dataclass_fields__) - {"line"}
    assert match([FULL], [WorkRow(**{**{n: getattr(FULL, n) for n in COMPARED_FIELDS}, "line": 9})])[1] == (
        True,
    )


def test_diff_reports_added_removed_and_changed_fields():
    before = [MIST, WorkRow("gone")]
    after = [WorkRow("new"), WorkRow("霧", kind=WorkKind.tv, published="2015", code="a-1", title_en="Mist")]
    result = diff_works(WorkColumns.from_rows(before), WorkColumns.from_rows(after))
    assert [
        (item.before and item.before.title, item.after and item.after.title, item.fields) for item in result
    ] == [
        (None, "new", ()),
        ("霧", "霧", ("published", "identifiers")),
        ("gone", None, ()),
    ]


rows = st.builds(
    WorkRow,
    st.sampled_from(["霧", "塩", "A", "B"]),
    code=st.sampled_from(["", "1", "2"]),
    identifiers=st.sampled_from([(), (ISBN,), (ISBN_2, DOI)]),
    published=st.sampled_from(["", "2001"]),
)


@pytest.mark.variation
@given(st.lists(rows, max_size=6))
def test_reimporting_the_same_list_changes_nothing(works):
    result = match_imported_works(
        WorkColumns.from_rows(works), range(len(works)), WorkColumns.from_rows(works)
    )
    assert sorted(result.targets) == list(range(len(works)))
    assert list(result.works) == works


@pytest.mark.variation
@given(st.lists(rows, max_size=6), st.lists(rows, max_size=6))
def test_match_targets_are_unique_existing_rows(existing, new):
    result = match_imported_works(
        WorkColumns.from_rows(existing), range(1, len(existing) + 1), WorkColumns.from_rows(new)
    )
    matched = [item for item in result.targets if item is not None]
    assert len(set(matched)) == len(matched)
    assert set(matched) <= set(range(1, len(existing) + 1))
    assert result.new_count + result.changed + sum(result.same) == len(new)
