"""Identifiers in several columns or in untidy cells, video keys and volumes."""

import pytest
from stdnum import ean, isbn

from portal.works.fields.cell_text import add_volume
from portal.works.fields.columns import WorkField
from portal.works.fields.identifier_cells import find_identifiers
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.links import get_url_key
from portal.works.formats.spreadsheet import read_works_file
from portal.works.formats.spreadsheet_export import write_csv
from portal.works.published_lists.reading import read_list

A, B, C = "9781999900113", "9781999900229", "9781999900335"
VIDEO = "aB_cdefg-00"


def read(text):
    return read_works_file(text.encode())


def numbers(identifiers):
    return [identifier.key.partition(":")[2] for identifier in identifiers]


@pytest.mark.parametrize(
    ("column", "cell", "expected", "errors"),
    [
        ("isbn", f"{A},12345", [A], 1),
        ("identifiers", f"{A},12345", [A], 1),
        ("isbn", f"{A} {B}", [A, B], 0),
        ("isbn", f"{A}/{B}", [A, B], 0),
        ("isbn", f"[{A}]", [A], 0),
        ("isbn", f"['{A}', '{B}']", [A, B], 0),
        ("isbn", f'="{A}"\nN/A\n="{B}"', [A, B], 0),
        ("isbn", "B0XXXXXXX1", ["B0XXXXXXX1"], 0),
        ("isbn", "9999914", ["9780009999918"], 0),
        ("isbn", f"{A} 9999914", [A], 1),
        ("isbn", "978 0009999914", [], 1),
        ("isbn", "9,78199E+12", [], 1),
        ("identifiers", "GBXXX2400001; tt0099901", ["GBXXX2400001", "tt0099901"], 0),
        ("imdb", "99901", ["tt0099901"], 0),
        ("imdb", "0", [], 1),
        ("youtube", VIDEO, [VIDEO], 0),
        ("youtube", "Forthcoming trailer", [], 1),
        ("youtube", "Unavailable", [], 1),
        ("url", f"https://m.youtube.com/watch?t=1&v={VIDEO}&list=x", [VIDEO], 0),
        ("url", f"youtu.be/{VIDEO}?t=1", [VIDEO], 0),
        ("url", "https://www.youtube.com/embed/videoseries?list=x", [], 1),
        ("url", f"https://video.example/watch?v={VIDEO}", [], 1),
        ("url", "https://www.imdb.com/title/tt0099901/?ref_=x", ["tt0099901"], 0),
    ],
)
def test_each_valid_identifier_in_a_cell_is_found(column, cell, expected, errors):
    found, messages = find_identifiers(WorkField(column), cell)
    assert (numbers(found), len(messages)) == (expected, errors)


@pytest.mark.parametrize(
    "headings",
    [
        "Hardback ISBN,Paperback ISBN,Ebook ISBN",
        "ISBN (print),ISBN (ebook),eISBN",
        "ISBN 1,ISBN 2,電子版ISBN",
        "Cloth,Pocket,Library ISBN",
    ],
)
def test_every_isbn_column_is_read(headings):
    result = read(f"Title,{headings}\nSalt,{A},{B},{C}\nTide,{C},{B},{A}\n")
    assert [item.key for item in result.rows[0].identifiers] == [f"isbn:{number}" for number in (A, B, C)]


@pytest.mark.parametrize("heading", ["Related ISBN", "原作ISBN", "ISBN (source book)", "ISBN（セット）"])
def test_number_of_another_work_is_skipped_with_a_notice(heading):
    result = read(f"Title,{heading}\nSalt,{A}\nTide,{B}\n")
    assert result.rows[0].identifiers == ()
    assert [heading in str(notice.message) for notice in result.report.notices] == [True]


def test_tables_side_by_side_do_not_share_numbers():
    assert numbers(read(f"Title,ISBN,Title,ISBN\nSalt,{A},Tide,{B}\n").rows[0].identifiers) == [A]


def test_prefixed_number_is_not_a_heading():
    assert len(read(f"Title,Identifiers\nSalt,ISBN {A}\nTitle,ISBN {B}\nTide,\n").rows) == 3


@pytest.mark.parametrize("invalid", ["12345", "0000000000"])
def test_invalid_number_does_not_discard_the_others(invalid):
    result = read(f"Title,Print ISBN,Ebook ISBN\nSalt,{A},{invalid}\n")
    [warning] = result.report.warnings
    assert numbers(result.rows[0].identifiers) == [A]
    assert "Ebook ISBN" in warning.column
    assert "Only valid identifiers" in str(warning.message)


def test_video_and_music_keys_survive_export():
    rows = read(f"Title,ISRC Code,YouTube ID,IMDb ID\nSalt,GBXXX2400001,{VIDEO},99901\n").rows
    assert numbers(rows[0].identifiers) == ["GBXXX2400001", VIDEO, "tt0099901"]
    assert list(read_works_file(write_csv(rows, "en")).rows) == list(rows)


def test_url_key_ignores_only_what_does_not_select_a_page():
    assert (
        get_url_key("HTTP://WWW.Studio.example:80/%E6%BD%AE/?b=2&utm_id=x&a=1") == "studio.example/潮?a=1&b=2"
    )
    assert len({get_url_key(f"https://studio.example/{end}") for end in ("a", "A", "a?id=1", "a#tide")}) == 4
    assert get_url_key("clip 12") == ""


@pytest.mark.parametrize(
    ("title", "volume", "expected"),
    [
        ("潮", "第０２巻", "潮 (2)"),
        ("潮 第2巻", "2", "潮 第2巻"),
        ("潮（上）", "上", "潮（上）"),
        ("海の上", "上", "海の上 (上)"),
        ("Room 12", "2", "Room 12 (2)"),
        ("潮", "-", "潮"),
        ("", "2", ""),
    ],
)
def test_volume_is_added_once(title, volume, expected):
    assert add_volume(title, volume) == expected


def test_volume_column_is_kept_in_the_titles():
    result = read("書名,英題,巻数\n潮,Tide,1\n潮,,2\n潮,,#REF!\n")
    assert [(row.title, row.title_en) for row in result.rows] == [("潮 (1)", "Tide (1)"), ("潮 (2)", "")]
    assert result.left_out == 1
    assert read("書名,巻数\n潮,全12巻\n").rows[0].title == "潮"


@pytest.mark.variation
@pytest.mark.parametrize("offset", [0, 1, 100, 10_000])
def test_isbn_hyphens_agree_with_stdnum_for_new_and_cached_publishers(offset):
    for digits in range(978 * 10**9 + offset, 980 * 10**9, 1_999_993):
        number = f"{digits}{ean.calc_check_digit(str(digits))}"
        assert parse_identifier("isbn", number).value == isbn.format(number)


@pytest.mark.parametrize(
    ("rows", "titles"),
    [
        ("Salt,Gull Texts,249\nTide,Gull Texts,18", ["Salt", "Tide"]),
        ("Tide,Gull Comics,1\nTide,Gull Comics,2", ["Tide (1)", "Tide (2)"]),
        ("Salt,Salt,3\nTide,Tide,2", ["Salt (3)", "Tide (2)"]),
        ("Salt,,3\nTide,,2", ["Salt (3)", "Tide (2)"]),
    ],
)
def test_number_in_a_publishers_series_is_not_a_volume(rows, titles):
    assert [row.title for row in read(f"Book Title,Series Title,Volume Number\n{rows}\n").rows] == titles


def test_one_book_named_like_its_series_does_not_make_volumes():
    rows = "".join(f"Salt {letter},Salt A,7\n" for letter in "ABCDEFGHIJKL")
    assert read(f"Book Title,Series Title,Volume Number\n{rows}").rows[1].title == "Salt B"


@pytest.mark.variation
def test_column_of_volume_totals_is_skipped_without_a_warning():
    result = read("書名,巻数\n潮,全12巻\n凪,1\n波,既刊3巻\n")
    assert [row.title for row in result.rows] == ["潮", "凪", "波"]
    assert "unused-column" not in str(result.report.notices)


@pytest.mark.variation
@pytest.mark.parametrize("heading", ["漫画", "イラスト"])
def test_art_column_of_marks_holds_no_creators(heading):
    assert not read(f"書名,{heading}\n潮,あり\n凪,○\n波,なし\n").rows[0].creators


@pytest.mark.parametrize("artist", ["作画", "漫画", "イラスト"])
def test_story_column_holds_creators_only_beside_an_artist(artist):
    assert list(read(f"書名,原作,{artist}\n潮,森川凛,星野葵\n").rows[0].creators) == ["森川凛", "星野葵"]
    assert list(read("作品名,原作,監督\n潮,海の物語,星野葵\n").rows[0].creators) == ["星野葵"]


@pytest.mark.parametrize(
    "heading", ["Copyright Holder", "Owner", "著作権者", "Co-producer 1", "Rights Status"]
)
def test_skipped_ownership_column_has_a_notice(heading):
    notices = read(f"Title,Year,{heading}\nSalt,2020,Gull Ltd\n").report.notices
    assert [heading in str(notice.message) for notice in notices if notice.code == "ownership"] == [True]


@pytest.mark.parametrize(
    ("cells", "title"),
    [
        ("Tide,", "Tide"),
        ("Tide,3", "Tide"),
        ("Tide,Live", "Tide (Live)"),
        ("Tide,Single (Mono)", "Tide (Single (Mono))"),
        ("Tide (Radio edit),Radio Edit", "Tide (Radio edit)"),
        ("Tide - 2009 Remaster,2009 Remaster", "Tide - 2009 Remaster"),
    ],
)
def test_track_title_takes_its_version_but_not_its_disc(cells, title):
    assert read(f"Volume,Track Title,Version,ISRC\n1,{cells},GBAAA2000001\n").rows[0].title == title


@pytest.mark.parametrize("heading", ["Album Image URL", "Album-Bild-URL", "cover_url"])
def test_cover_art_is_not_the_url_of_a_work(heading):
    text = f"Title,ISRC,{heading}\n" + "Tide,GBAAA2000001,https://art.example/1\n" * 2
    assert not any(row.url for row in read(text).rows)
    assert not any(row.links for row in read_list(text.encode()))
