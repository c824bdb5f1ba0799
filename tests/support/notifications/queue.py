"""Fill the email queue."""

from datetime import timedelta

from portal import db
from portal.core.actor import system_actor
from portal.notifications import outbox
from tests.support.scenarios.mail_queue import AT, enqueue_mail


def after(**delta):
    return AT + timedelta(**delta)


def add_many(count):
    """Enqueue *count* invitation emails, each to a different recipient."""
    for number in range(count):
        enqueue_mail(str(number), to=f"m{number}@mizuki.example")


def add_code(key="code"):
    """Enqueue an email with a one-time code."""
    context = {"reader": "Aya", "member": {"en": "Mizuki"}, "minutes": 10}
    db.run(
        outbox.enqueue_message,
        system_actor(AT),
        key=key,
        to=f"{key}@mizuki.example",
        language="en",
        template="signoffs/code",
        context=context,
        secret={"code": "123456"},
    )
