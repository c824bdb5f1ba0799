"""The form of a letter from layout 5 on: opening, numbers, closing, signature block and running heads."""

import subprocess

import pytest

from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.pdf.page_template import LayoutContext
from portal.letters.pdf.parts.body import layout_signed_text
from portal.letters.pdf.parts.opening import list_addressee_lines
from portal.letters.pdf.parts.text import TextLayout
from portal.lib.pdf.images import describe_image, read_image
from portal.lib.pdf.page_balance import paginate_balanced
from portal.lib.pdf.pagination import DrawingBlock
from tests.support.images import make_png
from tests.support.letters.form_records import (
    OFFICER,
    RECORD,
    SCHEDULE,
    assert_in_order,
    make_record,
    read_pages,
)
from tests.support.pdf.poppler import strip_whitespace


@pytest.mark.parametrize(
    ("office", "person", "last"),
    [
        ("代表取締役", "", "代表取締役 殿"),
        ("法務部長", "", "法務部長 殿"),
        ("General Counsel", "", "General Counsel 殿"),
        ("ご担当者様", "", "ご担当者様"),
        ("代表取締役", "山田 一", "山田 一 様"),
        ("法務部門", "", "法務部門 御中"),
        ("取締役会", "", "取締役会 御中"),
        ("Office of the General Counsel", "", "Office of the General Counsel 御中"),
        ("", "", "甲社 御中"),
    ],
)
def test_japanese_addressee_has_the_address_first_and_one_honorific(office, person, last):
    addressee = {"names": "甲社", "office": office, "person": person, "address": ["東京都"]}
    record = make_record("ja", addressee={key: {"ja": value} for key, value in addressee.items()})
    lines = [line for line, _ in list_addressee_lines(LayoutContext(record), "ja")]
    assert (lines[0], lines[-1]) == ("東京都", last)


def test_an_agent_for_service_follows_the_japanese_addressee():
    addressee = {"names": {"ja": "甲社"}, "address": {"ja": ["東京都", "送達先：乙", "大阪府"]}}
    lines = list_addressee_lines(LayoutContext(make_record("ja", addressee=addressee)), "ja")
    assert [line for line, _ in lines] == ["東京都", "甲社 御中", "送達先：乙", "大阪府"]


@pytest.mark.parametrize(
    ("text", "first", "last", "expected"),
    [
        ("下記のとおり。\n\n## 事実\n\n本文。", "前略", "草々", "前略下記のとおり。草々記事実本文。以上"),
        ("下記のとおり。\n\n## 事実\n\n本文。", "", "以上", "下記のとおり。記事実本文。以上"),
        ("序。\n\n## 事実\n\n本文。", "拝啓", "敬具", "拝啓序。事実本文。敬具"),
        ("下記のとおり。\n\n記\n\n## 事実\n\n本文。\n\n以上", "", "", "下記のとおり。記事実本文。以上"),
        ("本文。", "", "", "本文。"),
        ("記\n\n本文。", "", "", "記本文。"),
    ],
)
def test_japanese_salutation_and_closing_are_in_their_conventional_positions(text, first, last, expected):
    blocks = layout_signed_text(LayoutContext(make_record("ja", text, first, last)), "ja")
    texts = [strip_whitespace(block.text) for block in blocks if not isinstance(block, DrawingBlock)]
    assert "".join(texts).endswith(f"{RECORD['subject']['ja']}{expected}".replace(" ", ""))


def test_line_does_not_break_between_exhibit_and_its_number():
    block = TextLayout("en").build_plain_paragraph("See also Exhibit 1.")
    block.measure(block.style.width("See also Exhibit ") * block.size / 1000)
    assert block._fill_lines(block.style.width("See also Exhibit ")) == ["See also ", "Exhibit 1."]


def test_the_signature_is_never_alone_on_a_page():
    for lines in range(22, 40):
        text = "\n\n".join(["A line."] * (lines - 14) + ["word " * 170 + "end."])
        letter = LayoutContext(make_record(text=text, last="Yours faithfully,"))
        page = paginate_balanced(layout_signed_text(letter, "en"), letter.frame)[-1]
        *_, tail, closing, _, _ = page
        assert closing.block.text == "Yours faithfully,"
        assert tail.end - tail.start == 3


@pytest.mark.integration
def test_american_letter_has_us_dates_numbered_paragraphs_and_signature_block():
    record = make_record(
        text="Summary.\n\n## Facts\n\nOne.\n\nTwo.\n\n1. Stop. [by 2026-12-18]",
        first="Dear Sir or Madam:",
        last="Sincerely,",
        presentation={"numbered": True, "spelling": "us", "signatories": "signers"},
        time_zone="Asia/Tokyo",
        contact={"name": "Ren Ito", "title": "Counsel", "email": "ren@fca.example"},
        countersignatures=[{**OFFICER, "typed": "A. Mori"}, OFFICER],
    )
    page = "".join(read_pages(record))
    assert_in_order(
        page,
        "November 21, 2026",
        "Dear Sir or Madam: Summary. 1. Facts 1.1 One. 1.2 Two.",
        "Sincerely, Fictional Content Alliance A. Mori Aoi Mori Chair November 20, 2026",
        "Signed electronically",
        "Contact for replies Ren Ito, Counsel Email: ren@fca.example",
    )
    assert "abab" not in page


@pytest.mark.integration
def test_the_prevailing_language_comes_first_and_each_text_is_signed():
    pages = read_pages({**RECORD, "prevails": "ja", "rehearsal": True, "countersignatures": [OFFICER]})
    english = next(number for number, page in enumerate(pages) if "Ourreference" in page)
    assert_in_order(pages[0], "2026年（令和8年）11月21日", "様", "理事長 森 葵", RECORD["subject"]["ja"])
    assert_in_order(pages[english - 1], "日本語の正文が優先します。 賛同会員")
    assert_in_order(pages[-1], f"Page {len(pages)} of", "the Japanese text prevails. Fictional Content")
    assert "件名" not in pages[0]
    assert "令和" not in pages[english]
    assert [page.count("REHEARSAL") for page in pages] == [1] * len(pages)


@pytest.mark.integration
@pytest.mark.parametrize("language", ["en", "ja"])
def test_signature_and_stamp_images_are_in_the_letter_but_not_the_draft(language):
    images = [make_png("navy"), make_png("red")]
    record = make_record(
        language,
        association={**RECORD["association"], "stamp": describe_image(images[1])},
        countersignatures=[
            {**OFFICER, "signature": describe_image(images[0])},
            {**OFFICER, "typed": "A. Mori"},
        ],
    )

    def count_images(record):
        pdf = render_letter_pdf(record, SCHEDULE, map(read_image, images))
        listing = subprocess.run(["pdfimages", "-list", "-"], input=pdf, capture_output=True, check=True)
        return len(listing.stdout.splitlines()[2:])

    draft = {**record, "draft": "2026-11-20T00:00:00Z"}
    assert (count_images(record), count_images(draft)) == (2, 0)
    assert "A.Mori" not in read_pages(draft)[0]
