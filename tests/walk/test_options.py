"""A whole case for each row of the table of options (docs/testing.md)."""

import os
from datetime import UTC, datetime
from itertools import combinations, product
from unittest.mock import patch

import pytest
import time_machine

from portal.letters.seal.signer import make_self_made_ca
from tests.support.microsoft import use_microsoft
from tests.support.programs import require_program
from tests.support.sso.mock_provider import run_mock_provider
from tests.walk.case.options import CHOICES, CI_ROWS, IMPOSSIBLE, ROWS, SWITCHES
from tests.walk.case.story import play
from tests.walk.case.visits import Case
from tests.walk.installation import open_installation
from tests.walk.runner import run_walk

FIRST_SEED = int(os.environ.get("RENSHO_WALKS_SEED", "1"))
VALUES = [*CHOICES.values(), *((switch, f"no {switch}") for switch in SWITCHES)]


def list_values(row):
    switches = [switch if row.has(switch) else f"no {switch}" for switch in SWITCHES]
    return [getattr(row, name) for name in CHOICES] + switches


def test_table_has_every_possible_pair_of_options():
    pairs = {pair for first, second in combinations(VALUES, 2) for pair in product(first, second)}
    assert {pair for row in ROWS for pair in combinations(list_values(row), 2)} == pairs - IMPOSSIBLE


def test_rows_that_ci_runs_have_every_value_of_every_option():
    assert {value for row in CI_ROWS for value in list_values(row)} == set().union(*VALUES)


@pytest.mark.undisturbed
@pytest.mark.integration
@pytest.mark.slow
@pytest.mark.parametrize(
    "row", [pytest.param(row, marks=() if row in CI_ROWS else pytest.mark.soak) for row in ROWS], ids=str
)
def test_every_document_of_a_case_is_sealed_as_agreed(tmp_path, sqlite_template, monkeypatch, row):
    require_program("pdftotext")
    with (
        time_machine.travel(datetime(2027, 1, 2, tzinfo=UTC)),
        # The seals that other tests share are not valid on these dates.
        patch("portal.letters.installation.make_self_made_ca", make_self_made_ca),
        open_installation(tmp_path / "portal", sqlite_template) as installation,
        run_mock_provider() as provider,
        use_microsoft(monkeypatch) as microsoft,
    ):
        case = Case(installation, FIRST_SEED + ROWS.index(row), row, provider, microsoft)
        walk = run_walk(case, play(case))
        if not walk.faults and row.sign_in == "link" and row.kind != "statement" and row.has("works"):
            walk.add_faults(*walk.list_missed_routes(installation.app))
    if walk.faults:
        pytest.fail(walk.describe_faults(), pytrace=False)
