"""Benchmark importing 100,000 works, and checking them against a list of books and a list of videos."""

import random
import sqlite3
import sys
from collections.abc import Iterable, Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import duckdb
from stdnum import ean

from portal.config.settings import ROOT
from tests.bench.measurement import Attempts, Goal, Row, Unmeasured
from tests.bench.rehearsal import LAUNCHER, SYLLABLES
from tests.bench.release import MAX_RATIO, MISSING, RELEASE, compile_sources, run_python, unpack_release
from tests.faults.coalition import SECRET_KEY

MEMBERS = 10
SETUP = "tests/bench/list_setup.py"
_RANDOM_ID = "replace(replace(base64(unhex(md5(range::VARCHAR)[:16]))[:11], '+', '-'), '/', '_')"
VIDEO_ID = f"regexp_replace({_RANDOM_ID}, 'nda', 'nxa', 'gi')"
"""SQL for an invented YouTube ID: 64 random bits in URL-safe Base64. An import would ask about "NDA"."""
BARE_JOIN = """
import duckdb, sys
query = 'SELECT Title FROM read_parquet(?) JOIN read_csv(?) ON video_id = "YouTube ID"'
assert len(duckdb.connect().execute(query, sys.argv[1:3]).fetchall()) == int(sys.argv[3])
"""


@dataclass(frozen=True)
class _Portal:
    """An installation in *data* that runs the code in *source*."""

    source: Path
    data: Path

    def set_up(self, *paths: Path) -> tuple[str, float]:
        """Run `list_setup`, and return the campaign's ID and the seconds that the import took."""
        campaign_id, seconds = self._run_python(SETUP, *paths)
        return campaign_id, float(seconds)

    def measure(self, *arguments: str | Path) -> tuple[float, float]:
        """Run Python with these arguments, and return its seconds and its peak memory in MB."""
        seconds, memory = map(float, self._run_python("-c", LAUNCHER, sys.executable, *arguments))
        return seconds, memory

    def time_results_page(self) -> Attempts:
        """Time the first page of the check's results, as staff."""
        return Attempts(list(map(float, self._run_python("-m", "tests.bench.list_results"))))

    def count_matches(self) -> dict[bool, int]:
        """Count the stored matches, by whether they are identifier matches."""
        with closing(sqlite3.connect(self.data / "rensho.db")) as connection:
            return dict(connection.execute("SELECT key IS NULL, count(*) FROM works_check_match GROUP BY 1"))

    def _run_python(self, *arguments: str | Path) -> list[str]:
        return run_python(
            self.source, *arguments, RENSHO_DATA=self.data, RENSHO_SECRET_KEY=SECRET_KEY
        ).split()


def rows(folder: Path, *, trial: bool) -> Iterator[Row | Unmeasured]:
    """Measure each check as a whole process, from its start until the results are stored."""
    works = 100 if trial else 100_000
    compile_sources(ROOT)
    yield from _measure_books(folder, works)
    yield _measure_results_page(folder, works)
    yield from _measure_videos(folder, works, times=1 if trial else 3)


def _measure_books(folder: Path, works: int) -> Iterator[Row | Unmeasured]:
    if (released := unpack_release(folder)) is None:
        for goal in (Goal.published_list, Goal.works_import):
            yield Unmeasured(goal, MISSING)
        return
    own, published = folder / "books", folder / "index.csv"
    _write_files(own, (_format_books(range(member, works, MEMBERS)) for member in range(MEMBERS)))
    published.write_text(_format_books(range(0, 50 * works, 5), other_editions=True), "utf-8")
    portals = _Portal(ROOT, folder / "current"), _Portal(released, folder / "released")
    ours, theirs = (Attempts([portal.set_up(own, published)[1]]) for portal in portals)
    yield Row(Goal.works_import, ours, MAX_RATIO, RELEASE, theirs)
    ours, theirs = (Attempts([portal.measure("-m", "portal", "worker", "--once")[0]]) for portal in portals)
    for portal in portals:
        assert portal.count_matches() == {False: works // 10, True: works // 10}
    yield Row(Goal.published_list, ours, MAX_RATIO, RELEASE, theirs)


def _measure_results_page(folder: Path, works: int) -> Row:
    portals = []
    for size in (works, works // 10):
        own, published = folder / f"books-{size}", folder / f"index-{size}.csv"
        _write_files(own, (_format_books(range(member, size, MEMBERS)) for member in range(MEMBERS)))
        published.write_text(_format_books(range(0, size, 5), other_editions=True), "utf-8")
        portal = _Portal(ROOT, folder / f"results-{size}")
        portal.set_up(own, published)
        portal.measure("-m", "portal", "worker", "--once")
        portals.append(portal)
    large, small = (portal.time_results_page() for portal in portals)
    return Row(Goal.list_results, large, 2, f"{works // 10:,} works", small)


def _measure_videos(folder: Path, works: int, times: int) -> Iterator[Row]:
    own, published = folder / "videos", folder / "index.parquet"
    _write_videos(own, published, works)
    portal = _Portal(ROOT, folder / "video-portal")
    campaign_id, _ = portal.set_up(own)
    runs = []
    for number in range(times):
        details = ["--name", f"Index {number}", "--source", "https://index.example", "--date", "2025-01-01"]
        seconds, memory = portal.measure(
            "-m", "portal", "check-list", "--yes", campaign_id, published, *details
        )
        bare, _ = portal.measure("-c", BARE_JOIN, published, own / "*.csv", str(works // 10))
        runs.append((seconds, bare, memory))
    assert portal.count_matches() == {True: times * works // 10}
    ours, theirs, peaks = zip(*runs, strict=True)
    yield Row(Goal.video_list, Attempts(ours), 2, "a bare DuckDB join", Attempts(theirs))
    yield Row(Goal.video_list_memory, Attempts(peaks, "MB"), 1_000)


def _write_files(folder: Path, texts: Iterable[str]) -> None:
    folder.mkdir()
    for number, text in enumerate(texts):
        (folder / f"{number}.csv").write_text(text, "utf-8")


def _write_videos(own: Path, published: Path, works: int) -> None:
    """Write the members' lists, and a list 700 times as long with a tenth of the works spread through it."""
    with duckdb.connect() as connection:
        query = f"COPY (SELECT {VIDEO_ID} AS video_id FROM range({700 * works})) TO ? (FORMAT parquet)"
        connection.execute(query, [str(published)])
        ids = connection.execute(f"SELECT {VIDEO_ID} FROM range(0, {7_000 * works}, 7000)").fetchall()
    lines = [f"{_invent_work(number)[0]},{video_id}\n" for number, (video_id,) in enumerate(ids)]
    _write_files(own, ("Title,YouTube ID\n" + "".join(lines[member::MEMBERS]) for member in range(MEMBERS)))


def _format_books(books: range, *, other_editions: bool = False) -> str:
    """Return a CSV list of the books with these numbers. Optionally, odd numbers are another edition."""
    lines = ["Title,Author,ISBN\n"]
    for number in books:
        # Start above 0, as an ISBN of zeros is a filler.
        digits = f"978{31_415_926 + number + 10**8 * (other_editions and number % 2):09}"
        title, author = _invent_work(number)
        lines.append(f"{title},{author},{digits}{ean.calc_check_digit(digits)}\n")
    return "".join(lines)


def _invent_work(number: int) -> tuple[str, str]:
    """Return a reproducible title and author."""
    generator = random.Random(number)
    words = ["".join(generator.choices(SYLLABLES, k=3)).title() for _ in range(8)]
    return f"{' '.join(words[:3])}: {' '.join(words[3:6])}", " ".join(words[6:])
