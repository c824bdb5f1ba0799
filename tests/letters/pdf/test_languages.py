"""What layout 7 changes: the order of languages, stamps and long names in the signature block."""

import pytest

from portal.letters.pdf.letter import render_text_pdf
from portal.letters.pdf.page_template import LayoutContext
from tests.support.letters.form_records import RECORD, assert_in_order, make_record, read_pages
from tests.support.pdf.poppler import extract_pdf_text

FOR_ENGLISH_READER = {
    **RECORD,
    "prevails": "ja",
    "presentation": {**RECORD.get("presentation", {}), "recipient_language": "en"},
}


@pytest.mark.parametrize(("changes", "first"), [({}, "en"), ({"layout": 6}, "ja"), ({"annexed": True}, "ja")])
def test_letter_starts_in_recipient_language(changes, first):
    assert LayoutContext(FOR_ENGLISH_READER | changes).main_language == first


@pytest.mark.integration
def test_order_does_not_change_which_text_prevails():
    assert_in_order(
        "".join(read_pages(FOR_ENGLISH_READER)), "the Japanese text prevails", "日本語の正文が優先"
    )


@pytest.mark.parametrize(
    ("language", "layout", "stamp"),
    [("en", 7, "REHEARSAL"), ("ja", 7, "予行 / REHEARSAL"), ("en", 6, "予行 / REHEARSAL")],
)
def test_stamp_is_japanese_only_in_japanese_letter(language, layout, stamp):
    assert LayoutContext(make_record(language, layout=layout, rehearsal=True)).watermarks == (stamp,)


@pytest.mark.integration
@pytest.mark.parametrize("layout", [6, 7])
def test_long_association_name_stays_on_one_line(layout):
    name = "一般社団法人架空コンテンツ振興協会"
    record = make_record(
        "ja", "本文です。", layout=layout, association={**RECORD["association"], "names": {"ja": name}}
    )
    assert (name in extract_pdf_text(render_text_pdf(record), "-raw").partition("本文です")[2]) == (
        layout == 7
    )
