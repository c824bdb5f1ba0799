"""Stored settings are readable after a backup is restored on a machine with another secret key."""

from dataclasses import replace

import pytest

from portal import db
from portal.letters.installation import open_installation
from portal.ops.backup import create
from portal.ops.settings import changes, seals, store
from portal.ops.settings.service import get_effective_installation
from tests.support.actors import system_now
from tests.support.ops.recovery import PASSPHRASE as BACKUP_PASSPHRASE
from tests.support.ops.recovery import recover
from tests.support.ops.seals import PASSPHRASE, make_certificate_file


@pytest.mark.integration
def test_stored_settings_survive_a_restore(create_migrated_installation, tmp_path):
    source = create_migrated_installation("sqlite")
    seal = seals.check_upload(make_certificate_file(), PASSPHRASE, source.settings, system_now().at)
    db.run(changes.save_seal, system_now(), settings=source.settings, seal=seal)
    values = {"RENSHO_TSA_URLS": "https://tsa.example/"}
    db.run(
        lambda session, _actor: store.write_section(
            session, store.Section.timestamps, values, source.settings.secrets
        ),
        system_now(),
    )
    path = tmp_path / "backup.rensho"
    create.create_backup(path, system_now(), installation=source, passphrase=BACKUP_PASSPHRASE)

    target = create_migrated_installation("sqlite")
    target = replace(target, settings=replace(target.settings, secret_key="t" * 40))
    secret_file = target.settings.keys_dir / "secret"
    secret_file.write_text(target.settings.secret_key)
    recover(path, target)
    restored = get_effective_installation(
        open_installation(replace(target.settings, secret_key=secret_file.read_text()))
    )
    assert restored.unreadable_settings == {}
    assert restored.sealer.fingerprint == seal.sealer.fingerprint
    assert list(restored.settings.tsa_urls) == ["https://tsa.example/"]
