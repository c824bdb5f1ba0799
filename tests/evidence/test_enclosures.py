"""A PDF that staff enclose is cleaned before it is hashed, and its text is searched."""

import io

import lxml.html
import pikepdf
import pytest

from portal import db
from portal.campaigns.sharing import SharedFile
from portal.core.digest import digest_bytes
from portal.core.errors import ValidationError
from portal.correspondence import text_review
from portal.evidence import service as evidence
from portal.evidence.enclosures import EnclosedPdf, UnchosenVersionError, prepare_enclosure
from portal.letters.preflight.service import check_draft
from tests.support.app import client_of
from tests.support.client import read_form, submit
from tests.support.disclosure import HIDDEN, Campaign
from tests.support.evidence import add
from tests.support.pdf_files import build_pdf, make_covered_pdf, make_pdf, save_pdf

PASSAGE = "Company 1, Inc. would cut back."


def make_survey():
    pdf = build_pdf("Nine in ten would cut back.")
    pdf.docinfo["/Author"] = "Birch Studio"
    return save_pdf(pdf)


def make_signed_pdf():
    pdf = build_pdf("Signed minutes.")
    value = pikepdf.Dictionary(Type=pikepdf.Name.Sig, ByteRange=[0, 1, 2, 3], Contents=b"0")
    field = pdf.make_indirect(pikepdf.Dictionary(FT=pikepdf.Name.Sig, T="Chair", V=value))
    pdf.Root.AcroForm = pikepdf.Dictionary(Fields=[field], SigFlags=3)
    return save_pdf(pdf)


@pytest.mark.both_databases
def test_enclosure_is_cleaned_before_it_is_hashed(works_scenario, files):
    exhibit = add(works_scenario, files, data=make_survey(), file_name="Survey.PDF", captured_at=None)
    stored = files.get(exhibit.sha256)
    assert b"Birch" in make_survey()
    assert b"Birch" not in stored
    assert (exhibit.is_enclosure, exhibit.size) == (True, len(stored))
    assert exhibit.file_text == "Nine in ten would cut back."


@pytest.mark.parametrize(
    "details",
    [
        {},
        {"captured_at": None, "url": "https://video.example/1"},
        {"captured_at": None, "sha256": digest_bytes(b"%PDF evidence")},
        {"captured_at": None, "file_name": "page.html"},
    ],
)
def test_evidence_is_stored_unchanged(works_scenario, files, details):
    exhibit = add(works_scenario, files, **{"data": b"%PDF evidence", "file_name": "page.pdf", **details})
    assert (files.get(exhibit.sha256), exhibit.is_enclosure) == (b"%PDF evidence", False)


@pytest.mark.parametrize(
    ("build", "reason"),
    [
        (make_covered_pdf, "Cleaning changes these pages: 1."),
        pytest.param(make_signed_pdf, "digital signature", marks=pytest.mark.variation),
        pytest.param(lambda: make_pdf("Text", ""), "which may be scans: 2.", marks=pytest.mark.variation),
        pytest.param(lambda: b"%PDF-1.7", "could not be cleaned", marks=pytest.mark.variation),
    ],
)
def test_staff_must_choose_if_cleaning_could_do_harm(works_scenario, files, build, reason):
    with pytest.raises(ValidationError) as error:
        add(works_scenario, files, data=build(), file_name="a.pdf", captured_at=None)
    assert reason in error.value.problems[0].message.render("en")
    assert error.value.problems[0].where == "pdf_version"
    assert prepare_enclosure(build(), "a.pdf", version="original").data == build()


@pytest.mark.variation
def test_file_that_cannot_be_cleaned_has_no_cleaned_version():
    with pytest.raises(UnchosenVersionError) as error:
        prepare_enclosure(b"%PDF-1.7", "a.pdf", version="cleaned")
    assert not error.value.can_clean


@pytest.fixture
def case(app):
    return Campaign(app)


def find_enclosures(case):
    return [one for one in db.fetch(evidence.load_exhibits, case.scenario.campaign_id) if one.is_enclosure]


def upload(case, page, prefix, data):
    """Upload a file, and return a function that answers the question, with the choices by version."""
    client, path = client_of(case.app, case.staff), f"/campaigns/{case.scenario.campaign_id}/exhibits/{page}"
    fields = {f"{prefix}title_en": "Survey", f"{prefix}file": (io.BytesIO(data), "survey.pdf")}
    response = submit(client, path, **fields)
    (form,) = lxml.html.fromstring(response.text).xpath("//main//form")
    assert (response.status_code, find_enclosures(case)) == (422, [])
    assert f"{prefix}pdf_version" not in read_form(form)

    def answer(**changes):
        values = {name: value.strip() for name, value in form.form_values()}
        return client.post(path, data=values | changes)

    return answer, {value.split()[0]: value for value in form.xpath(".//input[@type='radio']/@value")}


@pytest.mark.variation
@pytest.mark.parametrize("version", ["cleaned", "original", "neither"])
def test_page_keeps_the_file_until_staff_choose(case, version):
    answer, choices = upload(case, "new", "", original := make_covered_pdf())
    preview = answer(preview="file").data
    assert preview.startswith(b"%PDF")
    assert preview != original
    assert answer(pdf_version=choices[version]).status_code == 303
    stored = [case.installation.files.get(one.sha256) for one in find_enclosures(case)]
    assert stored == {"cleaned": [preview], "original": [original], "neither": []}[version]


@pytest.mark.variation
@pytest.mark.parametrize(("version", "count"), [("original", 1), ("neither", 0)])
def test_bulk_page_asks_too(case, version, count):
    answer, choices = upload(case, "several", "more1-", b"%PDF-1.7")
    assert list(choices) == ["original", "neither"]
    assert answer(**{"more1-pdf_version": choices[version]}).status_code == 303
    assert len(find_enclosures(case)) == count


def test_answer_survives_an_error_but_does_not_apply_to_another_file(case):
    answer, choices = upload(case, "new", "", b"%PDF-1.7")
    untitled = lxml.html.fromstring(answer(pdf_version=choices["original"], title_en="").text)
    assert untitled.xpath("//input[@type='radio'][@checked]/@value") == [choices["original"]]
    other = answer(pdf_version=choices["original"], file=(io.BytesIO(b"%PDF-1.6"), "other.pdf"))
    assert (other.status_code, find_enclosures(case)) == (422, [])


def enclose(case, **options):
    details = {"title": {"en": "Survey"}, "captured_at": None, "data": b"%PDF", "file_name": "survey.pdf"}
    return db.run(
        evidence.add_exhibit,
        case.staff,
        campaign_id=case.scenario.campaign_id,
        files=case.installation.files,
        enclosure=EnclosedPdf(b"%PDF", PASSAGE),
        **details | options,
    )


def test_signer_and_officer_see_a_withheld_name_in_an_enclosure(case):
    enclose(case)
    case.vote()
    assert PASSAGE in case.read_as(1)
    assert "would cut back" not in case.read_as(2)
    (question,) = case.list_questions()
    assert PASSAGE in question.message.render("en")
    assert db.read(text_review.list_texts_to_check, case.staff, campaign_id=case.scenario.campaign_id) == []


@pytest.mark.variation
def test_enclosure_for_the_recipient_is_not_searched_for_the_public_edition(case):
    enclose(case, addressee_only=True)
    case.open()
    case.scenario.sign(0)
    case.scenario.sign(1, consents={**HIDDEN, "naming": "addressee"})
    assert case.list_questions() == []


@pytest.mark.variation
def test_review_shows_a_known_secret_in_an_enclosure(case):
    enclose(case)
    case.vote("3")
    findings = db.read(
        check_draft, case.staff, letter_id=case.scenario.letter_id, installation=case.installation
    )
    assert any("The exhibits (5) may mention" in one.message.render("en") for one in findings)


@pytest.mark.integration
def test_enclosure_with_a_secret_is_hidden_once_a_letter_is_issued(case):
    case.vote()
    case.issue()
    exhibit = enclose(case)
    shared = db.read(evidence.list_exhibits, case.manager(0), campaign_id=case.scenario.campaign_id)
    assert exhibit.number not in [one.number for one in shared]


@pytest.mark.variation
def test_enclosure_with_a_page_without_text_is_not_searchable():
    enclosure = prepare_enclosure(make_pdf("Our survey", ""), "a.pdf", version="cleaned")
    assert "Our survey" in enclosure.text
    assert not SharedFile("exhibits", "a.pdf", enclosure.text).is_searchable
