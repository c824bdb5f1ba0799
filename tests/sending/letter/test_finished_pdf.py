"""A letter that is a finished PDF: its upload, its replacement and what it refuses."""

import html
import io
import re
from dataclasses import replace

import pytest
from flask import get_template_attribute

from portal import db
from portal.core.errors import Conflict, NotFound, ValidationError
from portal.document.edits import make_rewording
from portal.document.redline import compare_documents
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.drafting.discussion import comments, proposals
from portal.drafting.finished_pdf import build_pdf_document, list_pdf_notices
from portal.drafting.forms.letters import NewLetterForm
from portal.drafting.imports import reader
from portal.drafting.models import RevisionKind
from portal.drafting.readiness.service import check_working_copy
from portal.drafting.readiness.signatory_checks import check_typed_signatories
from portal.drafting.visibility import Audience
from portal.lib.pdf.uploads.service import CleanedPdf
from portal.ops.backup.file_refs import list_required_digests
from portal.sending.drafts import copy_letter
from portal.signoffs.corrections import edits
from portal.web.installation import current_files
from tests.support.campaigns import change_recipient
from tests.support.drafting.working_copy import publish_pdf, upload_pdf
from tests.support.pdf_files import make_covered_pdf, make_pdf
from tests.support.scenarios.office import LETTER


@pytest.fixture
def files(app):
    with app.app_context():
        return current_files()


@pytest.fixture
def same_text(monkeypatch):
    """Skip the sandbox: every file was signed, and has the same text and a scanned second page."""
    texts = (("Please keep the fees as they are.",), ())
    monkeypatch.setattr(reader, "clean_pdf", lambda data: CleanedPdf(data, texts=texts, had_signature=True))


def as_upload(data, name="letter.pdf"):
    return io.BytesIO(data), name


def load_draft(office, letter_id=None):
    return db.read(working_copy.parse_working_copy, office.staff, letter_id=letter_id or office.letter.id)


def list_pictures(page):
    return [html.unescape(url) for url in re.findall(r'src="(/editor/upload.*?)"', page)]


@pytest.mark.variation
def test_pdf_replaces_all_languages_and_is_required_in_backups(office, files):
    office.add_translation("ja")
    document = publish_pdf(office.staff, office.letter.id, make_pdf("Keep the *fees*.", ""), files).document
    assert (document.subject, document.pdf.pages, document.pdf.paper) == ({"en": "Harbour fees"}, 2, "a4")
    assert [block.text for block in document.iter_blocks("en")] == [r"Keep the \*fees\*."]
    assert len(files.get(document.pdf.file)) == document.pdf.size
    assert document.pdf.file in db.fetch(list_required_digests)


@pytest.mark.variation
def test_changed_pages_need_confirmation_and_original_is_then_deleted(author, office):
    author.start(start="upload", file=as_upload(make_covered_pdf()), addressee="Ministry")
    original, cleaned, _page = list_pictures(author.page)
    pictures = [author.client.get(url) for url in (original, cleaned)]
    assert {picture.mimetype for picture in pictures} == {"image/webp"}
    assert pictures[0].data != pictures[1].data
    assert "To keep something" in author.page
    assert author.fields["pdf_language"] == "fr"
    assert "confirm the changes" in author.submit(422, subject="Fees", pdf_language="en").page
    assert office.column("SELECT file FROM uploaded_pdf") == []
    addressee, text = author.submit(confirm_changes="y").read_letter()
    assert (addressee["names"], text.strip()) == ({"en": "Ministry"}, "# Fees")
    assert author.client.get(original).status_code == 404


@pytest.mark.parametrize(
    ("size", "text", "expected"),
    [(6_900_000, "Dear Sir", "too large to email"), (1, "ⓘ Logo", "may be scans")],
)
def test_large_file_and_described_scan_each_get_one_notice(size, text, expected):
    [notice] = list_pdf_notices(CleanedPdf(bytes(size), texts=((text,),)))
    assert expected in notice.render("en")


def test_size_notice_uses_the_limit_of_the_transport():
    cleaned = CleanedPdf(bytes(2_600_000), texts=(("Dear Sir",),))
    assert list_pdf_notices(cleaned) == []
    assert "2.8 MB" in list_pdf_notices(cleaned, uses_graph=True)[0].render("en")


@pytest.mark.variation
def test_recipient_is_suggested_from_the_address_block(author):
    pdf = make_pdf(
        "4 May 2026\n\nMs Una Pike\nDirector\nHarbour Authority\n1 Quay Street\n\n"
        "Re: Fees\n\nDear Ms Pike,\n\nPlease keep the fees as they are."
    )
    author.start(start="upload", file=as_upload(pdf))
    assert author.fields["addressee"] == "Ms Una Pike\nDirector\nHarbour Authority\n1 Quay Street"
    assert 'id="subject-hint">Read from your PDF' in author.page
    assert 'id="addressee-hint">Read from your PDF' in author.page
    assert "issued as a statement" not in author.page
    addressee, _text = author.submit().read_letter()
    assert (addressee["names"], addressee["person"]) == ({"en": "Harbour Authority"}, {"en": "Ms Una Pike"})


@pytest.mark.usefixtures("same_text")
def test_pdf_without_a_recipient_is_announced_as_a_statement(author):
    author.start(start="upload", file=as_upload(b"%PDF"))
    assert "issued as a statement" in author.page
    assert "Read from your PDF" not in author.page
    assert author.submit(subject="Fees").read_letter()[0]["names"] == {}


@pytest.mark.variation
def test_hidden_text_is_quoted_and_needs_confirmation(author, monkeypatch):
    cleaned = CleanedPdf(b"%PDF", texts=(("Re: Fees", "We pay $412."),), hidden_text=((1, "412"), (1, "")))
    monkeypatch.setattr(reader, "clean_pdf", lambda _data: cleaned)
    author.start(start="upload", file=as_upload(cleaned.data), addressee="Ministry")
    assert "Hidden text on page 1: “412”" in author.page
    assert "Hidden text on page 1: a mark covers part of a scan" in author.page
    assert "Readers may see the hidden text" in author.page
    assert author.fields["subject"] == "Fees"
    assert "contains hidden text" in author.submit(422).page
    assert author.submit(confirm_changes="y").read_letter()[1].strip() == "# Fees"


@pytest.mark.parametrize(
    ("paragraph", "subject"),
    [
        ("Re: Fees, Docket 12 Dear Administrator Lee:", "Fees, Docket 12"),
        ("Re: Fees To Whom It May Concern: " + "We object. " * 50, "Fees"),
        ("Re: Fees are too dear in Dearborn", "Fees are too dear in Dearborn"),
        ("1 Quay Street Re: In Re: Fees", "In Re: Fees"),
        ("件名：料金について拝啓時下ますます", "料金について"),
    ],
    ids=["dear", "with the body", "no salutation", "after the address", "japanese"],
)
def test_suggested_subject_ends_before_the_salutation(monkeypatch, paragraph, subject):
    monkeypatch.setattr(reader, "clean_pdf", lambda data: CleanedPdf(data, texts=((paragraph,),)))
    imported = reader.import_file(b"%PDF", "letter.pdf")
    assert NewLetterForm.detect_values(None, imported) == {"subject": subject}


def test_only_staff_are_shown_unprinted_text(app):
    cleaned = CleanedPdf(b"", texts=(("ⓘ Printed note", "Keep the fees.", "ⓘ logo.jpg"),))
    document = build_pdf_document(cleaned, "Fees", "en")
    with app.test_request_context():
        render = get_template_attribute("drafting/pdf_pages.html", "extracted_text")
        assert "logo.jpg" in render(document, to_check=True)
        for page in (render(document), render(document.as_json())):
            assert "Printed note" in page
            assert "logo.jpg" not in page


def test_comparison_ignores_page_breaks_and_unprinted_text():
    old = (("Wait 30 days.", "Keep the fees. They are"), ("fair.", "料金の維持を求めます。", "ⓘ Logo"))
    new = (("Wait 60 days.",), ("Keep the fees.", "They are fair.", "料金の維"), ("持を求めます。",))
    rows = compare_documents(
        *(build_pdf_document(CleanedPdf(b"", texts=t), "Fees", "en") for t in (old, new)), "en"
    )
    assert [piece.text for row in rows for piece in row.pieces if piece.change != "same"] == ["30", "60"]


@pytest.mark.variation
def test_oversized_pdf_is_rejected_and_form_is_kept(author):
    author.start(422, start="upload", file=as_upload(bytes((20 << 20) + 1)), addressee="Ministry")
    assert "larger than 20 MB" in author.page
    assert author.fields["addressee"] == "Ministry"


@pytest.mark.usefixtures("same_text")
def test_upload_shows_notices_and_going_back_deletes_it(author):
    page = author.start(start="upload", file=as_upload(b"one")).page
    assert "digital signature was removed" in page
    assert "may be scans: 2." in page
    assert "Enter a subject." in author.submit(422).page
    author.submit(200, back="1")
    assert author.client.get(list_pictures(page)[0]).status_code == 404


@pytest.mark.usefixtures("same_text")
def test_edit_page_replaces_text_with_pdf_and_back(author, office):
    path, button = f"/drafts/{office.letter.id}/edit", {"import": "review"}
    author.start(path=path, file=as_upload(b"one"), **button).submit()
    assert (load_draft(office).pdf.size, load_draft(office).subject) == (3, {"en": "Harbour fees"})
    author.start(303, path, subject="Frais", pdf_language="fr")
    author.start(path=path, file=as_upload(b"other")).submit(subject="Tarifs")
    assert (load_draft(office).pdf.size, load_draft(office).subject) == (5, {"fr": "Tarifs"})
    author.start(303, path, file=as_upload(LETTER.encode(), "letter.md"), **button)
    assert load_draft(office).pdf is None


@pytest.mark.parametrize(
    ("subject", "expected"), [("Docket 41", "Docket 47"), ("Our comments", "Our comments")]
)
def test_new_file_replaces_only_details_that_came_from_the_old_one(
    author, office, monkeypatch, subject, expected
):
    monkeypatch.setattr(
        reader, "clean_pdf", lambda data: CleanedPdf(data, texts=(tuple(data.decode().split("|")),))
    )
    path, button = f"/drafts/{office.letter.id}/edit", {"import": "review"}
    change_recipient(office.staff, office.letter.campaign_id, names={"en": "Port Office"})
    author.start(path=path, file=as_upload(b"Port Office|Re: Docket 41|Please wait."), **button).submit()
    author.start(303, path, subject=subject)
    author.start(path=path, file=as_upload(b"Port Office|Re: Docket 47|Please wait."), **button)
    assert ("Read from your PDF" in author.page) is (subject != expected)
    assert "/campaigns/" not in author.submit().response.location
    assert load_draft(office).subject == {"en": expected}
    author.start(path=path, file=as_upload(b"Tax Office|Re: Docket 47|Please wait."), **button).submit()
    assert author.response.location == f"/campaigns/{office.letter.campaign_id}/edit"
    assert "no longer has “Port Office”" in author.client.get(author.response.location).text


@pytest.mark.variation
@pytest.mark.usefixtures("same_text")
def test_upload_does_not_overwrite_a_colleagues_change(author, office):
    author.start(path=f"/drafts/{office.letter.id}/edit", file=as_upload(b"one"), **{"import": "review"})
    office.edit("keep", "lower")
    assert "Another user has changed" in author.client.get(author.submit().response.location).text
    assert load_draft(office).pdf is None


@pytest.mark.usefixtures("same_text")
def test_new_file_with_same_text_is_material_and_can_be_discarded(office, files, author):
    staff, letter_id = office.staff, office.letter.id
    sent = upload_pdf(staff, letter_id, make_pdf("One", ""), files)
    office.send()
    upload_pdf(staff, letter_id, make_pdf("Two", ""), files)
    edit = db.read(edits.find_edit, staff, letter_id=letter_id)
    assert edit.is_material
    assert "The file was replaced." in author.client.get(f"/drafts/{letter_id}/edited?as=correction").text
    letter = db.read(drafting.get_letter, staff, letter_id=letter_id)
    with pytest.raises(Conflict, match="finished PDF"):
        db.run(
            drafting.add_revision,
            staff,
            letter,
            load_draft(office),
            note="Typo.",
            kind=RevisionKind.editorial,
        )
    shown = db.read(edits.get_unapplied_changes, staff, view=edit.round).edit_digest
    db.run(edits.discard_edit, staff, letter_id=letter_id, expected_digest=shown)
    assert load_draft(office) == sent


@pytest.mark.usefixtures("same_text")
def test_pdf_takes_only_comments_on_the_whole_letter(office, files, author):
    revision = publish_pdf(office.staff, office.letter.id, b"one", files)
    target = {"revision_id": revision.id, "language": "en", "audience": Audience.staff}
    db.run(comments.add_comment, office.staff, location=("", ""), quote="", text="Agreed.", **target)
    assert "Agreed." in author.client.get(f"/drafts/{office.letter.id}/comments").text
    with pytest.raises(NotFound):
        db.run(comments.add_comment, office.staff, location=("page-1", "p1"), quote="", text="No.", **target)
    change = make_rewording(("", ""), "Harbour fees", "Fees")
    with pytest.raises(Conflict, match="finished PDF"):
        db.run(proposals.create_proposals, office.staff, changes=[change], reason="", **target)
    with pytest.raises(ValidationError, match="finished PDF"):
        office.edit("fees", "fees\n\nMore text.")
    with pytest.raises(ValidationError, match="finished PDF"):
        office.add_translation("ja")
    for suffix in (".docx", "/word"):
        assert author.client.get(f"/revisions/{revision.id}{suffix}").status_code == 409
    checks = db.read(check_working_copy, office.staff, letter_id=office.letter.id)
    assert [check.code for check in checks] == ["typed_signatories", "competition"]


@pytest.mark.usefixtures("same_text")
def test_revision_must_have_the_recorded_file_and_text(office, files):
    document = upload_pdf(office.staff, office.letter.id, b"one", files)
    evidence = replace(document.pdf, file=files.put(b"two"))
    for other in (replace(document, pdf=evidence), replace(document, sections={"en": ()})):
        with pytest.raises(ValidationError, match="Upload it again"):
            db.run(
                drafting.add_revision, office.staff, office.letter, other, note="", kind=RevisionKind.material
            )


@pytest.mark.usefixtures("same_text")
def test_copy_keeps_the_pdf_only_for_the_same_recipient(office_site, office, files):
    document = upload_pdf(office.staff, office.letter.id, b"one", files)
    same = db.run(copy_letter, office.staff, addressee={"names": {}}, letter_id=office.letter.id)
    assert load_draft(office, same.id) == document
    addressee = {"names": {"en": "Port Office"}}
    copy = db.run(copy_letter, office.staff, addressee=addressee, letter_id=office.letter.id)
    assert (copy.pdf_file, copy.title) == (None, document.subject)
    assert "has_removed_lines" not in copy.brief
    editor = office_site.get(office.staff, f"/drafts/{copy.id}/edit")
    assert ('type="file"' in editor, "keep the fees" in editor) == (True, False)
    with pytest.raises(ValidationError):
        load_draft(office, copy.id)
    assert upload_pdf(office.staff, copy.id, b"two", files).pdf


@pytest.mark.parametrize(
    ("ending", "warns"),
    [
        ("Yours sincerely,|Sam Lee President and CEO Harbour Association, Inc.|cc: Delta Ltd", False),
        ("Yours sincerely,|Harbour Association|ⓘ Logo: HA, Inc.", False),
        ("敬具|一般社団法人港湾協会会長山田太郎", False),
        ("Sincerely,|Harbour Association of Erewhon, Inc.", False),
        ("Our Members|Acme Ltd, Delta Ltd, Kumo Ltd, Phare Ltd, Tide Institute", False),
        ("We endorse this plan.|It was drawn up last year by Acme Ltd and Delta Ltd.", False),
        ("Respectfully, we do not agree with Acme Ltd or Delta Ltd.", False),
        ("The following organisations endorse this submission:|1. Acme Ltd|2. Tide Institute", True),
        ("Submission endorsed by: Acme Ltd, Tide Institute", True),
        ("Additional Signatories Acme Ltd Tide Institute", True),
        ("Thank you,|Acme Ltd|Tide Institute", True),
        ("Yours sincerely,|Acme, Inc. Delta Ltd", True),
        ("以上|株式会社青空|デルタ株式会社", True),
        ("以上|株式会社青空|株式会社デルタ", True),
    ],
)
def test_list_of_signatories_warns_but_own_signature_does_not(ending, warns):
    head = ("Harbour Association", "General Counsel Example Group, Inc.", "Please keep the fees as they are.")
    document = build_pdf_document(CleanedPdf(b"", texts=(head, tuple(ending.split("|")))), "Fees", "en")
    assert any(check_typed_signatories(document)) is warns


@pytest.mark.usefixtures("same_text")
def test_recipient_of_a_pdf_cannot_be_corrected(office, files):
    upload_pdf(office.staff, office.letter.id, make_pdf("Keep the fees.", ""), files)
    view = office.send()
    change_recipient(office.staff, view.campaign_id, address={"en": ["131 Queen Street"]})
    changes = db.read(edits.get_unapplied_changes, office.staff, view=view)
    assert (changes.has_new_recipients, changes.can_correct_recipients) == (True, False)
