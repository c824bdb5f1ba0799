"""Start-up on a hosting platform: its own URL, empty variables, and the name of the log."""

import errno
from datetime import UTC, datetime
from pathlib import Path

import pytest

from portal import db
from portal.audit import log
from portal.audit.keys import load_or_make_signer, resolve_log_origin
from portal.audit.recovery import replace_log_key
from portal.audit.signed_note import NoteError
from portal.config.environment import from_environment
from portal.config.unknown import SETTING_NAMES
from portal.config.variables import InvalidSettingError
from portal.core.actor import system_actor
from portal.ops.log_origin import rename_unused_log
from tests.support.cli import run_command

TYPO, URL = "https://leters.guild.example", "https://letters.guild.example"
OLD, NEW = "leters.guild.example/log", "letters.guild.example/log"
ACTOR = system_actor(datetime(2026, 4, 1, tzinfo=UTC))


@pytest.mark.parametrize(
    ("env", "url"), [({}, URL), ({"RENSHO_BASE_URL": ""}, URL), ({"RENSHO_BASE_URL": TYPO}, TYPO)]
)
def test_platform_url_is_the_fallback(tmp_path: Path, env, url):
    assert from_environment({"RENSHO_DATA": str(tmp_path), "RENDER_EXTERNAL_URL": URL, **env}).base_url == url


def test_empty_variables_count_as_unset(tmp_path: Path):
    env = {"RENSHO_DATA": str(tmp_path), "RENSHO_BACKUP_DIR": str(tmp_path)}
    empty = dict.fromkeys(SETTING_NAMES - {"RENSHO_SECRET_KEY"} | {"PORT", "RENDER_EXTERNAL_URL"}, "")
    assert from_environment(empty | env) == from_environment(env)


def test_empty_variables_that_locate_the_data_are_not_ignored(tmp_path: Path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    settings = from_environment({"RENSHO_DATA": "", "DATABASE_URL": ""})
    assert (settings.data_dir, settings.database_url) == (tmp_path, "")
    with pytest.raises(InvalidSettingError, match="RENSHO_SECRET_KEY"):
        from_environment({"RENSHO_DATA": "", "RENSHO_SECRET_KEY": ""})


@pytest.fixture
def start(database, tmp_path: Path):
    """Return a function that loads the log's key as start-up does."""

    def start(**env: str):
        settings, seed = from_environment({"RENSHO_DATA": str(tmp_path), **env}), tmp_path / "keys/log.seed"
        rename_unused_log(settings)
        origin = resolve_log_origin(seed, settings.origin, insisted=bool(settings.log_origin))
        key = load_or_make_signer(seed, origin)
        db.fetch(log.require_consistent, key)
        return key

    return start


def add_entry() -> None:
    db.run(log.append, ACTOR, "ops:backup:requested", "backup", {"file": "a.rensho"})


@pytest.mark.parametrize("env", [{"RENDER_EXTERNAL_URL": URL}, {"RENSHO_LOG_ORIGIN": NEW}])
def test_unused_log_is_renamed(start, tmp_path: Path, env):
    key = start(RENSHO_BASE_URL=TYPO)
    for store, owner in (("files", key.vkey), ("passing", "another installation")):
        (tmp_path / store).mkdir()
        (tmp_path / store / "owner").write_text(owner)
    assert start(**env).origin == NEW
    assert [path.parent.name for path in tmp_path.glob("*/owner")] == ["passing"]


def test_empty_checkpoint_of_an_earlier_release_fixes_the_name(start):
    key = start(RENSHO_BASE_URL=TYPO)
    db.run(log.sign_checkpoint, ACTOR, key=key)
    assert start(RENSHO_BASE_URL=URL).origin == OLD
    key.memory.unlink()
    assert start(RENSHO_BASE_URL=URL).origin == OLD


def test_unsigned_entry_fixes_the_name(start):
    start(RENSHO_BASE_URL=TYPO)
    add_entry()
    assert start(RENSHO_BASE_URL=URL).origin == OLD


def test_command_without_the_settings_does_not_rename_the_log(start):
    start(RENSHO_BASE_URL=URL)
    assert start().origin == NEW


def test_keys_that_await_a_restore_keep_their_name(start, tmp_path: Path):
    key = start(RENSHO_BASE_URL=TYPO)
    key.save_checkpoint(key.sign(5, bytes(32)))
    with pytest.raises(log.LogInconsistentError, match="behind"):
        start(RENSHO_BASE_URL=URL)
    recovered = replace_log_key(key, [])
    rename_unused_log(from_environment({"RENSHO_DATA": str(tmp_path), "RENSHO_BASE_URL": URL}))
    assert (tmp_path / "keys/log.origin").read_text() == f"{recovered.origin}\n"


def test_name_that_a_running_portal_signed_under_survives_a_rename(start):
    running = start(RENSHO_BASE_URL=TYPO)
    start(RENSHO_BASE_URL=URL)
    add_entry()
    db.run(log.sign_checkpoint, ACTOR, key=running)
    assert start(RENSHO_BASE_URL=URL).origin == OLD


def test_read_only_keys_are_named_with_a_remedy_that_works(start, monkeypatch):
    def refuse(*_arguments, **_options):
        raise OSError(errno.EROFS, "Read-only file system")

    start(RENSHO_BASE_URL=TYPO)
    monkeypatch.setattr("portal.audit.keys.write_file_atomically", refuse)
    with pytest.raises(NoteError, match=f"Read-only.*RENSHO_LOG_ORIGIN={OLD}"):
        start(RENSHO_BASE_URL=URL)
    assert start(RENSHO_BASE_URL=URL, RENSHO_LOG_ORIGIN=OLD).origin == OLD


def test_commands_follow_the_url_and_sign_nothing_before_setup(tmp_path: Path):
    run_command(tmp_path, "worker", "--once", RENSHO_BASE_URL="https://before-migration.example")
    assert run_command(tmp_path, "init", RENSHO_BASE_URL=TYPO).returncode == 0
    assert (tmp_path / "keys/log.origin").read_text() == f"{OLD}\n"
    assert run_command(tmp_path, "worker", "--once", RENSHO_BASE_URL=URL).returncode == 0
    assert (tmp_path / "keys/log.origin").read_text() == f"{NEW}\n"
    assert not (tmp_path / "keys/checkpoint.last").exists()
