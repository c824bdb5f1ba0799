"""``make measure-works``: how long a list of 100,000 works takes, beside python-calamine only reading the file.

Processor time of this process and its children, so that it can be compared on a busy machine; a workbook is
made, read, compared with an empty list, put aside, confirmed and submitted, on SQLite in a temporary folder.
"""

import io
import random
import resource
import statistics
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import python_calamine
import xlsxwriter

from portal import db
from portal.core.ids import new_id
from portal.models import load_models
from portal.works import service as works
from portal.works.formats import spreadsheet
from portal.works.lists import uploads
from portal.works.search import service as search
from tests.works.sample_lists import Stage, set_stage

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
LOOKS: tuple[dict[str, Any], ...] = (
    {}, {"search": "Light"}, {"search": "霧"}, {"sort": "title", "page": 900}, {"kind": "manga", "page": 3},
    {"sort": "year", "descending": True, "page": 900},
)  # fmt: skip


READ, COMPARE, ASIDE = (
    "guard, read, map, check every cell", "compare with the list and each other", "put aside",
)  # fmt: skip
LIST, SUBMIT = "into the list", "submit: fix, digest, match with others"
FOUND = "have it found (nobody waits for it)"


def isbn(chance: random.Random) -> str:
    """A number of one of four publishers, with its check digit."""
    digits = "9784" + chance.choice(("088", "063", "09", "04"))
    digits += "".join(chance.choice("0123456789") for _ in range(12 - len(digits)))
    return digits + str(-sum(int(d) * (3 if n % 2 else 1) for n, d in enumerate(digits)) % 10)


def workbook(rows: int = ROWS) -> bytes:
    """A list as a publisher might have it; the same each time."""
    chance, out = random.Random(7), io.BytesIO()

    def text(signs: str, least: int, most: int) -> str:
        return "".join(chance.choice(signs) for _ in range(chance.randint(least, most)))

    with xlsxwriter.Workbook(out, {"constant_memory": True}) as book:
        sheet = book.add_worksheet()
        sheet.write_row(0, 0, HEADINGS)
        for number in range(1, rows + 1):
            day = f"{chance.randint(1980, 2025)}-{chance.randint(1, 12):02}-{chance.randint(1, 28):02}"
            cells = (
                f"W-{number:06}", text(KANJI, 3, 9), text(KANA, 6, 16), " ".join(chance.choices(ENGLISH, k=3)),
                chance.choice(("漫画", "小説", "書籍", "テレビ")), day, isbn(chance),
                chance.choice(("全世界", "日本", "日本 | 米国")), chance.choice(("", "", "霧島映像株式会社")),
                f"https://catalogue.example/works/{number}",
            )  # fmt: skip
            for place, cell in enumerate(cells):
                if cell:
                    sheet.write_string(number, place, cell)
    return out.getvalue()


def spent() -> float:
    """Seconds of processor time so far, those of ended children too."""
    both = [resource.getrusage(who) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN)]
    return sum(one.ru_utime + one.ru_stime for one in both)


class Measured:
    """The seconds of each step, of several rounds; each round has its own ``unit``, for machines are not steady."""

    def __init__(self) -> None:
        self.rounds: list[tuple[float, dict[str, float]]] = []
        self.steps: dict[str, float] = {}

    @contextmanager
    def __call__(self, what: str) -> Iterator[None]:
        begun = spent()
        yield
        self.steps[what] = spent() - begun

    def close(self, unit: float) -> None:
        """The round is over; *unit* is the time that only reading the file took just before and after it."""
        self.rounds.append((unit, self.steps))
        self.steps = {}

    def line(self, what: str, *steps: str) -> str:
        """The median of the rounds in seconds and as a multiple of the unit, with the least and the most."""
        took = [sum(done[step] for step in steps or [what]) for _, done in self.rounds]
        times = [one / unit for one, (unit, _) in zip(took, self.rounds, strict=True)]
        middle = f"{statistics.median(took):7.2f} s{statistics.median(times):7.2f} ×"
        return f"{what:46}{middle}   ({min(times):.2f} to {max(times):.2f})"


def read_only(data: bytes) -> list[float]:
    """What the times are multiples of: three readings by python-calamine alone."""
    times = []
    for _ in range(3):
        begun = spent()
        python_calamine.CalamineWorkbook.from_filelike(io.BytesIO(data)).get_sheet_by_index(0).to_python()
        times.append(spent() - begun)
    return times


def imported(stage: Stage, data: bytes, measured: Measured) -> None:
    """Read, look, confirm, submit: each step as the worker does it."""
    act, here = stage.one, stage.here(stage.one)
    with measured(READ):
        result = spreadsheet.read(data)
    with measured(COMPARE):
        compared = db.read(uploads.compare, act, **here, result=result)
    upload, count = new_id(), len(result.rows)
    with measured(ASIDE):
        for first in range(0, count, uploads.BATCH):
            last = min(first + uploads.BATCH, count)
            db.run(uploads.stage, act, upload_id=upload, pairs=compared.pairs, first=first, last=last)
        kept = db.run(
            uploads.keep_upload, act, **here, file_name="works.xlsx", data=data, result=result,
            compared=compared, staged=upload,
        )  # fmt: skip
    with measured(LIST):
        db.run(uploads.confirm_upload, act, **here, shown=kept.id)
    with measured(SUBMIT):
        found = db.run(works.submit, act, **here, consent="public")
    with measured(FOUND):
        db.run(search.index_submission, act, submission_id=found.id)


def looked_at(stage: Stage, measured: Measured) -> None:
    """Pages of the list as its member asks for them."""
    for asked in LOOKS:
        with measured(f"page {asked or ''}"):
            db.read(works.rows, stage.one, **stage.here(stage.one), **asked)


def once(data: bytes, measured: Measured) -> None:
    """One round in a database of its own."""
    before = read_only(data)
    with tempfile.TemporaryDirectory() as folder:
        database = db.Database(f"sqlite:///{Path(folder) / 'measured.db'}")
        db.use(database)
        with database.write.begin() as connection:
            db.Base.metadata.create_all(connection)
        stage = set_stage()
        imported(stage, data, measured)
        looked_at(stage, measured)
        database.dispose()
    measured.close(statistics.median(before + read_only(data)))


def main(prepare: Callable[[], bytes] = workbook, rounds: int = 3) -> int:
    """Print the table."""
    load_models()
    data, measured = prepare(), Measured()
    for _ in range(rounds):
        once(data, measured)
    unit = statistics.median(unit for unit, _ in measured.rounds)
    print(f"{ROWS} rows, {len(data) / 1e6:.1f} MB; python-calamine alone: {unit:.2f} s of processor time")
    print(f"Medians of {rounds} rounds, as multiples of that (least to most)")
    for whole, steps in (("Preview", (READ, COMPARE, ASIDE)), ("Confirm and submit", (LIST, SUBMIT))):
        for step in steps:
            print(measured.line(f"  {step}", step))
        print(measured.line(whole, *steps))
    for other in list(measured.rounds[0][1])[5:]:
        print(measured.line(f"  {other}", other))
    most = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / (
        1 << 10 if sys.platform != "darwin" else 1 << 20
    )
    print(f"At most {most:.0f} MB of memory, the workbook and this measuring included")
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
