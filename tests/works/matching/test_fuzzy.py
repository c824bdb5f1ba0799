"""Near titles: slips of the pen are found, parts of a series are not; nobody compares all pairs."""

from itertools import combinations

import pytest
from hypothesis import given
from hypothesis import strategies as st
from rapidfuzz.fuzz import ratio

from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.matching import fuzzy as module
from portal.works.matching.fuzzy import (
    MIN_TITLE_SIMILARITY,
    find_duplicate_pairs,
    find_similar_titles,
    score_similarity,
)

ISBN, OTHER_ISBN = parse_identifier("isbn", "9784088725093"), parse_identifier("isbn", "9784101092058")


def found(one, other):
    """What is said of two works, in either order."""
    said = [score_similarity(one, other), score_similarity(other, one)]
    assert said[0] == said[1]
    return said[0] and (said[0][0], said[0][1].render("en"))


@pytest.mark.parametrize(
    ("one", "other", "score"),
    [
        ("霧の灯台守と七人の船乗り", "霧の燈台守と七人の船乗り", 91),
        ("Keeper of the Misty Light", "Keeper of Misty Light", 92),
        ("Keeper of the Misty Light", "Keeper of the Misty Lihgt", 95),
        ("Yuru Harbour Stories", "YuruHarbour Stories", 100),
        ("Salt Road 2", "Salt Road II", None),
        ("Salt Road II", "Salt Road Season 2", 100),
        ("Salt Road Chronicles 2", "Salt Road Chronicles 3", None),
        ("Salt Road Chronicles", "Salt Road Chronicles 2", None),
        ("潮騒ロケット大冒険 第2期", "潮騒ロケット大冒険 第3期", None),
        ("潮騒ロケット大冒険 第2期", "潮騒ロケット大冒険 第2部", None),
        ("潮騒ロケット大冒険 前編", "潮騒ロケット大冒険 後編", None),
        ("潮騒ロケット大冒険 上巻", "潮騒ロケット大冒険 下巻", None),
        ("続・潮騒ロケット大冒険", "潮騒ロケット大冒険", None),
        ("劇場版潮騒ロケット大冒険の旅と海", "潮騒ロケット大冒険の旅と海", None),
        ("Salt Road Chronicles: Volume A", "Salt Road Chronicles: Volume B", None),
        ("Salt Road Chronicles Max", "Salt Road Chronicles Neo", None),
        ("Salt Road Chronicles", "Salt Road Chronicles Returns", None),
        ("霧", "塩", None),
    ],
)
def test_a_slip_is_near_and_a_part_of_a_series_is_not(one, other, score):
    said = find_similar_titles(WorkColumns.of([WorkRow(one), WorkRow(other)]))
    assert [pair.score for pair in said] == ([score] if score else [])


LONG = "霧の灯台守と七人の船乗り"
SLIP = "霧の燈台守と七人の船乗り"


@pytest.mark.parametrize(
    ("one", "other", "said"),
    [
        (WorkRow("A", identifiers=(ISBN,)), WorkRow("B", identifiers=(ISBN,)), (100, "same ISBN")),
        (
            WorkRow("A", url="https://c.example/1"),
            WorkRow("B", url="https://c.example/1"),
            (100, "same URL"),
        ),
        (
            WorkRow("霧", published="2001"),
            WorkRow("霧！", published="2001-05"),
            (100, "same title, type and year"),
        ),
        (WorkRow("霧"), WorkRow("霧"), (100, "same title and type")),
        (WorkRow("霧", published="2001"), WorkRow("霧", published="2002"), (100, "titles 100% similar")),
        (WorkRow(LONG, published="2001"), WorkRow(SLIP, published="2002"), (91, "titles 91% similar")),
        (WorkRow(LONG, published="2001"), WorkRow(SLIP), (91, "titles 91% similar")),
        (WorkRow(LONG, published="2001"), WorkRow(SLIP, published="2003"), None),
        (WorkRow(LONG, kind=WorkKind.tv), WorkRow(SLIP, kind=WorkKind.film), None),
        (WorkRow(LONG, identifiers=(ISBN,)), WorkRow(SLIP, identifiers=(OTHER_ISBN,)), None),
        (WorkRow("Nebel", title_ja=LONG), WorkRow("Dunst", title_ja=SLIP), (91, "titles 91% similar")),
        # Parts of a series have one Japanese title; the English one tells them apart.
        (WorkRow("霧", title_en="Mist"), WorkRow("霧", title_en="Mist Part 2"), None),
        (WorkRow("霧", title_en="Mist Season 2"), WorkRow("霧", title_en="Mist Season 3"), None),
    ],
)
def test_what_is_said_of_two_works(one, other, said):
    assert found(one, other) == said


def test_a_sure_pair_is_told_once_and_first():
    rows = [
        WorkRow(SLIP),
        WorkRow("塩", identifiers=(ISBN,)),
        WorkRow(LONG),
        WorkRow(SLIP, identifiers=(ISBN,)),
    ]
    assert [(one.first, one.second, one.score) for one in find_duplicate_pairs(WorkColumns.of(rows))] == [
        (0, 3, 100),
        (0, 2, 91),
        (2, 3, 91),
    ]


letters = st.text("アイウエオカキクケコサシスセソ", min_size=8, max_size=16)


@given(st.lists(letters, min_size=1, max_size=5), st.data())
def test_no_near_title_is_missed(titles, data):
    changed = []
    for title in titles:
        place = data.draw(st.integers(0, len(title) - 1))
        changed.append(title[:place] + data.draw(st.sampled_from(["", "ア", "タチ"])) + title[place + 1 :])
    given_titles = titles + changed
    expected = {
        (a, b)
        for (a, one), (b, other) in combinations(enumerate(given_titles), 2)
        if ratio(one, other) >= MIN_TITLE_SIMILARITY
    }
    said = find_similar_titles(WorkColumns.of([WorkRow(title) for title in given_titles]))
    assert {(one.first, one.second) for one in said} == expected


def test_how_many_titles_are_compared_grows_with_the_list_and_not_with_its_square(monkeypatch):
    compared = []
    monkeypatch.setattr(module, "ratio", lambda *some, **kw: compared.append(1) or ratio(*some, **kw))

    def count(size: int) -> int:
        kana = "アイウエオカキクケコサシスセソタチツテトナニヌネノハヒフヘホ"
        titles = [
            "".join(kana[(n * k + k * k) % 30] for k in (1, 7, 11, 13, 17, 19, 23, 29)) for n in range(size)
        ]
        titles = [f"{title}{kana[n // 30 % 30]}{kana[n // 900]}" for n, title in enumerate(titles)]
        compared.clear()
        find_similar_titles(WorkColumns.of([WorkRow(title) for title in titles]))
        return len(compared)

    few, many = count(500), count(4_000)
    assert many < 16 * few  # all pairs would be 64 times as many


def test_a_title_that_many_works_have_is_near_to_none():
    assert find_similar_titles(WorkColumns.of([WorkRow("無題", published="2001")] * 30)) == ()
