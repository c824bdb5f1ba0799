"""A statement through HTTP, from its draft to its public page, with every page read at each stage."""

import io
import json
import re
import zipfile

import pytest

from tests.journeys.joint_issuers import press, sign
from tests.support.audit.wishes import Wishes
from tests.support.client import Browser, find_in_outbox
from tests.support.crawl import crawl
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.scenarios.http_journey import PASSWORD, User, set_up_association
from tests.support.tiers import DATABASES, SOAK
from tests.support.worker import run_worker

pytestmark = [pytest.mark.integration, pytest.mark.soak]

TEXT = "# Harbour fees\n\nThe fees should stay as they are.\n\n1. Defer the rise. [by 2099-01-31] {.demand}"
SIGNERS = {
    "sam@northgate.example": "Northgate Printers Guild, Sam Okafor",
    "aiko@harbour.example": "Harbour Press Ltd, Aiko Mori",
    "lee@quay.example": "Quay Books Ltd, Lee Park",
}
RECIPIENT_WORDING = re.compile(
    r"To: |Letter to |Recipients?</dt>\s*<dd>\s*</dd>|(Send|sent|goes) to (its |the )?recipient|>Correspondence<"
    r"|[Rr]ecipient edition|/addressee|Escalation stages|Port Authority|details appear only in editions"
)
GENERAL_PAGES = ("/help", "/settings", "/api", "/letters/new", "/messages")
SKIPPED = () if SOAK else (*GENERAL_PAGES, "/account", "/association", "/clauses", "/members", "/log")
"""Pages that are not about one letter. `tests/application/test_routes.py` also crawls them."""


def check_pages(*users: Browser) -> None:
    """Follow every link from each user's page. None may fail, or speak of a recipient."""
    problems = []
    for user in users:
        result = crawl(user.client, [user.response.request.path], alike_pages=1, skipped_prefixes=SKIPPED)
        for url, response in result.answers.items():
            if response.status_code >= 400:
                problems.append((url, response.status, result.led_to.get(url)))
            elif response.mimetype == "text/html" and not url.startswith(GENERAL_PAGES):
                problems += [(url, match[0]) for match in RECIPIENT_WORDING.finditer(response.text)]
    assert not problems, "\n".join(map(str, problems))


def send_statement(staff: User) -> None:
    """Turn a new letter into a statement and send it."""
    staff.open("/letters/new").submit(addressee="Port Authority", text=TEXT)
    staff.submit(lines="\n".join(f"{signer}, {email}" for email, signer in SIGNERS.items()))
    review = staff.path
    staff.open(re.search(r"/campaigns/\w+", staff.response.text)[0] + "/edit")
    check_pages(staff.submit(statement="y"))
    staff.open(review).submit(send="1")


def add_late_signer(staff: User, officer: User, late: User, issue: str, wishes: Wishes) -> None:
    staff.open(f"{issue}/supplements").follow_link("/signers$").submit(**{"continue": "1"})
    staff.submit(send="1")
    status = staff.path
    sign(late.follow_mail("/sign/"), wishes, title="Director")
    press(officer.open(status), "Countersign and add")
    run_worker(staff.app)


@pytest.mark.parametrize("new_portal", DATABASES, indirect=True)
def test_statement_is_issued_in_one_edition_then_published_and_verified(new_portal, wishes):
    app, first_invitation = new_portal
    staff = User(app, "sakura@alliance.example").open(first_invitation).accept_invitation()
    officer = set_up_association(staff)
    staff.open("/settings/assurance").submit(level="standard", password=PASSWORD)
    staff.open("/settings/rules").submit(addressee_edition="y")
    send_statement(staff)
    status = staff.path
    sam, aiko, lee = (User(app, email).follow_mail("/sign/") for email in SIGNERS)
    sign(sam, wishes, title="Chair")
    check_pages(staff.open(status), sam, aiko)
    sign(aiko, wishes, title="Counsel", naming="unnamed")
    press(staff.open(status), "Close signing now")
    check_pages(officer.open(status))
    press(officer, "Countersign and issue")
    run_worker(app)

    assert "issued but not yet published" in staff.open("/").text
    assert re.search(r'class="btn"[^>]*>Publish letter', staff.open(status).response.text)
    check_pages(staff, sam.follow_mail("/sign/"))
    issue = press(staff, "Publish letter").removesuffix("/publish")
    assert "not yet published" not in staff.open("/").text
    assert staff.client.get(f"{issue}/addressee/letter.pdf").status_code == 404
    for action in ("responses/new", "prepared/regulator"):
        assert staff.client.get(f"{issue}/{action}").status_code == 409

    reference = json.loads(staff.download(f"{issue}/public/record.json"))["reference"]
    pdf = sam.follow_mail("/download/").response.data
    assert pdf == Browser(app, "en").download(f"/letters/{reference}/letter.public.pdf")
    assert ["Northgate" in (text := extract_pdf_text(pdf)), "Harbour Press" in text] == [True, False]
    assert "is genuine" in Browser(app, "en").open("/verify").submit(file=(io.BytesIO(pdf), "a.pdf")).text
    with pytest.raises(AssertionError, match="no email"):
        find_in_outbox(app.extensions["rensho-settings"].outbox_dir, sam.email, "Addressed to|[Rr]ecipient")

    press(staff.open(issue), "Export all documents")
    run_worker(app)
    bundle = staff.open(staff.path).follow_link("/file$").response.data
    folders = {name.partition("/")[0] for name in zipfile.ZipFile(io.BytesIO(bundle)).namelist()}
    assert folders == {"README.txt", "association", "checking", "public"}

    add_late_signer(staff, officer, lee, issue, wishes)
    public = Browser(app, "en").open(f"/letters/{reference}")
    assert "3 companies have signed" in public.text
    assert f"issued the statement {reference}" in public.response.text
    check_pages(public, staff.open(status))
