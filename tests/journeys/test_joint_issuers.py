"""A letter with joint issuers through HTTP: marked on Review, signed by link and code, then published."""

import io
import json

import pytest

from tests.journeys.joint_issuers import LETTER, press, sign
from tests.support.client import Browser
from tests.support.html_checks import page
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.scenarios.http_journey import PASSWORD, User, set_up_association
from tests.support.tiers import DATABASES
from tests.support.worker import run_worker

pytestmark = [pytest.mark.integration, pytest.mark.soak]

SIGNERS = {
    "sam@northgate.example": "Northgate Printers Guild, Sam Okafor",
    "shota@aozora.example": "青空出版協会, 川原 翔太",
    "aiko@harbour.example": "Harbour Press Ltd, Aiko Mori",
}


def send_letter(staff: User) -> None:
    """Send the letter to three new companies, of which the first two are joint issuers."""
    staff.open("/letters/new").submit(addressee="Port Authority", text=LETTER)
    staff.submit(lines="\n".join(f"{signer}, {email}" for email, signer in SIGNERS.items()))
    keys = [
        box.get("value") for box in page(staff.response.text).iter("input") if box.get("name") == "issuers"
    ]
    staff.submit(issuers=keys[:2], save_options="1")
    review = staff.path
    assert "青空出版協会" in extract_pdf_text(staff.download(review.replace("review", "preview.pdf")))
    staff.open(review).submit(send="1")


@pytest.mark.parametrize("new_portal", DATABASES, indirect=True)
def test_joint_issuers_sign_by_link_and_are_published_as_equals(new_portal, wishes):
    app, first_invitation = new_portal
    staff = User(app, "sakura@alliance.example").open(first_invitation).accept_invitation()
    officer = set_up_association(staff)
    staff.open("/settings/assurance").submit(level="standard", password=PASSWORD)
    send_letter(staff)
    wishes.issuers |= {"Northgate Printers Guild", "青空出版協会"}
    status = staff.path
    sam, shota, aiko = (User(app, email).follow_mail("/sign/") for email in SIGNERS)
    assert ["sign as a joint issuer" in signer.text for signer in (sam, aiko)] == [True, False]
    assert "Do not name us" not in sam.text
    preview = extract_pdf_text(Browser(app, "en").download(f"{aiko.path}/preview.pdf"))
    assert "Northgate Printers Guild" in preview
    assert "Harbour Press" not in preview

    sign(sam, wishes, title="Chair")
    sign(aiko, wishes, title="Counsel", naming="unnamed")
    assert "Still needed:" in staff.open(status).text
    sign(shota, wishes, title="理事長", latin_name="Shota Kawahara")
    assert "Joint issuers" in officer.follow_mail("/rounds/").text
    press(officer, "Countersign and issue")
    run_worker(app)

    publish = press(staff.open(status), "Publish letter")
    record = json.loads(staff.download(publish.replace("/publish", "/public/record.json")))
    named = record["signatories"]["named"]
    assert [entry["issuer"] for entry in named] == [True, True]
    assert {entry["signer"]["name"] for entry in named} == {"Sam Okafor", "川原 翔太"}
    public = Browser(app, "en").open(f"/letters/{record['reference']}").text
    assert "青空出版協会 Signed electronically Shota Kawahara 理事長" in public
    assert "Harbour Press" not in public
    pdf = io.BytesIO(staff.download(publish.replace("/publish", "/public/letter.pdf")))
    assert "青空出版協会" in Browser(app, "en").open("/verify").submit(file=(pdf, "letter.pdf")).text
    assert "Withdraw answer" in sam.follow_mail("/sign/").text
    assert "Remove our name" not in sam.text
