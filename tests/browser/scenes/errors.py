"""Scenes for error pages: rejected requests, empty form submissions and an unhandled exception."""

from collections.abc import Callable

from tests.browser.scenes.director import (
    FORMS_WITH_REQUIRED_FIELDS,
    Director,
    check_navigation,
    file_submitter,
    send,
    set_hidden_field,
)
from tests.browser.walk import ReachablePages, Walker, has_new_structure


def show_error_pages(director: Director) -> None:
    """Show the error page for each status that a user may encounter."""
    site = director.site
    campaign = director.ids("campaign")[0]

    def as_anonymous(walker: Walker) -> None:
        walker.visit("/no-such-page")
        walker.visit("/sign-out")  # Accepts only POST.
        walker.page.goto(site.url + "/sign-in")
        set_hidden_field(walker.page, "csrf_token", "old")
        check_navigation(walker, send(walker.page), "/sign-in sent late", status=400)
        walker.page.goto(site.url + "/verify")
        max_bytes = site.app.view_functions["letters.verify"].most_bytes  # type: ignore[attr-defined]
        large = site.folder / "large.pdf"
        with large.open("wb") as file:
            file.truncate((max_bytes or 64 << 20) + 1)
        check_navigation(walker, file_submitter(walker.page, "", large), "/verify sent too much", status=413)
        trigger_rate_limit(walker)

    def as_member(walker: Walker) -> None:
        walker.visit("/members")
        walker.page.goto(f"{site.url}/campaigns/{campaign}/works/rows/new")
        set_hidden_field(walker.page, "acting_seat", "0" * 32)
        check_navigation(walker, send(walker.page), "a form of another seat", status=409)
        walker.page.goto(f"{site.url}/campaigns/{campaign}/works/rows/new")
        site.query("DELETE FROM session WHERE person_id = ?", site.visitors["taku"].person_id)
        check_navigation(walker, send(walker.page), "a form after the session has ended", status=401)

    director.run_as("anonymous", as_anonymous)
    director.run_as("taku", as_member)


def trigger_rate_limit(walker: Walker) -> None:
    """Submit wrong passwords until rate limited. The delay grows, so slow machines hit it too."""
    for number in range(16):
        walker.page.goto(walker.site.url + "/sign-in")
        walker.page.fill("#email", "nobody@alliance.example")
        walker.page.fill("#password", "a wrong password")
        if number == 0:
            check_navigation(
                walker, lambda: walker.page.press("#password", "Enter"), "/sign-in wrong", status=None
            )
            continue
        walker.listener.start(walker.where("/sign-in wrong too often"), "/sign-in")
        with walker.page.expect_navigation(wait_until="load") as navigation:
            send(walker.page, 1)()
        if navigation.value.status == 429:
            walker.seen.statuses.add(429)
            walker.check_page("/sign-in wrong too often")
            return
    raise AssertionError("repeated wrong passwords were never rate limited")


def show_server_error(director: Director) -> None:
    def scene(walker: Walker) -> None:
        with director.site.broken("message"):
            walker.visit("/messages")

    director.run_as("sakura", scene)


def submit_empty_forms(director: Director, reachable: ReachablePages) -> None:
    """Submit every form with required fields empty, on the pages in *reachable*."""
    for who, pages in reachable.items():
        paths = [
            path
            for path, (endpoint, structure) in pages.items()
            if any(" required=" in element for _parent, element in structure)
            and has_new_structure(director.submitted_structures, endpoint, structure)
        ]
        if paths:
            director.run_as(who, _build_empty_form_scene(director, paths))


def _build_empty_form_scene(director: Director, paths: list[str]) -> Callable[[Walker], None]:
    def scene(walker: Walker) -> None:
        for path in paths:
            walker.page.goto(director.site.url + path)
            for number, action in enumerate(walker.page.evaluate(FORMS_WITH_REQUIRED_FIELDS)):
                if action:
                    walker.page.goto(director.site.url + path)
                    check_navigation(
                        walker, send(walker.page, number, empty=True), f"{path} form {number} sent empty"
                    )

    return scene
