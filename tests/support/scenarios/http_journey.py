"""A new installation, and users who work in it over HTTP."""

import re

import pytest
from flask import Flask

from portal import db
from portal.app import create_app
from portal.config.environment import from_environment
from portal.core.ids import new_id
from tests.support.audit.contents import read_emails
from tests.support.cli import run_command
from tests.support.client import Browser, read_authenticator
from tests.support.databases import empty_postgres
from tests.support.html_checks import ValidatingClient
from tests.support.worker import run_worker

PASSWORD = "paper boats under the bridge"


class User(Browser):
    """A person with a browser and a mailbox."""

    def __init__(self, app: Flask, email: str) -> None:
        super().__init__(app, "en")
        self.app, self.email = app, email

    def follow_mail(self, prefix: str) -> User:
        """Open the newest link starting with *prefix* that was mailed to this user."""
        run_worker(self.app)
        mails = read_emails(self.app.extensions["rensho-settings"].outbox_dir)
        text = "\n".join(mail.body for mail in mails if self.email in mail.to)
        return self.open(re.findall(rf"http://localhost:8000({prefix}\S+)", text)[-1])

    def accept_invitation(self) -> User:
        self.submit(name=self.email.partition("@")[0].title(), password=PASSWORD, answer="accept")
        return self.submit(new_code=read_authenticator(self.page).now())


@pytest.fixture(params=["sqlite", pytest.param("postgres", marks=pytest.mark.postgres)])
def new_portal(request, tmp_path):
    """Return the application after ``rensho init --admin``, and the path of that invitation."""
    env = {"DATABASE_URL": empty_postgres(request, "t" + new_id())} if request.param == "postgres" else {}
    output = run_command(tmp_path, "init", "--admin", "sakura@alliance.example", **env).stdout
    app = create_app(from_environment({"RENSHO_DATA": str(tmp_path), **env}))
    app.testing, app.test_client_class = True, ValidatingClient
    yield app, re.search(r"/invitation/\S+", output)[0]
    db.get_database().dispose()
    db.set_database(None)


def set_up_association(staff: User) -> User:
    """Enter the association and return its officer."""
    staff.open("/association/edit").submit(
        name_en="Fictional Content Alliance",
        name_ja="架空コンテンツ連合会",
        code="FCA",
        address_en="4-1 Sora Building",
        address_ja="東京都三日月区雲ノ町4-1",
        contact="secretariat@alliance.example",
    )
    officer = User(staff.app, "makoto@alliance.example")
    staff.open("/association/invite").submit(
        email=officer.email, roles="officer", title_en="President", title_ja="代表理事", password=PASSWORD
    )
    return officer.follow_mail("/invitation/").accept_invitation()
