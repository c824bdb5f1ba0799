"""The long run in pieces: what is done is noted, and is not done again while the code is the same.

``python -m tests.signoffs.histories.soak`` prints the figures of the notes.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable
from hashlib import sha256
from itertools import count
from time import perf_counter

from tests.conftest import ROOT

NOTES = ROOT / "var" / "soak" / "histories.jsonl"
WANTED, PIECES = 2_000, 100


def code() -> str:
    """What the program and this machine are now, as a digest."""
    digest = sha256()
    for folder in ("portal", "tests/signoffs/histories"):
        for path in sorted((ROOT / folder).rglob("*.py")):
            digest.update(path.read_bytes())
    return digest.hexdigest()[:12]


def notes() -> list[dict[str, object]]:
    """A line for each piece that was done."""
    return [json.loads(line) for line in NOTES.read_text().splitlines()] if NOTES.exists() else []


def piece(database: str, number: int, run: Callable[[int], Counter[str]]) -> None:
    """Run seeds until the piece has its whole histories; *run* gives what happened in those of a seed."""
    about = {"code": code(), "database": database, "piece": number}
    if any(about.items() <= one.items() for one in notes()):
        return
    begun, seen = perf_counter(), Counter[str]()
    for seed in count(number * 1_000 + (0 if database == "sqlite" else 500)):  # each has histories of its own
        seen += run(seed)
        if seen["whole histories"] >= WANTED // PIECES:
            break
    NOTES.parent.mkdir(parents=True, exist_ok=True)
    with NOTES.open("a") as file:
        file.write(json.dumps({**about, "seconds": round(perf_counter() - begun), **seen}) + "\n")


def figures() -> None:
    """For each code and database: pieces, whole histories, steps, and the time that they took."""
    found: dict[tuple[str, str], Counter[str]] = {}
    for one in notes():
        sums = found.setdefault((str(one["code"]), str(one["database"])), Counter())
        sums["pieces"] += 1
        sums.update({key: value for key, value in one.items() if isinstance(value, int) and key != "piece"})
    for (what, database), sums in found.items():
        print(
            f"{what} {database}: {sums['pieces']} of {PIECES} pieces, {sums['whole histories']:,} histories of 50 steps "
            f"({sums['steps']:,} steps with the shorter ones) in {sums['seconds']:,} s"
        )


if __name__ == "__main__":
    figures()
