"""Works of two members: the same by identifier, catalogue entry or title; and the real lists, exactly."""

import time
from collections import Counter
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import OtherTitle, TitleType, WorkKind, WorkRow
from portal.works.formats.spreadsheet import read_works_file
from portal.works.matching.keys import (
    MAX_ROWS_PER_TITLE,
    ListedWork,
    are_certainly_different,
    build_match_keys,
    drop_common_keys,
    find_repeated_rows,
    find_shared_works,
    get_match_keys,
    url_match_key,
)
from portal.works.matching.titles import title_key, title_keys


def lists(**members):
    return [ListedWork(m, n, row) for m, rows in members.items() for n, row in enumerate(rows, start=1)]


def groups(*listed):
    return [[(one.member_id, one.number) for one in s.rows] for s in find_shared_works(listed)]


@pytest.mark.parametrize(
    ("one", "other"),
    [
        ("霧の灯台守", "霧の灯台守"),
        ("ＡＢＣ物語", "abc物語"),
        ("ねこ町 郵便局！", "ねこ町郵便局"),
        ("ネコまち", "ねこマチ"),
        ("ﾈｺﾏﾁ", "ねこまち"),
        ("空飛ぶ・図書館", "空飛ぶ図書館"),
        ("Keeper – Part 2", "keeper part 2"),
        ("STRASSE", "straße"),
        ("サーカス", "サ―カス"),
        ("12歳。～夏～", "12歳 〜夏〜"),
    ],
)
def test_titles_that_are_one(one, other):
    assert title_key(one) == title_key(other)


@pytest.mark.parametrize(
    ("one", "other"), [("はし", "ばし"), ("Part 1", "Part 2"), ("！", "？"), ("カ", "ガ"), ("é", "e")]
)
def test_titles_that_are_two(one, other):
    assert title_key(one) != title_key(other)


@pytest.mark.parametrize(
    "spellings",
    [
        "霧 第2期|霧2期|霧　第二期|霧 セカンドシーズン|霧 シーズン2|霧 第２シーズン|霧 2ndシーズン|霧Ⅱ|霧 S2",
        "Mist Season 2|MIST: 2nd Season|Mist – The Second Season|mist season two|Mist S2|Mist II|Mist Season II",
        "Mist Part 3|Mist, Part III|Mist (part three)|mist 第3部|Mist 第三部",
        "霧 第2期 第1部|霧 S2 Part 1|霧 Season 2, Part I",
        "霧 第10期|霧 10期|霧 Season 10|霧 第十期",
    ],
)
def test_one_season_is_written_in_many_ways(spellings):
    keys = {title_key(one) for one in spellings.split("|")}
    assert len(keys) == 1


@pytest.mark.parametrize(
    "titles",
    [
        "霧|霧 第1期|霧 第2期|霧 第3期|霧 第12期|霧 2|霧 第2部|霧 第2章|霧 第2クール|続・霧|新・霧|劇場版 霧|シン・霧",
        "Mist|Mist 2|Mist II|Mist III|Mist Part II|Mist V|Mist X|Mists 2|Mist Season 2024|Mist: Final Season",
        "一期一会|第1期一会|二期作",
        "2期生|二期生|第2期",
        "Parti|Part 1|Party|Apart 2",
        "Hawaii|Hawa Season 2",
        "Preseason 2|Season 2",
    ],
)
def test_other_seasons_parts_and_sequels_are_other_titles(titles):
    given = titles.split("|")
    assert len({title_key(one) for one in given}) == len(given)


plain = st.characters(blacklist_categories=("Cs",), blacklist_characters="\0")
words = st.lists(
    st.sampled_from(["霧", "トウダイ", "Mist", "season", "2", "S2", "第二期", "iv", "ヴァ"]), min_size=1
)


@given(words, st.sampled_from([" ", "　", "・", " – ", "！ ", "_"]), st.sampled_from([str.upper, str.title]))
def test_signs_case_and_script_of_kana_say_nothing(words, between, changed):
    written = between.join(words).replace("トウダイ", "とうだい").replace("ヴァ", "ゔぁ")
    assert title_key(changed(written)) == title_key(" ".join(words))


@given(st.lists(st.text(plain, max_size=8)))
def test_many_titles_are_folded_like_each(titles):
    assert title_keys(titles) == [title_key(one) for one in titles]


def test_addresses():
    assert url_match_key("https://www.catalogue.example/work/1/") == url_match_key(
        "http://catalogue.example/work/1"
    )
    assert url_match_key("https://catalogue.example/") == url_match_key("") == ""
    assert url_match_key("https://[c.example/1") == ""
    assert url_match_key("https://c.example/?id=1") != url_match_key("https://c.example/?id=2")


isbn, isbn2 = parse_identifier("isbn", "9784088725093"), parse_identifier("isbn", "9784101092058")


@pytest.mark.parametrize(
    ("one", "other", "same"),
    [
        (WorkRow("A", identifiers=(isbn,)), WorkRow("B", identifiers=(isbn,)), True),
        (WorkRow("A", url="https://c.example/1"), WorkRow("B", url="http://www.c.example/1/"), True),
        (
            WorkRow("A", kind=WorkKind.tv, published="2001"),
            WorkRow("a", kind=WorkKind.tv, published="2001"),
            True,
        ),
        (
            WorkRow("A", kind=WorkKind.tv, published="2001"),
            WorkRow("a", kind=WorkKind.tv, published="2002"),
            False,
        ),
        (
            WorkRow("A", kind=WorkKind.tv, published="2001"),
            WorkRow("a", kind=WorkKind.film, published="2001"),
            False,
        ),
        (WorkRow("X", title_ja="霧"), WorkRow("霧"), True),
        (WorkRow("A", url="https://c.example/1"), WorkRow("A", url="https://c.example/2"), False),
        (WorkRow("A", url="https://c.example/1"), WorkRow("A", url="https://d.example/2"), True),
        (WorkRow("A", identifiers=(isbn,)), WorkRow("A", identifiers=(isbn2,)), False),
        (WorkRow("A", identifiers=(isbn,)), WorkRow("A"), True),
        (WorkRow("A", identifiers=(isbn, isbn2)), WorkRow("A", identifiers=(isbn2,)), True),
    ],
)
def test_when_two_rows_are_one_work(one, other, same):
    assert bool(find_shared_works(lists(a=[one], b=[other]))) is same


def test_a_list_never_meets_itself():
    assert find_shared_works(lists(a=[WorkRow("A"), WorkRow("A")])) == ()
    assert find_repeated_rows([WorkRow("A"), WorkRow("B"), WorkRow("a!")]) == ((0, 2),)
    assert (
        find_repeated_rows([WorkRow("A", url="https://c.example/1"), WorkRow("A", url="https://c.example/2")])
        == ()
    )


def test_seasons_that_share_a_title_have_keys_of_their_own():
    """One key for both would lose the second from a letter, and one answer would count for both."""
    for other in ("Fog", "Mist"):  # without a season in common, nothing but 霧 is
        both = [
            [WorkRow("霧", title_en=f"{name} Season {n}", kind=WorkKind.tv, published="2019") for n in (1, 2)]
            for name in ("Mist", other)
        ]
        found = find_shared_works(lists(a=both[0], b=both[1]))
        assert [[one.number for one in s.rows] for s in found] == [[1, 1], [2, 2]]
        assert len({s.key for s in found}) == 2
    alone = find_shared_works(lists(a=both[0][1:], b=both[1]))
    assert alone[0].key == found[1].key  # whether the first is listed or not


def test_an_address_that_many_works_have_names_none_of_them():
    site = "https://a.example/anime"
    many = [WorkRow(f"Work {n}", url=site) for n in range(3)]
    assert find_shared_works(lists(a=many, b=[WorkRow("Salt", url=site)])) == ()
    assert groups(*lists(a=many, b=[WorkRow("Work 1", url=site)])) == [[("a", 2), ("b", 1)]]
    assert groups(*lists(a=many, b=many[:1], c=[WorkRow("Salt", url=site)])) == [
        [("a", 1), ("b", 1), ("c", 1)]
    ]
    assert list(drop_common_keys(build_match_keys(WorkColumns.of(many)))) == [
        (f"title:other::work{n}",) for n in range(3)
    ]


def test_three_owners_are_one_group_and_the_surest_key_names_it():
    listed = lists(
        b=[WorkRow("other"), WorkRow("Mist", identifiers=(isbn,))],
        a=[WorkRow("mist")],
        c=[WorkRow("霧", identifiers=(isbn,))],
    )
    assert groups(*listed) == [[("a", 1), ("b", 2), ("c", 1)]]
    assert find_shared_works(listed)[0].key == f"id:{isbn.key}"
    assert find_shared_works(listed)[0].member_ids == ("a", "b", "c")


titles = st.sampled_from(["霧", "きり", "キリ", "A", "a", "B"])
rows = st.builds(
    WorkRow,
    titles,
    title_en=st.sampled_from(["", "Mist", "Mist Season 1", "Mist S2", "Fog Season 1", "Fog S2"]),
    published=st.sampled_from(["", "2001"]),
    url=st.sampled_from(["", "https://c.example/1", "https://c.example/2"]),
    identifiers=st.sampled_from([(), (isbn,), (isbn2,)]),
)


full_rows = st.builds(
    WorkRow,
    st.one_of(titles, st.text(plain, max_size=6)),
    title_ja=st.sampled_from(["", "霧", "霧 第2期", "！"]),
    title_en=st.sampled_from(["", "A", "Mist II"]),
    kind=st.sampled_from([WorkKind.tv, WorkKind.film]),
    published=st.sampled_from(["", "2001", "2001-02-03"]),
    url=st.sampled_from(["", "https://c.example/1", "https://c.example/"]),
    identifiers=st.sampled_from([(), (isbn,), (isbn2, isbn), (isbn, isbn)]),
    other_titles=st.sampled_from(
        [(), (OtherTitle("B"),), (OtherTitle("C", TitleType.former), OtherTitle("D", TitleType.short))]
    ),
)


@given(st.lists(full_rows, max_size=8))
def test_keys_of_many_works_are_those_of_each(some):
    assert list(build_match_keys(WorkColumns.of(some))) == [get_match_keys(row) for row in some]


def test_a_work_is_known_by_its_other_titles_but_not_by_vague_ones():
    row = WorkRow("A", other_titles=(OtherTitle("B"), OtherTitle("C", TitleType.short), OtherTitle("！")))
    assert get_match_keys(row) == ("title:other::a", "title:other::b", "title:other::!")
    assert find_shared_works(lists(a=[row], b=[WorkRow("B")]))


@given(st.lists(full_rows, max_size=12))
def test_what_repeats_an_earlier_work_is_found_as_by_looking_at_each(some):
    expected = []
    first = {}
    for place, row in enumerate(some):
        earlier = sorted({first[key] for key in get_match_keys(row) if key in first})
        same = [at for at in earlier if not are_certainly_different(some[at], row)]
        expected += [(at, place) for at in same[:1]]
        for key in get_match_keys(row):
            first.setdefault(key, place)
    assert find_repeated_rows(WorkColumns.of(some)) == tuple(expected)


def test_a_title_that_many_works_have_names_none_of_them():
    untitled = [
        WorkRow("無題", kind=WorkKind.photograph, identifiers=(isbn,) * (n == 3))
        for n in range(MAX_ROWS_PER_TITLE + 1)
    ]
    assert find_shared_works(lists(a=untitled[4:], b=untitled[4:]))
    found = find_shared_works(lists(a=untitled, b=untitled))
    assert [[one.number for one in s.rows] for s in found] == [[4, 4]]
    kept = list(drop_common_keys(build_match_keys(WorkColumns.of(untitled))))
    assert [len(keys) for keys in kept] == [0, 0, 0, 1] + [0] * (MAX_ROWS_PER_TITLE - 3)


@given(st.lists(st.tuples(st.sampled_from("abc"), rows), max_size=10), st.randoms())
def test_it_agrees_with_comparing_all_pairs(content, chance):
    listed = [ListedWork(m, n, row) for n, (m, row) in enumerate(content)]

    places = Counter((one.member_id, key) for one in listed for key in get_match_keys(one.row))

    def telling(one):
        return {key for key in get_match_keys(one.row) if key[:3] != "at:" or places[one.member_id, key] == 1}

    def same(x, y):
        common = telling(x) & telling(y)
        if any(not key.startswith("title:") for key in common):
            return True
        return bool(common) and not are_certainly_different(x.row, y.row)

    linked = {one.number: {one.number} for one in listed}
    for x in listed:
        for y in listed:
            if x.member_id != y.member_id and same(x, y):
                union = linked[x.number] | linked[y.number]
                for n in union:
                    linked[n] = union
    expected = {frozenset(group) for group in linked.values() if len(group) > 1}
    found = find_shared_works(listed)
    assert {frozenset(one.number for one in s.rows) for s in found} == expected
    assert all(len(s.member_ids) > 1 for s in found)
    assert len({s.key for s in found}) == len(found)
    again = find_shared_works(chance.sample(listed, len(listed)))
    assert {(s.key, s.rows) for s in again} == {(s.key, s.rows) for s in found}


@pytest.mark.shared
def test_the_real_lists_have_forty_works_in_common(shared_data: Path):
    files = sorted((shared_data / "catalogue/works").glob("*.csv"))
    results = {file.stem: read_works_file(file.read_bytes()) for file in files}
    assert len(results) == 36
    assert not any(result.problems for result in results.values())
    listed = lists(**{name: result.rows for name, result in results.items()})
    assert len(listed) == 2070
    begun = time.perf_counter()
    shared = find_shared_works(listed)
    assert time.perf_counter() - begun < 5
    assert len(shared) == 40
    assert all(len(one.member_ids) == 2 and len(one.rows) == 2 for one in shared)
    assert len(listed) - sum(len(one.rows) - 1 for one in shared) == 2030
    in_two = {one.row.url for one in listed if sum(o.row.url == one.row.url for o in listed) == 2}
    assert {one.rows[0].row.url for one in shared} == in_two


def test_many_rows_take_seconds_not_pairs():
    listed = [
        ListedWork(f"m{i % 40}", i, WorkRow(f"Work {i // 2}", published="2000", kind=WorkKind.tv))
        for i in range(40_000)
    ]
    begun = time.perf_counter()
    assert len(find_shared_works(listed)) == 20_000
    assert time.perf_counter() - begun < 10
