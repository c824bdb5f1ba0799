"""In each of its states, the view loads the signing page, and its templates run no SQL statement."""

import pytest

from portal import db
from portal.core.permissions import Role
from portal.rehearsal.scenario import seal_letter
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.rounds.closing import close_round
from tests.support.drafting.working_copy import publish_pdf
from tests.support.pdf_files import make_pdf
from tests.support.scenarios import ways_in
from tests.support.scenarios.office import JANE, circulate, revise
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.statements import assert_no_statements_while_rendering


def check_page(visitor, path, text):
    with assert_no_statements_while_rendering():
        visitor.open(path)
    assert visitor.status == 200
    assert text in visitor.text


def check_link_and_session(app, signer, link_text, own_text):
    """Check the page of a link in a new browser, and that of a *signer* who has entered a code."""
    visitor = LinkVisitor(app)
    check_page(visitor, visitor.link, link_text)
    check_page(signer, signer.link, own_text)


def issue(app, office, view):
    db.run(close_round, office.staff, round_id=view.id)
    digests = {"revision_digest": view.revision_digest, "frame_digest": view.frame_digest}
    db.run(countersign_letter, office.staff, round_id=view.id, **digests)
    seal_letter(office.staff, view.letter_id, app.extensions["rensho-installation"])


def test_draft_out_for_comments(app, letter):
    circulate(letter)
    check_link_and_session(app, LinkVisitor(app).start_session(), "Thoughts?", "Thoughts?")


def test_open_letter(app, letter):
    letter.send(message="Please sign soon.")
    check_link_and_session(app, LinkVisitor(app).start_session(), "Please sign soon.", "Approve and sign")


@pytest.mark.integration
def test_answered_and_then_revised_letter(app, letter):
    letter.send()
    jane = LinkVisitor(app).press("Approve and sign", title="Counsel", works_titles="Cloud Station")
    jane.enter_code("Confirm and sign")
    check_link_and_session(app, jane, "Approve and sign", "Your list has 1 work.")
    revise(letter)
    check_link_and_session(app, jane, "The board asked for more.", "The board asked for more.")


@pytest.mark.integration
@pytest.mark.parametrize("is_pdf", [False, True], ids=["typed", "finished PDF"])
def test_open_and_then_issued_letter(app, office, is_pdf):
    if is_pdf:
        files = app.extensions["rensho-installation"].files
        publish_pdf(office.staff, office.letter.id, make_pdf("Keep the fees."), files)
    view = office.send(rule="1")
    check_link_and_session(app, LinkVisitor(app).start_session(), "Approve and sign", "Approve and sign")
    jane = LinkVisitor(app).sign()
    issue(app, office, view)
    check_link_and_session(app, jane, "The letter has been issued", "View responses and enquiries")


@pytest.mark.integration
def test_strict_letter_by_link_and_signed_in(acme):
    jane = acme.invite(JANE, Role.signatory).choose_password()
    acme.send(strict=True)
    check_page(acme.browse_as(), jane.link, "Sign in to continue")
    path = f"/rounds/{acme.round.id}/sign"
    check_page(jane, path, "Confirm your identity")
    assert ways_in.RECORDED in jane.approve().text
    check_page(jane, path, "Your company’s answer:")
