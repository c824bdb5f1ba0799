"""The fast path for plainly written identifiers agrees with the slow path, which uses python-stdnum."""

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


def parse_slow(scheme, text):
    """Run `parse_identifier` without the fast path."""
    return parse_identifier_slow(scheme, extract_identifier(scheme, text))


def outcome(parse, scheme, text):
    """Return the parsed identifier, or the error message."""
    try:
        return parse(scheme, text)
    except InvalidIdentifierError as error:
        return error.sentence.render("en")


@st.composite
def mutated_identifiers(draw):
    """Draw a valid identifier, usually with inserted separators, replaced characters or deletions."""
    scheme, number = draw(st.sampled_from(NUMBERS))
    if draw(st.booleans()):
        number = parse_slow(scheme, number).value
    for _ in range(draw(st.integers(0, 3))):
        index = draw(st.integers(0, len(number)))
        inserted = draw(
            st.sampled_from(["", "-", " ", ".", "/", "X", "x", "0", "7", "A", "f", "Z", "\t", "０", "é"])
        )
        number = number[:index] + inserted + number[index + draw(st.integers(0, 1)) :]
    other = draw(st.sampled_from([scheme, scheme, scheme, *IdentifierScheme]))
    return other, draw(st.sampled_from([number, number, number.lower()]))


@given(mutated_identifiers())
@example((IdentifierScheme.isrc, "ISRC01234567"))
@example((IdentifierScheme.eidr, "1052407EC7228A510A053ECBB8J"))
@example((IdentifierScheme.gtin, "4912345678904.0"))
@example((IdentifierScheme.isbn, "978 4 08 872509 3 "))
def test_fast_and_slow_parsers_agree_on_mutated_identifiers(case):
    scheme, text = case
    assert outcome(parse_identifier, scheme, text) == outcome(parse_slow, scheme, text)


@given(st.sampled_from(list(IdentifierScheme)), st.text("0123456789ABCDEFTXxq- .:/()", max_size=30))
def test_fast_and_slow_parsers_agree_on_arbitrary_text(scheme, text):
    assert outcome(parse_identifier, scheme, text) == outcome(parse_slow, scheme, text)


@pytest.mark.parametrize(("scheme", "number"), [NUMBERS[place] for place in range(0, len(NUMBERS), 10)])
def test_common_identifier_forms_take_the_fast_path(scheme, number):
    value = parse_slow(scheme, number).value
    assert (
        identifier_fast_path.parse_identifier_fast(scheme, number)
        == identifier_fast_path.parse_identifier_fast(scheme, value)
        == (value, parse_identifier(scheme, value).checked)
    )


def test_fast_path_hyphenates_isbns_like_python_stdnum():
    """Check both sides of every range boundary. Hyphenation is constant between boundaries."""
    edges, _ = identifier_fast_path._load_isbn_ranges()
    assert len(edges) > 1_000
    for edge in edges:
        for number in (int(edge), int(edge) - 1):
            if str(number).startswith(("978", "979")):
                full_isbn = f"{number}{isbn.ean.calc_check_digit(str(number))}"
                assert identifier_fast_path.parse_identifier_fast("isbn", full_isbn) == (
                    isbn.format(full_isbn),
                    True,
                )


@given(mutated_identifiers())
@example((IdentifierScheme.isrc, "25307142"))
def test_prefixed_identifier_parser_agrees_with_slow_path(case):
    scheme, text = case
    named = f"{SCHEME_NAMES[scheme]} {text}"
    assert outcome(lambda _, text: parse_prefixed_identifier(text), scheme, named) == outcome(
        parse_slow, scheme, named
    )


@pytest.mark.parametrize("name", ["ISAN", "ISAN with version"])
def test_isan_key_omits_check_characters(name):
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
def test_identifier_keys_stay_compatible_with_stored_lists(scheme, text, key):
    assert parse_identifier(scheme, text).key == key
