"""Parsing of untrusted JSON, timestamps and numbers."""

import json
from datetime import UTC, datetime, timedelta, timezone

import pytest

from portal.core.parsing import parse_form_number, parse_instant, parse_json


@pytest.mark.parametrize(
    "text",
    [
        "",
        "{",
        "[" * 100_000,
        '{"a":' * 5_000,
        r'"\ud800"',
        r'{"a\udfff": 1}',
        r'["a\u0000"]',
        b"\xff",
        "9" * 5_000,
    ],
    ids=[
        "nothing",
        "open",
        "deep",
        "deep object",
        "surrogate in value",
        "surrogate in key",
        "NUL",
        "invalid UTF-8",
        "a long number",
    ],
)
def test_unusable_json_raises_value_error(text):
    with pytest.raises(ValueError):
        parse_json(text)


@pytest.mark.parametrize("text", ["7", '{"a": [null, "あ𠮷"]}', r'"\ud842\udfb7 \n \\u0000"'])
def test_valid_json_is_parsed_from_str_and_bytes(text):
    assert parse_json(text) == parse_json(text.encode()) == json.loads(text)


@pytest.mark.parametrize(
    ("value", "instant"),
    [
        ("2026-12-23T10:00:00+09:00", datetime(2026, 12, 23, 1, tzinfo=UTC)),
        ("0001-01-01T00:00:00+09:00", None),  # before year 1 in UTC
        ("9999-12-31T23:59:59-09:00", None),
        ("1900-01-01T00:00:00+09:00", None),  # 1899 in UTC
        ("2026-12-23T10:00:00", None),
        ("yesterday", None),
        (datetime(1, 1, 1, tzinfo=timezone(timedelta(hours=9))), None),
    ],
)
def test_instant_without_offset_or_out_of_range_parses_as_none(value, instant):
    assert parse_instant(value) == instant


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
def test_form_number_is_parsed_or_defaults_to_zero(text, number):
    assert parse_form_number(text) == number
