"""An action is atomic when each of its statements, including COMMIT, fails in turn.

These tests cover the use cases that produce a letter, one form, and the plugin behind ``make faults``.
In the soak, test_every_form.py covers every form on both databases.
"""

import io
from contextlib import suppress
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError

from portal import db
from portal.core.actor import system_actor
from portal.core.ids import new_id
from portal.letters.issuance import service as issuance
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.rounds.opening import open_round
from tests.faults import disks, routes
from tests.faults.every_use_case import KINDS, FaultInjector, Ledger, use_cases
from tests.faults.failure_injection import fail_each, inject_failures
from tests.support.arguments import make_submitted
from tests.support.databases import copy_postgres_template
from tests.support.scenario import CONSENTS
from tests.support.sessions import client_for


@pytest.mark.integration
def test_use_cases_from_vote_to_issue_are_atomic_when_any_statement_fails(
    database, make_scenario, installation
):
    """Each use case commits nothing while its statements fail in turn, and then succeeds."""
    now = datetime.now(UTC)
    scenario = make_scenario(2, officers=1, at=now)
    staff, counts = scenario.staff, {}
    with inject_failures() as failer:

        def run_with_failures(name, use_case, actor, **arguments):
            counts[name], result = fail_each(failer, lambda: db.run(use_case, actor, **arguments))
            return result

        scenario.round = run_with_failures(
            "open a vote",
            open_round,
            staff,
            letter_id=scenario.letter_id,
            rule="1/2",
            deadline=now + timedelta(days=14),
        )
        for member in scenario.member_ids[:1]:
            run_with_failures(
                "sign off",
                submit_signoff,
                scenario.signatories[member],
                submitted=make_submitted(
                    round_id=scenario.round.id,
                    decision="approve",
                    displayed_digests=scenario.shown(member),
                    key=new_id(),
                    consents=CONSENTS,
                ),
            )
        scenario.round = run_with_failures("close signing", close_round, staff, round_id=scenario.round.id)
        digests = {
            "revision_digest": scenario.round.revision_digest,
            "frame_digest": scenario.round.frame_digest,
        }
        run_with_failures(
            "countersign",
            countersign_letter,
            scenario.officers[0],
            round_id=scenario.round.id,
            **digests,
        )
        run_with_failures(
            "reserve",
            issuance.reserve_issue,
            staff,
            letter_id=scenario.letter_id,
            installation=installation,
            accept_empty_annex=True,
        )
    print(f"{sum(counts.values())} statements failed, no partial commits: {counts}")
    assert all(count > 10 for count in counts.values())


@pytest.mark.integration
def test_exhibit_form_is_atomic_with_a_clear_error_when_any_statement_fails(tmp_path, make_scenario):
    """The response is a clear error or a true success, even if the database stays unreachable."""
    with disks.installed(tmp_path / "portal") as installation:
        scenario = make_scenario(1, officers=1, at=datetime.now(UTC))
        client, at = (
            client_for(installation.app, scenario.staff.person_id, disks.seat_of(scenario.staff.person_id)),
            "2026-11-01T09:00",
        )
        installation.app.config["WTF_CSRF_ENABLED"] = False  # CSRF has its own tests.

        def send():
            fields = {"title_en": "Hero", "captured_at": at, "file": (io.BytesIO(b"hero"), "a.txt")}
            return client.post(f"/campaigns/{scenario.campaign_id}/exhibits/new", data=fields)

        results, snapshot = routes.RouteFaultResults(), routes.Snapshot.of(installation.database)
        with inject_failures() as failer:
            routes.fail_each("a new exhibit", send, snapshot, failer, results)
            for nth in range(1, results.failed - 1, 7):  # The last two are for the cookie, after the commit.
                failer.begin(nth, lasting=True)
                results.violations += routes.find_response_problems(send(), set(), {"exhibit"}, "")
    print(f"{results.failed} statements failed, {len(results.violations)} violations")
    assert results.failed > 15
    assert results.violations == []


@pytest.mark.postgres
@pytest.mark.parametrize(
    ("flaw", "violation"), [(None, None), ("commits", "partly committed"), ("swallows", "succeeded despite")]
)
@pytest.mark.soak
def test_fault_injector_reports_early_commits_and_swallowed_database_errors(
    sqlite_database, request, tmp_path, flaw, violation
):
    def use_case(session, _actor):
        session.execute(sa.text("INSERT INTO log_head VALUES (1, 0) ON CONFLICT DO NOTHING"))
        if flaw == "commits":
            session.commit()
        with suppress(DBAPIError if flaw == "swallows" else ()):
            session.execute(sa.text("UPDATE log_head SET size = size + 1"))

    use_case.__module__ = "portal.made_up"
    ledger = Ledger(tmp_path / "ledger")
    injector = FaultInjector(ledger, copy_postgres_template(request))
    injector.needs_twin = flaw is None
    with injector.installed():
        db.run(use_case, system_actor(datetime.now(UTC)))
    injector.twin.dispose()
    if flaw:
        assert violation in str(ledger.failed("violations"))
        return
    assert not ledger.failed("violations")
    for kind in KINDS:
        (failed,) = ledger.failed(kind).values()
        assert {"INSERT", "UPDATE", "COMMIT"} <= {statement.split()[1] for statement in failed}


@pytest.mark.soak
def test_fault_injector_discovers_use_cases_of_pages_worker_and_api():
    names = {name.removeprefix("portal.") for name in use_cases()}
    assert {
        "signoffs.answers.service.submit_signoff",
        "api.webhooks.delivery.enqueue_webhooks",
        "api.v1.rounds.open_round",
    } <= names
