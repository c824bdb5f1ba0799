"""Make the encryption of backups cheap."""

import pytest


@pytest.fixture(autouse=True)
def cheap_key_derivation(monkeypatch) -> None:
    monkeypatch.setattr("portal.ops.backup.key_encryption.SCRYPT_COST", 1 << 4)
