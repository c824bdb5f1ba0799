"""Enter the portal as each audience would, and fetch everything that its pages link to."""

import re
import time
from collections import deque
from collections.abc import Iterable, Iterator, Mapping

import lxml.html
from flask import Flask
from flask.testing import FlaskClient
from werkzeug.test import TestResponse

from portal import db
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.members.seats.service import add_seat
from tests.support.actors import system_now
from tests.support.audit.contents import read_emails
from tests.support.client import CODE_PATTERN, Page, get_form, read_form
from tests.support.crawl import SimilarUrlFilter, resolve_local_url
from tests.support.factories import make_account
from tests.support.sessions import client_for, ensure_authenticator
from tests.support.tiers import PATIENCE
from tests.support.worker import run_worker

_NOT_CRAWLED = re.compile(r"/(static|help|inbox|sign-in|styleguide|account|api/docs)\b")
"""These say nothing about a case, apart from the test inbox and the demo's list of accounts."""
_ONLY_IN_FULL = re.compile(r"\?|\.(pdf|png|docx|xlsx|zip)$|^/(log|members|revisions|signoffs)\b|/works/")
"""Filtered views, files that are slow to make, and the details of a company's own data."""
_MAX_SIMILAR_PAGES = 12
_POLL_SECONDS = 0.2


def crawl(
    client: FlaskClient, starts: Iterable[str], *, full: bool, skip: str | None = None
) -> Iterator[tuple[str, TestResponse]]:
    """Yield the URL and response of *starts* and of whatever they lead to. If *full*, also run exports.

    URLs that contain the pattern *skip* are left out.
    """
    queue, url_filter = deque(starts), SimilarUrlFilter(_MAX_SIMILAR_PAGES)
    exports = set()
    while queue:
        url = queue.popleft()
        if skip and re.search(skip, url):
            continue
        if _NOT_CRAWLED.match(url) or (not full and _ONLY_IN_FULL.search(url)) or not url_filter.takes(url):
            continue
        response = client.get(url, buffered=True)
        yield url, response
        targets = [response.location] if response.location else []
        if response.mimetype == "text/html" and response.status_code == 200:
            page = lxml.html.fromstring(response.text)
            targets += page.xpath("//a/@href")
            for form in page.xpath("//form[@method='post'][contains(@action, '/bundle')]") if full else ():
                if form.action not in exports:
                    exports.add(form.action)
                    targets.append(client.post(form.action, data=read_form(form)).location or url)
                    run_worker(client.application)
        origin = client.application.extensions["rensho-settings"].base_url
        queue += filter(None, (resolve_local_url(url, target.removeprefix(origin)) for target in targets))


def build_urls(app: Flask, values: Mapping[str, object], *, plain: bool = False) -> list[str]:
    """Return each GET route that *values* can fill, linked or not. *plain* adds those without arguments."""
    return [
        rule.build({key: values[key] for key in rule.arguments})[1]
        for rule in app.url_map.iter_rules()
        if "GET" in rule.methods and (plain or rule.arguments) and rule.arguments <= values.keys()
    ]


def enter_by_link(app: Flask, email: str, link: str) -> FlaskClient:
    """Open a personal link and, if it offers a code, enter that."""
    client, outbox = FlaskClient(app), app.extensions["rensho-settings"].outbox_dir
    page = client.get(link)
    if page.status_code != 200 or 'name="task"' not in page.text:
        return client
    sent = len(read_emails(outbox))
    page = _submit(client, page, "task", "view")
    if page.status_code != 200 or 'name="email_code"' not in page.text:
        return client  # The mailbox has had its quota of codes.
    for _ in range(int(PATIENCE / _POLL_SECONDS)):
        run_worker(app)
        new = "\n".join(mail.body for mail in read_emails(outbox)[sent:] if mail.to == email)
        if code := re.search(CODE_PATTERN, new):
            page = _submit(client, page, "email_code", code[1])
            assert page.history, f"The code for {email} was not accepted: {page.status}"
            return client
        time.sleep(_POLL_SECONDS)  # A running server's worker may have taken the email.
    raise AssertionError(f"No code was sent to {email}")


def _submit(client: FlaskClient, page: TestResponse, name: str, value: str) -> TestResponse:
    form = get_form(Page(page).html.xpath("//main//*[@name=$name]", name=name)[-1])
    data = read_form(form) | {name: value}
    return client.post(form.action or page.request.path, data=data, follow_redirects=True)


def enter_by_account(app: Flask, member_id: str) -> FlaskClient:
    """Give a member a new account, as staff may at any time, and sign in with it."""
    person = make_account(f"{new_id()}@reader.example", "Robin Reader")
    ensure_authenticator(person.id)
    roles = [Role.manager, Role.contributor]
    seat = db.run(add_seat, system_now(), person_id=person.id, member_id=member_id, roles=roles, title={})
    return client_for(app, person.id, seat.id)
