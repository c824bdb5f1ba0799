"""A finished PDF is cleaned once, and only the server's own result of that can become the letter."""

import io
from dataclasses import replace
from unittest.mock import Mock

import pytest

from portal import db
from portal.core.digest import digest_bytes
from portal.drafting import working_copy
from portal.drafting.imports import reader, staged_pdf
from portal.lib.pdf.uploads.service import CleanedPdf
from portal.lib.storage.pending_uploads import PendingUploadStore
from portal.web.installation import current_temp_files
from tests.support.sending.staff_pages import LetterAuthor

ORIGINAL = b"%PDF with a comment"
CLEANED = CleanedPdf(
    b"%PDF cleaned",
    texts=(("料金", "$412"), ()),
    changed_pages=(2,),
    had_signature=True,
    paper="a4",
    hidden_text=((1, "412"),),
    first_page="料金\n$412",
)


@pytest.fixture(autouse=True)
def clean(monkeypatch):
    monkeypatch.setattr(reader, "clean_pdf", mock := Mock(return_value=CLEANED))
    return mock


@pytest.fixture
def store(app, office):
    with app.app_context():
        return PendingUploadStore(current_temp_files()).get_member_store(office.staff)


@pytest.fixture
def user(office_site):
    return LetterAuthor(office_site).start(start="upload", file=(io.BytesIO(ORIGINAL), "letter.pdf"))


def confirm(user, **fields):
    """Finish the form, and return the digest of the letter's PDF."""
    letter_id = user.submit(subject="Fees", confirm_changes="y", **fields).response.location.split("/")[2]
    return db.read(working_copy.parse_working_copy, user.staff, letter_id=letter_id).pdf.file


def list_names(store):
    return [item.name for item in store.backend.names()]


def find_report(store):
    [name] = [name for name in list_names(store) if name.startswith("reports/")]
    return name


def test_pdf_is_cleaned_once_although_errors_are_corrected(user, clean, store):
    assert staged_pdf.find_cleaned_pdf(store, ORIGINAL) == CLEANED
    assert "Enter a subject." in user.submit(422, subject="").page
    assert "Hidden text on page 1: “412”" in user.submit(422, subject="Fees").page
    assert confirm(user) == digest_bytes(CLEANED.data)
    clean.assert_called_once_with(ORIGINAL)
    assert list_names(store) == []


def test_going_back_deletes_everything_that_was_staged(user, store):
    assert len(list_names(store)) == 3
    user.submit(200, back="1")
    assert list_names(store) == []


def test_posted_digest_of_the_original_is_ignored(user, store):
    assert confirm(user, staged_pdf=digest_bytes(ORIGINAL)) == digest_bytes(CLEANED.data)
    assert list_names(store) == []


def test_upload_shaped_like_a_report_vouches_for_nothing(user, store):
    name = find_report(store)
    digests = (digest_bytes(data).encode() for data in (CLEANED.data, ORIGINAL))
    forged = store.put(store.backend.read(name).replace(*digests))
    store.backend.remove(name)
    assert confirm(user, staged_pdf=forged) == digest_bytes(CLEANED.data)


def test_result_of_one_file_is_not_used_for_another(user, clean, store):
    clean.return_value = replace(CLEANED, data=b"%PDF other, cleaned")
    assert confirm(user, staged_file=store.put(b"%PDF other")) == digest_bytes(b"%PDF other, cleaned")


@pytest.mark.variation
@pytest.mark.parametrize("loss", ["no report", "damaged report", "no cleaned file", "other release"])
def test_pdf_without_a_usable_result_is_cleaned_once_more(user, clean, store, monkeypatch, loss):
    """A form that was opened in 0.9.0 has both files and no report."""
    name = find_report(store)
    if loss.endswith("report"):
        store.backend.remove(name)
    if loss == "damaged report":
        store.backend.write(name, b"{")
    elif loss == "no cleaned file":
        store.remove(digest_bytes(CLEANED.data))
    elif loss == "other release":
        monkeypatch.setattr(staged_pdf, "__version__", "99.0")
    clean.return_value = replace(CLEANED, data=b"%PDF again")
    user.submit(422, subject="Fees")
    assert confirm(user) == digest_bytes(b"%PDF again")
    assert clean.call_count == 2
