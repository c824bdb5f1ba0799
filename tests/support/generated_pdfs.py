"""Committed PDFs may be outdated between releases (see "Releases" in CONTRIBUTING.md)."""

from pathlib import Path

from portal.config.settings import ROOT
from portal.help.guide_builder import read_pdf_identifier


def assert_current_at_release(committed: Path, built: bytes) -> None:
    """Require a content digest in both PDFs, and the same one unless there are unreleased changes."""
    digests = {read_pdf_identifier(built), read_pdf_identifier(committed.read_bytes())}
    assert "" not in digests, f"{committed.name} has no content digest"
    if "(unreleased)" not in (ROOT / "CHANGELOG.md").read_text("utf-8"):
        assert len(digests) == 1, f"{committed.name} is outdated; run make guides examples"
