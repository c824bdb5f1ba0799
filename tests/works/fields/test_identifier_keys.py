"""Identifier keys ignore formatting, and stay equal to the keys of stored lists."""

import pytest
from stdnum import isan

from portal.works.fields.identifiers import parse_identifier
from tools.identifier_report import KINDS, generate_valid_numbers

PLAIN = {kind.name: generate_valid_numbers(kind, 20) for kind in KINDS}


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
