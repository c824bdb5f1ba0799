"""Prometheus metrics are correct across processes and on both databases, and require the token."""

import os
import re
import subprocess
import sys
from datetime import timedelta

import pytest
from prometheus_client.parser import text_string_to_metric_families

from portal import db
from portal.audit import log
from portal.config.settings import ROOT
from portal.core.actor import system_actor
from portal.core.errors import NotFound
from portal.jobs import queue
from portal.jobs.queue import Backlog
from portal.notifications import outbox
from portal.ops.monitoring.metrics import MetricsRecorder, get_use_case_label
from tests.support.actors import system_now
from tests.support.app import create_test_app
from tests.support.factories import make_account
from tests.support.sessions import AccountBrowser

TOKEN = "a-token-for-prometheus-" + "7" * 20
pytestmark = pytest.mark.app(migrated=True, metrics_token=TOKEN)


@pytest.fixture(autouse=True)
def isolate_metrics(monkeypatch, tmp_path):
    monkeypatch.setattr(
        "portal.config.settings.SHARED_MEMORY_DIR", tmp_path
    )  # Keep out of the real shared memory.
    yield
    db.set_use_case_observer(None)


def scrape_metrics(app) -> dict[str, float]:
    """Return every sample by name and labels, as Prometheus would parse it."""
    response = app.test_client().get(
        "/metrics", headers={"Authorization": f"Bearer {TOKEN}", "Host": "10.0.0.9"}
    )
    assert response.status_code == 200
    return {
        f"{sample.name}{sorted(sample.labels.items())}": sample.value
        for family in text_string_to_metric_families(response.text)
        for sample in family.samples
    }


def value(samples: dict[str, float], name: str, **labels: str) -> float:
    return samples.get(f"{name}{sorted(labels.items())}", 0.0)


@pytest.mark.variation
@pytest.mark.parametrize(
    "authorization", [None, "Bearer ", f"Bearer {TOKEN}x", f"Basic {TOKEN}", "Bearer é", TOKEN]
)
def test_metrics_are_not_served_without_the_correct_token(database, tmp_path, authorization):
    headers = {"Authorization": authorization} if authorization else {}
    with_token = (
        create_test_app(tmp_path / "with", metrics_token=TOKEN).test_client().get("/metrics", headers=headers)
    )
    assert (with_token.status_code, with_token.data) == (401, b"")
    without_token = create_test_app(tmp_path / "without").test_client().get("/metrics", headers=headers)
    assert without_token.status_code == 404


def test_metrics_report_requests_use_cases_queues_and_checks(app):
    before = scrape_metrics(app)
    browser = AccountBrowser(app)
    make_account("aya@mizuki.example", "水城 彩")
    browser.post("/reset", email="aya@mizuki.example")
    browser.client.get("/reset/a-token-of-somebody")
    actor = system_actor(system_now().at - timedelta(minutes=5))
    db.run(lambda s, a: queue.enqueue_job(s, "test", "1", {}, a.at), actor)
    db.run(lambda s, a: queue.enqueue_job(s, "test", "2", {}, a.at + timedelta(days=1)), actor)
    db.run(lambda s, a: log.append(s, a, "jobs:test:done", "x", {}), actor)
    db.run(
        lambda s, a: outbox.enqueue_message(
            s, a, key="1", to="aya@mizuki.example", language="en", template="t", context={}
        ),
        system_actor(actor.at - timedelta(minutes=5)),
    )

    def refuse(_session, _actor):
        raise NotFound

    with pytest.raises(NotFound):
        db.run(refuse, actor)
    samples = scrape_metrics(app)

    def increase(name: str, **labels: str) -> float:
        return value(samples, name, **labels) - value(before, name, **labels)

    assert increase("rensho_request_seconds_count", method="POST", route="/reset", status="303") == 1
    assert (
        increase("rensho_request_seconds_bucket", method="POST", route="/reset", status="303", le="+Inf") == 1
    )
    assert increase("rensho_request_seconds_count", method="GET", route="/reset/<token>", status="404") == 1
    assert (
        increase("rensho_use_cases_total", use_case="identity.people.service.create_person", outcome="done")
        == 1
    )
    label = "tests.ops.monitoring.test_metrics.test_metrics_report_requests_use_cases_queues_and_checks"
    assert increase("rensho_use_cases_total", use_case=label, outcome="not-found") == 1
    assert value(samples, "rensho_queue_waiting", queue="jobs") == 2  # One job sends the reset link.
    assert value(samples, "rensho_queue_waiting", queue="mail") == 1
    assert 300 <= value(samples, "rensho_queue_oldest_seconds", queue="jobs") < 400
    assert 600 <= value(samples, "rensho_queue_oldest_seconds", queue="mail") < 700
    assert increase("rensho_log_entries", which="all") >= 1
    assert value(samples, "rensho_check", check="database") == 1
    assert "rensho_rounds[('state', 'open')]" in samples
    assert value(samples, "rensho_seal_seconds_bucket", le="+Inf") == 0
    assert not re.search(r"@|mizuki|水城|aya|a-token|[0-9a-f]{32}", str(samples))


@pytest.mark.variation
def test_metrics_are_still_served_when_the_database_is_unreachable(app):
    db.set_database(db.Database("sqlite:////nowhere/none.db"))
    samples = scrape_metrics(app)
    assert value(samples, "rensho_check", check="database") == 0
    assert "rensho_rounds[('state', 'open')]" not in samples


RECORDER_SCRIPT = """
import sys
from pathlib import Path
from portal.ops.monitoring.metrics import MetricsRecorder
made = MetricsRecorder(Path(sys.argv[1]))
for _ in range(int(sys.argv[2])):
    made.request("GET", "/", 200, 0.01)
print("counted", flush=True)
sys.stdin.read()
"""


@pytest.mark.integration
def test_metrics_are_summed_across_running_and_exited_processes(tmp_path):
    def start_recorder(times: int) -> subprocess.Popen:
        process = subprocess.Popen(
            [sys.executable, "-c", RECORDER_SCRIPT, tmp_path / "m", str(times)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env={**os.environ, "PYTHONPATH": str(ROOT)},
        )
        assert process.stdout.readline() == b"counted\n"
        return process

    def end(process: subprocess.Popen) -> None:
        process.communicate()

    def total() -> float:
        text = MetricsRecorder(tmp_path / "m").render({}).decode()
        return float(re.search(r"rensho_request_seconds_count\{.*\} (\S+)", text)[1])

    first, second = start_recorder(3), start_recorder(4)
    assert total() == 7
    end(first)
    assert total() == 7
    third = start_recorder(1)
    assert total() == 8
    end(second)
    end(third)
    end(start_recorder(2))
    assert len(list((tmp_path / "m").glob("*.db"))) == 1  # All had ended, so counting restarted.


def test_sealing_durations_are_exported_as_a_histogram(monkeypatch, installation):
    monkeypatch.setattr(
        "portal.letters.metrics.list_sealing_durations", lambda _session, _actor: (0.4, 2.5, 7200.0)
    )
    text = (
        MetricsRecorder(installation.settings.metrics_dir)
        .render({"database": True, "migrations": True})
        .decode()
    )
    samples = dict(re.findall(r'rensho_seal_seconds_bucket\{le="(\S+)"\} (\S+)', text))
    assert samples["1.0"] == "1.0"
    assert samples["2.5"] == samples["3600.0"] == "2.0"
    assert samples["+Inf"] == "3.0"
    assert "rensho_seal_seconds_sum 7202.9" in text


def test_empty_queues_report_zero_backlog_and_use_case_label_is_dotted_path(database):
    empty = Backlog(0, timedelta(0), 0)
    assert (
        db.read(queue.get_job_backlog, system_now())
        == db.read(outbox.get_mail_backlog, system_now())
        == empty
    )
    assert get_use_case_label(log.append) == "audit.log.append"
