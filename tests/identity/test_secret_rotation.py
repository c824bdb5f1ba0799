"""Open forms, sessions and stored secrets keep working when the installation's secret key is rotated."""

from dataclasses import replace

import pytest
import sqlalchemy as sa

from portal import db
from portal.api.models import WebhookEndpoint
from portal.api.webhooks import service as webhooks
from portal.app import create_app
from portal.cli import keys
from portal.config.environment import PREVIOUS_SECRET_FILE, from_environment
from portal.core.permissions import Role
from portal.db import Base
from portal.identity.mfa.service import decrypt_totp_secret, store_totp_secret
from portal.identity.models import Totp
from portal.letters.seal.signer import load_sealer
from portal.notifications import mailer, outbox
from tests.support.actors import make_actor, system_now
from tests.support.app import create_test_app
from tests.support.client import read_token
from tests.support.factories import make_account
from tests.support.installations import SECRET

pytestmark = pytest.mark.both_databases

NEW = "n" * 64


def with_secrets(app, new, also):
    """Return another application instance of the same installation, started with these secrets."""
    database = db.get_database()
    instance = create_app(replace(app.extensions["rensho-settings"], secret_key=new, secret_also=also))
    instance.testing = True
    db.get_database().dispose()
    db.set_database(database)
    return instance


@pytest.mark.integration
def test_open_form_can_be_submitted_during_secret_rotation(app):
    page = app.test_client().get("/reset")
    token = read_token(page.text)
    cookie = page.headers["Set-Cookie"].partition(";")[0]

    def submit_form(instance):
        client = instance.test_client()
        client.set_cookie(*cookie.split("=", 1))
        return client.post("/reset", data={"csrf_token": token, "email": "aya@mizuki.example"}).status_code

    assert submit_form(with_secrets(app, SECRET, NEW)) == 303  # a node that still signs with the old key
    assert submit_form(with_secrets(app, NEW, SECRET)) == 303
    assert submit_form(with_secrets(app, NEW, "")) == 400


@pytest.mark.integration
def test_generated_seal_key_is_reencrypted_with_new_secret(app, tmp_path):
    before = app.extensions["rensho-installation"].sealer.fingerprint
    with_secrets(app, NEW, SECRET)
    assert load_sealer(tmp_path / "keys" / "seal.p12", NEW).fingerprint == before


@pytest.fixture
def person_with_secrets(database):
    """Store a TOTP secret and a message secret under the old key, and return the person's ID."""
    old_mailer = mailer.get_mailer()
    mailer.configure_mailer(replace(old_mailer, secret_key=SECRET))
    aya = make_account("aya@mizuki.example", "水城 彩").id
    db.run(store_totp_secret, system_now(), person_id=aya, secret="JBSWY3DPEHPK3PXP")
    db.run(
        outbox.enqueue_message,
        system_now(),
        key="1",
        to="aya@mizuki.example",
        language="en",
        template="invitation",
        context={},
        secret={"link": "x"},
    )
    yield aya
    mailer.configure_mailer(old_mailer)


def read_totp_secret(aya, secrets):
    mailer.configure_mailer(replace(mailer.get_mailer(), secret_key=secrets))
    return db.read(lambda s, _a: decrypt_totp_secret(s.get_one(Totp, aya)), system_now())


def test_renew_reencrypts_stored_secrets_with_new_key(person_with_secrets):
    assert read_totp_secret(person_with_secrets, NEW) is None
    assert read_totp_secret(person_with_secrets, (NEW, SECRET)) == "JBSWY3DPEHPK3PXP"
    assert db.run(keys.renew, system_now(), secrets=(NEW, SECRET)) == (2, 0)
    assert read_totp_secret(person_with_secrets, NEW) == "JBSWY3DPEHPK3PXP"
    assert db.run(keys.renew, system_now(), secrets=(NEW,)) == (2, 0)  # again, and without the old one
    assert db.run(keys.renew, system_now(), secrets=("x" * 40,)) == (0, 2)
    assert read_totp_secret(person_with_secrets, NEW) == "JBSWY3DPEHPK3PXP"


def test_secret_rotation_covers_every_table_with_encrypted_column():
    columns = {
        table.name
        for table in Base.metadata.sorted_tables
        for column in table.columns
        if isinstance(column.type, sa.LargeBinary) and "encrypted" in (column.comment or "")
    }
    assert columns == set(keys.ENCRYPTED_TABLES)


def test_webhook_secret_is_readable_after_secret_rotation(database):
    admin = make_actor(Role.administrator, person_id=make_account("aya@mizuki.example", "水城 彩").id)
    secret = db.run(
        webhooks.register_endpoint, admin, url="https://hooks.example/in", kinds=(), secret_key=SECRET
    )

    def read_secrets(session, actor):
        return webhooks.get_signing_secrets(session.scalar(sa.select(WebhookEndpoint)), actor.at, NEW)

    assert db.run(keys.renew, system_now(), secrets=(NEW, SECRET)) == (1, 0)
    assert db.read(read_secrets, admin) == [secret]


def test_secret_change_command_retains_previous_secret(tmp_path, monkeypatch, database):
    monkeypatch.delenv("RENSHO_SECRET_KEY", raising=False)
    env = {"RENSHO_DATA": str(tmp_path / "data")}
    old = from_environment(env).secret_key
    app = create_test_app(tmp_path / "data")
    runner = app.test_cli_runner()
    (tmp_path / "data" / "keys" / "secret").write_text(old)
    result = runner.invoke(args=["portal", "secret", "change"])
    assert result.exit_code == 0, result.output
    settings = from_environment(env)
    assert settings.secret_also == old
    assert settings.secret_key != old
    assert len(settings.secret_key) == 64
    assert "rensho secret renew" in result.output
    repeated = runner.invoke(args=["portal", "secret", "change"])
    assert repeated.exit_code == 1
    assert PREVIOUS_SECRET_FILE in repeated.output
    monkeypatch.setenv("RENSHO_SECRET_KEY", NEW)
    assert "RENSHO_SECRET_KEY_ALSO" in runner.invoke(args=["portal", "secret", "change"]).output
