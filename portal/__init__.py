"""Rensho: one letter, written, approved and sent under the names of all who agreed."""

import sys
import zoneinfo

__version__ = "4.0.0"

if sys.version_info < (3, 15):  # noqa: UP036 - an older Python would report a syntax error in another module
    sys.exit("Rensho needs Python 3.15 or newer: install it (see docs/deployment.md) and use python3.15.")

# Read only the pinned tzdata package. The system's zone files, which come first by default, may be old.
zoneinfo.reset_tzpath([])
