"""Exporting a revision to Word and importing the edited file through the web pages."""

import io
import re
from datetime import UTC, datetime, timedelta
from unittest.mock import patch
from urllib.parse import parse_qs, urlsplit

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.document.document import Block, BlockKind
from portal.document.plain_text import append_to_body
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.drafting.discussion import comments
from portal.drafting.discussion.proposal_queries import list_proposals
from portal.drafting.docx.package import open_docx
from portal.drafting.docx.reader import read_docx_edits
from portal.drafting.docx.writer import DocxMetadata, write_docx
from portal.drafting.images import store_images
from portal.drafting.imports.docx import read_docx
from portal.drafting.visibility import SharingMode
from portal.lib.storage.backend import FolderBackend
from portal.lib.storage.pending_uploads import PendingUploadStore
from portal.lib.storage.store import FileStore
from tests.drafting.docx.word_letter import make_image
from tests.support.actors import make_actor
from tests.support.app import client_of
from tests.support.client import Page, submit
from tests.support.drafting.discussion import set_sharing
from tests.support.drafting.word_editor import WordSimulator, read_part, repack_docx
from tests.support.html_checks import page, text_of
from tests.support.scenario import DUE, LATER

pytestmark = pytest.mark.scenario(count=2, stub_lists=False)


@pytest.fixture
def revision(scenario):
    return db.read(drafting.get_letter, scenario.staff, letter_id=scenario.letter_id).latest


def download_and_edit(client, revision):
    """Download the revision as a Word file, and make tracked changes and a comment in it."""
    response = client.get(f"/revisions/{revision.id}.docx")
    assert response.status_code == 200
    assert response.headers["Content-Disposition"].startswith("attachment")
    word = WordSimulator(response.data)
    word.replace("promptly", "within ten days")
    if any("速やか" in text for text in word.texts()):
        word.replace("速やか", "10日以内に")
    word.remark("This letter concerns", "Is this so for every work?")
    return word


def upload(client, revision, data, name="Letter <b>.docx"):
    return submit(client, f"/revisions/{revision.id}/word", file=(io.BytesIO(data), name))


def list_contributions(actor, revision):
    arguments = {"revision_id": revision.id}
    return db.read(list_proposals, actor, **arguments), db.read(comments.list_threads, actor, **arguments)


@pytest.mark.integration
def test_member_downloads_the_image_and_sees_that_replacing_it_is_not_imported(app, scenario):
    image, file = make_image("PNG")
    files = app.extensions["rensho-installation"].files
    db.run(store_images, scenario.staff, images=[file], files=files)
    chart = Block("", BlockKind.image, "Costs by year", image=image)
    revision = scenario.publish("Chart added.", lambda code, text: append_to_body(text, chart, code))
    client = client_of(app, scenario.signatories[scenario.member_ids[0]])
    data = client.get(f"/revisions/{revision.id}.docx").data
    assert read_part(data, "word/media/image1.png") == file
    response = upload(client, revision, repack_docx(data, {"word/media/image1.png": file + b"!"}))
    assert "Costs by year[An image was added or changed." in text_of(page(client.get(response.location).text))


@pytest.mark.integration
def test_member_word_edits_become_private_proposals_and_comments(app, scenario, revision):
    author, other_member = (scenario.signatories[item] for item in scenario.member_ids)
    client = client_of(app, author)
    response = upload(client, revision, download_and_edit(client, revision).save())
    assert response.status_code == 303
    for _ in range(2):  # The preview survives a reload.
        preview = client.get(response.location)
        preview_text = text_of(page(preview.text))
        assert "within ten days" in preview_text
        assert "Is this so for every work?" in preview_text
        assert list_contributions(author, revision) == ((), ())
    (file,) = parse_qs(urlsplit(response.location).query)["file"]
    form = {"file": file, "name": "Letter.docx", "audience": "staff", "take": ["change-0", "comment-0"]}
    confirmed = submit(client, f"/revisions/{revision.id}/word/take", on=response.location, **form, do="take")
    assert confirmed.status_code == 303
    proposals, threads = list_contributions(author, revision)
    assert [(item.change.text, item.source) for item in proposals] == [("within ten days", "Letter.docx")]
    assert [item.comments[0].text for item in threads] == ["Is this so for every work?"]
    assert list_contributions(other_member, revision) == ((), ()), "the participants are competitors"
    assert "no longer available" in client.get(response.location).text, "the upload must be deleted"


def test_uploaded_word_file_preview_is_hidden_from_other_members(app, scenario, revision):
    uploader, other = (client_of(app, scenario.signatories[member_id]) for member_id in scenario.member_ids)
    url = upload(uploader, revision, download_and_edit(uploader, revision).save()).location
    assert "within ten days" in uploader.get(url).text
    assert "within ten days" not in other.get(url).text


@pytest.mark.integration
def test_word_file_is_compared_with_revision_it_was_exported_from(app, scenario, revision):
    staff = client_of(app, scenario.staff)
    data = download_and_edit(staff, revision).save()
    later = scenario.publish("Deadline moved.", lambda code, text: text.replace(DUE, LATER))
    response = upload(staff, later, data)
    assert f"/revisions/{revision.id}/word" in response.location
    assert "within ten days" in staff.get(response.location).text


def test_text_is_read_once_from_upload_to_preview(app, scenario, revision):
    staff = client_of(app, scenario.staff)
    data = download_and_edit(staff, revision).save()
    with patch("portal.drafting.docx.reader.read_docx_edits", wraps=read_docx_edits) as read:
        assert "within ten days" in staff.get(upload(staff, revision, data).location).text
    assert read.call_count == 1


def test_file_with_another_text_returns_to_the_upload_form_with_reason(app, scenario, revision):
    staff = client_of(app, scenario.staff)
    data = staff.get(f"/revisions/{revision.id}.docx").data
    body = re.sub(
        rb"(?s)<w:body>.*</w:body>", b"<w:body><w:p/></w:body>", read_part(data, "word/document.xml")
    )
    response = staff.get(upload(staff, revision, repack_docx(data, {"word/document.xml": body})).location)
    assert "The file does not match this letter." in response.text
    assert 'type="file"' in response.text


def test_unusable_word_upload_is_rejected_with_reason(app, scenario, revision):
    staff = client_of(app, scenario.staff)
    data = repack_docx(download_and_edit(staff, revision).save(), {"word/vbaProject.bin": b"x"})
    response = upload(staff, revision, data)
    assert response.status_code == 422
    assert "The file contains macros." in response.text
    assert upload(staff, revision, b"").status_code == 422


@pytest.mark.integration
def test_discarded_word_upload_creates_nothing_and_is_deleted(app, scenario, revision):
    staff = client_of(app, scenario.staff)
    url = upload(staff, revision, download_and_edit(staff, revision).save()).location
    (file,) = parse_qs(urlsplit(url).query)["file"]
    form = {"file": file, "name": "", "audience": "staff", "do": "discard", "take": ["change-0"]}
    submit(staff, f"/revisions/{revision.id}/word/take", on=url, **form)
    assert list_contributions(scenario.staff, revision) == ((), ())
    assert re.search("no longer available", staff.get(url).text)


def test_unconfirmed_word_upload_is_deleted_after_a_day(tmp_path):
    uploads, at = PendingUploadStore(FileStore(FolderBackend(tmp_path))), datetime.now(UTC)
    digest = uploads.get_member_store(make_actor(Role.manager, member_id="a" * 32, at=at)).put(b"a file")
    assert not uploads.is_past(system_actor(at))
    later = system_actor(at + timedelta(hours=25))
    assert uploads.is_past(later)
    uploads.sweep(system_actor(at))
    assert uploads.get_member_store(make_actor(Role.manager, member_id="a" * 32, at=at)).is_intact(digest)
    uploads.sweep(later)
    assert not uploads.get_member_store(make_actor(Role.manager, member_id="a" * 32, at=at)).is_intact(digest)


@pytest.mark.variation
def test_recipient_is_exported_and_only_an_edit_to_it_is_reported(scenario, revision):
    document = db.fetch(drafting.load_revision, revision.id).document
    metadata = DocxMetadata(1, 1, scenario.staff.at)
    data = write_docx(
        document, metadata, addressee={"names": {"en": "Orbit Ltd"}, "address": {"en": ["1 Quay Road"]}}
    )
    assert read_docx(open_docx(data)) == read_docx(open_docx(write_docx(document, metadata)))
    xml = read_part(data, "word/document.xml").replace(b"Quay", b"Dock", 1)
    for file, expected in (data, []), (repack_docx(data, {"word/document.xml": xml}), [True]):
        result = read_docx_edits(open_docx(file), document, 1)
        assert result.changes == ()
        assert ["1 Dock Road" in item.text for item in result.unplaced] == expected


def test_editor_downloads_the_unpublished_text_or_shows_its_errors(app, scenario):
    def save_and_download(text):
        letter = {"letter_id": scenario.letter_id}
        versions = {"en": db.read(working_copy.get_working_copy, scenario.staff, **letter)["en"].version}
        db.run(working_copy.save_texts, scenario.staff, **letter, texts={"en": text}, versions=versions)
        staff = client_of(app, scenario.staff)
        url, values = Page(staff.get(f"/drafts/{scenario.letter_id}/edit")).read_button("Download Word file")
        return staff.post(url, data=values, follow_redirects=True)

    xml = read_part(save_and_download("# Fees\n\nReply by noon.").data, "word/document.xml")
    assert b"Reply by noon." in xml
    assert b"LetterRecipient" in xml
    assert "cannot be published yet" in save_and_download("No subject.").text


@pytest.mark.integration
def test_staff_accept_a_whole_file_from_the_comments_page(app, scenario, revision):
    staff = client_of(app, scenario.staff)
    url = upload(staff, revision, download_and_edit(staff, revision).save()).location
    (file,) = parse_qs(urlsplit(url).query)["file"]
    form = {"file": file, "name": "Letter.docx", "audience": "staff", "take": ["change-0", "change-1"]}
    url = submit(staff, f"/revisions/{revision.id}/word/take", on=url, **form).location
    html = staff.get(url).text
    assert "Accept all 2 changes" in html
    submit(staff, re.search(r"/proposals/\w+/accept", html)[0], on=url, whole_file="yes")
    assert [item.state for item in list_contributions(scenario.staff, revision)[0]] == ["accepted"] * 2


@pytest.mark.parametrize("by_staff", [False, True])
def test_returned_file_reaches_staff_whole_and_with_its_source(app, scenario, revision, by_staff):
    author, competitor = scenario.signatories.values()
    set_sharing(scenario, SharingMode.at_once)
    client = client_of(app, scenario.staff if by_staff else author)
    word = WordSimulator(client.get(f"/revisions/{revision.id}.docx").data)
    word.remark("This letter concerns", "Is this so?")
    word.remark("promptly", "Too slow. " * 500 + "The end.")
    word.replace("Our concerns", "Findings")
    data = word.save()
    recipient = re.search(rb"LetterRecipient.*?<w:t[ >][^<]*", body := read_part(data, "word/document.xml"))[
        0
    ]
    data = repack_docx(data, {"word/document.xml": body.replace(recipient, recipient + b" Mirage OpCo")})
    preview = client.get(upload(client, revision, data, "Aozora.docx").location)
    url, values = Page(preview).read_button("Submit selected items")
    values["take"] = re.findall(r'name="take" value="([^"]+)" checked', preview.text)
    assert client.post(url, data=values | {"audience": "participants"}).status_code == 303
    shown = client_of(app, scenario.staff).get(f"/drafts/{scenario.letter_id}/comments").text
    for text in ("<ins>Findings</ins>", "Mirage OpCo", "The end.", "Aozora.docx · Ren Aoki"):
        assert text in shown
    shared = [thread.comments[0] for thread in list_contributions(competitor, revision)[1]]
    assert [(comment.text, comment.source) for comment in shared] == (
        [] if by_staff else [("Is this so?", "")]
    )
    rules = client_of(app, scenario.staff).get(f"/campaigns/{scenario.campaign_id}/discussion").text
    assert ("names their companies on those too" in rules) is not by_staff
