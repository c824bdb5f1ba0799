"""Scenes for invitations: each state as the recipient and the inviter see it, and bulk invitations."""

import re
import secrets
import time
from datetime import UTC, datetime

from portal import db
from portal.core.actor import system_actor
from portal.core.digest import hash_token
from portal.core.permissions import Role
from portal.members.invitations.answers import accept_invitation, decline_invitation
from portal.members.invitations.referrals import invite_referred_colleague, redirect_invitation
from portal.members.invitations.revocation import message_key
from portal.members.invitations.service import invite_person, revoke_invitation
from tests.browser.scenes.director import FORMS_WITH_REQUIRED_FIELDS, Director, check_navigation, send, staff
from tests.browser.walk import Walker


def show_invitation(director: Director) -> None:
    """Show an invitation's page, its validation errors, and the page for an invalid link."""
    site = director.site

    def scene(walker: Walker) -> None:
        link = newest_invitation(walker)
        walker.visit(link)
        for number, has_required_fields in enumerate(walker.page.evaluate(FORMS_WITH_REQUIRED_FIELDS)):
            if has_required_fields:
                walker.page.goto(site.url + link)
                check_navigation(
                    walker, send(walker.page, number, empty=True), "/invitation sent empty", status=422
                )
        walker.visit("/invitation/no-such-token")

    director.run_as("anonymous", scene)


def newest_invitation(walker: Walker) -> str:
    """Return the path of the newest invitation link in the inbox."""
    for mail in re.findall(
        r'href="(/inbox/[^"]+)"', walker.page.request.get(walker.site.url + "/inbox").text()
    ):
        match = re.search(r"/invitation/[\w-]+", walker.page.request.get(walker.site.url + mail).text())
        if match:
            return match.group()
    raise AssertionError("no invitation is in the inbox")


# --- Invitations that need follow-up ---


def show_invitation_states(director: Director) -> None:
    """Show an invitation in each state to its recipient, to staff and to the company's manager."""
    ids = {
        state: _create_invitation(director, state)
        for state in ("bounced", "declined", "named", "late", "withdrawn")
    }
    system = system_actor(datetime.now(UTC))
    db.run(
        decline_invitation,
        system,
        token=_reissue_token(director, ids["declined"]),
        reason="担当外です。",
    )
    db.run(
        redirect_invitation,
        system,
        token=_reissue_token(director, ids["named"]),
        name="川瀬 結",
        email="kawase@ginga-doga.example",
        reason="今月から川瀬が担当しています。",
    )
    db.run(revoke_invitation, staff(Role.administrator), invitation_id=ids["withdrawn"])
    _mark_bounced(director, ids["bounced"])
    expire = "UPDATE invitation SET expires_at = (SELECT min(sent_at) FROM invitation) WHERE id = ?"
    director.site.query(expire, ids["late"])
    director.run_as("sakura", lambda walker: _show_follow_up_pages(walker, ids))
    director.run_as(
        "shota", lambda walker: [walker.visit(path) for path in ("/", f"/invitations/{ids['named']}")]
    )
    links = {state: _reissue_token(director, invitation_id) for state, invitation_id in ids.items()}
    director.run_as(
        "anonymous", lambda walker: [walker.visit(f"/invitation/{link}") for link in links.values()]
    )
    follow_up = db.run(invite_referred_colleague, staff(Role.administrator), invitation_id=ids["named"])
    director.run_as("sakura", lambda walker: walker.visit(f"/invitations/{follow_up.id}"))


def _create_invitation(director: Director, name: str) -> str:
    """Create an invitation to the member Ginga Hotaru Doga and return its ID."""
    member = director.member_of("shota")
    address = f"{name}@ginga-doga.example"
    roles = [Role.signatory, Role.manager]
    return db.run(
        invite_person,
        staff(Role.administrator),
        email=address,
        name="風見 亮",
        roles=roles,
        member_id=member,
        authority="Head of Legal",
    ).id


def _reissue_token(director: Director, invitation_id: str) -> str:
    """Give the invitation a new token and return it. The emailed one is not stored."""
    token = secrets.token_urlsafe(32)
    director.site.query("UPDATE invitation SET token_hash = ? WHERE id = ?", hash_token(token), invitation_id)
    return token


def _mark_bounced(director: Director, invitation_id: str) -> None:
    """Wait for the worker to deliver the invitation, then mark it as bounced."""
    bounce = """
        UPDATE message SET state = 'bounced', last_error = '550 5.1.1 No such user'
        WHERE state = 'sent' AND key = ? RETURNING id
    """
    deadline = time.monotonic() + 15
    while not director.site.query(bounce, message_key(invitation_id, 1)):
        assert time.monotonic() < deadline, "the worker did not deliver the invitation"
        time.sleep(0.1)


def _show_follow_up_pages(walker: Walker, ids: dict[str, str]) -> None:
    """Show the home page's to-do items, each invitation, and the form that corrects an email address."""
    walker.visit("/")
    for state in ("bounced", "declined", "named", "late"):
        walker.visit(f"/invitations/{ids[state]}")
    path = f"/invitations/{ids['bounced']}/address"
    walker.visit(path)
    walker.page.fill("#email", "no address")
    check_navigation(walker, send(walker.page), f"{path} no address", status=422)


def show_existing_user_invitation(director: Director) -> None:
    """Show an invitation to an existing user: signed out, signed in, and signed in as someone else."""
    administrator = staff(Role.administrator)
    member = director.member_of("shota")
    invitation = db.run(
        invite_person,
        administrator,
        email="taku@hoshizora.example",
        name="",
        roles=[Role.viewer],
        member_id=member,
    )
    link = f"/invitation/{_reissue_token(director, invitation.id)}"
    for who in ("anonymous", "taku", "naoko"):
        director.run_as(who, lambda walker: walker.visit(link))
    db.run(
        accept_invitation,
        director.actor_of("taku"),
        token=link.rpartition("/")[2],
        name="",
        password=None,
    )
    director.run_as("anonymous", lambda walker: walker.visit(link))
    director.run_as("taku", lambda walker: walker.visit("/seats"))


def show_contacts_to_invite(director: Director) -> None:
    """Show the contacts that Invite all would email."""
    director.run_as("sakura", lambda walker: walker.visit("/members/invite?all=1"))
