"""What layout 6 adds: the header, images, what follows the signature, statements and joint issuers."""

import io
import re

import pytest
from pyhanko.pdf_utils.reader import PdfFileReader

from portal.letters.pdf.letter import render_letter_pdf, render_text_pdf
from portal.letters.pdf.page_template import WIDTH, LayoutContext
from portal.letters.pdf.parts.conventions import format_person_name
from portal.letters.pdf.parts.letter_text import LetterText
from portal.letters.record.images import iter_image_refs
from portal.lib.pdf.images import describe_image, read_image
from tests.letters.specimens import make_specimen_members
from tests.support.images import make_png
from tests.support.letters.form_records import (
    OFFICER,
    RECORD,
    SCHEDULE,
    assert_in_order,
    make_record,
    read_pages,
)
from tests.support.pdf.examples import make_projection
from tests.support.pdf.poppler import extract_pdf_text

SIGNER = {
    "name": "川原 翔太",
    "latin_name": "Shota Kawahara",
    "title": {"en": "Counsel", "ja": "法務部長"},
    "date": "2026-11-18",
}
PARTS = """Legend {.legend}

Ref 7 {.reference}

## Facts

Body.^[First note.]

Closing {.closing}

Enclosed {.enclosure}

## Appendix {.appendix}

Appended.^[Second note.]"""
PNG = make_png("navy")


def make_signatories(*details):
    """Return the record's ``signatories``: one for each mapping of details, and one that is not named."""
    named = [member | extra for member, extra in zip(RECORD["signatories"]["named"], details, strict=False)]
    return {"total": len(named) + 1, "named": named}


def make_image_record(**size):
    record = make_record()
    image = describe_image(PNG) | size
    record["sections"]["en"][0]["blocks"] = [
        {"id": "p1", "kind": "image", "text": "A *blue* bar", "image": image}
    ]
    return record


def list_figures(record):
    """Return the alternative text of each tagged figure."""
    reader = PdfFileReader(io.BytesIO(render_text_pdf(record, [read_image(PNG)])))
    objects = map(reader.get_object, reader.xrefs.explicit_refs_in_revision(0))
    return [node["/Alt"] for node in objects if isinstance(node, dict) and node.get("/S") == "/Figure"]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("language", "after_signature"),
    [
        ("en", ("Chair", "Signatories", "Contact for replies", "Enclosed", "cc: Copied")),
        ("ja", ("賛同会員", "Enclosed", "写し送付先： Copied", "本件に関する連絡先")),
    ],
)
def test_parts_are_printed_in_the_conventional_order(language, after_signature):
    record = make_record(
        language,
        PARTS,
        addressee={"names": {"en": "Recipient Ltd"}, "cc": ["Copied"]},
        contact={"name": "Ren Ito"},
        presentation={"numbered": True},
        signatories=make_signatories({}),
    )
    text = "".join(read_pages(record))
    header = ("Ref 7", "Legend", "Recipient Ltd", RECORD["subject"][language])
    assert_in_order(
        text,
        *header,
        "Body.¹",
        "Closing",
        *after_signature,
        "Appendix Appended.²",
    )
    assert [text.count(part) for part in ("Legend", "Enclosed", "Appended")] == [1, 1, 1]


@pytest.mark.integration
def test_annexed_translation_keeps_its_header_enclosures_and_appendix():
    sections = {**RECORD["sections"], "ja": make_record("ja", PARTS)["sections"]["ja"]}
    text = extract_pdf_text(
        render_letter_pdf({**RECORD, "sections": sections, "annexed": True}, SCHEDULE), "-raw"
    )
    assert_in_order("".join(text.split()), "参考訳です", "Ref 7", "Legend", "Closing", "Enclosed", "Appended")


def test_body_image_is_listed_and_tagged_with_its_description():
    record = make_image_record()
    assert list(iter_image_refs(record)) == [describe_image(PNG)]
    assert list_figures(record) == ["A blue bar"]


@pytest.mark.parametrize(
    ("width", "height", "points"), [(110, 55, 36), (1600, 800, WIDTH / 2), (800, 1600, 340)]
)
def test_body_image_has_a_caption_is_not_enlarged_and_fits_half_a_page(width, height, points):
    text = LetterText(LayoutContext(make_image_record(width=width, height=height)), "en")
    image, caption = text.layout_sections(text.body)
    assert (image.measure(WIDTH), caption.text) == ([pytest.approx(points)], "A blue bar")


@pytest.mark.integration
@pytest.mark.parametrize("language", ["en", "ja"])
def test_statement_has_a_title_but_no_address_block_or_edition_name(language):
    record = make_record(language, addressee={"names": {}}, edition="public", schedule=None, exhibits=[])
    text = extract_pdf_text(render_letter_pdf(record | {"mandate": {}}, b""))
    assert RECORD["subject"][language][:8] in text
    assert re.findall("Re:|御中|courier|宅配便|Public edition|公開版|this letter", text) == []


@pytest.mark.integration
@pytest.mark.parametrize(
    ("language", "heading", "signature", "others"),
    [
        (
            "en",
            "Fictional Content Alliance Aoba Animation Co., Ltd. c/o",
            "Aoba Animation Co., Ltd. Shota Kawahara Shota Kawahara Counsel",
            "Other signatories (2, including 1 not named here) 1 Ishikari Games, Inc.",
        ),
        (
            "ja",
            "架空コンテンツ連合会 理事長 森 葵 株式会社あおば動画 法務部長 川原 翔太 事務局",
            "株式会社あおば動画 川原 翔太 法務部長 川原 翔太",
            "その他の賛同会員（2者、うち1者は名称非掲載） 1 石狩ゲームス株式会社",
        ),
    ],
)
def test_joint_issuer_is_in_the_heading_and_signature_block_but_not_the_list(
    language, heading, signature, others
):
    record = make_record(language, signatories=make_signatories({"issuer": True, "signer": SIGNER}, {}))
    assert_in_order("".join(read_pages(record)), heading, "Text.", signature, others)


def test_logo_of_a_joint_issuer_is_printed_in_the_letterhead():
    record = make_record(signatories=make_signatories({"issuer": True, "logo": describe_image(PNG)}))
    assert list_figures(record) == ["Logo of Aoba Animation Co., Ltd."]


@pytest.mark.integration
def test_staff_recorded_approval_of_a_joint_issuer_is_not_printed_as_a_signature():
    signatories = make_signatories({"issuer": True, "signer": SIGNER, "recorded": True}) | {"total": 1}
    text = "".join(read_pages(make_record(signatories=signatories)))
    assert text.endswith("ApprovalrecordedbystaffShotaKawaharaCounsel")


@pytest.mark.integration
@pytest.mark.parametrize("language", ["en", "ja"])
def test_draft_with_many_joint_issuers_that_have_not_signed_names_them_all(language):
    signatories = make_projection(members=make_specimen_members(60))["signatories"]
    signatories["named"] = [member | {"issuer": True} for member in signatories["named"]]
    text = "".join(read_pages(make_record(language, signatories=signatories, draft="2026-11-20T00:00:00Z")))
    assert text.count({"en": "YamazakiBunko", "ja": "山﨑文庫"}[language]) == 2 * 5


@pytest.mark.integration
@pytest.mark.parametrize(
    ("language", "name", "signer"),
    [
        ("en", "Aoba Animation Co., Ltd. (Japan)", "Shota Kawahara, Counsel"),
        ("ja", "株式会社あおば動画（日本）", "法務部長 川原 翔太"),
    ],
)
def test_signatory_location_and_signer_name_are_printed_in_the_letters_language(language, name, signer):
    signatories = make_signatories({"signer": SIGNER, "location": {"en": "Japan", "ja": "日本"}})
    record = make_record(language, signatories=signatories, presentation={"signatories": "signers"})
    assert_in_order("".join(read_pages(record)), name, signer)


@pytest.mark.integration
def test_long_list_of_signatories_repeats_its_heading():
    first, second = read_pages(
        make_record(signatories=make_projection(members=make_specimen_members(40))["signatories"])
    )
    assert "Signatories(40)" in first
    assert "Signatories(continued)" in second


@pytest.mark.parametrize(
    ("name", "english", "japanese"),
    [
        ("星川 誠 (Makoto Hoshikawa)", "Makoto Hoshikawa (星川 誠)", "星川 誠"),
        ("佐藤 涼（Ryō Satō）", "Ryō Satō (佐藤 涼)", "佐藤 涼"),
        ("星川 誠 (CEO)",) * 3,
        ("Iris Lindqvist (Vice Chair)",) * 3,
    ],
)
def test_name_in_two_scripts_leads_with_the_script_of_the_text(name, english, japanese):
    letter = LayoutContext(RECORD)
    assert [format_person_name(letter, name, language) for language in ("en", "ja")] == [english, japanese]


@pytest.mark.parametrize("citation", ["17 U.S.C. § 106", "598 U.S. 508", "804 F.3d 202"])
def test_line_does_not_break_inside_a_citation(citation):
    block = LetterText(LayoutContext(RECORD), "en").build_plain_paragraph(f"As stated under {citation}")
    block.measure(WIDTH)
    assert block._fill_lines(block.style.width(block.text) - 1) == ["As stated under ", citation]


@pytest.mark.parametrize("language", ["en", "ja"])
def test_banner_replaces_the_logo(language):
    images = {"banner": describe_image(PNG), "logo": describe_image(make_png("red"))}
    record = make_record(language, association=RECORD["association"] | images)
    assert list_figures(record) == [RECORD["association"]["names"][language]]


@pytest.mark.integration
@pytest.mark.parametrize("logo", [describe_image(PNG), None])
def test_logo_only_omits_the_name_if_there_is_a_logo(logo):
    record = make_record(association=RECORD["association"] | {"logo": logo, "logo_only": True})
    heading = read_pages(record, [read_image(PNG)])[0].partition("Ourreference")[0]
    assert ("FictionalContentAlliance" in heading) == (logo is None)


@pytest.mark.integration
def test_person_who_did_not_act_is_not_said_to_have_signed():
    signatories = make_signatories({"issuer": True, "signer": SIGNER | {"is_other_person": True}})
    text = "".join(read_pages(make_record(signatories=signatories)))
    assert "ElectroniccorporateapprovalShotaKawahara" in text


@pytest.mark.integration
def test_japanese_name_in_the_signature_block_breaks_between_words():
    issuer = {"issuer": True, "signer": SIGNER, "names": {"ja": "一般社団法人架空アニメーション制作者連盟"}}
    pdf = render_text_pdf(make_record("ja", signatories=make_signatories(issuer)), ())
    assert "架空アニメーション制作者連盟" in extract_pdf_text(pdf).split()


@pytest.mark.integration
def test_typed_name_is_signed_in_the_script_of_the_text():
    record = make_record(countersignatures=[OFFICER | {"typed": "森 葵"}])
    assert "AoiMoriAoiMoriChair" in "".join(read_pages(record))


@pytest.mark.integration
@pytest.mark.parametrize(
    ("layout", "text", "is_printed"),
    [(7, "Image 1", True), (8, "Image 1", False), (8, "画像2", False), (8, "Image 1: sales", True)],
)
def test_placeholder_description_is_not_a_caption(layout, text, is_printed):
    record = make_image_record() | {"layout": layout}
    record["sections"]["en"][0]["blocks"][0]["text"] = text
    assert (text.replace(" ", "") in "".join(read_pages(record, [read_image(PNG)]))) == is_printed
