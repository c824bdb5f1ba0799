"""A Japanese letter and its English translation through HTTP, from two Word files to the recipient's email."""

import io
from email import message_from_bytes, policy
from pathlib import Path

import pytest

from tests.support.client import CODE_PATTERN, find_in_outbox
from tests.support.drafting.word_editor import W, repack_docx
from tests.support.html_checks import read_text_areas
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.scenarios.http_journey import PASSWORD, User, set_up_association
from tests.support.worker import run_worker

pytestmark = pytest.mark.integration

JAPANESE = (
    "2026年5月4日",
    "Tidal Data, Inc.",
    "最高経営責任者 Robin Vale 殿",
    "海図の利用に関する要望書",
    "拝啓　時下ますますご清栄のこととお慶び申し上げます。",
    "海図を利用する前に、許諾を得るよう要望します。",
    "敬具",
)
ENGLISH = (
    "May 4, 2026",
    "Ms. Robin Vale",
    "Chief Executive Officer",
    "Tidal Data, Inc.",
    "4 Quay Road, Exampleton, CA 90001",
    "Re: Use of our charts",
    "Dear Ms. Vale:",
    "We ask you to obtain permission before you use our charts.",
    "Sincerely,",
)
RECIPIENT = "robin@tidal.example"


def make_upload(paragraphs, name):
    body = "".join(f"<w:p><w:r><w:t>{text}</w:t></w:r></w:p>" for text in paragraphs)
    parts = {
        "word/document.xml": f'<w:document xmlns:w="{W}"><w:body>{body}</w:body></w:document>'.encode(),
        "docProps/custom.xml": b"<Properties/>",
    }
    base = Path(__file__).parents[1] / "drafting/docx/word/unchanged.docx"
    return io.BytesIO(repack_docx(base.read_bytes(), parts)), name


def compact(*lines):
    return "".join("".join(lines).split())


@pytest.mark.parametrize("new_portal", ["sqlite"], indirect=True)
def test_two_files_are_signed_issued_and_sent_without_editing(new_portal, wishes):
    app, first_invitation = new_portal
    outbox = app.extensions["rensho-settings"].outbox_dir
    staff = User(app, "sakura@alliance.example").open(first_invitation).accept_invitation()
    officer = set_up_association(staff)
    staff.open("/association/edit").submit(language="ja")
    staff.open("/settings/assurance").submit(level="standard", password=PASSWORD)

    files = {"file": make_upload(JAPANESE, "ja.docx"), "translation_file": make_upload(ENGLISH, "en.docx")}
    staff.open("/letters/new").submit(start="upload", **files)
    staff.submit(lines="Harbour Press Ltd, Aiko Mori, aiko@harbour.example")
    status = staff.submit(send="1").path

    signer = User(app, "aiko@harbour.example").follow_mail("/sign/")
    wishes.choose("Harbour Press Ltd", "public")
    signer.submit(naming="public", title="Director")
    run_worker(app)
    signer.submit(email_code=find_in_outbox(outbox, signer.email, CODE_PATTERN))
    run_worker(app)
    officer.open(status).submit(password=PASSWORD)
    run_worker(app)
    wishes.recipients.add(RECIPIENT)
    staff.open(status).follow_link(r"/issues/\w+/send")
    staff.submit(to=RECIPIENT, **read_text_areas(staff.response.text))
    run_worker(app)

    mails = [message_from_bytes(file.read_bytes(), policy=policy.default) for file in outbox.glob("*.eml")]
    [mail] = [mail for mail in mails if RECIPIENT in mail["To"]]
    assert mail.get_body(("plain",)).get_content().startswith("Dear Ms. Vale:")
    [pdf] = [part.get_content() for part in mail.iter_attachments()]
    text = compact(extract_pdf_text(pdf))
    for lines in (JAPANESE[1:3], JAPANESE[3:6], ENGLISH[1:8], ["the Japanese text prevails"]):
        assert compact(*lines) in text
    assert text.count(compact("Chief Executive Officer")) == text.count("最高経営責任者") == 1
