"""Benchmark PDF rendering against typst, with the same text, fonts and columns (``letters.typ``)."""

import gzip
import io
import json
import re
import shutil
from collections import Counter
from collections.abc import Iterator
from operator import call
from pathlib import Path
from typing import Any

from pyhanko.pdf_utils.reader import PdfFileReader

from portal.config.settings import ROOT
from portal.core.digest import canonical_json
from portal.letters.pdf import letter as pdf_letter
from portal.letters.pdf.labels import format_western_date
from portal.letters.pdf.page_template import LayoutContext
from portal.letters.pdf.parts import assembly
from portal.letters.record.schedule import read_schedule
from portal.letters.record.schema import LAYOUT
from portal.lib.pdf import tables
from portal.lib.pdf.canvas import PdfCanvas
from portal.lib.pdf.page_balance import OptionalPageBreak
from portal.lib.pdf.pagination import PageBreak, TextBlock
from portal.lib.pdf.text.font_files import FONTS_DIR
from tests.bench import letters_subprocess
from tests.bench.measurement import Attempts, Goal, Row, time_interleaved
from tests.bench.release import MAX_RATIO, RELEASE_LAYOUT, run_python
from tests.letters.specimens import make_specimen_members
from tests.support.pdf.examples import make_projection, make_schedule_csv

MEMBERS = make_specimen_members(36)


def rows(folder: Path, *, trial: bool) -> Iterator[Row]:
    """Measure a short letter, then a long schedule. *folder* must be empty. A *trial* is a smoke test."""
    copy_typst_assets(folder)
    yield _measure_short_letter(folder, trial=trial)
    yield _measure_long_letter(folder, trial=trial)
    yield _measure_layout(trial=trial)


def _measure_layout(*, trial: bool) -> Row:
    """Render one letter with a schedule in the current layout and in the previous release's."""
    record, schedule = example(4 if trial else 500)
    current, previous = time_interleaved(
        lambda: letters_subprocess.render_new_letter(record, schedule),
        lambda: letters_subprocess.render_new_letter(record | {"layout": RELEASE_LAYOUT}, schedule),
        times=1 if trial else 31,
        warm=not trial,
    )
    return Row(Goal.layout, current, MAX_RATIO, f"layout {RELEASE_LAYOUT}", previous)


def _measure_short_letter(folder: Path, *, trial: bool) -> Row:
    times = 1 if trial else 15
    letters = [prepare_letter(folder, 0, number) for number in range(times + 1)]
    our_runs = map(call, [letters_subprocess.ours(letter) for letter in letters])
    typst_runs = map(call, [letters_subprocess.typst(letter) for letter in letters])
    ours, typst = time_interleaved(
        lambda: next(our_runs), lambda: next(typst_runs), times=times, warm=not trial
    )
    for engine in ("ours", "typst"):
        _run_in_subprocess(engine, letters[0])
    _check_pdfs(letters[0], 0)
    return Row(Goal.short_letter, ours, 1, "typst", typst)


def _measure_long_letter(folder: Path, *, trial: bool) -> Row:
    count, times = (4, 1) if trial else (10_000, 3)
    warm_up = [] if trial else [prepare_letter(folder, 36, 1)]  # Warm-up that loads the fonts.
    letter = prepare_letter(folder, count)
    pairs = [
        [_run_in_subprocess(engine, *warm_up, letter) for engine in ("ours", "typst")] for _ in range(times)
    ]
    ours, typst = map(Attempts, zip(*pairs, strict=True))
    _check_pdfs(letter, count)
    return Row(Goal.long_letter, ours, 0.08, "typst", typst)


def _run_in_subprocess(engine: str, *letters: Path) -> float:
    """Render *letters* in a new process, and return the last one's seconds."""
    return float(run_python(ROOT, "-m", letters_subprocess.__name__, engine, *letters))


def _page_streams(letter: Path) -> list[bytes]:
    pages = PdfFileReader(io.BytesIO((letter / "ours.pdf").read_bytes())).root["/Pages"]["/Kids"]
    return [page.get_object()["/Contents"].data for page in pages]


def pages_in(pdf: bytes) -> int:
    return int(PdfFileReader(io.BytesIO(pdf)).root["/Pages"]["/Count"])


def _check_pdfs(letter: Path, count: int) -> None:
    """Assert that a column of our PDF has every work, and that typst's has the same pages, within 10 %."""
    streams = _page_streams(letter)
    texts_by_x = Counter(x for stream in streams for x in re.findall(rb"BT 1 0 0 1 ([\d.]+) ", stream))
    with_headings = range(count, count + 2 * len(streams) + 1)  # Each page has one in each language.
    assert any(total in with_headings for total in texts_by_x.values()), (
        len(streams),
        texts_by_x.most_common(5),
    )
    typst_pages = pages_in((letter / "typst.pdf").read_bytes())
    assert abs(typst_pages - len(streams)) <= bool(count) + len(streams) // 10, (typst_pages, len(streams))


# --- Example letters ---


def example(count: int, number: int = 0) -> tuple[dict[str, Any], bytes]:
    """Return the record and schedule of a bilingual letter of 36 members with *count* works.

    Each *number* gives a different reference and paragraphs, as real letters have. Otherwise typst would
    serve the document from its cache.
    """
    schedule = make_schedule_csv([_make_work(n, MEMBERS[n * len(MEMBERS) // count]) for n in range(count)])
    record = make_projection(members=MEMBERS, schedule=schedule)
    record["schedule"] |= {"works": count, "rows": count}
    record["layout"] = LAYOUT
    record["reference"] = f"FCA-2026-{number + 1:04}"
    record["verify_url"] = f"https://letters.fca.example/verify/{record['reference']}"
    for sections in record["sections"].values():
        for block in (block for section in sections for block in section["blocks"]):
            block["text"] = block["text"][number:] + block["text"][:number]
    return record, schedule


def _make_work(n: int, owner: tuple[str, str, str]) -> list[str]:
    """Return a work with a unique title. Every tenth needs two lines, whatever the total."""
    japanese, english, _ = owner
    title = f"硝子の港 第{n:05}話 〜{japanese[-2:]}の灯〜"
    name = f"Harbour of Glass {n:05}: {'' if n % 10 else 'The Seven Last Lanterns of '}{english.split()[0]}"
    kind = ("tv", "film", "game")[n % 3]
    return [str(n + 1), english, japanese, title, title, name, kind, str(1990 + n % 37), ""]


def copy_typst_assets(folder: Path) -> None:
    """Copy the typst source and the portal's unpacked fonts to *folder*."""
    shutil.copy(Path(__file__).with_suffix(".typ"), folder)
    (folder / "fonts").mkdir()
    for archive in (*FONTS_DIR.glob("Source*.gz"), *FONTS_DIR.glob("*JP-*.gz")):
        (folder / "fonts" / archive.stem).write_bytes(gzip.decompress(archive.read_bytes()))


def prepare_letter(root: Path, count: int, number: int = 0) -> Path:
    """Write each typesetter's input for an `example` to a new folder, and return the folder."""
    record, schedule = example(count, number)
    letter = LayoutContext(record)
    metadata = pdf_letter._build_metadata(letter)
    blocks = {
        "title": metadata.title,
        "head": f"{letter.reference}   {metadata.author}",
        "day": format_western_date(letter.day, letter.main_language),
        "edition": letter.edition,
        "blocks": [
            _block_as_json(block, letter)
            for block in assembly.layout_letter(letter, read_schedule(schedule, escaped=True))
            if not isinstance(block, OptionalPageBreak)
        ],
    }
    folder = root / f"letter-{count}-{number}"
    folder.mkdir()
    (folder / "record.json").write_bytes(canonical_json(record))
    (folder / "schedule.csv").write_bytes(schedule)
    (folder / "blocks.json").write_bytes(json.dumps(blocks, ensure_ascii=False).encode())
    return folder


def _block_as_json(block: Any, letter: LayoutContext) -> dict[str, Any]:
    """Convert one of the portal's layout blocks to the JSON that ``letters.typ`` reads.

    Typst breaks paragraphs and tables itself. It gets the lines of any other block already positioned.
    """
    if isinstance(block, PageBreak):
        return {"kind": "page"}
    data = {"before": block.before, "after": block.after, "keep": block.keep}
    if not isinstance(block, TextBlock | tables.TableBlock):
        canvas = _RecordingCanvas(pdf_letter._build_metadata(letter))
        heights = block.measure(letter.frame.width)
        block.draw(canvas, 0, 0, 0, len(heights))
        return data | {"kind": "placed", "height": sum(heights), "lines": canvas.lines}
    look = block if isinstance(block, TextBlock) else block.look
    data |= {"style": look.style.style, "language": look.style.language}
    data |= {"size": look.size, "leading": look.leading}
    if isinstance(block, TextBlock):
        text = f"{block.label} {block.text}".lstrip()
        data |= {"left": block.indent, "right": block.narrow, "align": block.align}
        return data | {"kind": "words", "text": text, "tag": block.tag, "justify": block.justify}
    return data | {
        "kind": "rows",
        "pad": look.pad,
        "gutter": look.gutter,
        "widths": [column.width for column in block.columns],
        "heads": [column.head for column in block.columns],
        "rows": [
            {"title": row.title, "note": row.note}
            if isinstance(row, tables.GroupHeading)
            else [getattr(cell, "text", cell) for cell in row]
            for row in block.rows
        ],
    }


class _RecordingCanvas(PdfCanvas):
    """A canvas that records the text of a self-drawing block, such as the letterhead."""

    lines: tuple[dict[str, Any], ...] = ()

    def text(self, x, y, runs, size, **_):
        text = "".join(glyph.text for run in runs for glyph in run.glyphs)
        font = runs[0].face.name if runs else ""
        style = "sans" if "Sans" in font else "serif-bold" if "Bold" in font else "serif"
        self.lines += ({"x": x, "y": y, "text": text, "size": size, "style": style},)
