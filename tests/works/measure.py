"""Benchmark importing 100,000 works (``make measure-works``) against python-calamine's read time.

It measures the CPU time of this process and its children, so that results are comparable on a busy machine. A
workbook is generated, read, compared with an empty list, staged, confirmed and submitted, on SQLite in a
temporary directory.
"""

import io
import random
import resource
import statistics
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import python_calamine
import xlsxwriter

from portal import db
from portal.core.ids import new_id
from portal.models import load_models
from portal.wiring.callbacks import install_callbacks
from portal.works.formats import spreadsheet
from portal.works.lists import uploads
from portal.works.lists.service import get_draft_page
from portal.works.search import service as search
from portal.works.submissions.service import submit_list
from tests.support.works.sample_lists import WorksScenario, make_works_scenario

ROWS = 100_000
HEADINGS = ("自社コード", "題名", "ヨミ", "英語題名", "種別", "初公表", "ISBN", "地域", "共同権利者", "URL")
KANJI = "霧灯台守潮騒銀河鉄道夜明海王旅人剣士魔法少女戦記物語伝説学園探偵紅蓮蒼機動幽時空天使雲駅星塩"
KANA = "アイウエオカキクケコサシスセソタチツテトナニヌネノハヒフヘホマミムメモラリルレロン"
ENGLISH = [
    "Keeper",
    "Misty",
    "Light",
    "Rocket",
    "Ocean",
    "Star",
    "King",
    "Host",
    "Club",
    "School",
    "Blue",
    "Moon",
    "Legend",
    "Tale",
    "Garden",
    "Night",
]
PAGE_QUERIES: tuple[dict[str, Any], ...] = (
    {}, {"search": "Light"}, {"search": "霧"}, {"sort": "title", "page": 900}, {"kind": "manga", "page": 3},
    {"sort": "year", "descending": True, "page": 900},
)  # fmt: skip


READ, COMPARE, STAGING = (
    "guard, read, map, check every cell", "compare with the list and each other", "stage rows",
)  # fmt: skip
LIST, SUBMIT = "confirm upload", "submit: freeze, digest, match with others"
INDEXING = "index for search (in the background)"


def random_isbn(rng: random.Random) -> str:
    """Return a random valid ISBN of one of four publishers."""
    digits = "9784" + rng.choice(("088", "063", "09", "04"))
    digits += "".join(rng.choice("0123456789") for _ in range(12 - len(digits)))
    return digits + str(-sum(int(d) * (3 if n % 2 else 1) for n, d in enumerate(digits)) % 10)


def generate_workbook(rows: int = ROWS) -> bytes:
    """Generate a reproducible workbook that resembles a publisher's list."""
    rng, out = random.Random(7), io.BytesIO()

    def text(alphabet: str, shortest: int, longest: int) -> str:
        return "".join(rng.choice(alphabet) for _ in range(rng.randint(shortest, longest)))

    with xlsxwriter.Workbook(out, {"constant_memory": True}) as book:
        sheet = book.add_worksheet()
        sheet.write_row(0, 0, HEADINGS)
        for number in range(1, rows + 1):
            day = f"{rng.randint(1980, 2025)}-{rng.randint(1, 12):02}-{rng.randint(1, 28):02}"
            cells = (
                f"W-{number:06}", text(KANJI, 3, 9), text(KANA, 6, 16), " ".join(rng.choices(ENGLISH, k=3)),
                rng.choice(("漫画", "小説", "書籍", "テレビ")), day, random_isbn(rng),
                rng.choice(("全世界", "日本", "日本 | 米国")), rng.choice(("", "", "霧島映像株式会社")),
                f"https://catalogue.example/works/{number}",
            )  # fmt: skip
            for column, cell in enumerate(cells):
                if cell:
                    sheet.write_string(number, column, cell)
    return out.getvalue()


def cpu_seconds() -> float:
    """Return the CPU seconds used so far, including those of terminated child processes."""
    usages = [resource.getrusage(who) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN)]
    return sum(usage.ru_utime + usage.ru_stime for usage in usages)


class StepTimings:
    """The seconds per step over several rounds. Each round has its own baseline, as machine speed varies."""

    def __init__(self) -> None:
        self.rounds: list[tuple[float, dict[str, float]]] = []
        self.steps: dict[str, float] = {}

    @contextmanager
    def __call__(self, what: str) -> Iterator[None]:
        started = cpu_seconds()
        yield
        self.steps[what] = cpu_seconds() - started

    def close(self, unit: float) -> None:
        """End the round. *unit* is the baseline read time, measured just before and after it."""
        self.rounds.append((unit, self.steps))
        self.steps = {}

    def line(self, what: str, *steps: str) -> str:
        """Format the median in seconds and as a multiple of the baseline, with the range."""
        totals = [sum(timings[step] for step in steps or [what]) for _, timings in self.rounds]
        ratios = [seconds / unit for seconds, (unit, _) in zip(totals, self.rounds, strict=True)]
        medians = f"{statistics.median(totals):7.2f} s{statistics.median(ratios):7.2f} ×"
        return f"{what:46}{medians}   ({min(ratios):.2f} to {max(ratios):.2f})"


def measure_calamine_read(data: bytes) -> list[float]:
    """Return the baseline: the times of three reads by python-calamine alone."""
    times = []
    for _ in range(3):
        started = cpu_seconds()
        python_calamine.CalamineWorkbook.from_filelike(io.BytesIO(data)).get_sheet_by_index(0).to_python()
        times.append(cpu_seconds() - started)
    return times


def measure_import(scenario: WorksScenario, data: bytes, measured: StepTimings) -> None:
    """Time reading, comparing, confirming and submitting, each as the worker does it."""
    actor, scope = scenario.one, scenario.scope(scenario.one)
    with measured(READ):
        result = spreadsheet.read_works_file(data)
    with measured(COMPARE):
        compared = db.read(uploads.compare_upload, actor, **scope, result=result)
    upload, count = new_id(), len(result.rows)
    with measured(STAGING):
        for first in range(0, count, uploads.STAGING_BATCH_SIZE):
            last = min(first + uploads.STAGING_BATCH_SIZE, count)
            db.run(
                uploads.stage_upload_rows,
                actor,
                upload_id=upload,
                pairs=compared.pairs,
                first=first,
                last=last,
            )
        saved = db.run(
            uploads.save_upload, actor, **scope, file_name="works.xlsx", data=data, result=result,
            compared=compared, staged=upload,
        )  # fmt: skip
    with measured(LIST):
        db.run(uploads.confirm_upload, actor, **scope, upload_id=saved.id)
    with measured(SUBMIT):
        submission = db.run(submit_list, actor, **scope, consent="public")
    with measured(INDEXING):
        db.run(search.index_submission, actor, submission_id=submission.id)


def measure_pages(scenario: WorksScenario, measured: StepTimings) -> None:
    """Time the member's page queries on the list."""
    for query in PAGE_QUERIES:
        with measured(f"page {query or ''}"):
            db.read(get_draft_page, scenario.one, **scenario.scope(scenario.one), **query)


def run_round(data: bytes, measured: StepTimings) -> None:
    """Run one round in a fresh database."""
    before = measure_calamine_read(data)
    with tempfile.TemporaryDirectory() as folder:
        database = db.Database(f"sqlite:///{Path(folder) / 'measured.db'}")
        db.set_database(database)
        with database.write.begin() as connection:
            db.Base.metadata.create_all(connection)
        scenario = make_works_scenario()
        measure_import(scenario, data, measured)
        measure_pages(scenario, measured)
        database.dispose()
    measured.close(statistics.median(before + measure_calamine_read(data)))


def main(rounds: int = 3) -> None:
    """Run the benchmark and print the results."""
    load_models()
    install_callbacks()
    data, timings = generate_workbook(), StepTimings()
    for _ in range(rounds):
        run_round(data, timings)
    baseline = statistics.median(baseline for baseline, _ in timings.rounds)
    print(f"{ROWS} rows, {len(data) / 1e6:.1f} MB; python-calamine alone: {baseline:.2f} s of processor time")
    print(f"Medians of {rounds} rounds, as multiples of that (least to most)")
    for phase, steps in (("Preview", (READ, COMPARE, STAGING)), ("Confirm and submit", (LIST, SUBMIT))):
        for step in steps:
            print(timings.line(f"  {step}", step))
        print(timings.line(phase, *steps))
    for other in list(timings.rounds[0][1])[5:]:
        print(timings.line(f"  {other}", other))
    peak_mb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / (
        1 << 10 if sys.platform != "darwin" else 1 << 20
    )
    print(f"At most {peak_mb:.0f} MB of memory, the workbook and this measuring included")


if __name__ == "__main__":
    main()
