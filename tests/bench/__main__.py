"""``make bench``: measures every goal of speed, prints the table, and writes docs/benchmarks.md.

With names of parts, only those are measured, and nothing is written. Needs Linux, PostgreSQL's programs, nginx,
10 GB of memory (for typst), and a machine that does nothing else.
"""

import argparse
import gc
import importlib
import multiprocessing
import signal
import sys
import tempfile
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from portal.config import ROOT
from portal.models import load_models
from tests.bench import table
from tests.bench.measurement import Row


def main() -> int:
    """The exit code is 1 where a goal is missed for no known reason."""
    parser = argparse.ArgumentParser(prog="python -m tests.bench", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="|".join(table.PARTS))
    parser.add_argument("--keep", type=Path, help="a folder in which the associations stay for the next time")
    given = parser.parse_args()
    if unknown := set(given.parts) - set(table.PARTS):
        parser.error(f"there is no part {min(unknown)}; there are {', '.join(table.PARTS)}")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that all that was started ends with it
    found = {}
    with tempfile.TemporaryDirectory(prefix="rensho-") as passing:
        folder = (given.keep or Path(passing)).resolve()
        folder.mkdir(parents=True, exist_ok=True)
        for name in given.parts or table.PARTS:
            # Each in a process of its own, so that none carries what another has left in memory.
            with ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as apart:
                found[name] = apart.submit(_measure, name, folder).result()
    if not given.parts:
        (ROOT / "docs" / "benchmarks.md").write_text(table.page(found), encoding="utf-8")
    return int(any(not (row.is_met or row.limit) for rows in found.values() for row in rows))


def _measure(name: str, folder: Path) -> list[Row]:
    part, rows = importlib.import_module(f"tests.bench.{name}"), []
    load_models()
    gc.freeze()  # as wsgi.py does
    print(f"\n## {table.PARTS[name]}\n\n{table.HEAD}", flush=True)
    for row in part.rows(folder, trial=False):
        print(table.line(row), flush=True)
        rows.append(row)
    return rows


if __name__ == "__main__":
    sys.exit(main())
