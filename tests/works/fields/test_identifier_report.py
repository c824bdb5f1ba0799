"""The typos that check characters detect, as documented in docs/reference/identifiers.md."""

import re

import pytest

from portal.config import ROOT
from tests.support.tiers import SOAK
from tools.identifier_report import (
    KINDS,
    NUMBERS,
    generate_substitutions,
    generate_transpositions,
    generate_valid_numbers,
    is_rejected,
    measure,
    table,
)

KIND = {kind.name: kind for kind in KINDS}
MODULO_11 = ("ISBN-10", "ISSN", "ISNI")
EAN = ("ISBN-13", "ISMN", "GTIN-13 (EAN, JAN)")
MOD_37_36 = ("ISAN", "ISAN with version", "EIDR", "GRid")
SHORT = 50
DOC = ROOT / "docs" / "reference" / "identifiers.md"


def missed(kind, slips_of):
    """Each slip that is taken for a number: the places where it differs, what stood there, what stands there."""
    for number in generate_valid_numbers(kind, SHORT):
        for slip in slips_of(number):
            if not is_rejected(kind, slip):
                places = [place for place, char in enumerate(number) if slip[place] != char]
                yield places, [number[place] for place in places], [slip[place] for place in places]


def test_every_scheme_is_measured():
    assert {*MODULO_11, *EAN, *MOD_37_36, "ISWC"} == set(KIND)


@pytest.mark.parametrize("name", [*MODULO_11, *EAN, *MOD_37_36])
def test_every_wrong_character_is_caught(name):
    assert not list(missed(KIND[name], lambda number: generate_substitutions(KIND[name], number)))


@pytest.mark.parametrize("name", MODULO_11)
def test_modulo_11_catches_every_swap(name):
    assert not list(missed(KIND[name], generate_transpositions))


@pytest.mark.parametrize("name", EAN)
def test_modulo_10_misses_swaps_of_digits_that_differ_by_5(name):
    kind = KIND[name]
    found = [abs(int(one) - int(two)) for _, (one, two), _ in missed(kind, generate_transpositions)]
    assert set(found) == {5}
    assert len(found) == sum(
        abs(int(number[place]) - int(number[place + 1])) == 5
        for number in generate_valid_numbers(kind, SHORT)
        for place in range(len(kind.begin), len(number) - 1)
    )


@pytest.mark.parametrize("name", MOD_37_36)
def test_mod_37_36_misses_a_swap_only_of_characters_that_follow_each_other(name):
    order = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"
    for _, (one, two), _ in missed(KIND[name], generate_transpositions):
        assert abs(order.index(one) - order.index(two)) in {1, 35}


def test_iswc_misses_what_its_weights_make_a_multiple_of_10():
    kind = KIND["ISWC"]
    weights = (*range(1, 10), 1)
    changes = [
        (places[0], int(right[0]) - int(wrong[0]))
        for places, right, wrong in missed(kind, lambda number: generate_substitutions(kind, number))
    ]
    assert len(changes) == 8 * SHORT
    assert all(weights[place] * difference % 10 == 0 for place, difference in changes)
    swaps = list(missed(kind, generate_transpositions))
    assert swaps
    assert all(places == [8, 9] and abs(int(one) - int(two)) == 5 for places, (one, two), _ in swaps)


def documented():
    """The table's lines."""
    return re.findall(r"^\|.*(?:Caught|--:|%).*\|$", DOC.read_text("utf-8"), re.MULTILINE)


def test_the_table_in_the_docs_is_the_one_that_is_measured():
    """In the short form: as many slips of one character for each number, and shares of swaps that are near."""
    how_many = NUMBERS if SOAK else SHORT
    found = [measure(kind, how_many) for kind in KINDS]
    lines = documented()
    if how_many == NUMBERS:
        assert lines == table(found)
    assert lines[:2] == table([])
    for line, one in zip(lines[2:], found, strict=True):
        name, tried, caught, share, _, _, swaps = (cell.strip() for cell in line.strip("|").split("|"))
        times = NUMBERS // how_many
        assert name == one.name
        assert tried == f"{one.changes.tried * times:,}"
        assert caught == f"{one.changes.caught * times:,}"
        assert share == one.changes.share
        assert float(swaps[:-2]) == pytest.approx(float(one.swaps.share[:-2]), abs=2.5)
