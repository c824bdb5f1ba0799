"""One figure, however a language writes it."""

from datetime import date

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core.i18n.era import format_era_date
from portal.drafting.composition.clauses import load_builtin_clauses
from portal.drafting.composition.composer import format_letter_date
from portal.drafting.text.quantities import extract_quantities


def keys(text, language):
    return {one.key for one in extract_quantities(text, language)}


@pytest.mark.parametrize(
    ("english", "japanese", "found"),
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
        ("ten to twelve seconds", "10秒から12秒", set()),
        ("No. 48 of 1970", "昭和45年法律第48号", set()),
        ("one of the Members", "一つの会員", set()),
    ],
)  # fmt: skip
def test_the_same_in_both_languages(english, japanese, found):
    assert keys(english, "en") == found
    assert keys(japanese, "ja") == found


@given(st.dates(date(1990, 1, 1), date(2060, 12, 31)))
def test_every_date(day):
    wanted = {("date", day.isoformat())}
    assert keys(format_letter_date(day, "en"), "en") == wanted
    assert keys(format_letter_date(day, "ja"), "ja") == keys(format_era_date(day), "ja") == wanted


@pytest.mark.parametrize("clause", load_builtin_clauses(), ids=lambda clause: clause.id)
def test_the_clauses_say_the_same_in_both_languages(clause):
    english, japanese = keys(clause.text["en"], "en"), keys(clause.text["ja"], "ja")
    assert {one for one in english ^ japanese if one[0] != "article"} == set()
