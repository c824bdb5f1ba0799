"""A signer who follows a personal link through the stages of a letter."""

import io

import pytest

from tests.support.html_checks import ValidatingClient
from tests.support.issuing import preview_record
from tests.support.queued_mail import find_last
from tests.support.scenarios.office import JANE, list_rounds
from tests.support.sessions import restore_step_up
from tests.support.signing import SignerBrowser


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

    def sign(self, **fields):
        return self.press("Approve and sign", **{"title": "Counsel"} | fields).enter_code("Confirm and sign")

    def upload(self):
        file = io.BytesIO(b"Title\nCloud Station\nPaper Moon"), "works.csv"
        self.press("Upload", file=file)
        assert len(self.html.xpath("//form[@id='import']//input[@name='csrf_token']")) == 1
        return self.press("Submit this list")


@pytest.fixture
def letter(app, office):
    """Return the `Office`, with a letter that collects works lists and with step-up checks enabled."""
    restore_step_up(app)
    return office.start_letter(collects_works=True)


@pytest.fixture
def visit(app):
    """Return a function that opens the last link sent to an address, in English."""

    def open_link(address=JANE):
        visitor = LinkVisitor(app, address)
        with visitor.client.session_transaction() as cookie:
            cookie["language"] = "en"
        return visitor.open(visitor.link)

    restore_step_up(app)
    return open_link


def list_signatories(app, office):
    record, _works = preview_record(
        office.staff, list_rounds(office)[0].id, app.extensions["rensho-installation"]
    )
    return record["signatories"]["named"]


def list_choices(visitor, name, state=""):
    """Return the values of the inputs called *name*. *state* is an XPath filter such as ``[@checked]``."""
    return visitor.html.xpath(f"//input[@name='{name}']{state}/@value")
