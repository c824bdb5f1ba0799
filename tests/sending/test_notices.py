"""What staff and companies are told while a letter is sent and signed."""

import re
from datetime import timedelta

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.members.people import service as people
from portal.members.people.colleagues import CompanyPerson
from portal.members.people.signers import find_company_signer
from portal.members.registry.service import create_member, load_member
from portal.members.registry.validation import MemberRow
from portal.notifications.models import Message
from portal.sending.drafts import save_signers
from portal.sending.signers import read_signer_table
from tests.support.app import client_of
from tests.support.client import Page
from tests.support.notifications.queue import enqueue_mail
from tests.support.queued_mail import read_mail
from tests.support.rows import execute
from tests.support.scenarios.office import JANE, LINES
from tests.support.sending.link_visitor import LinkVisitor

pytestmark = pytest.mark.variation


def press(client, page, label, **fields):
    url, values = Page(page).read_button(label)
    return client.post(
        url if url.startswith("/") else page.request.full_path, data=values | fields, follow_redirects=True
    )


def update_mail(address, **values):
    execute(sa.update(Message).filter_by(recipient=address).values(**values))


def test_status_counts_only_its_own_failed_emails(app, office):
    staff, path = client_of(app, office.staff), f"/rounds/{office.send().id}"
    enqueue_mail(to="other@acme.example", at=office.staff.at)
    update_mail("other@acme.example", state="failed", secret=None)
    assert "could not be sent" not in staff.get(path).text
    update_mail(JANE, state="failed", secret=None)
    assert "1 email could not be sent." in staff.get(path).text
    assert "2 emails could not be sent." in staff.get("/").text


@pytest.mark.parametrize("is_skipped", [False, True])
def test_failed_request_is_corrected_from_its_warning(app, office, is_skipped):
    staff, path = client_of(app, office.staff), f"/rounds/{office.send().id}"
    update_mail(JANE, state="failed", secret=None, handled_at=office.staff.at if is_skipped else None)
    (link,) = lxml.html.fromstring(staff.get(path).text).xpath("//a[.='Correct address']/@href")
    status = press(staff, staff.get(link), "Save", email="jane.smith@acme.example")
    assert status.request.path == path
    assert "jane.smith@acme.example" in status.text
    assert "could not be sent" not in status.text
    assert len(read_mail("jane.smith@acme.example")) == 1


def test_status_reports_a_refusal_once_it_has_lasted_for_hours(app, office):
    staff, path = client_of(app, office.staff), f"/rounds/{office.send().id}"
    update_mail(JANE, attempts=3, last_error="450 4.1.2 Domain not found")
    assert "Domain not found" not in staff.get(path).text
    update_mail(JANE, created_at=office.staff.at - timedelta(hours=3))
    status = staff.get(path).text
    assert "Domain not found" in status
    assert f"Not delivered: {JANE}" in status


def test_correcting_the_contact_to_the_appointee_merges_the_two(office):
    member_id, jane = office.members["Acme, Inc."], CompanyPerson(JANE, "Jane Smith")
    office.send(appoint=[member_id])
    db.run(people.correct_person, office.staff, member_id=member_id, email="legal@acme.example", person=jane)
    assert db.fetch(load_member, member_id).contact_email == JANE
    assert db.fetch(find_company_signer, member_id).email == JANE
    assert JANE not in office.column("SELECT email FROM member_appointee")


def test_member_without_an_address_is_left_out_and_named(app, office):
    db.run(create_member, office.staff, row=MemberRow({"en": "Red Shed Ltd"}))
    staff = client_of(app, office.staff)
    table = press(staff, staff.get(f"/drafts/{office.letter.id}/signers"), "Add all members")
    assert "there is no email address: Red Shed Ltd" in table.text
    assert press(staff, table, "Continue").request.path.endswith("/review")


def test_preview_has_the_words_of_the_email_that_is_then_sent(app, office):
    db.run(save_signers, office.staff, letter_id=office.letter.id, signers=read_signer_table(LINES).signers)
    staff = client_of(app, office.staff)
    preview = press(
        staff,
        staff.get(f"/drafts/{office.letter.id}/review"),
        "Preview the members’ email",
        message="By Friday, please.",
    )
    assert read_mail(JANE) == []
    press(staff, preview, "Send for signature")
    shown = " ".join(
        lxml.html.fromstring(preview.text).xpath("//*[@id='email-preview']/*[@lang='en']//text()")
    )
    sent = re.sub(r"/sign/[\w-]+", "/sign/…", read_mail(JANE)[-1]).split()
    assert "Friday," in sent
    assert set(sent) <= set(shown.split())


def test_hand_over_passes_on_the_associations_message(app, office):
    office.send(message="By Friday, please.")
    signer = LinkVisitor(app).start_session().open(f"/drafts/{office.letter.id}/delegate")
    signer.press("Send request", name="Omar Reed", email="omar@acme.example")
    assert "By Friday, please." in read_mail("omar@acme.example")[-1]
    assert "Message from Harbour Association" in LinkVisitor(app, "omar@acme.example").text
