"""Rensho: one letter, written, approved and sent under the names of all who agreed."""

import zoneinfo

__version__ = "3.0.0"

# Read only the pinned tzdata package. The system's zone files, which come first by default, may be old.
zoneinfo.reset_tzpath([])
