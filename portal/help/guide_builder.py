"""``make guides``: the printable guides in static/guides, from their texts and the pictures in docs/pictures.

A guide's PDF carries a digest of all that is drawn in it as its identifier, so that a test can tell whether
the committed file is still what texts and pictures make.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Callable
from datetime import date
from functools import partial
from pathlib import Path
from typing import Final

from portal.config import ROOT
from portal.core.paths import STATIC_DIR
from portal.help import markdown
from portal.help.guide_pdf import Shown, leaflet
from portal.letters.pdf.page_template import WIDTH
from portal.lib.pdf.images import Unusable, read_png

FOLDER: Final = STATIC_DIR / "guides"
PICTURES: Final = ROOT / "docs" / "pictures"
GUIDES: Final = ("member", "staff")
DAY: Final = date(2026, 11, 26)
"""The day as of which the texts are right: printed on them, and their PDFs' date."""

_IN_FIGURES: Final = re.compile(r"(?P<name>[a-z-]+)(?P<phone>@phone)?(?:#(?P<top>\d+)-(?P<bottom>\d+))?")
_PHONE: Final = WIDTH * 0.4


class NoPicture(Exception):  # noqa: N818 - reads as what happened
    """A picture that a guide shows is missing or cannot be printed; says which, and what to do."""


def candidates(name: str, screen: str, language: str) -> list[str]:
    """The files that show this page, the best first: in the reader's language, else in another one."""
    return [
        f"{name}.{language}.{screen}.light.png",
        f"{name}.{language}.{screen}.png",
        f"{name}.{screen}.png",
        f"{name}.en.{screen}.light.png",
        f"{name}.{language}.png",
        f"{name}.png",
    ]


_ABOUT: Final = 90
"""So many pixel lines from the one that is named a picture may end."""


def picture(reference: str, language: str, folder: Path = PICTURES) -> Shown:
    """The picture that a text names: ``name``, ``name@phone``, ``name#0-900`` (from and to which pixel line).

    It ends between two things on the page, near the line that is named, and cuts through none.
    Raises `NoPicture`.
    """
    found = _IN_FIGURES.fullmatch(reference)
    if found is None:
        raise NoPicture(f"“{reference}” does not name a picture; write name, name@phone or name#0-900.")
    screen = "phone" if found["phone"] else "desk"
    wanted = candidates(found["name"], screen, language)
    path = next((folder / one for one in wanted if (folder / one).exists()), None)
    if path is None:
        raise NoPicture(
            f"A guide shows the picture {wanted[0]}, and {folder.name}/ has neither it nor one like it. "
            "Run: make pictures"
        )
    try:
        read = read_png(path.read_bytes())
    except Unusable as error:
        raise NoPicture(f"{path.name} cannot be printed: {error}. Run: make pictures") from error
    top, bottom = (int(found["top"]), int(found["bottom"])) if found["top"] else (0, read.height)
    # What stands on the page may have grown or shrunk by a line since the text was written.
    near = [line for line in read.blank_lines() if abs(line - bottom) <= _ABOUT] if found["top"] else []
    bottom = min(near, key=lambda line: abs(line - bottom), default=bottom)
    part = (min(top / read.height, 0.9), min(bottom / read.height, 1.0))
    return Shown(read, part, _PHONE if found["phone"] else WIDTH)


def make(guide: str, language: str, pictures: Callable[[str], Shown] | None = None) -> bytes:
    """The PDF of one guide. Raises `NoPicture`, `portal.help.markdown.BadText`, ValueError."""
    text = markdown.load(f"guide-{guide}", language)
    return leaflet(text, language, DAY, pictures or partial(picture, language=language))


def identifier(pdf: bytes) -> str:
    """The digest that a PDF of the paper room carries of all that is drawn in it; empty if it has none."""
    found = re.search(rb"/ID\s*\[<([0-9a-f]{32})>", pdf)
    return found[1].decode() if found else ""


def file_name(guide: str, language: str) -> str:
    """Such as ``member.ja.pdf``."""
    return f"{guide}.{language}.pdf"


def main() -> int:
    """Write all guides; the exit status."""
    FOLDER.mkdir(parents=True, exist_ok=True)
    for guide in GUIDES:
        for language in markdown.languages(f"guide-{guide}"):
            try:
                data = make(guide, language)
            except (NoPicture, markdown.BadText, ValueError) as error:
                sys.stderr.write(f"{guide}.{language}: {error}\n")
                return 1
            path = FOLDER / file_name(guide, language)
            path.write_bytes(data)
            sys.stdout.write(f"{path.relative_to(ROOT)}, {len(data) // 1024} KB\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
