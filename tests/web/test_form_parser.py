"""The URL-encoded form parser matches the standard library and stays fast on any input."""

from urllib.parse import parse_qsl, quote_from_bytes, urlencode

import pytest
from flask import Flask, request
from hypothesis import example, given
from hypothesis import strategies as st
from werkzeug.exceptions import BadRequest, RequestEntityTooLarge

from portal.web.form_parser import MAX_FORM_FIELDS, LimitedFormRequest, parse_urlencoded
from tests.support.call_counts import count_calls

PIECES = st.sampled_from(
    [
        b"%",
        b"=",
        b"&",
        b"+",
        b"%3D",
        b"%26",
        b"%0A",
        b"%e3%81%82",
        b"%FF",
        b"\n",
        b"a",
        b"_",
        b" ",
        b"%2",
        b"%%",
    ]
)


@given(st.lists(PIECES, max_size=12).map(b"".join))
@example(b"a=b=%3D\n=&%=1&=&c")
def test_form_parser_matches_parse_qsl(data):
    assert list(parse_urlencoded(data)) == parse_qsl(data.decode(), keep_blank_values=True, errors="replace")


@pytest.mark.variation
@given(st.lists(st.tuples(st.text(), st.text()), max_size=4))
def test_urlencoded_pairs_round_trip(pairs):
    assert list(parse_urlencoded(urlencode(pairs).encode())) == [
        pair for pair in pairs if urlencode([pair]) != ""
    ]


@pytest.mark.integration
@pytest.mark.parametrize("unit", [b"%28", b"%28a", b"%E3%81%82", b"%FF", b"+", b"a"])
def test_eight_megabyte_form_is_parsed_without_a_call_for_each_escape(unit):
    with count_calls() as calls:
        ((name, value),) = parse_urlencoded(b"a=" + unit * (8_000_000 // len(unit)))
    assert (name, len(value) > 800_000) == ("a", True)
    assert calls.total < 1_000


def test_form_with_too_many_fields_or_bad_escapes_is_rejected():
    for data, error in (
        (b"a&" * MAX_FORM_FIELDS, RequestEntityTooLarge),
        (b"a=" + b"%" * 200_000, BadRequest),
    ):
        with pytest.raises(error):
            list(parse_urlencoded(data))


def test_form_size_limit_applies_to_decoded_bytes():
    app = Flask("small")
    app.request_class = LimitedFormRequest
    app.config["MAX_FORM_MEMORY_SIZE"] = 1_000
    app.add_url_rule("/", view_func=lambda: str(len(request.form["a"])), methods=["POST"])
    client = app.test_client()
    for value, status in (("a" * 999, 200), ("あ" * 333, 200), ("あ" * 334, 413), ("a" * 4_000, 413)):
        body = "a=" + quote_from_bytes(value.encode())
        response = client.post("/", data=body, content_type="application/x-www-form-urlencoded")
        assert response.status_code == status
