"""Benchmark uploading, showing and issuing a finished PDF (Linux)."""

import multiprocessing
import random
import re
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from html import unescape
from pathlib import Path

from PIL import Image

from portal import db
from portal.config.settings import ROOT
from portal.drafting.imports.reader import import_file
from portal.drafting.service import LetterView
from portal.signoffs.requests.service import request_signature
from tests.bench.issuer import Issuer, open_issuer
from tests.bench.measurement import Attempts, Goal, Row, time_call
from tests.bench.release import compile_sources
from tests.support.scenarios.link_signer import Signer
from tests.support.signoffs.requests import EMAIL

WORDS = "our members ask the ministry to review harbour fees and publish its evidence before any increase"
PARAGRAPHS_PER_PAGE = 6
WORDS_PER_PARAGRAPH = 80


def rows(folder: Path, *, trial: bool) -> Iterator[Row]:
    """Measure in one warm installation. Each letter has a new text, so that no cache can help."""
    few, many, times = (1, 2, 1) if trial else (10, 100, 7)
    compile_sources(ROOT)
    # The generators' memory must not count as the application's.
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
        typed, short, long = (
            list(pool.map(partial(write, folder, pages), range(times + 1)))
            for write, pages in ((_write_markdown, few), (_write_pdf, few), (_write_pdf, many))
        )
        two_pages = pool.submit(_write_pdf, folder, 2, times + 1).result()
        scan = pool.submit(_write_scan, folder, many).result()
    with open_issuer(folder / "data") as issuer:
        run = partial(_time_letter, issuer)
        run(typed.pop())  # Load the modules and fonts.
        run(short.pop())
        scan_note = f"a file of {scan.stat().st_size >> 20} MiB"
        for goal, path, note in ((Goal.pdf_memory, long.pop(), ""), (Goal.scan_memory, scan, scan_note)):
            yield Row(goal, Attempts([_measure_memory(partial(run, path))], "MB"), 512, note=note)
        turns = [list(map(run, paths)) for paths in zip(typed, short, long, strict=True)]
        typed_times, short_times, long_times = (
            {step: Attempts([seconds[step] for seconds in runs]) for step in runs[0]}
            for runs in zip(*turns, strict=True)
        )
        yield Row(Goal.pdf_issue, short_times["issue"], 1.5, "the same text, typed", typed_times["issue"])
        for goal, step in ((Goal.long_pdf_upload, "upload"), (Goal.long_pdf_issue, "issue")):
            yield Row(goal, long_times[step], 10, f"{few} pages", short_times[step])
        yield Row(Goal.pdf_pictures, Attempts([_weigh_pictures(issuer, two_pages)], "KB"), 600)


def _upload(issuer: Issuer, path: Path) -> LetterView:
    return issuer.create_letter(import_file(path.read_bytes(), path.name), "Ministry of Examples")


def _time_letter(issuer: Issuer, path: Path) -> dict[str, float]:
    """Return the seconds to upload the file, and to reserve and seal both editions."""
    started = time.perf_counter()
    letter = _upload(issuer, path)
    upload = time.perf_counter() - started
    issuer.approve(letter)
    return {"upload": upload, "issue": time_call(partial(issuer.issue, letter))}


def _weigh_pictures(issuer: Issuer, path: Path) -> float:
    """Return the kilobytes of all images on the page that a personal link opens."""
    round_ = issuer.open_round(_upload(issuer, path))
    db.run(
        request_signature,
        issuer.staff,
        round_id=round_.id,
        member_id=issuer.coalition.signatories[0].member_id,
        name="Aoki Ren",
        email=EMAIL,
        language="en",
    )
    signer = Signer(issuer)
    sources = set(re.findall(r'<img[^>]*\ssrc="(/[^"]+)', signer.client.get(signer.path).text))
    images = [signer.client.get(unescape(source)) for source in sources]
    assert [image.mimetype for image in images].count("image/webp") == 2, sources
    return sum(len(image.data) for image in images) / 1000


def _measure_memory(work: Callable[[], object]) -> float:
    """Return the most MB that this process and its children hold together during *work*."""
    own, peak = Path("/proc/self"), 0.0
    (own / "clear_refs").write_text("5")  # Resets VmHWM, the peak resident size.
    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(work)
        while not future.done():
            with suppress(FileNotFoundError, ProcessLookupError):  # A child has just ended.
                children = sum(_read_megabytes(child, "VmHWM") for child in _list_children(own))
                peak = max(peak, _read_megabytes(own, "VmRSS") + children)
            time.sleep(0.005)
        future.result()
    assert peak > 0
    return max(peak, _read_megabytes(own, "VmHWM"))


def _list_children(process: Path) -> list[Path]:
    """Return the sandboxes. A child that has not yet started its program only shares its parent's memory."""
    pids = [pid for path in process.glob("task/*/children") for pid in path.read_text().split()]
    return [Path("/proc", pid) for pid in pids if b"\0portal." in Path("/proc", pid, "cmdline").read_bytes()]


def _read_megabytes(process: Path, field: str) -> float:
    match = re.search(rf"{field}:\s*(\d+)", (process / "status").read_text())
    return int(match[1]) * 1024 / 1e6 if match else 0


def _compose_pages(count: int, seed: int) -> list[str]:
    generator = random.Random(seed)

    def compose_paragraph() -> str:
        return " ".join(generator.choices(WORDS.split(), k=WORDS_PER_PARAGRAPH)).capitalize() + ".\n\n"

    return ["".join(compose_paragraph() for _ in range(PARAGRAPHS_PER_PAGE)) for _ in range(count)]


def _write_markdown(folder: Path, pages: int, seed: int) -> Path:
    path = folder / f"{pages}-{seed}.md"
    path.write_text("# Harbour fees\n\n" + "".join(_compose_pages(pages, seed)))
    return path


def _write_pdf(folder: Path, pages: int, seed: int) -> Path:
    """Write a tagged PDF with an embedded font, as a word processor does."""
    import typst

    path = folder / f"{pages}-{seed}.pdf"
    source = "#pagebreak()\n".join(_compose_pages(pages, seed))
    path.write_bytes(typst.compile(source.encode(), ignore_system_fonts=True))
    return path


def _write_scan(folder: Path, pages: int) -> Path:
    """Write A4 pages of noise at 150 dpi. A hundred are just within the size limit."""
    path = folder / "scan.pdf"
    first, *rest = (Image.effect_noise((310, 438), 20).resize((1240, 1754)) for _ in range(pages))
    first.save(path, save_all=True, append_images=rest, resolution=150, quality=42)
    return path
