"""Restore a backup that is older than the installation's last activity."""

import io
from unittest.mock import Mock

import pytest

from portal import db
from portal.api.auth import tokens
from portal.api.models import TokenKind
from portal.audit.recovery import list_recoveries
from portal.members.setup.first_run import create_setup_link
from portal.ops.backup import handover, upload
from portal.ops.backup.create import create_backup
from portal.web.installation import INSTALLATION_KEY
from tests.api.scenario import create_user, token
from tests.support.actors import system_now
from tests.support.app import create_test_app
from tests.support.databases import stamp_revision
from tests.support.installations import open_test_installation
from tests.support.sessions import AccountBrowser


class RecoverFromBackup:
    """The backup holds a credential of each kind, any of which may have been revoked since."""

    def __init__(self, request):
        folder = request.getfixturevalue("tmp_path")
        stamp_revision(request.getfixturevalue("sqlite_database"))
        user = create_user()
        client = token(user, client=True)
        db.run(tokens.save_access_token, user, token_id=client.id, secret="access", scopes=[])
        calendar = db.run(tokens.create_calendar_token, user)
        self.credentials = {made.secret: made.kind for made in (token(user), client, calendar)}
        self.credentials["access"] = TokenKind.bearer
        for secret, kind in self.credentials.items():
            assert db.read(tokens.resolve_caller, system_now(), secret=secret, kind=kind)
        self.backup = folder / "night.rensho"
        create_backup(self.backup, system_now(), installation=open_test_installation(folder / "old"))

        request.getfixturevalue("create_migrated_installation")("sqlite")
        self.app = create_test_app(folder / "new")  # It has the old installation's keys.
        # Emptying and rebuilding the schema is slow, and it is current already.
        request.getfixturevalue("monkeypatch").setattr(db, "run_migrations", Mock())

    def by_page(self):
        path = f"/setup/{db.run(create_setup_link, system_now())}/restore"
        with handover.accept_uploads() as pipe:
            file = (io.BytesIO(self.backup.read_bytes()), self.backup.name)
            AccountBrowser(self.app).post(path, 303, file=file, key_password="three words and some more")
            passphrase = handover.receive_upload(pipe).passphrase
        with db.get_database().write.begin() as connection:  # As rebuilding the schema would.
            for table in ("challenge", "throttle"):
                connection.exec_driver_sql(f"DELETE FROM {table}")
        upload.restore_upload(self.app.extensions[INSTALLATION_KEY], system_now(), passphrase, Mock())

    def by_program(self):
        command = ["portal", "restore", str(self.backup)]
        undecided = self.app.test_cli_runner().invoke(args=command)
        assert undecided.exit_code == 2
        assert "Add --recover if" in undecided.output
        decided = self.app.test_cli_runner().invoke(args=[*command, "--recover"])
        assert decided.exit_code == 0, decided.output

    def check(self):
        assert len(db.fetch(list_recoveries)) == 1
        for secret, kind in self.credentials.items():
            with pytest.raises(tokens.InvalidTokenError):
                db.read(tokens.resolve_caller, system_now(), secret=secret, kind=kind)
        assert db.read(tokens.resolve_caller, system_now(), secret=token().secret)
