"""Which rows of a published list match a work."""

import pytest

from portal.works.fields.identifiers import parse_prefixed_identifier
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.published_lists.matching import (
    ListRow,
    Match,
    MatchKind,
    compare,
    get_row_kinds,
    get_work_kinds,
)
from portal.works.published_lists.reading import read_list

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
    rows = read_list(f"Title,{heading}\nTide,{cell}\n".encode())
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
        ("潮（二）", "潮（一）", False),
        ("潮（その二）", "潮", False),
        ("潮：海の記（二）", "潮", False),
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
        ("Kay Dunn, Zuri", "Kay Dunn", True),
        ("Zuri, Odo", "Zuri", True),
        ("Tin Roof Gulls", "The Tin Roof Gulls", True),
        ("Ana de Sá", "de Sa, Ana", True),
        ("Aoi Hoshino", "Hoshino Aoi", True),
        ("星野　葵", "星野葵／著", True),
        ("星野葵", "星野, 葵", True),
        ("星野葵", "原作：森川凛、作画：星野 葵", True),
        ("星野 葵", "原作：星野葵　作画：森川凛", True),
        ("星野 葵", "星野 葵(著), 森川 凛(イラスト)", True),
        ("星野 葵", "星野葵・森川凛", True),
        ("星野 葵", "星野葵 監修", True),
        ("星野 葵", "星野葵編訳", True),
        ("髙橋 葵", "高橋葵 述", True),
        ("Mira Holt", "['Tom Reed', 'Mira Holt']", True),
        ("星野 葵 監修", "星野 凛 監修", False),
        ("ミラ・ホルト", "ミラ・リード", False),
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
        ListRow(4, ["SALT"], [], [ISBN]),
    ]
    assert compare([work], rows[:2]) == {0: Match(MatchKind.possible, 3, "Salt", "M. Holt", "")}
    assert compare([work], rows) == {0: Match(MatchKind.identifier, 4, "SALT", "", str(ISBN))}


def test_registration_number_that_covers_several_titles_matches_none():
    numbers = [parse_prefixed_identifier(f"Copyright Reg. TX {n}") for n in (1234567, 7654321)]
    works = [("Salt", 0), ("Tide", 0), ("Dusk", 1), ("DUSK", 1)]
    rows = [ListRow(2, [], [], numbers)]
    assert set(compare([WorkRow(title, identifiers=(numbers[n],)) for title, n in works], rows)) == {2, 3}


def test_progress_is_reported_with_the_total():
    reports = []
    compare([], [ListRow(2, [])] * 10_001, lambda *report: reports.append(report))
    assert reports == [(0, 10_001), (10_000, 10_001)]


def find(works, *rows):
    return {works[index].title: match.kind for index, match in compare(works, rows).items()}


def parse(*texts):
    return tuple(map(parse_prefixed_identifier, texts))


def test_album_barcode_does_not_find_the_other_tracks():
    first, second = (parse(f"ISRC GBXXX240000{n}", "GTIN 099999000016") for n in (1, 2))
    works = [WorkRow("Low Tide", identifiers=first), WorkRow("Paper Kite", identifiers=second)]
    assert find(works, ListRow(2, ["Low Tide"], [], first)) == {"Low Tide": "identifier"}
    assert find(works, ListRow(2, [], [], first[1:])) == {"Low Tide": "possible", "Paper Kite": "possible"}


@pytest.mark.parametrize(
    ("kind", "titles"), [("book", ["Tractor Repair"]), ("book", ["Salt", "Tractor Repair"]), ("tv", ["Salt"])]
)
def test_doubtful_number_is_only_a_possible_match(kind, titles):
    work = WorkRow("Salt", kind=WorkKind(kind), identifiers=(ISBN,))
    assert find([work], *(ListRow(2, [title], [], [ISBN]) for title in titles)) == {"Salt": "possible"}


def test_filler_is_not_comparable():
    filler = parse("ISBN 0000000000")
    work, row = WorkRow("Salt", identifiers=filler), ListRow(2, ["Salt"], [], filler)
    assert not find([work], row)
    assert get_work_kinds(work) == get_row_kinds(row) == set()


@pytest.mark.parametrize(
    ("link", "titles", "expected"),
    [
        ("studio.example/salt", ["Salt"], {"Salt": "identifier"}),
        ("studio.example", ["Salt"], {"Salt": "possible"}),
        ("studio.example", ["Salt", "Tide"], {}),
        ("studio.example/salt", ["Salt", "Tide"], {"Salt": "possible", "Tide": "possible"}),
    ],
)
def test_url_identifies_a_work_unless_it_is_a_home_page(link, titles, expected):
    works = [WorkRow(title, url=f"https://www.{link}/") for title in titles]
    assert find(works, ListRow(2, [], links=[link])) == expected


def test_video_id_is_found_within_a_works_link():
    work = WorkRow("Salt", url="https://youtu.be/aB-cdefghik")
    assert find([work], ListRow(2, [], [], parse("YouTube aB-cdefghik"))) == {"Salt": "identifier"}


@pytest.mark.parametrize(
    ("row", "expected"),
    [
        (ListRow(2, ["SALT"], year="2001.0"), True),
        (ListRow(2, ["Salt"], year="2002"), True),
        (ListRow(2, ["Salt"], year="2003"), False),
        (ListRow(2, ["Salt, The (2000)"]), True),
        (ListRow(2, ["Salt (1987)"]), False),
        (ListRow(2, ["Salt: Dawn"], year="2001"), False),
        (ListRow(2, ["Salt"], ["Tom Reed"], year="2001"), False),
        (ListRow(2, ["Salt"], ["Mira Holt"], volume="2"), False),
        (ListRow(2, ["books/m/Mira Holt - Salt (retail).epub.txt"]), True),
        (ListRow(2, ["Salt - Holt, Mira.epub"]), True),
        (ListRow(2, ["Tom Reed - Salt"]), False),
    ],
)
def test_title_with_year_and_author_title_lines_are_possible_matches(row, expected):
    work = WorkRow("Salt", published="2001-04", creators=("Mira Holt",))
    assert find([work], row) == ({"Salt": "possible"} if expected else {})
    assert get_row_kinds(row) & get_work_kinds(work)


def test_exact_title_is_preferred():
    rows = [ListRow(2, ["潮（初稿）"], ["星野葵"]), ListRow(3, ["潮"], ["星野葵"])]
    assert compare([WorkRow("潮", creators=("星野葵",))], rows)[0].line == 3


def test_video_links_and_home_pages_do_not_make_urls_comparable():
    (row,) = read_list(b"URL\nhttps://www.youtube.com/watch?v=aB-cdefghik\n")
    assert get_row_kinds(row) == {"youtube"}
    assert get_work_kinds(WorkRow("Salt", url="https://studio.example/")) == set()
    assert get_work_kinds(WorkRow("Salt", url="https://studio.example/salt")) == {"url"}


@pytest.mark.parametrize(
    "url", ["https://herald.example/fees", "https://youtu.be/aB-cdefghik", "https://imdb.com/title/tt9900011"]
)
def test_exact_link_with_another_title_and_creator_is_a_possible_match(url):
    rows = read_list(f"Title,Author,URL\nThe chase,Staff,{url}\nFarewell,Staff,{url}\n".encode())
    assert find([WorkRow("Salt", creators=("Mira Holt",), url=url)], *rows) == {"Salt": "possible"}


def test_same_year_is_preferred():
    rows = [ListRow(2, ["Salt"], year="2002"), ListRow(3, ["Salt"], year="2001")]
    assert compare([WorkRow("Salt", published="2001")], rows)[0].line == 3
