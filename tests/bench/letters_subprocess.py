"""One letter in a process of its own, which loads nothing but its typesetter: for cold starts and memory.

``python -m tests.bench.letters_subprocess ours|typst FOLDER…`` sets the letter of each folder (`letters.prepared`),
and prints what the last one took in seconds, and the most memory that the process had in MB.
"""

import json
import resource
import sys
import time
from collections.abc import Callable
from functools import cache
from pathlib import Path

LONG = 50_000
"""Bytes of a schedule above which typst writes no tags. The portal tags such a one page by page; typst
could only do so cell by cell, which is much more work."""


def ours(folder: Path) -> Callable[[], bytes]:
    from portal.letters.pdf.letter import letter_pdf

    record = json.loads((folder / "record.json").read_bytes())
    schedule = (folder / "schedule.csv").read_bytes()
    return lambda: letter_pdf(record, schedule)


def typst(folder: Path) -> Callable[[], bytes]:
    compiler, tagged = _compiler(folder.parent), (folder / "schedule.csv").stat().st_size < LONG
    return lambda: compiler.compile(
        sys_inputs={"letter": folder.name}, pdf_standards="a-3a" if tagged else "a-3b", pdf_tags=tagged
    )


@cache
def _compiler(root: Path):
    from typst import Compiler, Fonts

    fonts = Fonts(include_system_fonts=False, include_embedded_fonts=False, font_paths=[root / "fonts"])
    return Compiler(root / "letters.typ", font_paths=fonts)


def megabytes() -> float:
    """The most that this process had. On Linux `getrusage` would count what its parent had, too."""
    status = Path("/proc/self/status")
    if status.exists():
        return int(status.read_text().partition("VmHWM:")[2].split()[0]) / 1024
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024**2


def main(who: str, *folders: str) -> None:
    for folder in map(Path, folders):
        work = {"ours": ours, "typst": typst}[who](folder)
        begun = time.perf_counter()
        pdf = work()
        taken = time.perf_counter() - begun
        (folder / f"{who}.pdf").write_bytes(pdf)
    print(taken, megabytes())


if __name__ == "__main__":
    main(*sys.argv[1:])
