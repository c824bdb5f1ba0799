"""Random campaigns never get stuck, print what was withheld or let the wrong person in (docs/testing.md)."""

import os
from collections import Counter

import pytest
from hypothesis import Phase, seed, settings
from hypothesis.stateful import run_state_machine_as_test

from portal.hooks import install_preflight
from tests.conftest import ON_POSTGRES
from tests.letters.histories.machine import LetterMachine
from tests.letters.histories.people_machine import PeopleMachine
from tests.letters.histories.world import make_world
from tests.letters.world import open_test_installation
from tests.support.scenarios.office import restore_office
from tests.support.tiers import SOAK

# Each history is one transaction, which an injected failure would end. Reading the PDFs needs pdftotext.
pytestmark = [pytest.mark.undisturbed, pytest.mark.integration, pytest.mark.slow]

HISTORIES = int(os.environ.get("RENSHO_HISTORIES", "300" if SOAK else "3"))
PEOPLE_HISTORIES = int(os.environ.get("RENSHO_HISTORIES", "200" if SOAK else "1"))
FIRST_SEED = int(os.environ.get("RENSHO_HISTORIES_SEED", "0"))
RULES_PER_HISTORY = 12
HISTORIES_PER_SEED = 6
"""With ten or more, Hypothesis starts with short histories and then mostly varies those that it has."""


def run_histories(database, folder, histories: int, rules=LetterMachine, build_world=make_world) -> None:
    """Run this many histories, and print how often each operation was accepted or rejected."""
    installation = open_test_installation(folder)
    install_preflight(installation)
    attributes = {
        "database": database,
        "world": build_world(),
        "installation": installation,
        "counts": Counter(),
    }
    machine = type("Machine", (rules,), attributes)
    counts, next_seed = machine.counts, FIRST_SEED
    try:
        while (remaining := histories - counts["histories"]) > 0:
            options = settings(
                max_examples=min(remaining, HISTORIES_PER_SEED),
                stateful_step_count=RULES_PER_HISTORY,
                derandomize=False,
                database=None,
                phases=[Phase.generate],
                report_multiple_bugs=False,
            )
            run_state_machine_as_test(seed(next_seed)(machine), settings=options)
            next_seed += 1
    finally:
        print(
            f"\nSeeds {FIRST_SEED} to {next_seed}",
            *(f"{n:7,} {name}" for name, n in sorted(counts.items())),
            sep="\n",
        )
    assert counts["histories with a letter"] >= counts["histories"] / 2


def test_random_campaigns_never_get_stuck_or_disclose_withheld_data(sqlite_database, tmp_path):
    run_histories(sqlite_database, tmp_path, HISTORIES)


@pytest.mark.soak
@ON_POSTGRES
def test_random_campaigns_never_get_stuck_or_disclose_data_on_postgresql(database, tmp_path):
    run_histories(database, tmp_path, HISTORIES // 5)


def test_each_address_has_exactly_the_access_that_the_model_gives(sqlite_database, tmp_path):
    run_histories(sqlite_database, tmp_path, PEOPLE_HISTORIES, PeopleMachine, restore_office)


@pytest.mark.soak
@ON_POSTGRES
def test_each_address_has_exactly_the_access_that_the_model_gives_on_postgresql(database, tmp_path):
    run_histories(database, tmp_path, PEOPLE_HISTORIES // 5, PeopleMachine, restore_office)
