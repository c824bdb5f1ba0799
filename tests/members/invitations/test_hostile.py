"""What may be tried with an invitation, its link and its mail. All of it has to fail, and to tell nothing."""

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
from portal.members import service as members
from portal.members.models import Invitation, Member
from portal.notifications import mailer
from portal.notifications.delivery import deliver_due
from portal.notifications.mailer import PermanentMailError
from portal.notifications.models import Message
from tests.conftest import make_act
from tests.identity.pages import Browser
from tests.members.conftest import AT, PASSWORD, give_seat, make_member, make_person, read_invitation_tokens
from tests.members.invitations.test_service import accept, house, invite, read, staff, stranger
from tests.members.views.test_registry import NOW, app
from tests.members.views.test_registry import staff as at_staff_desk

__all__ = ["app", "at_staff_desk", "house"]
pytestmark = pytest.mark.hostile("invitation")
FREE_GUESSES = LIMITS["link"][0].free


def offered_at(staff_browser, tmp_path, member, **more):
    """Invite on the page; the link's path."""
    fields = {"email": "aya@mizuki.example", "name": "水城 彩", "roles": ["viewer"], "language": "en", **more}
    staff_browser.post(f"/members/{member.id}/invite", **fields)
    return f"/invitation/{read_invitation_tokens(tmp_path / 'outbox')[-1]}"


def state_of(id_):
    with db.get_database().readers() as session:
        return session.get(Invitation, id_).state.value


# --- the link -------------------------------------------------------------------------------------


def test_used_twice(house, inbox):
    invite(house)
    (token,) = read_invitation_tokens(inbox)
    accept(token)
    for again in (
        lambda: accept(token, name="Somebody Else"),
        lambda: db.run(members.decline_invitation, stranger(), token=token, reason=""),
        lambda: db.run(
            members.redirect_invitation, stranger(), token=token, name="X", email="x@mizuki.example"
        ),
    ):
        with pytest.raises(Conflict):
            again()


def test_accepted_declined_and_redirected_at_once(house, inbox):
    offered = invite(house)
    (token,) = read_invitation_tokens(inbox)
    barrier = threading.Barrier(3)
    outcomes = []

    def answer(how):
        barrier.wait()
        try:
            how()
            outcomes.append("done")
        except PortalError as error:
            outcomes.append(error)

    ways = (
        lambda: accept(token),
        lambda: db.run(members.decline_invitation, stranger(), token=token, reason=""),
        lambda: db.run(
            members.redirect_invitation, stranger(), token=token, name="X", email="x@mizuki.example"
        ),
    )
    threads = [threading.Thread(target=answer, args=(way,)) for way in ways]
    [thread.start() for thread in threads]
    [thread.join(60) for thread in threads]
    assert outcomes.count("done") == 1, outcomes
    assert state_of(offered.id) in {"accepted", "declined", "redirected"}


def test_revoked(house, inbox):
    offered = invite(house)
    (token,) = read_invitation_tokens(inbox)
    db.run(members.revoke_invitation, staff(), invitation_id=offered.id)
    with pytest.raises(Conflict):
        accept(token)


def test_expired_by_a_second(house, inbox):
    invite(house)
    (token,) = read_invitation_tokens(inbox)
    for late in (timedelta(days=14), timedelta(days=14, seconds=1)):
        with pytest.raises(Conflict, match="expired"):
            accept(token, AT + late)
    accept(token, AT + timedelta(days=14) - timedelta(seconds=1))


def test_the_old_link_after_a_resending_and_after_a_reminder(house, inbox):
    offered = invite(house)
    read_invitation_tokens(inbox)
    db.run(members.resend_invitation, staff(), invitation_id=offered.id)
    deliver_due(AT)
    members.send_due_invitation_reminders(system_actor(AT + timedelta(days=3)))
    newest = [token for token in read_invitation_tokens(inbox) if _is_known(token)]
    assert len(newest) == 1
    for token in set(read_invitation_tokens(inbox)) - set(newest):
        with pytest.raises(NotFound):
            accept(token, AT + timedelta(days=4))


def _is_known(token):
    try:
        return bool(read(token))
    except NotFound:
        return False


def test_redirected(house, inbox):
    invite(house)
    (token,) = read_invitation_tokens(inbox)
    db.run(members.redirect_invitation, stranger(), token=token, name="X", email="x@mizuki.example")
    with pytest.raises(Conflict):
        accept(token)
    assert (
        len(read_invitation_tokens(inbox)) == 1
    )  # naming a colleague sends nothing: no relay for anybody's words


def test_signed_in_with_another_address(house, inbox):
    invite(house)
    (token,) = read_invitation_tokens(inbox)
    other = make_person("other@mizuki.example", "別 人")
    with pytest.raises(Conflict, match="for a different account"):
        db.run(members.accept_invitation, make_act(person_id=other.id, at=AT), token=token)


def test_the_link_opens_no_account_that_is_there(house, inbox):
    make_person("aya@mizuki.example", password=PASSWORD)
    invite(house)
    with pytest.raises(Conflict, match="Sign in"):
        accept(read_invitation_tokens(inbox)[-1])


def _mangled(token):
    swapped = token.swapcase()
    wide = "".join(chr(ord(c) + 0xFEE0) if c.isalnum() else c for c in token)
    return {
        "case": swapped, "space before": f" {token}", "space after": f"{token} ", "line break": f"{token}\n",
        "overlong": token * 50, "a megabyte": "A" * (1 << 20), "cut": token[:-1], "longer": token + "A",
        "empty": "", "nul": f"{token}\0", "wide letters": wide, "surrogate": "\udc80" * 43, "hash": _hash(token),
        "wildcards": "%" * 43, "underscores": "_" * 43, "quote": "' OR '1'='1", "dots": "../" * 20,
    }  # fmt: skip


def _hash(token):
    from portal.core.digest import hash_token

    return hash_token(token)


@pytest.mark.parametrize("how", sorted(_mangled("x" * 43)))
def test_a_token_that_is_nearly_right(house, inbox, how):
    invite(house)
    (token,) = read_invitation_tokens(inbox)
    assert _mangled(token)[how] != token
    refusals = []
    for use in (read, accept):
        with pytest.raises(NotFound) as refusal:
            use(_mangled(token)[how])
        refusals.append(str(refusal.value))
    with pytest.raises(NotFound) as plain:
        read("A" * 43)
    assert set(refusals) == {str(plain.value)}  # the same words, however near


def test_the_member_has_left(house, inbox):
    invite(house)
    (token,) = read_invitation_tokens(inbox)
    db.run(
        lambda s, a: s.execute(update(Member).where(Member.id == house.id).values(left_at=AT)),
        system_actor(AT),
    )
    with pytest.raises(Conflict, match="no longer a member"):
        accept(token)
    with pytest.raises(Conflict, match="no longer a member"):
        invite(house, email="b@mizuki.example")


def test_the_first_administrators_link_used_again(database, inbox):
    act = system_actor(AT)
    token = db.run(members.create_first_administrator, act, email="a@alliance.example", name="A")
    accept(token, name="A")
    with pytest.raises(Conflict):
        accept(token, name="B")
    with pytest.raises(Conflict):
        db.run(members.create_first_administrator, act, email="b@alliance.example", name="B")


def test_the_list_names_a_staff_role_or_somebody_elses_company(house, inbox):
    act = make_act(Role.manager, member_id=house.id, at=AT)
    other = make_member("b", "B", "", "")
    with pytest.raises(Conflict):
        invite(house, act, roles=[Role.administrator])
    with pytest.raises(NotFound):
        invite(other, act)


# --- the mail -------------------------------------------------------------------------------------

SMUGGLED = (
    "水城 彩\r\nBcc: everybody@elsewhere.example", "a\nb", "a\u2028b", "a\u2029b", "a\u202eb", "a\u2066b\u2069",
    "a\u200fb", "a\0b", "a\x1bb", "a\u200bb", "a\ud800b",
)  # fmt: skip


@pytest.mark.parametrize("name", SMUGGLED, ids=range(len(SMUGGLED)))
def test_a_name_with_line_breaks_or_direction_marks(house, inbox, name):
    with pytest.raises(ValidationError):
        invite(house, name=name)
    invite(house)
    (token,) = read_invitation_tokens(inbox)
    with pytest.raises(ValidationError):
        accept(token, name=name)
    with pytest.raises(ValidationError):
        db.run(members.redirect_invitation, stranger(), token=token, name=name, email="x@mizuki.example")


@pytest.mark.parametrize(
    "address",
    ["a@mizuki.example\r\nBcc: x@elsewhere.example", "a@mizuki.example,x@elsewhere.example", "a@mizuki.example\n.",
     "<a@mizuki.example>", "A <a@mizuki.example>", "a@mizuki.example\0", "a@mizuki.example b", "a\u202e@mizuki.example",
     "a@mizuki.example\n"],
)  # fmt: skip
def test_an_address_with_a_header_in_it(house, inbox, address):
    try:
        invite(house, email=address)
    except ValidationError:
        pass
    else:
        assert address.strip() == "a@mizuki.example"  # only space around it, which is cut off
    offered = invite(house)
    with pytest.raises(PortalError):
        db.run(
            members.correct_invitation_email,
            staff(),
            invitation_id=offered.id,
            email=address.replace("a@", "a@@"),
        )
    for text in _mails(inbox):
        assert "elsewhere.example" not in text


def _mails(inbox):
    deliver_due(AT)
    return [path.read_text() for path in inbox.glob("*.eml")]


# --- the pages ------------------------------------------------------------------------------------


def test_more_roles_and_another_member_in_the_form(app, at_staff_desk, tmp_path):
    member, other = make_member(), make_member("b", "B Inc.", "", "")
    path = offered_at(at_staff_desk, tmp_path, member)
    browser = Browser(app)
    browser.post(
        path, answer="accept", name="水城 彩", password=PASSWORD, roles=["signatory", "manager", "administrator"],
        member_id=other.id, member=other.id, email="admin@alliance.example", by_staff="1", authority="CEO",
    )  # fmt: skip
    (seat,) = db.read(members.list_seats, system_actor(NOW), member_id=member.id)
    assert (seat.granted, seat.email) == ({Role.viewer}, "aya@mizuki.example")
    assert db.read(members.list_seats, system_actor(NOW), member_id=other.id) == ()


def test_looking_prefetching_and_asking_for_the_head_do_nothing(app, at_staff_desk, tmp_path):
    member = make_member()
    path = offered_at(at_staff_desk, tmp_path, member)
    client = app.test_client()
    before = _invitations()
    for ask in (client.get, client.head, client.options):
        ask(path, headers={"Purpose": "prefetch", "Sec-Purpose": "prefetch", "User-Agent": "SafeLinks"})
    client.get(path + "?answer=accept&name=x&password=" + PASSWORD.replace(" ", "+"))
    for method in ("PUT", "DELETE", "PATCH"):
        assert client.open(path, method=method).status_code == 405
    assert _invitations() == before


def _invitations():
    with db.get_database().readers() as session:
        rows = session.execute(select(Invitation.__table__)).all()
        people = session.scalar(select(identity_count()))
    return [tuple(row) for row in rows], people


def identity_count():
    from sqlalchemy import func

    from portal.identity.models import Person

    return func.count(Person.id)


def test_without_the_forms_token(app, at_staff_desk, tmp_path):
    path = offered_at(at_staff_desk, tmp_path, make_member())
    before = _invitations()
    for fields in (
        {"answer": "accept", "name": "x", "password": PASSWORD}, {"answer": "decline"},
        {"answer": "redirect", "colleague": "x", "colleague_email": "x@mizuki.example"},
    ):  # fmt: skip
        assert app.test_client().post(path, data=fields).status_code == 400
        assert app.test_client().post(path, data={**fields, "csrf_token": "x"}).status_code == 400
    assert _invitations() == before


def test_an_answer_that_is_none(app, at_staff_desk, tmp_path):
    path = offered_at(at_staff_desk, tmp_path, make_member())
    browser = Browser(app)
    before = _invitations()
    for answer in ("", "ACCEPT", "revoke", "accept\0"[:6] + "x"):
        browser.post(path, 422, answer=answer, name="x", password=PASSWORD)
    assert _invitations() == before


def test_guessing_is_slowed_down_and_answered_alike(app, at_staff_desk, tmp_path):
    path = offered_at(at_staff_desk, tmp_path, make_member())
    guesser, elsewhere = app.test_client(), {"REMOTE_ADDR": "198.51.100.7"}
    here = {"REMOTE_ADDR": "192.0.2.66"}
    bodies = set()
    for number in range(FREE_GUESSES):
        answer = guesser.get(f"/invitation/{number:043d}", environ_overrides=here)
        assert answer.status_code == 404
        bodies.add(re.sub(r"[0-9a-f]{32}|value=\"[^\"]+\"|[0-9]{43}", "*", answer.get_data(as_text=True)))
    assert len(bodies) == 1
    wait = [guesser.get(one, environ_overrides=here) for one in (f"/invitation/{'x' * 43}", path)]
    assert [one.status_code for one in wait] == [429, 429]  # a right one is not told apart from a wrong one
    assert guesser.get(path, environ_overrides=elsewhere).status_code == 200  # and nobody else is shut out


def test_opening_ones_own_link_often_is_no_guessing(app, at_staff_desk, tmp_path):
    path = offered_at(at_staff_desk, tmp_path, make_member())
    client = app.test_client()
    for _ in range(FREE_GUESSES + 5):
        assert client.get(path).status_code == 200


def test_no_page_export_or_log_line_tells_the_token(app, at_staff_desk, tmp_path, caplog):
    """As every role of the association, before and after it is sent."""
    caplog.set_level(logging.DEBUG)
    member = make_member()
    path = offered_at(at_staff_desk, tmp_path, member)
    token = path.rpartition("/")[2]
    (sent,) = db.read(members.list_invitations, system_actor(NOW), member_id=member.id)
    Browser(app).get(path)
    pages = [rule.rule for rule in app.url_map.iter_rules() if "GET" in rule.methods and not rule.arguments]
    pages += [f"/members/{member.id}", f"/invitations/{sent.id}", f"/invitations/{sent.id}/address"]
    pages = [one for one in pages if one != "/inbox"]  # a laptop's own mailbox, by which the person reads it
    assert len(pages) > 20
    for role in (Role.case_manager, Role.counsel, Role.officer, Role.auditor, Role.administrator):
        email = f"{role}@alliance.example"
        person = make_person(email, "職員 一", PASSWORD)
        give_seat(person, None, role)
        client = _signed_in(app, person)
        for page in pages:
            answer = client.get(page)
            for told in (token, _hash(token)):
                assert told not in answer.get_data(as_text=True), (role, page)
                assert told not in str(answer.headers)
    assert token not in caplog.text
    assert _hash(token) not in caplog.text


def _signed_in(app, person):
    from tests.support.sessions import client_for

    (seat,) = db.read(lambda s, a: members.list_person_seats(s, person.id), system_actor(NOW))
    return client_for(app, person.id, seat.id)


@pytest.mark.asvs("3.4.5")
def test_the_page_sends_its_address_to_nobody(app, at_staff_desk, tmp_path):
    """Not even to this portal, whose own files it fetches; so it does not stand in their lines of any log."""
    path = offered_at(at_staff_desk, tmp_path, make_member())
    browser = Browser(app)
    sent = {"csrf_token": browser.token(path), "answer": "accept", "name": ""}
    answers = [browser.client.get(path), browser.client.head(path), browser.client.post(path, data=sent)]
    assert [answer.status_code for answer in answers] == [200, 200, 422]
    assert {answer.headers["Referrer-Policy"] for answer in answers} == {"strict-origin"}
    answer = answers[0]
    assert answer.headers["Cache-Control"] == "no-store"
    text = answer.get_data(as_text=True)
    assert not re.search(r'(?:src|href|action)="(?:https?:)?//', text)


# --- the outbox -----------------------------------------------------------------------------------


def _messages():
    with db.get_database().readers() as session:
        return session.scalars(select(Message)).all()


@pytest.mark.asvs("14.2.4")
@pytest.mark.parametrize("end", ["sent", "failed", "withdrawn", "bounced"])
def test_the_outbox_holds_the_link_encrypted_and_wipes_it(house, inbox, end):
    offered = invite(house)
    (message,) = _messages()
    link = mailer.get_mailer().decrypt(message.secret)["path"]
    token = link.rpartition("/")[2]
    assert token.encode() not in message.secret
    assert token not in str(message.context)
    if end == "withdrawn":
        db.run(members.revoke_invitation, staff(), invitation_id=offered.id)
    elif end == "failed":
        _refusing(f"550 spam, see http://localhost:8000{link}")
        deliver_due(AT)
    else:
        deliver_due(AT)
        if end == "bounced":
            from portal.notifications import bounces
            from tests.notifications.test_bounces import report

            found = bounces.process_bounces(
                system_actor(AT), report(f"<{message.id}@x>", diagnostic=f"550 {link}")
            )
            assert found.marked == 1
    (after,) = _messages()
    assert after.state.value == {"withdrawn": "failed"}.get(end, end)
    assert after.secret is None
    assert token not in repr([getattr(after, column.name) for column in Message.__table__.columns])
    if end in {"failed", "bounced"}:
        (task,) = db.read(members.list_invitations_needing_action, staff())
        assert task.undelivered
        assert "550" in task.message_error


def _refusing(words):
    class Backend:
        def send(self, _name, _message):
            raise PermanentMailError(words)

    mailer.configure_mailer(replace(mailer.get_mailer(), backend=Backend()))


def test_reminders_do_not_leave_a_link_behind(house, inbox):
    invite(house)
    deliver_due(AT)
    members.send_due_invitation_reminders(system_actor(AT + timedelta(days=3)))
    offered = db.read(members.list_invitations, system_actor(AT), member_id=house.id)[0]
    db.run(members.revoke_invitation, staff(), invitation_id=offered.id)
    assert [one.secret for one in _messages()] == [None, None]
