"""Render letters in a process that loads only one typesetter.

``python -m tests.bench.letters_subprocess ours|typst FOLDER…`` renders the letter in each folder (see
`letters.prepare_letter`), and prints the seconds for the last one.
"""

import json
import sys
import time
from collections.abc import Callable
from functools import cache
from pathlib import Path

LONG = 50_000
"""Schedule size in bytes above which typst writes no tags.

The portal tags a long schedule per page. Typst could only tag it per cell, which is much more work.
"""


def ours(folder: Path) -> Callable[[], bytes]:
    """Return a function that renders the letter in *folder* with the portal's typesetter."""
    record = json.loads((folder / "record.json").read_bytes())
    schedule = (folder / "schedule.csv").read_bytes()
    return lambda: render_new_letter(record, schedule)


def render_new_letter(record: dict, schedule: bytes) -> bytes:
    """Render a letter without the table cells that an earlier attempt has wrapped."""
    from portal.letters.pdf.letter import render_letter_pdf
    from portal.lib.pdf.tables import _wrap_cell

    _wrap_cell.cache_clear()
    return render_letter_pdf(record, schedule)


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


def main(engine: str, *folders: str) -> None:
    for folder in map(Path, folders):
        render = {"ours": ours, "typst": typst}[engine](folder)
        started = time.perf_counter()
        pdf = render()
        elapsed = time.perf_counter() - started
        (folder / f"{engine}.pdf").write_bytes(pdf)
    print(elapsed)


if __name__ == "__main__":
    main(*sys.argv[1:])
