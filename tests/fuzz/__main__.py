"""``python -m tests.fuzz``: odd requests over all routes and forms, what was wrong with the answers, and figures.

--requests N    how many (100,000)          --seed N      another seed, other requests (1)
--from N        begin with this number      --seconds N   stop after so long
--only REGEX    only endpoints in which it is found (works.upload); other requests than without it
--again S:N     ask one again, and print all of it and of its answer
--world FOLDER  keep the world there, which takes a minute to make, and use it again
--database URL  on this empty PostgreSQL database, as a superuser, and not on SQLite
"""

from __future__ import annotations

import argparse
import gc
import sys
import tempfile
from contextlib import suppress
from pathlib import Path

from portal.models import load_models
from tests.application.access.world import kept_world, world
from tests.fuzz.fixtures import Ground
from tests.fuzz.runner import Seen, ask, listening, run, told


def main(words: list[str] | None = None) -> int:
    """Ask, and print; the exit code is 1 where anything was found."""
    parser = argparse.ArgumentParser(
        prog="python -m tests.fuzz", description=__doc__, formatter_class=argparse.RawTextHelpFormatter
    )
    for name, default in (("requests", 100_000), ("seed", 1), ("from", 0)):
        parser.add_argument(f"--{name}", type=int, default=default)
    parser.add_argument("--seconds", type=float, default=1e9)
    parser.add_argument("--only", default="")
    parser.add_argument("--again", default="")
    where = parser.add_mutually_exclusive_group()
    where.add_argument("--world", type=Path)
    where.add_argument("--database", default="")
    given = vars(parser.parse_args(words))
    load_models()
    with (
        tempfile.TemporaryDirectory() as folder,
        kept_world(given["world"]) if given["world"] else world(Path(folder), given["database"]) as made,
    ):
        gc.collect()
        gc.freeze()  # the portal itself is not looked through for garbage again and again
        if given["again"]:
            return _again(Ground(made, given["only"]), given["again"])
        numbers = range(given["from"], given["from"] + given["requests"])
        seen = Seen()
        with suppress(KeyboardInterrupt):
            for seen in run(made, given["seed"], numbers, seconds=given["seconds"], only=given["only"]):
                _tell(seen)
    told(seen)
    return int(bool(seen.findings))


def _tell(seen: Seen) -> None:
    """On the way: how many there were, and the first finding of each kind."""
    if seen.requests % 200 == 0:
        print(f"{seen.requests:,} requests, {len(seen.findings)} findings", file=sys.stderr, flush=True)
    for kind, one in seen.kinds().items():
        if kind not in _TOLD:
            _TOLD.add(kind)
            print(f"{one[0].kind}: {one[0].where}: {one[0].said[:400]}", file=sys.stderr, flush=True)


_TOLD: set[tuple[str, str]] = set()


def _again(ground: Ground, number: str) -> int:
    seed, _, count = number.partition(":")
    seen = Seen()
    ground.made.app.testing = False
    with listening() as errors:
        one, answer = ask(ground, int(seed), int(count), errors, seen)
    print(one, f"\n{one.asked.method} {one.asked.target}")
    for name, value in one.asked.headers:
        print(f"{name}: {value}")
    print(f"\n{one.asked.body[:4_000]!r}\n\n→ {answer.status} in {answer.seconds:.3f} s")
    for name, value in answer.headers:
        print(f"{name}: {value}")
    print("\n" + answer.body[:4_000].decode("utf-8", "replace"), answer.error)
    told(seen)
    return int(bool(seen.findings))


if __name__ == "__main__":
    sys.exit(main())
