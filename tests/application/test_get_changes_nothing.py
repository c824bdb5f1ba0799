"""A GET changes nothing but last-seen, of a session and of a page, and throttle counters (invariant 9)."""

import pytest
from flask import Flask

from tests.application.conftest import Installation, digests, sign_in


@pytest.mark.parametrize("name", ["anonymous", "staff 1", "member"])
def test_reading_everything(reading, name: str) -> None:
    assert reading(name).changed == []


def test_the_digest_notices_a_change(app: Flask, installation: Installation, personas) -> None:
    before = digests(installation)
    sign_in(app, personas["member"])
    after = digests(installation)
    changed = {table for table in before if before[table] != after[table]}
    assert changed == {"session", "account_event", "log_entry", "log_head", "log_node"}
