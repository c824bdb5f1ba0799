"""``make licences``: under which licence each package comes that the portal runs with; writes docs/licences.md.

Read from the packages that are installed, for each name that requirements.txt pins. A licence that is not among
`ACCEPTED` stops it, and the test beside it: somebody has to look before a new package is taken.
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
"""SPDX names. A library under the LGPL or MPL is used as it comes, and may be exchanged; so its terms are kept."""
SAID: Final = {
    "MIT License": "MIT", "MIT": "MIT", "Apache Software License": "Apache-2.0", "Apache-2.0": "Apache-2.0",
    "Apache License 2.0": "Apache-2.0", "BSD-2-Clause": "BSD-2-Clause", "BSD-3-Clause": "BSD-3-Clause",
    "BSD License": "BSD-3-Clause", "Mozilla Public License 2.0 (MPL 2.0)": "MPL-2.0",
    "Python Software Foundation License": "PSF-2.0", "The Unlicense (Unlicense)": "Unlicense",
    "GNU Library or Lesser General Public License (LGPL)": "LGPL-3.0-or-later",
    "GNU Lesser General Public License v2 or later (LGPLv2+)": "LGPL-2.1-or-later",
}  # fmt: skip
"""Older ways of saying it, as SPDX names."""
LOOKED_UP: Final = {"pyasn1-modules": "BSD-2-Clause"}
"""Where the package says less than its licence's text. All others that say "BSD License" have three clauses."""


def pinned() -> list[str]:
    """The packages of requirements.txt."""
    return re.findall(r"^([A-Za-z0-9_.-]+)==", (ROOT / "requirements.txt").read_text("utf-8"), re.MULTILINE)


def licence_of(about: PackageMetadata) -> str | None:
    """The SPDX expression of a package; None where it says none, or in words that are not known here."""
    if said := about.get("License-Expression") or LOOKED_UP.get(about["Name"]):
        return said
    kinds = [
        one.rpartition(" :: ")[2] for one in about.get_all("Classifier", []) if one.startswith("License ::")
    ]
    given = kinds or [about.get("License") or ""]
    found = [SAID.get(one) for one in given]
    return " AND ".join(sorted(set(found))) if None not in found else None


def is_accepted(expression: str | None) -> bool:
    """Whether every licence that binds is accepted; of a choice (OR) one is enough."""
    if expression is None:
        return False
    return all(
        any(one.strip("() ") in ACCEPTED for one in part.split(" OR ")) for part in expression.split(" AND ")
    )


def written() -> str:
    """The page."""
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
            for name in pinned()
        ),
    ]
    return "\n".join(lines) + "\n"


def main() -> int:
    """Write the page; the exit code is 1 where a licence is not accepted."""
    refused = [name for name in pinned() if not is_accepted(licence_of(metadata(name)))]
    for name in refused:
        sys.stderr.write(f"{name}: {licence_of(metadata(name)) or 'says no licence that is known'}\n")
    TABLE.write_text(written(), "utf-8")
    return int(bool(refused))


if __name__ == "__main__":
    sys.exit(main())
