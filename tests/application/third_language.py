"""Report as JSON how a copy of the portal with extra catalogues renders each language.

Run ``python -m tests.application.third_language FOLDER`` with the copy as the working directory.
"""

import json
import sys
from datetime import UTC, datetime
from pathlib import Path

from tests.support.client import read_token
from tests.support.sessions import client_for


def main(folder: Path) -> None:
    from portal import db
    from portal.app import create_app
    from portal.cli.base import get_terminal_language
    from portal.config.settings import Settings
    from portal.core.actor import system_actor
    from portal.core.i18n.dates import DateStyle, format_day
    from portal.core.i18n.messages import LANGUAGES, TRANSLATIONS, msg, msg_plural
    from portal.identity.people.service import create_person, get_people
    from portal.notifications import mailer
    from portal.notifications.content.rendering import render_email

    app = create_app(
        Settings(data_dir=folder, database_url=f"sqlite:///{folder / 'rensho.db'}", secret_key="s" * 40)
    )
    app.testing = True
    db.run_migrations(db.get_database())
    actor = system_actor(datetime.now(UTC))
    person = db.run(
        create_person,
        actor,
        email="a@b.example",
        name="A",
        language="ar",
        password="four ginkgo leaves on my desk",
    )
    client = app.test_client()
    pages = {}
    for tag in LANGUAGES:
        html = client.get("/verify", headers={"Accept-Language": tag}).get_data(as_text=True)
        pages[tag] = html
    client = client_for(app, person.id)
    account = client.get("/account").get_data(as_text=True)
    client.post("/language", data={"csrf_token": read_token(account), "language": "pt-BR"})
    values = {
        "member": {"en": "M"},
        "reader": "R",
        "subject": {"en": "S"},
        "revision": 1,
        "revision_digest": "d",
        "round_id": "r",
        "deadline": "2026-12-18T08:00:00Z",
    }
    works = ["%(n)s work", "%(n)s works"]
    json.dump(
        {
            "folder": str(TRANSLATIONS),
            "languages": LANGUAGES,
            "terminal": get_terminal_language(),
            "person": person.language,
            "switched": db.read(lambda s, _a: get_people(s, [person.id])[person.id].language, actor),
            "pages": pages,
            "account": account,
            "plurals": {
                tag: [msg_plural(*works, n).render(tag) for n in (0, 1, 2, 5, 11, 100)] for tag in LANGUAGES
            },
            "home": {tag: msg("Home").render(tag) for tag in LANGUAGES},
            "day": {
                tag: format_day(datetime(2026, 11, 26, tzinfo=UTC).date(), DateStyle(tag))
                for tag in LANGUAGES
            },
            "mail": {
                tag: render_email("signoffs/opened", tag, values, mailer.get_mailer())[0] for tag in LANGUAGES
            },
        },
        sys.stdout,
    )


if __name__ == "__main__":
    main(Path(sys.argv[1]))
