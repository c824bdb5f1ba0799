"""Make the encryption of backups, and their restore, cheap."""

import pytest


@pytest.fixture(autouse=True)
def cheap_backups(monkeypatch, replayed_migrations) -> None:
    monkeypatch.setattr("portal.ops.backup.key_encryption.SCRYPT_COST", 1 << 4)
