"""Layout of the signatory list and the schedule's owner headings, for any script and number of members."""

import re

import pytest

from portal.letters.pdf.letter import render_letter_pdf
from tests.letters.specimens import make_specimen_members, render_specimen_letter
from tests.support.letters.form_records import document_digest
from tests.support.pdf.examples import make_projection, make_schedule_csv
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace
from tests.support.tiers import SOAK


def render_single_script_names(count, **more):
    members = [(f"Studio {number} SA",) * 2 + ("film",) for number in range(1, count + 1)]
    return render_letter_pdf(
        {**make_projection(languages=("en",), members=members), **more}, make_schedule_csv([])
    )


@pytest.mark.integration
@pytest.mark.parametrize(("count", "columns"), [(12, 1), (37, 2)])
def test_single_script_names_use_one_column_or_two_for_long_lists(count, columns):
    text = extract_pdf_text(render_single_script_names(count, layout=4), "-layout")
    assert re.findall(r"(\d+) +Studio \1 SA", text) == [str(number + 1) for number in range(count)]
    assert max(line.count("Studio ") for line in text.splitlines()) == columns
    assert "Latin" not in text
    assert "Latin" in extract_pdf_text(render_single_script_names(count, layout=3))


@pytest.mark.integration
def test_layout_5_signatory_list_covers_associations_and_signers_but_omits_the_quorum():
    record = make_projection(members=[("甲社", "A Ltd.", "film"), ("乙協会", "B Guild", "music")], exhibits=0)
    record |= {"presentation": {"signatories": "signers", "spelling": "us"}, "schedule": None, "layout": 5}
    signer = {"name": "Kana Mori", "title": {"en": "Counsel", "ja": "法務部長"}, "date": "2026-11-18"}
    record["signatories"]["named"][0] |= {
        "signer": signer,
        "legal_name": "주식회사 한빛",
        "legal_language": "ko",
    }
    record["signatories"]["named"][1]["kind"] = "association"
    pdf_text = strip_whitespace(extract_pdf_text(render_letter_pdf(record, b""), "-raw"))
    for text in (
        "Joined by the following two companies and organizations",
        "A Ltd. 주식회사 한빛 Kana Mori, Counsel November 18, 2026",
        "Listed in Japanese syllabary order",
        "賛同会員（以下の2社・団体）",
        "甲社 주식회사 한빛 法務部長 Kana Mori 2026年11月18日",
    ):
        assert strip_whitespace(text) in pdf_text
    assert "Quorum" not in pdf_text


@pytest.mark.integration
def test_long_signatory_list_is_printed_once_in_a_bilingual_letter():
    members = [(f"Studio {number} SA",) * 2 + ("film",) for number in range(61)]
    text = extract_pdf_text(render_letter_pdf(make_projection(members=members), make_schedule_csv([])))
    assert text.count("Studio 60 SA") == 1
    assert "賛同会員（61者。英語の文面の後に掲載）" in strip_whitespace(text)


def render_chinese_member(layout):
    """The member's name is in Latin script, so only its work can require a Chinese font."""
    schedule = make_schedule_csv(
        [["1", "Haijiao Ltd.", "Haijiao Ltd.", "海角之骨", "", "", "film", "2020", ""]]
    )
    record = make_projection(members=[("Haijiao Ltd.", "Haijiao Ltd.", "film")], schedule=schedule)
    record["signatories"]["named"][0]["language"] = "zh"
    return render_letter_pdf({**record, "layout": layout}, schedule)


def test_works_of_a_chinese_member_use_a_chinese_font_from_layout_4():
    assert b"DroidSansFallback" in render_chinese_member(4)
    assert b"DroidSansFallback" not in render_chinese_member(3)


def test_layout_4_signatory_list_is_frozen():
    pdfs = render_single_script_names(37, layout=4), render_chinese_member(4)
    assert [document_digest(pdf)[:32] for pdf in pdfs] == [
        "c7863b16adcee93f04cad4d55507d540",
        "f058fa0fafb3a3ed5cb8f1db8ac5a203",
    ]


@pytest.mark.integration
@pytest.mark.slow
def test_the_largest_letter_has_every_member_and_every_work():
    """Of the 2,000 members, the first 40 list works: 100,000 in total in a soak run."""
    works_per_member = 2_500 if SOAK else 5
    pdf_text = strip_whitespace(
        extract_pdf_text(render_specimen_letter(2_000, ("en", "ja"), each=works_per_member), "-raw")
    )
    assert [
        name for name, _, _ in make_specimen_members(2_000) if strip_whitespace(name) not in pdf_text
    ] == []
    assert len(re.findall(r"硝子の港第\d+期", pdf_text)) == 40 * works_per_member
