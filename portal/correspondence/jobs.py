"""The user task that exports a case file."""

from __future__ import annotations

from portal.correspondence.escalation import case_file
from portal.letters.installation import Installation
from portal.tasks.runner import Work


def get_task_handlers(installation: Installation) -> dict[str, Work]:
    return {case_file.CASE_FILE: case_file.filer(installation)}
