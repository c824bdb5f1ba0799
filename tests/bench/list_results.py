"""Print the CPU seconds of several requests for the results of the check that `list_setup` enqueued."""

import os
import time

from tests.faults.coalition import open_portal
from tests.support.audit.inventory import list_rows
from tests.support.sessions import client_for


def _main() -> None:
    with open_portal(os.environ) as app:
        campaign_id, staff = list_rows("works_check")[0].campaign_id, list_rows("seat", member_id=None)[0]
        client = client_for(app, staff.person_id, staff.id)
        path = f"/campaigns/{campaign_id}/works/published-list"
        assert "Entry in the list" in client.get(path).text
        for _ in range(15):
            started = time.process_time()
            client.get(path)
            print(time.process_time() - started)


if __name__ == "__main__":
    _main()
