"""From issuing to a withdrawal in browsers, after which pages, PDFs, press kit and log must agree."""

import io
import json
import zipfile
from collections import defaultdict
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from unittest.mock import patch
from zoneinfo import ZoneInfo

import pytest
from playwright.sync_api import Browser

from portal import db
from portal.audit import log
from portal.core.actor import Actor
from portal.core.digest import digest_bytes, digest_of
from portal.core.permissions import Role
from portal.members.seats.service import list_active_seats
from portal.rehearsal.scenario import PASSWORD
from portal.signoffs.tally import current_signoffs
from tests.application.demo_after_issue import _approve, _signatories, _staff, approve_and_countersign
from tests.application.demo_site import Persona
from tests.browser import pages
from tests.browser.site import Site, site
from tests.journeys.people import Person
from tests.support.audit.wishes import Wishes
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace

pytestmark = [pytest.mark.soak, pytest.mark.browser]


@pytest.fixture
def portal(tmp_path: Path) -> Iterator[Site]:
    (tmp_path / "portal").mkdir()
    with site("in the vote", tmp_path / "portal") as running:
        yield running


class Coalition:
    """The demo with its letter countersigned: eight members have signed, and three have not."""

    def __init__(self, browser: Browser, portal: Site, folder: Path, wishes: Wishes) -> None:
        self.wishes = wishes
        self.browser, self.portal, self.folder = browser, portal, folder
        with patch("tests.application.demo_after_issue._approve", self.approve):
            _letter_id, voters = approve_and_countersign()
        self.vote = portal.path("/rounds/*")
        answers = db.read(
            lambda s, actor: current_signoffs(s, self.vote.rpartition("/")[2], actor.at), voters[0]
        )
        self.early = [
            item for item in voters if item.member_id in answers and answers[item.member_id].approves
        ]
        self.late = [item for item in voters if item not in self.early]
        self.leaver = next(item for item in self.early if answers[item.member_id].is_public)
        self.staff, self.officer, self.anonymous = (
            self._open_browser(portal.visitors[name]) for name in ("sakura", "makoto", "anonymous")
        )

    def approve(self, actor: Actor, round_id: str) -> None:
        """Sign without a browser, choosing to be named publicly."""
        seat = db.read(lambda s, _a: list_active_seats(s, actor.member_id, Role.signatory), actor)[0]
        self.wishes.choose(seat.member_names["en"], "public")
        _approve(actor, round_id)

    def _open_browser(self, visitor: Persona) -> Person:
        page = self.portal.context(self.browser, visitor, "en").new_page()
        return Person(page, self.portal.url, password=PASSWORD)

    def signatory(self, actor: Actor) -> Person:
        seat = db.read(lambda s, _a: list_active_seats(s, actor.member_id, Role.signatory), actor)[0]
        person = self._open_browser(Persona("member", seat.person_id, seat.id))
        person.name = seat.member_names["en"]
        return person

    def open_correspondence(self) -> Person:
        self.staff.opens(self.portal.path("/campaigns/*/correspondence"))
        return self.staff


def now() -> str:
    """Return the current time in Tokyo, formatted for a date and time field."""
    return f"{datetime.now(ZoneInfo('Asia/Tokyo')):%Y-%m-%dT%H:%M}"


def staff_issue_separately(coalition: Coalition) -> None:
    """Issue a letter that was only countersigned, as in earlier releases."""
    coalition.staff.opens(coalition.vote)
    coalition.staff.enters_password()
    coalition.staff.clicks("Issue letter")
    coalition.staff.opens(coalition.vote)


def publish_letter(coalition: Coalition, *, is_automatic: bool = False) -> tuple[str, str, Path]:
    """Publish the letter unless that *is_automatic*, and return its page URL, reference and public PDF."""
    staff = coalition.staff
    staff.page.reload()  # The status page of the vote.
    staff.clicks("All files")
    staff.waits_for("Schedule of works (CSV)")
    if not is_automatic:
        staff.clicks("View status")
        staff.page.locator("details.ask > summary", has_text=staff.translate("Publish letter")).click()
        staff.page.locator("#with_press").check()
        staff.clicks("Publish letter")
        staff.clicks("All files")
    label = "Download supplement (PDF)" if is_automatic else "Download letter (PDF)"
    pdf = staff.downloads(label, coalition.folder)
    return staff.page.url, pdf.name.split()[0], pdf


def record_delivery(coalition: Coalition, channel: str) -> None:
    staff, receipt = coalition.open_correspondence(), coalition.folder / "slip.txt"
    receipt.write_text(channel, "utf-8")
    staff.clicks("I sent it another way")
    staff.picks("Delivery method", channel)
    staff.fills("Destination", f"Example Motion Labs ({channel})")
    staff.uploads_file("Proof of dispatch (postal receipt, sent email or screenshot)", receipt)
    staff.clicks("Record dispatch")
    coalition.open_correspondence().clicks(f"Example Motion Labs ({channel})")
    staff.fills("Delivery date", now())
    staff.clicks("Record delivery")
    staff.sees("Delivery confirmed", "slip.txt", "雲野")


def record_partial_response_and_draft_follow_up(coalition: Coalition) -> None:
    staff = coalition.open_correspondence()
    staff.clicks("Record response")
    staff.fills("Time received", now())
    staff.fills("Response from", "General Counsel")
    staff.fills("Short summary", "Some outputs are filtered now.")
    for choice in staff.page.get_by_label("Partly met").all():
        choice.check()
    staff.clicks("Record response")
    staff.clicks("Share with signatories")
    staff.clicks("Share with signatories")
    staff.clicks("Next steps")
    staff.sees("Recommended")
    staff.clicks("Prepare follow-up letter")
    staff.fills("New deadline", f"{datetime.now(UTC) + timedelta(days=60):%Y-%m-%d}")
    staff.clicks("Create draft")
    staff.circulates_draft()
    staff.sees("Follow-up: ", "You have met it in part")


def add_three_members_by_supplement(coalition: Coalition, letter: str) -> list[str]:
    """Return the names of the members that joined."""
    staff = coalition.staff
    staff.opens(letter)
    staff.clicks("View status")
    staff.clicks("Supplements")
    staff.clicks("Add signers")
    staff.clicks("Continue")
    staff.sees("No minimum applies")
    staff.enters_password()  # A member with only a shared mailbox is invited to create an account.
    staff.clicks("Send for signature")
    vote, joiners = staff.page.url, [coalition.signatory(actor) for actor in coalition.late]
    for joiner in joiners:
        joiner.opens(f"{vote}/sign")
        joiner.page.get_by_text("More options").click()
        joiner.sees("Original letter")
        joiner.chooses("Name us publicly")
        coalition.wishes.choose(joiner.name, "public")
        joiner.enters_password()
        joiner.accepts_missing_works()
        joiner.clicks("Approve and sign")
        joiner.sees("Your answer has been recorded.")
    countersign(coalition, vote, "Countersign and add")
    return [joiner.name for joiner in joiners]


def close_and_countersign(coalition: Coalition, vote: str) -> None:
    coalition.staff.opens(vote)
    coalition.staff.clicks("Close signing now")
    countersign(coalition, vote, "Countersign and issue")


def countersign(coalition: Coalition, vote: str, label: str) -> None:
    coalition.officer.opens(vote)
    coalition.officer.page.get_by_label("Your password", exact=True).first.fill(PASSWORD)
    coalition.officer.accepts_missing_works()
    coalition.officer.clicks(label)


def issue_follow_up(coalition: Coalition, draft: str) -> Path:
    """Return the public PDF. Approvals skip the browser, which the supplement has already covered."""
    coalition.staff.opens(f"{draft}/review")
    coalition.staff.enters_password()
    coalition.staff.clicks("Send for signature")
    vote = coalition.staff.page.url
    for actor in _signatories():
        if actor.member_id in {item.member_id for item in (*coalition.early, *coalition.late)} - {
            coalition.leaver.member_id
        }:
            coalition.approve(actor, vote.rpartition("/")[2])
    close_and_countersign(coalition, vote)
    return publish_letter(coalition)[2]


def withdraw_one_member(coalition: Coalition, letter: str) -> str:
    """Return the name of the member that withdrew."""
    member, staff = coalition.signatory(coalition.leaver), coalition.staff
    member.opens(f"{coalition.vote}/withdraw")
    member.enters_password()
    member.clicks("Withdraw")
    staff.opens(letter)
    staff.clicks("Create supplement")
    staff.enters_password()
    staff.clicks("Add to register")
    staff.sees("Supplement added to the register.", member.name)
    return member.name


def test_pages_pdfs_press_kit_and_log_agree_after_supplement_and_withdrawal(
    browser: Browser, portal: Site, tmp_path: Path, wishes: Wishes
) -> None:
    coalition = Coalition(browser, portal, tmp_path, wishes)
    staff_issue_separately(coalition)
    letter, first, first_pdf = publish_letter(coalition)
    record_delivery(coalition, "Email")
    record_delivery(coalition, "Registered post")
    record_partial_response_and_draft_follow_up(coalition)
    follow_up = portal.path("/drafts/*")
    withdrawn = withdraw_one_member(coalition, letter)
    joined = add_three_members_by_supplement(coalition, letter)
    _page, second, second_pdf = publish_letter(coalition, is_automatic=True)

    statements = (
        f"Supplement {second} added 3 members.",
        "1 member has withdrawn",
        "no longer speaks for 1 signatory",
        "The letter now has 10 signatories.",
    )
    anonymous = coalition.anonymous
    for pdf, expected in ((first_pdf, statements), (second_pdf, [f"adds members to letter {first}"])):
        anonymous.opens("/verify")
        anonymous.uploads_file("Letter PDF", pdf)
        anonymous.clicks("Verify file")
        anonymous.sees("This file is genuine", *expected)
    for path in (f"/verify/{first}", f"/letters/{first}/press"):
        anonymous.opens(path)
        anonymous.sees(*statements)
    anonymous.opens(f"/letters/{first}")
    anonymous.sees("10 companies have signed", withdrawn, *joined)
    assert pages.axe(anonymous.page, first) + pages.check_overflow(anonymous.page, first) == []

    pdf_text = strip_whitespace(extract_pdf_text(second_pdf.read_bytes()))
    count = "It is now signed by 10 members. This excludes one that has withdrawn."
    assert [item for item in (first, count, *joined) if strip_whitespace(item) not in pdf_text] == []

    response = anonymous.page.request.get(f"{portal.url}/letters/{first}/press-kit.zip")
    kit = zipfile.ZipFile(io.BytesIO(response.body()))
    assert kit.read(f"{first}.public.pdf") == first_pdf.read_bytes()
    assert kit.read(f"{second}.public.pdf") == second_pdf.read_bytes()
    records = [json.loads(kit.read(f"{item}.record.public.json")) for item in (first, second)]
    named = [item["names"]["en"] for record in records for item in record["signatories"]["named"]]
    named.remove(withdrawn)
    assert kit.read("signatories.en.txt").decode().splitlines() == named

    logged = defaultdict(list)
    for entry in db.read(log.list_log_entries, _staff(Role.case_manager), limit=200):
        logged[entry.kind].append(entry.content["payload"])
    later, earlier = logged["letters:letter:issued"]
    assert later["supplements"] == first
    revision = records[0]["revision"]["digest"]
    assert [earlier["revision"], later["revision"]] == [
        digest_of({"revision": revision, "salt": record["edition_salt"]}) for record in records
    ]
    assert later["editions"]["public"]["file"] == digest_bytes(second_pdf.read_bytes())
    assert [item["members"] for item in logged["letters:withdrawal:entered"]] == [
        [coalition.leaver.member_id]
    ]
    assert {item["channel"] for item in logged["correspondence:delivery:confirmed"]} == {
        "email",
        "registered_post",
    }

    third_pdf = issue_follow_up(coalition, follow_up)
    assert strip_whitespace("You have met it in part") in strip_whitespace(
        extract_pdf_text(third_pdf.read_bytes())
    )
    anonymous.opens("/verify")
    anonymous.uploads_file("Letter PDF", third_pdf)
    anonymous.clicks("Verify file")
    anonymous.sees("This file is genuine", "Follow-up: ")
