"""The location of the third-party data that tests, benchmarks and tools read (docs/testing.md)."""

import os
from pathlib import Path

_CHECKOUT = Path(__file__).resolve().parents[1]

TEST_DATA = (_CHECKOUT / Path(os.environ.get("RENSHO_TEST_DATA") or "../shared/data").expanduser()).resolve()
"""The folder that holds one folder for each data set. A relative setting starts at the checkout."""
