"""The typos that check characters detect, as documented in docs/reference/identifiers.md."""

import re

import pytest

from portal.config.settings import ROOT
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
SAMPLE_SIZE = 50
DOC = ROOT / "docs" / "reference" / "identifiers.md"


def undetected_typos(kind, generate_typos):
    """Yield the positions, original characters and new characters of each typo that passes validation."""
    tried = 0
    for number in generate_valid_numbers(kind, SAMPLE_SIZE):
        typos = list(generate_typos(number))
        tried += len(typos)
        for typo in typos:
            if not is_rejected(kind, typo):
                positions = [index for index, char in enumerate(number) if typo[index] != char]
                yield positions, [number[index] for index in positions], [typo[index] for index in positions]
    assert tried >= SAMPLE_SIZE, "too few typos were generated"


def test_every_measured_scheme_is_assigned_a_checksum_family():
    assert {*MODULO_11, *EAN, *MOD_37_36, "ISWC"} == set(KIND)


@pytest.mark.integration
@pytest.mark.parametrize("name", [*MODULO_11, *EAN, *MOD_37_36])
def test_check_character_detects_every_single_substitution(name):
    assert not list(undetected_typos(KIND[name], lambda number: generate_substitutions(KIND[name], number)))


@pytest.mark.parametrize("name", MODULO_11)
def test_modulo_11_detects_every_transposition(name):
    assert not list(undetected_typos(KIND[name], generate_transpositions))


@pytest.mark.parametrize("name", EAN)
def test_modulo_10_misses_swaps_of_digits_that_differ_by_5(name):
    kind = KIND[name]
    differences = [
        abs(int(first) - int(second))
        for _, (first, second), _ in undetected_typos(kind, generate_transpositions)
    ]
    assert set(differences) == {5}
    assert len(differences) == sum(
        abs(int(number[index]) - int(number[index + 1])) == 5
        for number in generate_valid_numbers(kind, SAMPLE_SIZE)
        for index in range(len(kind.begin), len(number) - 1)
    )


@pytest.mark.variation
@pytest.mark.parametrize("name", MOD_37_36)
def test_mod_37_36_misses_only_swaps_of_consecutive_characters(name):
    order = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"
    for _, (first, second), _ in undetected_typos(KIND[name], generate_transpositions):
        assert abs(order.index(first) - order.index(second)) in {1, 35}


@pytest.mark.variation
def test_iswc_misses_only_errors_whose_weighted_difference_is_0_mod_10():
    kind = KIND["ISWC"]
    weights = (*range(1, 10), 1)
    changes = [
        (positions[0], int(right[0]) - int(wrong[0]))
        for positions, right, wrong in undetected_typos(
            kind, lambda number: generate_substitutions(kind, number)
        )
    ]
    assert len(changes) == 8 * SAMPLE_SIZE
    assert all(weights[index] * difference % 10 == 0 for index, difference in changes)
    swaps = list(undetected_typos(kind, generate_transpositions))
    assert swaps
    assert all(
        positions == [8, 9] and abs(int(first) - int(second)) == 5 for positions, (first, second), _ in swaps
    )


def documented_table():
    """Return the lines of the table in the documentation."""
    return re.findall(r"^\|.*(?:caught|--:|%).*\|$", DOC.read_text("utf-8"), re.MULTILINE)


@pytest.mark.integration
def test_documented_typo_detection_rates_match_measurements():
    """Outside the soak, substitution rates are exact and transposition rates are approximate."""
    count = NUMBERS if SOAK else SAMPLE_SIZE
    results = [measure(kind, count) for kind in KINDS]
    lines = documented_table()
    if count == NUMBERS:
        assert lines == table(results)
    assert lines[:2] == table([])
    for line, result in zip(lines[2:], results, strict=True):
        name, share, swaps = (cell.strip() for cell in line.strip("|").split("|"))
        assert name == result.name
        assert share == result.changes.share
        assert float(swaps[:-2]) == pytest.approx(float(result.swaps.share[:-2]), abs=2.5)
