"""Compile a checkout's translations at startup. A wheel includes them already compiled."""

import os
from contextlib import suppress
from pathlib import Path

from babel.messages import mofile, pofile

from portal.core.i18n.messages import TRANSLATIONS
from portal.core.paths import IS_CHECKOUT


def compile_catalogues(folder: Path = TRANSLATIONS) -> None:
    """Compile each missing or outdated catalogue, unless the checkout is read-only."""
    for source in folder.glob("*/LC_MESSAGES/messages.po"):
        target = source.with_suffix(".mo")
        if IS_CHECKOUT and (not target.exists() or target.stat().st_mtime < source.stat().st_mtime):
            partial = source.with_suffix(f".{os.getpid()}.mo")  # Several processes may start at once.
            with suppress(OSError):
                with source.open("rb") as po_file, partial.open("wb") as mo_file:
                    mofile.write_mo(mo_file, pofile.read_po(po_file))
                partial.replace(target)
