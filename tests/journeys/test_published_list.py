"""From works lists and a published list to a sealed letter with the annex, by signers without accounts."""

import hashlib
import io
import json
import re

import pytest

from tests.journeys.joint_issuers import LETTER, choose_naming, press
from tests.support.audit.wishes import Wishes
from tests.support.client import CODE_PATTERN, Browser, find_in_outbox
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.scenarios.http_journey import PASSWORD, User, set_up_association
from tests.support.tiers import DATABASES
from tests.support.worker import run_worker

pytestmark = pytest.mark.integration

SIGNERS = {
    "sam@northgate.example": "Northgate Books Ltd, Sam Okafor",
    "aiko@quay.example": "Quay Press Ltd, Aiko Mori",
}
HEADER = "Title,Author,ISBN,Type\n"
SAMS_WORKS = "Salt Meadow,Ann Reed,9780306406157,book\nCopper Moon,Bo Lind,,book\nWinter Ferry,Cy Hale,,book"
AIKOS_WORKS = "Glass Sparrow,Di Moss,9781861972712,book"
PUBLISHED = (
    b"Title,Author,ISBN\nSalt Meadow,,0306406152\n"
    b'COPPER MOON,"Lind, Bo",\nWinter Ferry,Someone Else,\nGlass Sparrow,Di Moss,1861972717\n'
)


def enter_code(signer: User) -> User:
    run_worker(signer.app)
    outbox = signer.app.extensions["rensho-settings"].outbox_dir
    return signer.submit(email_code=find_in_outbox(outbox, signer.email, CODE_PATTERN))


def upload_works(signer: User, rows: str) -> None:
    press(signer.follow_mail("/sign/"), "Upload your works list")
    enter_code(signer).submit(file=(io.BytesIO((HEADER + rows).encode()), "works.csv"))
    press(signer, "Submit this list")


def check_against_list(staff: User, campaign: str) -> None:
    staff.open(f"{campaign}/works").follow_link("/published-list$")
    facts = {"name": "Open Shelf", "source": "shelf.example", "published_on": "2025-03-04"}
    staff.submit(file=(io.BytesIO(PUBLISHED), "shelf.csv"), preview="1", **facts)
    run_worker(staff.app)
    press(staff.open(staff.path).follow_link("/published-list/columns"), "Start check")
    run_worker(staff.app)


def sign_from_new_browser(signer: User, wishes: Wishes, naming: str) -> str:
    """Sign with the link and a code, and return the text of the confirmation page."""
    signer = User(signer.app, signer.email).follow_mail("/sign/")
    assert "appear in the list “Open Shelf”" in signer.text
    confirmation = enter_code(signer.submit(title="Counsel", **choose_naming(signer, wishes, naming))).text
    press(signer, "Sign with these details")
    assert signer.path.startswith("/signoffs/")
    return confirmation


@pytest.mark.parametrize("new_portal", DATABASES, indirect=True)
def test_letter_cites_published_list_with_confirmed_matches_of_named_members(new_portal, wishes):
    app, first_invitation = new_portal
    staff = User(app, "sakura@alliance.example").open(first_invitation).accept_invitation()
    officer = set_up_association(staff)
    staff.open("/settings/assurance").submit(level="standard", password=PASSWORD)
    staff.open("/letters/new").submit(addressee="Port Authority", text=LETTER, collects_works="y")
    staff.submit(lines="\n".join(f"{signer}, {email}" for email, signer in SIGNERS.items()))
    review, campaign = staff.path, re.search(r"/campaigns/\w+", staff.response.text)[0]
    staff.submit(circulate="1")
    sam, aiko = (User(app, email) for email in SIGNERS)
    upload_works(sam, SAMS_WORKS)
    upload_works(aiko, AIKOS_WORKS)

    check_against_list(staff, campaign)
    sam = User(app, sam.email).follow_mail("/sign/")
    press(sam, "View matches")
    enter_code(sam)
    assert "Glass Sparrow" not in sam.text
    key, *_others = re.findall(r'name="key" value="([^"]+)"', sam.response.text)
    sam.submit(key=key, do="confirm")
    for rows, is_warned in ((SAMS_WORKS, False), (SAMS_WORKS.replace("Lind,", "Lind,0452284244"), True)):
        page = sam.open(f"{campaign}/works").response.text
        sam.open(re.search(r'href="([^"]+)">Replace list', page)[1])
        sam.submit(file=(io.BytesIO((HEADER + rows).encode()), "new.csv"))
        assert ("removes any match it has in “Open Shelf”" in sam.text) == is_warned
        press(sam, "Discard file")

    status = staff.open(review).submit(cites_list="y", send="1").path
    confirmation = sign_from_new_browser(sam, wishes, "public")
    assert re.search("Up to 2 of your works will be marked.* Salt Meadow Copper Moon Only", confirmation)
    assert "1 of your works will be marked" in sign_from_new_browser(aiko, wishes, "unnamed")
    press(officer.open(status), "Countersign and issue")
    run_worker(app)

    issue = press(staff.open(status), "Publish letter").removesuffix("/publish")
    for edition in ("addressee", "public"):
        pdf = staff.download(f"{issue}/{edition}/letter.pdf")
        text = extract_pdf_text(pdf, "-raw")
        assert "2 works in the schedule appear in the list “Open Shelf”" in text
        assert re.findall(r"(?m)^\d ?† ?(\w+ \w+)", text) == ["Salt Meadow", "Copper Moon"]
        assert hashlib.sha256(PUBLISHED).hexdigest() in text
        assert "Glass Sparrow" not in text
    assert "is genuine" in Browser(app, "en").open("/verify").submit(file=(io.BytesIO(pdf), "a.pdf")).text
    reference = json.loads(staff.download(f"{issue}/public/record.json"))["reference"]
    public = Browser(app, "en").open(f"/letters/{reference}").text
    assert "2 works in the schedule appear" in public
    assert public.count("Appears in the published list") == 2
