"""Benchmark a whole ``rensho rehearse`` of 360 generated members against 36."""

import csv
import os
import random
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from statistics import median

from portal.config.settings import ROOT
from tests.bench.measurement import Attempts, Goal, Row
from tests.bench.release import compile_sources
from tests.works.measure import KANJI

COMMAND = ("-m", "portal", "rehearse")
LIST_SIZES = (
    150,
    118,
    111,
    108,
    101,
    86,
    84,
    80,
    77,
    72,
    72,
    68,
    65,
    59,
    57,
    55,
    49,
    44,
    43,
    42,
    42,
    42,
    39,
    37,
    36,
    36,
    35,
    35,
    35,
    33,
    33,
    32,
    28,
    24,
    21,
    21,
)
"""The rows in each of the 36 real lists: 2,070 in all."""
SHARED_WORKS = 40
"""The works that are in two of those lists."""
KANA = "アイウエオカキクケコサシスセソタチツテトナニヌネノハヒフヘホマミムメモヤユヨラリルレロ"
SYLLABLES = [consonant + vowel for consonant in "kstnhmr" for vowel in "aiueo"]
LAUNCHER = """
import resource, subprocess, sys, time
started = time.perf_counter()
subprocess.run(sys.argv[1:], check=True, stdout=sys.stderr)
print(time.perf_counter() - started, resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss * 1024 / 1e6)
"""
"""A small parent for the command: on Linux, a child's peak memory starts at that of its parent."""


def rows(folder: Path, *, trial: bool) -> Iterator[Row]:
    """Measure the large rehearsal once, against the median of small ones before and after it."""
    sizes, shared, factor = ((3, 2), 1, 2) if trial else (LIST_SIZES, SHARED_WORKS, 10)
    small = write_inputs(folder / "small", sizes, shared)
    large = write_inputs(folder / "large", sizes * factor, shared * factor)
    compile_sources(ROOT)
    baseline = [] if trial else [run_rehearsal(small)]
    seconds, memory = run_rehearsal(large)
    baseline += [run_rehearsal(small) for _ in range(1 if trial else 2)]
    small_seconds, small_memory = map(median, zip(*baseline, strict=True))
    against = f"{len(sizes)} generated members"
    yield Row(Goal.rehearsal, Attempts([seconds]), 8, against, Attempts([small_seconds]))
    yield Row(Goal.rehearsal_memory, Attempts([memory], "MB"), 2, against, Attempts([small_memory], "MB"))


def run_rehearsal(inputs: Path, source: Path = ROOT) -> tuple[float, float]:
    """Rehearse with the code in *source*. Return the seconds and the largest process's peak memory in MB."""
    with tempfile.TemporaryDirectory(prefix="rensho-") as name:
        arguments = [*COMMAND, inputs / "members.csv", inputs / "works", Path(name, "out")]
        environment = os.environ | {"PYTHONPATH": str(source), "RENSHO_DATA": str(Path(name, "data"))}
        result = subprocess.run(
            [sys.executable, "-c", LAUNCHER, sys.executable, *arguments],
            cwd=source,
            env=environment,
            capture_output=True,
            text=True,
            check=False,
        )
    assert result.returncode == 0, result.stderr
    seconds, memory = map(float, result.stdout.split())
    return seconds, memory


def write_inputs(folder: Path, sizes: Sequence[int], shared: int) -> Path:
    """Write a member with a list for each of *sizes*, with *shared* works in two lists. Return *folder*."""
    generator = random.Random(len(sizes))
    lists = [[_make_work(generator) for _ in range(size)] for size in sizes]
    free = [list(range(size)) for size in sizes]
    for _ in range(shared):
        first, second = generator.sample([index for index, slots in enumerate(free) if slots], 2)
        lists[second][free[second].pop()] = lists[first][free[first].pop()]
    (folder / "works").mkdir(parents=True)
    members = []
    for number, works in enumerate(lists):
        code, kana = f"studio-{number}", "".join(generator.choices(KANA, k=7))
        names = [f"Studio {number} Co., Ltd.", f"株式会社{kana}", kana]
        members.append([code, *names, "animation", "JP", f"legal@{code}.example"])
        header = "title,title_japanese,title_english,type,episodes,aired_from"
        _write_csv(folder / "works" / f"{code}.csv", header, works)
    _write_csv(
        folder / "members.csv", "slug,name_en,name_ja,name_kana,category,country,contact_email", members
    )
    return folder


def _make_work(generator: random.Random) -> list[str]:
    def make_title() -> str:
        words = ("".join(generator.choices(SYLLABLES, k=3)) for _ in range(generator.randint(2, 5)))
        return " ".join(words).title()

    japanese = "".join(
        [*generator.choices(KANJI, k=4), "の", *generator.choices(KANA, k=generator.randint(3, 10))]
    )
    aired = f"{generator.randint(1990, 2020)}-04-05"
    return [make_title(), japanese, make_title(), "TV", str(generator.randint(10, 52)), aired]


def _write_csv(path: Path, header: str, lines: Iterable[Sequence[str]]) -> None:
    with path.open("w", encoding="utf-8", newline="") as file:
        csv.writer(file).writerows([header.split(","), *lines])
