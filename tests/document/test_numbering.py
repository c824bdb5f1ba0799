"""Section and paragraph numbers."""

import pytest

from portal.document.numbering import Numbering, number_text
from portal.document.plain_text import parse_source

TEXT = "Summary.\n\n## Facts\n\nOne.\n\n- Item\n\n### Detail\n\nTwo.\n\n## Law\n\nThree."


@pytest.mark.parametrize(
    ("text", "language", "headings", "paragraphs"),
    [
        (TEXT, "en", ["1.", "2."], ["1.1", "1.2", "2.1"]),
        (TEXT + "\n\n以上", "ja", ["第1", "第2"], ["1", "2", "1"]),
        ("One.\n\nTwo.", "en", [], ["1.", "2."]),
        ("## 1. Facts\n\nOne.", "en", [], ["1.1"]),
    ],
)
def test_sections_and_paragraphs_are_numbered_in_style_of_language(text, language, headings, paragraphs):
    numbering = number_text(parse_source(f"# Subject\n\n{text}").sections, language)
    assert list(numbering.headings.values()) == headings
    assert list(numbering.paragraphs.values()) == paragraphs
    assert (numbering.format_demand(2), Numbering().format_demand(2)) == ("(2)", "2.")
