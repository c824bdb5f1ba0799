"""The certificate of approval names every member, with the digest of each sign-off's evidence."""

import re

import pytest

from portal.core.digest import digest_of
from portal.letters.pdf.certificate import render_certificate_pdf
from portal.letters.record.schema import compute_commitment
from tests.lib.pdf.examples import MEMBERS, make_full_record, make_projection
from tests.lib.pdf.poppler import check_with_qpdf, extract_pdf_pages, extract_pdf_text, strip_whitespace


@pytest.mark.integration
def test_certificate_lists_all_names_digests_and_the_quorum_rule(tmp_path):
    record = make_full_record()
    pdf = render_certificate_pdf(record)
    check_with_qpdf(pdf, tmp_path)
    pdf_text = strip_whitespace(extract_pdf_text(pdf, "-raw"))
    for signatory, (japanese, english, _) in zip(record["signatories"]["named"], MEMBERS, strict=True):
        assert strip_whitespace(japanese) in pdf_text
        assert strip_whitespace(english) in pdf_text
        assert signatory["signoff"] in pdf_text
    for officer in record["countersignatures"]:
        assert officer["digest"] in pdf_text
    assert "SilentPictures,Inc." in pdf_text
    assert compute_commitment(record) in pdf_text
    assert digest_of(record) in pdf_text
    assert '{"share":"2/3"}' in pdf_text
    assert record["revision"]["digest"] in pdf_text


@pytest.mark.integration
def test_certificate_shows_the_channel_of_a_staff_recorded_approval():
    record = make_full_record()
    for signatory, channel in zip(
        record["signatories"]["named"], ("telephone", "paper", "mail", "meeting"), strict=False
    ):
        signatory["recorded"] = channel
    pdf_text = strip_whitespace(extract_pdf_text(render_certificate_pdf(record), "-raw"))
    for expected in ("bytelephone", "onpaper", "bye-mail", "inameeting", "事務局が記録（書面）"):
        assert expected in pdf_text


@pytest.mark.integration
def test_every_certificate_page_is_marked_for_the_associations_files():
    for page in extract_pdf_pages(render_certificate_pdf(make_full_record())):
        assert "For the association’s files / 本会保管用" in page


@pytest.mark.integration
def test_every_page_of_a_rehearsal_certificate_is_stamped():
    assert all(
        "予行 / REHEARSAL" in page
        for page in extract_pdf_pages(render_certificate_pdf(make_full_record(rehearsal=True)))
    )


@pytest.mark.variation
def test_certificate_rendering_is_deterministic():
    assert render_certificate_pdf(make_full_record()) == render_certificate_pdf(make_full_record())


def test_certificate_cannot_be_rendered_from_an_edition():
    with pytest.raises(ValueError, match="full record"):
        render_certificate_pdf(make_projection())


# --- charts ------------------------------------------------------------------------------------------

COUNTED = {
    "opened_at": "2026-11-01T00:00:00Z",
    "deadline": "2026-11-15T08:00:00Z",
    "needed": 8,
    "conditions": [
        {"sentence": {"en": "at least 2/3 of the roll approve", "ja": "名簿の3分の2以上が承認"}, "have": 12, "need": 8, "met": True, "depth": 0},
        {"sentence": {"en": "one publisher approves", "ja": "出版社1社が承認"}, "have": 3, "need": 1, "met": True, "depth": 0},
    ],
    "categories": [
        {"category": "animation", "approved": 9, "other": 0, "unanswered": 1},
        {"category": "publishing", "approved": 3, "other": 2, "unanswered": 0},
    ],
    "approvals": [{"at": f"2026-11-{day + 2:02d}T05:00:00Z", "standing": day + 1} for day in range(12)],
    "works": [{"kind": "tv", "year": 2014, "works": 3}, {"kind": "film", "year": None, "works": 2}],
}  # fmt: skip


def make_record_with_charts(**changes):
    return {**make_full_record(), "counted": {**COUNTED, **changes}}


def extract_alt_texts(pdf):
    """Return the figures' alt text from the structure tree."""
    matches = re.findall(rb"/S/Figure.*?/Alt<FEFF([0-9A-F]+)>", pdf)
    return [bytes.fromhex(encoded.decode()).decode("utf-16-be") for encoded in matches]


@pytest.mark.integration
def test_certificate_charts_show_the_vote_and_have_alt_text(tmp_path):
    pdf = render_certificate_pdf(make_record_with_charts())
    check_with_qpdf(pdf, tmp_path)
    quorum, categories, approvals, works = extract_alt_texts(pdf)
    assert (
        quorum
        == "The conditions of the quorum. at least 2/3 of the roll approve: 12 / 8; one publisher approves: 3 / 1"
    )
    assert "publishing: approved 3, other answer 2, no answer 0" in categories
    assert "2 Nov: 1" in approvals
    assert "13 Nov: 12" in approvals
    assert "deadline / 期限 15 Nov" in approvals
    assert works.endswith("Television / テレビ: 2014 3; Film / 映画: year not known 2")
    pdf_text = strip_whitespace(extract_pdf_text(pdf, "-raw"))
    for text in ("12/8", "animation", "Approved/承認12", "quorum/定足数8", "Television/テレビ3", "2014"):
        assert text in pdf_text
    assert pdf.count(b"/Placement/Block/BBox[") == 4


@pytest.mark.integration
def test_older_certificate_gains_no_note_on_territory_counts():
    record = make_record_with_charts(territories={"works": {}, "worldwide": 3, "members": {}})
    text = strip_whitespace(extract_pdf_text(render_certificate_pdf(record), "-raw"))
    assert "Claimedworldwide:3" in text
    assert "Thesefigurescount" not in text


@pytest.mark.variation
def test_certificate_charts_depend_only_on_the_record():
    assert render_certificate_pdf(make_record_with_charts()) == render_certificate_pdf(
        make_record_with_charts()
    )
    assert render_certificate_pdf(make_record_with_charts()) != render_certificate_pdf(
        make_record_with_charts(needed=9)
    )


def test_certificate_without_a_vote_summary_has_no_charts():
    assert extract_alt_texts(render_certificate_pdf(make_full_record())) == []


@pytest.mark.variation
def test_certificate_omits_charts_that_have_no_data():
    pdf = render_certificate_pdf(make_record_with_charts(approvals=[], works=[]))
    assert len(extract_alt_texts(pdf)) == 2


@pytest.mark.integration
def test_certificate_prints_a_placeholder_for_an_unprintable_category_character():
    rows = [{"category": "出版\U00020000", "approved": 1, "other": 0, "unanswered": 0}]
    pdf = render_certificate_pdf(make_record_with_charts(categories=rows))
    assert "出版?" in strip_whitespace(extract_pdf_text(pdf, "-raw"))
    assert any("出版\U00020000" in text for text in extract_alt_texts(pdf))


@pytest.mark.integration
def test_certificate_paginates_charts_with_many_categories_and_years(tmp_path):
    rows = [{"category": f"category {n}", "approved": n, "other": 1, "unanswered": 0} for n in range(40)]
    works = [{"kind": f"kind {n}", "year": 1900 + n * 9, "works": n + 1} for n in range(16)]
    pdf = render_certificate_pdf(make_record_with_charts(categories=rows, works=works))
    check_with_qpdf(pdf, tmp_path)
    pdf_text = strip_whitespace(extract_pdf_text(pdf, "-raw"))
    assert "category39" in pdf_text
    assert "kind1516" in pdf_text
    assert len(extract_alt_texts(pdf)) == 1 + 3 + 1 + 2
    for page in extract_pdf_pages(pdf):
        assert "For the association’s files" in page


@pytest.mark.integration
@pytest.mark.parametrize(("layout", "expected"), [(6, "29 December 20…"), (7, "29 Dec 2026")])
def test_stage_date_keeps_its_year_from_layout_7(layout, expected):
    stage = {"words": {"en": "Joint letter", "ja": "共同書簡"}, "at": "2026-12-29T05:00:00Z", "here": False}
    record = make_record_with_charts(stages=[stage] * 5) | {"layout": layout}
    assert expected in extract_pdf_text(render_certificate_pdf(record), "-raw")
