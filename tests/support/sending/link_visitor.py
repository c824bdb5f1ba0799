"""A signer who follows a personal link through the stages of a letter."""

import io
from datetime import timedelta

import pytest

from portal import db
from portal.drafting.imports.reader import import_text
from portal.sending import service as sending
from portal.sending.drafts import create_letter
from portal.sending.signers import read_signer_table
from tests.support.arguments import circulation_arguments
from tests.support.html_checks import ValidatingClient
from tests.support.queued_mail import find_last
from tests.support.scenarios.office import LETTER, LINES
from tests.support.sessions import restore_step_up
from tests.support.signing import SignerBrowser

JANE, YAMADA = "jane@acme.example", "yamada@aozora.example"


class LinkVisitor(SignerBrowser):
    """A new browser, and the last link that was emailed to the address."""

    def __init__(self, app, address=JANE):
        super().__init__(ValidatingClient(app))
        self.address, self.link = address, find_last(address, r"/sign/[\w-]+")
        self.open(self.link)

    @property
    def text(self):
        """The text of the page's content. Inline markup does not split it."""
        return " ".join(self.html.find(".//main").text_content().split())

    def enter_code(self, label="Continue"):
        return self.press(label, email_code=find_last(self.address, r"(?m)^\s*(\d{6})\s*$"))

    def start_session(self):
        return self.force(self.link, task="view").enter_code()

    def sign(self):
        return self.press("Approve and sign", title="Counsel").enter_code("Confirm and sign")

    def upload(self):
        file = io.BytesIO(b"Title\nCloud Station\nPaper Moon"), "works.csv"
        self.press("Upload", file=file)
        assert len(self.html.xpath("//form[@id='import']//input[@name='csrf_token']")) == 1
        return self.press("Submit this list")


@pytest.fixture
def letter(app, office):
    """Return the `Office`, with a letter that collects works lists and with step-up checks enabled."""
    imported = import_text(LETTER, markdown=True)
    addressee = {"names": {"en": "Ministry"}}
    office.letter = db.run(
        create_letter, office.staff, addressee=addressee, imported=imported, collects_works=True
    )
    restore_step_up(app)
    return office


def circulate(office, lines=LINES, **changes):
    arguments = {"message": "Thoughts?", "deadline": office.staff.at + timedelta(days=3), **changes}
    signers = read_signer_table(lines).signers
    db.run(
        sending.circulate_letter,
        office.staff,
        letter_id=office.letter.id,
        signers=signers,
        **circulation_arguments(**arguments),
    )


def revise(office, **changes):
    office.edit("keep the fees", "cut the fees")
    return office.send(note="The board asked for more.", **changes)
