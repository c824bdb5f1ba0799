"""Background jobs and user tasks for works lists."""

from __future__ import annotations

from portal.jobs.registry import JobRegistry, Lane
from portal.lib.storage.store import FileStore
from portal.tasks.runner import Work
from portal.works import exports, tasks
from portal.works import service as works
from portal.works.submissions import changes


def register_jobs(jobs: JobRegistry) -> None:
    jobs.add_handler(Lane.slow, works.INDEX, works.indexer)
    jobs.add_handler(Lane.slow, works.TELL, works.tell_of_claims)


def get_task_handlers(temp_files: FileStore) -> dict[str, Work]:
    return {
        tasks.READ: tasks.reader(temp_files),
        tasks.CONFIRM: tasks.confirm,
        tasks.SUBMIT: tasks.submit,
        tasks.LOOK: tasks.look,
        tasks.REMARKS: tasks.remarker(temp_files),
        exports.EXPORT: exports.exporter(temp_files),
        changes.CHANGES: changes.writer(temp_files),
    }
