"""What staff and signers do on the pages. Any field that is not named here keeps its default."""

import re
from collections.abc import Collection
from datetime import UTC, datetime, timedelta
from urllib.parse import urlsplit

import pyotp

from tests.support.client import get_text
from tests.support.pdf_files import make_pdf
from tests.walk.browser import Offer, OfferBrowser, Page, Upload
from tests.walk.case.visits import ZONE, GoalMissed, address
from tests.walk.installation import Installation, Mail
from tests.walk.people import PASSWORD
from tests.walk.readers.model import PUBLIC, Entries

SECRETARY = "secretary@guild.example"
_SEND = "^Send (letter|email|to the test inbox)"
_LETTER = "# Harbour fees\n\nOur members believe that the fees are too high.\n\n1. Name a contact.\n"


class Post:
    """Every email that the installation has sent."""

    def __init__(self, installation: Installation) -> None:
        self.installation = installation
        self.mails: list[Mail] = []

    def collect(self) -> None:
        self.mails += self.installation.run_worker()

    def list_inbox(self, email: str) -> list[Mail]:
        """Return the emails to an address, newest first."""
        self.collect()
        return [mail for mail in reversed(self.mails) if mail.to == email]


class User:
    """A browser with one tab."""

    page: Page

    def __init__(self, post: Post, email: str) -> None:
        self.post, self.email, self.browser = post, email, OfferBrowser(post.installation.app)

    @property
    def path(self) -> str:
        return urlsplit(self.page.url).path

    def open(self, path: str) -> None:
        self.page = self.browser.follow(address(path))

    def find(self, label: str) -> Offer:
        if not (offer := self.page.find_offer(label)):
            labels = list(dict.fromkeys(offer.label for offer in self.page.offers))
            raise GoalMissed(f"{self.email} finds no “{label}” on {self.path} ({self.page}), only {labels}")
        return offer

    def read_default(self, name: str) -> list[str]:
        """Return what the first form with this field would submit for it."""
        fields = (field for offer in self.page.offers if offer.is_post for field in offer.fields)
        return next((field.default for field in fields if field.name == name), [])

    def press(self, label: str, /, **entries: str | list[str] | Upload | None) -> None:
        """Follow a link, or submit a form. An entry of None keeps the default."""
        offer = self.find(label)
        if offer.form is None:
            self.page = self.browser.follow(offer)
            return
        files = {name: entry for name, entry in entries.items() if isinstance(entry, tuple)}
        values = {
            name: [entry] if isinstance(entry, str) else entry
            for name, entry in ({"password": PASSWORD} | entries).items()
            if isinstance(entry, str | list)
        }
        self.page = self.browser.submit(offer, values, files)

    def complete(self, label: str, /, **entries: str | list[str] | Upload | None) -> None:
        """Submit a form, which must be accepted."""
        self.press(label, **entries)
        self.require_completion(label)

    def require_completion(self, action: str) -> None:
        if not self.page.is_completion:
            raise GoalMissed(f"{self.email} could not complete “{action}” on {self.path}: {self.page}")

    def download(self, path: str) -> bytes:
        return self.browser.download(address(path))


class Signer(User):
    def enter(self) -> bool:
        """Open the newest personal link, with its code if needed. Return False unless it works."""
        links = (link for mail in self.post.list_inbox(self.email) for link in mail.links)
        path = next((link.path for link in links if link.path.startswith("/sign/")), None)
        if path is None:
            return False
        self.open(path)
        if self.page.status == 429:  # Everyone shares one IP address, and former signers try ended links.
            self.post.installation.wait(timedelta(minutes=1))
            self.open(path)
        if self.page.status in {404, 410}:
            return False
        if self.page.is_error:
            raise GoalMissed(f"{self.email} could not open a link: {self.page}")
        buttons = (offer for offer in self.page.offers if offer.element.get("value") == "view")
        if button := next(buttons, None) or self.page.find_offer("^Email me a code"):
            self.page = self.browser.submit(button, {}, {})
            self._enter_code()
        return True

    def _enter_code(self) -> None:
        if self.page.tree.xpath("//input[@name='email_code']"):
            code = next(mail.code for mail in self.post.list_inbox(self.email) if mail.code)
            self.press("^(Continue|Confirm and)", email_code=code)

    def _open_round(self, status: str, page: str) -> None:
        if not self.enter():
            raise GoalMissed(f"{self.email} has no link that works")
        self.open(f"{status}/{page}")

    def sign(self, status: str, naming: str) -> None:
        self._open_round(status, "sign")
        naming = None if self.read_default("naming") else naming
        self.press("^Approve and sign", naming=naming, title="Counsel")
        self._enter_code()
        self.require_completion("sign")

    def decline(self, status: str) -> None:
        self._open_round(status, "sign")
        self.press("^Send answer", decision="decline", title="Counsel")
        self._enter_code()
        self.require_completion("decline")

    def withdraw(self, status: str) -> None:
        self._open_round(status, "withdraw")
        self.press("^Withdraw$")
        self._enter_code()
        self.require_completion("withdraw")


class Secretary(User):
    case: str
    """The path of the case."""

    def set_up(self, signers: dict[str, str]) -> None:
        """Create the association, and import each company with its signer."""
        self.open(self.post.installation.print_setup_link().path)
        self.press(
            "^Create portal",
            association="Harbour Guild",
            name="Jill Harcourt",
            email=self.email,
            officer_title="Chair",
            timezone=ZONE.key,
        )
        secret = re.sub(r"\W", "", self.page.find_texts("//code[contains(@class, 'secret')]")[0])
        (field,) = self.page.tree.xpath("//input[@autocomplete='one-time-code']/@name")
        self.press("^Verify and continue", **{field: pyotp.TOTP(secret).now()})
        rows = (f"{company},{_name(email)},{email},en" for company, email in signers.items())
        self.open("/members/import")
        self.press("^Preview import", lines="\n".join(["Company,Contact,Email,Language", *rows]))
        self.complete("^Add members")
        self._companies = {company: self.find(f"^{company}").path for company in signers}

    def write_letter(self, enclosure: str) -> None:
        """Draft the first letter with an enclosure, and stop on Signers."""
        self.open("/letters/new")
        self.press("^(Continue|Choose signers)$", addressee="Harbour Commission", text=_LETTER)
        if self.path == "/letters/new":
            self.complete("^(Continue|Choose signers)$")
        signers = self.path
        self.open(signers.replace("/signers", "/edit"))
        self.case = re.search(r"/campaigns/\w+", " ".join(self.page.tree.xpath("//a/@href")))[0]
        self.open(f"{self.case}/exhibits/new")
        self._add_exhibit(enclosure)
        self.open(signers)

    def _add_exhibit(self, title: str) -> None:
        self.complete("^Add$", title_en=title, file=("enclosure.pdf", make_pdf(f"The text of {title}")))

    def start_follow_up(self, issue: str) -> None:
        self.open(f"{issue}/follow-up")
        self.complete("^Create draft", deadline=f"{datetime.now(UTC) + timedelta(days=60):%Y-%m-%d}")
        self.open(re.search(r"/drafts/\w+", self.path)[0] + "/signers")

    def start_supplement(self, status: str) -> None:
        self.open(status)
        self.press("^Add signers")

    def request_signatures(self, *, add: Collection[str], omit: Collection[str] = ()) -> set[str]:
        """Send from Signers, and return the companies that were ticked there. The tab ends on Status."""
        ticked, values = set(), {}
        for box in self.page.tree.xpath("//ul[@class='signer-list']/li/div[1]/input[@type='checkbox']"):
            company = get_text(box.label)
            values.setdefault(box.name, [])
            if (box.checked or company in add) and company not in omit:
                ticked.add(company)
                values[box.name].append(box.get("value"))
        self.complete("^Continue$", **values)
        self.press("^Send for signature", threshold="no minimum")
        if self.path.endswith("/review"):  # Changed options are shown once more.
            self.press("^Send for signature")
        self.require_completion("send for signature")
        return ticked

    def issue(self, status: str) -> str:
        """Close signing and countersign. Return the path of the issued document."""
        self.open(status)
        if self.page.find_offer("^Close signing"):
            self.complete("^Close signing")
        self.complete("^Countersign")
        self.post.collect()
        self.open(status)
        return self.find("^All files").path

    def publish(self, status: str) -> None:
        self.open(status)
        self.complete("^Publish")

    def withdraw(self, issue: str) -> None:
        self.open(issue)
        self.complete("^Withdraw (letter|supplement)", reason="It was issued in error.")

    def make_signer(self, company: str, email: str) -> None:
        self.open(self._companies[company])
        self.press("^Add colleague")
        self.complete("^Add colleague", name=_name(email), email=email)
        self.press(f"^Make signer.*{_name(email)}")
        self.complete("^Make signer")

    def remove_and_add_signer(self, company: str, former: str, email: str) -> None:
        self.open(self._companies[company])
        self.press(f"^Remove.*{_name(former)}")
        self.complete("^Remove person", successor="nobody")
        self.press("^Add signer")
        self.complete("^Add signer", name=_name(email), email=email)

    def message_signatories(self, status: str, note: str, *, to_unanswered: bool) -> None:
        self.open(status)
        self.press("^Email the signatories")
        self.press("^Preview", message_en=note, to_unanswered="y" if to_unanswered else None)
        self.complete("^Send message")

    def email_letter(self, issue: str, entries: Entries, *, is_further: bool) -> bool:
        """Add a line to each proposed note, and send. Return whether the page asked about a new reader."""
        path = f"{issue}/send?again=1" if is_further else f"{issue}/send"
        self.open(path)
        exhibits = self._enclose(entries.enclosure, path) if entries.enclosure else None
        if entries.edition == PUBLIC and self.page.find_offer("^Attach the public edition"):
            self.press("^Attach the public edition")
        notes = {"note": entries.note} | ({"copy_note": entries.copy_note} if entries.cc else {})
        notes = {name: f"{self.read_default(name)[0]}\n\n{text}" for name, text in notes.items()}
        self.press(_SEND, to=entries.to, cc=entries.cc, exhibits=exhibits, **notes)
        if new_readers := self.page.tree.xpath("//input[@name='new_readers'][not(@checked)]/@value"):
            self.press(_SEND, new_readers=new_readers)
        self.require_completion("email the letter")
        return bool(new_readers)

    def _enclose(self, title: str, path: str) -> list[str]:
        """Add a PDF from Write again, and return the exhibits to tick there."""
        self.press("(?i)(enclose|attach) another PDF")
        if not self.page.find_offer("^Add$"):
            self.press("^Add (an )?exhibit")
        self._add_exhibit(title)
        if not self.page.find_offer(_SEND):
            self.open(path)
        (field,) = (field for field in self.find(_SEND).fields if field.name == "exhibits")
        return sorted({*field.default, field.find_option(title)})

    def record_reply(self, issue: str, name: str, content: bytes, *, is_shared: bool) -> str:
        """Return the path of the reply's file."""
        self.post.installation.wait(timedelta(minutes=1))  # The form has the time to the minute.
        self.open(f"{issue}/responses/new")
        choices = self.page.tree.xpath("//main//input[@type='radio' or @type='checkbox']")
        values = {one.name: "refused" for one in choices if one.name.startswith("demand_")}
        self.complete(
            "^Record response",
            received_at=f"{datetime.now(ZONE):%Y-%m-%dT%H:%M}",
            from_text="The Commissioner",
            summary="They will think about it.",
            file=(name, content),
            **values,
        )
        path = self.find(re.escape(name)).path
        if is_shared:
            self.open(path.replace("/file", "/share"))
            self.complete("^Share with signatories", is_file_shared="y")
        return path


def _name(email: str) -> str:
    return f"Aiko {email.partition('@')[0].title()} Mori"
