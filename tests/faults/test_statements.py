"""Every statement of an act fails once in turn, COMMIT included: the act is done whole, or not at all.

Here are the acts that a letter is made of, as use cases. With RENSHO_SOAK=yes it is every form of the portal
that anybody can send, as a request, on both databases.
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
from portal.signoffs import service as signoffs
from tests.conftest import _postgres
from tests.faults import disks, routes
from tests.faults.every_use_case import KINDS, FaultInjector, Ledger, use_cases
from tests.faults.failure_injection import fail_each, inject_failures
from tests.ops.backup.conftest import house
from tests.signoffs.conftest import stage_of
from tests.signoffs.stage import CONSENTS
from tests.support.sessions import client_for

__all__ = ["house", "stage_of"]


def test_the_acts_of_a_letter(database, stage_of, house):
    """A text, a vote, sign-offs, the officer, the number: each as if nothing had happened, after everything did."""
    now = datetime.now(UTC)
    stage = stage_of(2, officers=1, at=now)
    staff, counts = stage.staff, {}
    with inject_failures() as fault:

        def each(name, use_case, act, **given):
            counts[name], answer = fail_each(fault, lambda: db.run(use_case, act, **given))
            return answer

        stage.round = each(
            "open a vote", signoffs.open_round, staff, letter_id=stage.letter_id, rule="1/2",
            deadline=now + timedelta(days=14),
        )  # fmt: skip
        for member in stage.member_ids[:1]:
            each(
                "sign off", signoffs.submit_signoff, stage.signatories[member], round_id=stage.round.id, decision="approve",
                shown=stage.shown(member), key=new_id(), consents=CONSENTS,
            )  # fmt: skip
        stage.round = each("close the vote", signoffs.close_round, staff, round_id=stage.round.id)
        seen = {"revision_digest": stage.round.revision_digest, "frame_digest": stage.round.frame_digest}
        each("countersign", signoffs.countersign_letter, stage.officers[0], round_id=stage.round.id, **seen)
        each("reserve", issuance.reserve_issue, staff, letter_id=stage.letter_id, house=house)
    print(f"{sum(counts.values())} statements failed, 0 acts half done: {counts}")
    assert all(count > 10 for count in counts.values())


def test_a_form(tmp_path, stage_of):
    """What is answered: a refusal in words, or what was done; also where the database says nothing any more."""
    with disks.installed(tmp_path / "portal") as place:
        stage = stage_of(1, officers=1, at=datetime.now(UTC))
        client, at = (
            client_for(place.app, stage.staff.person_id, disks.seat_of(stage.staff.person_id)),
            "2026-11-01T09:00",
        )
        place.app.config["WTF_CSRF_ENABLED"] = False  # the forms' token has tests of its own

        def send():
            fields = {"title_en": "Hero", "captured_at": at, "file": (io.BytesIO(b"hero"), "a.txt")}
            return client.post(f"/campaigns/{stage.campaign_id}/exhibits/new", data=fields)

        found, snapshot = routes.RouteFaultResults(), routes.Snapshot.of(place.database)
        with inject_failures() as fault:
            routes.fail_each("a new exhibit", send, snapshot, fault, found)
            for nth in range(1, found.failed - 1, 7):  # the last two are for the cookie, when it is done
                fault.begin(nth, lasting=True)
                found.violations += routes.find_response_problems(send(), set(), {"exhibit"}, "")
    print(f"{found.failed} statements failed, {len(found.violations)} violations")
    assert found.failed > 15
    assert found.violations == []


@pytest.mark.postgres
@pytest.mark.parametrize(
    ("flaw", "told"), [(None, None), ("commits", "half done"), ("goes on", "done without")]
)
def test_the_campaign_over_all_use_cases_notices_a_flaw(sqlite_database, request, tmp_path, flaw, told):
    def use_case(session, _act):
        session.execute(sa.text("INSERT INTO log_head VALUES (1, 0) ON CONFLICT DO NOTHING"))
        if flaw == "commits":
            session.commit()
        with suppress(DBAPIError if flaw == "goes on" else ()):
            session.execute(sa.text("UPDATE log_head SET size = size + 1"))

    use_case.__module__ = "portal.made_up"
    ledger = Ledger(tmp_path / "ledger")
    campaign = FaultInjector(ledger, _postgres(request))
    campaign.needs_twin = flaw is None
    with campaign.standing_in():
        db.run(use_case, system_actor(datetime.now(UTC)))
    campaign.twin.dispose()
    if flaw:
        assert told in str(ledger.failed("violations"))
        return
    assert not ledger.failed("violations")
    for kind in KINDS:
        (failed,) = ledger.failed(kind).values()
        assert {"INSERT", "UPDATE", "COMMIT"} <= {one.split()[1] for one in failed}


def test_the_campaign_knows_the_use_cases_of_pages_worker_and_api():
    known = {one.removeprefix("portal.") for one in use_cases()}
    assert {
        "signoffs.answers.service.submit_signoff",
        "api.webhooks.delivery.enqueue_webhooks",
        "api.v1.rounds.open_round",
    } <= known
