"""The upgrade names the letter in the requests of 0.2, and redirects the links of its export tasks."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.signoffs.models import Round
from portal.signoffs.requests.models import IS_CURRENT, SignatureRequest
from portal.tasks.models import Task


def fetch_rows(query):
    return db.fetch(lambda session: session.execute(query).all())


@pytest.mark.variation
@pytest.mark.parametrize("baseline", ["8d64eb5a"], indirect=True)
def test_requests_for_several_rounds_name_their_letter_and_stay_current(upgraded_database, baseline):
    vote, row = baseline.manifest["revised_vote"], SignatureRequest
    ((letter_id,),) = fetch_rows(sa.select(Round.letter_id).where(Round.id == vote["round"]))
    current = sa.select(row.id).where(row.letter_id == letter_id, row.member_id == vote["member"], IS_CURRENT)
    assert len(fetch_rows(current)) == 2
    db.run_migrations(upgraded_database, "0118", down=True)
    assert set(fetch_rows(sa.select(row.letter_id))) == {(None,)}
    db.run_migrations(upgraded_database)
    letters = fetch_rows(sa.select(row.letter_id, Round.letter_id).join(Round, Round.id == row.round_id))
    assert {stored == expected for stored, expected in letters} == {True}


@pytest.mark.variation
@pytest.mark.parametrize("baseline", ["cbf6230"], indirect=True)
def test_task_link_to_the_board_leads_to_status(upgraded_database, baseline):
    link = {"path": "/campaigns/1f/board", "label": {"id": "Back to overview"}}
    is_changed = Task.id == baseline.manifest["pending_task"]
    db.run_migrations(upgraded_database, "0118", down=True)
    with upgraded_database.write.begin() as connection:
        connection.execute(sa.update(Task).where(is_changed).values(onward=link))
    links = dict(fetch_rows(sa.select(Task.id, Task.onward)))
    assert len(links) > 1
    db.run_migrations(upgraded_database)
    links[baseline.manifest["pending_task"]] = link | {"path": "/campaigns/1f/status"}
    assert dict(fetch_rows(sa.select(Task.id, Task.onward))) == links
