"""Staff records what a company said; it counts once a second one of the staff has confirmed it."""

from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import StepUpProof, system_actor
from portal.core.digest import digest_bytes
from portal.core.errors import (
    Conflict,
    Forbidden,
    NotFound,
    StaleDataError,
    StepUpRequiredError,
    ValidationError,
)
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.members import service as members
from portal.signoffs import service as signoffs
from portal.signoffs.models import OfflineAnswer, Signoff
from portal.signoffs.offline import service as offline
from portal.signoffs.offline.validation import Channel, OfflineAnswerSource
from portal.signoffs.receipts.document import verify_receipt
from portal.signoffs.receipts.labels import summarize_receipt
from tests.conftest import make_act
from tests.members.conftest import make_person
from tests.signoffs.offline.test_validation import PDF
from tests.signoffs.stage import AT, CONSENTS, make_submission
from tests.signoffs.test_races import at_once

LATER = AT + timedelta(hours=2)


class Kept(dict):
    """A store of files in memory."""

    def put(self, data):
        self[digest_bytes(data)] = data
        return digest_bytes(data)

    def get(self, digest):
        return self[digest]


@pytest.fixture
def voting(stage):
    stage.open()
    stage.files = Kept()
    stage.second = somebody("Second")
    return stage


def somebody(name, member_id=None, roles=(Role.case_manager,), person_id=None):
    person_id = person_id or make_person(f"{new_id()}@example.example", name).id
    db.run(members.add_seat, system_actor(AT), person_id=person_id, member_id=member_id, roles=roles)
    return make_act(*roles, person_id=person_id, person_name=name, member_id=member_id, at=LATER)


def enter(stage, member=0, decision="approve", *, act=None, **more):
    member_id = stage.member_ids[member]
    values = {
        "heard": OfflineAnswerSource("Hanako Yamada", "Head of Legal", Channel.telephone, AT + timedelta(hours=1)),
        "shown": stage.shown(member_id), "uploads": [members.EvidenceUpload("note.pdf", PDF)], "files": stage.files,
        "key": new_id(), "consents": {"text": True, "mandate": True}, **more,
    }  # fmt: skip
    act = act or replace(stage.staff, at=LATER, person_name="First")
    return db.run(
        offline.record_offline_answer,
        act,
        round_id=stage.round.id,
        member_id=member_id,
        decision=decision,
        **values,
    )


def confirm(stage, entered, act=None):
    return db.run(
        offline.confirm_offline_answer, act or stage.second, heard_id=entered.id, shown=entered.digest
    )


def standing(stage):
    return db.read(lambda s, _a: signoffs.current_signoffs(s, stage.round.id, LATER), stage.staff)


def messages(template):
    with db.get_database().readers() as session:
        query = sa.text("SELECT recipient, context FROM message WHERE template = :template")
        return session.execute(query, {"template": template}).all()


def count(what):
    with db.get_database().readers() as session:
        return session.scalar(sa.select(sa.func.count()).select_from(what))


def test_it_counts_once_a_second_person_has_confirmed_it(voting):
    entered = enter(voting)
    assert (entered.state, standing(voting)) == ("waiting", {})
    assert len(messages("signoffs/heard")) == 1  # the second, and not whoever wrote it
    receipt = confirm(voting, entered)
    stands = standing(voting)[voting.member_ids[0]]
    assert stands.approves
    assert receipt.signoff.id == stands.id
    assert verify_receipt(receipt.document)
    recorded = receipt.document["act"]["recorded"]
    assert recorded["channel"] == "telephone"
    assert recorded["said_by"] == {"name": "Hanako Yamada", "office": "Head of Legal"}
    assert recorded["entered"]["person"] == {"id": voting.staff.person_id, "name": "First"}
    assert recorded["confirmed"]["person"] == {"id": voting.second.person_id, "name": "Second"}
    assert recorded["files"] == [digest_bytes(PDF)]
    said = {str(what): text for what, text in summarize_receipt(receipt.document, "en")}
    assert said["Answered by"] == "Hanako Yamada"
    assert said["Recorded by staff"] == "First, Second"
    # nothing was said of names, works and corrections
    given = stands.consents
    assert (given.naming, given.listing, given.corrections) == ("unnamed", "withheld", False)
    told = messages("signoffs/recorded")
    assert len(told) == 1


def test_a_members_own_act_says_nothing_of_it(voting):
    receipt = voting.sign(1)
    assert "recorded" not in receipt.document["act"]
    assert receipt.signoff.recorded is None


def test_pressed_again_it_is_the_same(voting):
    key = new_id()
    entered = enter(voting, key=key)
    assert enter(voting, key=key).id == entered.id
    first, again = confirm(voting, entered), confirm(voting, entered, somebody("Third"))
    assert first.document == again.document
    assert count(Signoff) == 1


def test_many_of_the_staff_at_once_place_one_answer(voting):
    """Without the lock on the round, each of them finds nothing decided: see the next test."""
    key = new_id()
    entered = at_once(*[lambda: enter(voting, key=key)] * 6)
    assert len({one.id for one in entered}) == 1
    others = [somebody(f"Other {n}") for n in range(6)]
    results = at_once(*(lambda act=act: confirm(voting, entered[0], act) for act in others))
    assert len({one.digest for one in results}) == 1
    assert (count(Signoff), count(OfflineAnswer)) == (1, 1)
    assert len(messages("signoffs/recorded")) == 1


def test_the_company_itself_and_staff_at_once(voting):
    """Whoever comes first: what stands in the end is the company's own word."""
    entered = enter(voting)
    at_once(lambda: confirm(voting, entered), lambda: voting.sign(0, "decline", reason="No.", at=LATER))
    stands = standing(voting)[voting.member_ids[0]]
    assert (stands.decision, stands.recorded) == ("decline", None)


def test_whoever_enters_it_does_not_confirm_it(voting):
    entered = enter(voting)
    me = replace(voting.at(voting.staff, LATER), person_name="First")
    with pytest.raises(Forbidden, match="cannot confirm an answer that you recorded"):
        confirm(voting, entered, me)
    with pytest.raises(
        Forbidden, match="cannot confirm an answer that you recorded"
    ):  # a second account of the same name
        confirm(voting, entered, somebody("first"))
    assert standing(voting) == {}


def test_nobody_confirms_for_a_company_of_their_own_nor_their_own_word(voting):
    entered = enter(voting)
    both = somebody("Both")
    somebody("Both", voting.member_ids[0], (Role.viewer,), both.person_id)
    with pytest.raises(Forbidden, match="because you are one of its users"):
        confirm(voting, entered, both)
    with pytest.raises(Forbidden, match="because you are one of its users"):
        enter(voting, act=both)
    with pytest.raises(Forbidden, match="your own answer"):
        confirm(voting, entered, somebody("hanako yamada"))


def test_it_needs_a_fresh_proof_and_the_role(voting):
    entered = enter(voting)
    with pytest.raises(StepUpRequiredError):
        confirm(voting, entered, replace(voting.second, proof=None))
    with pytest.raises(StepUpRequiredError):
        confirm(
            voting, entered, replace(voting.second, proof=StepUpProof(None, "", LATER - timedelta(minutes=6)))
        )
    with pytest.raises(Forbidden):
        enter(voting, act=voting.officers[0])
    with pytest.raises(Forbidden):
        enter(voting, act=voting.signatories[voting.member_ids[0]])


@pytest.mark.parametrize("moved", ["revision", "submission", "consents", "frame"])
def test_what_it_is_about_has_moved(voting, moved):
    wrong = replace(voting.shown(voting.member_ids[0]), **{moved: "sha256:" + "0" * 64})
    with pytest.raises(StaleDataError):
        enter(voting, shown=wrong)


def test_what_moved_before_it_was_confirmed(voting):
    entered = enter(voting)
    voting.submissions[voting.member_ids[0]] = make_submission(7)
    with pytest.raises(StaleDataError, match="works list"):
        confirm(voting, entered)
    assert standing(voting) == {}


def test_the_companys_own_answer_is_never_replaced(voting):
    entered = enter(voting)
    voting.sign(0, "decline", reason="No.", at=LATER)
    with pytest.raises(Conflict, match="signer has answered in the portal"):
        confirm(voting, entered)
    with pytest.raises(Conflict, match="signer has answered in the portal"):
        enter(voting)


def test_the_latest_word_counts(voting):
    """A call from before the withdrawal does not undo it; one from after it is a new answer."""
    voting.sign(0)
    voting.withdraw(0, at=AT + timedelta(minutes=90))
    with pytest.raises(Conflict, match="since given another answer"):
        enter(voting)
    heard = OfflineAnswerSource("Hanako Yamada", "Head of Legal", Channel.mail, AT + timedelta(minutes=100))
    assert confirm(voting, enter(voting, heard=heard))
    with pytest.raises(Conflict, match="since given another answer"):
        enter(voting, decision="decline", reason="No.")


def test_the_company_objects_by_answering_or_withdrawing(voting):
    confirm(voting, enter(voting))
    own = voting.sign(0, "decline", reason="We never said so.", at=LATER)
    assert standing(voting)[voting.member_ids[0]].id == own.signoff.id
    confirm(voting, enter(voting, 1))
    voting.withdraw(1, at=LATER)
    assert voting.member_ids[1] not in standing(voting)
    history = db.read(
        lambda s, _a: signoffs.list_signoff_history(s, voting.round.id, voting.member_ids[0]), voting.staff
    )
    assert [(one.sequence, one.recorded is None) for one in history] == [(1, False), (2, True)]


def test_sent_back_it_counts_for_nothing(voting):
    entered = enter(voting)
    with pytest.raises(ValidationError):
        send_back(voting, entered, reason=" ")
    back = send_back(voting, entered)
    assert (back.state, back.reason, back.decided_by) == ("returned", "It is another company.", "Second")
    assert len(messages("signoffs/heard_returned")) == 1
    with pytest.raises(Conflict, match="sent back"):
        confirm(voting, entered)
    with pytest.raises(Conflict, match="already been processed"):
        send_back(voting, entered)
    assert standing(voting) == {}
    assert confirm(voting, enter(voting))


def send_back(stage, entered, reason="It is another company."):
    return db.run(
        offline.reject_offline_answer, stage.second, heard_id=entered.id, shown=entered.digest, reason=reason
    )


def test_what_is_missing_is_said_at_once(voting):
    with pytest.raises(ValidationError) as found:
        enter(voting, uploads=[], consents={"text": True}, heard=OfflineAnswerSource("", "", "", AT))
    assert {one.where for one in found.value.problems} == {"mandate", "name", "office", "channel", "files"}
    with pytest.raises(ValidationError):
        enter(voting, decision="maybe")
    enter(voting)
    with pytest.raises(Conflict, match="already has a pending answer"):
        enter(voting)


def test_only_for_who_is_on_the_roll(voting):
    voting.member_ids.append(new_id())
    with pytest.raises(NotFound, match="not eligible for this vote"):
        enter(voting, 3)


def test_after_the_vote_nothing_is_confirmed(voting):
    entered = enter(voting)
    db.run(signoffs.cancel_round, voting.staff, round_id=voting.round.id, reason="x")
    with pytest.raises(Conflict, match="no longer accepting answers"):
        confirm(voting, entered)


def test_who_reads_it(voting):
    entered = enter(voting)
    mine, other = (replace(voting.signatories[one], at=LATER) for one in voting.member_ids[:2])
    with pytest.raises(NotFound):
        db.read(offline.get_offline_answer, mine, heard_id=entered.id)  # nothing is said in its name yet
    confirm(voting, entered)
    file, data = db.read(
        offline.get_offline_evidence_file, mine, heard_id=entered.id, number=1, files=voting.files
    )
    assert (file["name"], data) == ("note.pdf", PDF)
    for act, number in ((other, 1), (mine, 2), (mine, 0)):
        with pytest.raises(NotFound):
            db.read(
                offline.get_offline_evidence_file, act, heard_id=entered.id, number=number, files=voting.files
            )
    with pytest.raises(Forbidden):
        db.read(offline.get_offline_answer, voting.officers[0], heard_id=entered.id)
    assert db.read(offline.list_offline_answers, voting.officers[0], round_id=voting.round.id) == ()


def test_a_company_without_people_is_told_at_its_address(voting):
    entered = enter(voting)
    seat = db.read(lambda s, _a: members.list_active_seats(s, voting.member_ids[0]), voting.staff)[0]
    db.run(members.end_seat, system_actor(LATER), seat_id=seat.id)
    confirm(voting, entered)
    assert [one.recipient for one in messages("signoffs/recorded")] == ["legal0@example.example"]


def test_consents_that_were_given_are_kept(voting):
    stands = confirm(voting, enter(voting, consents=CONSENTS)).signoff
    assert stands.consents.as_json() == CONSENTS
