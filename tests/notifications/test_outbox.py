"""What is written with the change, and what staff may see of it."""

import threading
from datetime import UTC, datetime

import pytest
import sqlalchemy as sa
from sqlalchemy import select

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden
from portal.core.permissions import Role
from portal.notifications import mailer, outbox
from portal.notifications.delivery import deliver_due
from portal.notifications.mailer import PermanentMailError
from portal.notifications.models import MESSAGE_TRANSITIONS, Message, MessageState
from tests.conftest import make_act

AT = datetime(2026, 11, 20, 9, 0, tzinfo=UTC)
ACT = system_actor(AT)
ISSUED = {"reference": "FCA-2026-0001", "subject": {"en": "A letter"}, "issue_id": "1"}
INVITED = {
    "name": "水城 彩", "member_names": None, "association_names": {"ja": "架空協会"}, "contact": "", "invited_by": "",
    "expires_at": AT.isoformat(),
}  # fmt: skip


def add(key="k", to="aya@mizuki.example", secret=None, context=None, template="invitation"):
    return db.run(
        lambda session, act: outbox.enqueue_message(
            session,
            act,
            key=key,
            to=to,
            language="ja",
            template=template,
            context=context or {"name": "水城 彩"},
            secret=secret,
        ),
        ACT,
    )


def row(key="k") -> Message:
    return db.read(lambda session, act: session.scalars(select(Message).where(Message.key == key)).one(), ACT)


def test_a_key_is_queued_once(database, inbox):
    assert add() == add()
    assert row().state is MessageState.queued


@pytest.mark.asvs("11.3.2")
def test_secrets_are_not_readable_in_the_database(database, inbox):
    add(secret={"path": "/invitation/topsecret"})
    stored = row()
    assert b"topsecret" not in stored.secret
    assert "topsecret" not in str(stored.context)
    assert mailer.get_mailer().decrypt(stored.secret) == {"path": "/invitation/topsecret"}


@pytest.mark.asvs("11.3.3")
def test_another_key_cannot_read_the_secret(database, inbox):
    add(secret={"path": "x"})
    other = mailer.Mailer(
        mailer.get_mailer().backend, "a@b.example", "http://x", "another secret key of enough length.."
    )
    with pytest.raises(PermanentMailError):
        other.decrypt(row().secret)


def test_a_change_that_is_rolled_back_sends_nothing(database, inbox):
    def use_case(session, act):
        outbox.enqueue_message(
            session, act, key="k", to="a@b.example", language="en", template="t", context={}
        )
        raise Forbidden

    with pytest.raises(Forbidden):
        db.run(use_case, ACT)
    assert db.read(lambda session, act: session.scalars(select(Message)).all(), ACT) == []


def test_the_same_key_from_many_threads_is_one_message(database, inbox):
    barrier = threading.Barrier(6)
    ids, errors = [], []

    def work():
        barrier.wait()
        try:
            ids.append(add())
        except Exception as error:
            errors.append(error)

    threads = [threading.Thread(target=work) for _ in range(6)]
    [thread.start() for thread in threads]
    [thread.join(60) for thread in threads]
    assert not errors
    assert len(ids) == 6
    assert len(set(ids)) == 1


def test_staff_see_states_and_never_texts(database, inbox):
    add(secret={"path": "/invitation/topsecret"})
    views, pages = db.read(outbox.list_messages, make_act(Role.case_manager))
    assert (views[0].to, views[0].state, pages) == ("aya@mizuki.example", "queued", 1)
    assert "topsecret" not in repr(views)
    assert db.read(outbox.list_messages, make_act(Role.auditor), state="sent")[0] == ()
    for role in (Role.manager, Role.signatory, Role.officer):
        with pytest.raises(Forbidden):
            db.read(outbox.list_messages, make_act(role, member_id="m"))


def test_a_room_sees_what_became_of_its_messages(database, inbox):
    add("invitation:a_b:1")
    add("invitation:axb:1")
    keys = ["invitation:a_b:1", "invitation:none:1"]
    found = db.read(lambda session, act: outbox.get_message_statuses(session, keys=keys), ACT)
    assert found == {"invitation:a_b:1": outbox.MessageStatus("queued", None)}


def test_every_state_has_its_row():
    assert set(MESSAGE_TRANSITIONS) == set(MessageState)
    assert MESSAGE_TRANSITIONS[MessageState.failed] == frozenset()


def test_what_did_not_arrive_is_sent_again(database, inbox):
    """By who may, and where the message is still whole: one with a link that was wiped is not."""
    staff, auditor = make_act(Role.case_manager, at=ACT.at), make_act(Role.auditor, at=ACT.at)
    personal = add("with a link", secret={"path": "/invitation/topsecret"}, context=INVITED)
    plain = add("without", template="letters/issued", context=ISSUED)
    deliver_due(ACT.at)
    for message_id in (personal, plain):
        with pytest.raises(Conflict):  # it has arrived, as far as anybody knows
            db.run(outbox.resend_message, staff, message_id=message_id)
    with db.transaction() as session:
        session.execute(sa.text("UPDATE message SET state = 'bounced', last_error = '550'"))
    found, _count = db.read(outbox.list_messages, staff)
    assert {one.id: one.repeatable for one in found} == {personal: False, plain: True}
    with pytest.raises(Forbidden):
        db.run(outbox.resend_message, auditor, message_id=plain)
    with pytest.raises(Conflict, match="personal link"):
        db.run(outbox.resend_message, staff, message_id=personal)
    again = db.run(outbox.resend_message, staff, message_id=plain)
    assert again == db.run(outbox.resend_message, staff, message_id=plain)  # pressed twice
    assert not any(one.repeatable for one in db.read(outbox.list_messages, staff)[0])
    assert deliver_due(ACT.at) == 1
    states = {one.id: one.state for one in db.read(outbox.list_messages, staff)[0]}
    assert states == {personal: "bounced", plain: "bounced", again: "sent"}


def test_nothing_is_sent_again_to_an_address_that_was_given_up(database, inbox):
    """Somebody else may have it by now."""
    plain = add("without", template="letters/issued", context=ISSUED)
    with db.transaction() as session:
        session.execute(sa.text("UPDATE message SET state = 'bounced'"))
    add("changed", template=outbox.ADDRESS_CHANGED, context={"person_id": "p"})
    with pytest.raises(Conflict, match="email address has changed"):
        db.run(outbox.resend_message, make_act(Role.case_manager, at=ACT.at), message_id=plain)
