"""Add a company's colleagues, and inspect their links."""

from dataclasses import replace

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import NotFound
from portal.core.ids import new_id
from portal.jobs.models import Job
from portal.members.models import Colleague
from portal.members.people.access import ACCESS_ENDED_JOB
from portal.members.registry.service import edit_member, load_member
from portal.members.registry.validation import MemberRow
from portal.signoffs import jobs
from portal.signoffs.requests import links
from portal.signoffs.requests import service as requests
from tests.support.actors import anonymous_actor
from tests.support.queued_mail import find_last

OMAR, LENA, NEW = "omar@acme.example", "lena@acme.example", "jane.smith@acme.example"


def add_colleague(office, email=OMAR, name="Omar Diaz"):
    row = Colleague(
        id=new_id(),
        member_id=office.members["Acme, Inc."],
        name=name,
        email=email,
        email_key=email,
        title="Manager",
        language="",
    )
    db.run(lambda session, _actor: session.add(row), office.staff)


def set_contact(office, email):
    member = db.fetch(load_member, office.members["Acme, Inc."])
    row = replace(MemberRow.from_view(member), contact_email=email, contact_name="Jane Smith")
    db.run(edit_member, office.staff, member_id=member.id, row=row, expected_digest=member.digest)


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
