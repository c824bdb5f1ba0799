"""From layout 16, each language prints its own address block and copies."""

import pytest

from portal.letters.pdf.page_template import LayoutContext
from portal.letters.pdf.parts.opening import list_addressee_lines
from tests.support.campaigns import ADDRESSEE, BLOCKS, FIELDS
from tests.support.letters.form_records import assert_in_order, make_record, read_pages


@pytest.mark.integration
@pytest.mark.parametrize(("language", "other"), [("en", "ja"), ("ja", "en")])
def test_page_prints_its_own_lines_and_none_of_the_other_language(language, other):
    text = "".join(read_pages(make_record(language, addressee=ADDRESSEE, layout=16)))
    assert_in_order(text, *BLOCKS[language]["lines"], "Text.", *BLOCKS[language]["cc"])
    for line in filter(None, (*BLOCKS[other]["lines"], *BLOCKS[other]["cc"])):
        assert "".join(line.split()) not in text


@pytest.mark.parametrize("language", ["en", "ja"])
def test_fields_are_composed_as_in_earlier_layouts(language):
    old, new = (
        list_addressee_lines(
            LayoutContext(make_record(language, addressee=addressee, layout=layout)), language
        )
        for addressee, layout in ((ADDRESSEE, 15), (FIELDS, 16))
    )
    assert old == new
