"""The installation's secret is changed while people work: pages that are open, sign-ins and kept secrets go on."""

import re
from dataclasses import replace

import pytest
import sqlalchemy as sa

from portal import config, db
from portal.api.webhooks import service as webhooks
from portal.app import create_app
from portal.cli import keys
from portal.config import PREVIOUS_SECRET_FILE
from portal.core.encryption import create_cipher
from portal.db import Base
from portal.identity.mfa.service import decrypt_totp_secret, store_totp_secret
from portal.identity.models import Totp
from portal.letters.seal.signer import load_sealer
from portal.notifications import mailer, outbox
from tests.identity.accounts import make_account, make_system_actor
from tests.identity.pages import SECRET, small_app

NEW = "n" * 64


def with_secrets(app, new, also):
    """Another process of the same installation, started with these settings."""
    database = db.get_database()
    made = create_app(replace(app.extensions["rensho-settings"], secret_key=new, secret_also=also))
    made.testing = True
    db.get_database().dispose()
    db.set_database(database)
    return made


def test_an_open_page_can_still_be_sent(database, tmp_path):
    app = small_app(tmp_path / "data")
    page = app.test_client().get("/reset")
    token = re.search(r'name="csrf_token"[^>]* value="([^"]+)"', page.text)[1]
    cookie = page.headers["Set-Cookie"].partition(";")[0]

    def sent(to):
        client = to.test_client()
        client.set_cookie(*cookie.split("=", 1))
        return client.post("/reset", data={"csrf_token": token, "email": "aya@mizuki.example"}).status_code

    assert sent(with_secrets(app, SECRET, NEW)) == 303  # a node that will be changed next
    assert sent(with_secrets(app, NEW, SECRET)) == 303
    assert sent(with_secrets(app, NEW, "")) == 400


def test_the_self_made_seal_opens_with_the_new_secret(database, tmp_path):
    app = small_app(tmp_path / "data")
    before = app.extensions["rensho-house"].sealer.fingerprint
    with_secrets(app, NEW, SECRET)
    assert load_sealer(tmp_path / "data" / "keys" / "seal.p12", NEW).fingerprint == before


@pytest.fixture
def kept(database):
    """One secret in each table that has any but providers', under the old secret; the person's app."""
    old = mailer.get_mailer()
    mailer.configure_mailer(replace(old, secret_key=SECRET))
    aya = make_account("aya@mizuki.example", "水城 彩").id
    db.run(store_totp_secret, make_system_actor(), person_id=aya, secret="JBSWY3DPEHPK3PXP")
    db.run(
        outbox.enqueue_message, make_system_actor(), key="1", to="aya@mizuki.example", language="en", template="invitation", context={},
        secret={"link": "x"},
    )  # fmt: skip
    yield aya
    mailer.configure_mailer(old)


def read(aya, secrets):
    mailer.configure_mailer(replace(mailer.get_mailer(), secret_key=secrets))
    return db.read(lambda s, _a: decrypt_totp_secret(s.get_one(Totp, aya)), make_system_actor())


def test_what_is_kept_is_encrypted_anew(kept):
    assert read(kept, NEW) is None
    assert read(kept, (NEW, SECRET)) == "JBSWY3DPEHPK3PXP"
    assert db.run(keys.renew, make_system_actor(), secrets=(NEW, SECRET)) == (2, 0)
    assert read(kept, NEW) == "JBSWY3DPEHPK3PXP"
    assert db.run(keys.renew, make_system_actor(), secrets=(NEW,)) == (2, 0)  # again, and without the old one
    assert db.run(keys.renew, make_system_actor(), secrets=("x" * 40,)) == (0, 2)
    assert read(kept, NEW) == "JBSWY3DPEHPK3PXP"


def test_no_table_is_forgotten():
    columns = {
        table.name
        for table in Base.metadata.sorted_tables
        for column in table.columns
        if isinstance(column.type, sa.LargeBinary) and "encrypted" in (column.comment or "")
    }
    assert columns == set(keys.ENCRYPTED_TABLES)


def test_the_purposes_are_those_that_the_rooms_use():
    sealed = create_cipher((NEW, SECRET), "webhooks").encrypt(b"x")
    assert create_cipher(NEW, "webhooks").decrypt(sealed) == b"x"
    assert keys.ENCRYPTED_TABLES["webhook_endpoint"] == "webhooks"
    assert webhooks.create_cipher is create_cipher


def test_the_command_puts_the_old_one_aside(tmp_path, monkeypatch, database):
    monkeypatch.delenv("RENSHO_SECRET_KEY", raising=False)
    env = {"RENSHO_DATA": str(tmp_path / "data")}
    old = config.from_environment(env).secret_key
    app = small_app(tmp_path / "data")
    runner = app.test_cli_runner()
    (tmp_path / "data" / "keys" / "secret").write_text(old)
    done = runner.invoke(args=["portal", "secret", "change"])
    assert done.exit_code == 0, done.output
    found = config.from_environment(env)
    assert found.secret_also == old
    assert found.secret_key != old
    assert len(found.secret_key) == 64
    assert "rensho secret renew" in done.output
    again = runner.invoke(args=["portal", "secret", "change"])
    assert again.exit_code == 1
    assert PREVIOUS_SECRET_FILE in again.output
    monkeypatch.setenv("RENSHO_SECRET_KEY", NEW)
    assert "RENSHO_SECRET_KEY_ALSO" in runner.invoke(args=["portal", "secret", "change"]).output
