"""``make faults``: a pytest plugin that fails every SQL statement of every use case once.

The ordinary tests exercise the use cases. Each statement, including COMMIT, fails the first time it is
reached. Nothing may have been committed by then. The use case is then restarted, and the test must still
pass. If a test runs only on SQLite, its rows are copied to PostgreSQL and the failures are repeated there.
The run fails if any use case never reached its COMMIT.
"""

import ast
import importlib
import re
import threading
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial, reduce
from hashlib import sha256
from pathlib import Path
from typing import Any

import psycopg
import pytest
from flask import has_request_context

from portal import db
from portal.config.settings import ROOT
from portal.core.errors import PortalError
from portal.db import transactions
from tests.faults.failure_injection import DATABASE_ERRORS, fail, intercept_statements
from tests.support import db_snapshots

KINDS = ("sqlite", "postgresql")
_DISPATCHERS = {
    "portal.api.routes._run_write",
    "portal.members.views.accounts.person",
    "portal.cli.people._run_for_person",
    "portal.signoffs.views.offline.submit_offline_form",
}
"""Dispatchers that are given a use case: API operations, account actions or recorded answers."""
_VARYING_SQL = re.compile(r" UNION ALL .*| VALUES .*| IN \((?!SELECT)(?:[^()]|\([^()]*\))*\)|\d+")
"""The parts of a statement that vary with the number of rows."""


def name_of(use_case: Any) -> str:
    """Return the qualified name of a use case, unwrapping a `partial`."""
    inner = getattr(use_case, "func", use_case)
    return f"{inner.__module__}.{inner.__qualname__}"


def use_cases() -> set[str]:
    """Return the names of all use cases passed to `db.run`, and of the API's write operations."""
    from portal.api.v1 import OPERATIONS
    from portal.members.views.accounts import _ACTIONS
    from portal.sending.late_answers import record_late_answer
    from portal.signoffs.offline.typed_works import record_with_works

    names = {name_of(operation.function) for operation in OPERATIONS.values() if operation.writes}
    names |= {name_of(use_case) for use_case, _message in _ACTIONS.values()}
    names |= {name_of(record_with_works), name_of(record_late_answer)}
    for path in (ROOT / "portal").rglob("*.py"):
        text, module = path.read_text("utf-8"), ".".join(path.relative_to(ROOT).with_suffix("").parts)
        if "db.run(" in text:
            names |= set(_scan_runs(ast.parse(text), f"{module}.", vars(importlib.import_module(module))))
    return names


def _scan_runs(scope: ast.AST, prefix: str, outer: Mapping[str, Any]) -> Iterator[str]:
    """Yield the use cases that *scope* runs. Raises if one cannot be resolved, so that none is missed."""
    names, nodes = dict(outer), list(ast.iter_child_nodes(scope))
    inner = []
    for node in nodes:  # The list grows during the loop.
        if isinstance(node, ast.FunctionDef | ast.ClassDef):
            inner.append(node)
            names[node.name] = prefix + node.name
            continue
        nodes += ast.iter_child_nodes(node)
        if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("portal"):
            exec(ast.unparse(node), names)
        elif isinstance(node, ast.Assign):
            names[ast.unparse(node.targets[0])] = node.value

    def resolve(target: Any) -> list[str]:
        if isinstance(target, ast.IfExp):
            return resolve(target.body) + resolve(target.orelse)
        if isinstance(target, ast.Call) and ast.unparse(target.func) == "partial":
            return resolve(target.args[0])
        if isinstance(target, ast.Lambda):
            return [f"{prefix}<lambda>"]
        if isinstance(target, ast.AST):
            first, *rest = ast.unparse(target).split(".")
            return resolve(reduce(getattr, rest, names[first]))
        return [target if isinstance(target, str) else name_of(target)]

    for node in nodes:
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "db.run":
            yield from [] if prefix.removesuffix(".<locals>.") in _DISPATCHERS else resolve(node.args[0])
    for node in inner:
        within = "" if isinstance(node, ast.ClassDef) else "<locals>."
        yield from _scan_runs(node, f"{prefix}{node.name}.{within}", names)


@dataclass(frozen=True)
class Ledger:
    """The failed statements, stored as ``use case/database/statement`` files that all processes share."""

    folder: Path

    def is_new(self, use_case: str, kind: str, statement: str) -> bool:
        """Record the statement and return True if it had not been recorded before."""
        path = self.folder / use_case / kind / sha256(statement.encode()).hexdigest()
        if path.exists():
            return False
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(statement, "utf-8")
        return True

    def failed(self, kind: str) -> dict[str, list[str]]:
        """Return the failed statements, by use case."""
        folders = self.folder.glob(f"*/{kind}")
        return {
            folder.parent.name: [path.read_text("utf-8") for path in folder.iterdir()] for folder in folders
        }


@dataclass
class Attempt:
    """One attempt at a use case. On a *twin* database, its COMMIT always fails."""

    use_case: str
    twin: db.Database | None
    executed: Counter[str] = field(default_factory=Counter)
    failed: str = ""
    commits: int = 0


class FaultInjector:
    """A replacement for the function that runs a use case in its transaction."""

    def __init__(self, ledger: Ledger, twin: db.Database) -> None:
        self.ledger, self.twin, self.real = ledger, twin, transactions._run_with_retry
        self.attempts: dict[int, Attempt] = {}
        self.is_on, self.needs_twin = True, True
        self._twin_in_use = threading.Lock()

    def run(self, use_case, actor, /, *args, **kw):
        name, call = name_of(use_case), partial(self.real, use_case, actor, *args, **kw)
        repeatable = not any(isinstance(argument, Iterator) for argument in (*args, *kw.values()))
        # Leave other threads alone: they belong to race tests, which synchronise on barriers.
        is_sequential = threading.current_thread() is threading.main_thread() or has_request_context()
        if (
            not (self.is_on and name.startswith("portal.") and repeatable and is_sequential)
            or self._current_attempt()
        ):
            return call()
        needs_twin = self.needs_twin and db.get_database().is_sqlite
        while True:
            failed, result = self._attempt(Attempt(name, None), call)
            if not failed:
                return result
            if needs_twin:
                self._repeat_on_twin(name, call)
                needs_twin = False

    def _repeat_on_twin(self, name: str, call: Callable[[], object]) -> None:
        from tests.faults.routes import digests

        with self._twin_in_use:
            db_snapshots.copy_all(db.get_database(), self.twin)
            before = digests(self.twin)
            with suppress(PortalError):
                while self._attempt(Attempt(name, self.twin), call)[0] not in {"COMMIT", ""}:
                    pass
            self._require(digests(self.twin) == before, name, "rows were changed")

    def _attempt(self, attempt: Attempt, call: Callable[[], object]) -> tuple[str, object]:
        self.attempts[threading.get_ident()] = attempt
        try:
            result = call()
        except DATABASE_ERRORS:
            if not attempt.failed:
                raise
            self._require(not attempt.commits, attempt.use_case, f"partly committed at {attempt.failed}")
            return attempt.failed, None
        finally:
            del self.attempts[threading.get_ident()]
        self._require(
            not attempt.failed, attempt.use_case, f"succeeded despite the failure of {attempt.failed}"
        )
        return "", result

    def _require(self, condition: bool, use_case: str, violation: str) -> None:
        """Record a violation instead of raising, since a worker or view would catch the exception."""
        if not condition:
            self.ledger.is_new(use_case, "violations", violation)

    def _current_attempt(self) -> Attempt | None:
        return self.attempts.get(threading.get_ident())

    def _intercept(self, statement: str, connection: Any) -> None:
        if (attempt := self._current_attempt()) is None or attempt.failed:
            return
        if getattr(connection, "read_only", False):
            return  # A page's read transaction ends after the use case.
        self._require(
            getattr(connection, "autocommit", 0) is not True, attempt.use_case, "ran outside a transaction"
        )
        text = _VARYING_SQL.sub("", " ".join(statement.split()))
        attempt.executed[text] += 1
        occurrence = min(attempt.executed[text], 3)  # Only the first three iterations of a loop.
        kind = KINDS[isinstance(connection, psycopg.Connection)]
        if self.ledger.is_new(attempt.use_case, kind, f"{occurrence}. {text}") or (
            attempt.twin and text == "COMMIT"
        ):
            attempt.failed = text
            fail(connection)

    def _committed(self) -> None:
        if attempt := self._current_attempt():
            attempt.commits += 1

    def _database(self) -> db.Database:
        attempt = self._current_attempt()
        return (attempt and attempt.twin) or db.get_database()

    @contextmanager
    def installed(self) -> Iterator[None]:
        with pytest.MonkeyPatch.context() as patch, intercept_statements(self._intercept, self._committed):
            patch.setattr(transactions, "_run_with_retry", self.run)
            patch.setattr(transactions, "get_database", self._database)
            yield


# --- Pytest hooks ---


def _ledger(config: pytest.Config) -> Ledger:
    """Return the ledger. It persists until ``--cache-clear``, so that a run can be resumed."""
    return Ledger(config.cache.mkdir("failed-statements"))


@pytest.fixture(scope="session", autouse=True)
def campaign(request):
    """Yield the `FaultInjector`, installed for the whole test run."""
    from tests.support.databases import copy_postgres_template

    injector = FaultInjector(_ledger(request.config), copy_postgres_template(request))
    with injector.installed():
        yield injector
    injector.twin.dispose()


@pytest.fixture(autouse=True)
def failing_first(request, campaign):
    """Enable the injector, except for the fault tests and those marked ``undisturbed``."""
    campaign.is_on = request.path.parent.name != "faults" and not request.node.get_closest_marker(
        "undisturbed"
    )
    campaign.needs_twin = "database" not in request.fixturenames
    yield
    campaign.is_on = campaign.needs_twin = True


def pytest_sessionfinish(session: pytest.Session) -> None:
    if hasattr(session.config, "workerinput"):
        return
    ledger = _ledger(session.config)
    all_use_cases = use_cases()  # Tests also run helpers that are not use cases.
    failed = {
        kind: {name: sqls for name, sqls in ledger.failed(kind).items() if name in all_use_cases}
        for kind in KINDS
    }
    problems = [
        f"{name}: {violation}"
        for name, entries in ledger.failed("violations").items()
        for violation in entries
    ]
    summary = [f"{len(problems)} violations"]
    for kind, entries in failed.items():
        completed = {name for name, statements in entries.items() if "1. COMMIT" in statements}
        summary.append(
            f"{kind}: {sum(map(len, entries.values()))} statements failed; {len(completed)} of {len(all_use_cases)} use cases"
        )
        problems += [
            f"{name}: never reached its COMMIT on {kind}" for name in sorted(all_use_cases - completed)
        ]
    print("", *problems, *summary, sep="\n")
    if problems:
        session.exitstatus = pytest.ExitCode.TESTS_FAILED
