"""A visitor who asks to sign through a sign-on link."""

import re

from portal import db
from portal.signoffs.sign_on import links
from tests.support.client import Browser, require_status
from tests.support.queued_mail import read_emails

DETAILS = {
    "organisation": "Tide & <Quay> Trust",
    "location": "Wellington",
    "name": "Mere Parata",
    "title": "Harbourmaster",
    "email": "mere@tide.example",
}


class SignOnVisitor(Browser):
    """An anonymous browser that has opened a sign-on link."""

    allows_errors, is_buffered = True, False

    def __init__(self, app, path, address="192.0.2.1"):
        super().__init__(app)
        self.client.environ_base["REMOTE_ADDR"] = address
        self.show(self.client.get(path))

    def send(self, status=200, **fields):
        """Submit the current page's form, follow any redirect and return the page."""
        return require_status(self.submit("^/sign-on/", **fields).response, status).text

    def ask(self, status=200, **changes):
        """Submit a request to sign, with `DETAILS` as the defaults."""
        return self.send(status, **{**DETAILS, "naming": "public", **changes})

    def confirm(self, status=200):
        return self.send(status, email_code=re.search(r"\b\d{6}\b", read_emails("signoffs/code")[-1])[0])


def open_link(office, **options):
    office.send(**options)
    return db.run(
        links.open_link, office.staff, letter_id=office.letter.id, eligibility="Open to ports."
    ).path
