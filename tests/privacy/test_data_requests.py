"""Requests about personal data from people who cannot sign in, and notices after staff have left."""

from dataclasses import replace

import lxml.html
import pytest

from portal import db
from portal.core.errors import Forbidden, StepUpRequiredError
from portal.core.permissions import Role
from portal.home.search import search_all
from portal.identity.people.service import create_person
from portal.members.models import Seat
from portal.privacy.data_export import export_for_person
from portal.signoffs.emails import notify_staff
from tests.support.app import client_of
from tests.support.client import submit
from tests.support.sending.sign_on import Desk


def find_link(client, text):
    (path,) = lxml.html.fromstring(client.get(f"/search?q={text}").text).xpath("//li[@class='hit']/a/@href")
    return path


def set_roles(office, *roles):
    with db.transaction() as session:
        session.query(Seat).filter_by(person_id=office.staff.person_id).one().roles = list(roles)


@pytest.mark.parametrize("as_member", [False, pytest.param(True, marks=pytest.mark.variation)])
def test_search_leads_to_the_export_of_a_sign_on_signature(app, office, as_member):
    desk, client = Desk(office), client_of(app, office.staff)
    desk.accept(desk.ask("Tide", email="lee@tide.example"))
    ids = desk.ask("Acme" if as_member else "Nova", email="Pat@nova.example")
    desk.answer_for_acme(*ids) if as_member else desk.accept(ids)
    path = find_link(client, "pat@nova.example")
    assert "1 signed record naming" in client.get(path).text
    (shown,) = lxml.html.fromstring(client.get(path).text).xpath("//input[@name='shown']/@value")
    response = submit(client, path, download="yes", shown=shown)
    data = response.json
    assert (data["account"], len(data["signed"])) == (None, 1)
    assert "lee@tide.example" not in response.text
    set_roles(office, "case_manager")
    assert client.get(find_link(client, "pat@nova.example"), follow_redirects=True).status_code == 200


def test_only_administrators_find_and_export_a_former_user(app, office):
    person = db.run(create_person, office.staff, email="ida@old.example", name="Ida", language="en")
    assert find_link(client_of(app, office.staff), person.email) == f"/people/{person.id}/erase"
    target = {"person_id": person.id, "expected_digest": ""}
    assert db.run(export_for_person, office.staff, **target)["account"]["name"] == "Ida"
    manager = replace(office.staff, roles=frozenset({Role.case_manager}))
    assert not db.read(search_all, manager, text=person.email).groups
    with pytest.raises(Forbidden):
        db.run(export_for_person, manager, **target)
    with pytest.raises(StepUpRequiredError):
        db.run(export_for_person, replace(office.staff, proof=None), **target)


def test_administrator_gets_notices_for_letter_managers_but_not_for_officers(office):
    view = office.send()
    set_roles(office, "administrator")
    for template, role in (("signoffs/complete", Role.case_manager), ("signoffs/countersign", Role.officer)):
        db.run(notify_staff, office.staff, template=template, round_=view, roles=(role,))
    assert office.column("SELECT template FROM message WHERE template LIKE 'signoffs/co%'") == [
        "signoffs/complete"
    ]
