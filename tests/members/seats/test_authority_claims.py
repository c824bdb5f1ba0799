"""Nobody signs who may not: claims of authority, and everything that is tried to come by one."""

from dataclasses import replace
from datetime import date, timedelta

import pytest
import sqlalchemy as sa
from sqlalchemy.exc import IntegrityError

from portal import db
from portal.core.actor import StepUpProof, step_up_binding, system_actor
from portal.core.errors import (
    Conflict,
    Forbidden,
    NotFound,
    StaleDataError,
    StepUpRequiredError,
    ValidationError,
)
from portal.core.ids import new_id
from portal.core.permissions import Permission, Role
from portal.identity import service as identity
from portal.members import service as members
from portal.members.authority_rules import MAX_FILES
from portal.members.models import Authority, AuthorityFile
from portal.notifications.models import Message
from tests.conftest import make_act
from tests.members.conftest import (
    AT,
    PDF,
    STORE,
    give_seat,
    make_basis,
    make_member,
    make_person,
    make_verified_claim,
    submit_claim,
    verify_claim,
)
from tests.members.test_authority_rules import HTML, SVG, png
from tests.support.sessions import start_test_session

LATER = AT + timedelta(days=1)


def act_of(person, *roles, member=None, at=AT):
    return make_act(
        *roles, person_id=person.id, person_name=person.name, member_id=member and member.id, at=at
    )


class World:
    """A member with a manager and a clerk; two people of the association who verify."""

    def __init__(self):
        self.member = make_member()
        self.boss = make_person("boss@mizuki.example", "社長 一郎")
        self.clerk = make_person("clerk@mizuki.example", "水城 彩")
        self.boss_seat = give_seat(self.boss, self.member, Role.manager)
        self.seat = give_seat(self.clerk, self.member, Role.viewer)
        self.manager = act_of(self.boss, Role.manager, member=self.member)
        self.first = make_person("first@alliance.example", "雲野 さくら")
        self.second = make_person("second@alliance.example", "空木 誠")
        give_seat(self.first, None, Role.case_manager, Role.administrator)
        give_seat(self.second, None, Role.case_manager)
        self.staff = act_of(self.first, Role.case_manager, Role.administrator)
        self.colleague = act_of(self.second, Role.case_manager)

    def now(self, seat=None, at=AT):
        return db.read(lambda s, _a: members.load_seat(s, (seat or self.seat).id), system_actor(at))


@pytest.fixture
def world(database, inbox):
    return World()


def withdraw(act, view, reason="The power was revoked."):
    return db.run(members.withdraw_authority, act, claim_id=view.id, reason=reason)


def refuse(act, view, reason="The extract is of another company."):
    return db.run(members.refuse_authority, act, claim_id=view.id, shown=view.digest, reason=reason)


def get(act, view):
    return db.read(members.get_claim, act, claim_id=view.id)


# --- as it should go ------------------------------------------------------------------------------


def test_from_claim_to_withdrawal(world):
    claimed = submit_claim(world.manager, world.seat)
    assert (claimed.state, claimed.seat.roles) == ("claimed", {Role.viewer})
    assert [one.name for one in claimed.evidence] == ["poa.pdf"]
    assert [one.id for one in db.read(members.list_pending_claims, world.staff)] == [claimed.id]
    done = verify_claim(world.staff, claimed)
    assert (done.state, done.verified_name, done.verified_by_name) == ("verified", "水城 彩", "雲野 さくら")
    assert done.seat.roles == {Role.viewer, Role.signatory}
    assert db.read(members.list_pending_claims, world.staff) == ()
    ended = withdraw(world.manager, done)
    assert (ended.state, ended.closed_by_name, ended.reason) == (
        "withdrawn",
        "社長 一郎",
        "The power was revoked.",
    )
    assert ended.seat.roles == {Role.viewer}
    with pytest.raises(Conflict):
        verify_claim(world.staff, get(world.staff, claimed))
    # and again from the start
    assert make_verified_claim(world.seat, world.manager, world.staff).seat.roles == {
        Role.viewer,
        Role.signatory,
    }
    assert len(db.read(members.list_seat_claims, world.staff, seat_id=world.seat.id)) == 2


def test_who_is_told(world):
    done = verify_claim(world.staff, submit_claim(world.manager, world.seat))
    withdraw(world.staff, done)
    with db.get_database().readers() as session:
        rows = session.execute(
            sa.select(Message.recipient, Message.context).where(Message.template == "members/authority")
        )
        told = sorted((context["what"], to) for to, context in rows)
    people = ["boss@mizuki.example", "clerk@mizuki.example"]
    assert told == sorted(
        [("waiting", "first@alliance.example"), ("waiting", "second@alliance.example")]
        + [(what, to) for what in ("verified", "withdrawn") for to in people]
    )


def test_a_question_is_asked_and_answered_before_the_decision(world):
    claimed = submit_claim(world.manager, world.seat)
    asked = db.run(members.ask_about_authority, world.staff, claim_id=claimed.id, question="Who signed it?")
    assert (asked.state, asked.question) == ("claimed", "Who signed it?")
    scan = members.EvidenceUpload("scan.png", png())
    answered = db.run(
        members.add_evidence, world.manager, claim_id=claimed.id, answer="The director.", uploads=[scan, scan], files=STORE
    )  # fmt: skip
    assert answered.answer == "The director."
    assert [one.media_type for one in answered.evidence] == [
        "application/pdf",
        "image/png",
    ]  # the same file counts once
    with pytest.raises(StaleDataError):  # staff has not read the answer
        verify_claim(world.staff, claimed)
    assert verify_claim(world.staff, answered).state == "verified"
    for late in (
        lambda: db.run(members.ask_about_authority, world.staff, claim_id=claimed.id, question="More?"),
        lambda: db.run(
            members.add_evidence, world.manager, claim_id=claimed.id, answer="x", uploads=[], files=STORE
        ),
    ):
        with pytest.raises(Conflict):
            late()


def test_a_refusal_says_why_and_leaves_what_is_verified(world):
    standing = make_verified_claim(world.seat, world.manager, world.staff)
    second = submit_claim(world.manager, world.seat, words="Director")
    with pytest.raises(ValidationError):
        refuse(world.staff, second, reason=" ")
    assert refuse(world.staff, second).state == "refused"
    assert world.now().standing.id == standing.id
    assert Role.signatory in world.now().roles


def test_staff_claims_too_and_a_colleague_verifies(world):
    claimed = submit_claim(world.staff, world.seat)
    with pytest.raises(Forbidden):
        verify_claim(world.staff, claimed)
    assert verify_claim(world.colleague, claimed).state == "verified"


def test_an_officer_is_claimed_by_an_administrator_and_verified_by_another(world):
    person = make_person("o@alliance.example", "会長 次郎")
    seat = give_seat(person, None, Role.auditor)
    office = {"kind": members.AuthorityKind.office, "words": "President", "document_date": None}
    with pytest.raises(Forbidden):
        submit_claim(world.colleague, seat, **office)
    claimed = submit_claim(world.staff, seat, **office)
    with pytest.raises(Forbidden):
        verify_claim(world.staff, claimed)
    assert verify_claim(world.colleague, claimed).seat.roles == {Role.auditor, Role.officer}
    with pytest.raises(Forbidden):
        withdraw(world.colleague, claimed)


# --- hostile ----------------------------------------------------------------------------------------


def test_nobody_claims_for_himself(world):
    with pytest.raises(Forbidden):
        submit_claim(world.manager, world.boss_seat)
    assert world.now(world.boss_seat).granted == {Role.manager}


def test_nor_through_a_seat_of_his_at_another_company(world):
    other = make_member("b", "B Inc.", "", "")
    there = give_seat(world.boss, other, Role.viewer)
    with pytest.raises(NotFound):
        submit_claim(world.manager, there)
    with pytest.raises(Forbidden):  # nor as a manager of both
        submit_claim(act_of(world.boss, Role.manager, member=other), there)
    staff_too = act_of(world.boss, Role.case_manager, Role.administrator)
    with pytest.raises(Forbidden):  # nor from a seat at the association
        submit_claim(staff_too, there)


def test_nor_through_a_second_account_that_bears_his_name(world):
    twin = make_person("ichiro@private.example", "社長　一郎")
    seat = give_seat(twin, world.member, Role.viewer)
    with pytest.raises(Forbidden):
        submit_claim(world.manager, seat)


def test_nor_by_an_invitation_to_a_second_address(world):
    db.run(members.set_association, system_actor(AT), names={"en": "Fictional Content Alliance"}, code="FCA",
           address={}, contact="office@alliance.example")  # fmt: skip
    from tests.members.conftest import PASSWORD

    db.run(
        members.invite_person, world.manager, email="ichiro@private.example", name="", roles=[Role.signatory],
        member_id=world.member.id, authority="Director",
    )  # fmt: skip
    token = _newest_token()
    stranger = replace(make_act(at=AT), person_id=None)
    accepted = db.run(members.accept_invitation, stranger, token=token, name="社長 一郎", password=PASSWORD)
    seat = db.read(lambda s, _a: members.load_seat(s, accepted.seat_id), system_actor(AT))
    assert (seat.roles, seat.granted) == (set(), {Role.signatory})
    (waiting,) = db.read(members.list_pending_claims, world.staff)
    with pytest.raises(Forbidden):  # the claimant bears the name of the person concerned
        verify_claim(world.staff, waiting)


def _newest_token():
    from portal.notifications import mailer
    from tests.members.conftest import read_invitation_tokens

    return read_invitation_tokens(mailer.get_mailer().backend.folder)[-1]


def test_a_member_verifies_nothing_not_even_for_another(world):
    claimed = submit_claim(world.manager, world.seat)
    second = act_of(make_person("m2@mizuki.example", "M"), Role.manager, member=world.member)
    for act in (world.manager, second, act_of(world.clerk, Role.signatory, member=world.member)):
        with pytest.raises(Forbidden):
            verify_claim(act, claimed)
        with pytest.raises(Forbidden):
            refuse(act, claimed)
    assert world.now().roles == {Role.viewer}


def test_the_person_concerned_does_not_verify_from_a_seat_at_the_association(world):
    seat = give_seat(world.second, world.member, Role.viewer)
    claimed = submit_claim(world.manager, seat)
    with pytest.raises(Forbidden):
        verify_claim(world.colleague, claimed)
    assert verify_claim(world.staff, claimed).state == "verified"


def test_the_database_itself_knows_that_two_people_are_needed(world):
    claimed = submit_claim(world.staff, world.seat)
    with pytest.raises(IntegrityError), db.transaction() as session:
        session.execute(
            sa.update(Authority).where(Authority.id == claimed.id)
            .values(state="verified", verified_by=world.first.id, verified_at=AT, verified_name="x")
        )  # fmt: skip
    with pytest.raises(IntegrityError), db.transaction() as session:
        session.execute(sa.update(Authority).where(Authority.id == claimed.id).values(state="verified"))


def test_what_was_replaced_cannot_be_verified_any_more(world):
    older = submit_claim(world.manager, world.seat, words="Director")
    newer = submit_claim(world.manager, world.seat, words="Emperor")
    with pytest.raises(StaleDataError):  # the page of before the rewording
        verify_claim(world.staff, older)
    with pytest.raises(Conflict):
        verify_claim(world.staff, get(world.staff, older))
    with pytest.raises(StaleDataError):
        verify_claim(world.staff, newer, shown=older.digest)
    assert verify_claim(world.staff, newer).seat.authority == "Emperor"


def test_a_name_changed_under_the_verifiers_eyes(world):
    claimed = submit_claim(world.manager, world.seat)
    db.run(identity.edit_account, act_of(world.clerk), name="Somebody Else", language="ja")
    with pytest.raises(StaleDataError):
        verify_claim(world.staff, claimed)
    done = verify_claim(world.staff, get(world.staff, claimed))
    assert done.verified_name == "Somebody Else"
    db.run(identity.edit_account, act_of(world.clerk), name="水城 彩", language="ja")
    assert world.now().roles == {Role.viewer}


def test_it_ends_by_itself_and_does_not_come_back(world):
    end = AT + timedelta(days=10)
    older = make_verified_claim(world.seat, world.manager, world.staff, words="for good")
    done = make_verified_claim(world.seat, world.manager, world.staff, valid_until=end)
    assert get(world.staff, older).state == "withdrawn"  # replaced: it does not stand again behind it
    assert Role.signatory in world.now(at=end).roles
    after = world.now(at=end + timedelta(seconds=1))
    assert after.roles == {Role.viewer}
    assert after.expired(end + timedelta(seconds=1))
    assert get(world.staff, done).expired(end + timedelta(seconds=1))
    found = db.read(
        lambda s, _a: members.list_active_seats(s, world.member.id, Role.signatory),
        system_actor(LATER + timedelta(days=30)),
    )
    assert found == ()


def test_another_members_claims_and_documents_do_not_exist(world):
    other = make_member("b", "B Inc.", "", "")
    spy = act_of(make_person("spy@b.example", "Spy"), Role.manager, Role.signatory, member=other)
    claimed = submit_claim(world.manager, world.seat)
    here = {"claim_id": claimed.id}
    for use_case, values in (
        (members.get_claim, here),
        (members.withdraw_authority, {**here, "reason": "x"}),
        (members.add_evidence, {**here, "answer": "x", "uploads": [], "files": STORE}),
        (members.verify_authority, {**here, "shown": claimed.digest}),
        (members.refuse_authority, {**here, "shown": claimed.digest, "reason": "x"}),
        (members.ask_about_authority, {**here, "question": "x"}),
        (members.read_evidence, {**here, "file_id": claimed.evidence[0].id, "files": STORE}),
        (members.list_seat_claims, {"seat_id": world.seat.id}),
        (
            members.claim_authority,
            {"seat_id": world.seat.id, "basis": make_basis(), "uploads": [], "files": STORE},
        ),
    ):
        with pytest.raises(NotFound):
            db.run(use_case, spy, **values)
        absent = {**values, **{key: new_id() for key in ("claim_id", "seat_id") if key in values}}
        with pytest.raises(NotFound):
            db.run(use_case, spy, **absent)


def test_who_reads_a_document(world):
    claimed = submit_claim(world.manager, world.seat)
    mine = {"claim_id": claimed.id, "file_id": claimed.evidence[0].id, "files": STORE}
    readers = [
        world.manager,
        world.staff,
        act_of(make_person("a@alliance.example", "A"), Role.auditor),
        act_of(world.clerk, Role.viewer, member=world.member),
    ]
    for act in readers:
        assert db.read(members.read_evidence, act, **mine)[1] == PDF
    for role in (Role.viewer, Role.contributor, Role.signatory):
        colleague = act_of(make_person(f"{role}@mizuki.example", role), role, member=world.member)
        with pytest.raises(NotFound):
            db.read(members.read_evidence, colleague, **mine)
    # a file is reached through its own claim only
    other = submit_claim(world.manager, world.seat, words="Director")
    with pytest.raises(NotFound):
        db.read(members.read_evidence, world.staff, **{**mine, "claim_id": other.id})


@pytest.mark.parametrize("data", [HTML, SVG, png(60_000, 60_000), b"", PDF[:9]])
def test_what_is_no_document_backs_nothing(world, data):
    with pytest.raises(ValidationError):
        submit_claim(world.manager, world.seat, members.EvidenceUpload("poa.pdf", data))
    claimed = submit_claim(world.manager, world.seat)
    with pytest.raises(ValidationError):
        db.run(
            members.add_evidence, world.manager, claim_id=claimed.id, answer="", files=STORE,
            uploads=[members.EvidenceUpload("poa.pdf", data)],
        )  # fmt: skip


def test_there_are_so_many_files_and_no_more(world):
    many = [members.EvidenceUpload(f"{n}.pdf", PDF + bytes([48 + n])) for n in range(MAX_FILES + 1)]
    many = [members.EvidenceUpload(one.name, one.data + b"%%EOF") for one in many]
    with pytest.raises(ValidationError):
        submit_claim(world.manager, world.seat, *many)
    claimed = submit_claim(world.manager, world.seat, *many[:-1])
    assert len(claimed.evidence) == MAX_FILES
    with pytest.raises(ValidationError):
        db.run(
            members.add_evidence,
            world.manager,
            claim_id=claimed.id,
            answer="",
            uploads=many[-1:],
            files=STORE,
        )


def test_documents_are_written_once(world):
    claimed = submit_claim(world.manager, world.seat)
    for statement in (sa.delete(AuthorityFile), sa.update(AuthorityFile).values(name="other.pdf")):
        with pytest.raises(sa.exc.DBAPIError), db.transaction() as session:
            session.execute(statement.where(AuthorityFile.authority_id == claimed.id))


def test_a_box_makes_no_signatory(world):
    for act in (world.manager, world.staff):
        with pytest.raises(Conflict, match="request verification of the user’s signing authority"):
            db.run(members.grant_roles, act, seat_id=world.seat.id, roles=[Role.viewer, Role.signatory])
    seat = give_seat(make_person("o@alliance.example", "O"), None, Role.auditor)
    with pytest.raises(Conflict):
        db.run(members.grant_roles, world.staff, seat_id=seat.id, roles=[Role.auditor, Role.officer])


def test_the_role_taken_and_given_back_needs_another_authority(world):
    make_verified_claim(world.seat, world.manager, world.staff)
    entered = start_test_session(world.clerk.id, world.seat.id, at=AT)
    db.run(members.grant_roles, world.manager, seat_id=world.seat.id, roles=[Role.viewer])
    assert world.now().standing is None
    assert db.read(lambda s, _a: identity.load_session(s, entered.token, AT), system_actor(AT)) is None
    with pytest.raises(Conflict):
        db.run(members.grant_roles, world.manager, seat_id=world.seat.id, roles=[Role.viewer, Role.signatory])
    submit_claim(world.manager, world.seat)
    assert world.now().roles == {Role.viewer}


def test_an_ended_seat_gets_no_authority(world):
    claimed = submit_claim(world.manager, world.seat)
    db.run(members.end_seat, world.manager, seat_id=world.seat.id)
    with pytest.raises(Conflict):
        verify_claim(world.staff, claimed)
    with pytest.raises(Conflict):
        submit_claim(world.manager, world.seat)
    assert db.read(members.list_pending_claims, world.staff) == ()
    # who comes back begins anew: the earlier authority was the earlier seat's
    again = give_seat(world.clerk, world.member, Role.viewer)
    assert again.standing is None


@pytest.mark.asvs("8.2.1", "8.2.2", "8.3.1")
def test_a_proof_for_one_claim_is_none_for_another(world):
    first = submit_claim(world.manager, world.seat)
    other_seat = give_seat(make_person("two@mizuki.example", "Two"), world.member, Role.viewer)
    second = submit_claim(world.manager, other_seat)
    proof = StepUpProof(Permission.authority_verify, step_up_binding(first.id, first.digest), AT)
    with pytest.raises(StepUpRequiredError):
        verify_claim(replace(world.staff, proof=proof), second)
    with pytest.raises(StepUpRequiredError):
        verify_claim(replace(world.staff, proof=None), first)
    with pytest.raises(StepUpRequiredError):
        verify_claim(replace(world.staff, proof=replace(proof, at=AT - timedelta(minutes=6))), first)
    with pytest.raises(StepUpRequiredError):  # a proof for withdrawing is none for verifying
        withdraw(replace(world.staff, proof=proof), first)
    assert verify_claim(replace(world.staff, proof=proof), first).state == "verified"


def test_withdrawing_signs_out(world):
    done = make_verified_claim(world.seat, world.manager, world.staff)
    entered = start_test_session(world.clerk.id, world.seat.id, at=AT)
    with pytest.raises(ValidationError):
        withdraw(world.manager, done, reason=" ")
    withdraw(world.manager, done)
    assert db.read(lambda s, _a: identity.load_session(s, entered.token, AT), system_actor(AT)) is None
    with pytest.raises(Conflict):
        withdraw(world.manager, done)


def test_two_verifiers_at_once_verify_once(world):
    from tests.signoffs.test_races import at_once

    claimed = submit_claim(world.manager, world.seat)
    results = at_once(
        *(lambda act=act: verify_claim(act, claimed) for act in (world.staff, world.colleague)),
        lambda: refuse(world.colleague, claimed),
        lambda: withdraw(world.manager, claimed, reason=""),
    )
    decided = [one for one in results if isinstance(one, members.ClaimView)]
    final = get(world.staff, claimed).state
    assert final in {one.state for one in decided}
    assert len({one.state for one in decided if one.state != "withdrawn"}) <= 1
    assert (Role.signatory in world.now().roles) == (final == "verified")


# --- before it ends -------------------------------------------------------------------------------


def warned():
    with db.get_database().readers() as session:
        rows = session.execute(
            sa.select(Message.recipient, Message.context).where(Message.template == "members/authority")
        )
        return sorted(to for to, context in rows if context["what"] == "ending")


def test_its_people_are_told_once_thirty_days_ahead(world):
    end = AT + timedelta(days=60)
    make_verified_claim(world.seat, world.manager, world.staff, valid_until=end)
    early, day = system_actor(end - timedelta(days=31)), system_actor(end - timedelta(days=30))
    assert not db.read(members.has_expiring_authority, early)
    assert db.run(members.send_expiry_warnings, early) == 0
    assert db.read(members.has_expiring_authority, day)
    assert db.run(members.send_expiry_warnings, day) == 1
    assert not db.read(members.has_expiring_authority, day)
    assert db.run(members.send_expiry_warnings, day) == 0
    assert warned() == [
        "boss@mizuki.example", "clerk@mizuki.example", "first@alliance.example", "second@alliance.example",
    ]  # fmt: skip
    assert world.now(at=day.at).days_left(day.at) == 30
    assert world.now(at=early.at).days_left(early.at) is None


def test_many_workers_warn_once(world):
    from tests.signoffs.test_races import at_once

    end = AT + timedelta(days=20)
    make_verified_claim(world.seat, world.manager, world.staff, valid_until=end)
    results = at_once(*(lambda: db.run(members.send_expiry_warnings, system_actor(AT)) for _ in range(4)))
    assert sum(one for one in results if isinstance(one, int)) == 1
    assert len(warned()) == 4


def test_of_what_is_over_nobody_is_told(world):
    make_verified_claim(world.seat, world.manager, world.staff, valid_until=AT + timedelta(days=20))
    db.run(members.end_seat, world.manager, seat_id=world.seat.id)
    assert not db.read(members.has_expiring_authority, system_actor(AT))


def test_a_document_of_tomorrow_is_a_slip(world):
    with pytest.raises(ValidationError):
        submit_claim(world.manager, world.seat, document_date=date(2027, 1, 1))
