"""What Prometheus is told: what this machine's processes did, and how things stand in the database.

Requests and use cases are counted by each process in files of its own, and added up by whichever process is
asked (the library's multiprocess mode). Everything else is read from the database when it is asked for: it is
the same on every node, and no restart loses it. No label says who: neither person nor company nor letter.
"""

from __future__ import annotations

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
from portal._compat import get_original_name
from portal.audit import log
from portal.core.actor import Actor, system_actor
from portal.jobs import queue
from portal.letters import metrics
from portal.notifications import outbox
from portal.signoffs import metrics as votes

_REQUEST: Final = (0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0)
_SEALING: Final = (1.0, 2.5, 5.0, 10.0, 30.0, 60.0, 300.0, 3600.0)


class Measures:
    """Counts for this process, in *folder*, which all processes of this machine share."""

    def __init__(self, folder: Path) -> None:
        self._in_use = _begin(folder)
        self._folder = folder
        os.environ["PROMETHEUS_MULTIPROC_DIR"] = str(folder)  # where the library looks
        values.ValueClass = values.MultiProcessValue()  # type: ignore[no-untyped-call]  # has no types
        self._requests = Histogram(
            "rensho_request_seconds",
            "Time until the answer began to be sent.",
            ["method", "route", "status"],
            buckets=_REQUEST,
            registry=None,
        )
        self._use_cases = Counter(
            "rensho_use_cases",
            "What was carried out or refused, by outcome.",
            ["use_case", "outcome"],
            registry=None,
        )
        self._violations = Counter(
            "rensho_policy_violations",
            "What browsers say that the pages' security policy kept out.",
            ["rule"],
            registry=None,
        )

    def request(self, method: str, route: str, status: int, seconds: float) -> None:
        """Count one request."""
        self._requests.labels(method, route, str(status)).observe(seconds)

    def use_case(self, use_case: Callable[..., Any], outcome: str) -> None:
        """Count one use case (as `portal.db.watch` tells it)."""
        self._use_cases.labels(name_of(use_case), outcome).inc()

    def violation(self, rule: str) -> None:
        """Count one report of a browser (`portal.ops.monitoring.csp_reports`)."""
        self._violations.labels(rule).inc()

    def written(self, checks: Mapping[str, bool]) -> bytes:
        """All figures in Prometheus' text format; of the database only if *checks* say that it answers."""
        registry = CollectorRegistry()
        MultiProcessCollector(registry, str(self._folder))  # type: ignore[no-untyped-call]  # has no types
        registry.register(_Stored(checks))
        return generate_latest(registry)


def _begin(folder: Path) -> Any:
    """Hold *folder* as long as this process lives; its files go when nobody holds it.

    Those of a process that has ended still count, or the sums would fall and look like a new beginning.
    """
    folder.mkdir(parents=True, exist_ok=True, mode=0o700)
    if folder.is_symlink() or folder.stat().st_uid != os.getuid():
        raise PermissionError(f"{folder} belongs to somebody else")
    held = (folder / "in-use").open("w")
    try:
        fcntl.flock(held, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        pass
    else:
        for old in folder.glob("*.db"):
            old.unlink(missing_ok=True)
    fcntl.flock(held, fcntl.LOCK_SH)
    return held


def name_of(use_case: Callable[..., Any]) -> str:
    """Return the ``use_case`` label: the function's name in version 0.1, so that renames break no dashboard.

    A nested function gets the name of the function around it.
    """
    while isinstance(use_case, partial):
        use_case = use_case.func
    name = getattr(use_case, "__qualname__", type(use_case).__name__).partition(".<locals>")[0]
    return get_original_name(use_case.__module__, name).removeprefix("portal.")


class _Stored(Collector):
    """The figures that are in the database."""

    def __init__(self, checks: Mapping[str, bool]) -> None:
        self._checks = checks

    def collect(self) -> Iterator[Metric]:
        """Asked once each time that the figures are fetched."""
        well = GaugeMetricFamily("rensho_check", "1 where a check of /readyz is well.", labels=["check"])
        for name, good in self._checks.items():
            well.add_metric([name], float(good))
        yield well
        if self._checks.get("database") and self._checks.get("migrations"):
            yield from db.read(_stored, system_actor(datetime.now(UTC)))


def _stored(session: Session, act: Actor) -> Sequence[Metric]:
    queues = {"jobs": queue.backlog(session, act), "mail": outbox.backlog(session, act)}
    waiting = {name: one.waiting for name, one in queues.items()}
    oldest = {name: one.oldest.total_seconds() for name, one in queues.items()}
    given_up = {name: one.given_up for name, one in queues.items()}
    signed = log.latest_checkpoint(session)
    entries = {"all": log.size(session), "signed": signed.size if signed else 0}
    seconds = metrics.seal_seconds(session, act)
    return (
        _gauge("rensho_queue_waiting", "What is due and not done.", "queue", waiting),
        _gauge("rensho_queue_oldest_seconds", "For how long the first of it has been due.", "queue", oldest),
        _gauge("rensho_queue_given_up", "What is not tried any more.", "queue", given_up),
        _gauge("rensho_rounds", "Votes.", "state", votes.by_state(session, act)),
        _gauge("rensho_log_entries", "Entries of the log: all, and those signed for.", "which", entries),
        _histogram("rensho_seal_seconds", "From a letter's number to its seal.", seconds),
    )


def _gauge(name: str, meaning: str, label: str, found: Mapping[str, float]) -> Metric:
    gauge = GaugeMetricFamily(name, meaning, labels=[label])
    for key, value in found.items():
        gauge.add_metric([key], value)
    return gauge


def _histogram(name: str, meaning: str, seconds: Sequence[float]) -> Metric:
    limits = (*_SEALING, float("inf"))
    buckets = [
        ("+Inf" if limit == limits[-1] else str(limit), sum(one <= limit for one in seconds))
        for limit in limits
    ]
    return HistogramMetricFamily(name, meaning, buckets=buckets, sum_value=sum(seconds))
