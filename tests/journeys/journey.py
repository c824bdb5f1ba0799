"""A new installation, and users who follow the main path in a browser."""

import re
from datetime import UTC, datetime

from portal.core.i18n.messages import msg
from portal.identity.mfa import totp
from tests.journeys.auditing import NAMING_LABELS
from tests.journeys.counting import CountingUser, Mailboxes
from tests.support.drafting.letters import ENGLISH, JAPANESE
from tests.support.pdf.poppler import extract_pdf_text

PASSWORD = "paper boats under the bridge"
SIGNERS = {
    "aiko@harbour.example": "Harbour Press Co., Ltd., Aiko Mori",
    "sam@northgate.example": "Northgate Printers Ltd, Sam Okafor",
    "helene@phare.example": "Éditions du Phare SARL, Hélène Marchand",
}
LATE_EMAIL, LATE_COMPANY = "ren@kumo.example", "Kumo Books Inc."
UNDATED_JAPANESE = JAPANESE.partition("\n\n")[2]
PHONE = {"width": 390, "height": 844}
NEW_LETTER = "/letters/new"
SIGN_LINK, CODE = r"https?://\S+/sign/\S+", r"(?m)^\s*\d{6}\s*$"


class Journey:
    """An installation, its mail and its users. With ``plain``, they use the keyboard and no JavaScript."""

    def __init__(self, browser, portal, folder, language, wishes, *, plain):
        self.browser, self.portal, self.folder = browser, portal, folder
        self.language, self.plain, self.wishes = language, plain, wishes
        self.mail, self.users = Mailboxes(portal.data / "outbox"), []
        self.axe = not plain

    def add_user(self, email, *, checked=True, language=None, **options):
        """Return a user with a new browser. With *checked*, axe checks each page unless ``plain`` is set."""
        language = language or self.language
        context = self.browser.new_context(
            locale=language, java_script_enabled=not self.plain, reduced_motion="reduce", **options
        )
        context.set_default_timeout(60_000)
        self.users.append(CountingUser(context.new_page(), email, language, self.plain, self.axe and checked))
        return self.users[-1]

    def set_up(self, *, officer=None):
        """Create the portal, and return the secretary on the home page."""
        secretary = self.create_portal(officer=officer)
        secretary.open(secretary.page.url.partition(NEW_LETTER)[0])
        return secretary

    def create_portal(self, *, officer=None):
        """Follow the setup link, and return the secretary on New letter."""
        secretary = self.add_user("sakura@printers.example")
        secretary.open(re.search(r"https?://\S+/setup/\S+", self.portal.output)[0])
        secretary.fill("Your full name", "Sakura Kumono")
        secretary.fill("Your email address", secretary.email)
        secretary.enter_credential("Choose a password", PASSWORD)
        secretary.fill("Association name", "Fictional Printers Guild")
        secretary.fill("Countersigner’s job title", "Secretary General")
        if officer:
            secretary.tick("Someone else")
            for label, text in (("Their full name", "Makoto Hoshikawa"), ("Their email address", officer)):
                # In Japanese, the secretary's own field can have the same label.
                secretary.page.get_by_label(secretary.translate(label), exact=True).last.fill(text)
        secretary.press("Create portal")
        enrol_authenticator(secretary)
        return secretary

    def start_letter(self, secretary, *, works=False, text=ENGLISH):
        letter = self.folder / "letter.md"
        letter.write_text(UNDATED_JAPANESE if self.language == "ja" else text, "utf-8")
        if NEW_LETTER not in secretary.page.url:
            secretary.press("New letter")
        secretary.fill("Recipient", "Harbour Commission")
        if self.plain:
            secretary.fill("Paste your letter", letter.read_text("utf-8"))
        else:
            secretary.tick("Upload a file")
            secretary.find_field("Letter file").set_input_files(letter)
        if works:
            secretary.tick("Collect works lists")
        secretary.press("Continue")

    def send_letter(self, secretary, signers, *, works=False, style=None, text=ENGLISH, directory=SIGNERS):
        self.start_letter(secretary, works=works, text=text)
        secretary.fill(
            "Signers, one per line", "\n".join(f"{directory[email]}, {email}" for email in signers)
        )
        secretary.press("Continue")
        secretary.fill("Personal message (optional)", "Please reply this week.")
        if style:
            field = secretary.find_field("Signatory list format")
            for summary in field.locator("xpath=ancestor::details[not(@open)]/summary").element_handles():
                summary.click()
            field.select_option(style)
        secretary.press("Send for signature")

    def choose_naming(self, user, company, naming="public"):
        user.tick(NAMING_LABELS[naming])
        self.wishes.choose(company, naming)

    def sign_in_with_code(self, email, *, checked=False):
        member = self.add_user(email, checked=checked, viewport=PHONE)
        member.open(f"{self.portal.url}/sign-in")
        member.page.locator("main input[name=email]").first.fill(email)
        member.press("Email me a code")
        member.enter_credential("Ten-digit code", self.mail.take(email, r"(?m)^\s*\d{10}\s*$")[0])
        member.press("Sign in")
        return member

    def open_link(self, email, *, checked=False):
        """Open the oldest unread personal link on a phone, and return its user."""
        member = self.add_user(email, checked=checked, viewport=PHONE)
        member.link = self.mail.take(email, SIGN_LINK)[0]
        member.open(member.link)
        return member

    def enter_code(self, user, button="Continue"):
        user.enter_credential("Six-digit code", self.mail.take(user.email, CODE)[0])
        user.press(button)

    def sign(self, email, *, works=False, checked=False, naming="public", subject=""):
        member = self.add_user(email, checked=checked, viewport=PHONE)
        subject = subject or msg("Please review and sign: %(subject)s", subject="").render(self.language)
        member.open(self.mail.take(email, SIGN_LINK, subject=subject.strip())[0])
        if works:
            member.press("Upload your works list")
            member.enter_credential("Six-digit code", self.mail.take(email, CODE)[0])
            table = self.folder / "works.csv"
            table.write_text("Title,Type,Year\nThe Lighthouse Keeper,anime,2014\n")
            member.find_field("Works list").set_input_files(table)
            member.press("Continue")
            member.see("The Lighthouse Keeper")
        member.fill("Your job title", "General Counsel")
        self.choose_naming(
            member, LATE_COMPANY if email == LATE_EMAIL else SIGNERS[email].rpartition(", ")[0], naming
        )
        member.press("Approve and sign")
        if not works:
            self.enter_code(member, "Confirm and sign")
        member.see("Your answer has been recorded.")
        return member.take_counts()

    def countersign(
        self, officer, *, subject="", mistype=False, by_email=True, button="Countersign and issue"
    ):
        if by_email:
            officer.open(self.mail.take(officer.email, r"https?://\S+/rounds/\w+", subject=subject)[0])
        if mistype:
            officer.enter_credential("Your password", PASSWORD[:-1])
            officer.press(button)
            assert officer.problems.pop().startswith("422 ")
        officer.enter_credential("Your password", PASSWORD)
        officer.press(button)
        if button == "Countersign and add":  # The copy with the late signer is now the main download.
            return self._read_letter(officer, "Sealed original (PDF)")
        return self._read_letter(officer)

    def download(self, secretary):
        secretary.open(self.mail.take(secretary.email, r"https?://\S+/issues/\w+")[0])
        return self._read_letter(secretary)

    def _read_letter(self, user, label="Download letter (PDF)"):
        return extract_pdf_text(user.download(label, self.folder / "letter.pdf").read_bytes())


def enrol_authenticator(user):
    user.secret = user.page.locator("code.secret").inner_text().replace("-", "")
    code = totp.generate_code(user.secret, totp.get_time_step(datetime.now(UTC)))
    user.enter_credential("6-digit verification code", code)
    user.press("Verify and continue")
