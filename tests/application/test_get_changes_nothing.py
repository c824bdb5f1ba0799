"""A GET changes only the last-seen times of sessions and pages, and throttle counters (invariant 9)."""

import pytest
from flask import Flask

from tests.application.demo_site import Installation, hash_tables, sign_in

pytestmark = pytest.mark.integration


@pytest.mark.parametrize("name", ["anonymous", "staff 1", "member"])
def test_get_requests_to_all_pages_leave_database_unchanged(crawl_as, name: str) -> None:
    assert crawl_as(name).changed == []


def test_table_digests_detect_the_writes_of_a_sign_in(demo_app: Flask, demo: Installation, personas) -> None:
    before = hash_tables(demo.database)
    sign_in(demo_app, personas["member"])
    after = hash_tables(demo.database)
    changed = {table for table in before if before[table] != after[table]}
    assert changed == {"session", "account_event", "log_entry", "log_head", "log_node"}
