"""What unticking a company on Signers does, and when it is possible."""

import lxml.html
import pypdfium2
import pytest

from portal import db
from portal.campaigns.declines import is_hidden_from
from portal.campaigns.participation import ensure_joined, invite_members
from portal.core.errors import Conflict, NotFound
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting.corrections import publish_editorial_revision
from portal.drafting.models import Letter
from portal.letters import supplements
from portal.letters.models import Issue
from portal.letters.pdf.certificate import render_certificate_pdf
from portal.members.people.appointments import dismiss_signer
from portal.members.registry.membership import set_has_left
from portal.people.member_merge import merge_members, preview_member_merge
from portal.rehearsal import scenario
from portal.sending import service as sending
from portal.sending.signers import Signer
from portal.signoffs.answers.participation import get_own_stage
from portal.signoffs.corrections import edits
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.requests import dispatch
from portal.signoffs.requests.recipients import list_letter_signers
from portal.signoffs.requests.service import request_signature
from portal.signoffs.requests.stage import get_stage
from portal.signoffs.requests.tokens import create_links
from portal.signoffs.rounds.closing import cancel_round, close_round
from portal.signoffs.rounds.roll import build_roll
from tests.support.actors import make_actor
from tests.support.rows import update
from tests.support.scenarios.office import circulate
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sending.sign_on import Desk
from tests.support.sending.staff_pages import FOUR, Unticking

ACME = "Acme, Inc."
NO_LONGER_ASKED = "is no longer asking your company to sign this letter"


@pytest.fixture
def letter(app, office):
    return Unticking(app, office)


def read_text(page):
    return " ".join(lxml.html.fromstring(page.replace("<", " <")).text_content().split())


def open_acme_link(letter):
    signer = db.fetch(list_letter_signers, letter.letter_id, [letter.acme])[letter.acme]
    (link,) = db.run(create_links, letter.staff, [signer.id])
    response = letter.app.test_client().get(link.path, follow_redirects=True)
    assert response.status_code == 200
    return read_text(response.text)


def resend_without_acme(letter):
    first = letter.office.send(FOUR)
    letter.office.edit("Harbour fees", "Secret plan")
    letter.send(letter.save_signers({ACME: False}))
    return first


def sign_and_issue(letter, view, address):
    signer = LinkVisitor(letter.app, address)
    signer.press("Approve and sign", title="Counsel", naming="public").enter_code("Confirm and sign")
    db.run(close_round, letter.staff, round_id=view.id)
    digests = {"revision_digest": view.revision_digest, "frame_digest": view.frame_digest}
    db.run(countersign_letter, letter.staff, round_id=view.id, **digests)
    scenario.seal_letter(letter.staff, view.letter_id, letter.app.extensions["rensho-installation"])


@pytest.mark.parametrize("is_issued", [True, pytest.param(False, marks=pytest.mark.variation)])
def test_link_to_the_draft_leads_to_the_supplement_that_the_company_was_added_to(letter, is_issued):
    letter.circulate()
    jane = LinkVisitor(letter.app)
    letter.save_signers({ACME: False})
    view = letter.office.send("Delta GmbH, Dora Delta, dora@delta.example", rule="1")
    sign_and_issue(letter, view, "dora@delta.example")
    (issue_id,) = db.fetch(lambda session: [issue.id for issue in session.query(Issue)])
    supplement_id = db.run(supplements.start_supplement, letter.staff, issue_id=issue_id)
    letter.office.letter = db.fetch(drafting.load_letter, supplement_id)
    view = letter.office.send(FOUR.splitlines()[0], rule="1")
    assert "This is a different letter" not in jane.open(jane.link).text
    if is_issued:
        sign_and_issue(letter, view, jane.address)
        assert "no longer open for comments" not in jane.open(jane.link).text
        assert "Your company’s answer: Signed" in jane.start_session().text
    else:
        db.run(cancel_round, letter.staff, round_id=view.id, reason="Too late.")
        jane.open(jane.link).press("Related letters").enter_code()
        assert "Supplement to" in jane.text


def test_dropped_company_is_told_on_its_own_pages_after_the_code(letter):
    view = letter.office.send(FOUR)
    jane = LinkVisitor(letter.app).press("Approve and sign", title="Counsel", naming="public")
    case_path = f"/campaigns/{view.campaign_id}"
    assert "Taking part" in jane.enter_code("Confirm and sign").open(case_path).text
    letter.office.edit("keep", "freeze")
    letter.send(letter.save_signers({ACME: False}))
    for path in (jane.link, case_path):
        assert NO_LONGER_ASKED in jane.open(path).text
        assert "No longer asked" in jane.text
        assert not any(label in jane.text for label in ("Signing cancelled", "Taking part"))
    assert "no longer ask" not in open_acme_link(letter).lower()


@pytest.mark.variation
def test_company_dropped_from_a_draft_is_told_after_the_code(letter):
    letter.circulate()
    jane = LinkVisitor(letter.app).start_session()
    letter.send(letter.save_signers({ACME: False}))
    assert NO_LONGER_ASKED in jane.open(jane.link).text
    assert NO_LONGER_ASKED not in open_acme_link(letter)


def test_review_names_a_company_that_left_after_it_was_asked(letter):
    letter.office.send(FOUR)
    db.run(set_has_left, letter.staff, member_ids=[letter.acme], has_left=True)
    letter.office.edit("keep", "freeze")
    assert f"{ACME} (last answer: No answer)" in read_text(letter.save_signers({}))


def test_dropped_company_keeps_only_its_last_draft(letter):
    letter.circulate()
    campaign_id = letter.office.letter.campaign_id
    db.run(ensure_joined, letter.staff, campaign_id, letter.acme)
    user = make_actor(Role.manager, member_id=letter.acme)
    first = db.read(drafting.get_letter, user, letter_id=letter.letter_id).latest
    letter.office.edit("Harbour fees", "Secret plan")
    letter.send(letter.save_signers({ACME: False}), "circulate")
    letter.office.edit("keep", "freeze")
    letter.send(letter.save_signers({}))

    stage = db.fetch(get_stage, letter.letter_id, letter.acme)
    assert (stage.revision_id, stage.subject, stage.takes_comments) == (first.id, first.subject, False)
    page = open_acme_link(letter)
    assert "keep the fees" in page
    assert "Secret plan" not in page
    with pytest.raises(NotFound):
        db.read(drafting.get_revision, user, revision_id=letter.round.revision_id)
    later = letter.round.deadline
    assert db.fetch(is_hidden_from, campaign_id, [letter.acme], changed_at=later, is_public=True)
    assert letter.list_emails() == ["signoffs/request", "signoffs/dropped"]


def test_dropped_company_opens_a_draft_only_if_it_was_sent_one(office):
    circulate(office)
    letter, asked, unasked = office.letter, office.members[ACME], office.members["Delta Ltd"]
    db.run(invite_members, office.staff, campaign_id=letter.campaign_id, member_ids=[unasked], notify=False)
    update(Letter, dropped=dict.fromkeys((asked, unasked), office.staff.at.isoformat()))
    assert db.read(get_own_stage, make_actor(Role.manager, member_id=asked), letter_id=letter.id)
    with pytest.raises(NotFound):
        db.read(get_own_stage, make_actor(Role.manager, member_id=unasked), letter_id=letter.id)


def test_company_cannot_open_its_letter_by_a_round_that_did_not_ask_it(office):
    first = office.send()
    db.run(cancel_round, office.staff, round_id=first.id, reason="A company is missing.")
    second = office.send("Delta GmbH, Dora Delta, dora@delta.example")
    user = make_actor(Role.manager, member_id=office.members["Delta GmbH"])
    assert db.read(get_own_stage, user, round_id=second.id).round_id == second.id
    with pytest.raises(NotFound):
        db.read(get_own_stage, user, round_id=first.id)


def test_boxes_are_fixed_while_the_round_continues(letter):
    letter.office.send(FOUR)
    form, boxes = letter.open_signers()
    assert sum(box.checked and "disabled" in box.attrib for box in boxes.values()) == 4
    assert "only when you send the letter again" in form.text_content()
    letter.save_signers({ACME: False})
    letter.office.edit("keep", "freeze")
    letter.send(letter.save_signers({}))
    assert len(letter.roll) == 4


@pytest.mark.parametrize("is_ticked", [True, pytest.param(False, marks=pytest.mark.variation)])
def test_company_that_lost_its_signer_stays_until_it_is_unticked(letter, is_ticked):
    letter.office.send(FOUR)

    def lose_signer(session, actor):
        dispatch.revoke(session, actor, *dispatch.lock_current(session, letter.letter_id, [letter.acme]))
        dismiss_signer(session, letter.acme, "jane@acme.example")

    db.run(lose_signer, letter.staff)
    letter.office.edit("keep", "freeze")
    assert letter.open_signers()[1][ACME].checked
    letter.send(letter.save_signers({ACME: is_ticked}))
    assert (letter.acme in letter.roll) == is_ticked


def test_signer_of_dropped_company_cannot_be_changed(letter):
    first = resend_without_acme(letter)
    assert "Secret plan" not in open_acme_link(letter)
    assert f"/signers/{letter.acme}" not in letter.client.get(f"/rounds/{letter.round.id}").text
    assert letter.client.get(f"/rounds/{first.id}/signers/{letter.acme}").status_code == 409
    person = {"name": "Ann New", "email": "ann@acme.example"}
    with pytest.raises(Conflict, match="without this company"):
        db.run(request_signature, letter.staff, round_id=first.id, member_id=letter.acme, **person)


@pytest.mark.variation
@pytest.mark.parametrize("is_new_round", [True, False])
def test_dropped_company_can_be_added_again(letter, is_new_round):
    resend_without_acme(letter)
    if is_new_round:
        letter.office.edit("keep", "freeze")
        assert not letter.open_signers()[1][ACME].checked
        letter.send(letter.save_signers({ACME: True}))
    else:
        signer = Signer(ACME, "Jane Smith", "jane@acme.example")
        db.run(sending.add_signer, letter.staff, round_id=letter.round.id, signer=signer)
    assert letter.acme in letter.roll
    assert not db.fetch(drafting.load_letter, letter.letter_id).dropped


@pytest.mark.variation
def test_unticking_changes_nothing_until_the_letter_is_sent(letter):
    letter.circulate()
    letter.save_signers({ACME: False})
    assert not letter.open_signers()[1][ACME].checked
    assert db.fetch(get_stage, letter.letter_id, letter.acme).takes_comments
    letter.send(letter.save_signers({ACME: True}))
    assert letter.list_emails() == ["signoffs/request", "signoffs/request"]


def untick_for_edit(letter):
    letter.office.send(FOUR)
    letter.office.edit("keep the fees", "keep the, fees")
    letter.save_signers({ACME: False})
    return db.read(edits.find_edit, letter.staff, letter_id=letter.letter_id)


@pytest.mark.variation
@pytest.mark.parametrize("has_further_edit", [False, True])
def test_untick_outlives_a_correction_only_with_a_further_edit(letter, has_further_edit):
    correction = {"document": untick_for_edit(letter).document, "note": "Typo."}
    if has_further_edit:
        letter.office.edit("keep", "cut")
    db.run(publish_editorial_revision, letter.staff, letter_id=letter.letter_id, **correction)
    assert bool(db.fetch(drafting.load_letter, letter.letter_id).unticked) == has_further_edit


def test_untick_is_discarded_with_its_edit(letter):
    edit = untick_for_edit(letter)
    db.run(edits.discard_edit, letter.staff, letter_id=letter.letter_id, expected_digest=edit.digest)
    letter.office.edit("keep", "cut")
    letter.send(letter.client.get(f"/drafts/{letter.letter_id}/review").text)
    assert letter.acme in letter.roll
    assert letter.list_emails() == ["signoffs/request", "signoffs/request"]


@pytest.mark.parametrize("is_survivor_asked", [False, pytest.param(True, marks=pytest.mark.variation)])
def test_drop_follows_a_merge_unless_the_survivor_was_asked(letter, is_survivor_asked):
    letter.office.send(FOUR)
    LinkVisitor(letter.app).sign()
    letter.office.edit("keep", "freeze")
    letter.send(letter.save_signers({ACME: False}))
    survivor = (
        min(letter.roll)
        if is_survivor_asked
        else min(set(letter.office.members.values()) - letter.roll - {letter.acme})
    )
    if is_survivor_asked:
        db.run(ensure_joined, letter.staff, letter.round.campaign_id, survivor)
    ids = {"kept_id": survivor, "twin_id": letter.acme}
    db.run(
        merge_members,
        letter.staff,
        expected_digest=db.read(preview_member_merge, letter.staff, **ids).digest,
        **ids,
    )
    roll = db.fetch(build_roll, db.fetch(drafting.load_letter, letter.letter_id))
    assert (survivor in {line.member_id for line in roll}) == is_survivor_asked


def test_review_officer_and_certificate_name_the_dropped_company(letter):
    desk = Desk(letter.office)
    desk.accept(desk.ask("Nova Press"))
    letter.office.edit("keep", "freeze")
    review = letter.save_signers({"株式会社青空": False})
    named = "Dropped since an earlier round 株式会社青空 (last answer: No answer)"
    assert named in read_text(review)
    assert "Supporters that will be asked again Nova Press" in read_text(review)
    letter.send(review)
    desk.round = letter.round
    desk.close()
    assert named in read_text(desk.status(letter.app))
    desk.seal(letter.app, desk.round)
    record = db.fetch(lambda session: session.query(Issue).one().record)
    assert record["counted"]["dropped"] == [{"names": {"ja": "株式会社青空"}, "answer": {"en": "No answer"}}]
    pages = pypdfium2.PdfDocument(render_certificate_pdf(record))
    assert any("Last answer: No answer" in page.get_textpage().get_text_range() for page in pages)
