"""One name in any script: what spellings have in common, where it stands, and that nothing breaks it."""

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
    "typed",
    ["カドカワ", "かどかわ", "ｶﾄﾞｶﾜ", "kadokawa", "KADOKAWA", "ｋａｄｏｋａｗａ", "Kadokawa", "角川", "角川 出版", "出版 角川",
     "かどかわ しゅっぱん", "syuppan", "shuppan", "shūppan", "Shuppan KADOKAWA", "株式会社　角川"],
)  # fmt: skip
def test_one_company_is_found_however_it_is_typed(typed):
    assert matches_search(build_search_text(KADOKAWA), parse_search_query(typed))


@pytest.mark.parametrize("typed", ["カトウ", "kadokura", "川角", "門川", "shuppansha"])
def test_another_name_is_not(typed):
    assert not matches_search(build_search_text(KADOKAWA), parse_search_query(typed))


def test_without_a_reading_nothing_is_invented():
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
def test_they_sound_the_same(spellings):
    assert len({to_phonetic_forms(one) for one in spellings}) == 1, {
        one: to_phonetic_forms(one) for one in spellings
    }


@pytest.mark.parametrize(
    ("one", "other"),
    [("髙橋", "高橋"), ("山﨑", "山崎"), ("𠮷田", "吉田"), ("渡邊", "渡辺"), ("渡邉", "渡辺"), ("國", "国"), ("齋藤", "斎藤"),
     ("佐々木", "佐佐木"), ("ヴァイオリン", "ウアイオリン"), ("ジャズ", "シヤス"), ("ﾊﾟﾙ", "はる"), ("Éclair", "ECLAIR"), ("Straße", "strasse"),
     ("978-4-08-872509-3", "9784088725093"), ("スター・ウォーズ", "スターウォーズ"), ("Spider-Man", "spiderman"), ("神\ufe00", "神"),
     ("１２３", "123"), ("ー", "ー"), ("㈱", "(株)")],
)  # fmt: skip
def test_they_have_the_same_letters(one, other):
    assert to_written_forms(one) == to_written_forms(other)


def test_no_common_kanji_is_itself_a_variant():
    table = normalization._KANJI
    assert not set(table.values()) & set(table)
    assert all(unicodedata.name(char).startswith("CJK") for pair in table.items() for char in pair)
    assert len(table) > 250


def test_kanji_of_names_and_titles():
    assert to_written_forms("髙﨑𠮷邊澤廣櫻瀧龍") == ("高崎吉辺沢広桜滝竜",)
    assert to_written_forms("々") == ("々",)
    assert to_written_forms("会々々") == ("会会会",)


@pytest.mark.parametrize(
    ("text", "typed", "marked"),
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
def test_what_was_looked_for_is_marked(text, typed, marked):
    assert [text[a:b] for a, b in find_match_spans(text, parse_search_query(typed))] == marked


def test_the_nearest_first():
    words = parse_search_query("kumo")
    names = ("KUMO", "クモ", "Kumo Toys", "Kumono Toys", "Akumo")
    assert [rank_search_match(build_search_text(["x y", one]), words) for one in names] == [0, 0, 1, 2, 3]
    assert rank_search_match(build_search_text(["Kumo Toys", "ねこ"]), parse_search_query("toys ねこ")) == 1


def test_a_sound_of_one_letter_is_not_looked_for():
    assert parse_search_query("zzz") == (("zzz",),)
    assert parse_search_query("おお") == (("オオ",),)


@pytest.mark.parametrize("typed", ["", "  ", "。、", "%_", "-", "()"])
def test_signs_alone_ask_for_nothing(typed):
    assert parse_search_query(typed) == ()


@given(st.text(max_size=60))
def test_any_text_is_folded_once_and_for_all(text):
    once = build_search_text([text])
    assert all(line in build_search_text(once.splitlines()).splitlines() for line in once.splitlines())
    for word in to_written_forms(text):
        assert to_written_forms(word) == (word,)
    for word in to_phonetic_forms(text):
        assert word.isascii()
        assert word.isalpha()


@given(st.text(max_size=30), st.text(max_size=30))
def test_every_text_is_found_by_itself_and_marked_within(text, before):
    kept = build_search_text([before, text])
    assert matches_search(kept, parse_search_query(text))
    for start, end in find_match_spans(text, parse_search_query(text)):
        assert 0 <= start < end <= len(text)


@given(st.text(alphabet="アイウカガキャシジチッツテデトドニフプヘュョァィェォーンヴ", max_size=12))
def test_hiragana_and_half_width_are_the_same_kana(kana):
    hiragana = "".join(chr(ord(c) - 0x60) if "ァ" <= c <= "ヴ" else c for c in kana)
    assert to_written_forms(hiragana) == to_written_forms(kana)
    assert to_phonetic_forms(hiragana) == to_phonetic_forms(kana)
