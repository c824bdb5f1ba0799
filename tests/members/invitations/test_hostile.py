"""Attacks on an invitation, its link and its email. Each must fail without revealing anything."""

import logging
import re
import threading
from dataclasses import replace
from datetime import timedelta

import pytest
from sqlalchemy import select, update

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict, NotFound, PortalError, ValidationError
from portal.core.permissions import Role
from portal.identity.rate_limits import LIMITS
from portal.members.invitations.answers import accept_invitation, decline_invitation
from portal.members.invitations.referrals import list_invitations_needing_action, redirect_invitation
from portal.members.invitations.reminders import correct_invitation_email, send_due_invitation_reminders
from portal.members.invitations.service import (
    create_first_administrator,
    list_invitations,
    resend_invitation,
    revoke_invitation,
)
from portal.members.models import Invitation, Member
from portal.members.seats.service import list_person_seats, list_seats
from portal.notifications import mailer
from portal.notifications.delivery import deliver_due
from portal.notifications.mailer import PermanentMailError
from portal.notifications.models import Message
from tests.support.actors import make_actor, make_anonymous_actor
from tests.support.factories import AT, PASSWORD, give_seat, make_member, make_person
from tests.support.members.invitations import accept, invite, read_invitation, read_invitation_tokens, staff
from tests.support.members.registry import NOW
from tests.support.sessions import AccountBrowser

pytestmark = pytest.mark.hostile("invitation")
FREE_GUESSES = LIMITS["link"][0].free


def invite_on_page(staff_browser, tmp_path, member, **more):
    """Invite a user on the member's page and return the path of the invitation link."""
    fields = {"email": "aya@mizuki.example", "name": "水城 彩", "roles": ["viewer"], "language": "en", **more}
    staff_browser.post(f"/members/{member.id}/invite", **fields)
    return f"/invitation/{read_invitation_tokens(tmp_path / 'outbox')[-1]}"


def get_state(id_):
    with db.get_database().readers() as session:
        return session.get(Invitation, id_).state.value


# --- the link -------------------------------------------------------------------------------------


def test_accepted_invitation_cannot_be_accepted_declined_or_redirected(mizuki, inbox):
    invite(mizuki)
    (token,) = read_invitation_tokens(inbox)
    accept(token)
    for respond in (
        lambda: accept(token, name="Somebody Else"),
        lambda: db.run(decline_invitation, make_anonymous_actor(AT), token=token, reason=""),
        lambda: db.run(
            redirect_invitation, make_anonymous_actor(AT), token=token, name="X", email="x@mizuki.example"
        ),
    ):
        with pytest.raises(Conflict):
            respond()


@pytest.mark.variation
@pytest.mark.both_databases
def test_only_one_of_concurrent_accept_decline_and_redirect_succeeds(mizuki, inbox):
    invitation = invite(mizuki)
    (token,) = read_invitation_tokens(inbox)
    barrier = threading.Barrier(3)
    outcomes = []

    def respond(action):
        barrier.wait()
        try:
            action()
            outcomes.append("done")
        except PortalError as error:
            outcomes.append(error)

    actions = (
        lambda: accept(token),
        lambda: db.run(decline_invitation, make_anonymous_actor(AT), token=token, reason=""),
        lambda: db.run(
            redirect_invitation, make_anonymous_actor(AT), token=token, name="X", email="x@mizuki.example"
        ),
    )
    threads = [threading.Thread(target=respond, args=(answer,)) for answer in actions]
    [thread.start() for thread in threads]
    [thread.join(60) for thread in threads]
    assert outcomes.count("done") == 1, outcomes
    assert get_state(invitation.id) in {"accepted", "declined", "redirected"}


def test_revoked_invitation_cannot_be_accepted(mizuki, inbox):
    invitation = invite(mizuki)
    (token,) = read_invitation_tokens(inbox)
    db.run(revoke_invitation, staff(), invitation_id=invitation.id)
    with pytest.raises(Conflict):
        accept(token)


def test_invitation_can_be_accepted_until_one_second_before_expiry(mizuki, inbox):
    invite(mizuki)
    (token,) = read_invitation_tokens(inbox)
    for delay in (timedelta(days=14), timedelta(days=14, seconds=1)):
        with pytest.raises(Conflict, match="expired"):
            accept(token, AT + delay)
    accept(token, AT + timedelta(days=14) - timedelta(seconds=1))


def test_resend_and_reminder_invalidate_earlier_invitation_links(mizuki, inbox):
    invitation = invite(mizuki)
    read_invitation_tokens(inbox)
    db.run(resend_invitation, staff(), invitation_id=invitation.id)
    deliver_due(AT)
    send_due_invitation_reminders(system_actor(AT + timedelta(days=3)))
    newest = [token for token in read_invitation_tokens(inbox) if _is_known(token)]
    assert len(newest) == 1
    for token in set(read_invitation_tokens(inbox)) - set(newest):
        with pytest.raises(NotFound):
            accept(token, AT + timedelta(days=4))


def _is_known(token):
    try:
        return bool(read_invitation(token))
    except NotFound:
        return False


def test_redirected_invitation_cannot_be_accepted_and_sends_no_email(mizuki, inbox):
    invite(mizuki)
    (token,) = read_invitation_tokens(inbox)
    db.run(redirect_invitation, make_anonymous_actor(AT), token=token, name="X", email="x@mizuki.example")
    with pytest.raises(Conflict):
        accept(token)
    # Naming a colleague sends no email, so the form cannot be used as a relay.
    assert len(read_invitation_tokens(inbox)) == 1


def test_user_with_different_email_address_cannot_accept_invitation(mizuki, inbox):
    invite(mizuki)
    (token,) = read_invitation_tokens(inbox)
    other = make_person("other@mizuki.example", "別 人")
    with pytest.raises(Conflict, match="for a different account"):
        db.run(accept_invitation, make_actor(person_id=other.id, at=AT), token=token)


def test_invitation_link_does_not_sign_in_to_existing_account(mizuki, inbox):
    make_person("aya@mizuki.example", password=PASSWORD)
    invite(mizuki)
    with pytest.raises(Conflict, match="Sign in"):
        accept(read_invitation_tokens(inbox)[-1])


def _altered_tokens(token):
    swapped = token.swapcase()
    full_width = "".join(chr(ord(c) + 0xFEE0) if c.isalnum() else c for c in token)
    return {
        "case": swapped,
        "space before": f" {token}",
        "space after": f"{token} ",
        "line break": f"{token}\n",
        "overlong": token * 50,
        "a megabyte": "A" * (1 << 20),
        "cut": token[:-1],
        "longer": token + "A",
        "empty": "",
        "nul": f"{token}\0",
        "wide letters": full_width,
        "surrogate": "\udc80" * 43,
        "hash": _hash(token),
        "wildcards": "%" * 43,
        "underscores": "_" * 43,
        "quote": "' OR '1'='1",
        "dots": "../" * 20,
    }


def _hash(token):
    from portal.core.digest import hash_token

    return hash_token(token)


@pytest.mark.integration
@pytest.mark.parametrize("alteration", sorted(_altered_tokens("x" * 43)))
def test_altered_invitation_token_gives_same_error_as_unknown_token(mizuki, inbox, alteration):
    invite(mizuki)
    (token,) = read_invitation_tokens(inbox)
    assert _altered_tokens(token)[alteration] != token
    errors = []
    for use in (read_invitation, accept):
        with pytest.raises(NotFound) as caught:
            use(_altered_tokens(token)[alteration])
        errors.append(str(caught.value))
    with pytest.raises(NotFound) as unknown:
        read_invitation("A" * 43)
    assert set(errors) == {str(unknown.value)}  # The message does not show how close a guess was.


def test_invitations_of_former_member_cannot_be_accepted_or_created(mizuki, inbox):
    invite(mizuki)
    (token,) = read_invitation_tokens(inbox)
    db.run(
        lambda s, a: s.execute(update(Member).where(Member.id == mizuki.id).values(left_at=AT)),
        system_actor(AT),
    )
    with pytest.raises(Conflict, match="no longer a member"):
        accept(token)
    with pytest.raises(Conflict, match="no longer a member"):
        invite(mizuki, email="b@mizuki.example")


def test_first_administrator_invitation_cannot_be_reused_or_reissued(database, inbox):
    actor = system_actor(AT)
    token = db.run(create_first_administrator, actor, email="a@alliance.example", name="A")
    accept(token, name="A")
    with pytest.raises(Conflict):
        accept(token, name="B")
    with pytest.raises(Conflict):
        db.run(create_first_administrator, actor, email="b@alliance.example", name="B")


def test_manager_cannot_invite_to_staff_role_or_another_member(mizuki, inbox):
    actor = make_actor(Role.manager, member_id=mizuki.id, at=AT)
    other = make_member("b", "B", "", "")
    with pytest.raises(Conflict):
        invite(mizuki, actor, roles=[Role.administrator])
    with pytest.raises(NotFound):
        invite(other, actor)


# --- the mail -------------------------------------------------------------------------------------

UNSAFE_NAMES = (
    "水城 彩\r\nBcc: everybody@elsewhere.example", "a\nb", "a\u2028b", "a\u2029b", "a\u202eb", "a\u2066b\u2069",
    "a\u200fb", "a\0b", "a\x1bb", "a\u200bb", "a\ud800b",
)  # fmt: skip


@pytest.mark.integration
@pytest.mark.parametrize("name", UNSAFE_NAMES, ids=range(len(UNSAFE_NAMES)))
def test_invitee_name_with_control_or_bidi_characters_is_rejected(mizuki, inbox, name):
    with pytest.raises(ValidationError):
        invite(mizuki, name=name)
    invite(mizuki)
    (token,) = read_invitation_tokens(inbox)
    with pytest.raises(ValidationError):
        accept(token, name=name)
    with pytest.raises(ValidationError):
        db.run(
            redirect_invitation, make_anonymous_actor(AT), token=token, name=name, email="x@mizuki.example"
        )


@pytest.mark.variation
@pytest.mark.parametrize(
    "address",
    [
        "a@mizuki.example\r\nBcc: x@elsewhere.example",
        "a@mizuki.example,x@elsewhere.example",
        "a@mizuki.example\n.",
        "<a@mizuki.example>",
        "A <a@mizuki.example>",
        "a@mizuki.example\0",
        "a@mizuki.example b",
        "a\u202e@mizuki.example",
        "a@mizuki.example\n",
    ],
)
def test_invitee_address_cannot_inject_email_headers(mizuki, inbox, address):
    try:
        invite(mizuki, email=address)
    except ValidationError:
        pass
    else:
        assert address.strip() == "a@mizuki.example"  # Surrounding whitespace is stripped.
    invitation = invite(mizuki)
    with pytest.raises(PortalError):
        db.run(
            correct_invitation_email,
            staff(),
            invitation_id=invitation.id,
            email=address.replace("a@", "a@@"),
        )
    for text in _read_emails(inbox):
        assert "elsewhere.example" not in text


def _read_emails(inbox):
    deliver_due(AT)
    return [path.read_text() for path in inbox.glob("*.eml")]


# --- the pages ------------------------------------------------------------------------------------


@pytest.mark.variation
def test_acceptance_form_ignores_injected_roles_member_and_email(registry_app, registrar, tmp_path):
    member, other = make_member(), make_member("b", "B Inc.", "", "")
    path = invite_on_page(registrar, tmp_path, member)
    browser = AccountBrowser(registry_app)
    browser.post(
        path,
        answer="accept",
        name="水城 彩",
        password=PASSWORD,
        roles=["signatory", "manager", "administrator"],
        member_id=other.id,
        member=other.id,
        email="admin@alliance.example",
        by_staff="1",
        authority="CEO",
    )
    (seat,) = db.read(list_seats, system_actor(NOW), member_id=member.id)
    assert (seat.granted, seat.email) == ({Role.viewer}, "aya@mizuki.example")
    assert db.read(list_seats, system_actor(NOW), member_id=other.id) == ()


@pytest.mark.variation
def test_only_post_request_changes_invitation(registry_app, registrar, tmp_path):
    member = make_member()
    path = invite_on_page(registrar, tmp_path, member)
    client = registry_app.test_client()
    before = _snapshot()
    for request in (client.get, client.head, client.options):
        request(path, headers={"Purpose": "prefetch", "Sec-Purpose": "prefetch", "User-Agent": "SafeLinks"})
    client.get(path + "?answer=accept&name=x&password=" + PASSWORD.replace(" ", "+"))
    for method in ("PUT", "DELETE", "PATCH"):
        assert client.open(path, method=method).status_code == 405
    assert _snapshot() == before


def _snapshot():
    with db.get_database().readers() as session:
        rows = session.execute(select(Invitation.__table__)).all()
        people = session.scalar(select(_person_count()))
    return [tuple(row) for row in rows], people


def _person_count():
    from sqlalchemy import func

    from portal.identity.models import Person

    return func.count(Person.id)


@pytest.mark.variation
def test_invitation_form_requires_csrf_token(registry_app, registrar, tmp_path):
    path = invite_on_page(registrar, tmp_path, make_member())
    before = _snapshot()
    for fields in (
        {"answer": "accept", "name": "x", "password": PASSWORD},
        {"answer": "decline"},
        {"answer": "redirect", "colleague": "x", "colleague_email": "x@mizuki.example"},
    ):
        assert registry_app.test_client().post(path, data=fields).status_code == 400
        assert registry_app.test_client().post(path, data={**fields, "csrf_token": "x"}).status_code == 400
    assert _snapshot() == before


@pytest.mark.variation
def test_unknown_invitation_answer_is_rejected(registry_app, registrar, tmp_path):
    path = invite_on_page(registrar, tmp_path, make_member())
    browser = AccountBrowser(registry_app)
    before = _snapshot()
    for answer in ("", "ACCEPT", "revoke", "acceptx"):
        browser.post(path, 422, answer=answer, name="x", password=PASSWORD)
    assert _snapshot() == before


@pytest.mark.variation
def test_guessing_invitation_tokens_is_rate_limited_with_uniform_responses(registry_app, registrar, tmp_path):
    path = invite_on_page(registrar, tmp_path, make_member())
    guesser, other_ip = registry_app.test_client(), {"REMOTE_ADDR": "198.51.100.7"}
    attacker_ip = {"REMOTE_ADDR": "192.0.2.66"}
    bodies = set()
    for number in range(FREE_GUESSES):
        response = guesser.get(f"/invitation/{number:043d}", environ_overrides=attacker_ip)
        assert response.status_code == 404
        bodies.add(re.sub(r"[0-9a-f]{32}|value=\"[^\"]+\"|[0-9]{43}", "*", response.get_data(as_text=True)))
    assert len(bodies) == 1
    blocked = [guesser.get(item, environ_overrides=attacker_ip) for item in (f"/invitation/{'x' * 43}", path)]
    assert [item.status_code for item in blocked] == [
        429,
        429,
    ]  # Valid and invalid tokens get the same status.
    assert (
        guesser.get(path, environ_overrides=other_ip).status_code == 200
    )  # Other IP addresses are not blocked.


@pytest.mark.integration
def test_opening_valid_invitation_link_is_not_rate_limited(registry_app, registrar, tmp_path):
    path = invite_on_page(registrar, tmp_path, make_member())
    client = registry_app.test_client()
    for _ in range(FREE_GUESSES + 5):
        assert client.get(path).status_code == 200


@pytest.mark.integration
def test_invitation_token_is_absent_from_staff_pages_and_logs(registry_app, registrar, tmp_path, caplog):
    """The pages are checked for every staff role."""
    caplog.set_level(logging.DEBUG)
    member = make_member()
    path = invite_on_page(registrar, tmp_path, member)
    token = path.rpartition("/")[2]
    (invitation,) = db.read(list_invitations, system_actor(NOW), member_id=member.id)
    AccountBrowser(registry_app).get(path)
    pages = [
        rule.rule
        for rule in registry_app.url_map.iter_rules()
        if "GET" in rule.methods and not rule.arguments
    ]
    pages += [
        f"/members/{member.id}",
        f"/invitations/{invitation.id}",
        f"/invitations/{invitation.id}/address",
    ]
    pages = [url for url in pages if url != "/inbox"]  # The local inbox is where the invitee reads the email.
    assert len(pages) > 20
    for role in (Role.case_manager, Role.counsel, Role.officer, Role.auditor, Role.administrator):
        email = f"{role}@alliance.example"
        person = make_person(email, "職員 一", PASSWORD)
        give_seat(person, None, role)
        client = _client_for_person(registry_app, person)
        for page in pages:
            response = client.get(page)
            for secret in (token, _hash(token)):
                assert secret not in response.get_data(as_text=True), (role, page)
                assert secret not in str(response.headers)
    assert token not in caplog.text
    assert _hash(token) not in caplog.text


def _client_for_person(app, person):
    from tests.support.sessions import client_for

    (seat,) = db.read(lambda s, a: list_person_seats(s, person.id), system_actor(NOW))
    return client_for(app, person.id, seat.id)


@pytest.mark.variation
@pytest.mark.asvs("3.4.5")
def test_invitation_page_does_not_leak_token_through_referrer(registry_app, registrar, tmp_path):
    """Even requests for the portal's own static files omit the path, which keeps it out of access logs."""
    path = invite_on_page(registrar, tmp_path, make_member())
    browser = AccountBrowser(registry_app)
    form = {"csrf_token": browser.token(path), "answer": "accept", "name": ""}
    responses = [browser.client.get(path), browser.client.head(path), browser.client.post(path, data=form)]
    assert [response.status_code for response in responses] == [200, 200, 422]
    assert {response.headers["Referrer-Policy"] for response in responses} == {"strict-origin"}
    response = responses[0]
    assert response.headers["Cache-Control"] == "no-store"
    text = response.get_data(as_text=True)
    assert not re.search(r'(?:src|href|action)="(?:https?:)?//', text)


# --- the outbox -----------------------------------------------------------------------------------


def _list_messages():
    with db.get_database().readers() as session:
        return session.scalars(select(Message)).all()


@pytest.mark.variation
@pytest.mark.asvs("14.2.4")
@pytest.mark.parametrize("end", ["sent", "failed", "withdrawn", "bounced"])
def test_outbox_encrypts_invitation_link_and_wipes_it_when_finished(mizuki, inbox, end):
    invitation = invite(mizuki)
    (message,) = _list_messages()
    link = mailer.get_mailer().decrypt(message.secret)["path"]
    token = link.rpartition("/")[2]
    assert token.encode() not in message.secret
    assert token not in str(message.context)
    if end == "withdrawn":
        db.run(revoke_invitation, staff(), invitation_id=invitation.id)
    elif end == "failed":
        _reject_all_mail(f"550 spam, see http://localhost:8000{link}")
        deliver_due(AT)
    else:
        deliver_due(AT)
        if end == "bounced":
            from portal.notifications import bounces
            from tests.support.notifications.queue import make_report

            result = bounces.process_bounces(
                system_actor(AT), make_report(f"<{message.id}@x>", diagnostic=f"550 {link}")
            )
            assert result.marked == 1
    (stored,) = _list_messages()
    assert stored.state.value == {"withdrawn": "failed"}.get(end, end)
    assert stored.secret is None
    assert token not in repr([getattr(stored, column.name) for column in Message.__table__.columns])
    if end in {"failed", "bounced"}:
        (task,) = db.read(list_invitations_needing_action, staff())
        assert task.undelivered
        assert "550" in task.message_error


def _reject_all_mail(reply):
    class Backend:
        def send(self, _name, _message):
            raise PermanentMailError(reply)

    mailer.configure_mailer(replace(mailer.get_mailer(), backend=Backend()))


@pytest.mark.variation
def test_revoking_invitation_wipes_link_from_queued_reminder(mizuki, inbox):
    invite(mizuki)
    deliver_due(AT)
    send_due_invitation_reminders(system_actor(AT + timedelta(days=3)))
    invitation = db.read(list_invitations, system_actor(AT), member_id=mizuki.id)[0]
    db.run(revoke_invitation, staff(), invitation_id=invitation.id)
    assert [message.secret for message in _list_messages()] == [None, None]
