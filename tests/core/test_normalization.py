"""Search normalization across scripts: equivalent spellings, match positions and arbitrary input."""

import unicodedata

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core import normalization
from portal.core.normalization import (
    build_search_text,
    find_match_spans,
    matches_search,
    parse_search_query,
    rank_search_match,
    to_phonetic_forms,
    to_written_forms,
)

KADOKAWA = ["株式会社角川出版", "カドカワシュッパン", "Kadokawa Shuppan"]


@pytest.mark.parametrize(
    "query",
    ["カドカワ", "かどかわ", "ｶﾄﾞｶﾜ", "kadokawa", "KADOKAWA", "ｋａｄｏｋａｗａ", "Kadokawa", "角川", "角川 出版", "出版 角川",
     "かどかわ しゅっぱん", "syuppan", "shuppan", "shūppan", "Shuppan KADOKAWA", "株式会社　角川"],
)  # fmt: skip
def test_company_name_matches_query_in_any_script(query):
    assert matches_search(build_search_text(KADOKAWA), parse_search_query(query))


@pytest.mark.parametrize("query", ["カトウ", "kadokura", "川角", "門川", "shuppansha"])
def test_company_name_does_not_match_similar_name(query):
    assert not matches_search(build_search_text(KADOKAWA), parse_search_query(query))


def test_kanji_without_stored_reading_do_not_match_kana():
    assert not matches_search(build_search_text(["角川"]), parse_search_query("かどかわ"))
    assert to_phonetic_forms("角川") == ()


@pytest.mark.parametrize(
    "spellings",
    [
        ("Ōtsū", "Ootsuu", "Outsuu", "Ôtû", "Otsu", "otu", "オオツウ", "おーつー"),
        ("shinbun", "shimbun", "sinbun", "シンブン", "しんぶん"),
        ("matcha", "maccha", "mattya", "マッチャ", "まっちゃ"),
        ("jūji", "zyuuzi", "juji", "ジュウジ", "ジュージ"),
        ("chizu", "tizu", "チズ", "チヅ"),
        ("fujin", "huzin", "フジン"),
        ("party", "PARTY", "Party"),
        ("pati", "パーティー", "ぱーてぃ"),
        ("kin'en", "kinen", "キンエン"),
        ("Tōkyō", "Toukyou", "Tokyo", "トウキョウ", "とーきょー"),
        ("vaiorin", "ヴァイオリン"),
        ("wiki", "ウィキ"),
        ("shefu", "syehu", "シェフ"),
    ],
)
def test_romaji_and_kana_spellings_have_same_phonetic_form(spellings):
    assert len({to_phonetic_forms(spelling) for spelling in spellings}) == 1, {
        spelling: to_phonetic_forms(spelling) for spelling in spellings
    }


@pytest.mark.parametrize(
    ("first", "second"),
    [("髙橋", "高橋"), ("山﨑", "山崎"), ("𠮷田", "吉田"), ("渡邊", "渡辺"), ("渡邉", "渡辺"), ("國", "国"), ("齋藤", "斎藤"),
     ("佐々木", "佐佐木"), ("ヴァイオリン", "ウアイオリン"), ("ジャズ", "シヤス"), ("ﾊﾟﾙ", "はる"), ("Éclair", "ECLAIR"), ("Straße", "strasse"),
     ("978-4-08-872509-3", "9784088725093"), ("スター・ウォーズ", "スターウォーズ"), ("Spider-Man", "spiderman"), ("神\ufe00", "神"),
     ("１２３", "123"), ("ー", "ー"), ("㈱", "(株)")],
)  # fmt: skip
def test_variant_spellings_have_same_written_form(first, second):
    assert to_written_forms(first) == to_written_forms(second)


def test_kanji_variant_table_has_no_chains():
    table = normalization._KANJI
    assert not set(table.values()) & set(table)
    assert all(unicodedata.name(char).startswith("CJK") for pair in table.items() for char in pair)
    assert len(table) > 250


def test_kanji_variants_and_iteration_marks_are_normalized():
    assert to_written_forms("髙﨑𠮷邊澤廣櫻瀧龍") == ("高崎吉辺沢広桜滝竜",)
    assert to_written_forms("々") == ("々",)
    assert to_written_forms("会々々") == ("会会会",)


@pytest.mark.parametrize(
    ("text", "query", "marked"),
    [
        ("株式会社カドカワ出版", "kadokawa", ["カドカワ"]),
        ("Kadokawa Publishing", "かどかわ", ["Kadokawa"]),
        ("髙橋映像", "高橋", ["髙橋"]),
        ("スター・ウォーズ", "すたーうぉーず", ["スター・ウォーズ"]),
        ("ｶﾞｰﾙ", "がーる", ["ｶﾞｰﾙ"]),
        ("Tōkyō Éclair", "eclair tokyo", ["Tōkyō", "Éclair"]),
        ("とうきょうタワー", "tokyo", ["とうきょう"]),
        ("佐々木", "佐佐", ["佐々"]),
        ("ISBN 978-4-08", "978408", ["978-4-08"]),
        ("nothing here", "zzz", []),
        ("aaa", "aa a", ["aaa"]),
    ],
)
def test_match_spans_cover_original_spelling(text, query, marked):
    assert [text[a:b] for a, b in find_match_spans(text, parse_search_query(query))] == marked


def test_search_ranks_exact_then_word_then_prefix_then_substring():
    words = parse_search_query("kumo")
    names = ("KUMO", "クモ", "Kumo Toys", "Kumono Toys", "Akumo")
    assert [rank_search_match(build_search_text(["x y", name]), words) for name in names] == [0, 0, 1, 2, 3]
    assert rank_search_match(build_search_text(["Kumo Toys", "ねこ"]), parse_search_query("toys ねこ")) == 1


def test_single_letter_phonetic_form_is_dropped_from_query():
    assert parse_search_query("zzz") == (("zzz",),)
    assert parse_search_query("おお") == (("オオ",),)


@pytest.mark.parametrize("query", ["", "  ", "。、", "%_", "-", "()"])
def test_query_of_only_punctuation_is_empty(query):
    assert parse_search_query(query) == ()


@given(st.text(max_size=60))
def test_search_normalization_is_idempotent(text):
    once = build_search_text([text])
    assert all(line in build_search_text(once.splitlines()).splitlines() for line in once.splitlines())
    for word in to_written_forms(text):
        assert to_written_forms(word) == (word,)
    for word in to_phonetic_forms(text):
        assert word.isascii()
        assert word.isalpha()


@given(st.text(max_size=30), st.text(max_size=30))
def test_any_text_matches_itself_with_spans_in_bounds(text, before):
    search_text = build_search_text([before, text])
    assert matches_search(search_text, parse_search_query(text))
    for start, end in find_match_spans(text, parse_search_query(text)):
        assert 0 <= start < end <= len(text)


@given(st.text(alphabet="アイウカガキャシジチッツテデトドニフプヘュョァィェォーンヴ", max_size=12))
def test_hiragana_and_katakana_have_same_search_forms(kana):
    hiragana = "".join(chr(ord(c) - 0x60) if "ァ" <= c <= "ヴ" else c for c in kana)
    assert to_written_forms(hiragana) == to_written_forms(kana)
    assert to_phonetic_forms(hiragana) == to_phonetic_forms(kana)
