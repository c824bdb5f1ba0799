"""Log attestation by a witness and a time-stamp authority, from the settings to an independent check."""

import io
import subprocess
import zipfile

import pytest

from portal import db
from portal.audit.keys import load_or_make_signer
from tests.audit.witness import FakeWitness
from tests.letters.authorities import FakeAuthorities
from tests.support.actors import make_actor
from tests.support.app import create_test_app
from tests.support.databases import use_sqlite_copy
from tests.support.log import add


@pytest.fixture
def attested(tmp_path, sqlite_template, monkeypatch):
    """Yield an application with a fake witness and time-stamp authority, and the witness."""
    monkeypatch.setattr("portal.cli.keys.require_database", lambda: None)  # The schema is not migrated.
    (tmp_path / "keys").mkdir()
    key = load_or_make_signer(tmp_path / "keys" / "log.seed", "localhost:8000/log")
    with FakeWitness(key.vkey) as witness, FakeAuthorities() as authorities:
        (tmp_path / "authority.pem").write_text(authorities.pem())
        attesters = {"witnesses": ((witness.vkey, witness.url),), "anchor_urls": (authorities.url + "tsa",)}
        with use_sqlite_copy(sqlite_template, tmp_path):
            app = create_test_app(tmp_path, **attesters)
            db.run(add, make_actor(), count=3)
            yield app, witness


@pytest.mark.integration
def test_worker_gets_the_log_attested_and_openssl_verifies_the_time_stamp(attested, tmp_path):
    app, witness = attested
    client = app.test_client()
    assert client.get("/log/attested/1").status_code == 404
    app.extensions["rensho-worker"]().run_once()
    page = client.get("/log").text
    assert all(text in page for text in (witness.name, "Time-stamp authority", "/log/attested/2"))
    with zipfile.ZipFile(io.BytesIO(client.get("/log/attested/1").data)) as archive:
        assert {entry.external_attr >> 16 & 0o777 for entry in archive.infolist()} == {0o644}
        archive.extractall(tmp_path)

    def openssl():
        command = (
            "openssl ts -verify -data checkpoint -token_in -in checkpoint.1.tst -CAfile ../authority.pem"
        )
        return subprocess.run(
            command.split(), cwd=tmp_path / "3", capture_output=True, text=True, check=False
        )

    assert "Verification: OK" in openssl().stdout
    (tmp_path / "3" / "checkpoint").write_text("another")
    assert openssl().returncode


def test_attest_command_reports_successful_and_failed_attestations(attested):
    app, witness = attested
    witness.instead = 404, ""
    result = app.test_cli_runner().invoke(args=["portal", "attest"])
    assert result.exit_code == 1
    assert "attested by 127.0.0.1: 3" in result.output
    assert f"Could not get an attestation from {witness.name}" in result.output
    witness.instead = None
    assert app.test_cli_runner().invoke(args=["portal", "attest"]).exit_code == 0
