"""Let the tests of the results table run without typst, which only benchmarks install."""

import pytest

from tests.bench import table


@pytest.fixture(autouse=True)
def omit_typst_version(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(table, "PACKAGES", tuple(name for name in table.PACKAGES if name != "typst"))
