"""Sign-off emails render in both languages and reach the right recipients."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import ValidationError
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.members.seats.service import add_seat
from portal.notifications import mailer
from portal.notifications.content.rendering import render_email
from portal.notifications.models import Message
from portal.signoffs.answers.reservations import answer_reservation
from portal.signoffs.countersigning.service import return_letter_to_drafting
from portal.signoffs.rounds.closing import cancel_round, close_due_rounds
from tests.support.notifications.queue import MAIL
from tests.support.scenario import DEADLINE
from tests.support.scenarios.corrections import amend, submit_objection

TEMPLATES = {
    "opened", "request", "receipt", "reserved", "answered", "countersign", "quorum_lost",
    "cancelled", "lapsed", "lapsed_staff", "refused", "sent_back", "correction", "corrected", "objected",
    "withdrawn_early",
}  # fmt: skip


def add_administrator(session, actor):
    person = create_person(session, actor, email="admin@association.example", name="Ren Oda", language="en")
    add_seat(session, actor, person_id=person.id, member_id=None, roles=[Role.administrator])


def trigger_all_emails(scenario):
    """Run a campaign that triggers each email in `TEMPLATES`."""
    scenario.open("2/3")
    receipt = scenario.sign(
        0, "approve_with_reservation", reservation={"section_id": "law", "text": "Softer."}
    )
    scenario.sign(1, "decline", reason="No.")
    scenario.sign(1, "abstain")
    db.run(
        answer_reservation,
        scenario.staff,
        reservation_id=receipt.signoff.reservation.id,
        answer="It is soft.",
    )
    db.run(add_administrator, system_actor(scenario.staff.at))  # Only a colleague is asked to confirm.
    amend(scenario)
    submit_objection(scenario, 0)
    scenario.sign(0)
    scenario.carry(1)
    scenario.countersign()
    scenario.withdraw(0)
    scenario.open("1/3")
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="A <mistake>\nin two lines.")
    scenario.open("unanimity", requests=False)
    close_due_rounds(scenario.at(scenario.staff, DEADLINE))
    scenario.open("1/3")
    scenario.carry(0)
    db.run(
        return_letter_to_drafting,
        scenario.officers[0],
        round_id=scenario.round.id,
        reason="A wrong name.",
    )


def list_signoff_emails():
    """Return the template of each queued sign-off email, and its context with any personal link."""
    query = sa.select(Message.template, Message.context, Message.secret)
    with db.get_database().readers() as session:
        rows = session.execute(query.where(Message.template.startswith("signoffs/"))).all()
    decrypt = mailer.get_mailer().decrypt
    return [(template, context | (decrypt(secret) if secret else {})) for template, context, secret in rows]


@pytest.mark.variation
def test_signoff_emails_render_in_both_languages(scenario):
    trigger_all_emails(scenario)
    emails = list_signoff_emails()
    assert {template.removeprefix("signoffs/") for template, _ in emails} == TEMPLATES
    for template, context in emails:
        for language in ("en", "ja"):
            subject, text = render_email(template, language, context, MAIL)
            assert "Fable Video 2" in subject
            assert "%(" not in subject + text
            assert "\n\n\n" not in text.replace("\r", ""), text
            if template != "signoffs/cancelled":
                assert "https://portal.association.example/" in text


@pytest.mark.variation
def test_signoff_emails_name_no_other_member(scenario):
    trigger_all_emails(scenario)
    for template, context in list_signoff_emails():
        _, text = render_email(template, "ja", context, MAIL)
        named = [n for n in range(3) if f"株式会社第{n}社" in text]
        assert len(named) <= 1
        if "member" not in context:
            assert not named  # Staff emails name no member, because they pass through third-party mailboxes.


def test_rejected_signoff_queues_no_email(scenario):
    scenario.open()

    def count():
        with db.get_database().readers() as session:
            return session.scalar(sa.select(sa.func.count()).select_from(db.Base.metadata.tables["message"]))

    before = count()
    with pytest.raises(ValidationError):
        scenario.sign(0, "approve_with_reservation")  # The reservation is missing.
    assert count() == before


@pytest.mark.variation
@pytest.mark.parametrize(
    ("by", "expected"),
    [("officer", "did not countersign. The letter"), ("member", "quorum is no longer met")],
)
def test_whole_roll_is_emailed_when_carried_letter_returns_to_drafting(scenario, by, expected):
    scenario.open("2/3")
    scenario.carry(0, 1)
    if by == "officer":
        db.run(
            return_letter_to_drafting,
            scenario.officers[0],
            round_id=scenario.round.id,
            reason="Company 0 is in trouble.",
        )
    else:
        scenario.withdraw(0)
    with db.get_database().readers() as session:
        table = db.Base.metadata.tables["message"]
        query = sa.select(table.c.context).where(table.c.template == "signoffs/sent_back")
        contexts = session.scalars(query).all()
    assert {context["member"]["en"] for context in contexts} == {f"Company {n}, Inc." for n in range(3)}
    _, text = render_email("signoffs/sent_back", "en", contexts[2], MAIL)
    assert expected in " ".join(text.split())
    assert "in trouble" not in str(contexts) + text
