"""Read the repository's own files: migrations, deployment files and generated PDFs."""

import re
from pathlib import Path

from portal.config.settings import ROOT
from portal.help.guide_builder import read_pdf_identifier

VERSIONS = sorted((ROOT / "migrations" / "versions").glob("*.py"))


DEPLOY = ROOT / "deploy"


def read_deploy_file(name: str) -> str:
    return (DEPLOY / name).read_text("utf-8")


def read_instructions(name: str) -> list[tuple[str, str]]:
    """Return a container file's instructions and their arguments, with continued lines joined."""
    lines = re.sub(
        r"\\\n", "", "\n".join(raw for raw in read_deploy_file(name).splitlines() if not raw.startswith("#"))
    )
    return [tuple(line.split(" ", 1)) for line in lines.splitlines() if line.strip()]


def assert_current_at_release(committed: Path, built: bytes) -> None:
    """Require a content digest in both PDFs, and the same one unless there are unreleased changes."""
    digests = {read_pdf_identifier(built), read_pdf_identifier(committed.read_bytes())}
    assert "" not in digests, f"{committed.name} has no content digest"
    if "(unreleased)" not in (ROOT / "CHANGELOG.md").read_text("utf-8"):
        assert len(digests) == 1, f"{committed.name} is outdated; run make guides examples"
