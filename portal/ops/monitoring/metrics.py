"""Prometheus metrics: the activity of this machine's processes and the state of the database.

Each process counts requests and use cases in its own files, and the process that is scraped sums them (the
client library's multiprocess mode). All other metrics are read from the database on each scrape, so they are
the same on every node and survive restarts. No label identifies a person, company or letter.

Metrics are served on the main port behind a token, because a separate port is easily published by mistake,
and processes cannot share one. The files are under ``/dev/shm`` if possible, because a full disk would kill
the writer. A file lock shows when every process has stopped, since containers reuse process IDs.
"""

import fcntl
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any, Final

from prometheus_client import CollectorRegistry, Counter, Histogram, generate_latest, values
from prometheus_client.core import GaugeMetricFamily, HistogramMetricFamily, Metric
from prometheus_client.multiprocess import MultiProcessCollector
from prometheus_client.registry import Collector
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core.actor import Actor, system_actor
from portal.jobs import queue
from portal.letters import metrics
from portal.notifications import outbox
from portal.signoffs import metrics as vote_metrics

_REQUEST_BUCKETS: Final = (0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0)
_SEAL_BUCKETS: Final = (1.0, 2.5, 5.0, 10.0, 30.0, 60.0, 300.0, 3600.0)


class MetricsRecorder:
    """The metrics of this process, stored in *folder*, which all processes on the machine share."""

    def __init__(self, folder: Path) -> None:
        self._lock_file = _lock_metrics_dir(folder)
        self._folder = folder
        os.environ["PROMETHEUS_MULTIPROC_DIR"] = str(folder)  # Read by prometheus_client.
        values.ValueClass = values.MultiProcessValue()  # type: ignore[no-untyped-call]  # prometheus_client does not annotate this
        self._requests = Histogram(
            "rensho_request_seconds",
            "Time until the response starts.",
            ["method", "route", "status"],
            buckets=_REQUEST_BUCKETS,
            registry=None,
        )
        self._use_cases = Counter(
            "rensho_use_cases",
            "Use cases executed or rejected, by outcome.",
            ["use_case", "outcome"],
            registry=None,
        )
        self._violations = Counter(
            "rensho_policy_violations",
            "Content Security Policy violations reported by browsers.",
            ["rule"],
            registry=None,
        )

    def request(self, method: str, route: str, status: int, seconds: float) -> None:
        """Record one request and its duration."""
        self._requests.labels(method, route, str(status)).observe(seconds)

    def use_case(self, use_case: Callable[..., Any], outcome: str) -> None:
        """Count one use case, as reported by `portal.db.set_use_case_observer`."""
        self._use_cases.labels(get_use_case_label(use_case), outcome).inc()

    def violation(self, rule: str) -> None:
        """Count one CSP violation report (`portal.ops.monitoring.csp_reports`)."""
        self._violations.labels(rule).inc()

    def render(self, checks: Mapping[str, bool]) -> bytes:
        """Render the metrics in Prometheus' text format, omitting the database's if its *checks* fail."""
        registry = CollectorRegistry()
        MultiProcessCollector(registry, str(self._folder))  # type: ignore[no-untyped-call]  # prometheus_client does not annotate this
        registry.register(_DatabaseCollector(checks))
        return generate_latest(registry)


def _lock_metrics_dir(folder: Path) -> Any:
    """Take a shared lock on *folder* for the life of the process. Clear it if no other process holds one.

    While any process is alive, the files of ended ones are kept: otherwise the totals would fall and look
    like a counter reset.
    """
    folder.mkdir(parents=True, exist_ok=True, mode=0o700)
    if folder.is_symlink() or folder.stat().st_uid != os.getuid():
        raise PermissionError(f"{folder} belongs to another user")
    lock_file = (folder / "in-use").open("w")
    try:
        fcntl.flock(lock_file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        pass
    else:
        for stale_file in folder.glob("*.db"):
            stale_file.unlink(missing_ok=True)
    fcntl.flock(lock_file, fcntl.LOCK_SH)
    return lock_file


def get_use_case_label(use_case: Callable[..., Any]) -> str:
    """Return the ``use_case`` label: the function's module and name.

    A nested function gets the name of the function around it.
    """
    while isinstance(use_case, partial):
        use_case = use_case.func
    name = getattr(use_case, "__qualname__", type(use_case).__name__).partition(".<locals>")[0]
    return f"{use_case.__module__}.{name}".removeprefix("portal.")


class _DatabaseCollector(Collector):
    """Collects the health checks and the metrics that are read from the database."""

    def __init__(self, checks: Mapping[str, bool]) -> None:
        self._checks = checks

    def collect(self) -> Iterator[Metric]:
        """Yield the metrics. Called once per scrape."""
        gauge = GaugeMetricFamily("rensho_check", "1 if the /readyz check passes.", labels=["check"])
        for name, is_ok in self._checks.items():
            gauge.add_metric([name], float(is_ok))
        yield gauge
        if self._checks.get("database") and self._checks.get("migrations"):
            yield from db.read(_read_database_metrics, system_actor(datetime.now(UTC)))


def _read_database_metrics(session: Session, actor: Actor) -> Sequence[Metric]:
    queues = {"jobs": queue.get_job_backlog(session, actor), "mail": outbox.get_mail_backlog(session, actor)}
    waiting = {name: backlog.waiting for name, backlog in queues.items()}
    oldest = {name: backlog.oldest.total_seconds() for name, backlog in queues.items()}
    failed = {name: backlog.given_up for name, backlog in queues.items()}
    checkpoint = log.get_latest_checkpoint(session)
    entries = {"all": log.get_log_size(session), "signed": checkpoint.size if checkpoint else 0}
    seconds = metrics.list_sealing_durations(session, actor)
    return (
        _build_gauge("rensho_queue_waiting", "Items that are due and unfinished.", "queue", waiting),
        _build_gauge(
            "rensho_queue_oldest_seconds", "How long the oldest item has been due.", "queue", oldest
        ),
        _build_gauge("rensho_queue_given_up", "Items that failed permanently.", "queue", failed),
        _build_gauge(
            "rensho_rounds",
            "Signing rounds, by state.",
            "state",
            vote_metrics.count_rounds_by_state(session, actor),
        ),
        _build_gauge(
            "rensho_log_entries", "Log entries: all, and those covered by a checkpoint.", "which", entries
        ),
        _build_histogram("rensho_seal_seconds", "Time from numbering a letter to sealing it.", seconds),
    )


def _build_gauge(name: str, description: str, label: str, samples: Mapping[str, float]) -> Metric:
    gauge = GaugeMetricFamily(name, description, labels=[label])
    for key, value in samples.items():
        gauge.add_metric([key], value)
    return gauge


def _build_histogram(name: str, description: str, seconds: Sequence[float]) -> Metric:
    limits = (*_SEAL_BUCKETS, float("inf"))
    buckets = [
        ("+Inf" if limit == limits[-1] else str(limit), sum(duration <= limit for duration in seconds))
        for limit in limits
    ]
    return HistogramMetricFamily(name, description, buckets=buckets, sum_value=sum(seconds))
