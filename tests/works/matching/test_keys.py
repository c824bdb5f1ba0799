"""Matching works across members by identifier, catalogue URL or title, including on the real lists."""

from collections import Counter
from itertools import combinations
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import OtherTitle, TitleType, WorkKind, WorkRow
from portal.works.formats.spreadsheet import read_works_file
from portal.works.matching.identity import Verdict, covers_several_titles
from portal.works.matching.keys import (
    MAX_ROWS_PER_TITLE,
    ListedWork,
    are_certainly_different,
    build_match_keys,
    drop_common_keys,
    find_repeated_rows,
    find_shared_works,
    get_match_keys,
    judge_match,
    url_match_key,
)
from portal.works.matching.titles import title_key, title_keys
from tests.support.call_counts import count_calls


def lists(**members):
    return [ListedWork(m, n, row) for m, rows in members.items() for n, row in enumerate(rows, start=1)]


def groups(*listed):
    return [[(item.member_id, item.number) for item in s.rows] for s in find_shared_works(listed)]


@pytest.mark.parametrize(
    ("first", "second"),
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
def test_title_key_ignores_width_case_kana_script_and_punctuation(first, second):
    assert title_key(first) == title_key(second)


@pytest.mark.parametrize(
    ("first", "second"), [("はし", "ばし"), ("Part 1", "Part 2"), ("！", "？"), ("カ", "ガ"), ("é", "e")]
)
def test_title_key_distinguishes_voicing_accents_numbers_and_symbols(first, second):
    assert title_key(first) != title_key(second)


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
def test_spellings_of_one_season_share_a_title_key(spellings):
    keys = {title_key(item) for item in spellings.split("|")}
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
def test_different_seasons_parts_and_sequels_have_different_keys(titles):
    variants = titles.split("|")
    assert len({title_key(item) for item in variants}) == len(variants)


plain = st.characters(blacklist_categories=("Cs",), blacklist_characters="\0")
words = st.lists(
    st.sampled_from(["霧", "トウダイ", "Mist", "season", "2", "S2", "第二期", "iv", "ヴァ"]), min_size=1
)


@pytest.mark.variation
@given(words, st.sampled_from([" ", "　", "・", " – ", "！ ", "_"]), st.sampled_from([str.upper, str.title]))
def test_title_key_is_invariant_under_separators_case_and_kana_script(words, between, changed):
    written = between.join(words).replace("トウダイ", "とうだい").replace("ヴァ", "ゔぁ")
    assert title_key(changed(written)) == title_key(" ".join(words))


@pytest.mark.variation
@given(st.lists(st.text(plain, max_size=8)))
def test_batch_title_keys_equal_individual_title_keys(titles):
    assert title_keys(titles) == [title_key(item) for item in titles]


def test_url_match_key_normalizes_urls_and_ignores_home_pages():
    assert url_match_key("https://www.catalogue.example/work/1/") == url_match_key(
        "http://catalogue.example/work/1"
    )
    assert url_match_key("https://catalogue.example/") == url_match_key("") == ""
    assert url_match_key("https://[c.example/1") == ""
    assert url_match_key("https://c.example/?id=1") != url_match_key("https://c.example/?id=2")


isbn, isbn2 = parse_identifier("isbn", "9784088725093"), parse_identifier("isbn", "9784101092058")


@pytest.mark.parametrize(
    ("first", "second", "same"),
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
def test_rows_match_by_identifier_url_or_title_unless_contradicted(first, second, same):
    assert bool(find_shared_works(lists(a=[first], b=[second]))) is same


def test_rows_within_one_list_are_repeats_rather_than_shared_works():
    assert find_shared_works(lists(a=[WorkRow("A"), WorkRow("A")])) == ()
    assert find_repeated_rows([WorkRow("A"), WorkRow("B"), WorkRow("a!")]) == ((0, 2),)
    assert (
        find_repeated_rows([WorkRow("A", url="https://c.example/1"), WorkRow("A", url="https://c.example/2")])
        == ()
    )


def test_seasons_that_share_a_title_have_distinct_keys():
    """With a single key, a letter would omit the second season and one answer would apply to both."""
    for other_title in ("Fog", "Mist"):  # with "Fog", only 霧 is common to both lists
        seasons = [
            [WorkRow("霧", title_en=f"{name} Season {n}", kind=WorkKind.tv, published="2019") for n in (1, 2)]
            for name in ("Mist", other_title)
        ]
        shared_works = find_shared_works(lists(a=seasons[0], b=seasons[1]))
        assert [[item.number for item in s.rows] for s in shared_works] == [[1, 1], [2, 2]]
        assert len({s.key for s in shared_works}) == 2
    second_only = find_shared_works(lists(a=seasons[0][1:], b=seasons[1]))
    assert second_only[0].key == shared_works[1].key  # whether the first is listed or not


def test_url_shared_by_many_works_is_not_a_match_key():
    site = "https://a.example/anime"
    many = [WorkRow(f"Work {n}", url=site) for n in range(3)]
    assert find_shared_works(lists(a=many, b=[WorkRow("Salt", url=site)])) == ()
    assert groups(*lists(a=many, b=[WorkRow("Work 1", url=site)])) == [[("a", 2), ("b", 1)]]
    assert groups(*lists(a=many, b=many[:1], c=[WorkRow("Salt", url=site)])) == [
        [("a", 1), ("b", 1), ("c", 1)]
    ]
    assert list(drop_common_keys(build_match_keys(WorkColumns.from_rows(many)))) == [
        (f"title:other::work{n}",) for n in range(3)
    ]


def test_three_matching_rows_form_one_group_keyed_by_identifier():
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


@pytest.mark.variation
@given(st.lists(full_rows, max_size=8))
def test_batch_match_keys_equal_individual_match_keys(works):
    assert list(build_match_keys(WorkColumns.from_rows(works))) == [get_match_keys(row) for row in works]


def test_match_keys_include_other_titles_except_short_titles():
    row = WorkRow("A", other_titles=(OtherTitle("B"), OtherTitle("C", TitleType.short), OtherTitle("！")))
    assert get_match_keys(row) == ("title:other::a", "title:other::b", "title:other::!")
    assert find_shared_works(lists(a=[row], b=[WorkRow("B")]))


@given(st.lists(full_rows, max_size=12))
def test_find_repeated_rows_reports_every_title_match_and_no_different_works(works):
    found = {later: earlier for earlier, later in find_repeated_rows(WorkColumns.from_rows(works))}
    first = {}
    for index, row in enumerate(works):
        matches = {
            key: first[key]
            for key in get_match_keys(row)
            if first.setdefault(key, index) != index
            and judge_match(works[first[key]], row, key) is not Verdict.different
        }
        if index in found or any(key.startswith("title:") for key in matches):
            assert found[index] in matches.values()


def test_title_shared_by_many_works_is_not_a_match_key():
    untitled = [
        WorkRow("無題", kind=WorkKind.photograph, identifiers=(isbn,) * (n == 3))
        for n in range(MAX_ROWS_PER_TITLE + 1)
    ]
    assert find_shared_works(lists(a=untitled[4:], b=untitled[4:]))
    shared_works = find_shared_works(lists(a=untitled, b=untitled))
    assert [[item.number for item in s.rows] for s in shared_works] == [[4, 4]]
    usable_keys = list(drop_common_keys(build_match_keys(WorkColumns.from_rows(untitled))))
    assert [len(keys) for keys in usable_keys] == [0, 0, 0, 1] + [0] * (MAX_ROWS_PER_TITLE - 3)


def has_different_rows(entries):
    return any(
        title_key(x.row.title) != title_key(y.row.title)
        or are_certainly_different(x.row, y.row)
        or set(get_match_keys(x.row)).isdisjoint(get_match_keys(y.row))
        for x, y in combinations(entries, 2)
        if x.member_id == y.member_id and get_match_keys(x.row) != get_match_keys(y.row)
    )


@pytest.mark.variation
@given(st.lists(st.tuples(st.sampled_from("abc"), rows), max_size=10), st.randoms())
def test_find_shared_works_agrees_with_all_pairs_comparison(content, rng):
    listed = [ListedWork(m, n, row) for n, (m, row) in enumerate(content)]

    key_counts = Counter((item.member_id, key) for item in listed for key in get_match_keys(item.row))

    def usable_keys(item):
        return {
            key
            for key in get_match_keys(item.row)
            if key[:3] != "at:" or key_counts[item.member_id, key] == 1
        }

    collections = {
        key
        for member, key in key_counts
        if key.startswith("id:")
        and covers_several_titles(
            row.title for m, row in content if m == member and key in get_match_keys(row)
        )
    }
    shared_works = find_shared_works(listed)
    group_of = {item.number: s.rows for s in shared_works for item in s.rows}
    for x in listed:
        has_partner = False
        for y in (item for item in listed if item.member_id != x.member_id):
            is_grouped = y in group_of.get(x.number, ())
            for key in usable_keys(x) & usable_keys(y):
                verdict = judge_match(x.row, y.row, key, covers_several=key in collections)
                if verdict is Verdict.same and not is_grouped:
                    assert has_different_rows((*group_of.get(x.number, [x]), *group_of.get(y.number, [y])))
                has_partner |= is_grouped and verdict is not Verdict.different
        assert has_partner == (x.number in group_of)
    assert not any(has_different_rows(s.rows) for s in shared_works)
    assert all(len(s.member_ids) > 1 for s in shared_works)
    assert len({s.key for s in shared_works}) == len(shared_works)
    shuffled = find_shared_works(rng.sample(listed, len(listed)))
    assert {(s.key, s.rows) for s in shuffled} == {(s.key, s.rows) for s in shared_works}


@pytest.mark.shared("catalogue")
def test_the_real_lists_have_forty_works_in_common(shared_data: Path):
    files = sorted((shared_data / "catalogue/works").glob("*.csv"))
    results = {file.stem: read_works_file(file.read_bytes()) for file in files}
    assert len(results) == 36
    assert not any(result.problems for result in results.values())
    listed = lists(**{name: result.rows for name, result in results.items()})
    assert len(listed) == 2070
    shared = find_shared_works(listed)
    assert len(shared) == 40
    assert not any(item.is_doubtful for item in shared)
    assert all(len(item.member_ids) == 2 and len(item.rows) == 2 for item in shared)
    assert len(listed) - sum(len(item.rows) - 1 for item in shared) == 2030
    shared_urls = {item.row.url for item in listed if sum(o.row.url == item.row.url for o in listed) == 2}
    assert {item.rows[0].row.url for item in shared} == shared_urls


@pytest.mark.integration
def test_matching_takes_a_bounded_number_of_calls_for_each_row():
    listed = [
        ListedWork(f"m{i % 40}", i, WorkRow(f"Work {i // 2}", published="2000", kind=WorkKind.tv))
        for i in range(10_000)
    ]
    with count_calls() as calls:
        assert len(find_shared_works(listed)) == 5_000
    assert calls.total < 300 * len(listed)


@pytest.mark.parametrize(("kind", "is_different"), [(WorkKind.article, True), (WorkKind.film, False)])
def test_urls_on_different_sites_separate_only_articles(kind, is_different):
    one, other = (WorkRow("Letters", kind=kind, url=f"https://{site}.example/1") for site in ("quay", "fen"))
    assert are_certainly_different(one, other) is is_different
