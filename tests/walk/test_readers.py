"""Every email, file and reply of a case reaches only the readers that a model predicts (docs/testing.md).

To repeat one case, set ``RENSHO_WALKS=1`` and ``RENSHO_WALKS_SEED``. Run with ``-s`` to see its steps.
"""

import os

import pytest

from tests.support.tiers import SOAK
from tests.walk.installation import open_installation
from tests.walk.readers.story import Story

pytestmark = [pytest.mark.undisturbed, pytest.mark.integration, pytest.mark.slow]

# A failure never changes the seeds. Fix the portal, or the model if it misreads the intended behaviour.
CASES = int(os.environ.get("RENSHO_WALKS", "75" if SOAK else "3"))
FIRST_SEED = int(os.environ.get("RENSHO_WALKS_SEED", "1"))


@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + CASES))
def test_emails_and_downloads_match_the_model(tmp_path, sqlite_template, seed):
    with open_installation(tmp_path / "portal", sqlite_template) as installation:
        walk = Story(installation, seed).play()
    print(f"\nSeed {seed}", *walk.steps, sep="\n")
    if walk.faults:
        pytest.fail(walk.describe_faults(), pytrace=False)
