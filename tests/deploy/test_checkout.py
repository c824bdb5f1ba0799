"""Starting from a checkout in which only the requirements are installed."""

import gettext
import os
import runpy
import sys
import warnings
from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.cli import up
from portal.config.environment import from_environment
from portal.config.settings import ROOT
from portal.core.actor import system_actor
from portal.core.i18n.messages import compile_catalogues
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.jobs.queue import enqueue_job
from portal.members.registry.service import set_association
from portal.members.seats.service import add_seat
from portal.ops.monitoring.views import hold_requests_until_migrated
from tests.support.app import create_test_app
from tests.support.cli import build_environment
from tests.support.databases import stamp_revision
from tests.support.sessions import client_for


@pytest.mark.parametrize(
    ("env", "url"),
    [({}, "http://localhost:8123"), ({"RENSHO_BASE_URL": "https://a.example"}, "https://a.example")],
)
def test_wsgi_script_runs_up_and_default_url_follows_port(tmp_path, monkeypatch, env, url):
    monkeypatch.setattr(os, "environ", build_environment(RENSHO_DATA=str(tmp_path), **env))
    monkeypatch.setattr(sys, "argv", ["wsgi.py", "--port", "8123"])
    monkeypatch.setattr(up, "callback", lambda **_: sys.exit(from_environment(os.environ).base_url))
    with pytest.raises(SystemExit, match=url):
        runpy.run_path(str(ROOT / "wsgi.py"), run_name="__main__")


def test_older_python_is_told_which_version_to_install(monkeypatch):
    with monkeypatch.context() as patch, pytest.raises(SystemExit, match=r"needs Python 3\.15"):  # noqa: PT012
        patch.setattr(sys, "version_info", (3, 14, 0))
        runpy.run_path(str(ROOT / "portal/__init__.py"))


@pytest.mark.parametrize("module", ["portal.app", "tools.asvs", "0128_example_py", "jinja2.runtime"])
def test_deprecated_call_from_our_code_fails_a_test(module):
    with pytest.raises(DeprecationWarning):
        warnings.warn_explicit("Deprecated", DeprecationWarning, "example.py", 1, module)


def test_missing_or_outdated_catalogue_is_compiled(tmp_path):
    source = tmp_path / "ja/LC_MESSAGES/messages.po"
    source.parent.mkdir(parents=True)
    for text in ("手紙", "書簡"):
        source.write_text(f'msgid "Letter"\nmsgstr "{text}"\n', "utf-8")
        compile_catalogues(tmp_path)
        with source.with_suffix(".mo").open("rb") as compiled:
            assert gettext.GNUTranslations(compiled).gettext("Letter") == text
        os.utime(compiled.name, (0, 0))


def test_pages_give_a_command_until_the_database_is_migrated(sqlite_database, tmp_path, monkeypatch, caplog):
    monkeypatch.setenv("PATH", "")
    app = create_test_app(tmp_path)
    hold_requests_until_migrated(app)
    client = app.test_client()
    for response in (client.get("/"), client.post("/sign-in")):
        assert response.status_code == 503
        assert "-m portal up" in response.text
    assert caplog.text.count("-m portal up") == 1
    stamp_revision(sqlite_database)
    assert "-m portal init" in client.get("/").text
    monkeypatch.setattr(db, "is_schema_behind", lambda _: pytest.fail("checked again"))
    assert client.get("/").status_code == 200


def test_api_description_is_served_before_the_database_is_migrated(app, monkeypatch):
    monkeypatch.setattr(db, "is_schema_behind", lambda _: True)
    monkeypatch.setitem(app.before_request_funcs, None, [*app.before_request_funcs[None]])
    hold_requests_until_migrated(app)
    assert app.test_client().get("/").status_code == 503
    assert app.test_client().get("/api/v1/openapi.json").status_code == 200


@pytest.mark.variation
def test_staff_are_told_when_no_worker_is_running(sqlite_database, tmp_path):
    actor = system_actor(datetime.now(UTC))
    db.run(set_association, actor, code="FCA", names={"en": "FCA"}, address={}, contact="a@fca.example")
    person = db.run(create_person, actor, email="a@fca.example", name="Aya", language="en")
    seat = db.run(add_seat, actor, person_id=person.id, member_id=None, roles=[Role.officer])
    client = client_for(create_test_app(tmp_path), person.id, seat.id)
    assert "worker is running" not in client.get("/").text
    db.run(
        lambda session, actor: enqueue_job(session, "test", "test", {}, actor.at - timedelta(hours=1)), actor
    )
    assert "worker is running" in client.get("/").text


def test_git_does_not_convert_line_endings():
    assert "* -text" in (ROOT / ".gitattributes").read_text("utf-8").splitlines()
