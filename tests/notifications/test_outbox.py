"""The outbox: messages are queued in the caller's transaction, and staff see their state but not their content."""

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
from tests.support.actors import make_actor

pytestmark = pytest.mark.both_databases

AT = datetime(2026, 11, 20, 9, 0, tzinfo=UTC)
SYSTEM = system_actor(AT)
ISSUED = {"reference": "FCA-2026-0001", "subject": {"en": "A letter"}, "issue_id": "1"}
INVITED = {
    "name": "水城 彩",
    "member_names": None,
    "association_names": {"ja": "架空協会"},
    "contact": "",
    "invited_by": "",
    "expires_at": AT.isoformat(),
}


def enqueue(key="k", to="aya@mizuki.example", secret=None, context=None, template="invitation"):
    return db.run(
        lambda session, actor: outbox.enqueue_message(
            session,
            actor,
            key=key,
            to=to,
            language="ja",
            template=template,
            context=context or {"name": "水城 彩"},
            secret=secret,
        ),
        SYSTEM,
    )


def load_message(key="k") -> Message:
    return db.read(
        lambda session, actor: session.scalars(select(Message).where(Message.key == key)).one(), SYSTEM
    )


def test_enqueuing_same_key_twice_creates_one_message(database, inbox):
    assert enqueue() == enqueue()
    assert load_message().state is MessageState.queued


@pytest.mark.asvs("11.3.2")
def test_message_secret_is_stored_encrypted(database, inbox):
    enqueue(secret={"path": "/invitation/topsecret"})
    stored = load_message()
    assert b"topsecret" not in stored.secret
    assert "topsecret" not in str(stored.context)
    assert mailer.get_mailer().decrypt(stored.secret) == {"path": "/invitation/topsecret"}


@pytest.mark.asvs("11.3.3")
def test_message_secret_cannot_be_decrypted_with_another_key(database, inbox):
    enqueue(secret={"path": "x"})
    other = mailer.Mailer(
        backend=mailer.get_mailer().backend,
        sender="a@b.example",
        base_url="http://x",
        secret_key="another secret key of enough length..",
    )
    with pytest.raises(PermanentMailError):
        other.decrypt(load_message().secret)


def test_rolled_back_transaction_queues_no_message(database, inbox):
    def use_case(session, actor):
        outbox.enqueue_message(
            session, actor, key="k", to="a@b.example", language="en", template="t", context={}
        )
        raise Forbidden

    with pytest.raises(Forbidden):
        db.run(use_case, SYSTEM)
    assert db.read(lambda session, actor: session.scalars(select(Message)).all(), SYSTEM) == []


@pytest.mark.variation
def test_concurrent_enqueues_of_same_key_create_one_message(database, inbox):
    barrier = threading.Barrier(6)
    ids, errors = [], []

    def work():
        barrier.wait()
        try:
            ids.append(enqueue())
        except Exception as error:
            errors.append(error)

    threads = [threading.Thread(target=work) for _ in range(6)]
    [thread.start() for thread in threads]
    [thread.join(60) for thread in threads]
    assert not errors
    assert len(ids) == 6
    assert len(set(ids)) == 1


def test_message_list_omits_secrets_and_is_restricted_by_role(database, inbox):
    enqueue(secret={"path": "/invitation/topsecret"})
    views, pages = db.read(outbox.list_messages, make_actor(Role.case_manager))
    assert (views[0].to, views[0].state, pages) == ("aya@mizuki.example", "queued", 1)
    assert "topsecret" not in repr(views)
    assert db.read(outbox.list_messages, make_actor(Role.auditor), state="sent")[0] == ()
    for role in (Role.manager, Role.signatory, Role.officer):
        with pytest.raises(Forbidden):
            db.read(outbox.list_messages, make_actor(role, member_id="m"))


@pytest.mark.variation
def test_message_statuses_are_looked_up_by_exact_key(database, inbox):
    enqueue("invitation:a_b:1")
    enqueue("invitation:axb:1")
    keys = ["invitation:a_b:1", "invitation:none:1"]
    statuses = db.read(lambda session, actor: outbox.get_message_statuses(session, keys=keys), SYSTEM)
    assert statuses == {"invitation:a_b:1": outbox.MessageStatus("queued", None)}


def test_message_transitions_cover_all_states_and_failed_is_final():
    assert set(MESSAGE_TRANSITIONS) == set(MessageState)
    assert MESSAGE_TRANSITIONS[MessageState.failed] == frozenset()


def test_bounced_message_can_be_resent_once_unless_it_had_personal_link(database, inbox):
    """Resending needs permission. A message whose link was wiped can no longer be rebuilt."""
    staff, auditor = make_actor(Role.case_manager, at=SYSTEM.at), make_actor(Role.auditor, at=SYSTEM.at)
    personal = enqueue("with a link", secret={"path": "/invitation/topsecret"}, context=INVITED)
    plain = enqueue("without", template="letters/issued", context=ISSUED)
    deliver_due(SYSTEM.at)
    for message_id in (personal, plain):
        with pytest.raises(Conflict):  # A sent message cannot be resent.
            db.run(outbox.resend_message, staff, message_id=message_id)
    with db.transaction() as session:
        session.execute(sa.text("UPDATE message SET state = 'bounced', last_error = '550'"))
    views, _count = db.read(outbox.list_messages, staff)
    assert {view.id: view.repeatable for view in views} == {personal: False, plain: True}
    with pytest.raises(Forbidden):
        db.run(outbox.resend_message, auditor, message_id=plain)
    with pytest.raises(Conflict, match="personal link"):
        db.run(outbox.resend_message, staff, message_id=personal)
    resent = db.run(outbox.resend_message, staff, message_id=plain)
    assert resent == db.run(outbox.resend_message, staff, message_id=plain)  # pressed twice
    assert not any(view.repeatable for view in db.read(outbox.list_messages, staff)[0])
    assert deliver_due(SYSTEM.at) == 1
    states = {view.id: view.state for view in db.read(outbox.list_messages, staff)[0]}
    assert states == {personal: "bounced", plain: "bounced", resent: "sent"}


def test_bounced_message_cannot_be_resent_after_email_address_change(database, inbox):
    """The former address may now belong to someone else."""
    plain = enqueue("without", template="letters/issued", context=ISSUED)
    with db.transaction() as session:
        session.execute(sa.text("UPDATE message SET state = 'bounced'"))
    enqueue("changed", template=outbox.ADDRESS_CHANGED, context={"person_id": "p"})
    with pytest.raises(Conflict, match="email address has changed"):
        db.run(outbox.resend_message, make_actor(Role.case_manager, at=SYSTEM.at), message_id=plain)
