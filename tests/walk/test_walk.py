"""A random walk through the links and forms that pages and emails offer (docs/testing.md).

Run with ``-s`` to see the steps run and the stages reached. To repeat one walk, set ``RENSHO_WALKS=1`` and
``RENSHO_WALKS_SEED``.
"""

import os
from collections import Counter
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path

import pytest

from tests.support.tiers import SOAK
from tests.walk import checks
from tests.walk.actors import Actors
from tests.walk.installation import open_installation
from tests.walk.records import MAIN_STAGES, STAGES, Records
from tests.walk.supporters import SupporterCheck

pytestmark = [pytest.mark.undisturbed, pytest.mark.integration, pytest.mark.slow]

WALKS = int(os.environ.get("RENSHO_WALKS", "100" if SOAK else "3"))
FIRST_SEED = int(os.environ.get("RENSHO_WALKS_SEED", "1"))
MAX_STEPS = 300


@dataclass
class Walk:
    seed: int
    steps: list[str] = field(default_factory=list)
    faults: list[tuple[int, str]] = field(default_factory=list)
    stages: set[str] = field(default_factory=set)

    def describe_faults(self) -> str:
        """Return the steps up to the last fault, followed by the faults."""
        steps = enumerate(self.steps[: self.faults[-1][0]], 1)
        faults = (f"Seed {self.seed}, step {number}: {fault}" for number, fault in self.faults)
        return "\n".join([*(f"{number:4} {step}" for number, step in steps), *faults])


def run_walk(folder: Path, template: Path, seed: int, max_steps: int = MAX_STEPS) -> Walk:
    """Walk through a new installation in *folder*. A fault does not end the walk, so it hides no other."""
    walk = Walk(seed)
    with open_installation(folder, template) as installation:
        actors, records = Actors(installation, seed), Records(installation)
        check_consents, check_terms = checks.ConsentCheck(records), checks.TermsCheck(records)
        check_supporters = SupporterCheck(records)
        for number, step in enumerate(islice(actors.act(), max_steps), 1):
            walk.steps.append(step.description)
            faults = (
                *checks.check_page(step),
                *checks.check_input(step, records),
                *checks.check_notifications(step, actors.cast),
                *checks.check_worker(records),
                *check_consents(step),
                *check_terms(step),
                *check_supporters(step),
            )
            walk.faults += [(number, fault) for fault in faults]
            if step.mails:
                walk.stages.update(records.list_stages())
        walk.stages.update(records.list_stages())
    return walk


def test_random_walks_find_no_faults_and_reach_every_main_stage(tmp_path, sqlite_template):
    reached, steps = Counter(), 0
    for seed in range(FIRST_SEED, FIRST_SEED + WALKS):
        walk = run_walk(tmp_path / str(seed), sqlite_template, seed)
        print(
            f"\nSeed {seed}: {len(walk.steps)} steps; {', '.join(filter(walk.stages.__contains__, STAGES))}",
            end="",
        )
        if walk.faults:
            pytest.fail(walk.describe_faults(), pytrace=False)
        reached.update(walk.stages)
        steps += len(walk.steps)
    print(f"\n{steps:,} steps in {WALKS} walks", *(f"{reached[name]:5} {name}" for name in STAGES), sep="\n")
    if WALKS > 2:
        assert [stage for stage in MAIN_STAGES if not reached[stage]] == []


def test_same_seed_gives_the_same_walk(tmp_path, sqlite_template):
    first, second = (run_walk(tmp_path / name, sqlite_template, FIRST_SEED, 50).steps for name in "ab")
    assert first == second
