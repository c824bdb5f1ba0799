"""Which rows of a published list match a work."""

import pytest

from portal.works.fields.identifiers import parse_prefixed_identifier
from portal.works.fields.work import WorkRow
from portal.works.published_lists.matching import Match, MatchKind, compare
from portal.works.published_lists.reading import ListRow, read_list

ISBN = parse_prefixed_identifier("ISBN 978-0-306-40615-7")


def is_found(title, creator, listed_title, listed_creator):
    work = WorkRow(title, creators=(creator,) if creator else ())
    return bool(compare([work], [ListRow(2, [listed_title], [listed_creator] if listed_creator else [])]))


@pytest.mark.parametrize(
    ("heading", "cell"),
    [("ISBN", "0-306-40615-2"), ("isbn10", "306406152"), ("ASIN", "0306406152"), ("EAN", "9780306406157"),
     ("Identifier", "9780306406157")],
)  # fmt: skip
def test_every_form_of_an_isbn_is_an_identifier_match(heading, cell):
    rows = read_list(f"Title,{heading}\nAnother title,{cell}\n".encode())
    matches = compare([WorkRow("Salt"), *[WorkRow("Tide", identifiers=(ISBN,))] * 2], rows)
    assert {index: match.kind for index, match in matches.items()} == {1: "identifier", 2: "identifier"}


@pytest.mark.parametrize(
    ("own", "listed", "expected"),
    [
        ("The Salt Road", "SALT ROAD, THE", True),
        ("Salt & Café", "Ｓａｌｔ and cafe", True),
        ("Salt Road", "Salt Road: A History of Trade", True),
        ("Salt Road: A Novel", "Salt Road (Tides (Paperback))", True),
        ("Salt Road, Vol. 2", "Salt Road 2", True),
        ("塩の道 第2巻", "塩の道（２） (例示コミックス)", True),
        ("Salt Road: Dawn", "Salt Road: Dusk", False),
        ("Salt Road", "Salt Road: Book 2", False),
        ("Salt Road", "Salt Road: The Screenplay", False),
        ("塩の道(上)", "塩の道(下)", False),
        ("Salt Road (1)", "Salt Road (2)", False),
        ("???", "!!!", False),
    ],
)
def test_titles_are_compared_in_normal_form(own, listed, expected):
    assert is_found(own, "Mira Holt", listed, "Mira Holt") is expected
    assert is_found(listed, "Mira Holt", own, "Mira Holt") is expected


@pytest.mark.parametrize(
    ("own", "listed", "expected"),
    [
        ("Mira Holt", "HOLT, Mira, 1950-", True),
        ("Mira J. Holt", "Holt, M.J.", True),
        ("Mira Holt", "Tom Reed, Mira Holt (Illustrator)", True),
        ("Mira Holt", "Reed, Tom; Holt, Mira", True),
        ("Ana de Sá", "de Sa, Ana", True),
        ("Aoi Hoshino", "Hoshino Aoi", True),
        ("星野　葵", "星野葵／著", True),
        ("星野葵", "星野, 葵", True),
        ("星野葵", "原作：森川凛、作画：星野 葵", True),
        ("Mira Holt", "Mark Holt", False),
        ("Holt, Mira", "Holt, Mark", False),
        ("Mira R. Holt", "Mira Reed", False),
        ("Mira Holt", "Mira Reed, Tom Holt", False),
        ("星野, 葵", "星野, 凛", False),
        ("Various Artists", "Various Artists", False),
        ("Mira Holt", "", False),
        ("", "", False),
    ],
)
def test_same_title_matches_only_with_a_creator_in_common(own, listed, expected):
    assert is_found("Salt Road", own, "Salt Road", listed) is expected
    assert is_found("Salt Road", listed, "Salt Road", own) is expected


def test_identifier_outranks_whole_title_which_outranks_main_title():
    work = WorkRow("Salt", creators=("Mira Holt",), identifiers=(ISBN,))
    rows = [
        ListRow(2, ["Salt: Essays"], ["M. Holt"]),
        ListRow(3, ["Salt"], ["M. Holt"]),
        ListRow(4, ["Sel"], [], [ISBN]),
    ]
    assert compare([work], rows[:2]) == {0: Match(MatchKind.possible, 3, "Salt", "M. Holt", "")}
    assert compare([work], rows) == {0: Match(MatchKind.identifier, 4, "Sel", "", str(ISBN))}


def test_registration_number_that_covers_several_titles_matches_none():
    numbers = [parse_prefixed_identifier(f"Copyright Reg. TX {n}") for n in (1234567, 7654321)]
    works = [("Salt", 0), ("Tide", 0), ("Dusk", 1), ("DUSK", 1)]
    rows = [ListRow(2, [], [], numbers)]
    assert set(compare([WorkRow(title, identifiers=(numbers[n],)) for title, n in works], rows)) == {2, 3}


def test_progress_is_reported_with_the_total():
    reports = []
    compare([], [ListRow(2, [])] * 10_001, lambda *report: reports.append(report))
    assert reports == [(0, 10_001), (10_000, 10_001)]
