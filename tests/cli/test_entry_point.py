"""The ``rensho`` command: what it offers, what it loads, and where it stores data."""

import json
import os
import subprocess
import sys

import click
import pytest
from click.testing import CliRunner

import portal
from portal import cli, db
from portal.__main__ import main
from portal.config.environment import from_environment
from portal.config.settings import ROOT
from portal.core import paths
from tests.support.cli import build_environment, run_command

ASK_EVERY_COMMAND_FOR_HELP = """
import json, sys
from portal.__main__ import main

def ask(words, command):
    assert main([*words, "--help"], standalone_mode=False) == 0
    for name, inner in getattr(command, "commands", {}).items():
        if name != "api":  # Its subcommands come from the API's description.
            ask([*words, name], inner)

ask([], main)
print(json.dumps(list(sys.modules)))
"""


@pytest.mark.integration
def test_help_neither_loads_the_application_nor_creates_files(tmp_path):
    result = subprocess.run(
        [sys.executable, "-c", ASK_EVERY_COMMAND_FOR_HELP],
        cwd=ROOT,
        env=build_environment(RENSHO_DATA=str(tmp_path / "data")),
        capture_output=True,
        text=True,
        check=True,
    )
    assert result.stdout.count("Usage:") > 25
    loaded = set(json.loads(result.stdout.splitlines()[-1]))
    assert not loaded & {"portal.app", "portal.identity.sessions", "reportlab", "pydantic"}
    assert not loaded & {"sqlalchemy", "cryptography", "babel", "portal.config"}
    assert list(tmp_path.iterdir()) == []


def test_version_option_prints_a_version_that_is_in_the_changelog(tmp_path):
    assert run_command(tmp_path, "--version").stdout == f"rensho {portal.__version__}\n"
    assert f"\n## {portal.__version__}" in (ROOT / "CHANGELOG.md").read_text("utf-8")


@pytest.mark.variation
def test_entry_point_offers_every_flask_command_and_demo(app):
    assert set(main.commands) == {*app.cli.commands["portal"].commands, "demo"}


@pytest.mark.variation
@pytest.mark.parametrize(
    "arguments",
    [
        ["verify", "--offline", "FILE"],
        ["verify-receipt", "--key", "FILE", "FILE"],
        ["rehearse", "FILE", "FILE", "FILE"],
    ],
    ids=lambda arguments: arguments[0],
)
def test_commands_that_need_no_installation_create_none(tmp_path, arguments):
    file = tmp_path / "file"
    file.write_text("neither a letter nor a table")
    result = run_command(tmp_path / "data", *(file if word == "FILE" else word for word in arguments))
    assert result.returncode == 1
    assert not (tmp_path / "data").exists()


@pytest.mark.variation
@pytest.mark.parametrize("command", ["init", "doctor"])
def test_commands_print_the_data_folder_and_database(tmp_path, command):
    lines = run_command(tmp_path, command).stdout.splitlines()
    assert lines[:2] == [f"Data folder: {tmp_path}", f"Database: {tmp_path / 'rensho.db'}"]


@pytest.mark.both_databases
@pytest.mark.parametrize(
    ("url", "printed"),
    [
        ("postgresql://rensho:hunter2@localhost/letters", "postgresql://rensho:***@localhost/letters"),
        (
            "postgresql://rensho@/letters?host=/run/db&password=hunter2",
            "postgresql://rensho@/letters?host=/run/db",
        ),
    ],
)
def test_the_database_password_is_not_printed(url, printed, monkeypatch):
    monkeypatch.setattr(db.Database, "__init__", lambda *_: None)  # Do not connect.
    database = db.Database(url)
    database.url, database.is_sqlite = url, False
    assert database.location == printed


def test_data_goes_to_var_in_a_checkout():
    assert paths.get_default_data_dir() == ROOT / "var"


def test_data_goes_to_the_user_data_folder_outside_a_checkout(tmp_path, monkeypatch):
    monkeypatch.setattr(paths, "IS_CHECKOUT", False)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("XDG_DATA_HOME", raising=False)
    data_dir = from_environment({}).data_dir
    assert data_dir.name == "rensho"
    assert data_dir.is_relative_to(tmp_path.resolve())


@pytest.fixture
def start_demo(tmp_path, monkeypatch):
    """Run ``rensho demo`` up to the start of the server, and return the settings that it would use."""
    started = []
    monkeypatch.setattr("portal.__main__.get_default_data_dir", lambda: tmp_path)
    up = click.Command("up", callback=lambda port: started.append(from_environment()))
    monkeypatch.setattr(cli, "up", up)

    def start(*arguments, **env):
        monkeypatch.setattr(os, "environ", build_environment(**env))
        assert CliRunner().invoke(main, ["demo", *arguments], catch_exceptions=False).exit_code == 0
        return started.pop()

    return start


def test_the_demo_ignores_the_settings_of_a_real_installation(start_demo, tmp_path):
    settings = start_demo(DATABASE_URL="postgresql:///real", RENSHO_MAIL="smtp://localhost", PORT="8123")
    assert settings.demo
    assert settings.data_dir == tmp_path / "demo"
    assert settings.database_url == f"sqlite:///{tmp_path}/demo/rensho.db"
    assert (settings.mail, settings.base_url) == ("inbox", "http://localhost:8123")


def test_demo_port_option_overrides_the_variable(start_demo):
    assert start_demo("--port", "8124", PORT="8123").base_url == "http://localhost:8124"


def test_demo_ignores_the_platform_url(start_demo, tmp_path):
    for env in ({}, {"RENSHO_DATA": str(tmp_path / "mine")}):
        assert start_demo(RENDER_EXTERNAL_URL="https://guild.example", **env).local


def test_demo_uses_the_configured_data_folder_and_time_zone(start_demo, tmp_path):
    settings = start_demo(RENSHO_DATA=str(tmp_path / "mine"), RENSHO_TIMEZONE="Europe/Paris")
    assert (settings.demo, settings.data_dir, settings.timezone) == (True, tmp_path / "mine", "Europe/Paris")
