"""One whole campaign through HTTP, from an empty installation to a verified letter.

Only the first invitation comes from the command line. Every other step submits a form that the portal served,
with real passwords, one-time codes and identity checks.
"""

import io
import json
import re
import zipfile
from datetime import UTC, datetime, timedelta

import pytest

from portal.drafting.wizard import examples
from tests.support.client import Browser
from tests.support.drafting.letters import FINISHED
from tests.support.html_checks import page, read_text_areas
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.scenarios.http_journey import PASSWORD, User, set_up_association
from tests.support.tiers import DATABASES
from tests.support.worker import run_worker

COMPANIES = {
    "naoko@takahashi-eizo.example": (
        "Takahashi Eizo Inc.",
        "髙橋映像株式会社",
        "タカハシエイゾウ",
        "霧の灯台守",
    ),
    "megumi@yoshida.example": (
        "Yoshida Animation LLC",
        "𠮷田アニメーション合同会社",
        "ヨシダ",
        "ねこ町郵便局",
    ),
}
APPROVAL = {"decision": "approve", "text": "y", "mandate": "y", "naming": "public", "listing": "public"}


def test_campaign_runs_over_http_from_setup_to_verified_letter(new_portal, wishes):
    app, first_invitation = new_portal
    staff = User(app, "sakura@alliance.example").open(first_invitation).accept_invitation()
    officer = set_up_association(staff)
    signers = [add_member(staff, email) for email in COMPANIES]

    campaign = start_campaign(staff)
    for signer in signers:
        submit_works(signer, campaign)
    vote = open_vote(staff, write_draft(staff, campaign))
    for signer in signers:
        wishes.choose(COMPANIES[signer.email][0], APPROVAL["naming"], APPROVAL["listing"])
        signer.follow_mail("/rounds/").submit(**APPROVAL, password=PASSWORD)
        assert "Your answer has been recorded." in signer.text
    staff.open(vote).submit(f"{vote}/close")
    officer.follow_mail("/rounds/").submit(password=PASSWORD)

    issue = signers[0].follow_mail("/issues/").path
    record = json.loads(signers[0].download(f"{issue}/public/record.json"))
    assert [entry["names"]["en"] for entry in record["signatories"]["named"]] == [
        names[0] for names in COMPANIES.values()
    ]
    schedule = signers[0].download(f"{issue}/public/schedule.csv").decode()
    assert all(title in schedule for *_, title in COMPANIES.values())
    workbook = zipfile.ZipFile(io.BytesIO(signers[0].download(f"{issue}/public/schedule.xlsx")))
    assert all(
        title.encode() in workbook.read("xl/worksheets/sheet1.xml") for *_, title in COMPANIES.values()
    )
    letter = signers[0].download(f"{issue}/public/letter.pdf")
    verdict = Browser(app, "en").open("/verify").submit(file=(io.BytesIO(letter), "letter.pdf")).text
    assert "is genuine" in verdict
    assert record["reference"] in verdict


@pytest.mark.integration
@pytest.mark.parametrize("new_portal", DATABASES, indirect=True)
def test_pasted_finished_letter_is_sealed_with_each_part_in_its_place(new_portal, wishes):
    app, first_invitation = new_portal
    staff = User(app, "sakura@alliance.example").open(first_invitation).accept_invitation()
    officer = set_up_association(staff)
    signer = add_member(staff, "naoko@takahashi-eizo.example")

    staff.open("/letters/new").submit(text=FINISHED, check_parts="y")
    staff.submit(**read_text_areas(staff.response.text))
    assert 'value="Lapsed Locks Ltd"' in staff.response.text
    staff.submit(**{"remove-all": "1"})
    staff.submit(lines=f"Takahashi Eizo Inc., Naoko, {signer.email}")
    if staff.path.endswith("/signers"):
        staff.press("Continue")
    staff.submit(send="1")
    status = staff.path
    wishes.choose("Takahashi Eizo Inc.", "public")
    signer.open(f"{status}/sign").submit(
        decision="approve", text="y", mandate="y", naming="public", password=PASSWORD
    )
    run_worker(app)
    officer.open(status).submit(password=PASSWORD)

    issue = staff.follow_mail("/issues/").path.removesuffix("/send")
    text = " ".join(extract_pdf_text(staff.download(f"{issue}/addressee/letter.pdf")).split())
    in_order = (
        "CONFIDENTIAL", "Canal Authority 7 Lock Street", "Re: Towpath closures", "Dear Ms Reed,",
        "Yours sincerely,", "Makoto", "Enclosure: Map of moorings", "Clerk of the Waterways Board",
    )  # fmt: skip
    assert re.search(".*".join(in_order), text), text
    assert "Takahashi Eizo Inc." in text
    assert not re.search("4 May 2026|Tom Weir|Heron Barges|Lapsed Locks", text)


def add_member(staff: User, email: str) -> User:
    """Enter a company and return its signatory."""
    name_en, name_ja, reading, _ = COMPANIES[email]
    staff.open("/members/new").submit(
        name_en=name_en, name_ja=name_ja, name_kana=reading, category="animation"
    )
    staff.follow_link(r"/members/\w+/invite$").submit(
        email=email,
        roles=["signatory", "contributor"],
        title_en="General Counsel",
        authority="Power of attorney",
        language="en",
        password=PASSWORD,
    )
    return User(staff.app, email).follow_mail("/invitation/").accept_invitation()


def start_campaign(staff: User) -> str:
    """Create a campaign, ask every member to take part, and return its path."""
    staff.open("/letters/new").submit(start="template", addressee="Example Labs, Inc.", collects_works="y")
    campaign = re.match(r"/campaigns/\w+", staff.path)[0]
    staff.open(f"{campaign}/edit").submit(title_en="Fable Video 2")
    staff.open(f"{campaign}/invite")
    inputs = page(staff.response.text).iter("input")
    staff.submit(members=[box.get("value") for box in inputs if box.get("name") == "members"])
    return campaign


def submit_works(signer: User, campaign: str) -> None:
    table = f"作品名,種別,発表年\n{COMPANIES[signer.email][3]},映画,2016\n".encode("utf-8-sig")
    signer.follow_mail("/campaigns/").submit(answer="join")
    signer.open(f"{campaign}/works").submit(file=(io.BytesIO(table), "works.csv"))
    signer.submit(do="replace")
    signer.open(f"{campaign}/works/submit").submit(consent="public")
    assert "1 work submitted" in signer.text


def write_draft(staff: User, campaign: str) -> str:
    """Compose the example letter with its exhibits, and return the draft's path."""
    brief = examples.load_example_brief("brief.toml", datetime.now(UTC).date())
    staff.open(f"{campaign}/letters/new").submit(text=brief)
    staff.follow_link("/exhibits/several")
    staff.submit(**{f"exhibit{n}-file": (io.BytesIO(b"%d" % n), f"{n}.txt") for n in range(1, 5)})
    return staff.path.removesuffix("/edit")


def open_vote(staff: User, draft: str) -> str:
    deadline = f"{datetime.now(UTC) + timedelta(days=14):%Y-%m-%dT%H:%M}"
    staff.open(f"{draft}/review").submit(deadline=deadline, send="1")
    assert "Letter sent for signature." in staff.text
    return staff.path
