"""Scenes for sign-in and account security: passwords, second factors and single sign-on."""

import socket
from datetime import UTC, datetime, timedelta

from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor, system_actor
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.identity import challenges
from portal.identity.models import OidcIdentity, Passkey
from portal.identity.sso.providers import add_provider, build_sso_config, disable_provider
from portal.rehearsal import scenario
from tests.browser.scenes.director import Director, check_navigation, send, staff
from tests.browser.walk import Walker
from tests.support.sessions import next_code, start_test_session


def show_password_reset(director: Director) -> None:
    """Show the pages for a password reset and a change of email address."""
    site = director.site
    person_id = site.visitors["sakura"].person_id

    def link(kind: str, address: str = "") -> str:
        token = db.run(
            challenges.issue_challenge,
            system_actor(datetime.now(UTC)),
            kind=kind,
            valid_for=timedelta(minutes=30),
            person_id=person_id,
            data={"email": address},
        )
        return f"/reset/{token}" if kind == "reset" else f"/account/email/{token}"

    def as_anonymous(walker: Walker) -> None:
        walker.page.goto(site.url + "/reset")
        walker.page.fill("#email", "nobody@alliance.example")
        check_navigation(walker, send(walker.page), "/reset/sent")
        walker.visit("/reset/sent")
        walker.visit("/reset/no-such-token")
        address = link("reset")
        walker.visit(address)
        walker.page.goto(site.url + address)
        walker.page.fill("#new", "short")
        check_navigation(walker, send(walker.page), "/reset with a short password", status=422)

    def as_staff(walker: Walker) -> None:
        walker.visit(link("email", "sakura.new@alliance.example"))
        walker.visit("/account/email")

    director.run_as("anonymous", as_anonymous)
    director.run_as("sakura", as_staff)


def show_second_factors(director: Director) -> None:
    """Show the second sign-in step and the second-factor setup, with their errors."""
    site = director.site

    def as_anonymous(walker: Walker) -> None:
        walker.page.goto(site.url + "/sign-in")
        walker.page.fill("#email", "iris@alliance.example")
        walker.page.fill("#password", scenario.PASSWORD)
        check_navigation(
            walker, lambda: walker.page.press("#password", "Enter"), "/sign-in second step", status=200
        )
        walker.page.fill("#code", "000000")
        check_navigation(walker, send(walker.page), "/sign-in/second wrong", status=422)

    def as_member(walker: Walker) -> None:
        path = "/account/second-factor"
        walker.visit("/account")
        walker.visit(path)
        walker.page.fill("#new_code", "000000")
        check_navigation(walker, send(walker.page, 1), f"{path} wrong", status=422)

    def as_single_factor_session(walker: Walker) -> None:
        site.query("UPDATE session SET factors = '[]' WHERE person_id = ?", site.visitors["taku"].person_id)
        walker.visit("/account/second-factor")

    director.run_as("anonymous", as_anonymous)
    director.run_as("taku", as_member)
    director.run_as("taku", as_single_factor_session)


def show_account(director: Director) -> None:
    """Show an account with passkeys, an authenticator app, recovery codes and several sessions."""
    iris = director.site.visitors["iris"]
    add_dummy_passkeys(iris.person_id or "")

    def scene(walker: Walker) -> None:
        start_test_session(iris.person_id, iris.seat_id)
        walker.visit("/account")
        walker.visit("/account/second-factor")
        walker.page.goto(director.site.url + "/account")
        form = walker.page.locator("form[action$='/account/recovery-codes']")
        walker.page.evaluate(
            "() => { for (const one of document.querySelectorAll('main details')) one.open = true }"
        )
        form.locator("input[name=code]").fill(next_code("iris@alliance.example"))
        check_navigation(
            walker, form.locator("button[type=submit]").click, "/account/recovery-codes", status=200
        )
        walker.page.goto(director.site.url + "/account/email")
        check_navigation(walker, send(walker.page, empty=True), "/account/email sent empty", status=422)
        walker.visit("/account/events")

    director.run_as("iris", scene)


def add_dummy_passkeys(person_id: str) -> None:
    """Add two dummy passkeys for this user. They can be listed and removed, but not used."""

    def insert_passkeys(session: Session, actor: Actor) -> None:
        for name, backed_up in (("iPhone", True), ("Security key in the safe of the secretariat", False)):
            session.add(
                Passkey(
                    id=new_id(),
                    person_id=person_id,
                    user_handle=new_id(),
                    credential_id=new_id(),
                    name=name,
                    public_key=b"none",
                    sign_count=0,
                    transports=["internal"],
                    backed_up=backed_up,
                    created_at=actor.at,
                    last_used_at=actor.at if backed_up else None,
                )
            )

    db.run(insert_passkeys, system_actor(datetime.now(UTC)))


def show_single_sign_on(director: Director) -> None:
    """Show single sign-on: discovery by domain, a failed callback, and the staff's settings pages."""
    with socket.socket() as provider:  # Bound but not listening, so discovery fails without a network.
        provider.bind(("127.0.0.1", 0))
        _show_provider_pages(director, f"http://127.0.0.1:{provider.getsockname()[1]}")


def _show_provider_pages(director: Director, issuer: str) -> None:
    actor = system_actor(datetime.now(UTC))
    member = director.member_of("naoko")
    provider = db.run(
        add_provider,
        actor,
        member_id=member,
        name="Accounts",
        issuer=issuer,
        client_id=new_id(),
        secret="s" * 40,
        domains=["kaze.example"],
        max_age=None,
        setup=build_sso_config(director.site.app.extensions["rensho-settings"]),
    )
    page = f"/oidc-providers/{provider.id}"

    def as_anonymous(walker: Walker) -> None:
        walker.visit(f"/oidc/{provider.id}/callback?state=none&code=none")
        for address in ("legal@kaze.example", "legal@nobody.example"):
            walker.page.goto(director.site.url + "/oidc")
            walker.page.fill("#address", address)
            check_navigation(walker, send(walker.page), f"/oidc asked for {address}", status=200)

    def as_staff(walker: Walker) -> None:
        for path in (
            f"/members/{member}/sign-in",
            f"/members/{member}/sign-in/new",
            "/association/sign-in/new",
            page,
        ):
            walker.visit(path)
        walker.page.goto(director.site.url + page)
        discovery_form = walker.page.locator("main form").filter(
            has=walker.page.locator("[name=do][value=ask]")
        )
        check_navigation(walker, discovery_form.locator("button").click, f"{page} asked in vain", status=200)

    director.run_as("anonymous", as_anonymous)
    director.run_as("sakura", as_staff)
    director.run_as("naoko", lambda walker: walker.visit("/account/company"))
    _link_to(provider.id, provider.issuer, director.site.visitors["naoko"].person_id or "")
    director.run_as("naoko", lambda walker: walker.visit("/account/company"))
    administrator = staff(Role.administrator)
    db.run(disable_provider, administrator, provider_id=provider.id)
    director.run_as(
        "sakura", lambda walker: [walker.visit(path) for path in (f"/members/{member}/sign-in", page)]
    )


def _link_to(provider_id: str, issuer: str, person_id: str) -> None:
    """Link a user's account to the provider, as a sign-in there would."""

    def link(session: Session, actor: Actor) -> None:
        session.add(
            OidcIdentity(
                id=new_id(),
                provider_id=provider_id,
                issuer=issuer,
                subject="4711",
                person_id=person_id,
                created_at=actor.at,
                last_used_at=actor.at,
            )
        )

    db.run(link, system_actor(datetime.now(UTC)))
