"""Page loads needed for a whole task, starting from an invitation email or a spreadsheet.

Opening a page counts as one load, and so does submitting a form and receiving the next page.
"""

import csv
import io
import re
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import pytest
import tomli_w
from playwright.sync_api import Browser, Page, Request

from portal import db
from portal.campaigns.participation import answer_invitation
from portal.core.actor import Actor
from portal.core.ids import new_id
from portal.members.invitations.answers import accept_invitation
from portal.members.seats.service import load_seat
from portal.rehearsal import scenario
from tests.application.demo_after_issue import load_example_brief
from tests.browser.site import Site
from tests.journeys.people import Person, open_user_browser
from tests.journeys.setup_steps import (
    EMAIL,
    NAME,
    PASSWORD,
    STAFF_EMAIL,
    create_officer,
    create_staff,
    get_only_id,
    invite_member_to_campaign,
    mailed_link,
    open_vote,
    publish_first_draft,
)
from tests.support.audit.wishes import Wishes
from tests.support.sessions import next_code

pytestmark = [pytest.mark.soak, pytest.mark.browser]

MAX_MEMBER_LOADS = 12
MAX_STAFF_LOADS = 25
WORKS = "作品名,英題,種別,発表年\n星空の灯台,The Starlit Lighthouse,テレビ,2014\n川辺の猫,The Riverside Cat,映画,2018\n"


class Loads:
    """The pages that a browser window has loaded, in order."""

    def __init__(self, page: Page) -> None:
        self.requests: list[str] = []
        page.on("request", self._request)

    def _request(self, request: Request) -> None:
        if (
            request.is_navigation_request()
            and request.redirected_from is None
            and request.frame.parent_frame is None
        ):
            self.requests.append(f"{request.method} {request.url}")

    def __str__(self) -> str:
        return "\n".join(f"{number:3} {load}" for number, load in enumerate(self.requests, 1))


# --- a member -------------------------------------------------------------------------------------


def test_member_goes_from_invitation_to_signature_in_12_page_loads(
    browser: Browser, portal: Site, tmp_path: Path, wishes: Wishes
) -> None:
    """Accept, submit works, read the draft and sign."""
    staff = create_staff()
    create_officer()
    campaign_id = invite_member_to_campaign(staff)
    naoko = open_user_browser(browser, portal.url, name=NAME, email=EMAIL, password=PASSWORD)
    link = mailed_link(portal, EMAIL)
    loads = Loads(naoko.page)
    accept_and_submit_works(naoko, link, tmp_path)
    open_vote(staff, publish_first_draft(staff, campaign_id))
    sign_letter(naoko, wishes)
    print(loads)
    assert naoko.browser_errors == []
    assert len(loads.requests) <= MAX_MEMBER_LOADS, str(loads)


def accept_and_submit_works(naoko: Person, link: str, folder: Path) -> None:
    naoko.opens(link)
    naoko.accepts_invitation()
    naoko.clicks("Open works list")
    table = folder / "works.csv"
    table.write_text(WORKS, encoding="utf-8-sig")
    naoko.uploads_file("File", table)
    naoko.clicks("Preview import")
    naoko.clicks("Import works")
    naoko.clicks("Submit list")
    naoko.chooses("Public")
    naoko.clicks("Submit")
    naoko.sees("2 works submitted")


def sign_letter(naoko: Person, wishes: Wishes) -> None:
    naoko.clicks("Your letters")
    naoko.clicks("Review and sign")
    naoko.sees("Example Motion Labs", "髙橋映像株式会社")
    naoko.chooses("Name us publicly")
    wishes.choose("Takahashi Eizo Inc.", "public")
    naoko.enters_password()
    naoko.clicks("Approve and sign")
    naoko.sees("Your answer has been recorded.", "Signed")


# --- the secretariat ------------------------------------------------------------------------------

KANJI = ("青空", "赤松", "石橋", "海辺", "江戸川", "大月", "風間", "北山", "草原", "光村", "小波", "桜木")
KANA = (
    "アオゾラ",
    "アカマツ",
    "イシバシ",
    "ウミベ",
    "エドガワ",
    "オオツキ",
    "カザマ",
    "キタヤマ",
    "クサハラ",
    "コウムラ",
    "コナミノ",
    "サクラギ",
)
LATIN = (
    "Aozora",
    "Akamatsu",
    "Ishibashi",
    "Umibe",
    "Edogawa",
    "Otsuki",
    "Kazama",
    "Kitayama",
    "Kusahara",
    "Komura",
    "Konamino",
    "Sakuragi",
)
TRADES = (
    ("映像", "エイゾウ", "Eizo", "animation"),
    ("出版", "シュッパン", "Shuppan", "publishing"),
    ("遊戯", "ユウギ", "Games", "games"),
)


def invented_members() -> list[dict[str, str]]:
    """36 companies in both scripts, none of which exists."""
    return [
        {
            "slug": f"{latin}-{trade}".lower(),
            "name_en": f"{latin} {trade} Inc.",
            "name_ja": f"{kanji}{work}株式会社",
            "name_kana": kana + reading,
            "category": category,
            "country": "JP",
            "contact_email": f"legal@{latin}-{trade}.example".lower(),
        }
        for kanji, kana, latin in zip(KANJI, KANA, LATIN, strict=True)
        for work, reading, trade, category in TRADES
    ]


def as_csv(rows: list[dict[str, str]]) -> bytes:
    text = io.StringIO(newline="")
    writer = csv.DictWriter(text, list(rows[0]))
    writer.writeheader()
    writer.writerows(rows)
    return text.getvalue().encode("utf-8-sig")


def test_staff_go_from_member_import_to_open_vote_in_25_page_loads(
    browser: Browser, portal: Site, tmp_path: Path
) -> None:
    """Sign in, import 36 members, invite their users, create the campaign, write, publish and send."""
    staff = create_staff()
    create_officer()
    rows = invented_members()
    assert len({row["slug"] for row in rows}) == 36
    sakura = open_user_browser(
        browser, portal.url, email=STAFF_EMAIL, password=PASSWORD, code=partial(next_code, STAFF_EMAIL)
    )
    loads = Loads(sakura.page)
    sakura.signs_in()
    import_members_and_invite_users(sakura, rows, tmp_path)
    create_campaign_and_invite_all(sakura)
    accept_invitations_and_join(portal, staff, rows)
    write_and_send_letter(sakura, tmp_path)
    print(loads)
    assert sakura.browser_errors == []
    assert get_only_id(portal, "round")
    assert len(loads.requests) <= MAX_STAFF_LOADS, str(loads)


def import_members_and_invite_users(sakura: Person, rows: list[dict[str, str]], folder: Path) -> None:
    table = folder / "members.csv"
    table.write_bytes(as_csv(rows))
    sakura.clicks("Members")
    sakura.clicks("Import members")
    sakura.uploads_file("Member list (CSV, XLSX)", table)
    sakura.clicks("Preview import")
    sakura.clicks("Add members")
    sakura.sees("36 members")
    sakura.clicks("Invite all")
    sakura.enters_password()
    sakura.clicks("Send invitations")
    sakura.sees("36 invitations sent.")


def create_campaign_and_invite_all(sakura: Person) -> None:
    sakura.opens("/letters/new")
    sakura.chooses("Use a template")
    sakura.fills("Recipient", "Example Motion Labs, Inc.")
    sakura.chooses("Collect works lists")
    sakura.clicks("Continue")
    campaign = re.search(r"/campaigns/\w+", sakura.page.url)[0]
    sakura.opens(f"{campaign}/edit")
    sakura.fills("Title (English)", "Fable Video 2: use of members' works")
    sakura.fills("Title (Japanese)", "「Fable Video 2」における会員著作物の利用について")
    sakura.fills("Postal address (optional)", "100 Invention Way\nSample City, CA 90000")
    sakura.clicks("Save")
    sakura.opens(f"{campaign}/invite")
    boxes = sakura.page.locator("main input[type=checkbox]")
    assert boxes.count() == 36
    for box in boxes.all():
        box.check()
    sakura.clicks("Invite selected members")


def accept_invitations_and_join(portal: Site, staff: Actor, rows: list[dict[str, str]]) -> None:
    """Act as each member's user, outside the counted browser: accept the emailed invitation and join."""
    links = {row["contact_email"]: mailed_link(portal, row["contact_email"]) for row in rows}
    campaign_id = get_only_id(portal, "campaign")
    for row in rows:
        anonymous = Actor(
            at=datetime.now(UTC),
            person_id=None,
            person_name="",
            member_id=None,
            roles=frozenset(),
            language="ja",
            address=None,
            user_agent="test",
            request_id=new_id(),
            authority="",
        )
        accepted = db.run(
            accept_invitation,
            anonymous,
            token=links[row["contact_email"]].rsplit("/")[-1],
            name="法務 担当",
            password=PASSWORD,
        )
        seat = db.read(lambda session, _actor, seat_id=accepted.seat_id: load_seat(session, seat_id), staff)
        actor = scenario.actor_for_seat(seat, datetime.now(UTC))
        db.run(answer_invitation, actor, campaign_id=campaign_id, member_id=seat.member_id, join=True)


def write_and_send_letter(sakura: Person, folder: Path) -> None:
    sakura.clicks("Letters")
    sakura.clicks("Write letter")
    brief = folder / "brief.toml"
    brief.write_text(tomli_w.dumps(load_example_brief().as_json()), encoding="utf-8")
    sakura.chooses("Upload a file")
    sakura.uploads_file("Letter file", brief)
    sakura.clicks("Continue")
    sakura.sees("Letter created.")
    sakura.clicks("Upload exhibit files")
    sakura.uploads_exhibit_files(folder, 4)
    sakura.clicks("Add exhibits")
    sakura.sees("4 exhibits added.")
    sakura.clicks("Letters")
    sakura.clicks("Review and send")
    sakura.sees("Signers")
    sakura.clicks("Send for signature")
    sakura.sees("Letter sent for signature.")
