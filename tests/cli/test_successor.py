"""``rensho person invite-admin``: replace an administrator who has left."""

import re
from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import NotFound
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.members.invitations.service import invite_administrator
from portal.members.registry.service import set_association
from portal.members.seats.service import add_seat, load_seat
from tests.support.actors import make_actor
from tests.support.audit.inventory import list_rows
from tests.support.scenarios.http_journey import PASSWORD, User
from tests.support.sessions import client_for

LEAVER, SUCCESSOR = "leaver@alliance.example", "successor@alliance.example"


def run(app, *arguments):
    return app.test_cli_runner().invoke(
        args=["portal", *arguments], env={"LC_ALL": "C"}, catch_exceptions=False
    )


def invite(app):
    return re.search(r"/invitation/\S+", run(app, "person", "invite-admin", SUCCESSOR).output)[0]


def add_staff(email, role):
    actor = system_actor(datetime.now(UTC))
    person = db.run(create_person, actor, email=email, name="Aya", language="en", password=PASSWORD)
    return db.run(add_seat, actor, person_id=person.id, member_id=None, roles=[role])


@pytest.fixture
def leaver(app, monkeypatch):
    monkeypatch.setattr(db, "is_schema_behind", lambda _: False)  # The test schema is not made by migrations.
    return add_staff(LEAVER, Role.administrator)


@pytest.mark.both_databases
def test_successor_replaces_the_only_administrator_without_any_email_being_sent(app, leaver):
    leavers_browser = client_for(app, leaver.person_id, leaver.id)
    link = invite(app)
    for command in (("init", "--admin", SUCCESSOR), ("person", "disable", LEAVER)):
        result = run(app, *command)
        assert (result.exit_code, "rensho person invite-admin" in result.output) == (1, True)
    assert SUCCESSOR in leavers_browser.get("/association").text

    successor = User(app, SUCCESSOR).open(link).accept_invitation()
    assert run(app, "person", "disable", LEAVER).exit_code == 0

    successor.open("/settings/email")
    assert (successor.path, successor.response.status_code) == ("/settings/email", 200)
    assert leavers_browser.get("/association").status_code != 200
    assert not list_rows("message", state="sent")


def test_invitation_is_logged_and_announced_and_no_reminder_replaces_its_link(app, leaver):
    add_staff("counsel@alliance.example", Role.counsel)
    invite(app)
    (notice,) = list_rows("message", template="members/administrator_invited")
    assert (notice.recipient, notice.context["email"]) == (LEAVER, SUCCESSOR)
    assert len(list_rows("log_entry", kind="members:invitation:sent")) == 1
    assert not list_rows("invitation")[0].remind


def test_existing_user_keeps_their_roles_on_becoming_administrator(app, leaver):
    seat = add_staff(SUCCESSOR, Role.counsel)
    successor = User(app, SUCCESSOR)
    successor.client = client_for(app, seat.person_id, seat.id)
    successor.open(invite(app)).submit(answer="accept")
    assert db.fetch(load_seat, seat.id).roles == {Role.counsel, Role.administrator, Role.case_manager}


def test_invitation_that_could_not_work_is_rejected(app, leaver):
    add_staff(SUCCESSOR, Role.counsel)
    run(app, "person", "disable", SUCCESSOR)
    for arguments, error in (
        ([LEAVER.upper()], "already an administrator"),
        ([SUCCESSOR], "rensho person enable"),
        (["no address"], "email:"),
        (["new@alliance.example", "--name", "Two\nlines"], "name:"),
    ):
        result = run(app, "person", "invite-admin", *arguments)
        assert (result.exit_code, error in result.output) == (1, True), result.output
    assert not list_rows("invitation")


def test_only_the_operator_can_obtain_a_link(database):
    with pytest.raises(NotFound):
        db.run(invite_administrator, make_actor(Role.administrator), email=SUCCESSOR, name="")


@pytest.mark.variation
def test_disabling_mentions_the_reply_to_address_only_if_it_is_the_users(app, leaver):
    details = {"names": {"en": "Alliance"}, "code": "AL", "address": {"en": ["1 Example Street"]}}
    db.run(set_association, system_actor(datetime.now(UTC)), **details, contact=LEAVER)
    add_staff(SUCCESSOR, Role.administrator)
    add_staff("counsel@alliance.example", Role.counsel)
    assert "reply-to" not in run(app, "person", "disable", "counsel@alliance.example").output
    assert "reply-to" in run(app, "person", "disable", LEAVER.upper()).output
