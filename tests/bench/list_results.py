"""Print the CPU seconds of several requests for the results of the check that `list_setup` enqueued."""

import os
import time

import sqlalchemy as sa

from portal import db
from tests.faults.coalition import open_portal
from tests.support.sessions import client_for


def _main() -> None:
    with open_portal(os.environ) as app:
        with db.get_database().read.connect() as connection:
            campaign_id = connection.scalar(sa.text("SELECT campaign_id FROM works_check"))
            staff = sa.text("SELECT person_id, id FROM seat WHERE member_id IS NULL ORDER BY id LIMIT 1")
            person_id, seat_id = connection.execute(staff).one()
        client = client_for(app, person_id, seat_id)
        path = f"/campaigns/{campaign_id}/works/published-list"
        assert "Entry in the list" in client.get(path).text
        for _ in range(15):
            started = time.process_time()
            client.get(path)
            print(time.process_time() - started)


if __name__ == "__main__":
    _main()
