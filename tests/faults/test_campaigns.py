"""Fault campaigns lose no acknowledged work, and their audit detects work that is missing.

The full campaigns are scripts (docs/testing.md, "Fault injection"). `make soak` runs long versions here.
"""

import shutil
import signal
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from deploy.loopback import list_child_pids, wait_until
from portal.audit.keys import load_or_make_signer
from portal.audit.signed_note import sign_checkpoint
from portal.core.ids import new_id
from tests.faults import failover, full_disk, hosts, kill, load
from tests.faults.coalition import build_coalition, open_portal
from tests.faults.workload import (
    AcknowledgedWork,
    SimulatedUsers,
    audit_work,
    count_delivered_files,
    finish_pending_jobs,
)
from tests.support.programs import require_program
from tests.support.tiers import SOAK

pytestmark = [pytest.mark.slow, pytest.mark.timeout(7200 if SOAK else 600)]
ON_BOTH_DATABASES = pytest.mark.parametrize(
    "kind", ["sqlite", pytest.param("postgres", marks=pytest.mark.postgres)]
)


@pytest.mark.soak
def test_workload_audit_reports_lost_duplicated_and_corrupt_work(
    tmp_path: Path, sqlite_template: Path
) -> None:
    shutil.copy(sqlite_template, tmp_path / "rensho.db")
    with open_portal({"RENSHO_DATA": str(tmp_path), "RENSHO_SECRET_KEY": "x" * 40}) as app:
        coalition, work = (
            build_coalition(app, companies=3),
            AcknowledgedWork(),
        )
        assert audit_work(
            app, coalition, work, count_delivered_files(tmp_path)
        ).lost  # No email has been sent yet.
        finish_pending_jobs(app)
        delivered = count_delivered_files(tmp_path)
        assert audit_work(app, coalition, work, delivered).is_clean
        delivered.popitem()
        delivered[new_id()] = 2
        work.signed[new_id()], work.issued[coalition.vote] = new_id(), new_id()
        key = load_or_make_signer(tmp_path / "keys/log.seed", "localhost:8000/log")
        work.checkpoints.add(sign_checkpoint(key.signer, 3, b"\1" * 32))
        audit = audit_work(app, coalition, work, delivered)
    assert [entry.split()[0] for entry in audit.lost] == ["sign-off", "message", "letter"]
    assert (len(audit.doubled), audit.repeated) == (1, 1)
    assert audit.broken == ("the checkpoint over 3 entries belongs to another log",)


@pytest.mark.soak
@pytest.mark.skipif(sys.platform != "linux", reason="processes are found in /proc")
@ON_BOTH_DATABASES
def test_killing_processes_loses_no_acknowledged_work(kind: str) -> None:
    require_program("nginx")
    kills = 500 if SOAK else 3
    killed, work, audit = kill.run_kills(kind, kills)
    print(killed, work, audit, sep="\n")
    assert killed.total() == kills
    assert audit.is_clean, audit


@pytest.mark.soak
@pytest.mark.postgres
@pytest.mark.parametrize("silent", [True, False] if SOAK else [True])
def test_database_failover_loses_no_work_and_ends_within_the_downtime_limit(silent: bool) -> None:
    require_program("nginx")
    require_program("minio")
    outage, work, audit = failover.run_failover(
        5 if SOAK else 2, silent=silent and hosts.can_create_namespaces()
    )
    print(outage, work, audit, sep="\n")
    assert audit.is_clean, audit
    assert outage.away <= failover.MAX_DOWNTIME


@pytest.mark.soak
@ON_BOTH_DATABASES
def test_full_disk_rejects_writes_and_loses_no_acknowledged_work(kind: str) -> None:
    require_program("nginx")
    if not full_disk.can_mount_disk():
        pytest.skip("mounting a file system requires root")
    rejected, work, audit = full_disk.run_full_disk(kind, 5 if SOAK else 1)
    print(f"{rejected} rejected", work, audit, sep="\n")
    assert rejected
    assert audit.is_clean, audit


@pytest.mark.soak
@pytest.mark.postgres
def test_network_partitions_lose_no_acknowledged_work() -> None:
    require_program("nginx")
    require_program("minio")
    if not hosts.can_create_namespaces():
        pytest.skip("network namespaces require root and the program ip (apt install iproute2)")
    cuts = 30 if SOAK else 3
    partitions, work, audit = hosts.run_partitions(cuts, seconds=40 if SOAK else 4, letters=10 if SOAK else 1)
    print(partitions, work, audit, sep="\n")
    assert len(partitions) == cuts
    assert audit.is_clean, audit


@pytest.mark.postgres
class TestHealthyTopology:
    """These tests share one topology, which takes longer to start than either takes to run."""

    @pytest.fixture(scope="class")
    @staticmethod
    def running() -> Iterator[SimulatedUsers]:
        require_program("nginx")
        with load.portal(8) as users:
            yield users

    @pytest.fixture
    def users(self, running: SimulatedUsers) -> SimulatedUsers:
        return SimulatedUsers(running.topology, running.app, running.coalition)

    @pytest.mark.soak
    def test_load_causes_no_errors_and_verify_page_stays_fast_during_a_flood(
        self, users: SimulatedUsers
    ) -> None:
        """Throughput depends on the machine, so it is printed and not asserted."""
        measured, work, audit = load.sign_offs(users, 30 if SOAK else 2)
        verify_times, statuses = load.verify_page(users, 30 if SOAK else 3, slow=200, flood=4)
        print(measured, work, audit, verify_times, statuses, sep="\n")
        assert not work.again
        assert audit.is_clean, audit
        assert 429 in statuses, "password guessing was not rate limited"
        assert verify_times.ms(0.5) < 1000  # The script checks p95; here other tests may be running.

    @pytest.mark.soak
    def test_no_request_fails_while_web_nodes_reload(self, users: SimulatedUsers) -> None:
        with users.working() as work:
            topology = users.topology
            users.await_everybody()
            for name in ("web1", "web2"):
                master = topology.processes[name]
                old_pids = set(list_child_pids(master.pid))
                master.send_signal(signal.SIGHUP)
                wait_until(name, lambda old_pids=old_pids: not old_pids & topology.living())
                users.await_everybody()
        print(work)
        assert not work.again
