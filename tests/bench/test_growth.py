"""Count statements and rows directly after a write: neither may grow with the association."""

from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.audit import jobs as audit_jobs
from portal.audit import log
from portal.core.assurance import Assurance
from portal.jobs.registry import JobRegistry, Lane
from portal.notifications import jobs as mail_jobs
from portal.notifications import outbox
from portal.rehearsal import scenario
from portal.signoffs.tally import get_verdict
from tests.bench.association import PAGES, Size, count_page_queries, open_installation
from tests.bench.link_load import _send_letter
from tests.bench.query_counter import QueryCounts, count_queries
from tests.faults.coalition import acting, build_coalition
from tests.support.actors import anonymous_actor
from tests.support.client import hidden_fields, read_defaults
from tests.support.queued_mail import read_secret
from tests.support.sessions import restore_step_up
from tests.support.signoffs.requests import latest_token

FEW, MANY = Size(52, 700), Size(80, 1_000)
"""Both fill a page of fifty members, and one of fifty works."""
STATEMENT_LIMITS = {
    "staff home": 34,
    "status": 45,
    "member home": 45,
    "works": 26,
    "members": 18,
    "signing page by link": 20,
    "signing page, signed in": 49,
    "public page": 12,
}
"""The statements that a page may run. Any other page may run 15."""
SIGNATURE_STATEMENT_LIMIT = 170
"""A first signature by link: two pages, two posts, and the worker's two emails and two checkpoints.

Depending on the log's size, appending to it needs one statement fewer.
"""
MAX_ROWS_PER_MEMBER = {"status": 1, "members": 3}
"""The rows that a page may read per member, when half of the members have answered.

Status reads every company's name, to sort them. Members reads every company's contact, users and invitations,
to compute and filter the invitation states.
"""


def count_all_queries(app, association) -> dict[str, QueryCounts]:
    results, coalition = count_page_queries(app, association), association.coalition
    actor = acting(coalition.signatories[-1])
    with count_queries() as results["verdict"]:
        db.read(lambda session, _actor: get_verdict(session, coalition.vote, actor.at), actor)
    with count_queries() as results["signing"]:
        scenario.approve_round(actor, coalition.vote)
    return results


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("associations")


@pytest.fixture(scope="module")
def counts(folder):
    results = []
    for size in (FEW, MANY):
        with open_installation(folder, size) as (app, association):
            results.append(count_all_queries(app, association))
    return results


@pytest.mark.integration
@pytest.mark.parametrize("name", PAGES)
def test_main_pages_stay_within_sql_statement_budget_after_a_write(counts, name):
    statements = [by_page[name].statements for by_page in counts]
    assert 0 < min(statements) <= max(statements) <= STATEMENT_LIMITS.get(name, 15), statements


@pytest.mark.integration
@pytest.mark.parametrize("name", [*PAGES, "verdict", "signing"])
@pytest.mark.undisturbed
def test_sql_statement_count_does_not_grow_with_member_count(counts, name):
    few, many = (by_name[name] for by_name in counts)
    assert few.statements == many.statements


@pytest.mark.integration
@pytest.mark.parametrize("name", [*PAGES, "verdict"])
def test_rows_read_grow_only_within_per_member_allowance(counts, name):
    few, many = (by_name[name] for by_name in counts)
    # The signing page searches the letter for the signer's own titles; the signer is a large member.
    own_works = MANY.of(MANY.members - 1) - FEW.of(FEW.members - 1) if name.startswith("signing page") else 0
    assert many.rows - few.rows <= own_works + MAX_ROWS_PER_MEMBER.get(name, 0) * (MANY.members - FEW.members)


@pytest.mark.parametrize("database", ["sqlite"], indirect=True)
@pytest.mark.undisturbed
def test_whole_signature_with_its_emails_and_log_entries_stays_within_sql_statement_budget(app):
    restore_step_up(app)
    installation = app.extensions["rensho-installation"]
    _send_letter(build_coalition(app, companies=3, assurance=Assurance.standard), 2)
    link, client, jobs = f"/sign/{latest_token()}", app.test_client(), JobRegistry()
    mail_jobs.register_jobs(jobs)
    audit_jobs.register_jobs(jobs, installation.log_key, installation.attesters)
    worker = jobs.create_worker(Lane.mail, Lane.fast)
    worker.drain()
    client.environ_base["REMOTE_ADDR"] = "192.0.2.1"  # A local visitor's pages also look for the test inbox.
    with count_queries() as first_half:
        answer = read_defaults(client.get(link).text) | {"title": "Counsel", "task": "", "naming": "public"}
        fields = hidden_fields(client.post(link, data=answer).text)
    fields["email_code"] = read_secret("signoffs/code")["code"]
    with count_queries() as second_half:
        worker.run_once(datetime.now(UTC) + timedelta(seconds=1))
        page = client.post(f"{link}/code", data=fields, follow_redirects=True).text
        worker.run_once(datetime.now(UTC) + timedelta(seconds=2))
    assert "Your answer has been recorded." in page
    assert not db.read(outbox.get_mail_backlog, anonymous_actor()).waiting
    assert db.fetch(log.get_latest_checkpoint).size == db.fetch(log.get_log_size)
    assert first_half.statements + second_half.statements <= SIGNATURE_STATEMENT_LIMIT
