"""What staff and signers do on the pages. Any field that is not named here keeps its default."""

import re
from collections.abc import Collection
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from urllib.parse import urljoin, urlsplit

import pyotp

from tests.support.client import get_text
from tests.support.pdf_files import make_pdf
from tests.walk.browser import Offer, OfferBrowser, Page, Upload
from tests.walk.case.visits import ZONE, GoalMissed, address
from tests.walk.installation import Installation, Mail
from tests.walk.people import PASSWORD
from tests.walk.readers.model import PUBLIC, RECIPIENT, Entries, Prompts
from tests.walk.readers.plots import Recipient

SECRETARY = "secretary@guild.example"
_SEND = "^Send (letter|email|to the test inbox)"
_CONTINUE = "^(Continue|Choose signers)$"
_BODY = """Dear Sir or Madam,

Our members believe that the fees are too high. We ask you to:

1. Name a contact.

Yours faithfully,
"""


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
    def find_link(self, title: str) -> str | None:
        """Return the path of the newest personal link to the case with this title."""
        mails = (mail for mail in self.post.list_inbox(self.email) if title in mail.subject + mail.text)
        links = (link for mail in mails for link in mail.links)
        return next((link.path for link in links if link.path.startswith("/sign/")), None)

    def enter(self, title: str) -> bool:
        """Open the newest link to a case, with its code if needed. Return False unless it works."""
        path = self.find_link(title)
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

    def visit(self, title: str, path: str) -> None:
        if not self.enter(title):
            raise GoalMissed(f"{self.email} has no link that works")
        self.open(path)

    def sign(self, title: str, status: str, naming: str) -> None:
        self.visit(title, f"{status}/sign")
        naming = None if self.read_default("naming") else naming
        self.press("^Approve and sign", naming=naming, title="Counsel")
        self._enter_code()
        self.require_completion("sign")

    def decline(self, title: str, status: str) -> None:
        self.visit(title, f"{status}/sign")
        self.press("^Send answer", decision="decline", title="Counsel")
        self._enter_code()
        self.require_completion("decline")

    def withdraw(self, title: str, status: str) -> None:
        self.visit(title, f"{status}/withdraw")
        self.press("^Withdraw$")
        self._enter_code()
        self.require_completion("withdraw")

    def remove_name(self, title: str, issue: str) -> None:
        self.visit(title, f"{issue}/name")
        self.press("^Remove name")
        self._enter_code()
        self.require_completion("remove the name")


class Secretary(User):
    case: str
    """The path of the first case."""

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

    def write_letter(self, title: str, recipients: Collection[Recipient]) -> str:
        """Draft the first letter, and return its path."""
        self.open("/letters/new")
        draft = self._paste(title, recipients)
        self.open(f"{draft}/edit")
        self.case = re.search(r"/campaigns/\w+", " ".join(self.page.tree.xpath("//a/@href")))[0]
        return draft

    def write_another_letter(self, title: str, recipients: Collection[Recipient]) -> str:
        """Draft a letter to some of the case's recipients, and return its path."""
        self.open(f"{self.case}/letters/new")
        return self._paste(title, recipients, is_same_recipient="yes")

    def write_to_someone_else(self, status: str, title: str, recipient: Recipient) -> str:
        self.open(status)
        self.press("^Write to someone else")
        return self._paste(title, [recipient])

    def _paste(self, title: str, recipients: Collection[Recipient], **answers: str) -> str:
        head = f"{datetime.now(ZONE):%-d %B %Y}\n\n{_format_address(recipients)}\n\nRe: {title}"
        self.press(_CONTINUE, text=f"{head}\n\n{_BODY}")
        if self.path.endswith("/letters/new"):
            self.complete(_CONTINUE, **answers)
        return self._find_draft()

    def _find_draft(self) -> str:
        return re.search(r"/drafts/\w+", self.path)[0]

    def add_enclosure(self, title: str, edition: str, mention: str | None) -> None:
        self.open(f"{self.case}/exhibits/new")
        self._add_exhibit(title, mention, addressee_only="y" if edition == RECIPIENT else None)

    def _add_exhibit(self, title: str, mention: str | None = None, **entries: str | None) -> None:
        content = make_pdf(f"The text of {title} is about {mention or 'fees'}.")
        self.complete("^Add$", title_en=title, file=("enclosure.pdf", content), **entries)

    def start_follow_up(self, issue: str) -> str:
        self.open(f"{issue}/follow-up")
        self.complete("^Create draft", deadline=f"{datetime.now(UTC) + timedelta(days=60):%Y-%m-%d}")
        return self._find_draft()

    def drop_recipients(self, draft: str, remaining: Collection[Recipient]) -> None:
        self.open(f"{draft}/edit")
        self.press("^Save$", block_en=_format_address(remaining))
        self.complete("^Save$", is_same_recipient="yes")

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
        self.press("^Send for signature", threshold="no minimum", accept_address="y")
        if self.path.endswith("/review"):  # Changed options are shown once more.
            self.press("^Send for signature", accept_address="y")
        self.require_completion("send for signature")
        return ticked

    def issue(self, status: str) -> str:
        """Close signing and countersign. Return the path of the issued document."""
        self.open(status)
        if self.page.find_offer("^Close signing"):
            self.complete("^Close signing")
        self.complete("^Countersign", keep=self.page.tree.xpath("//input[@name='keep'][@required]/@value"))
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

    def email_letter(self, issue: str, entries: Entries, *, is_further: bool) -> Prompts:
        """Add a line to each proposed note, and send, unless the page asks about something withheld."""
        path = f"{issue}/send?again=1" if is_further else f"{issue}/send"
        self.open(path)
        untouched = self.find(_SEND)
        exhibits = self._enclose(entries.enclosure, path) if entries.enclosure else None
        if entries.edition == PUBLIC:
            self.press("^Attach the public edition")
        notes = {"note": entries.full_note} | ({"copy_note": entries.copy_note} if entries.cc else {})
        notes = {name: f"{self.read_default(name)[0]}\n\n{text}" for name, text in notes.items()}
        default = re.findall(r"[^\s,]+", self.read_default("to")[0]) if entries.keeps_default else []
        to = default or entries.to
        self.press(_SEND, to=", ".join(to), cc=entries.cc, exhibits=exhibits, **notes)
        if new_readers := self.page.tree.xpath("//input[@name='new_readers'][not(@checked)]/@value"):
            dropped = {entries.outsider} & set(new_readers)
            self.press(
                _SEND,
                to=", ".join(one for one in to if one not in dropped),
                new_readers=[one for one in new_readers if one not in dropped],
            )
        if is_stopped := self._asks_about_secret():  # The page keeps what was typed, until it is undone.
            keep = untouched.form.get("data-keeps-entries")
            self.browser.submit(replace(untouched, url=urljoin(untouched.url, keep)), {}, {})
        else:
            self.require_completion("email the letter")
        return Prompts(tuple(default), tuple(new_readers), is_stopped)

    def _asks_about_secret(self) -> bool:
        return bool(self.page.tree.xpath("//*[@name='keep_passages' or @name='accept_withheld']"))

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

    def record_reply(self, issue: str, name: str, file: Upload) -> str:
        """Return the path of the reply's file."""
        self.post.installation.wait(timedelta(minutes=1))  # The form has the time to the minute.
        self.open(f"{issue}/responses/new")
        choices = self.page.tree.xpath("//main//input[@type='radio' or @type='checkbox']")
        values = {one.name: "refused" for one in choices if one.name.startswith("demand_")}
        self.complete(
            "^Record response",
            received_at=f"{datetime.now(ZONE):%Y-%m-%dT%H:%M}",
            from_text="The Commissioner",
            summary=f"This is the summary of {name}.",
            file=file,
            **values,
        )
        return self.find(re.escape(file[0])).path

    def share_reply(self, file_path: str, *, with_file: bool) -> None:
        """If the page asks about the file, share the reply without it."""
        path = file_path.replace("/file", "/share")
        self.open(path)
        self.press("^Share with signatories", is_file_shared="y" if with_file else None)
        if self._asks_about_secret():
            self.open(path)
            self.press("^Share with signatories")
        self.require_completion("share the reply")


def _format_address(recipients: Collection[Recipient]) -> str:
    return "\n\n".join(recipient.block for recipient in recipients)


def _name(email: str) -> str:
    return f"Aiko {email.partition('@')[0].title()} Mori"
