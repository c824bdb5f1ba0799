"""Ways in, and what keeps an account safe: password, second factors, a company's own accounts."""

import sqlite3
from datetime import UTC, datetime, timedelta

from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, system_actor
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.identity import challenges
from portal.identity import service as identity
from portal.identity.models import OidcIdentity, Passkey
from portal.rehearsal import scenario
from tests.browser.scenes.director import Director, arrives, send, staff
from tests.browser.walk import Walker
from tests.support.sessions import begin, next_code


def a_lost_password(director: Director) -> None:
    """The pages of a forgotten password, of another address, and of somebody's account."""
    site = director.site
    person_id = site.visitors["sakura"].person_id

    def link(kind: str, address: str = "") -> str:
        token = db.run(
            challenges.issue, system_actor(datetime.now(UTC)), kind=kind, valid_for=timedelta(minutes=30),
            person_id=person_id, data={"email": address},
        )  # fmt: skip
        return f"/reset/{token}" if kind == "reset" else f"/account/email/{token}"

    def of_a_stranger(one: Walker) -> None:
        one.page.goto(site.url + "/reset")
        one.page.fill("#email", "nobody@alliance.example")
        arrives(one, send(one.page), "/reset/sent")
        one.opens("/reset/sent")
        one.opens("/reset/no-such-token")
        address = link("reset")
        one.opens(address)
        one.page.goto(site.url + address)
        one.page.fill("#new", "short")
        arrives(one, send(one.page), "/reset with a short password", status=422)

    def of_staff(one: Walker) -> None:
        one.opens(link("email", "sakura.new@alliance.example"))
        one.opens("/account/email")

    director.stages("anonymous", of_a_stranger)
    director.stages("sakura", of_staff)


def second_factors(director: Director) -> None:
    """The page after a right password, its mistakes; setting a factor up, being led there; new recovery codes."""
    site = director.site

    def of_a_stranger(one: Walker) -> None:
        one.page.goto(site.url + "/sign-in")
        one.page.fill("#email", "iris@alliance.example")
        one.page.fill("#password", scenario.PASSWORD)
        arrives(one, send(one.page, 1), "/sign-in second step", status=200)
        one.page.fill("#code", "000000")
        arrives(one, send(one.page), "/sign-in/second wrong", status=422)

    def of_a_member(one: Walker) -> None:
        page = "/account/second-factor"
        one.opens("/account")
        one.opens(page)
        one.page.fill("#new_code", "000000")
        arrives(one, send(one.page, 1), f"{page} wrong", status=422)

    def of_a_weak_session(one: Walker) -> None:
        with sqlite3.connect(site.folder / "rensho.db", timeout=10) as database:
            database.execute(
                "UPDATE session SET factors = '[]' WHERE person_id = ?", (site.visitors["taku"].person_id,)
            )
        one.opens("/account/second-factor")

    director.stages("anonymous", of_a_stranger)
    director.stages("taku", of_a_member)
    director.stages("taku", of_a_weak_session)


def an_account(director: Director) -> None:
    """An account with passkeys, an app, recovery codes and several browsers; what is asked before one is taken away."""
    iris = director.site.visitors["iris"]
    keep_passkeys(iris.person_id or "")

    def scene(one: Walker) -> None:
        begin(iris.person_id, iris.seat_id)
        one.opens("/account")
        one.opens("/account/second-factor")
        one.page.goto(director.site.url + "/account")
        form = one.page.locator("form[action$='/account/recovery-codes']")
        one.page.evaluate(
            "() => { for (const one of document.querySelectorAll('main details')) one.open = true }"
        )
        form.locator("input[name=code]").fill(next_code("iris@alliance.example"))
        arrives(one, form.locator("button[type=submit]").click, "/account/recovery-codes", status=200)
        one.page.goto(director.site.url + "/account/email")
        arrives(one, send(one.page, empty=True), "/account/email sent empty", status=422)
        one.opens("/account/events")

    director.stages("iris", scene)


def keep_passkeys(person_id: str) -> None:
    """Two passkeys of this person, which no device has: to be looked at and taken away, not to sign in with."""

    def keep(session: Session, act: Actor) -> None:
        for name, backed_up in (("iPhone", True), ("Security key in the safe of the secretariat", False)):
            session.add(
                Passkey(
                    id=new_id(), person_id=person_id, user_handle=new_id(), credential_id=new_id(), name=name,
                    public_key=b"none", sign_count=0, transports=["internal"], backed_up=backed_up,
                    created_at=act.at, last_used_at=act.at if backed_up else None,
                )
            )  # fmt: skip

    db.run(keep, system_actor(datetime.now(UTC)))


def a_companys_provider(director: Director) -> None:
    """A company's own sign-in: found by its domain, come back from in vain, looked after by staff."""
    act = system_actor(datetime.now(UTC))
    member = director.member_of("naoko")
    provider = db.run(
        identity.add_provider, act, member_id=member, name="Accounts", issuer="https://login.kaze.example",
        client_id=new_id(), secret="s" * 40, domains=["kaze.example"], max_age=None,
        setup=identity.setup_of(director.site.app.extensions["rensho-settings"]),
    )  # fmt: skip
    page = f"/oidc-providers/{provider.id}"

    def of_a_stranger(one: Walker) -> None:
        one.opens(f"/oidc/{provider.id}/callback?state=none&code=none")
        for address in ("legal@kaze.example", "legal@nobody.example"):
            one.page.goto(director.site.url + "/oidc")
            one.page.fill("#address", address)
            arrives(one, send(one.page), f"/oidc asked for {address}", status=200)

    def of_staff(one: Walker) -> None:
        for path in (
            f"/members/{member}/sign-in",
            f"/members/{member}/sign-in/new",
            "/association/sign-in/new",
            page,
        ):
            one.opens(path)
        one.page.goto(director.site.url + page)
        asking = one.page.locator("main form").filter(has=one.page.locator("[name=do][value=ask]"))
        arrives(one, asking.locator("button").click, f"{page} asked in vain", status=200)

    director.stages("anonymous", of_a_stranger)
    director.stages("sakura", of_staff)
    director.stages("naoko", lambda one: one.opens("/account/company"))
    _link_to(provider.id, provider.issuer, director.site.visitors["naoko"].person_id or "")
    director.stages("naoko", lambda one: one.opens("/account/company"))
    administrator = staff(Role.administrator)
    db.run(identity.disable_provider, administrator, provider_id=provider.id)
    director.stages("sakura", lambda one: [one.opens(path) for path in (f"/members/{member}/sign-in", page)])


def _link_to(provider_id: str, issuer: str, person_id: str) -> None:
    """Link a person's account, as a sign-in at the provider would."""

    def link(session: Session, act: Actor) -> None:
        session.add(
            OidcIdentity(
                id=new_id(), provider_id=provider_id, issuer=issuer, subject="4711", person_id=person_id,
                created_at=act.at, last_used_at=act.at,
            )
        )  # fmt: skip

    db.run(link, system_actor(datetime.now(UTC)))
