"""The user task that exports a case file."""

from __future__ import annotations

from portal.correspondence.escalation import case_file
from portal.letters.installation import Installation
from portal.tasks.runner import TaskHandler


def get_task_handlers(installation: Installation) -> dict[str, TaskHandler]:
    return {case_file.CASE_FILE_TASK: case_file.make_case_file_handler(installation)}
