"""What a featured company reads about itself before it signs and after the letter is issued."""

from datetime import timedelta

import pytest
import sqlalchemy as sa
import time_machine

from portal import db
from portal.core.permissions import Role
from portal.drafting.models import Letter
from portal.letters import service as letters
from portal.letters import supplements
from portal.rehearsal.scenario import seal_letter
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.rounds.closing import close_round
from tests.signoffs.views.browsing import Tab
from tests.support.actors import make_actor
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.queued_mail import read_mail
from tests.support.rows import execute
from tests.support.scenarios.office import JANE, circulate
from tests.support.sending.link_visitor import LinkVisitor

DIRK, DANA = "dirk@delta.example", "dana@delta.example"
LINES = f"ACME, Jane Smith, jane@acme.example\nDelta GmbH, Dirk Roth, {DIRK}\nDelta Ltd, Dana Fox, {DANA}"
SENTENCE = "The Members include Acme, Inc. (which holds the rights in “Paper Moon”, “Night Ferry”)."


@pytest.fixture
def case(letter):
    """Return the `Office`, with a letter that features two of its three members."""
    flagships = [
        {"member": "Acme, Inc.", "works": ["Paper Moon", "Night Ferry"]},
        {"member": "Delta GmbH", "works": ["Salt Road"]},
    ]
    brief = {**letter.letter.brief, "coalition": {"flagships": flagships}}
    execute(sa.update(Letter).where(Letter.id == letter.letter.id).values(brief=brief))
    return letter


def test_featured_company_confirms_its_sentence_after_the_code(app, case):
    case.send(LINES)
    jane = LinkVisitor(app)
    assert "Members include" not in jane.text
    jane.sign(works_titles="Paper Moon")
    assert case.column("SELECT id FROM signoff") == []
    assert SENTENCE in jane.text
    assert "“Night Ferry” will be left out" in jane.text
    assert "“Paper Moon” will be left out" not in jane.text
    assert "Salt Road" not in jane.text
    assert jane.press("Sign with these details").path.startswith("/signoffs/")


@pytest.mark.integration
def test_other_signers_have_no_extra_step(app, case):
    case.send(LINES)
    assert LinkVisitor(app, DANA).sign().path.startswith("/signoffs/")
    assert LinkVisitor(app, DIRK).sign(naming="unnamed").path.startswith("/signoffs/")
    jane = LinkVisitor(app).start_session()
    assert SENTENCE in jane.text
    assert jane.press("Approve and sign", title="Counsel").path.startswith("/signoffs/")


@pytest.mark.integration
@pytest.mark.parametrize("stage", ["comments", "signing"])
def test_approval_pdf_has_only_the_own_sentence_and_only_after_the_code(app, case, stage):
    if stage == "comments":
        circulate(case, LINES)
    else:
        case.send(LINES)
    jane = LinkVisitor(app).start_session()
    bare, own = (
        " ".join(extract_pdf_text(jane.client.get(path).data).split())
        for path in (f"{jane.link}/preview.pdf", f"/drafts/{case.letter.id}/approval.pdf")
    )
    assert "Acme" not in bare
    assert SENTENCE in own
    assert "Salt Road" not in own


@pytest.mark.integration
def test_issued_letter_shows_the_sealed_paragraph_that_the_reader_may_see(app, case):
    view = case.send(LINES, rule="1")
    jane = LinkVisitor(app).sign(works_titles="paper moon").press("Sign with these details")
    dirk = LinkVisitor(app, DIRK).start_session()
    db.run(close_round, case.staff, round_id=view.id)
    digests = {"revision_digest": view.revision_digest, "frame_digest": view.frame_digest}
    db.run(countersign_letter, case.staff, round_id=view.id, **digests)
    seal_letter(case.staff, view.letter_id, app.extensions["rensho-installation"])
    (issue_id,) = case.column("SELECT id FROM letter_issue")

    def read(visitor):
        return visitor.open(visitor.link).html.xpath("//article/p[contains(., 'holds the rights')]/text()")

    sealed = ["This letter has been approved by Acme, Inc. (which holds the rights in “paper moon”)."]
    assert (read(jane), read(dirk)) == (sealed, [])
    db.run(letters.publish_issue, case.staff, issue_id=issue_id, confirmed=True)
    assert (read(dirk), read(LinkVisitor(app))) == (sealed, [])
    acme = make_actor(
        Role.signatory, member_id=case.members["Acme, Inc."], person_id=case.staff.person_id, at=case.staff.at
    )
    db.run(supplements.withdraw_name, acme, issue_id=issue_id)
    assert read(dirk) == []


@pytest.mark.integration
def test_recorded_answer_shows_the_sentence_and_covers_typed_titles(office_site, case):
    view, staff = case.send(LINES), office_site.client(case.staff)
    form = Tab(staff, staff.get(f"/rounds/{view.id}/heard/{case.members['Acme, Inc.']}"))
    fields = {"pasted": "Yes.", "naming": "public", "listing": "public", "works_titles": "Sun"}
    with time_machine.travel(timedelta(minutes=2)):
        form.press("Record approval and authority to send", **fields)
    email = " ".join(read_mail(JANE)[-1].split())
    assert "includes this works list (1 work)" in email
    for text in form.text, email:
        assert SENTENCE in text
        assert "Salt Road" not in text
