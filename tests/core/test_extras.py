"""A missing optional dependency gives the pip command, and the rest of the portal keeps working."""

import sys
import tomllib

import pytest

from portal.config.settings import ROOT
from portal.core import extras
from portal.core.extras import PKCS11, POSTGRES, READINGS, S3, MissingExtraError
from portal.lib import readings
from tests.support.cli import run_command


def uninstall(extra: extras.Extra, monkeypatch: pytest.MonkeyPatch) -> None:
    for module in extra.modules:
        monkeypatch.setitem(sys.modules, module, None)


def test_every_extra_is_declared_in_pyproject_and_installed():
    declared = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]["optional-dependencies"]
    defined = [value for value in vars(extras).values() if isinstance(value, extras.Extra)]
    assert {extra.name for extra in defined} == set(declared) - {"all"}
    assert declared["all"] == [f"rensho[{','.join(extra.name for extra in defined)}]"]
    assert all(extra.is_installed() for extra in defined)


@pytest.mark.parametrize(
    ("extra", "settings"),
    [
        (POSTGRES, {"DATABASE_URL": "postgresql://localhost/rensho"}),
        (
            S3,
            {"RENSHO_FILES": "http://localhost/bucket", "RENSHO_FILES_KEY": "k", "RENSHO_FILES_SECRET": "s"},
        ),
        (PKCS11, {"RENSHO_SEAL_MODULE": __file__}),
    ],
    ids=["postgres", "s3", "pkcs11"],
)
def test_setting_that_needs_missing_extra_prevents_startup(extra, settings, tmp_path, monkeypatch):
    uninstall(extra, monkeypatch)
    result = run_command(tmp_path, "init", **settings)
    assert result.returncode == 3
    assert result.stderr.endswith(f'pip install "rensho[{extra.name}]"\n')


def test_missing_dictionary_disables_readings_and_tokenizer_raises(monkeypatch):
    assert readings.suggest_reading("郵便局") == "ユウビンキョク"
    uninstall(READINGS, monkeypatch)
    assert readings.suggest_reading("郵便局") == ""
    with pytest.raises(MissingExtraError, match=r'pip install "rensho\[readings\]"'):
        readings.tokenize_japanese("郵便局")


@pytest.mark.integration
def test_doctor_mentions_the_missing_dictionary_without_failing(tmp_path, monkeypatch):
    run_command(tmp_path, "init")
    assert "pip install" not in run_command(tmp_path, "doctor").stdout
    uninstall(READINGS, monkeypatch)
    result = run_command(tmp_path, "doctor")
    assert result.returncode == 0
    assert 'pip install "rensho[readings]"' in result.stdout
