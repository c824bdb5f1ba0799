"""A short letter is sealed once, by the request or by a worker, before the request ends."""

from datetime import timedelta
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.jobs import queue
from portal.letters import service as letters
from portal.letters.issuance import service as issuance
from portal.tasks import service as tasks
from tests.support.installations import open_test_installation

pytestmark = pytest.mark.both_databases


@pytest.fixture
def letter(database, make_scenario, tmp_path):
    """Return a letter that is numbered but not yet sealed."""
    installation, scenario = open_test_installation(tmp_path / "installation"), make_scenario()
    scenario.open()
    scenario.carry()
    scenario.countersign()
    actor = scenario.staff
    issue = scenario.reserve(installation, actor)
    return SimpleNamespace(
        actor=actor, id=issue.id, arguments={"issue_id": issue.id, "installation": installation}
    )


def claim_as_worker(letter, after=timedelta(0)):
    actor = system_actor(letter.actor.at + after)
    return db.run(queue.claim_job, actor, owner="worker", kinds=[issuance.SEAL_JOB])


def assert_sealed_and_seen(letter):
    assert db.read(letters.get_issue, letter.actor, letter.id).editions
    assert db.fetch(tasks.find_task_by_key, issuance.get_seal_job_key(letter.id)).seen_at


def test_worker_cannot_take_a_letter_that_the_request_is_sealing(letter, monkeypatch):
    seal, claims = issuance.seal_issue, []

    def seal_while_worker_polls(actor, **arguments):
        claims.append(claim_as_worker(letter))
        seal(actor, **arguments)

    monkeypatch.setattr(issuance, "seal_issue", seal_while_worker_polls)
    issuance.seal_if_quick(letter.actor, **letter.arguments)
    assert claims == [None]
    assert claim_as_worker(letter, 2 * queue.LEASE) is None
    assert_sealed_and_seen(letter)


def test_request_waits_for_a_worker_that_took_the_letter_first(letter, monkeypatch):
    seal, second_seal = issuance.seal_issue, Mock()
    assert claim_as_worker(letter)
    clock = SimpleNamespace(
        monotonic=lambda: 1, sleep=lambda _: seal(system_actor(letter.actor.at), **letter.arguments)
    )
    monkeypatch.setattr(issuance, "time", clock)
    monkeypatch.setattr(issuance, "seal_issue", second_seal)
    issuance.seal_if_quick(letter.actor, **letter.arguments)
    second_seal.assert_not_called()
    assert_sealed_and_seen(letter)


def test_worker_takes_over_from_a_request_that_died(letter, monkeypatch):
    monkeypatch.setattr(issuance, "seal_issue", Mock(side_effect=SystemExit))
    with pytest.raises(SystemExit):
        issuance.seal_if_quick(letter.actor, **letter.arguments)
    assert claim_as_worker(letter, 2 * queue.LEASE).payload == {"issue_id": letter.id}


@pytest.mark.variation
def test_worker_retries_soon_after_the_request_failed_to_seal(letter, monkeypatch):
    monkeypatch.setattr(issuance, "seal_issue", Mock(side_effect=OSError("the disk is full")))
    issuance.seal_if_quick(letter.actor, **letter.arguments)
    assert claim_as_worker(letter, queue.LEASE / 2).attempts == 2
