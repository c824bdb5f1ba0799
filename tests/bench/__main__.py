"""``make bench``: run the benchmarks, print the results and write docs/reference/benchmarks.md.

If parts are named, only those are measured and nothing is written. Requires Linux, PostgreSQL, nginx, 10 GB
of memory (for typst) and an otherwise idle machine.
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
    """Run the benchmarks. Return 1 if a goal is missed without a documented reason."""
    parser = argparse.ArgumentParser(prog="python -m tests.bench", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="|".join(table.PARTS))
    parser.add_argument("--keep", type=Path, help="store the generated data in this folder for reuse")
    options = parser.parse_args()
    if unknown := set(options.parts) - set(table.PARTS):
        parser.error(f"unknown part {min(unknown)}; choose from {', '.join(table.PARTS)}")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # Stop the child processes on SIGTERM too.
    results = {}
    with tempfile.TemporaryDirectory(prefix="rensho-") as temporary:
        folder = (options.keep or Path(temporary)).resolve()
        folder.mkdir(parents=True, exist_ok=True)
        for name in options.parts or table.PARTS:
            # Run each part in its own process, so that none inherits another's memory.
            with ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as pool:
                results[name] = pool.submit(_measure, name, folder).result()
    if not options.parts:
        (ROOT / "docs" / "reference" / "benchmarks.md").write_text(table.page(results), encoding="utf-8")
    return int(any(not (row.is_met or row.limit) for rows in results.values() for row in rows))


def _measure(name: str, folder: Path) -> list[Row]:
    part, rows = importlib.import_module(f"tests.bench.{name}"), []
    load_models()
    gc.freeze()  # As wsgi.py does.
    print(f"\n## {table.PARTS[name]}\n\n{table.HEAD}", flush=True)
    for row in part.rows(folder, trial=False):
        print(table.line(row), flush=True)
        rows.append(row)
    return rows


if __name__ == "__main__":
    sys.exit(main())
