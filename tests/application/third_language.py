"""Report as JSON how a copy of the portal with extra catalogues renders each language.

Run ``python -m tests.application.third_language FOLDER`` with the copy as the working directory.
"""

import json
import sys
from datetime import UTC, datetime
from pathlib import Path

from portal import db
from portal.app import create_app
from portal.cli.base import get_terminal_language
from portal.config.settings import Settings
from portal.core.i18n.dates import DateStyle, format_day
from portal.core.i18n.messages import LANGUAGES, TRANSLATIONS, msg, msg_plural
from portal.identity.people.service import get_people
from portal.notifications import mailer
from portal.notifications.content.rendering import render_email
from tests.support.client import read_token
from tests.support.factories import PASSWORD, make_person
from tests.support.sessions import client_for


def main(folder: Path) -> None:
    url = f"sqlite:///{folder / 'rensho.db'}"
    app = create_app(Settings(data_dir=folder, database_url=url, secret_key="s" * 40))
    db.run_migrations(db.get_database())
    app.testing = True
    person = make_person("a@b.example", "A", PASSWORD, "ar")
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
            "switched": db.fetch(get_people, [person.id])[person.id].language,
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
