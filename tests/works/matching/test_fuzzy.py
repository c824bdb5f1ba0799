"""Fuzzy title matching: typos match, parts of a series do not, and the cost is subquadratic."""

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


def similarity(first, second):
    """Return the score and reason for two works, and check that they do not depend on the order."""
    results = [score_similarity(first, second), score_similarity(second, first)]
    assert results[0] == results[1]
    return results[0] and (results[0][0], results[0][1].render("en"))


@pytest.mark.parametrize(
    ("first", "second", "score"),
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
def test_typos_are_similar_titles_but_series_parts_are_not(first, second, score):
    results = find_similar_titles(WorkColumns.from_rows([WorkRow(first), WorkRow(second)]))
    assert [pair.score for pair in results] == ([score] if score else [])


TITLE = "霧の灯台守と七人の船乗り"
MISSPELLED = "霧の燈台守と七人の船乗り"


@pytest.mark.parametrize(
    ("first", "second", "expected"),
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
        (WorkRow(TITLE, published="2001"), WorkRow(MISSPELLED, published="2002"), (91, "titles 91% similar")),
        (WorkRow(TITLE, published="2001"), WorkRow(MISSPELLED), (91, "titles 91% similar")),
        (WorkRow(TITLE, published="2001"), WorkRow(MISSPELLED, published="2003"), None),
        (WorkRow(TITLE, kind=WorkKind.tv), WorkRow(MISSPELLED, kind=WorkKind.film), None),
        (WorkRow(TITLE, identifiers=(ISBN,)), WorkRow(MISSPELLED, identifiers=(OTHER_ISBN,)), None),
        (WorkRow("Nebel", title_ja=TITLE), WorkRow("Dunst", title_ja=MISSPELLED), (91, "titles 91% similar")),
        # Parts of a series have one Japanese title; the English one tells them apart.
        (WorkRow("霧", title_en="Mist"), WorkRow("霧", title_en="Mist Part 2"), None),
        (WorkRow("霧", title_en="Mist Season 2"), WorkRow("霧", title_en="Mist Season 3"), None),
    ],
)
def test_similarity_returns_expected_score_and_reason(first, second, expected):
    assert similarity(first, second) == expected


def test_exact_duplicate_pair_is_listed_once_and_first():
    rows = [
        WorkRow(MISSPELLED),
        WorkRow("塩", identifiers=(ISBN,)),
        WorkRow(TITLE),
        WorkRow(MISSPELLED, identifiers=(ISBN,)),
    ]
    assert [
        (pair.first, pair.second, pair.score) for pair in find_duplicate_pairs(WorkColumns.from_rows(rows))
    ] == [
        (0, 3, 100),
        (0, 2, 91),
        (2, 3, 91),
    ]


letters = st.text("アイウエオカキクケコサシスセソ", min_size=8, max_size=16)


@pytest.mark.variation
@given(st.lists(letters, min_size=1, max_size=5), st.data())
def test_similar_title_search_agrees_with_all_pairs_comparison(titles, data):
    changed = []
    for title in titles:
        index = data.draw(st.integers(0, len(title) - 1))
        changed.append(title[:index] + data.draw(st.sampled_from(["", "ア", "タチ"])) + title[index + 1 :])
    all_titles = titles + changed
    expected = {
        (a, b)
        for (a, first), (b, second) in combinations(enumerate(all_titles), 2)
        if ratio(first, second) >= MIN_TITLE_SIMILARITY
    }
    results = find_similar_titles(WorkColumns.from_rows([WorkRow(title) for title in all_titles]))
    assert {(pair.first, pair.second) for pair in results} == expected


@pytest.mark.integration
def test_fuzzy_title_comparisons_grow_subquadratically(monkeypatch):
    compared = []
    monkeypatch.setattr(module, "ratio", lambda *args, **kw: compared.append(1) or ratio(*args, **kw))

    def count(size: int) -> int:
        kana = "アイウエオカキクケコサシスセソタチツテトナニヌネノハヒフヘホ"
        titles = [
            "".join(kana[(n * k + k * k) % 30] for k in (1, 7, 11, 13, 17, 19, 23, 29)) for n in range(size)
        ]
        titles = [f"{title}{kana[n // 30 % 30]}{kana[n // 900]}" for n, title in enumerate(titles)]
        compared.clear()
        find_similar_titles(WorkColumns.from_rows([WorkRow(title) for title in titles]))
        return len(compared)

    few, many = count(500), count(4_000)
    assert many < 16 * few  # all pairs would be 64 times as many


def test_very_common_title_yields_no_similar_pairs():
    assert find_similar_titles(WorkColumns.from_rows([WorkRow("無題", published="2001")] * 30)) == ()
