"""Import members and print the measurements: ``member_import_worker.py pages|api FOLDER COUNT``.

`tests.bench.member_import` also runs the previous release's copy, so keep the arguments and the output.
"""

import base64
import gc
import io
import json
import random
import string
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from unittest import mock

import lxml.html
from flask import Flask

from portal import db
from portal.api.auth.tokens import create_token
from portal.api.rest.scopes import Scope
from portal.core.assurance import Assurance
from portal.members.people.colleagues import list_colleagues
from tests.faults.coalition import SeatedUser, acting, build_coalition, open_new_portal
from tests.support.client import read_form, require_status, submit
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
    return require_status(submit(client, "/members/import", file=(io.BytesIO(sheet), "m.csv")), 200)


@contextmanager
def _time_writes() -> Iterator[list[float]]:
    """Collect the CPU seconds of each write transaction in the block."""
    writes, run = [], db.run

    def timed_run(*args, **options):
        started = time.process_time()
        result = run(*args, **options)
        writes.append(time.process_time() - started)
        return result

    with mock.patch.object(db, "run", timed_run):
        yield writes


def _count_colleagues() -> int:
    return sum(map(len, db.fetch(list_colleagues).values()))


def _measure_pages(app: Flask, staff: SeatedUser, count: int) -> dict[str, float]:
    """Return the seconds for both pages, the CPU seconds spent writing, and the KB of a second preview."""
    client, sheet = client_for(app, staff.person_id, staff.seat_id), _make_sheet(count)
    colleagues = _count_colleagues()
    started = time.perf_counter()
    form = lxml.html.fromstring(_preview(client, sheet).text).get_element_by_id("import")
    with _time_writes() as writes:
        assert client.post(form.action, data=dict(read_form(form), copy_all="1")).status_code == 303
    total = time.perf_counter() - started
    assert _count_colleagues() == colleagues + 2 * count
    return {"total": total, "writing": sum(writes), "preview": len(_preview(client, sheet).data) / 1000}


def _measure_api(app: Flask, staff: SeatedUser, count: int) -> dict[str, float]:
    """Return the CPU seconds spent writing, which include storing the response for a retry."""
    token = db.run(
        create_token, acting(staff), name="Import", valid_for=timedelta(days=1), scopes=[Scope.members_write]
    )
    client, headers = app.test_client(), {"Authorization": f"Bearer {token.secret}", "Idempotency-Key": "1"}
    sheet = "code,name_en,contact_name,contact_email\n" + "".join(
        f"M{n},Wharf {n} Ltd,Kim Lee,kim@wharf{n}.example\n" for n in range(count, 2 * count)
    )
    body = {"file": {"name": "m.csv", "content": base64.b64encode(sheet.encode()).decode()}}
    body["digest"] = client.post("/api/v1/registry/difference", json=body, headers=headers).json["digest"]
    with _time_writes() as writes:
        response = client.post("/api/v1/registry/import", json=body, headers=headers)
    assert len(response.json["members"]) == count
    return {"writing": sum(writes)}


def main(interface: str, folder: str, count: str) -> None:
    measure = {"pages": _measure_pages, "api": _measure_api}[interface]
    with open_new_portal(folder) as app:
        staff = build_coalition(app, companies=3, assurance=Assurance.standard).staff
        measure(app, staff, 1)  # Load the modules and templates.
        gc.freeze()  # As wsgi.py does.
        print(json.dumps(measure(app, staff, int(count))))


if __name__ == "__main__":
    main(*sys.argv[1:])
