"""From issuing to a withdrawal, in browsers; then pages, PDFs, check, press kit and log say the same."""

import io
import json
import zipfile
from collections import defaultdict
from datetime import UTC, datetime, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
from playwright.sync_api import Browser

from portal import db
from portal.audit import log
from portal.core.actor import Actor
from portal.core.digest import digest_bytes
from portal.core.permissions import Role
from portal.members import service as members
from portal.rehearsal.scenario import PASSWORD, approve_round
from portal.signoffs import service as signoffs
from tests.application.demo_after_issue import _signatories, _staff, approve_and_countersign
from tests.browser import pages
from tests.browser.site import Site, Visitor, site
from tests.journeys.people import Person
from tests.lib.pdf.poppler import extract_pdf_text, strip_whitespace
from tests.support.programs import npm_packages

pytestmark = [pytest.mark.soak, pytest.mark.browser]


class Coalition:
    """The demonstration with its letter countersigned: eight members have signed it, three have not."""

    def __init__(self, browser: Browser, portal: Site, folder: Path) -> None:
        self.browser, self.portal, self.folder = browser, portal, folder
        _letter_id, voters = approve_and_countersign()
        self.vote = portal.path("/rounds/*")
        stand = db.read(
            lambda s, act: signoffs.current_signoffs(s, self.vote.rpartition("/")[2], act.at), voters[0]
        )
        self.early = [one for one in voters if one.member_id in stand and stand[one.member_id].approves]
        self.late = [one for one in voters if one not in self.early]
        self.leaver = next(one for one in self.early if stand[one.member_id].is_public)
        self.staff, self.officer, self.stranger = (
            self._at_a_browser(portal.visitors[name]) for name in ("sakura", "makoto", "anonymous")
        )

    def _at_a_browser(self, visitor: Visitor) -> Person:
        page = self.portal.context(self.browser, visitor, "en").new_page()
        return Person(page, self.portal.url, password=PASSWORD)

    def signatory(self, act: Actor) -> Person:
        seat = db.read(lambda s, _a: members.list_active_seats(s, act.member_id, Role.signatory), act)[0]
        person = self._at_a_browser(Visitor("member", seat.person_id, seat.id))
        person.name = seat.member_names["en"]
        return person

    def staff_at_the_correspondence(self) -> Person:
        self.staff.opens(self.portal.path("/campaigns/*/correspondence"))
        return self.staff


def now() -> str:
    return f"{datetime.now(ZoneInfo('Asia/Tokyo')):%Y-%m-%dT%H:%M}"


def staff_issue_separately(all_: Coalition) -> None:
    """Issue a letter that was only countersigned, as in earlier releases."""
    all_.staff.opens(all_.vote)
    all_.staff.clicks("Issue letter")
    all_.staff.proves_who_it_is()
    all_.staff.clicks("Issue letter")
    all_.staff.opens(all_.vote)


def publishes(all_: Coalition) -> tuple[str, str, Path]:
    """The letter's page, its reference, its public edition."""
    staff = all_.staff
    staff.page.reload()  # The status page of the vote.
    staff.clicks("View issued letter")
    staff.waits_for("Schedule of works (CSV)")
    staff.clicks("Publish letter")
    pdf = staff.downloads("Letter (PDF", "Public edition", all_.folder)
    return staff.page.url, pdf.name.removesuffix(".public.pdf"), pdf


def delivers(all_: Coalition, channel: str) -> None:
    staff, slip = all_.staff_at_the_correspondence(), all_.folder / "slip.txt"
    slip.write_text(channel, "utf-8")
    staff.clicks("Prepare delivery")
    staff.picks("Delivery method", channel)
    staff.fills("Destination", "Example Motion Labs, Legal")
    staff.clicks("Prepare delivery")
    staff.fills("Dispatch date", now())
    staff.gives_the_file("Proof of dispatch (postal receipt, sent email or screenshot)", slip)
    staff.clicks("Record dispatch")
    staff.fills("Delivery date", now())
    staff.clicks("Record delivery")
    staff.sees("Delivery confirmed", "slip.txt", "雲野")


def a_partial_response_leads_to_a_follow_up(all_: Coalition) -> None:
    staff = all_.staff_at_the_correspondence()
    staff.clicks("Record response")
    staff.fills("Time received", now())
    staff.fills("Response from", "General Counsel")
    staff.fills("Short summary", "Some outputs are filtered now.")
    for choice in staff.page.get_by_label("Partly met").all():
        choice.check()
    staff.clicks("Record response")
    staff.clicks("Next steps")
    staff.sees("Recommended")
    staff.clicks("Prepare follow-up letter")
    staff.fills("New deadline for outstanding demands", f"{datetime.now(UTC) + timedelta(days=60):%Y-%m-%d}")
    staff.clicks("Create draft")
    staff.clicks("Publish revision")
    staff.fills("Changes and reasons", "We ask again.")
    staff.clicks("Publish")
    staff.sees("Follow-up to our letter", "Demand 1 has been only partly met.")


def three_join(all_: Coalition, letter: str) -> list[str]:
    """Their names."""
    staff = all_.staff
    staff.opens(letter)
    staff.clicks("Supplements")
    staff.clicks("Create supplement for these members")
    staff.sees("4 companies", "least 1 member approves")  # One was invited and never answered.
    staff.clicks("Send for signature")
    vote, joiners = staff.page.url, [all_.signatory(act) for act in all_.late]
    for one in joiners:
        one.opens(f"{vote}/sign")
        one.page.get_by_text("About this vote").click()
        one.sees("Original letter")
        one.proves_who_it_is()
        one.clicks("Approve and sign")
        one.sees("This is your receipt.")
    carries(all_, vote)
    return [one.name for one in joiners]


def carries(all_: Coalition, vote: str) -> None:
    all_.staff.opens(vote)
    all_.staff.clicks("Close vote now")
    all_.officer.opens(f"{vote}/countersign")
    all_.officer.page.get_by_label("Your password", exact=True).first.fill(PASSWORD)
    all_.officer.clicks("Countersign and issue")


def the_follow_up_goes_out(all_: Coalition, draft: str) -> Path:
    """Its public edition. Members approve as in any vote; three did so by clicking a moment ago."""
    all_.staff.opens(f"{draft}/rounds/new")
    all_.staff.clicks("Open vote")
    vote = all_.staff.page.url
    for act in _signatories():
        if act.member_id in {one.member_id for one in (*all_.early, *all_.late)} - {all_.leaver.member_id}:
            approve_round(act, vote.rpartition("/")[2])
    carries(all_, vote)
    return publishes(all_)[2]


def one_withdraws(all_: Coalition, letter: str) -> str:
    """Its name."""
    member, staff = all_.signatory(all_.leaver), all_.staff
    member.opens(f"{all_.vote}/withdraw")
    member.proves_who_it_is()
    member.clicks("Withdraw")
    staff.opens(letter)
    staff.clicks("Create supplement")
    staff.proves_who_it_is()
    staff.clicks("Add to register")
    staff.sees("Supplement added to the register.", member.name)
    return member.name


def test_everything_says_the_same(browser: Browser, tmp_path: Path) -> None:
    (tmp_path / "portal").mkdir()
    with site("in the vote", tmp_path / "portal") as portal:
        all_ = Coalition(browser, portal, tmp_path)
        staff_issue_separately(all_)
        letter, first, first_pdf = publishes(all_)
        delivers(all_, "Email")
        delivers(all_, "Registered post")
        a_partial_response_leads_to_a_follow_up(all_)
        follow_up = portal.path("/drafts/*")
        gone = one_withdraws(all_, letter)
        joined = three_join(all_, letter)
        _page, second, second_pdf = publishes(all_)

        said = (
            f"Supplement {second} added 3 members.",
            "1 member has withdrawn",
            "no longer speaks for 1 member",
            "The letter now has the support of 10 members.",
        )
        stranger = all_.stranger
        for pdf, words in ((first_pdf, said), (second_pdf, [f"adds members to letter {first}"])):
            stranger.opens("/verify")
            stranger.gives_the_file("Letter PDF", pdf)
            stranger.clicks("Verify file")
            stranger.sees("This file is genuine", *words)
        for address in (f"/verify/{first}", f"/letters/{first}/press", f"/letters/{first}"):
            stranger.opens(address)
            stranger.sees(*said)
        stranger.sees("8 members approved", gone, *joined)
        axe = (npm_packages() / "axe-core" / "axe.min.js").read_text("utf-8")
        assert pages.axe(stranger.page, axe, first) + pages.check_overflow(stranger.page, first) == []

        printed = strip_whitespace(extract_pdf_text(second_pdf.read_bytes()))
        count = "Members joining: 3. Withdrawn so far: 1. Total as of this supplement: 10."
        assert [one for one in (first, count, *joined) if strip_whitespace(one) not in printed] == []

        fetched = stranger.page.request.get(f"{portal.url}/letters/{first}/press-kit.zip")
        kit = zipfile.ZipFile(io.BytesIO(fetched.body()))
        assert [kit.read(pdf.name) == pdf.read_bytes() for pdf in (first_pdf, second_pdf)] == [True, True]
        records = [json.loads(kit.read(f"{one}.record.public.json")) for one in (first, second)]
        named = [one["names"]["en"] for record in records for one in record["signatories"]["named"]]
        named.remove(gone)
        assert kit.read("signatories.en.txt").decode().splitlines() == named

        logged = defaultdict(list)
        for entry in db.read(log.list_log_entries, _staff(Role.case_manager), limit=200):
            logged[entry.kind].append(entry.content["payload"])
        later, earlier = logged["letters:letter:issued"]
        assert (later["supplements"], later["revision"]) == (first, earlier["revision"])
        assert later["editions"]["public"]["file"] == digest_bytes(second_pdf.read_bytes())
        assert [one["members"] for one in logged["letters:withdrawal:entered"]] == [[all_.leaver.member_id]]
        assert {one["channel"] for one in logged["correspondence:delivery:confirmed"]} == {
            "email",
            "registered_post",
        }

        third_pdf = the_follow_up_goes_out(all_, follow_up)
        assert strip_whitespace("Demand 1 has been only partly met.") in strip_whitespace(
            extract_pdf_text(third_pdf.read_bytes())
        )
        stranger.opens("/verify")
        stranger.gives_the_file("Letter PDF", third_pdf)
        stranger.clicks("Verify file")
        stranger.sees("This file is genuine", f"Follow-up to our letter {first}")
