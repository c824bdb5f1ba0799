"""Signers and recipients that change between letters, and what signers hear when a letter is dropped."""

from dataclasses import replace

import lxml.html
import pytest

from portal import db
from portal.drafting.imports.reader import import_text
from portal.sending import service as sending
from portal.sending.drafts import create_letter
from portal.sending.signers import read_signer_table
from portal.signoffs.requests import service as requests
from portal.signoffs.rounds.closing import abandon_letter, close_due_rounds
from tests.support.arguments import circulation_arguments
from tests.support.queued_mail import read_mail
from tests.support.scenarios.office import JANE, LETTER
from tests.support.scenarios.voting_site import Site
from tests.support.sending.link_visitor import LinkVisitor

pytestmark = pytest.mark.variation

BOB, EVE = "bob@acme.example", "eve@acme.example"


def circulate_new(office, email=JANE):
    values = {"addressee": {"names": {"en": "Port"}}, "imported": import_text(LETTER, markdown=True)}
    letter = db.run(create_letter, office.staff, **values)
    signers = read_signer_table(f"Acme, Jo Smith, {email}").signers
    db.run(
        sending.circulate_letter,
        office.staff,
        letter_id=letter.id,
        signers=signers,
        **circulation_arguments(),
    )
    return letter


@pytest.mark.parametrize("is_ticked", [True, False])
def test_change_signer_covers_the_ticked_cases_of_the_same_address(app, office, is_ticked):
    office.send()
    site, acme, jane = Site(app, office), office.members["Acme, Inc."], LinkVisitor(app)
    letters = office.letter, circulate_new(office, EVE), circulate_new(office)
    path = f"/drafts/{letters[2].id}/signers/{acme}"
    page = site.get(office.staff, path)
    assert "Harbour fees · Ministry" in page
    ticked = lxml.html.fromstring(page).xpath("//input[@name='cases'][@checked]/@value")
    assert ticked == [office.letter.campaign_id]
    cases = [*ticked, letters[1].campaign_id] if is_ticked else []
    site.post(office.staff, path, name="Bob Ray", email=BOB, cases=cases, future_letters="y")
    sent = [db.read(requests.list_letter_requests, office.staff, letter_id=view.id) for view in letters]
    assert [signers[acme].email for signers in sent] == [BOB if is_ticked else JANE, EVE, BOB]
    assert ("Harbour fees" in jane.open(jane.link).text) is not is_ticked


def test_discarding_a_circulated_draft_emails_its_signer_once(office):
    letter = circulate_new(office)
    for _ in range(2):
        db.run(abandon_letter, office.staff, letter_id=letter.id)
    _request, notice = read_mail(JANE)
    assert "Draft discarded: Harbour fees" in notice
    assert "Harbour Association has decided not to send" in notice


def test_notice_of_failure_does_not_assume_an_answer(office):
    close_due_rounds(replace(office.staff, at=office.send().deadline))
    assert "If your company answered" in " ".join(read_mail(JANE)[-1].split())


def test_comment_on_the_whole_letter_is_labelled_so(app, office):
    circulate_new(office)
    jane = LinkVisitor(app).press("Add comment", comment="Too long.").enter_code("Confirm and send")
    assert "Subject or whole letter" in jane.text
