"""Member names and sort orders, including 五十音順 (gojūon) regardless of how a reading was typed."""

import csv
import random
from dataclasses import dataclass, field
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core.kana import fold_kana, to_katakana
from portal.core.normalization import fold_latin
from portal.members.names import OrderRule, describe_order_rule, printed_name, sort_members


@dataclass(frozen=True)
class FakeMember:
    reading: str = ""
    names: dict[str, str] = field(default_factory=dict)
    category: str = "animation"
    kind: str = "company"


def by_reading(*readings):
    return [
        member.reading for member in sort_members([FakeMember(r, {"ja": "会社"}) for r in readings], "gojuon")
    ]


@pytest.mark.parametrize(
    ("text", "folded"),
    [
        ("ジェーシースタッフ", "シエエシイスタツフ"),
        ("じぇーしーすたっふ", "シエエシイスタツフ"),
        ("ｼﾞｪｰｼｰｽﾀｯﾌ", "シエエシイスタツフ"),
        ("ヴァイオリン", "ウアイオリン"),
        ("パピプ", "ハヒフ"),
        ("ンー", "ンー"),
        ("ー", "ー"),
        ("いすゞ", "イスス"),
        ("ヱヴァ", "ヱウア"),
        ("A-1", "A-1"),
        ("", ""),
    ],
)
def test_fold_kana_normalizes_script_voicing_size_and_long_vowels(text, folded):
    assert fold_kana(text) == folded


@pytest.mark.parametrize(
    "expected",
    [
        ("アイ", "アオ", "カキ", "サシ"),
        ("ハハ", "ハバ", "ハパ", "バハ", "パハ"),  # unvoiced, voiced, half-voiced
        ("カード", "カイ"),  # ー is ア here
        ("ケーキ", "ケエキ", "ケキ"),
        ("びょういん", "びよういん"),  # small before large
        ("さとう", "サトエ"),  # hiragana and katakana mix
        ("ホサ", "カブシキガイシャ ホシ", "ホス"),
        ("カブシキガイシャアサ", "イヌ"),  # the legal form is not part of the name
        ("ヤマ", "ワ", "ヲ", "ン"),
    ],
)
def test_gojuon_order_sorts_members_by_reading(expected):
    assert by_reading(*random.Random(7).sample(expected, len(expected))) == list(expected)


def test_gojuon_order_puts_members_without_reading_last_alphabetically():
    kana = FakeMember("ワタヌキ", {"ja": "綿貫社"})
    in_kana = FakeMember("", {"ja": "ひまわり"})
    latin = [FakeMember("", {"en": "Écluse"}), FakeMember("", {"en": "Zebra"}), FakeMember("", {"en": "ebb"})]
    kanji = FakeMember("", {"ja": "無読社"})
    korean = FakeMember("", {"ko": "가상회사"})
    ordered = sort_members([kanji, *latin, korean, kana, in_kana], "gojuon")
    assert ordered[:2] == (in_kana, kana)
    assert [member.names["en"] for member in ordered[2:5]] == ["ebb", "Écluse", "Zebra"]
    assert [next(iter(member.names)) for member in ordered[5:]] == ["ko", "ja"]  # Hangul sorts before kanji.


def test_gojuon_order_ignores_the_legal_form_of_a_name_that_starts_with_kana():
    names = ["有限会社あおば動画", "（株）スター", "合同会社ドット工房", "ねこまた株式会社", "株式会社竜宮"]
    ordered = sort_members([FakeMember("", {"ja": name}) for name in reversed(names)], "gojuon")
    assert [member.names["ja"] for member in ordered] == names


def test_alphabetical_order_ignores_case_accents_and_punctuation():
    names = [
        "1st Light",
        "A-1 Example",
        "Æon",
        "Łódka",
        "lodz",
        "L'Étoile",
        "letoile b",
        "STUDIO Z",
        "Studio",
        "Ørn",
    ]
    members = [FakeMember("", {"en": n}) for n in random.Random(3).sample(names, len(names))]
    ordered = [member.names["en"] for member in sort_members(members, OrderRule.alphabetical)]
    assert ordered == [
        "1st Light",
        "A-1 Example",
        "Æon",
        "L'Étoile",
        "letoile b",
        "Łódka",
        "lodz",
        "Ørn",
        "Studio",
        "STUDIO Z",
    ]


def test_alphabetical_puts_other_scripts_after_latin():
    ordered = sort_members(
        [FakeMember("ア", {"ja": "亜"}), FakeMember("", {"ru": "Я"}), FakeMember("", {"en": "Z"})],
        "alphabetical",
    )
    assert [next(iter(o.names)) for o in ordered] == ["en", "ru", "ja"]


def test_category_and_associations_first_orders_sort_groups_by_reading():
    music = FakeMember("ア", {"ja": "亜"}, category="music")
    film = FakeMember("ン", {"ja": "ん"}, category="film")
    guild = FakeMember("イ", {"ja": "伊"}, category="film", kind="association")
    assert sort_members([music, film, guild], "category") == (guild, film, music)
    assert sort_members([music, film, guild], "associations_first") == (guild, music, film)


@pytest.mark.variation
@pytest.mark.parametrize("rule", list(OrderRule))
@given(
    data=st.lists(
        st.tuples(st.text(max_size=8), st.text(max_size=8), st.text(max_size=3), st.booleans()), max_size=9
    )
)
def test_sorting_arbitrary_names_keeps_all_members_and_is_idempotent(rule, data):
    members = [
        FakeMember(r, {"ja": n, "en": n[::-1]}, c, "association" if a else "company") for r, n, c, a in data
    ]
    ordered = sort_members(members, rule)
    assert sorted(map(repr, ordered)) == sorted(map(repr, members))
    assert sort_members(ordered, rule) == ordered


@pytest.mark.variation
@given(
    st.lists(st.text("アイウカガキギサザタダツッハバパヤャンーあいが", min_size=1, max_size=6), max_size=8),
    st.randoms(),
)
def test_gojuon_order_is_independent_of_input_order(readings, rng):
    members = [FakeMember(r, {"ja": r}) for r in set(readings)]
    shuffled = rng.sample(members, len(members))
    assert [fold_kana(m.reading) for m in sort_members(members, "gojuon")] == [
        fold_kana(m.reading) for m in sort_members(shuffled, "gojuon")
    ]


def test_member_sort_is_stable():
    first, second = FakeMember("ア", {"ja": "亜"}, category="b"), FakeMember("ア", {"ja": "亜"}, category="a")
    assert sort_members([first, second], "gojuon") == (first, second)
    assert sort_members([second, first], "gojuon") == (second, first)


@pytest.mark.variation
@given(st.text())
def test_katakana_and_latin_folding_are_idempotent(text):
    assert to_katakana(to_katakana(text)) == to_katakana(text)
    assert fold_latin(fold_latin(text)) == fold_latin(text)


def test_printed_name_falls_back_to_another_language():
    names = {"ja": "髙橋映像株式会社", "en": "Takahashi Eizo Inc."}
    assert printed_name(names, "ja") == "髙橋映像株式会社"
    assert printed_name(names, "fr") == "Takahashi Eizo Inc."
    assert printed_name({"ko": "가상"}, "ja") == "가상"
    assert printed_name({}, "ja") == ""


@pytest.mark.parametrize("rule", list(OrderRule))
def test_every_order_rule_has_description(rule):
    assert str(describe_order_rule(rule)).endswith(".")
    assert describe_order_rule(rule.value) == describe_order_rule(rule)


def test_unknown_order_rule_raises_value_error():
    with pytest.raises(ValueError):
        sort_members([], "by_size")
    with pytest.raises(ValueError):
        describe_order_rule("by_size")


@pytest.mark.shared("catalogue")
def test_shared_catalogue_members_have_deterministic_gojuon_order(shared_data: Path):
    with (shared_data / "catalogue/members.csv").open(encoding="utf-8", newline="") as file:
        rows = list(csv.DictReader(file))
    members = [
        FakeMember(r["name_kana"], {"ja": r["name_ja"], "en": r["name_en"]}, r["category"]) for r in rows
    ]
    ordered = sort_members(members, "gojuon")
    assert len(ordered) == 36
    assert sort_members(reversed(members), "gojuon") == ordered
    folded = [fold_kana(member.reading.replace("・", "").replace(" ", "")) for member in ordered]
    assert folded == sorted(folded)
