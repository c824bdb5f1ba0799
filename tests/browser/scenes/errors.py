"""Refusals, forms sent with nothing in them, and an error that nobody foresaw."""

import sqlite3
from collections.abc import Callable

from tests.browser.scenes.director import ASKING, Director, arrives, change, send, with_a_file
from tests.browser.walk import Found, Walker, shows_more


def refusals(director: Director) -> None:
    """A page for every status that a person may meet."""
    site = director.site
    campaign = director.ids("campaign")[0]

    def of_a_stranger(one: Walker) -> None:
        one.opens("/no-such-page")
        one.opens("/sign-out")  # it takes a POST only
        one.page.goto(site.url + "/sign-in")
        change(one.page, "csrf_token", "old")
        arrives(one, send(one.page), "/sign-in sent late", status=400)
        one.page.goto(site.url + "/verify")
        most = site.app.view_functions["letters.verify"].most_bytes  # type: ignore[attr-defined]
        large = site.folder / "large.pdf"
        with large.open("wb") as file:
            file.truncate((most or 64 << 20) + 1)
        arrives(one, with_a_file(one.page, "", large), "/verify sent too much", status=413)
        wrong_until_it_waits(one)

    def of_a_member(one: Walker) -> None:
        one.opens("/members")
        one.page.goto(f"{site.url}/campaigns/{campaign}/works/rows/new")
        change(one.page, "acting_seat", "0" * 32)
        arrives(one, send(one.page), "a form of another seat", status=409)
        one.page.goto(f"{site.url}/campaigns/{campaign}/works/rows/new")
        with sqlite3.connect(site.folder / "rensho.db", timeout=10) as database:
            database.execute("DELETE FROM session WHERE person_id = ?", (site.visitors["taku"].person_id,))
        arrives(one, send(one.page), "a form after the session has ended", status=401)

    director.stages("anonymous", of_a_stranger)
    director.stages("taku", of_a_member)


def wrong_until_it_waits(one: Walker) -> None:
    """A wrong password, and again, until the portal wants a pause; each time it is longer, so slow machines meet it too."""
    for number in range(16):
        one.page.goto(one.site.url + "/sign-in")
        one.page.fill("#email", "nobody@alliance.example")
        one.page.fill("#password", "a wrong password")
        if number == 0:
            arrives(one, send(one.page, 1), "/sign-in wrong", status=None)
            continue
        one.listener.start(one.where("/sign-in wrong too often"), "/sign-in")
        with one.page.expect_navigation(wait_until="load") as coming:
            send(one.page, 1)()
        if coming.value.status == 429:
            one.seen.statuses.add(429)
            one.looks("/sign-in wrong too often")
            return
    raise AssertionError("however often a wrong password is given, nothing makes it wait")


def something_breaks(director: Director) -> None:
    def unforeseen(one: Walker) -> None:
        with director.site.broken("message"):
            one.opens("/messages")

    director.stages("sakura", unforeseen)


def forms_sent_empty(director: Director, found: Found) -> None:
    """Every form that asks for something, on the pages that each visitor has *found*, sent with nothing in it."""
    for who, pages in found.items():
        asking = [
            path
            for path, (endpoint, made_of) in pages.items()
            if any(" required=" in one for _around, one in made_of)
            and shows_more(director.looked_at, endpoint, made_of)
        ]
        if asking:
            director.stages(who, _sends_empty(director, asking))


def _sends_empty(director: Director, paths: list[str]) -> Callable[[Walker], None]:
    def scene(one: Walker) -> None:
        for path in paths:
            one.page.goto(director.site.url + path)
            for number, action in enumerate(one.page.evaluate(ASKING)):
                if action:
                    one.page.goto(director.site.url + path)
                    arrives(one, send(one.page, number, empty=True), f"{path} form {number} sent empty")

    return scene
