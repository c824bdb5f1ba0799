"""A letter ends with its signatories and one verification line, and names only a confidential edition."""

import io
import re
from dataclasses import replace

import pikepdf
import pytest

from portal.core.digest import digest_bytes
from portal.letters.pdf.certificate import render_certificate_pdf
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.pdf.page_template import FRAME, LayoutContext
from portal.letters.pdf.parts.signatories import layout_signatories
from portal.letters.pdf.parts.verification_line import add_verification_line
from portal.letters.record.editions import editions_differ, project_record
from portal.letters.record.schema import Consent, EditionKind, ExhibitRecord, build_full_record
from portal.lib.pdf.images import describe_image, read_image
from portal.lib.pdf.page_balance import paginate_balanced
from portal.lib.pdf.pagination import DrawingBlock
from tests.letters.list_checks import PUBLISHED_LIST
from tests.letters.specimens import make_specimen_members
from tests.support.letters.finished_pdf import APPROVED, read_pages
from tests.support.letters.form_records import OFFICER, RECORD, make_record
from tests.support.letters.record_examples import CHART, DIGEST, SALT, SIGNATORIES, WORKS, make_letter_content
from tests.support.pdf.examples import make_projection
from tests.support.pdf.poppler import extract_pdf_pages, extract_pdf_text, strip_whitespace

TEXT = "\n\n".join(["Members therefore urge regulators to allow more repair time. " * 10] * 5)
UPLOAD = {"file": digest_bytes(APPROVED), "size": len(APPROVED), "pages": 2}
PUBLIC = [replace(member, consent=Consent.public) for member in SIGNATORIES]
PRIVATE_EXHIBIT = ExhibitRecord(
    title={"en": "A clip"}, captured_at="2026-10-01T03:04:05Z", sha256=DIGEST, addressee_only=True
)


def make_letter(style="names", count=12, language="en", **more):
    """Return a letter of 450 words without annexes. Every other member has a logo."""
    signatories = make_projection(members=make_specimen_members(count))["signatories"]
    for member in signatories["named"]:
        member.update(names={language: member["names"][language]}, language=language)
    for member in signatories["named"][::2]:
        member["logo"] = describe_image(CHART)
    return make_record(
        language,
        TEXT,
        "Dear Minister,",
        "Sincerely,",
        signatories=signatories,
        presentation={"signatories": style},
        schedule=None,
        exhibits=[],
        delivery={},
        countersignatures=[{**OFFICER, "typed": "Aoi Mori"}],
        **more,
    )


def render(record, schedule=b""):
    return render_letter_pdf(record, schedule, [read_image(CHART)], lambda _digest: APPROVED)


def list_added_words(record, pages):
    """Return the printed words, other than numbers, that are not from the text, a name or an address."""
    text = " ".join(" ".join(pages).split()).replace(record["subject"]["en"], "")
    text = text.replace(record["addressee"]["office"]["en"], "").replace("United States of America", "")
    names = [member["names"] for member in record["signatories"]["named"]]
    typed = f"{TEXT} Dear Minister Sincerely {names} {record['association']} {record['addressee']} {OFFICER}"
    known = set(re.findall(r"\w+", typed)) - {"of", "at", "the", "and"}
    return [word for word in text.split() if not word.isdigit() and set(re.findall(r"\w+", word)) - known]


@pytest.mark.integration
@pytest.mark.parametrize("paper", ["a4", "letter"])
@pytest.mark.parametrize("style", ["names", "logos"])
def test_450_words_and_12_signatories_take_two_pages_and_gain_at_most_40_words(style, paper):
    record = make_letter(style, paper=paper)
    pages = extract_pdf_pages(render(record), "-raw")
    assert (len(TEXT.split()), len(pages)) == (450, 2)
    assert pages[1].strip().endswith(f"\nVerify FCA-2026-0001 at {record['verify_url']}")
    assert len(list_added_words(record, pages)) <= 40
    assert len(read_pages(render(record | {"confidential": True}))) == 2


@pytest.mark.integration
@pytest.mark.parametrize("style", ["names", "logos"])
def test_finished_pdf_gains_one_page_with_the_subject_date_and_signatures(style):
    record = make_letter(style, pdf=UPLOAD)
    (page,) = extract_pdf_pages(render(record), "-raw")[2:]
    assert " ".join(list_added_words(record, [page])) == (
        "FCA-2026-0001 Subject: Registered on: November Signatories (12)"
        f" Verify FCA-2026-0001 at {record['verify_url']}"
    )
    assert strip_whitespace(record["subject"]["en"]) in strip_whitespace(page)


@pytest.mark.parametrize(("language", "more"), [("en", {}), ("ja", {"pdf": UPLOAD})])
def test_verification_address_is_a_tagged_link(language, more):
    record = make_letter(count=2, language=language, verify_url="https://fca.example/é/verify/A%2F1", **more)
    with pikepdf.open(io.BytesIO(render(record))) as pdf:
        (link,) = pdf.pages[-1].Annots
        assert link.A.URI == "https://fca.example/%C3%A9/verify/A%2F1"
        assert pikepdf.NumberTree(pdf.Root.StructTreeRoot.ParentTree)[link.StructParent].S == "/Link"


@pytest.mark.parametrize("layout", [9, 10])
def test_link_addresses_and_a_lone_ending_are_not_added_from_layout_10(layout):
    data = render(
        make_record("ja", "[調査](https://ports.example/s)", layout=layout, schedule=None, exhibits=[])
    )
    text = "".join(read_pages(data))
    assert ("ports.example" in text) is ("以上" in text) is (layout == 9)
    assert (text.index(RECORD["association"]["contact"]) < text.index("理事長")) is (layout == 9)
    with pikepdf.open(io.BytesIO(data)) as pdf:
        assert pdf.pages[0].Annots[0].A.URI == "https://ports.example/s"


@pytest.mark.parametrize(
    ("style", "more"),
    [("names", {}), ("logos", {"pdf": UPLOAD}), ("names", {"layout": 13}), ("names", {"layout": 9})],
)
def test_confidential_edition_is_headed_and_marks_only_its_confidential_names(style, more):
    record = make_letter(style, confidential=True, **more)
    record["signatories"]["named"][0]["consent"] = "public"
    text = "".join(read_pages(render(record)))
    is_marked = record["layout"] >= 10
    assert text.count("Confidentialedition") == (1 if "pdf" in more else 2) + is_marked
    assert ("namesmarked*arenotpublic" in text) is (10 <= record["layout"] < 14)
    assert ("*Namedinthisconfidentialeditiononly." in text) is (record["layout"] >= 14)
    assert {
        (member["consent"], strip_whitespace(member["names"]["en"] + "*") in text)
        for member in record["signatories"]["named"]
    } == {("public", False), ("addressee", is_marked)}


@pytest.mark.parametrize(
    ("layout", "recorded", "is_other_person", "signature"),
    [
        (10, False, False, "Ren Ito"),
        (10, True, False, "Approval recorded by staff"),
        (10, False, True, "Electronic corporate approval"),
        (9, False, False, "Signed electronically"),
    ],
)
def test_joint_issuer_has_a_typed_signature_only_if_that_person_signed(
    layout, recorded, is_other_person, signature
):
    record = make_letter(count=1, layout=layout, pdf=UPLOAD)
    signer = {"name": "Ren Ito", "title": {}, "date": "2026-11-19", "is_other_person": is_other_person}
    record["signatories"]["named"][0].update(issuer=True, signer=signer, recorded=recorded)
    assert strip_whitespace(f"{signature} Ren Ito") in read_pages(render(record))[-1]


def test_japanese_text_keeps_its_note_on_the_order():
    record = make_letter(language="ja", pdf=UPLOAD)
    (page,) = read_pages(render(record))[2:]
    assert page.endswith(f"（五十音順）本書（FCA-2026-0001）の真正性の確認：{record['verify_url']}")


def test_draft_has_a_notice_in_place_of_the_line():
    _, last = read_pages(render(make_letter(draft="2026-11-21T00:00:00Z")))
    assert strip_whitespace("Unsealed draft as of 21 November 2026") in last
    assert "Verify" not in last


@pytest.mark.parametrize(("style", "count", "spans"), [("logos", 12, {1}), ("names", 30, {1, 2})])
def test_line_stays_under_the_last_names_and_only_a_long_list_is_split(style, count, spans):
    record = make_letter(style, count)
    for member in record["signatories"]["named"]:
        member["names"]["en"] += " International Holdings"
    letter = LayoutContext(record)
    *blocks, last = add_verification_line(letter, "en", layout_signatories(letter, "en"))
    seen = set()
    for height in range(5, 700, 10):
        pages = paginate_balanced([DrawingBlock(height, lambda *_: None), *blocks, last], FRAME)
        parts = [item for page in pages for item in page if item.block is last]
        seen.add(len(parts))
        names_height = sum(last._measure_block(parts[-1].start)[parts[-1].start :])
        assert 0 < names_height < parts[-1].top - FRAME.bottom - last.line.leading
    assert seen == spans


@pytest.mark.integration
def test_line_is_drawn_below_a_list_that_spans_pages():
    page = extract_pdf_pages(render(make_letter(count=100, pdf=UPLOAD)), "-layout")[-1]
    assert "(continued)" in page
    assert page.strip().splitlines()[-1].split()[:2] == ["Verify", "FCA-2026-0001"]


@pytest.mark.integration
def test_name_without_a_logo_fills_the_place_of_the_logo():
    boxes = extract_pdf_text(render(make_letter("logos", 2)), "-bbox")
    tops = {name: float(y) for y, name in re.findall(r'yMin="(\S+)"[^>]*>(Aoba|Ishikari)<', boxes)}
    assert tops["Ishikari"] < tops["Aoba"] - 10


@pytest.mark.variation
@pytest.mark.parametrize(
    ("officers", "count"),
    [([OFFICER], 1), ([{**OFFICER, "signature": describe_image(CHART)}], 2), ([OFFICER] * 5, 9)],
    ids=["typed", "handwritten", "more than the head names"],
)
def test_japanese_letter_repeats_its_officers_only_if_that_adds_something(officers, count):
    record = make_letter(language="ja") | {"countersignatures": officers}
    assert "".join(read_pages(render(record))).count("理事長") == count


@pytest.mark.variation
@pytest.mark.parametrize(
    ("members", "works", "exhibits", "differ"),
    [
        (PUBLIC, WORKS[:1], (), False),
        ([PUBLIC[0], SIGNATORIES[2]], (), (), False),
        (SIGNATORIES, (), (), True),
        (PUBLIC, WORKS, (), True),
        (PUBLIC, (), (PRIVATE_EXHIBIT,), True),
    ],
    ids=["same", "unnamed in both", "name", "work", "exhibit"],
)
def test_only_a_recipient_edition_that_differs_is_marked(members, works, exhibits, differ):
    content = make_letter_content(len(members), exhibits=exhibits, options={"published_list": PUBLISHED_LIST})
    full = build_full_record(content, members, works, salt=SALT)
    recipient, public = (project_record(full, EditionKind[name], works) for name in ("addressee", "public"))
    assert editions_differ(full, works) is differ
    assert "confidential" not in public[0]
    assert "confidential" not in project_record(full | {"layout": 8}, EditionKind.addressee, works)[0]
    pages, public_pages = read_pages(render(*recipient)), read_pages(render(*public))
    assert {"Confidentialedition" in page or "非公開版" in page for page in pages} == {differ}
    assert (pages != public_pages) is differ
    assert not re.findall(
        r"edition|confidential|非公表|addressee|\.public|この版|公開版|宛先", "".join(public_pages)
    )


@pytest.mark.variation
def test_certificate_has_the_evidence_that_the_letter_does_not_print():
    full = build_full_record(make_letter_content(4, pdf=UPLOAD), SIGNATORIES, (), salt=SALT)
    certificate = "".join(read_pages(render_certificate_pdf(full)))
    letter = "".join(read_pages(render(*project_record(full, EditionKind.public, ()))))
    for text in ("To send this letter.", UPLOAD["file"], full["log"]["vkey"], "CN=Seal", "integrity only"):
        assert strip_whitespace(text) in certificate
        assert strip_whitespace(text) not in letter
