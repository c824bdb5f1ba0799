"""A visitor who asks to sign through a sign-on link."""

import re

import lxml.html

from portal import db
from portal.signoffs.sign_on import links
from tests.support.queued_mail import read_emails

DETAILS = {
    "organisation": "Tide & <Quay> Trust",
    "location": "Wellington",
    "name": "Mere Parata",
    "title": "Harbourmaster",
    "email": "mere@tide.example",
}


class Visitor:
    """An anonymous browser that has opened a sign-on link."""

    def __init__(self, app, path, address="192.0.2.1"):
        self.client = app.test_client()
        self.client.environ_base["REMOTE_ADDR"] = address
        self.response = self.client.get(path)

    def submit(self, status=200, **fields):
        """Submit the current page's form, follow any redirect and return the page."""
        form = lxml.html.fromstring(self.response.text).xpath("//form[starts-with(@action, '/sign-on/')]")[0]
        data = {**dict(form.form_values()), **fields}
        self.response = self.client.post(form.action, data=data, follow_redirects=True)
        assert self.response.status_code == status, self.response.text[-4000:]
        return self.response.text

    def ask(self, status=200, **changes):
        """Submit a request to sign, with `DETAILS` as the defaults."""
        return self.submit(status, **{**DETAILS, "naming": "public", **changes})

    def confirm(self, status=200):
        return self.submit(status, email_code=re.search(r"\b\d{6}\b", read_emails("signoffs/code")[-1])[0])


def open_link(office, **options):
    office.send(**options)
    return db.run(
        links.open_link, office.staff, letter_id=office.letter.id, eligibility="Open to ports."
    ).path
