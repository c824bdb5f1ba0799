"""A letter that is a finished PDF: its upload, its replacement and what it refuses."""

import pytest

from portal import db
from portal.ops.backup.file_refs import list_required_digests
from portal.web.installation import current_installation
from tests.support.pdf_files import make_pdf
from tests.support.scenarios.finished_pdf import publish_pdf


@pytest.fixture
def files(app):
    with app.app_context():
        return current_installation().files


def test_pdf_replaces_all_languages_and_is_required_in_backups(office, files):
    office.add_translation("ja")
    document = publish_pdf(office.staff, office.letter.id, make_pdf("Keep the *fees*.", ""), files).document
    assert (document.subject, document.pdf.pages) == ({"en": "Harbour fees"}, 2)
    assert [block.text for block in document.iter_blocks("en")] == [r"Keep the \*fees\*."]
    assert len(files.get(document.pdf.file)) == document.pdf.size
    assert document.pdf.file in db.fetch(list_required_digests)
