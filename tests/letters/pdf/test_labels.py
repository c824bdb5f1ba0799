"""The letter's own words: both languages, dates, numbers."""

import re
from datetime import date

import pytest

from portal.config import ROOT
from portal.letters.pdf.labels import (
    KINDS,
    WORDS,
    format_count,
    format_letter_date,
    format_reiwa_date,
    format_utc_time,
    format_western_date,
    get_language_name,
    get_part_title,
    get_work_kind_label,
    label,
    multilingual_label,
)
from portal.letters.pdf.page_template import LayoutContext, get_addressee_lines
from portal.lib.pdf.text.font_fallback import require_renderable


@pytest.mark.parametrize("key", sorted(WORDS))
def test_both_languages_with_the_same_blanks(key):
    texts = WORDS[key]
    assert set(texts) == {"en", "ja"}
    blanks = [set(re.findall(r"{(\w+)}", text)) for text in texts.values()]
    assert blanks[0] == blanks[1]
    for language, text in texts.items():
        require_renderable(text, "serif-bold", language)
        require_renderable(text, "sans", language)


def test_every_word_is_used():
    source = "".join(
        path.read_text(encoding="utf-8")
        for path in (ROOT / "portal/letters/pdf").glob("*.py")
        if path.name != "labels.py"
    )
    built = (
        "edition_",
        "language_",
        "check_",
        "tally_",
        "consent_",
        "verdict_",
        "part_",
        "recorded_",
    )  # keys put together
    unused = [
        key
        for key in WORDS
        if f'"{key}"' not in source and f"'{key}'" not in source and not key.startswith(built)
    ]
    assert unused == []


@pytest.mark.parametrize(
    ("day", "english", "japanese", "era"),
    [
        (date(2026, 11, 21), "21 November 2026", "2026年11月21日", "令和8年11月21日"),
        (date(2019, 5, 1), "1 May 2019", "2019年5月1日", "令和元年5月1日"),
        (date(2019, 4, 30), "30 April 2019", "2019年4月30日", ""),
        (date(2020, 1, 2), "2 January 2020", "2020年1月2日", "令和2年1月2日"),
    ],
)
def test_dates(day, english, japanese, era):
    assert format_western_date(day, "en") == english
    assert format_western_date(day, "ja") == japanese
    assert format_reiwa_date(day) == era


def test_the_era_stands_where_the_letter_is_japanese_too():
    day = date(2026, 11, 21)
    assert format_letter_date(day, "en", ["en"]) == "21 November 2026"
    assert format_letter_date(day, "en", ["en", "ja"]) == "21 November 2026 (令和8年11月21日)"
    assert format_letter_date(day, "ja", ["ja"]) == "2026年11月21日（令和8年11月21日）"


def test_instants_are_said_in_utc_whatever_they_are_written_in():
    assert format_utc_time("2026-10-01T03:04:05Z", "en") == "1 October 2026, 03:04 UTC"
    assert format_utc_time("2026-10-01T03:04:05+09:00", "en") == "30 September 2026, 18:04 UTC"
    assert format_utc_time("2026-10-01T03:04:05Z", "ja") == "2026年10月1日 03:04（協定世界時）"


def test_said_once_where_both_languages_say_the_same():
    assert multilingual_label("reference", ["en", "ja"]) == "Reference / 文書番号"
    assert multilingual_label("reference", ["ja"]) == "文書番号"
    assert label("reference", "fr") == "Reference"


def test_kinds():
    assert get_work_kind_label("TV", "ja") == "テレビ"
    assert get_work_kind_label("puppet show", "ja") == "puppet show"
    assert all(set(names) == {"en", "ja"} for names in KINDS.values())


def test_numbers():
    assert format_count(2030) == "2,030"


@pytest.mark.parametrize(
    ("tag", "language", "called"),
    [
        ("en", "ja", "英語"),
        ("ja", "en", "Japanese"),
        ("fr", "ja", "フランス語"),
        ("fr", "fr", "French"),  # the letter's own words are English where it has none of its own
        ("zh-Hant", "en", "Chinese"),
        ("tlh", "en", "tlh"),
    ],
)
def test_languages_of_a_letter_have_names(tag, language, called):
    assert get_language_name(tag, language) == called
    require_renderable(called, "serif", language)


def test_a_part_says_its_language():
    assert [get_part_title(tag) for tag in ("en", "ja", "fr", "tlh")] == [
        "English text",
        "日本語正文",
        "French text",
        "tlh text",
    ]


@pytest.mark.parametrize(
    ("office", "person", "english", "japanese"),
    [
        (None, None, ["Prompt Pictures Inc."], ["Prompt Pictures Inc. 御中"]),
        (
            {"en": "Legal", "ja": "法務部"},
            None,
            ["Prompt Pictures Inc.", "Legal"],
            ["Prompt Pictures Inc.", "法務部 御中"],
        ),
        (
            {"en": "Legal", "ja": "法務部"},
            {"en": "Ann Reader", "ja": "アン・リーダー"},
            ["Prompt Pictures Inc.", "Legal", "Ann Reader"],
            ["Prompt Pictures Inc.", "法務部", "アン・リーダー 様"],
        ),
    ],
)
def test_the_addressee_is_addressed_once(office, person, english, japanese):
    record = {
        "languages": ["en", "ja"],
        "addressee": {
            "names": {"en": "Prompt Pictures Inc."},
            "office": office,
            "person": person,
            "address": {"en": ["1 Model Way"]},
        },
    }
    for language, lines in (("en", english), ("ja", japanese)):
        block = get_addressee_lines(LayoutContext(record), language)
        assert [line for line, _ in block] == [*lines, "1 Model Way"]
        assert [strong for _, strong in block] == [True] + [False] * len(lines)
