"""Who is told of an offline answer, and where staff see one that is unconfirmed."""

import io
from dataclasses import replace
from datetime import UTC, datetime
from types import SimpleNamespace

import lxml.html
import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import StepUpRequiredError
from portal.core.permissions import Role
from portal.drafting.imports.reader import import_text
from portal.identity.people.service import create_person
from portal.members.seats.service import add_seat
from portal.sending.drafts import create_letter
from portal.signoffs.answers.history import list_round_signoffs
from portal.signoffs.offline.service import record_confirmed_answer
from portal.signoffs.requests import service as requests
from portal.web.jinja.filters import get_user_timezone
from tests.support.queued_mail import read_mail
from tests.support.scenarios.office import JANE, LETTER, YAMADA
from tests.support.sending.link_visitor import LinkVisitor

pytestmark = pytest.mark.integration
BRIAN, ORLA = "brian@boyne.example", "orla@boyne.example"


@pytest.fixture
def record(office_site, office):
    def post(view, member_id, suffix="", status=303, **fields):
        with office_site.app.test_request_context():
            now = datetime.now(UTC).astimezone(get_user_timezone())
        fields |= {"name": "Orla Byrne", "office": "Director", "channel": "mail", "at": f"{now:%FT%T}"}
        fields |= {"decision": "approve", "text": "y", "mandate": "y", "naming": "addressee"}
        path = f"/rounds/{view.id}/heard/{member_id}{suffix}"
        return office_site.post(office.staff, path, status, files=(io.BytesIO(b"Yes."), "note.txt"), **fields)

    return post


def find_member(office, address):
    return office.column(f"SELECT id FROM member WHERE contact_email = '{address}'")[0]


def get_receipt_path(view, member_id):
    return f"/signoffs/{max(one.id for one in db.fetch(list_round_signoffs, view, member_id))}"


def test_notices_go_to_the_current_signer_with_a_personal_link(app, office_site, office, record):
    office.send(f"Boyne, Brian Daly, {BRIAN}")
    boyne, imported = find_member(office, BRIAN), import_text(LETTER, markdown=True)
    addressee = {"names": {"en": "Port"}}
    office.letter = db.run(create_letter, office.staff, addressee=addressee, imported=imported)
    view = office.send(f"Boyne, Orla Byrne, {ORLA}\nACME, Jane Smith, {JANE}")
    before = read_mail(BRIAN)
    for suffix in ("", "/withdrawal", ""):
        assert record(view, boyne, suffix, confirm="y").location == f"/rounds/{view.id}"
        receipt = get_receipt_path(view, boyne)
        notice = read_mail(ORLA)[-1]
        assert "has been recorded" in notice
        assert "/sign/" in notice
        assert "/signoffs/" not in notice.replace(f"?next={receipt}", "")
        assert "/rounds/" not in notice
    target = {"round_id": view.id, "signoff_id": receipt.rpartition("/")[2]}
    office_site.post(
        office.staff, app.url_map.bind("").build("signoffs.void", target), reason="No authority."
    )
    assert "voided" in read_mail(ORLA)[-1]
    assert "/sign/" in read_mail(ORLA)[-1]
    assert read_mail(BRIAN) == before


def test_answer_is_confirmed_after_a_change_of_signer(app, office, record):
    view = office.send(f"Boyne, Brian Daly, {BRIAN}\nACME, Jane Smith, {JANE}")
    boyne = find_member(office, BRIAN)
    signer = {"member_id": boyne, "name": "Orla Byrne", "email": ORLA}
    db.run(requests.request_signature, office.staff, letter_id=view.letter_id, **signer)
    record(view, boyne, confirm="y")
    receipt = get_receipt_path(view, boyne)
    assert "has been recorded" in read_mail(ORLA)[-1]
    assert LinkVisitor(app, ORLA).start_session().html.xpath("//a[@href=$path]", path=receipt)


def test_only_a_lone_staff_user_confirms_in_one_step(office_site, office, record):
    view, acme = office.send(), office.members["Acme, Inc."]
    path = f"/rounds/{view.id}/heard/{acme}"
    assert 'name="confirm" value="y"' in office_site.get(office.staff, path)
    entry = SimpleNamespace(round_id=view.id, member_id=acme)
    with pytest.raises(StepUpRequiredError):
        db.run(record_confirmed_answer, replace(office.staff, proof=None), entry, files=None)
    system = system_actor(office.staff.at)
    person = db.run(create_person, system, email="kim@ha.example", name="Kim Roe", language="en")
    db.run(add_seat, system, person_id=person.id, member_id=None, roles=[Role.case_manager])
    assert 'name="confirm"' not in office_site.get(office.staff, path)
    assert "Ask a colleague" in record(view, acme, status=422, confirm="y").text
    assert office.column("SELECT id FROM heard_answer") == []


def test_unconfirmed_answer_is_shown_on_status_at_closing_and_to_the_officer(office_site, office, record):
    view = office.send(rule="1/2")
    status = f"/rounds/{view.id}"
    record(view, find_member(office, YAMADA), confirm="y")
    entry = record(view, office.members["Acme, Inc."]).location
    page = lxml.html.fromstring(office_site.get(office.staff, status))
    assert "Recorded, not confirmed" in page.text_content()
    assert page.xpath("//a[@href=$entry][not(ancestor::details)]", entry=entry)
    assert page.xpath("//form[contains(@action, '/close')]//a[@href=$entry]", entry=entry)
    office_site.post(office.staff, f"{status}/close", page=status)
    page = lxml.html.fromstring(office_site.get(office.staff, status))
    summary = page.get_element_by_id("letter-contents").text_content()
    assert "recorded but not confirmedAcme, Inc." in summary
    assert "without a current answer" not in summary
