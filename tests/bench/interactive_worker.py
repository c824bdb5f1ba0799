"""Repeat one action on request: ``interactive_worker.py ACTION FOLDER NUMBER…``.

Prints a line when it is ready, then one measurement as JSON for each line that it reads.
`tests.bench.interactive` also runs the previous release's copy, so keep the arguments and the output.
"""

import gc
import json
import re
import sys
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import lxml.html
import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.core.actor import system_actor
from portal.core.assurance import Assurance
from portal.notifications import mailer
from portal.notifications.models import Message
from portal.signoffs import service as signoffs
from portal.signoffs.rounds.closing import abandon_letter, cancel_round
from portal.works.claims.open_count import refresh_claim_counts
from tests.bench import association, link_load
from tests.bench.measurement import time_call
from tests.bench.query_counter import commit_unrelated_write, count_queries
from tests.faults.coalition import Coalition, acting, build_coalition, open_new_portal
from tests.support.client import hidden_fields, read_defaults
from tests.support.sessions import client_for

Measurements = Iterator[dict[str, float]]


def _load_page(app: Flask, coalition: Coalition, path: str) -> Measurements:
    """Load a page as staff, each time after a write."""
    refresh_claim_counts(system_actor(datetime.now(UTC)))  # As the worker does within 30 seconds.
    client = client_for(app, coalition.staff.person_id, coalition.staff.seat_id)
    client.get(path)
    commit_unrelated_write(db.get_database())
    with count_queries() as counts:
        client.get(path)
    while True:
        commit_unrelated_write(db.get_database())
        started = time.perf_counter()
        response = client.get(path, buffered=True)
        seconds = time.perf_counter() - started
        assert response.status_code == 200, (path, response.status_code)
        yield {"s": seconds, "statements": counts.statements}


def _load_letter_list(app: Flask, companies: int, issued: int) -> Measurements:
    """Load Letters with nothing but issued letters, which every member has signed."""
    coalition = build_coalition(app, companies=companies, assurance=Assurance.standard)
    # The open letter would be on the first page of a short list, but not of a long one.
    staff = acting(coalition.staff)
    letter_id = db.fetch(signoffs.get_round_unchecked, coalition.vote).letter_id
    db.run(cancel_round, staff, round_id=coalition.vote, reason="Not needed.")
    db.run(abandon_letter, staff, letter_id=letter_id)
    for _ in range(issued):
        association.publish_letter(app, coalition)
    page = client_for(app, staff.person_id, coalition.staff.seat_id).get("/").text
    assert len(lxml.html.fromstring(page).findall(".//ul[@class='letters']/li")) == issued
    return _load_page(app, coalition, "/")


def _read_secret(template: str, address: str) -> dict[str, str]:
    query = sa.select(Message.secret).where(Message.template == template, Message.recipient == address)
    with db.get_database().readers() as session:
        return mailer.get_mailer().decrypt(session.scalars(query).one())


def _sign_by_link(app: Flask, companies: int) -> Measurements:
    """Go from the link to the receipt, for each company in turn."""

    def sign(number: int) -> None:
        client, address = app.test_client(), link_load._get_address(number)
        client.environ_base["REMOTE_ADDR"] = f"192.0.2.{number + 1}"
        link = re.search(r"/sign/[\w-]+", str(_read_secret("signoffs/request", address)))[0]
        answer = read_defaults(client.get(link).text)
        answer |= {"title": "Counsel", "task": "", "naming": "public"}
        fields = hidden_fields(client.post(link, data=answer).text)
        fields["email_code"] = _read_secret("signoffs/code", address)["code"]
        assert (
            "Your answer has been recorded."
            in client.post(f"{link}/code", data=fields, follow_redirects=True).text
        )

    coalition = build_coalition(app, companies=3, assurance=Assurance.standard)
    link_load._send_letter(coalition, companies)
    for number in range(companies):
        yield {"s": time_call(partial(sign, number))}


ACTIONS = {"list": _load_letter_list, "sign": _sign_by_link}


def main(action: str, folder: str, *numbers: str) -> None:
    Path(folder).mkdir(exist_ok=True)
    with open_new_portal(folder) as app:
        measurements = ACTIONS[action](app, *map(int, numbers))
        next(measurements)  # Load the templates and fonts.
        gc.collect()
        gc.freeze()  # As wsgi.py does.
        print("ready", flush=True)
        for _ in sys.stdin:
            print(json.dumps(next(measurements)), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
