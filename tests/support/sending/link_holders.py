"""People who act through a personal link and have no account."""

import re

from portal import db
from portal.notifications.models import Message
from portal.signoffs.answers import participation
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.lists.service import get_works_list, replace_rows
from portal.works.submissions import service as submissions
from tests.support.queued_mail import list_message_rows, render
from tests.support.scenarios.link_signer import actor_at
from tests.support.sessions import client_with
from tests.support.signoffs.requests import start_code_session

JANE, OMAR, YUI = "jane@acme.example", "omar@acme.example", "yui@aozora.example"
LINES = f"ACME, Jane Smith, {JANE}\nAozora Ltd, Yui Ono, {YUI}"


class Holder:
    """A person who has opened their link and entered a code."""

    def __init__(self, app, office, token):
        self.session = start_code_session(token)
        self.client = client_with(app, self.session)
        self.home = f"/campaigns/{office.letter.campaign_id}/works"
        self.actor = actor_at(app, self.session, self.home)
        self.scope = {"campaign_id": office.letter.campaign_id, "member_id": self.actor.member_id}
        db.run(participation.join_letter, self.actor, letter_id=office.letter.id)

    def submit_list(self, *titles):
        db.run(
            replace_rows,
            self.actor,
            **self.scope,
            rows=[
                WorkRow(
                    title,
                    kind=WorkKind.film,
                    published="2013",
                    url=f"https://films.example/{title.split()[0]}",
                )
                for title in titles
            ],
        )
        version = db.read(get_works_list, self.actor, **self.scope).version
        return db.run(
            submissions.submit_list, self.actor, **self.scope, consent="public", expected_version=version
        )


def read_emails(template):
    """Return the text and the personal link's token of each queued email of this kind, by recipient."""
    emails = {}
    for row in list_message_rows(Message.template == template):
        assert row.recipient not in emails
        _subject, text = render(row, "en")
        emails[row.recipient] = text, re.search(r"/sign/([\w-]+)", text)[1]
    return emails
