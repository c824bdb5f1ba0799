"""``make licences``: list the licence of each runtime dependency in docs/licences.md.

Licences are read from the installed packages that requirements.txt pins. One that is not in `ACCEPTED` fails
this command and its test, so that someone reviews it before the package is added.
"""

from __future__ import annotations

import re
import sys
from importlib.metadata import PackageMetadata, metadata
from typing import Final

from portal.config import ROOT

TABLE: Final = ROOT / "docs" / "licences.md"
ACCEPTED: Final = frozenset(
    {
        "0BSD", "Apache-2.0", "BSD-2-Clause", "BSD-3-Clause", "ISC", "LGPL-2.1-or-later", "LGPL-3.0-only",
        "LGPL-3.0-or-later", "MIT", "MIT-0", "MIT-CMU", "MPL-2.0", "PSF-2.0", "Unlicense", "Zlib",
    }
)  # fmt: skip
"""SPDX identifiers. LGPL and MPL libraries are used unmodified and are replaceable, as their terms ask."""
LEGACY_NAMES: Final = {
    "MIT License": "MIT", "MIT": "MIT", "Apache Software License": "Apache-2.0", "Apache-2.0": "Apache-2.0",
    "Apache License 2.0": "Apache-2.0", "BSD-2-Clause": "BSD-2-Clause", "BSD-3-Clause": "BSD-3-Clause",
    "BSD License": "BSD-3-Clause", "Mozilla Public License 2.0 (MPL 2.0)": "MPL-2.0",
    "Python Software Foundation License": "PSF-2.0", "The Unlicense (Unlicense)": "Unlicense",
    "GNU Library or Lesser General Public License (LGPL)": "LGPL-3.0-or-later",
    "GNU Lesser General Public License v2 or later (LGPLv2+)": "LGPL-2.1-or-later",
}  # fmt: skip
"""Legacy licence names, mapped to SPDX identifiers."""
OVERRIDES: Final = {"pyasn1-modules": "BSD-2-Clause"}
"""Packages whose metadata is vaguer than their licence text. Any other "BSD License" has three clauses."""


def list_pinned_packages() -> list[str]:
    """Return the names of the packages in requirements.txt."""
    return re.findall(r"^([A-Za-z0-9_.-]+)==", (ROOT / "requirements.txt").read_text("utf-8"), re.MULTILINE)


def licence_of(about: PackageMetadata) -> str | None:
    """Return a package's SPDX expression, or None if it is missing or not recognised."""
    if expression := about.get("License-Expression") or OVERRIDES.get(about["Name"]):
        return expression
    kinds = [
        name.rpartition(" :: ")[2]
        for name in about.get_all("Classifier", [])
        if name.startswith("License ::")
    ]
    given = kinds or [about.get("License") or ""]
    identifiers = [LEGACY_NAMES.get(name) for name in given]
    return " AND ".join(sorted(set(identifiers))) if None not in identifiers else None


def is_accepted(expression: str | None) -> bool:
    """Return True if every required licence is accepted. Of alternatives (OR), one is enough."""
    if expression is None:
        return False
    return all(
        any(licence.strip("() ") in ACCEPTED for licence in part.split(" OR "))
        for part in expression.split(" AND ")
    )


def render_licences_page() -> str:
    """Return the Markdown page."""
    lines = [
        "# Licences of what the portal runs with",
        "",
        "Made by `make licences` from the packages themselves. Their full texts are installed with them, in",
        "`.venv/lib/python3*/site-packages/*.dist-info`. Scripts, styles and typefaces: `static/vendor/VENDOR.toml`,",
        "`portal/lib/pdf/text/faces/FACES.toml`. Why some are accepted and others not: `tests/devtools/licences.py`.",
        "",
        "| package | licence |",
        "|---|---|",
        *(
            f"| [{name}](https://pypi.org/project/{name}/) | {licence_of(metadata(name))} |"
            for name in list_pinned_packages()
        ),
    ]
    return "\n".join(lines) + "\n"


def main() -> int:
    """Write the page. Return 1 if a licence is not accepted."""
    refused = [name for name in list_pinned_packages() if not is_accepted(licence_of(metadata(name)))]
    for name in refused:
        sys.stderr.write(f"{name}: {licence_of(metadata(name)) or 'says no licence that is known'}\n")
    TABLE.write_text(render_licences_page(), "utf-8")
    return int(bool(refused))


if __name__ == "__main__":
    sys.exit(main())
