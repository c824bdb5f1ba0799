"""Staff void one approval."""

import copy
import json
from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.audit import log
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, NotFound, StepUpRequiredError, ValidationError
from portal.core.ids import new_id
from portal.letters import service as letters
from portal.letters.pdf.certificate import render_certificate_pdf
from portal.letters.record.editions import project_record
from portal.letters.record.schema import EditionKind
from portal.notifications.content.rendering import render_email
from portal.signoffs import service as signoffs
from portal.signoffs.receipts.layouts import v1 as layout_v1
from portal.signoffs.receipts.pdf import render_receipt_pdf
from portal.signoffs.receipts.pdf_verification import verify_receipt_pdf
from portal.signoffs.receipts.verification import verify_logged, verify_proof_document
from portal.signoffs.voiding.service import VOID_LOG_KIND
from tests.support.installations import open_test_installation
from tests.support.notifications.queue import MAIL
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace
from tests.support.queued_mail import list_mail
from tests.support.scenarios.offline_answers import LATER, confirm, get_current_signoffs, record_answer
from tests.support.signoffs.rounds import MAJORITY_OF_ANSWERS, REASON, void

RESERVATION = {"section_id": "law", "text": "Softer, please."}


def get_answer(scenario, member=0):
    return get_current_signoffs(scenario)[scenario.member_ids[member]]


def test_voided_approval_does_not_count_and_company_can_answer_again(voting):
    approval = voting.sign(0).signoff
    voiding = void(voting, approval).signoff
    assert get_current_signoffs(voting) == {}
    assert voiding.voided == {"id": approval.id, "digest": approval.digest}
    assert voiding.act["evidence"]["person"]["id"] == voting.staff.person_id
    assert db.read(lambda s, _: log.find_entry_position(s, VOID_LOG_KIND, approval.id), voting.staff)
    assert len(list_mail("signoffs/voided")) == 2  # The signatory and the contact address.
    assert "legal0@example.example" in dict(list_mail("signoffs/voided"))
    assert len(list_mail("signoffs/approval_removed")) == 4  # Two case managers and two officers.
    signatory = voting.signatories[voting.member_ids[0]]
    assert db.read(signoffs.get_last_approved_revision, signatory, letter_id=voting.letter_id) is None

    new_approval = voting.sign(0).signoff
    assert void(voting, approval).signoff.id == voiding.id
    assert get_answer(voting).id == new_approval.id


def test_offline_answer_dated_before_voiding_can_be_recorded(voting):
    approval = voting.sign(0, at=LATER - timedelta(minutes=5)).signoff
    void(voting, approval, actor=voting.second)
    confirm(voting, record_answer(voting, decision="decline", reason="We never agreed."))
    assert get_answer(voting).decision == "decline"


@pytest.mark.variation
def test_voiding_and_withdrawal_emails_render_and_staff_copy_names_no_company(voting):
    void(voting, voting.sign(0).signoff)
    voting.sign(1)
    confirm(voting, record_answer(voting, 1, "withdraw"))
    for name in ("voided", "withdrawal_recorded", "approval_removed"):
        emails = list_mail(f"signoffs/{name}")
        assert emails, name
        for _recipient, context in emails:
            for language in ("ja", "en"):
                _subject, text = render_email(f"signoffs/{name}", language, context, MAIL)
                assert "\n\n\n" not in text
                assert (REASON in text) is (name == "voided")
            assert ("Company " in text) is (name != "approval_removed")


def test_voiding_needs_case_staff_step_up_and_reason(voting):
    approval = voting.sign(0).signoff
    for actor in (voting.officers[0], voting.signatories[voting.member_ids[1]]):
        with pytest.raises(Forbidden):
            void(voting, approval, actor=actor)
    with pytest.raises(Forbidden, match="no longer have permission"):
        void(voting, approval, actor=replace(voting.staff, person_id=voting.officers[0].person_id))
    with pytest.raises(StepUpRequiredError):
        void(voting, approval, actor=replace(voting.staff, proof=None))
    for reason in (" ", "x" * 2001):
        with pytest.raises(ValidationError):
            void(voting, approval, reason=reason)
    with pytest.raises(NotFound):
        void(voting, replace(approval, id=new_id()))


def test_only_the_current_approval_can_be_voided(voting):
    approval = voting.sign(0).signoff
    for decision in ("decline", "abstain"):
        with pytest.raises(Conflict, match="Only a signature"):
            void(voting, voting.sign(0, decision, reason="No.").signoff)
    with pytest.raises(Conflict, match="no longer"):
        void(voting, approval)


def test_voiding_that_would_raise_approval_rate_is_rejected(scenario):
    condition = {"kind": "any", "of": [MAJORITY_OF_ANSWERS, {"kind": "count", "at_least": 3}]}
    scenario.open(
        {
            "format": "rensho/quorum/1",
            "abstentions": "against",
            "reservations": "hold",
            "condition": condition,
        }
    )
    scenario.sign(0)
    held = scenario.sign(1, "approve_with_reservation", reservation=RESERVATION).signoff
    with pytest.raises(Conflict, match="raise the proportion of companies that have signed"):
        void(scenario, held)  # 1 of 2 would become 1 of 1.


@pytest.mark.variation
def test_voiding_that_breaks_quorum_returns_letter_to_drafting(voting):
    voting.carry()
    voting.countersign()
    void(voting, get_answer(voting, 0))
    assert not voting.now().was_returned
    void(voting, get_answer(voting, 1))
    assert voting.now().countersigning.quorum_lost
    with pytest.raises(Conflict, match="without the letter"):
        void(voting, get_answer(voting, 2))


@pytest.mark.variation
def test_voiding_after_deadline_closes_overdue_vote_first(voting):
    approval = voting.sign(0).signoff
    voting.sign(1)
    void(voting, approval, actor=voting.at(voting.staff, voting.round.deadline))
    assert voting.now().was_returned


@pytest.mark.integration
def test_letter_omits_voided_company_and_certificate_gives_reason(scenario, tmp_path):
    scenario.open()
    scenario.carry()
    scenario.countersign()
    void(scenario, get_answer(scenario, 0))
    installation = open_test_installation(tmp_path)
    issue = scenario.reserve(installation)
    record = db.read(letters.get_full_record, scenario.staff, issue.id)
    for edition in EditionKind:
        projected = json.dumps(project_record(record, edition, [])[0])
        assert "Company 0" not in projected
        assert REASON not in projected
    printed = strip_whitespace(extract_pdf_text(render_certificate_pdf(record), "-raw"))
    assert strip_whitespace(REASON) in printed
    with pytest.raises(Conflict, match="already has a reference number"):
        void(scenario, get_answer(scenario, 1))


@pytest.mark.integration
def test_receipts_of_voided_approval_are_marked_void_and_verify(scenario, log_key):
    def get_proof(signoff):
        return db.read(signoffs.get_proof_document, scenario.staff, signoff_id=signoff.id, vkey=log_key.vkey)

    scenario.open()
    approval, other = scenario.sign(0).signoff, scenario.sign(1).signoff
    db.run(log.sign_checkpoint, system_actor(scenario.staff.at), key=log_key)
    before = get_proof(approval)
    voiding = void(scenario, approval).signoff
    assert get_proof(approval) is None
    db.run(log.sign_checkpoint, system_actor(scenario.staff.at), key=log_key)
    assert verify_logged(before, log_key.vkey)
    for proof in (get_proof(approval), get_proof(voiding)):
        output = "\n".join(verify_proof_document(proof, log_key.vkey).lines("en"))
        assert REASON in output
        pdf = render_receipt_pdf(proof, "en")
        assert verify_receipt_pdf(pdf, proof, log_key.vkey).is_valid
        text = extract_pdf_text(pdf, "-raw")
        assert "VOID." in text
        assert "Withdrew" not in text

    proof = get_proof(approval)
    assert not verify_receipt_pdf(layout_v1.render_pdf(proof, "en"), proof, log_key.vkey).is_valid
    assert not verify_logged({**get_proof(other), "voiding": proof["voiding"]}, log_key.vkey)
    altered = copy.deepcopy(proof)
    altered["voiding"]["receipt"]["act"]["reason"] = "Another reason."
    assert not verify_logged(altered, log_key.vkey)
