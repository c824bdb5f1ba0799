"""Retention, export and erasure of personal data. Signed records must still verify afterwards."""

import json
import re
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit import integrity
from portal.core.actor import StepUpProof, system_actor
from portal.core.digest import digest_of
from portal.core.errors import Conflict, Forbidden, NotFound, StaleDataError, StepUpRequiredError
from portal.core.i18n.messages import msg
from portal.core.permissions import Role
from portal.identity import accounts, challenges, sessions
from portal.identity.login.password_reset import request_password_reset
from portal.identity.models import AccountEvent, SignInSession
from portal.members.models import Association
from portal.members.registry.service import find_association, update_association_settings
from portal.members.seats.service import end_seat, list_person_seats
from portal.notifications import outbox
from portal.privacy import data_export, erasure, inventory, purge, retention
from portal.tasks.runner import TASK_RETENTION
from portal.tasks.service import enqueue_task
from tests.support.actors import make_actor
from tests.support.rows import insert
from tests.support.scenario import AT

pytestmark = [pytest.mark.usefixtures("inbox"), pytest.mark.both_databases, pytest.mark.scenario(count=2)]
DAY = timedelta(days=1)


# --- the tables -----------------------------------------------------------------------------------


def test_every_timed_retention_rule_is_configurable():
    assert [rule for rule in retention.RETENTION_RULES if rule.days] == list(retention.CONFIGURABLE_RULES)
    assert (
        retention.get_retention_period("files", {"kept_files": 9_999}) <= TASK_RETENTION
    )  # the task row records the file's owner


def test_retention_setting_is_clamped_to_its_limits():
    assert retention.get_retention_days("mails", {}) == 365
    assert retention.get_retention_days("mails", {"kept_mails": 100}) == 100
    assert retention.get_retention_days("mails", {"kept_mails": 1}) == 90
    assert retention.get_retention_days("mails", {"kept_mails": 9_999}) == 3650


# --- retention ------------------------------------------------------------------------------------


def test_purge_deletes_expired_data_and_logs_counts(scenario):
    def insert_old_rows(session, _actor):
        session.execute(sa.text("DELETE FROM message"))
        for days in (364, 366):
            insert(session, "message", state="sent", created_at=AT - days * DAY)
        insert(session, "message", state="queued", created_at=AT - 366 * DAY)
        for campaign, days in (("going on", 700), ("going on", 300), ("over", 700), ("over", 366)):
            context = {"campaign_id": campaign}
            insert(
                session,
                "message",
                state="sent",
                created_at=AT - days * DAY,
                context=context,
                recipient=campaign,
            )
        for former in ("going on", "over"):  # retained while other email to the former address exists
            template = outbox.ADDRESS_CHANGED
            insert(
                session,
                "message",
                state="sent",
                created_at=AT - 400 * DAY,
                template=template,
                recipient=former,
            )
        for state, days in (("pending", 179), ("pending", 181), ("accepted", 181)):
            insert(session, "invitation", state=state, expires_at=AT - days * DAY)
        insert(session, "session", last_seen_at=AT - 31 * DAY)
        insert(session, "account_event", at=AT - 91 * DAY)

    actor = system_actor(AT)
    db.run(insert_old_rows, actor)
    assert db.read(purge.has_expired_data, actor)
    expected = {"sessions": 1, "account_events": 1, "mails": 4, "invitations": 2}
    assert db.run(purge.purge_expired_data, actor) == expected
    assert db.run(purge.purge_expired_data, actor) == {}
    query = "SELECT content FROM log_entry WHERE kind = 'desk:data:forgotten'"
    logged = db.read(lambda session, _actor: session.scalars(sa.text(query)).all(), actor)
    assert [json.loads(content)["payload"] for content in logged] == [expected]
    association = db.read(find_association, actor)
    db.run(
        update_association_settings,
        scenario.staff,
        choices={"kept_mails": 100},
        expected_digest=association.digest,
    )
    assert db.run(purge.purge_expired_data, actor) == {
        "mails": 4
    }  # includes the campaign's email, now that its newest has expired


@pytest.mark.variation
def test_worker_purges_each_kind_of_data_after_configured_period(app):
    """The session and the file are 10 days old, and the account event is 40 days old."""
    now, installation = datetime.now(UTC), app.extensions["rensho-installation"]
    file = installation.passing.put(b"made")

    def insert_old_rows(session, _actor):
        insert(session, "association", id=1, names={"en": "A"}, settings={})
        insert(session, "session", last_seen_at=now - 10 * DAY)
        insert(session, "account_event", at=now - 40 * DAY)
        insert(session, "errand", state="done", ended_at=now - 10 * DAY, file_digest=file)

    def remaining_after_purge(**days):
        periods = {f"kept_{key}": item for key, item in days.items()}
        with db.transaction() as session:
            session.execute(sa.update(Association).values(settings=periods))
        app.extensions["rensho-worker"]().drain()
        with db.transaction() as session:
            counts = [
                session.scalar(sa.select(sa.func.count(item.id))) for item in (SignInSession, AccountEvent)
            ]
        return [*counts, installation.passing.is_intact(file)]

    db.run(insert_old_rows, system_actor(now))
    assert remaining_after_purge(files=11) == [1, 1, True]
    assert remaining_after_purge(files=11, sessions=9) == [0, 1, True]
    assert remaining_after_purge(files=11, account_events=39) == [0, 0, True]
    assert remaining_after_purge(files=9) == [0, 0, False]


# --- data export ----------------------------------------------------------------------------------


@pytest.mark.variation
def test_personal_data_export_contains_only_own_data_and_no_secrets(scenario):
    scenario.open()
    scenario.sign(0)
    scenario.sign(1)
    user, other = (scenario.signatories[member] for member in scenario.member_ids)
    exported = db.read(data_export.export_personal_data, user)
    text = json.dumps(exported)
    assert exported["account"]["name"] == "Signatory 0"
    assert exported["signed"][0]["evidence"]["address"] == user.address
    assert {"where": "revision", "as": "published_by"} not in [
        {k: d[k] for k in ("where", "as")} for d in exported["done"]
    ]
    assert any(done["where"] == "signoff" for done in exported["done"])
    assert other.person_id not in text
    assert "Signatory 1" not in text
    assert not re.search(r"hash|secret|token", text)


# --- erasing --------------------------------------------------------------------------------------


def erase(scenario, person_id, **change):
    digest = db.read(erasure.preview_erasure, scenario.staff, person_id=person_id).digest
    db.run(
        erasure.erase_account, scenario.staff, **{"person_id": person_id, "expected_digest": digest, **change}
    )


def end_seats(scenario, person_id):
    for seat in db.read(lambda session, _actor: list_person_seats(session, person_id), scenario.staff):
        db.run(end_seat, scenario.staff, seat_id=seat.id)


def list_tables_with(*texts):
    """Return the names of the tables that contain any of *texts*."""

    def search(session, _actor):
        return {
            name
            for name, table in db.Base.metadata.tables.items()
            for row in session.execute(sa.select(table))
            if any(text in repr(tuple(row)) for text in texts)
        }

    return db.read(search, system_actor(AT))


@pytest.mark.variation
def test_erased_person_remains_only_in_evidence_that_still_verifies(scenario):
    scenario.open()
    scenario.sign(0)
    person_id = scenario.signatories[scenario.member_ids[0]].person_id
    email = db.read(
        lambda s, _a: s.scalar(sa.text("SELECT email FROM person WHERE name = 'Signatory 0'")), scenario.staff
    )

    def insert_personal_rows(session, _actor):
        insert(session, "session", person_id=person_id)
        insert(session, "passkey", person_id=person_id)
        insert(
            session, "letter_comment", written_by=person_id, written_by_name="Signatory 0", audience="staff"
        )
        insert(session, "invitation", email=email, email_key=email, name="Signatory 0")

    db.run(insert_personal_rows, scenario.staff)
    end_seats(scenario, person_id)
    assert {"person", "signoff", "letter_comment", "invitation", "message"} <= list_tables_with(
        "Signatory 0", email
    )
    erase(scenario, person_id)
    assert list_tables_with(email) == set()
    assert list_tables_with("Signatory 0") <= {table for table, _who in inventory.EVIDENCE_COLUMNS} | {
        "authority",
        "message",
    }
    rows = db.read(lambda s, _a: s.execute(sa.text("SELECT act, digest FROM signoff")).all(), scenario.staff)
    assert [digest_of(json.loads(action)) for action, _digest in rows] == [digest for _action, digest in rows]
    assert db.read(lambda s, _a: integrity.verify_log(s, None), scenario.staff).problems == ()
    with pytest.raises(NotFound):  # already erased
        erase(scenario, person_id)


def test_erasure_clears_tasks_and_password_reset_requests(scenario):
    user = replace(scenario.signatories[scenario.member_ids[0]], address="192.0.2.77", user_agent="Wren/7")
    email = db.read(erasure.preview_erasure, scenario.staff, person_id=user.person_id).person.email
    db.run(enqueue_task, user, kind="works.export", key="key", title=msg("Members"), steps=(), payload={})
    anonymous = replace(user, person_id=None)
    request_password_reset(anonymous, email=email.upper())
    request_password_reset(system_actor(AT), email="other@member.example")
    traces = (user.person_name, user.address, user.user_agent, email.upper())
    assert {"errand", "challenge"} <= list_tables_with(*traces)
    end_seats(scenario, user.person_id)
    erase(scenario, user.person_id)
    assert list_tables_with(*traces).isdisjoint({"errand", "challenge"})
    assert "challenge" in list_tables_with("other@member.example")


def test_reply_to_address_blocks_erasure_until_it_is_changed(scenario):
    def set_reply_to(email):
        with db.transaction() as session:
            session.get(Association, 1).contact = email

    def preview():
        return db.read(erasure.preview_erasure, scenario.staff, person_id=person_id)

    person_id = scenario.signatories[scenario.member_ids[0]].person_id
    set_reply_to(preview().person.email.upper())
    scenario.open()
    end_seats(scenario, person_id)
    with pytest.raises(Conflict, match="reply-to"):
        erase(scenario, person_id)
    set_reply_to("office@alliance.example")
    assert any("reply-to" in message.render("en") for message in preview().stays)
    erase(scenario, person_id)


def test_erasure_retains_title_and_authority_only_for_people_who_signed(scenario):
    """A signer's title and authority are evidence for the letter."""

    def add_titles(session, _actor):
        session.execute(sa.text('UPDATE seat SET title = \'{"en":"Counsel"}\''))
        for person in people:
            seat = session.scalar(sa.text("SELECT id FROM seat WHERE person_id = :id"), {"id": person})
            insert(session, "authority", seat_id=seat, verified_name="As verified")

    def read_titles(session, _actor):
        query = sa.text(
            "SELECT seat.title, verified_name FROM seat JOIN authority ON seat_id = seat.id"
            " WHERE person_id = :id AND (verified_name IN ('As verified', '—'))"
        )
        return [set(session.execute(query, {"id": person_id})) for person_id in people]

    people = [scenario.signatories[member].person_id for member in scenario.member_ids]
    scenario.open()
    scenario.sign(0)
    db.run(add_titles, scenario.staff)
    for person in people:
        end_seats(scenario, person)
        erase(scenario, person)
    signer_rows, other_rows = db.read(read_titles, scenario.staff)
    assert signer_rows >= {('{"en":"Counsel"}', "As verified")}
    assert other_rows == {("{}", "—")}


def test_export_and_erasure_cover_former_email_addresses(scenario):
    """A former address is excluded if it now belongs to another user."""
    user, other = (scenario.signatories[member] for member in scenario.member_ids)

    def change_addresses(session, actor):
        for email in ("before@member.example", "shared@member.example"):
            insert(session, "invitation", state="accepted", email=email, email_key=email, name="Signatory 0")
            insert(session, "message", recipient=email, context={}, template="x")
        set_email(session, user, "before@member.example")
        for new in ("shared@member.example", "now@member.example"):
            token = challenges.issue_challenge(
                session,
                actor,
                kind=accounts.EMAIL_CHALLENGE,
                person_id=user.person_id,
                valid_for=DAY,
                data={"email": new},
            )
            grant = sessions.open_session(session, user, person_id=user.person_id, factors=[])
            accounts.confirm_email_change(session, user, token=token, session_token=grant.token)
        set_email(session, other, "shared@member.example")

    def set_email(session, actor, email):
        change = sa.text("UPDATE person SET email = :email, email_key = :email WHERE id = :id")
        session.execute(change, {"id": actor.person_id, "email": email})

    db.run(change_addresses, user)
    exported = db.read(data_export.export_personal_data, user)
    assert {invitation["email"] for invitation in exported["invitations"]} == {"before@member.example"}
    end_seats(scenario, user.person_id)
    erase(scenario, user.person_id)
    assert list_tables_with("before@member.example", "now@member.example") == set()
    assert list_tables_with("shared@member.example") == {"person", "invitation", "message"}


def test_erasure_rejects_active_user_self_stale_preview_and_bad_actor(scenario):
    person_id = scenario.signatories[scenario.member_ids[0]].person_id
    with pytest.raises(Conflict, match="Remove this user from all organisations"):
        erase(scenario, person_id)
    end_seats(scenario, person_id)
    with pytest.raises(StaleDataError):
        erase(scenario, person_id, expected_digest="sha256:" + "0" * 64)
    with pytest.raises(Conflict, match="cannot erase your own account"):
        erase(scenario, scenario.staff.person_id)
    manager = make_actor(Role.manager, member_id=scenario.member_ids[0], at=AT)
    with pytest.raises(Forbidden):
        db.read(erasure.preview_erasure, manager, person_id=person_id)
    plan = db.read(erasure.preview_erasure, scenario.staff, person_id=person_id)
    admin = make_actor(Role.administrator, at=AT, proof=StepUpProof(None, "", AT - timedelta(minutes=6)))
    with pytest.raises(StepUpRequiredError):
        db.run(erasure.erase_account, admin, person_id=person_id, expected_digest=plan.digest)


def test_repeated_erasure_request_notifies_administrators_once(scenario):
    person = scenario.signatories[scenario.member_ids[0]]
    for _ in range(2):
        db.run(erasure.request_erasure, person)
    query = "SELECT count(*) FROM message WHERE template = 'desk/erasure_asked'"
    assert db.read(lambda session, _actor: session.scalar(sa.text(query)), person) == 1
