"""Import members through the pages and print the measurements: ``member_import_worker.py FOLDER COUNT``.

`tests.bench.member_import` runs this file on the checkout and on a release, so it may import only what both have.
"""

import gc
import io
import json
import random
import string
import sys
import time
from unittest import mock

import lxml.html

from portal import db
from portal.core.assurance import Assurance
from portal.members.people.colleagues import list_colleagues
from tests.faults.coalition import build_coalition, open_portal
from tests.support.sessions import client_for


def _make_sheet(count: int) -> bytes:
    """Use random letters, so that the sheet compresses no better than a real one."""
    generator, lines = random.Random(count), ["Company,Contact,Job title,Email"]

    def make_word(length: int) -> str:
        return "".join(generator.choices(string.ascii_lowercase, k=length))

    for company in [make_word(10) for _ in range(count)]:
        for first, last in [(make_word(5), make_word(7)) for _ in range(3)]:
            lines.append(f"{company} Ltd,{first} {last},Director,".title() + f"{first}@{company}.example")
    return "\n".join(lines).encode()


def _preview(client, sheet: bytes):
    token = lxml.html.fromstring(client.get("/members/import").text).xpath("//*[@name='csrf_token']/@value")[
        0
    ]
    response = client.post(
        "/members/import", data={"csrf_token": token, "file": (io.BytesIO(sheet), "m.csv")}
    )
    assert response.status_code == 200
    return response


def _measure(client, sheet: bytes) -> dict[str, float]:
    """Return the seconds for both pages, the CPU seconds spent writing, and the KB of a second preview."""
    writes, run = [], db.run

    def timed_run(*args, **options):
        started = time.process_time()
        result = run(*args, **options)
        writes.append(time.process_time() - started)
        return result

    started = time.perf_counter()
    form = lxml.html.fromstring(_preview(client, sheet).text).get_element_by_id("import")
    with mock.patch.object(db, "run", timed_run):
        assert client.post(form.action, data=dict(form.form_values(), copy_all="1")).status_code == 303
    total = time.perf_counter() - started
    return {"total": total, "writing": sum(writes), "preview": len(_preview(client, sheet).data) / 1000}


def main(folder: str, count: int) -> None:
    with open_portal({"RENSHO_DATA": folder, "RENSHO_SECRET_KEY": "x" * 40}) as app:
        db.run_migrations(db.get_database())
        staff = build_coalition(
            app.extensions["rensho-house"], companies=3, assurance=Assurance.standard
        ).staff
        client = client_for(app, staff.person_id, staff.seat_id)
        _measure(client, _make_sheet(1))  # Load the modules and templates.
        gc.freeze()  # As wsgi.py does.
        print(json.dumps(_measure(client, _make_sheet(count))))
        assert sum(map(len, db.fetch(list_colleagues).values())) == 2 * (count + 1)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))
