"""A visitor who asks to sign through a sign-on link."""

import re

import lxml.html
import sqlalchemy as sa

from portal import db
from portal.notifications import mailer
from portal.notifications.content.rendering import render_email
from portal.notifications.models import Message
from portal.signoffs.sign_on import links
from tests.support.signoffs.requests import anonymous_actor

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


def read_emails(template):
    """Return the subject and text of each queued email of this kind, oldest first."""
    query = sa.select(Message.context, Message.secret).where(Message.template == template)
    rows = db.read(
        lambda session, _actor: session.execute(query.order_by(Message.created_at, Message.id)).all(),
        anonymous_actor(),
    )
    sender = mailer.get_mailer()
    contexts = ({**context, **(sender.decrypt(secret) if secret else {})} for context, secret in rows)
    return ["\n".join(render_email(template, "en", context, sender)[:2]) for context in contexts]


def open_link(office, **options):
    office.send(**options)
    return db.run(
        links.open_link, office.staff, letter_id=office.letter.id, eligibility="Open to ports."
    ).path
