"""Extracting dates, citations, amounts and periods in a form that is comparable across languages."""

from datetime import date

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core.i18n.era import format_era_date
from portal.document.quantities import extract_quantities
from portal.drafting.composition.clauses import load_builtin_clauses
from portal.drafting.composition.composer import format_letter_date


def keys(text, language):
    return {quantity.key for quantity in extract_quantities(text, language)}


@pytest.mark.parametrize(
    ("english", "japanese", "expected"),
    [
        ("on 18 December 2026", "2026年12月18日", {("date", "2026-12-18")}),
        ("by December 18, 2026,", "令和8年12月18日までに", {("date", "2026-12-18")}),
        ("2026-12-18", "二〇二六年十二月十八日", {("date", "2026-12-18")}),
        ("the 1st of May 2019", "令和元年５月１日", {("date", "2019-05-01")}),
        ("23 June 2025 and 25 June 2025", "2025年6月の判決（同月23日および同月25日）", {("date", "2025-06-23"), ("date", "2025-06-25")}),
        ("Article 30-4", "第三十条の四", {("article", "30-4")}),
        ("Article 4(3)", "第4条第3項", {("article", "4")}),
        ("Articles 21, 23 and 27", "第21条、第23条および第２７条", {("article", "21"), ("article", "23"), ("article", "27")}),
        ("section 29A", "第29A条", {("article", "29a")}),
        ("17 U.S.C. § 107", "合衆国法典第17編第107条", {("article", "107")}),
        ("recital 106", "前文106項", {("article", "106")}),
        ("(Exhibits 1, 2 and 3)", "（証拠1・2・3）", {("exhibit", "1"), ("exhibit", "2"), ("exhibit", "3")}),
        ("¥120 million", "1億2000万円", {("amount", "120000000.00 JPY")}),
        ("30,000 yen", "三万円", {("amount", "30000.00 JPY")}),
        ("US$5 million", "500万ドル", {("amount", "5000000.00 USD")}),
        ("30 million yen", "3千万円", {("amount", "30000000.00 JPY")}),
        ("… 500 yen", "価格は…500円", {("amount", "500.00 JPY")}),
        ("5 per cent", "5％", {("percent", "5")}),
        ("within 14 days", "十四日以内に", {("period", "14 days")}),
        ("within two weeks", "14日以内に", {("period", "14 days")}),
        ("for twelve months", "1年間", {("period", "12 months")}),
        ("every five years", "5年ごとに", {("period", "60 months")}),
        ("for at least 30 days", "30日以上", {("period", "30 days")}),
        ("ten to twelve seconds", "10秒から12秒", set()),
        ("No. 48 of 1970", "昭和45年法律第48号", set()),
        ("one of the Members", "一つの会員", set()),
    ],
)  # fmt: skip
def test_english_and_japanese_quantities_normalize_to_same_key(english, japanese, expected):
    assert keys(english, "en") == expected
    assert keys(japanese, "ja") == expected


@given(st.dates(date(1990, 1, 1), date(2060, 12, 31)))
def test_any_formatted_date_is_extracted_in_both_languages(day):
    expected = {("date", day.isoformat())}
    assert keys(format_letter_date(day, "en"), "en") == expected
    assert keys(format_letter_date(day, "ja"), "ja") == keys(format_era_date(day), "ja") == expected


@pytest.mark.parametrize("clause", load_builtin_clauses(), ids=lambda clause: clause.id)
def test_builtin_clause_has_same_quantities_in_both_languages(clause):
    english, japanese = keys(clause.text["en"], "en"), keys(clause.text["ja"], "ja")
    assert {key for key in english ^ japanese if key[0] != "article"} == set()
