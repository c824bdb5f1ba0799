"""What strangers send: JSON, times and numbers that surprise nobody later."""

from datetime import UTC, datetime, timedelta, timezone

import pytest

from portal.core.parsing import parse_form_number, parse_instant, parse_json


@pytest.mark.parametrize(
    "text",
    ["", "{", "[" * 100_000, '{"a":' * 5_000, r'"\ud800"', r'{"a\udfff": 1}', r'["a\u0000"]', b"\xff", "9" * 5_000],
    ids=["nothing", "open", "deep", "deep object", "half a pair", "half a name", "NUL", "no text", "a long number"],
)  # fmt: skip
def test_json_that_cannot_be_used_is_a_value_error(text):
    with pytest.raises(ValueError):
        parse_json(text)


@pytest.mark.parametrize("text", ["7", '{"a": [null, "あ𠮷"]}', r'"\ud842\udfb7 \n \\u0000"'])
def test_json_that_can_be_used(text):
    assert parse_json(text) == parse_json(text.encode())


@pytest.mark.parametrize(
    ("given", "instant"),
    [
        ("2026-12-23T10:00:00+09:00", datetime(2026, 12, 23, 1, tzinfo=UTC)),
        ("0001-01-01T00:00:00+09:00", None),  # before the first year there is in UTC
        ("9999-12-31T23:59:59-09:00", None),
        ("1900-01-01T00:00:00+09:00", None),  # 1899 in UTC
        ("2026-12-23T10:00:00", None),
        ("yesterday", None),
        (datetime(1, 1, 1, tzinfo=timezone(timedelta(hours=9))), None),
    ],
)
def test_instants(given, instant):
    assert parse_instant(given) == instant


@pytest.mark.parametrize(
    ("text", "number"),
    [
        ("7", 7),
        ("007", 7),
        ("", 0),
        ("-1", 0),
        ("٣", 0),
        ("9" * 9, 999_999_999),
        ("9" * 5_000, 0),
        ("1\n", 0),
    ],
)
def test_numbers_of_forms(text, number):
    assert parse_form_number(text) == number
