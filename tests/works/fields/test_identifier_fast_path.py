"""The quick reading of plainly written identifiers says what the thorough one says, python-stdnum's."""

import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from stdnum import isan, isbn

from portal.works.fields import identifier_fast_path
from portal.works.fields.identifier_cleanup import extract_identifier
from portal.works.fields.identifiers import (
    SCHEME_NAMES,
    IdentifierScheme,
    InvalidIdentifierError,
    parse_identifier,
    parse_identifier_slow,
    parse_prefixed_identifier,
)
from tools.identifier_report import KINDS, generate_valid_numbers

PLAIN = {kind.name: generate_valid_numbers(kind, 20) for kind in KINDS}
OTHERS = {
    IdentifierScheme.isrc: ["JPB920812345", "QMAAA2112345"],
    IdentifierScheme.jasrac: ["01234567", "0A123456"],
}
NUMBERS = [
    *((kind.scheme, kind.sign + number) for kind in KINDS for number in PLAIN[kind.name]),
    *((scheme, number) for scheme, numbers in OTHERS.items() for number in numbers),
]


def check_any(scheme, text):
    """`parse_identifier` without the quick way."""
    return parse_identifier_slow(scheme, extract_identifier(scheme, text))


def said(way, scheme, text):
    """What is made of the text: the identifier, or the sentence that refuses it."""
    try:
        return way(scheme, text)
    except InvalidIdentifierError as error:
        return error.sentence.render("en")


@st.composite
def written(draw):
    """A valid number, nearly always with something else in it: separators, other characters, a part missing."""
    scheme, number = draw(st.sampled_from(NUMBERS))
    if draw(st.booleans()):
        number = check_any(scheme, number).value
    for _ in range(draw(st.integers(0, 3))):
        place = draw(st.integers(0, len(number)))
        put = draw(
            st.sampled_from(["", "-", " ", ".", "/", "X", "x", "0", "7", "A", "f", "Z", "\t", "０", "é"])
        )
        number = number[:place] + put + number[place + draw(st.integers(0, 1)) :]
    other = draw(st.sampled_from([scheme, scheme, scheme, *IdentifierScheme]))
    return other, draw(st.sampled_from([number, number, number.lower()]))


@given(written())
@example((IdentifierScheme.isrc, "ISRC01234567"))
@example((IdentifierScheme.eidr, "1052407EC7228A510A053ECBB8J"))
@example((IdentifierScheme.gtin, "4912345678904.0"))
@example((IdentifierScheme.isbn, "978 4 08 872509 3 "))
def test_quick_and_thorough_say_the_same(given):
    scheme, text = given
    assert said(parse_identifier, scheme, text) == said(check_any, scheme, text)


@given(st.sampled_from(list(IdentifierScheme)), st.text("0123456789ABCDEFTXxq- .:/()", max_size=30))
def test_they_say_the_same_of_any_text(scheme, text):
    assert said(parse_identifier, scheme, text) == said(check_any, scheme, text)


@pytest.mark.parametrize(("scheme", "number"), [NUMBERS[place] for place in range(0, len(NUMBERS), 10)])
def test_usual_forms_are_read_the_quick_way(scheme, number):
    value = check_any(scheme, number).value
    assert (
        identifier_fast_path.parse_identifier_fast(scheme, number)
        == identifier_fast_path.parse_identifier_fast(scheme, value)
        == (value, parse_identifier(scheme, value).checked)
    )


def test_every_isbn_is_divided_as_python_stdnum_does():
    """At both sides of every edge of a range; between them nothing changes."""
    edges, _ = identifier_fast_path._load_isbn_ranges()
    assert len(edges) > 1_000
    for edge in edges:
        for number in (int(edge), int(edge) - 1):
            if str(number).startswith(("978", "979")):
                whole = f"{number}{isbn.ean.calc_check_digit(str(number))}"
                assert identifier_fast_path.parse_identifier_fast("isbn", whole) == (isbn.format(whole), True)


@given(written())
@example((IdentifierScheme.isrc, "25307142"))
def test_a_name_in_front_changes_nothing(given):
    scheme, text = given
    named = f"{SCHEME_NAMES[scheme]} {text}"
    assert said(lambda _, text: parse_prefixed_identifier(text), scheme, named) == said(
        check_any, scheme, named
    )


@pytest.mark.parametrize("name", ["ISAN", "ISAN with version"])
def test_the_key_of_an_isan_leaves_out_its_check_characters(name):
    for number in PLAIN[name]:
        compact = isan.compact(number)
        assert (
            parse_identifier("isan", number).key == parse_identifier("isan", compact).key == f"isan:{compact}"
        )


@pytest.mark.parametrize(
    ("scheme", "text", "key"),
    [
        ("eidr", "7791-8534-2C23-9030-8610-5", "eidr:105240779185342C23903086105"),
        ("iswc", "T-034.524.680-1", "iswc:T0345246801"),
        ("isni", "0000 0001 2281 955X", "isni:000000012281955X"),
        ("doi", "10.1000/A-B.c", "doi:10.1000/a-b.c"),
        ("isrc", "JP-B92-08-12345", "isrc:JPB920812345"),
        ("grid", "A1-2425G-ABC1234002-M", "grid:A12425GABC1234002M"),
    ],
)
def test_keys_are_what_kept_lists_were_matched_by(scheme, text, key):
    assert parse_identifier(scheme, text).key == key
