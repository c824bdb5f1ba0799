"""Read the instructions of the container file."""

import re

from portal.config.settings import ROOT

DEPLOY = ROOT / "deploy"


def read_deploy_file(name: str) -> str:
    return (DEPLOY / name).read_text("utf-8")


def read_instructions(name: str) -> list[tuple[str, str]]:
    """Return a container file's instructions and their arguments, with continued lines joined."""
    lines = re.sub(
        r"\\\n", "", "\n".join(raw for raw in read_deploy_file(name).splitlines() if not raw.startswith("#"))
    )
    return [tuple(line.split(" ", 1)) for line in lines.splitlines() if line.strip()]
