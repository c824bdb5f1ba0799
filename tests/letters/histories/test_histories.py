"""Random campaigns never get stuck, print what was withheld or let the wrong person in (docs/testing.md).

Three Hypothesis state machines drive the service layer, and a failure prints the history's operations. The
first checks that a letter can always be sealed or abandoned, and prints only what has consent. Colleagues try
to edit works lists at every stage, and must never change a signed one.

The second changes companies' people while letters are drafted, copied, sent, revised, handed over and issued.
After each step, before and after the worker has run, every link, code, session and invitation ever given must
open exactly what `people_model` says. People, Members, the saved drafts, the export, the API and the emails
of a trial sending must all name the model's signer.

The third does this at Strict, where people accept invitations at random and every account tries to sign every
open letter (`accounts_model`). It has no merges, and its worker never lags. Neither the second nor the third
covers supplements or follow-ups.

``RENSHO_HISTORIES`` and ``RENSHO_HISTORIES_SEED`` set the number of histories and the first seed. Outside the
soak, and without ``RENSHO_HISTORIES``, the history of people is half as long, and tries credentials other
than personal links only at every eighth check and at the end.
"""

import os
from collections import Counter

import pytest
from flask.testing import FlaskClient
from hypothesis import Phase, seed, settings
from hypothesis.stateful import run_state_machine_as_test

from portal.notifications import mailer
from portal.wiring.callbacks import install_preflight
from tests.letters.histories.accounts_machine import AccountsMachine
from tests.letters.histories.machine import LetterMachine
from tests.letters.histories.people_machine import PeopleMachine
from tests.letters.histories.world import make_world
from tests.support.app import create_test_app
from tests.support.databases import ON_POSTGRES
from tests.support.installations import open_test_installation
from tests.support.scenarios.office import restore_office
from tests.support.tiers import SOAK

# Each history is one transaction, which an injected failure would end. Reading the PDFs needs pdftotext.
pytestmark = [pytest.mark.undisturbed, pytest.mark.integration, pytest.mark.slow]

HISTORIES = int(os.environ.get("RENSHO_HISTORIES", "300" if SOAK else "3"))
PEOPLE_HISTORIES = int(os.environ.get("RENSHO_HISTORIES", "60" if SOAK else "1"))
FIRST_SEED = int(os.environ.get("RENSHO_HISTORIES_SEED", "0"))
RULES_PER_HISTORY = 12
IS_THOROUGH = SOAK or "RENSHO_HISTORIES" in os.environ
PEOPLE_PASSES = 2 if IS_THOROUGH else 1
HISTORIES_PER_SEED = 6
"""With ten or more, Hypothesis starts with short histories and then mostly varies those that it has."""


def configure_machine(database, folder, rules=LetterMachine, build_world=make_world):
    installation = open_test_installation(folder)
    install_preflight(installation)
    attributes = {
        "database": database,
        "world": build_world(),
        "installation": installation,
        "counts": Counter(),
    }
    return type("Machine", (rules,), attributes)


def run_histories(
    database, folder, histories: int, rules=LetterMachine, build_world=make_world, steps=RULES_PER_HISTORY
) -> None:
    """Run this many histories, and print how often each operation was accepted or rejected."""
    machine = configure_machine(database, folder, rules, build_world)
    counts, next_seed = machine.counts, FIRST_SEED
    try:
        while (remaining := histories - counts["histories"]) > 0:
            options = settings(
                max_examples=min(remaining, HISTORIES_PER_SEED),
                stateful_step_count=steps,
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


def run_people_histories(database, folder, histories: int, machine=PeopleMachine) -> None:
    """Add an application for the pages. Its mailer is not used, because it has a log key of its own."""
    default_mailer = mailer.get_mailer()
    app = create_test_app(folder / "app")
    mailer.configure_mailer(default_mailer)
    app.test_client_class = FlaskClient  # The soak would otherwise validate the same page at each step.
    rules = type("Machine", (machine,), {"app": app, "check_interval": 1 if IS_THOROUGH else 8})
    run_histories(database, folder, histories, rules, restore_office, len(machine.steps) * PEOPLE_PASSES)


def test_random_campaigns_never_get_stuck_or_disclose_withheld_data(sqlite_database, tmp_path):
    run_histories(sqlite_database, tmp_path, HISTORIES)


@pytest.mark.soak
@ON_POSTGRES
def test_random_campaigns_never_get_stuck_or_disclose_data_on_postgresql(database, tmp_path):
    run_histories(database, tmp_path, HISTORIES // 5)


@pytest.mark.both_databases
def test_main_path_changes_a_sent_letter_and_records_a_late_approval(database, tmp_path):
    state = configure_machine(database, tmp_path)()
    usual = [("public", "public", who != 1) for who in range(5)]
    try:
        state.prepare(usual, wanted=2, cites=False, reopenings=0, changes=True)
        state.advance()
        assert state.answer(2, "decline", usual[2])
        state.check()
    finally:
        state.teardown()  # This follows the main path to its end.
    assert [bool(vote.address) for vote in state.sealed.values()] == [True, True]
    for name in ("extend_round", "send_manual_reminder_batch", "object_to_amendments", "record_late_answer"):
        assert state.counts[f"accepted {name}"], name


def test_each_address_has_exactly_the_access_that_the_model_gives(sqlite_database, tmp_path):
    run_people_histories(sqlite_database, tmp_path, PEOPLE_HISTORIES)


@pytest.mark.soak
@ON_POSTGRES
def test_each_address_has_exactly_the_access_that_the_model_gives_on_postgresql(database, tmp_path):
    run_people_histories(database, tmp_path, PEOPLE_HISTORIES // 5)


def test_each_account_signs_exactly_what_the_model_allows_at_strict(sqlite_database, tmp_path):
    run_people_histories(sqlite_database, tmp_path, PEOPLE_HISTORIES, AccountsMachine)


@pytest.mark.soak
@ON_POSTGRES
def test_each_account_signs_exactly_what_the_model_allows_at_strict_on_postgresql(database, tmp_path):
    run_people_histories(database, tmp_path, PEOPLE_HISTORIES // 5, AccountsMachine)
