"""Run the soak test in resumable batches, skipping those already completed for the same code.

``python -m tests.signoffs.histories.soak`` prints statistics for the completed batches.
"""

import json
from collections import Counter
from collections.abc import Callable
from hashlib import sha256
from itertools import count
from time import perf_counter

from portal.config.settings import ROOT

RECORDS_PATH = ROOT / "var" / "soak" / "histories.jsonl"
TARGET_HISTORIES, BATCH_COUNT = 2_000, 100


def digest_source() -> str:
    """Return a short digest of the source of the portal and the state machine."""
    digest = sha256()
    for folder in ("portal", "tests/signoffs/histories"):
        for path in sorted((ROOT / folder).rglob("*.py")):
            digest.update(path.read_bytes())
    return digest.hexdigest()[:12]


def load_batch_records() -> list[dict[str, object]]:
    """Return a record for each completed batch."""
    return (
        [json.loads(line) for line in RECORDS_PATH.read_text().splitlines()] if RECORDS_PATH.exists() else []
    )


def run_soak_batch(database: str, number: int, run: Callable[[int], Counter[str]]) -> None:
    """Run seeds until the batch has enough complete histories. *run* returns a seed's action counts."""
    batch_key = {"code": digest_source(), "database": database, "piece": number}
    if any(batch_key.items() <= record.items() for record in load_batch_records()):
        return
    started, counts = perf_counter(), Counter[str]()
    # Each batch and database has its own seeds.
    for seed in count(number * 1_000 + (0 if database == "sqlite" else 500)):
        counts += run(seed)
        if counts["whole histories"] >= TARGET_HISTORIES // BATCH_COUNT:
            break
    RECORDS_PATH.parent.mkdir(parents=True, exist_ok=True)
    with RECORDS_PATH.open("a") as file:
        file.write(json.dumps({**batch_key, "seconds": round(perf_counter() - started), **counts}) + "\n")


def print_soak_statistics() -> None:
    """Print the batches, histories, steps and time taken for each code version and database."""
    totals: dict[tuple[str, str], Counter[str]] = {}
    for record in load_batch_records():
        sums = totals.setdefault((str(record["code"]), str(record["database"])), Counter())
        sums["pieces"] += 1
        sums.update(
            {key: value for key, value in record.items() if isinstance(value, int) and key != "piece"}
        )
    for (version, database), sums in totals.items():
        print(
            f"{version} {database}: {sums['pieces']} of {BATCH_COUNT} pieces, {sums['whole histories']:,} histories of 50 steps "
            f"({sums['steps']:,} steps with the shorter ones) in {sums['seconds']:,} s"
        )


if __name__ == "__main__":
    print_soak_statistics()
