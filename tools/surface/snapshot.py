"""Store the latest release's API, commands and settings, with one entry on each line."""

import json
from pathlib import Path

from tools.surface.fields import Fields

SNAPSHOT = Path(__file__).with_name("released.json")
Surface = dict[str, dict[str, Fields]]
"""Entries by section and name."""


def load_snapshot() -> Surface:
    surface: Surface = json.loads(SNAPSHOT.read_bytes())
    return surface


def save_snapshot(surface: Surface) -> None:
    sections = [f'"{section}":{{\n{_format_entries(entries)}\n}}' for section, entries in surface.items()]
    SNAPSHOT.write_text("{\n" + ",\n".join(sections) + "\n}\n", encoding="utf-8")


def _format_entries(entries: dict[str, Fields]) -> str:
    encode = json.JSONEncoder(separators=(",", ":"), sort_keys=True).encode
    return ",\n".join(f"{encode(name)}:{encode(entries[name])}" for name in sorted(entries))
