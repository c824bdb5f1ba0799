"""Build the PDF guides in static/guides from their texts and docs/pictures (``make guides``).

Each PDF's identifier is a digest of its content, so that a test can detect when a committed file is out of
date.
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
"""The date as of which the texts are accurate. It is printed in the guides and used as the PDF date."""

_IN_FIGURES: Final = re.compile(r"(?P<name>[a-z-]+)(?P<phone>@phone)?(?:#(?P<top>\d+)-(?P<bottom>\d+))?")
_PHONE: Final = WIDTH * 0.4


class NoPicture(Exception):  # noqa: N818 - named for the condition that it reports
    """A guide's screenshot is missing or unusable. The message names it and says how to fix it."""


def candidates(name: str, screen: str, language: str) -> list[str]:
    """Return the possible file names of a screenshot, best first: those in *language* before the others."""
    return [
        f"{name}.{language}.{screen}.light.png",
        f"{name}.{language}.{screen}.png",
        f"{name}.{screen}.png",
        f"{name}.en.{screen}.light.png",
        f"{name}.{language}.png",
        f"{name}.png",
    ]


_ABOUT: Final = 90
"""How far a crop may be moved from the requested row, in pixels."""


def picture(reference: str, language: str, folder: Path = PICTURES) -> Shown:
    """Load the screenshot *reference*: ``name``, ``name@phone`` or ``name#0-900`` (a range of pixel rows).

    The crop ends at a blank row near the requested one, so that it does not cut through content. Raises
    `ScreenshotError`.
    """
    match = _IN_FIGURES.fullmatch(reference)
    if match is None:
        raise NoPicture(f"“{reference}” does not name a picture; write name, name@phone or name#0-900.")
    screen = "phone" if match["phone"] else "desk"
    file_names = candidates(match["name"], screen, language)
    path = next((folder / file for file in file_names if (folder / file).exists()), None)
    if path is None:
        raise NoPicture(
            f"A guide shows the picture {file_names[0]}, and {folder.name}/ has neither it nor one like it. "
            "Run: make pictures"
        )
    try:
        image = read_png(path.read_bytes())
    except Unusable as error:
        raise NoPicture(f"{path.name} cannot be printed: {error}. Run: make pictures") from error
    top, bottom = (int(match["top"]), int(match["bottom"])) if match["top"] else (0, image.height)
    # The page may have grown or shrunk by a line since the guide was written.
    near = [line for line in image.blank_lines() if abs(line - bottom) <= _ABOUT] if match["top"] else []
    bottom = min(near, key=lambda line: abs(line - bottom), default=bottom)
    part = (min(top / image.height, 0.9), min(bottom / image.height, 1.0))
    return Shown(image, part, _PHONE if match["phone"] else WIDTH)


def make(guide: str, language: str, pictures: Callable[[str], Shown] | None = None) -> bytes:
    """Build one guide's PDF. Raises `ScreenshotError`, `markdown.MarkdownError` or ValueError."""
    text = markdown.load(f"guide-{guide}", language)
    return leaflet(text, language, DAY, pictures or partial(picture, language=language))


def identifier(pdf: bytes) -> str:
    """Return the content digest in the ``/ID`` of a PDF from `portal.lib.pdf`, or an empty string."""
    match = re.search(rb"/ID\s*\[<([0-9a-f]{32})>", pdf)
    return match[1].decode() if match else ""


def file_name(guide: str, language: str) -> str:
    """Return a guide's file name, such as ``member.ja.pdf``."""
    return f"{guide}.{language}.pdf"


def main() -> int:
    """Write all guides and return the exit status."""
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
