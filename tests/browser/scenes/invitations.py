"""Invitations: the page behind the link in each of its states, what whoever invited sees of it, many at once."""

import re
import secrets
import sqlite3
import time
from datetime import UTC, datetime

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.members import service as members
from portal.members.invitations.dto import message_key
from portal.members.invitations.service import token_hash
from tests.browser.scenes.director import ASKING, Director, arrives, send, staff
from tests.browser.walk import Walker

MANY = """takahashi, one@takahashi-eizo.example, 一ノ瀬 光
nobody, somebody@elsewhere.example, 無名 志
takahashi, not an address
"""


def an_invitation(director: Director) -> None:
    """The page behind the link in an invitation's mail, its mistakes, and the page of one that is used up."""
    site = director.site

    def scene(one: Walker) -> None:
        link = newest_invitation(one)
        one.opens(link)
        for number, asks in enumerate(one.page.evaluate(ASKING)):
            if asks:
                one.page.goto(site.url + link)
                arrives(one, send(one.page, number, empty=True), "/invitation sent empty", status=422)
        one.opens("/invitation/no-such-token")

    director.stages("anonymous", scene)


def newest_invitation(one: Walker) -> str:
    """The path of the newest invitation's link, as the inbox shows it."""
    for mail in re.findall(r'href="(/inbox/[^"]+)"', one.page.request.get(one.site.url + "/inbox").text()):
        found = re.search(r"/invitation/[\w-]+", one.page.request.get(one.site.url + mail).text())
        if found:
            return found.group()
    raise AssertionError("no invitation is in the inbox")


# --- an answer that waits for whoever invited -----------------------------------------------------


def invitations_answered(director: Director) -> None:
    """An invitation in each of its states, to its holder, to staff and to the company's manager."""
    sent = {what: _invited(director, what) for what in ("bounced", "declined", "named", "late", "withdrawn")}
    holder = system_actor(datetime.now(UTC))
    db.run(members.decline_invitation, holder, token=_link(director, sent["declined"]), reason="担当外です。")
    db.run(
        members.redirect_invitation, holder, token=_link(director, sent["named"]), name="川瀬 結",
        email="kawase@ginga-doga.example", reason="今月から川瀬が担当しています。",
    )  # fmt: skip
    db.run(members.revoke_invitation, staff(Role.administrator), invitation_id=sent["withdrawn"])
    _comes_back(director, sent["bounced"])
    with sqlite3.connect(director.site.folder / "rensho.db", timeout=10) as database:
        (past,) = database.execute("SELECT min(sent_at) FROM invitation").fetchone()
        database.execute("UPDATE invitation SET expires_at = ? WHERE id = ?", (past, sent["late"]))
    director.stages("sakura", lambda one: _followed_up(one, sent))
    director.stages("shota", lambda one: [one.opens(path) for path in ("/", f"/invitations/{sent['named']}")])
    links = {what: _link(director, one) for what, one in sent.items()}
    director.stages("anonymous", lambda one: [one.opens(f"/invitation/{link}") for link in links.values()])
    follows = db.run(members.invite_named, staff(Role.administrator), invitation_id=sent["named"])
    director.stages("sakura", lambda one: one.opens(f"/invitations/{follows.id}"))


def _invited(director: Director, name: str) -> str:
    """The id of a fresh invitation to Ginga Hotaru Doga, whose manager looks on."""
    member = director.member_of("shota")
    address = f"{name}@ginga-doga.example"
    roles = [Role.signatory, Role.manager]
    return db.run(
        members.invite, staff(Role.administrator), email=address, name="風見 亮", roles=roles, member_id=member,
        authority="Head of Legal",
    ).id  # fmt: skip


def _link(director: Director, invitation_id: str) -> str:
    """A new token for the invitation: the one that was mailed is kept nowhere."""
    token = secrets.token_urlsafe(32)
    with sqlite3.connect(director.site.folder / "rensho.db", timeout=10) as database:
        database.execute(
            "UPDATE invitation SET token_hash = ? WHERE id = ?", (token_hash(token), invitation_id)
        )
    return token


def _comes_back(director: Director, invitation_id: str) -> None:
    """The mail is delivered by the worker; then the relay says that it came back."""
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


def _followed_up(one: Walker, sent: dict[str, str]) -> None:
    """What waits on the first page, what became of each, and the address that is to be corrected."""
    one.opens("/")
    for what in ("bounced", "declined", "named", "late"):
        one.opens(f"/invitations/{sent[what]}")
    address = f"/invitations/{sent['bounced']}/address"
    one.opens(address)
    one.page.fill("#email", "no address")
    arrives(one, send(one.page), f"{address} no address", status=422)


def an_invitation_of_somebody_known(director: Director) -> None:
    """Whoever has an account signs in first, takes the seat with one button, or is somebody else."""
    staffs = staff(Role.administrator)
    member = director.member_of("shota")
    sent = db.run(
        members.invite, staffs, email="taku@hoshizora.example", name="", roles=[Role.viewer], member_id=member
    )
    link = f"/invitation/{_link(director, sent.id)}"
    for who in ("anonymous", "taku", "naoko"):
        director.stages(who, lambda one: one.opens(link))
    db.run(
        members.accept_invitation,
        director.acting("taku"),
        token=link.rpartition("/")[2],
        name="",
        password=None,
    )
    director.stages("anonymous", lambda one: one.opens(link))
    director.stages("taku", lambda one: one.opens("/seats"))


def many_at_once(director: Director) -> None:
    """What would become of each line, right ones and wrong ones; a file that is none."""

    def scene(one: Walker) -> None:
        for lines in (MANY.splitlines()[0], MANY):
            one.page.goto(one.site.url + "/members/invitations")
            one.page.fill("#lines", lines)
            form = one.page.locator("main form").filter(has=one.page.locator("#lines"))
            button = form.locator("button[type=submit]").last
            arrives(one, button.click, f"/members/invitations {len(lines.splitlines())} lines")

    director.stages("sakura", scene)
