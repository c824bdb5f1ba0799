"""The background task that compares a campaign's submitted works with a published list."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass
from datetime import date
from typing import Any, Final

from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.member_emails import notify_people
from portal.core.actor import Actor, require_permission
from portal.core.digest import digest_of
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.tasks import service as tasks
from portal.works.claims.emails import list_answering_people
from portal.works.fields.work import WorkRow
from portal.works.published_lists import service
from portal.works.published_lists.matching import Match, MatchKind, compare
from portal.works.published_lists.reading import read_list
from portal.works.submissions.latest import get_latest_submissions
from portal.works.submissions.service import load_rows_by_submission

CHECK_TASK: Final = "works.check"


@dataclass(frozen=True)
class ListUpload:
    """A published list in the temporary file store. ``published_on`` is an ISO 8601 date."""

    campaign_id: str
    name: str
    source: str
    published_on: str
    file_digest: str


def enqueue_check(session: Session, act: Actor, *, upload: ListUpload) -> str:
    """Enqueue the comparison and return the task ID."""
    require_permission(act, Permission.works_accept)
    return tasks.enqueue_task(
        session,
        act,
        kind=CHECK_TASK,
        key=f"{CHECK_TASK}:{digest_of(asdict(upload))}",
        title=msg("Check works against “%(name)s”", name=upload.name),
        steps=(
            tasks.TaskStep(msg("Read file")),
            tasks.TaskStep(msg("Compare works"), 9, tasks.ProgressUnit.rows),
        ),
        payload=asdict(upload),
        onward=tasks.NextLink(f"/campaigns/{upload.campaign_id}/works/published-list", msg("View results")),
        given=upload.file_digest,
    )


def make_check_handler(files: tasks.TempFileStore) -> tasks.TaskHandler:
    """Return the task handler. It holds no lock while comparing; the final transaction saves the results."""

    def run(act: Actor, payload: Mapping[str, Any], progress: tasks.TaskProgress) -> tasks.TaskResult:
        progress.step(0)
        rows = read_list(files.get(payload["file_digest"]))
        submission_ids, works = db.read(_load_works, act, campaign_id=payload["campaign_id"])
        progress.step(1)
        matches = compare((work for _member_id, _number, work in works), rows, progress)
        found = [_build_found_work(*works[index], match) for index, match in matches.items()]

        def finish(session: Session, act: Actor) -> LazyMessage:
            check = service.Check(
                **{**payload, "published_on": date.fromisoformat(payload["published_on"])},
                id=new_id(),
                row_count=len(rows),
                reading=[notice.message.as_json() for notice in rows.notices],
                submission_ids=submission_ids,
                checked_at=act.at,
            )
            service.save_check(session, act, check=check, found=found)
            _notify_members(session, act, check)
            return msg(
                "Works checked: %(works)s. Matches, including possible ones: %(found)s.",
                works=len(works),
                found=len(found),
            )

        return tasks.TaskResult(finish)

    return run


def _load_works(
    session: Session, _act: Actor, *, campaign_id: str
) -> tuple[dict[str, str], list[tuple[str, int, WorkRow]]]:
    """Return the latest submissions' IDs by member, and each work with its member and its number."""
    ids = {key: submission.id for key, submission in get_latest_submissions(session, campaign_id).items()}
    rows = load_rows_by_submission(session, list(ids.values()))
    return ids, [(key, number, work) for key in ids for number, work in enumerate(rows[ids[key]], 1)]


def _build_found_work(member_id: str, number: int, work: WorkRow, match: Match) -> service.FoundWork:
    by_identifier = match.kind is MatchKind.identifier
    entry = match.line, match.title, match.creators, match.identifier
    return service.FoundWork(member_id, number, service.get_fingerprint(work), by_identifier, *entry)


def _notify_members(session: Session, act: Actor, check: service.Check) -> None:
    """Email the people who can answer, at each member that has unanswered possible matches."""
    for member_id, count in service.count_unanswered(session, check.id).items():
        people = list_answering_people(session, check.campaign_id, member_id)
        context = {"campaign_id": check.campaign_id, "name": check.name, "count": count}
        notify_people(
            session, act, people, template="works/possible_matches", about=check.id, context=context
        )
