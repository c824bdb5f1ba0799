"""Format benchmark results as Markdown, with a description of the machine."""

import os
import platform
import re
import sqlite3
import subprocess
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from importlib.metadata import version
from pathlib import Path

from deploy.loopback import find_program
from portal.config import ROOT
from tests.bench.measurement import Attempts, Row

PARTS = {
    "letters": "Letters", "seals": "Sealing and verifying", "works": "Works", "pages": "The ten main pages",
    "votes": "Votes and the log", "processes": "Start and memory",
}  # fmt: skip
"""The benchmark modules and their headings."""
PACKAGES = ("flask", "sqlalchemy", "psycopg", "gunicorn", "reportlab", "pyhanko", "typst", "python-calamine")
HEAD = "| work | measured | against | ratio | goal | |\n|---|---|---|---|---|---|"


def line(row: Row) -> str:
    """Format a table row. A missed goal links to its documented reason, if any."""
    against, ratio = (f"{row.against}: {row.theirs}", row.result) if row.theirs else ("", "")
    goal = verdict = ""
    if row.goal is not None:
        goal = f"{'≥' if row.at_least else '≤'} {Attempts([row.goal], row.result.unit)}"
        anchor = re.sub(r"[^\w -]", "", row.limit.lower()).replace(" ", "-")
        verdict = "met" if row.is_met else f"[missed](performance.md#{anchor})" if row.limit else "**MISSED**"
    return f"| {row.work} | {row.ours} | {against} | {ratio} | {goal} | {verdict} |"


def page(parts: Mapping[str, Sequence[Row]]) -> str:
    """Return the content of docs/benchmarks.md."""
    goals = [row for rows in parts.values() for row in rows if row.goal is not None]
    begins = (
        f"# Benchmarks\n\nWritten by `make bench` on {datetime.now(UTC):%Y-%m-%d}: "
        f"{sum(row.is_met for row in goals)} of {len(goals)} goals are met.\n"
        "[Performance](performance.md) says where the time goes, and why the others are missed.\n\n"
        "Figures are medians, with the least and the most in brackets. Both sides of a ratio are measured in turn.\n"
        f"The database is SQLite unless a row says otherwise.\n\n{_machine()}"
    )
    tables = ("\n".join([f"## {PARTS[name]}\n", HEAD, *map(line, rows)]) for name, rows in parts.items())
    return "\n\n".join([begins, *tables]) + "\n"


def _machine() -> str:
    named = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    postgres = subprocess.check_output([find_program("postgres"), "--version"], cwd=ROOT, text=True).split()[
        2
    ]
    return (
        f"- {named[1] if named else platform.machine()}, {os.cpu_count()} cores, {memory:.0f} GiB, {platform.system()}\n"
        f"- Python {platform.python_version()}, SQLite {sqlite3.sqlite_version}, PostgreSQL {postgres}\n"
        f"- {', '.join(f'{name} {version(name)}' for name in PACKAGES)}"
    )
