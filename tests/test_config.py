"""Settings: read once, a bad one stops the start with a sentence that names it."""

import pytest

from portal.config import InvalidSettingError, from_environment


def settings(tmp_path, **env):
    return from_environment({"RENSHO_DATA": str(tmp_path), **env})


def test_a_laptop_needs_nothing(tmp_path):
    found = settings(tmp_path)
    assert found.base_url == "http://localhost:8000"
    assert found.database_url == f"sqlite:///{tmp_path / 'rensho.db'}"
    assert not found.secure
    assert len(found.secret_key) == 64
    assert settings(tmp_path).secret_key == found.secret_key


def test_secrets_are_not_printed(tmp_path):
    found = settings(tmp_path, RENSHO_SEAL_PASSPHRASE="passphrase of the seal")
    assert found.secret_key not in repr(found)
    assert "passphrase of the seal" not in repr(found)


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("RENSHO_SECRET_KEY", "short"),
        ("RENSHO_BASE_URL", "portal.example"),
        ("RENSHO_BASE_URL", "ftp://portal.example"),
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
def test_a_bad_setting_stops_the_start(tmp_path, name, value):
    with pytest.raises(InvalidSettingError, match=name):
        settings(tmp_path, **{name: value})


def test_the_seal_has_one_key_and_its_passphrase_may_be_in_a_file(tmp_path):
    secret = tmp_path / "secret"
    secret.write_text("2468\n")
    assert settings(tmp_path, RENSHO_SEAL_PASSPHRASE_FILE=str(secret)).seal_passphrase == "2468"
    both = {"RENSHO_SEAL_PASSPHRASE_FILE": str(secret), "RENSHO_SEAL_PASSPHRASE": "1357"}
    with pytest.raises(InvalidSettingError, match="not both"):
        settings(tmp_path, **both)
    with pytest.raises(InvalidSettingError, match="not both"):
        settings(tmp_path, RENSHO_SEAL_P12=str(secret), RENSHO_SEAL_MODULE=str(secret))


def test_https_makes_it_secure_and_a_rehearsal_marks_the_origin(tmp_path):
    found = settings(tmp_path, RENSHO_BASE_URL="https://portal.example/", RENSHO_REHEARSAL="yes")
    assert found.secure
    assert found.base_url == "https://portal.example"
    assert found.origin == "portal.example/log/rehearsal"


def test_files_may_be_in_a_bucket_whose_secret_is_in_a_file(tmp_path):
    secret = tmp_path / "secret"
    secret.write_text("the bucket's secret\n")
    given = {
        "RENSHO_FILES": "https://s3.example:9000/bucket/portal/", "RENSHO_FILES_KEY": "portal",
        "RENSHO_FILES_SECRET_FILE": str(secret),
    }  # fmt: skip
    found = settings(tmp_path, **given)
    assert (found.files_at, found.files_key, found.files_secret) == (
        "https://s3.example:9000/bucket/portal", "portal", "the bucket's secret",
    )  # fmt: skip
    assert "the bucket's secret" not in repr(found)
    assert settings(tmp_path).files_at == ""
    for wrong in ("s3://bucket", "https://s3.example", "https://portal:secret@s3.example/bucket", "bucket"):
        with pytest.raises(InvalidSettingError, match="RENSHO_FILES must"):
            settings(tmp_path, **{**given, "RENSHO_FILES": wrong})
    with pytest.raises(InvalidSettingError, match="RENSHO_FILES_KEY"):
        settings(tmp_path, RENSHO_FILES=given["RENSHO_FILES"])
