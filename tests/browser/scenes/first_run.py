"""The scene of a new installation: its setup page."""

from datetime import UTC, datetime

from portal import db
from portal.core.actor import system_actor
from portal.members.setup.first_run import create_setup_link
from portal.notifications import mailer
from tests.application.demo_site import Persona
from tests.browser.scenes.director import Director, check_navigation, send
from tests.browser.site import site
from tests.browser.walk import open_walker


def show_setup(director: Director) -> None:
    """Show the setup form, new and submitted empty. It needs a second portal, one without users."""
    folder, demo_mailer = director.site.folder / "empty", mailer.get_mailer()
    folder.mkdir()
    with (
        site("empty", folder) as portal,
        open_walker(
            director.browser, portal, director.seen, Persona("anonymous"), director.language
        ) as walker,
    ):
        token = db.run(create_setup_link, system_actor(datetime.now(UTC)))
        walker.visit(f"/setup/{token}")
        check_navigation(walker, send(walker.page, empty=True), "/setup sent empty", status=422)
    db.set_database(director.site.database)
    mailer.configure_mailer(demo_mailer)
