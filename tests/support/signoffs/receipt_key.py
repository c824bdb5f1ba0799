"""The key that signs test receipts."""

import pytest

from portal.audit.keys import load_or_make_signer


@pytest.fixture
def receipt_key(tmp_path):
    return load_or_make_signer(tmp_path / "keys" / "log.key", "log.association.example")
