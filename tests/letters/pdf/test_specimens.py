"""Each specimen letter matches its golden image.

After a deliberate change, regenerate the images (`tests.letters.specimens`) and inspect every page.
"""

import re

import pytest
from PIL import Image, ImageChops

from portal.letters.pdf.page_template import WIDTH
from tests.letters.specimens import DPI, GOLDEN, SPECIMENS, build_contact_sheet, rasterize_pages
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.programs import require_program

BLOCK = 6
"""Side, in pixels, of the blocks that are compared. Anti-aliasing differs between renderer versions."""
MAX_DIFFERENCE = 40
"""Grey levels out of 255 by which a block may differ. Text that moves by one line gives 60 or more."""


def max_difference(first, second):
    """Return the largest difference in grey level between corresponding blocks of two images."""
    small = (max(1, first.width // BLOCK), max(1, first.height // BLOCK))
    difference = ImageChops.difference(
        *(image.resize(small, Image.Resampling.BOX) for image in (first, second))
    )
    return difference.getextrema()[1]


def find_overflowing_words(pdf):
    """Return the words that Poppler finds outside the text area."""
    words = []
    for page in extract_pdf_text(pdf, "-bbox", "-l", "30").split("<page ")[1:]:
        page_width = float(re.search(r'width="([\d.]+)"', page)[1])
        left = (page_width - WIDTH) / 2
        words += [
            word
            for low, high, word in re.findall(r'xMin="([\d.]+)".*?xMax="([\d.]+)"[^>]*>(.*?)</word>', page)
            if float(low) < left - 1 or float(high) > page_width - left + 1
        ]
    return words


@pytest.mark.integration
@pytest.mark.parametrize("name", SPECIMENS)
def test_specimen_matches_its_golden_image_and_stays_within_the_margins(name, tmp_path):
    require_program("pdftoppm")
    pdf = SPECIMENS[name]()
    assert find_overflowing_words(pdf) == []
    actual, golden = (
        build_contact_sheet(rasterize_pages(pdf, tmp_path)),
        Image.open(GOLDEN / f"{name}.png").convert("L"),
    )
    assert actual.size == golden.size, "the page count or size has changed"
    if max_difference(actual, golden) > MAX_DIFFERENCE:
        actual.save(tmp_path / "now.png")
        pytest.fail(f"{name} looks different; see {tmp_path / 'now.png'}, drawn with {DPI} dots an inch")


def test_image_comparison_detects_text_moved_by_one_line():
    golden = Image.open(GOLDEN / "members-12.en.png").convert("L")
    moved = golden.copy()
    moved.paste(golden.crop((40, 100, 240, 200)), (40, 100 + 15 * DPI // 72))  # one line lower
    assert max_difference(golden, golden) == 0
    assert max_difference(moved, golden) > MAX_DIFFERENCE
