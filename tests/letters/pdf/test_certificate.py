"""The certificate of approval names every member, with the digest of each sign-off's evidence."""

import pytest

from portal.letters.pdf.certificate import render_certificate_pdf
from portal.letters.record.schema import compute_commitment
from tests.support.pdf.examples import MEMBERS, make_certificate_record, make_full_record, make_projection
from tests.support.pdf.poppler import check_with_qpdf, extract_pdf_pages, extract_pdf_text, strip_whitespace


@pytest.mark.integration
def test_certificate_lists_all_names_and_hashes_but_no_raw_data(tmp_path):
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
    assert record["schedule"]["digest"] not in pdf_text
    assert "{" not in pdf_text
    assert record["revision"]["digest"] in pdf_text


@pytest.mark.integration
def test_certificate_shows_the_channel_of_a_staff_recorded_approval():
    record = make_full_record()
    for signatory, channel in zip(
        record["signatories"]["named"], ("telephone", "paper", "mail", "meeting"), strict=False
    ):
        signatory["recorded"] = channel
    pdf_text = strip_whitespace(extract_pdf_text(render_certificate_pdf(record), "-raw"))
    for expected in ("bytelephone", "onpaper", "bye-mail", "inameeting"):
        assert expected in pdf_text


@pytest.mark.integration
def test_every_certificate_page_is_marked_for_the_associations_files():
    for page in extract_pdf_pages(render_certificate_pdf(make_full_record())):
        assert "For the association’s files" in page


@pytest.mark.integration
def test_every_page_of_a_rehearsal_certificate_is_stamped():
    assert all(
        "REHEARSAL" in page
        for page in extract_pdf_pages(render_certificate_pdf(make_full_record(rehearsal=True)))
    )


@pytest.mark.variation
def test_certificate_rendering_is_deterministic():
    assert render_certificate_pdf(make_full_record()) == render_certificate_pdf(make_full_record())


def test_certificate_cannot_be_rendered_from_an_edition():
    with pytest.raises(ValueError, match="full record"):
        render_certificate_pdf(make_projection())


def read_certificate(record, language=None):
    return strip_whitespace(extract_pdf_text(render_certificate_pdf(record, language=language), "-raw"))


@pytest.mark.integration
@pytest.mark.parametrize(
    ("languages", "requested", "signed"),
    [
        (["en"], "ja", "Answer:Signed"),
        (["ja"], "en", "回答：署名済み"),
        (["en", "ja"], None, "Answer:Signed"),
        (["en", "ja"], "ja", "回答：署名済み"),
    ],
)
def test_eight_signers_come_first_and_fit_on_three_pages_in_one_language(languages, requested, signed):
    pdf = render_certificate_pdf(make_certificate_record(8, languages), language=requested)
    assert len(extract_pdf_pages(pdf)) <= 3
    text = strip_whitespace(extract_pdf_text(pdf, "-raw"))
    assert text.count(signed) == text.count("架空直子") == 8
    assert signed in strip_whitespace(extract_pdf_pages(pdf)[0])


@pytest.mark.integration
def test_certificate_has_the_count_and_each_closing_and_reopening():
    text = read_certificate(make_certificate_record(2))
    assert "Eligiblemembers:3;Signed:2" in text
    assert "(met;count:2,threshold:2)" in text
    assert "Signingdeadline15November2026,08:00" in text
    assert (text.count("Signingclosed"), text.count("Signingreopened")) == (2, 1)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("language", "times"),
    [
        ("en", ("Answeredat:3November2026,14:00", "Signingdeadline15November2026,17:00")),
        ("ja", ("2026年9月4日07:01", "回答期限2026年11月15日17:00")),
    ],
)
def test_times_are_in_the_associations_zone_which_is_named_once(language, times):
    record = make_certificate_record(2) | {"time_zone": "Asia/Seoul"}
    record["counted"]["answers"]["m0"]["evidence"] = [["回答日時", "2026年9月4日 7:01 JST"]]
    text = read_certificate(record, language)
    assert all(time in text for time in times)
    assert text.count("Asia/Seoul") == 1
    assert not any(zone in text for zone in ("UTC", "JST", "協定世界時"))


@pytest.mark.integration
def test_stored_timeline_ends_a_round_before_the_next_one_opens():
    record = make_certificate_record(2, ["en"])
    record["counted"]["timeline"] = [
        {"words": {"en": words}, "at": "2026-11-02T05:00:00Z"}
        for words in ("Vote 2 opened", "Vote 1 cancelled")
    ]
    text = read_certificate(record)
    assert text.index("Signingcancelled(round1)") < text.index("Sentforsignature(round2)")


@pytest.mark.integration
def test_evidence_that_is_in_one_language_only_is_printed_as_typed():
    record = make_certificate_record(2)
    record["counted"]["answers"]["m0"]["evidence"] += [["理由", "Approved"], ["留保", "出版\U00020000"]]
    record["counted"]["answers"]["m0"]["evidence"] += [["Reason", "Sent 3 Nov 2026, 05:00 UTC"]]
    text = read_certificate(record, "en")
    assert "理由:Approved" in text
    assert "Reason:Sent3Nov2026,05:00UTC" in text
    assert "留保:出版?" in text
