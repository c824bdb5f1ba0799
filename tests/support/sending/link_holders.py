"""People who act through a personal link and have no account: signers and their colleagues."""

import re

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import NotFound
from portal.core.ids import new_id
from portal.jobs.models import Job
from portal.members.models import Colleague
from portal.members.people.access import ACCESS_ENDED_JOB
from portal.notifications.models import Message
from portal.signoffs import jobs
from portal.signoffs.answers import participation
from portal.signoffs.requests import links
from portal.signoffs.requests import service as requests
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.lists.service import get_works_list, replace_rows
from portal.works.submissions import service as submissions
from tests.support.actors import anonymous_actor
from tests.support.queued_mail import find_last, list_message_rows, render
from tests.support.scenarios.link_signer import actor_at
from tests.support.scenarios.office import ACME, JANE, OMAR
from tests.support.sessions import client_with
from tests.support.signoffs.requests import start_code_session

YUI = "yui@aozora.example"
LINES = f"ACME, Jane Smith, {JANE}\nAozora Ltd, Yui Ono, {YUI}"
LENA, NEW = "lena@acme.example", "jane.smith@acme.example"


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


def add_colleague(office, email=OMAR, name="Omar Diaz"):
    details = {"name": name, "email": email, "email_key": email, "title": "Manager", "language": ""}
    with db.transaction() as session:
        session.add(Colleague(id=new_id(), member_id=office.members[ACME], **details))


def settle_endings(office):
    queued = db.fetch(
        lambda session: session.query(Job.payload).filter_by(kind=ACCESS_ENDED_JOB).order_by(Job.id).all()
    )
    for (payload,) in queued:
        jobs._handle_access_ended(system_actor(office.staff.at), payload)


def get_token(address):
    return find_last(address, r"/sign/([\w-]+)")


def is_live(token):
    try:
        return bool(db.read(links.open_link, anonymous_actor(), token=token))
    except NotFound:
        return False


def get_signer(office):
    by_member = db.read(requests.list_letter_requests, office.staff, letter_id=office.letter.id)
    return by_member.get(office.members["Acme, Inc."])
