"""Scenes for invitations: each state as the recipient and the inviter see it, and bulk invitations."""

import re
import secrets
import sqlite3
import time
from datetime import UTC, datetime

from portal import db
from portal.core.actor import system_actor
from portal.core.digest import hash_token
from portal.core.permissions import Role
from portal.members import service as members
from portal.members.invitations.dto import message_key
from tests.browser.scenes.director import FORMS_WITH_REQUIRED_FIELDS, Director, check_navigation, send, staff
from tests.browser.walk import Walker

MANY = """takahashi, one@takahashi-eizo.example, 一ノ瀬 光
nobody, somebody@elsewhere.example, 無名 志
takahashi, not an address
"""


def show_invitation(director: Director) -> None:
    """Show an invitation's page, its validation errors, and the page for an invalid link."""
    site = director.site

    def scene(walker: Walker) -> None:
        link = newest_invitation(walker)
        walker.opens(link)
        for number, asks in enumerate(walker.page.evaluate(FORMS_WITH_REQUIRED_FIELDS)):
            if asks:
                walker.page.goto(site.url + link)
                check_navigation(
                    walker, send(walker.page, number, empty=True), "/invitation sent empty", status=422
                )
        walker.opens("/invitation/no-such-token")

    director.stages("anonymous", scene)


def newest_invitation(one: Walker) -> str:
    """Return the path of the newest invitation link in the inbox."""
    for mail in re.findall(r'href="(/inbox/[^"]+)"', one.page.request.get(one.site.url + "/inbox").text()):
        match = re.search(r"/invitation/[\w-]+", one.page.request.get(one.site.url + mail).text())
        if match:
            return match.group()
    raise AssertionError("no invitation is in the inbox")


# --- Invitations that need follow-up ---


def show_invitation_states(director: Director) -> None:
    """Show an invitation in each state to its recipient, to staff and to the company's manager."""
    sent = {what: _invited(director, what) for what in ("bounced", "declined", "named", "late", "withdrawn")}
    holder = system_actor(datetime.now(UTC))
    db.run(members.decline_invitation, holder, token=_link(director, sent["declined"]), reason="担当外です。")
    db.run(
        members.redirect_invitation, holder, token=_link(director, sent["named"]), name="川瀬 結",
        email="kawase@ginga-doga.example", reason="今月から川瀬が担当しています。",
    )  # fmt: skip
    db.run(members.revoke_invitation, staff(Role.administrator), invitation_id=sent["withdrawn"])
    _mark_bounced(director, sent["bounced"])
    with sqlite3.connect(director.site.folder / "rensho.db", timeout=10) as database:
        (past,) = database.execute("SELECT min(sent_at) FROM invitation").fetchone()
        database.execute("UPDATE invitation SET expires_at = ? WHERE id = ?", (past, sent["late"]))
    director.stages("sakura", lambda walker: _followed_up(walker, sent))
    director.stages(
        "shota", lambda walker: [walker.opens(path) for path in ("/", f"/invitations/{sent['named']}")]
    )
    links = {what: _link(director, invitation_id) for what, invitation_id in sent.items()}
    director.stages(
        "anonymous", lambda walker: [walker.opens(f"/invitation/{link}") for link in links.values()]
    )
    follows = db.run(
        members.invite_referred_colleague, staff(Role.administrator), invitation_id=sent["named"]
    )
    director.stages("sakura", lambda walker: walker.opens(f"/invitations/{follows.id}"))


def _invited(director: Director, name: str) -> str:
    """Create an invitation to the member Ginga Hotaru Doga and return its ID."""
    member = director.member_of("shota")
    address = f"{name}@ginga-doga.example"
    roles = [Role.signatory, Role.manager]
    return db.run(
        members.invite_person, staff(Role.administrator), email=address, name="風見 亮", roles=roles, member_id=member,
        authority="Head of Legal",
    ).id  # fmt: skip


def _link(director: Director, invitation_id: str) -> str:
    """Give the invitation a new token and return it. The emailed one is not stored."""
    token = secrets.token_urlsafe(32)
    with sqlite3.connect(director.site.folder / "rensho.db", timeout=10) as database:
        database.execute(
            "UPDATE invitation SET token_hash = ? WHERE id = ?", (hash_token(token), invitation_id)
        )
    return token


def _mark_bounced(director: Director, invitation_id: str) -> None:
    """Wait for the worker to deliver the invitation, then mark it as bounced."""
    sent = False
    until = time.monotonic() + 15
    while not sent:
        assert time.monotonic() < until, "the worker does not deliver"
        time.sleep(0.1)
        with sqlite3.connect(director.site.folder / "rensho.db", timeout=10) as database:
            changed = database.execute(
                "UPDATE message SET state = 'bounced', last_error = '550 5.1.1 No such user' WHERE state = 'sent' AND key = ?",
                (message_key(invitation_id, 1),),
            )
            sent = changed.rowcount == 1


def _followed_up(walker: Walker, sent: dict[str, str]) -> None:
    """Show the home page's to-do items, each invitation, and the form that corrects an email address."""
    walker.opens("/")
    for what in ("bounced", "declined", "named", "late"):
        walker.opens(f"/invitations/{sent[what]}")
    address = f"/invitations/{sent['bounced']}/address"
    walker.opens(address)
    walker.page.fill("#email", "no address")
    check_navigation(walker, send(walker.page), f"{address} no address", status=422)


def show_existing_user_invitation(director: Director) -> None:
    """Show an invitation to an existing user: signed out, signed in, and signed in as someone else."""
    staffs = staff(Role.administrator)
    member = director.member_of("shota")
    sent = db.run(
        members.invite_person,
        staffs,
        email="taku@hoshizora.example",
        name="",
        roles=[Role.viewer],
        member_id=member,
    )
    link = f"/invitation/{_link(director, sent.id)}"
    for who in ("anonymous", "taku", "naoko"):
        director.stages(who, lambda walker: walker.opens(link))
    db.run(
        members.accept_invitation,
        director.acting("taku"),
        token=link.rpartition("/")[2],
        name="",
        password=None,
    )
    director.stages("anonymous", lambda walker: walker.opens(link))
    director.stages("taku", lambda walker: walker.opens("/seats"))


def show_bulk_invitation(director: Director) -> None:
    """Show the preview of a bulk invitation, with valid and invalid lines."""

    def scene(walker: Walker) -> None:
        for lines in (MANY.splitlines()[0], MANY):
            walker.page.goto(walker.site.url + "/members/invitations")
            walker.page.fill("#lines", lines)
            form = walker.page.locator("main form").filter(has=walker.page.locator("#lines"))
            button = form.locator("button[type=submit]").last
            check_navigation(walker, button.click, f"/members/invitations {len(lines.splitlines())} lines")

    director.stages("sakura", scene)
