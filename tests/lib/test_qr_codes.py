"""QR codes equal those that segno makes on its own, with which released letters were drawn."""

import random

import pytest
import segno

from portal.lib.qr_codes import build_qr_matrix

pytestmark = pytest.mark.variation


def assert_equals_segno(text: str) -> int:
    """Compare the two symbols, and return the mask."""
    expected = segno.make(text, error="m", micro=False)
    assert build_qr_matrix(text) == list(map(bytes, expected.matrix)), text
    return expected.mask


@pytest.mark.integration
def test_qr_matrix_matches_segno_for_every_mask():
    rng = random.Random(1)
    masks = {assert_equals_segno(rng.randbytes(rng.randint(1, 25)).hex()) for _ in range(120)}
    assert masks == set(range(8))


@pytest.mark.parametrize("length", [0, 60, 80, 120, 300])
def test_qr_matrix_matches_segno_for_long_urls(length):
    for number in range(3):
        assert_equals_segno(f"https://連署.example/{'a' * length}/verify/FCA-2026-{number:04}")
