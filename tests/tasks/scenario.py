"""People with email addresses, a worker and a file store, for background tasks."""

from dataclasses import dataclass, field
from datetime import datetime, timedelta

import sqlalchemy as sa

from portal import db
from portal.core.actor import Actor
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.jobs.worker import Worker
from portal.lib.storage.store import FileStore
from portal.tasks import service as tasks
from portal.tasks.completion import NOTIFY_JOB
from portal.tasks.dto import NextLink, ProgressUnit, TaskFile, TaskStep, TaskView
from portal.tasks.runner import TaskResult, make_notify_handler, make_run_handler
from tests.support.actors import make_actor
from tests.support.factories import AT
from tests.support.rows import insert_actors


@dataclass
class TaskScenario:
    """The actors and file store of a task test.

    ``owner`` and ``other`` belong to different companies, ``colleague`` to the same company as ``owner``, and
    ``staff`` to the association.
    """

    owner: Actor
    colleague: Actor
    other: Actor
    staff: Actor
    files: FileStore
    runs: list[str] = field(default_factory=list)
    work: object = None

    def enqueue(self, actor: Actor, key: str = "k", **kw) -> str:
        options = {
            "kind": "test",
            "title": msg("Import “%(name)s”", name="works.csv"),
            "payload": {"n": 3},
            "steps": (TaskStep(msg("Read file"), 1), TaskStep(msg("Validate rows"), 3, ProgressUnit.rows)),
            "onward": NextLink("/campaigns", msg("View works list")),
            **kw,
        }
        return db.run(tasks.enqueue_task, actor, key=key, **options)

    def get_task(self, actor: Actor, task_id: str) -> TaskView:
        return db.read(tasks.get_task, actor, task_id=task_id)

    def worker(self, work=None) -> Worker:
        handlers = {
            tasks.RUN_JOB: make_run_handler({"test": work or self.export_works}),
            NOTIFY_JOB: make_notify_handler(),
        }
        return Worker(handlers)

    def export_works(self, actor: Actor, payload, progress) -> TaskResult:
        progress.step(0)
        self.runs.append(actor.person_id or "")
        progress.step(1)
        data = b"made"
        file = TaskFile(self.files.put(data), "works.csv", "text/csv", len(data))
        return TaskResult(lambda _session, _actor: msg("%(n)s works exported.", n=payload["n"]), file)

    def messages(self) -> list[tuple]:
        query = sa.text("SELECT recipient, language, template, context FROM message")
        return db.fetch(lambda session: session.execute(query).all())


def make_task_scenario(files: FileStore) -> TaskScenario:
    members = [new_id(), new_id()]
    owner, colleague = (make_actor(Role.contributor, member_id=members[0], at=AT) for _ in range(2))
    other, staff = make_actor(Role.contributor, member_id=members[1], at=AT), make_actor(Role.auditor, at=AT)
    for number, actor in enumerate((owner, colleague, other, staff)):
        email, language = f"p{number}@member.example", "ja" if actor is other else "en"
        insert_actors(actor, name=actor.person_name, email=email, email_key=email, language=language)
    return TaskScenario(owner, colleague, other, staff, files)


def time_after(**kw) -> datetime:
    return AT + timedelta(**kw)
