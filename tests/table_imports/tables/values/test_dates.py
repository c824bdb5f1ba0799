"""Dates as people and spreadsheets write them."""

import pytest

from portal.table_imports.tables.values.dates import (
    AmbiguousDateError,
    DateError,
    DateOrder,
    DateStyle,
    ImpossibleDateError,
    infer_date_style,
    parse_date,
)

FORMS = {
    "1998-09-25": "9/25/1998|25.09.1998|25. 9. 1998|September 25, 1998|Sept. 25th, 1998|25-Sep-98|25SEP1998"
    "|Friday, 25 September 1998|25 septembre 1998|25 de septiembre de 1998|9/25/1998 12:00:00 AM|19980925"
    "|1998-09-25T10:00:00-05:00|1998年9月25日（金）|1998/9/25(金) 10:30|平成十年九月二十五日|H10.9.25|平10.9.25"
    "|１９９８ー０９ー２５|1998년 9월 25일|1998年9月25日発売|1998/9/25～1999/3/26|98/09/25|36063|1998-09-25 (Japan)",
    "1998-09": "Sep-98|Sep '98|September 1998|09/1998|1998年9月号|1998（平成10）年9月|平成10年(1998年)9月|199809"
    "|『月刊 九月』1998年9月号|1998年9月下旬|1998年9月～|1998年9月-1999年3月|1998-09-00|Sep 1998 - Mar 1999",
    "1998": "1998.0|1998年度|1998年秋|一九九八年|Fall 1998|c1998|[1998]|1998-2003|1998–present|1998-00-00|Q3 1998",
    "2019-05-01": "令和元年5月1日|1er mai 2019",
    "2003-03-03": "3/3/2003",
}


@pytest.mark.parametrize(("expected", "texts"), FORMS.items(), ids=FORMS)
def test_common_date_formats_are_parsed(expected, texts):
    assert {text: parse_date(text) for text in texts.split("|")} == dict.fromkeys(texts.split("|"), expected)


@pytest.mark.parametrize(
    "text",
    ["20155", "19988", "1998925", "25-Sep", "Sep 25", "9/25", "soon", "1998, 2003", "1998 - or not", "12"],
)
def test_incomplete_or_unclear_date_is_rejected(text):
    with pytest.raises(DateError):
        parse_date(text)


@pytest.mark.parametrize("text", ["31/02/2015", "13/13/2015", "February 30, 2015", "2015-13", "1066"])
def test_impossible_date_is_rejected(text):
    with pytest.raises(ImpossibleDateError):
        parse_date(text)


def test_ambiguous_date_is_rejected_unless_a_date_order_is_given():
    with pytest.raises(AmbiguousDateError):
        parse_date("05/06/07")
    assert [parse_date("05/06/07", order) for order in DateOrder] == [
        "2007-06-05",
        "2007-05-06",
        "2005-06-07",
    ]


def test_an_end_date_takes_the_end_of_a_range_and_a_later_century():
    assert parse_date("2020～2035", end=True) == "2035"
    assert (parse_date("31-Dec-45"), parse_date("31-Dec-45", end=True)) == ("1945-12-31", "2045-12-31")


def test_one_value_decides_the_order_of_a_column():
    assert infer_date_style(["5/6/2007", "", "25/6/2007"]) == DateStyle(DateOrder.day_first)
    assert infer_date_style(["5/6/2007", "6/25/2007"]) == DateStyle(DateOrder.month_first)


@pytest.mark.parametrize("others", [[], ["25/6/2007", "6/25/2007"]])
def test_date_order_is_undecided_with_no_or_conflicting_evidence(others):
    style = infer_date_style([*others, "5/6/2007"])
    assert style == DateStyle(None, "5/6/2007", (DateOrder.day_first, DateOrder.month_first))


def test_a_column_without_ambiguous_dates_raises_no_question():
    assert infer_date_style(["2007-05-06", "5/5/2007", "May 2007", "n/a"]) == DateStyle()


def test_two_digit_year_is_reported_in_date_style():
    assert infer_date_style(["May 2007", "Jun-25"]).short_year == "Jun-25"


def test_column_values_distinguish_serial_dates_from_mistyped_years():
    assert parse_date("20155", serials=infer_date_style(["20155", "36063"]).serials) == "1955-03-07"
    among_years = infer_date_style(["2014", "2016", "2017", "22015", "36063"]).serials
    assert parse_date("36063", serials=among_years) == "1998-09-25"
    with pytest.raises(DateError):
        parse_date("22015", serials=among_years)
