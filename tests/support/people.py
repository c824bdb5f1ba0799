"""Change a company's people as staff."""

from portal import db
from portal.members.people import service as people
from portal.members.people.colleagues import CompanyPerson
from portal.members.registry.service import get_member
from portal.people.listing import list_people
from tests.support.client import Page
from tests.support.sessions import client_for
from tests.support.signoffs.requests import EMAIL

KANA = CompanyPerson(EMAIL, "Kana Mori", "Counsel")
RIN = CompanyPerson("rin@company.example", "Rin Oda")


def change(scenario, use_case, member=0, **arguments):
    return db.run(use_case, scenario.staff, member_id=scenario.member_ids[member], **arguments)


def entries(scenario, member=0):
    return {entry.person.email: entry for entry in change(scenario, list_people, member)}


def make_kana_contact(scenario, member=0):
    email = change(scenario, get_member, member).contact_email
    change(scenario, people.correct_person, member, email=email, person=KANA)


def post_form(client, path, field, **changes):
    """Submit the form that has *field* with its defaults, as a browser would."""
    form = Page(client.get(path, follow_redirects=True)).find_form(field)
    return form.send(client, follow_redirects=True, **changes)


def edit(app, scenario, page, address, **changes):
    path = f"/members/{scenario.member_ids[0]}/people/{page}?person={entries(scenario)[address].id}"
    return post_form(client_for(app, scenario.staff.person_id), path, "email", **changes)
