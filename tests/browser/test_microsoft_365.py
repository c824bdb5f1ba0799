"""An administrator connects Microsoft 365, and a whole letter is requested, signed and sent through it."""

import html
import re
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect

from tests.journeys.counting import MAIL_TIMEOUT, CountingUser
from tests.journeys.journey import PASSWORD, Journey
from tests.support.audit.wishes import Wishes
from tests.support.microsoft import Mail, MicrosoftMock, use_microsoft
from tests.support.servers import running_portal

pytestmark = pytest.mark.browser

SIGNER = "aiko@harbour.example"
TO = ["clerk@commission.example", "chair@commission.example"]
CC = ["counsel@commission.example", "archive@printers.example"]
SUBJECT = "Harbour fees – 港湾使用料の改定に関する要望書"
NOTE = ("Dear Commissioner, fees < costs & “fair” terms, please.", "髙橋様、要望書をお送りいたします。")


def read_text(mail: Mail) -> str:
    """Return the text that a reader sees, followed by the targets of the links."""
    if mail.body_type == "text":
        return mail.body
    visible = re.sub(r"(?s)<head>.*?</head>|<[^>]+>", "\n", mail.body)
    return html.unescape("\n".join([visible, *re.findall(r'href="([^"]+)"', mail.body)]))


@dataclass
class DeliveredMail:
    """The counterpart of `tests.journeys.counting.Mailboxes` for mail that the mock has delivered."""

    microsoft: MicrosoftMock
    taken: dict[int, str] = field(default_factory=dict)
    """The links and codes that were read, by the number of their delivery."""

    def take(self, address: str, pattern: str, *, subject: str = "") -> tuple[str, Mail]:
        until = time.monotonic() + MAIL_TIMEOUT
        while time.monotonic() < until:
            for number, delivery in enumerate(self.microsoft.delivered):
                mail = delivery.mail
                is_wanted = number not in self.taken and delivery.recipient == address
                if is_wanted and subject in mail.subject and (match := re.search(pattern, read_text(mail))):
                    self.taken[number] = match[0].strip()
                    return self.taken[number], mail
            time.sleep(0.1)
        raise AssertionError(f"no mail to {address} matches {pattern}")


@pytest.fixture
def microsoft(monkeypatch: pytest.MonkeyPatch) -> Iterator[MicrosoftMock]:
    with use_microsoft(monkeypatch) as mock:
        yield mock


@pytest.fixture
def journey(browser: Browser, microsoft: MicrosoftMock, tmp_path: Path, language: str) -> Iterator[Journey]:
    with running_portal(tmp_path / "data", fast=True, microsoft_url=microsoft.url) as portal:
        journey = Journey(browser, portal, tmp_path, language, Wishes(), plain=False)
        journey.mail = DeliveredMail(microsoft)
        yield journey


def connect_mailbox(secretary: CountingUser, microsoft: MicrosoftMock) -> None:
    secretary.press("Set up an email server")
    secretary.press("Microsoft 365")
    microsoft.redirect_uris.append(secretary.page.locator("#redirect-uri").inner_text())
    secretary.fill("Directory (tenant) ID", microsoft.tenant)
    secretary.fill("Application (client) ID", microsoft.client_id)
    secretary.fill("Client secret", microsoft.client_secret)
    secretary.enter_credential("Your password", PASSWORD)
    secretary.press("Save and continue")
    secretary.find_control("Sign in to the mailbox").click()
    secretary.page.get_by_role("button", name="Accept").click()
    secretary.see(microsoft.address)
    secretary.press("Use this mailbox")
    secretary.see("Bounces arrive in that mailbox. The portal does not read it, so check it after sending.")


def send_to_recipients(secretary: CountingUser) -> None:
    secretary.press("Send to recipient")
    secretary.fill("To", ", ".join(TO))
    secretary.fill("Cc (optional)", ", ".join(CC))
    secretary.fill("Subject", SUBJECT)
    secretary.fill("Cover note", "\n\n".join(NOTE))
    secretary.press("Send letter")
    for address in TO + CC:
        delivery = secretary.page.locator("#issued-letter").get_by_role("listitem").filter(has_text=address)
        expect(delivery).to_contain_text(secretary.translate("Sent"), timeout=MAIL_TIMEOUT * 1000)


def list_files(mail: Mail) -> list[tuple[str, bytes]]:
    return [(file.content_type, file.content) for file in mail.attachments]


def fetch_edition(secretary: CountingUser, edition: str) -> bytes:
    return secretary.page.request.get(f"{secretary.page.url}/{edition}/letter.pdf").body()


@pytest.mark.parametrize(
    ("language", "letter_subject"),
    [("en", "Harbour fees for 2027"), ("ja", "港湾使用料の改定に関する要望書")],
    ids=["en", "ja"],
)
def test_letter_is_requested_signed_and_delivered_through_connected_mailbox(
    journey: Journey, microsoft: MicrosoftMock, letter_subject: str
) -> None:
    secretary = journey.set_up()
    connect_mailbox(secretary, microsoft)
    secretary.axe = False

    secretary.open(journey.portal.url)
    journey.send_letter(secretary, [SIGNER])
    journey.sign(SIGNER)
    links_and_codes = list(journey.mail.taken.values())
    assert "Harbour Press" in journey.countersign(secretary)
    send_to_recipients(secretary)
    secretary.press("All files")

    for address in CC:
        (copy,) = microsoft.mail_to(address)
        assert (copy.to, copy.cc, copy.bcc, copy.subject) == (CC, [], [], SUBJECT)
        assert list_files(copy) == [("application/pdf", fetch_edition(secretary, "public"))]
    for address in TO:
        (letter,) = microsoft.mail_to(address)
        assert (letter.to, letter.cc, letter.bcc, letter.subject) == (TO, [], [], SUBJECT)
        assert all(paragraph in read_text(letter) for paragraph in NOTE)
        assert list_files(letter) == [("application/pdf", fetch_edition(secretary, "addressee"))]
    request = microsoft.mail_to(SIGNER)[0]
    assert "Please reply this week." in read_text(request)
    assert letter_subject in request.subject
    assert letter_subject in read_text(request)
    assert request.reply_to == letter.reply_to == [secretary.email]
    _, issued = journey.mail.take(SIGNER, "/download/")
    assert list_files(issued) == [("application/pdf", fetch_edition(secretary, "public"))]

    assert len(links_and_codes) == 2
    kept = "\n".join(f"{mail.subject}\n{read_text(mail)}" for mail in microsoft.sent_items)
    assert [secret for secret in links_and_codes if secret in kept] == []
    assert [mail.subject for mail in microsoft.sent_items if mail not in (letter, copy)] == []
    assert [problem for user in journey.users for problem in user.problems] == []
