"""Compare random campaign histories with a reference model (`expected`), on both databases.

The suite runs a few. ``make soak ARGS=tests/signoffs/histories`` runs 2,000 on each database and resumes where
it stopped (`soak`). Failures that Hypothesis finds are kept here as fixed sequences of steps.
"""

import gc
from collections import Counter

import pytest
from hypothesis import Phase, seed, settings
from hypothesis.stateful import run_state_machine_as_test

from portal.drafting.readiness import service as readiness
from portal.letters.issuance import service as issuance
from portal.signoffs.answers import preparation
from portal.signoffs.answers import service as answers
from portal.signoffs.rounds import freezing
from tests.signoffs.histories import soak
from tests.signoffs.histories.base import make_world
from tests.signoffs.histories.machine import CampaignStateMachine
from tests.signoffs.histories.setup_steps import STEPS
from tests.signoffs.histories.strategies import FULL_APPROVAL, SIMPLE
from tests.signoffs.histories.vote import AnswerContent
from tests.support.installations import open_test_installation
from tests.support.tiers import SOAK

pytestmark = [pytest.mark.variation, pytest.mark.undisturbed]

HISTORIES_PER_SEED = 9
"""With ten or more, Hypothesis starts with short histories and later mutates earlier ones."""


@pytest.fixture
def installation(tmp_path, monkeypatch):
    """Stub PDF rendering, sealing and readiness checks, which other tests cover, to keep each step fast."""
    monkeypatch.setattr(
        issuance,
        "render_letter_pdf",
        lambda projection, schedule, *_: repr(projection).encode() + schedule,
    )
    monkeypatch.setattr(issuance, "seal_pdf", lambda pdf, *_, **__: pdf)
    monkeypatch.setattr(readiness, "check_letter_readiness", lambda *_, **__: ())
    before = gc.get_threshold()
    gc.set_threshold(50_000, 20, 50)
    yield open_test_installation(tmp_path / "installation")
    gc.set_threshold(*before)


def make_machine_class(test_database, test_installation):
    """Return a state machine class that uses this database and installation."""

    class ConfiguredMachine(CampaignStateMachine):
        database, world, installation, counts = test_database, make_world(), test_installation, Counter()

    return ConfiguredMachine


@pytest.mark.integration
@pytest.mark.slow
@pytest.mark.parametrize("batch", range(soak.BATCH_COUNT if SOAK else 1))
@pytest.mark.both_databases
def test_random_campaign_histories_match_reference_model(database, installation, batch):
    machine_class = make_machine_class(database, installation)

    def run(number, histories=HISTORIES_PER_SEED):
        machine_class.counts.clear()
        run_settings = settings(
            max_examples=histories,
            stateful_step_count=STEPS,
            derandomize=False,
            database=None,
            phases=(Phase.generate, Phase.shrink),
        )
        run_state_machine_as_test(seed(number)(machine_class), settings=run_settings)
        return Counter(machine_class.counts)

    if SOAK:
        soak.run_soak_batch("sqlite" if database.is_sqlite else "postgresql", batch, run)
    else:
        seen = run(1, histories=4)
        assert seen["whole histories"] >= 2
        assert (+seen).keys() >= {
            "accept_requests", "earlier deadline", "reminded", "no listing choice", "correct_address", "object_to_amendments",
        }  # fmt: skip


# --- Fixed sequences ---

OPEN = [("start", True, False, False), ("open", SIMPLE, 24, 1, "nothing")]
CARRIED = [*OPEN, ("answer", 0, 0, FULL_APPROVAL), ("answer", 1, 0, FULL_APPROVAL), ("close", False)]


def replay(machine_class, steps):
    """Run the steps and check the invariants after each one, as Hypothesis does."""
    state = machine_class()
    try:
        for name, *arguments in steps:
            getattr(state, name)(*arguments)
            state.portal_matches_model()
    finally:
        state.teardown()


@pytest.mark.parametrize(
    ("module", "guard", "steps"),
    [
        (answers, "require_open", [*OPEN, ("load_page", 0), ("wait", 24, False), ("submit_loaded_form", 0, 0, FULL_APPROVAL)]),
        (
            answers, "require_current",
            [*OPEN, ("load_page", 0), ("works_list", 0, "return", 1), ("submit_loaded_form", 0, 0, FULL_APPROVAL)],
        ),
        (answers, "return_if_quorum_lost", [*CARRIED, ("withdraw", 0, 1)]),
        (answers, "close_if_past_deadline", [*OPEN, ("answer", 0, 0, FULL_APPROVAL), ("answer", 1, 0, FULL_APPROVAL), ("wait", 24, False), ("withdraw", 0, 1)]),
        (preparation, "check_two_person_rule", [("start", True, True, False), *OPEN[1:], ("load_page", 0), ("submit_loaded_form", 0, 0, FULL_APPROVAL)]),
        (freezing, "_require_issuable", [*CARRIED, ("issue",)]),
    ],
    ids=["too late", "another screen", "quorum lost", "after the deadline", "one person", "no officer"],
)  # fmt: skip
@pytest.mark.soak
def test_reference_model_detects_removed_guard(
    sqlite_database, installation, monkeypatch, module, guard, steps
):
    machine_class = make_machine_class(sqlite_database, installation)
    replay(machine_class, steps)
    monkeypatch.setattr(module, guard, lambda *_, **__: None)
    with pytest.raises(AssertionError):
        replay(machine_class, steps)


@pytest.mark.integration
def test_objection_to_correction_matches_reference_model(database, installation):
    replay(
        make_machine_class(database, installation),
        [*OPEN, ("answer", 0, 0, FULL_APPROVAL), ("correct", 12), ("object_to_correction", 0)],
    )


def test_earlier_deadline_leaves_the_objection_period(sqlite_database, installation):
    machine_class = make_machine_class(sqlite_database, installation)
    steps = [
        ("start", True, False, True), ("open", SIMPLE, 72, 1, "nothing"), ("answer", 0, 0, FULL_APPROVAL),
        ("answer", 1, 0, AnswerContent("decline", words="Not ours.")), ("record_without_list", 2, False),
        ("correct_recipient", 48), ("extend", -30), ("extend", -12), ("object_to_correction", 0), ("wait", 50, True),
    ]  # fmt: skip
    replay(machine_class, steps)
    assert machine_class.counts["not extend_round"] == machine_class.counts["earlier deadline"] == 1


def test_repeating_a_reverted_correction_does_not_erase_an_objection(sqlite_database, installation):
    steps = [
        ("start", True, False, True), OPEN[1], ("answer", 0, 0, FULL_APPROVAL), ("correct_recipient", 12),
        ("object_to_correction", 0), ("correct_recipient", 12), ("correct_recipient", 12), ("wait", 13, True),
    ]  # fmt: skip
    replay(make_machine_class(sqlite_database, installation), steps)


def test_accepting_unsubmitted_works_list_matches_reference_model(sqlite_database, installation):
    replay(
        make_machine_class(sqlite_database, installation),
        [
            ("start", False, False, False),
            ("take_part", 2, "joined"),
            ("take_part", 2, "joined"),
            ("works_list", 2, "fill", 1),
            ("works_list", 2, "accept", 1),
        ],
    )


@pytest.mark.integration
def test_resubmitting_form_after_offline_answer_matches_reference_model(sqlite_database, installation):
    replay(
        make_machine_class(sqlite_database, installation),
        [*OPEN, ("record_and_confirm", 0, AnswerContent("abstain")), ("resubmit_form", 0)],
    )


@pytest.mark.integration
def test_supporters_from_request_to_late_addition_match_reference_model(database, installation):
    machine_class = make_machine_class(database, installation)
    steps = [
        ("start", True, False, True), OPEN[1],
        ("ask_and_review", "public", None, "accept"), ("ask_and_review", "public", None, "accept"),
        ("ask_and_review", "public", None, "reject"), ("ask_to_sign", "public", None),
        ("answer", 0, 0, FULL_APPROVAL), ("close", False), ("answer_as_supporter", 0),
        ("publish", "B"), ("wait", 1, True), OPEN[1], ("answer_as_supporter", 0),
        ("ask_and_review", "unnamed", None, "accept"), ("ask_and_review", "addressee", 1, "accept"),
        ("ask_and_review", "public", 1, "accept"), ("answer", 0, 0, FULL_APPROVAL), ("ask_to_sign", "public", None),
        ("close", False), ("countersign", 0, False), ("review_request", -1, "accept"), ("issue",),
        ("after_issue", "sealed"), ("review_request", -1, "accept"),
    ]  # fmt: skip
    replay(machine_class, steps)
    assert machine_class.counts.keys() >= {
        "accept_requests", "not accept_requests", "reject_requests", "accept_for_member", "not accept_for_member",
        "supporter withdrew", "supporter signed again", "countersign_and_add",
    }  # fmt: skip
