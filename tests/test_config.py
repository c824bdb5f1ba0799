"""Settings are read once, and an invalid one stops start-up with an error that names it."""

import os

import pytest

from portal.config.environment import from_environment
from portal.config.variables import InvalidSettingError
from portal.identity.mfa.passkeys import build_relying_party


def load_settings(tmp_path, **env):
    return from_environment({"RENSHO_DATA": str(tmp_path), **env})


def test_default_settings_suit_local_development_and_the_secret_key_persists(tmp_path):
    settings = load_settings(tmp_path)
    assert settings.base_url == "http://localhost:8000"
    assert settings.database_url == f"sqlite:///{tmp_path / 'rensho.db'}"
    assert not settings.secure
    assert len(settings.secret_key) == 64
    assert load_settings(tmp_path).secret_key == settings.secret_key


def test_failed_write_leaves_no_secret_key_file(tmp_path, monkeypatch):
    def fail(_descriptor):
        raise OSError("No space left on device")

    monkeypatch.setattr(os, "fsync", fail)
    with pytest.raises(OSError, match="No space"):
        load_settings(tmp_path)
    assert list((tmp_path / "keys").iterdir()) == []


def test_processes_that_start_together_use_the_first_secret_key(tmp_path, monkeypatch):
    path = tmp_path / "keys" / "secret"
    monkeypatch.setattr(os, "fsync", lambda _descriptor: path.write_text("w" * 64))
    assert load_settings(tmp_path).secret_key == "w" * 64
    assert list(path.parent.iterdir()) == [path]


@pytest.mark.parametrize("name", ["secret", "secret.before"])
@pytest.mark.parametrize(
    "content", [b"", b"abc", b"\0" * 64, b"\xff" * 64], ids=["empty", "short", "zeros", "binary"]
)
def test_damaged_secret_key_file_is_named_and_not_replaced(tmp_path, name, content):
    path = tmp_path / "keys" / name
    path.parent.mkdir()
    path.write_bytes(content)
    with pytest.raises(InvalidSettingError, match=f"{path} is damaged"):
        load_settings(tmp_path)
    assert path.read_bytes() == content


@pytest.mark.parametrize("url", ["http://[::1]:8000", "https://書簡.example", "https://portal.example:8443/"])
def test_base_url_may_have_any_host_and_port(tmp_path, url):
    assert load_settings(tmp_path, RENSHO_BASE_URL=url).base_url == url.rstrip("/")


@pytest.mark.parametrize(
    ("name", "value", "limits"),
    [("RENSHO_STATEMENT_SECONDS", "3600", "0 to 999"), ("RENSHO_BACKUP_KEEP", "0", "1 to 999")],
)
def test_number_out_of_range_is_rejected_with_the_range(tmp_path, name, value, limits):
    with pytest.raises(InvalidSettingError, match=f"{name}.* from {limits}"):
        load_settings(tmp_path, RENSHO_BACKUP_DIR=str(tmp_path), **{name: value})


def test_settings_repr_omits_secrets(tmp_path):
    settings = load_settings(tmp_path, RENSHO_SEAL_PASSPHRASE="passphrase of the seal")
    assert settings.secret_key not in repr(settings)
    assert "passphrase of the seal" not in repr(settings)


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("RENSHO_SECRET_KEY", "short"),
        ("RENSHO_BASE_URL", "portal.example"),
        ("RENSHO_BASE_URL", "ftp://portal.example"),
        ("RENSHO_BASE_URL", "https://portal.example/letters"),
        ("RENSHO_BASE_URL", "https://portal.example?letters"),
        ("RENSHO_BASE_URL", "https://portal.example:https"),
        ("RENSHO_MAIL", "http://mail.example"),
        ("RENSHO_TRUSTED_PROXIES", "many"),
        ("RENSHO_TRUSTED_PROXIES", "-1"),
        ("RENSHO_TIMEZONE", "Asia/Atlantis"),
        ("RENSHO_TIMEZONE", "../etc/passwd"),
        ("RENSHO_SEAL_P12", "/nowhere/seal.p12"),
        ("RENSHO_SEAL_MODULE", "/nowhere/module.so"),
        ("RENSHO_SEAL_PASSPHRASE_FILE", "/nowhere/secret"),
        ("RENSHO_LOG_ANCHORS", "tsa.example"),
        ("RENSHO_LOG_WITNESSES", "https://witness.example"),
        ("RENSHO_LOG_WITNESSES", "https://witness.example witness.example+00000000+BA=="),
        ("RENSHO_TSA_URLS", "https://tsa.example tsa.example"),
        ("RENSHO_DEMO", "maybe"),
    ],
)
def test_invalid_setting_is_rejected_with_its_name(tmp_path, name, value):
    with pytest.raises(InvalidSettingError, match=name):
        load_settings(tmp_path, **{name: value})


def test_seal_passphrase_may_be_in_a_file_and_conflicting_seal_settings_fail(tmp_path):
    secret = tmp_path / "secret"
    secret.write_text("2468\n")
    assert load_settings(tmp_path, RENSHO_SEAL_PASSPHRASE_FILE=str(secret)).seal_passphrase == "2468"
    both = {"RENSHO_SEAL_PASSPHRASE_FILE": str(secret), "RENSHO_SEAL_PASSPHRASE": "1357"}
    with pytest.raises(InvalidSettingError, match="not both"):
        load_settings(tmp_path, **both)
    with pytest.raises(InvalidSettingError, match="not both"):
        load_settings(tmp_path, RENSHO_SEAL_P12=str(secret), RENSHO_SEAL_MODULE=str(secret))


def test_https_base_url_enables_secure_mode_and_rehearsal_marks_the_log_origin(tmp_path):
    settings = load_settings(tmp_path, RENSHO_BASE_URL="https://portal.example/", RENSHO_REHEARSAL="yes")
    assert settings.secure
    assert settings.base_url == "https://portal.example"
    assert settings.origin == "portal.example/log/rehearsal"


def test_capitals_in_the_scheme_are_secure_and_keep_the_log_origin_and_passkeys(tmp_path):
    typed = "Https://Portal.example"
    settings = load_settings(tmp_path, RENSHO_BASE_URL=typed)
    assert settings.secure
    assert settings.origin == "Portal.example/log"
    assert build_relying_party(settings.base_url, "Rensho") == build_relying_party(typed, "Rensho")


def test_bucket_settings_are_validated_and_the_secret_may_be_in_a_file(tmp_path):
    secret = tmp_path / "secret"
    secret.write_text("the bucket's secret\n")
    env = {
        "RENSHO_FILES": "https://s3.example:9000/bucket/portal/",
        "RENSHO_FILES_KEY": "portal",
        "RENSHO_FILES_SECRET_FILE": str(secret),
    }
    settings = load_settings(tmp_path, **env)
    assert (settings.files_at, settings.files_key, settings.files_secret) == (
        "https://s3.example:9000/bucket/portal",
        "portal",
        "the bucket's secret",
    )
    assert "the bucket's secret" not in repr(settings)
    assert load_settings(tmp_path).files_at == ""
    for invalid in ("s3://bucket", "https://s3.example", "https://portal:secret@s3.example/bucket", "bucket"):
        with pytest.raises(InvalidSettingError, match="RENSHO_FILES must"):
            load_settings(tmp_path, **{**env, "RENSHO_FILES": invalid})
    with pytest.raises(InvalidSettingError, match="RENSHO_FILES_KEY"):
        load_settings(tmp_path, RENSHO_FILES=env["RENSHO_FILES"])
