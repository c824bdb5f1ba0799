"""Every statement of every use case fails once, on both databases: ``make faults``, a plugin of pytest.

The tests know how to get every use case done, by each of its ways. Whenever one comes to a statement of its that
has not failed yet, that fails, COMMIT included. Nothing may be committed by then; the use case is begun anew, and
the test has to pass as if nothing had happened. Where a test knows only SQLite, its rows are copied to PostgreSQL,
and the use case is failed there too. The run fails if the program has a use case that never came to its COMMIT.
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
from portal.config import ROOT
from portal.core.errors import PortalError
from portal.db import transactions
from tests.faults.failure_injection import BROKEN, between, fail
from tests.support import db_snapshots

KINDS = ("sqlite", "postgresql")
_OF_MANY = {
    "portal.api.routes._write",
    "portal.members.views.accounts.person",
    "portal.cli.people._run_for_person",
}
"""These run one of a table: the API's operations, or what is done to an account."""
_LISTS = re.compile(r" UNION ALL .*| VALUES .*| IN \((?!SELECT)(?:[^()]|\([^()]*\))*\)|\d+")
"""What makes one statement many, by how many rows it is about."""


def name_of(use_case: Any) -> str:
    inner = getattr(use_case, "func", use_case)
    return f"{inner.__module__}.{inner.__qualname__}"


def use_cases() -> set[str]:
    """All that the program hands to `db.run`, and the API's operations that write."""
    from portal.api.v1 import OPERATIONS
    from portal.members.views.accounts import _DEEDS

    found = {name_of(one.function) for one in OPERATIONS.values() if one.writes}
    found |= {name_of(deed) for deed, _told in _DEEDS.values()}
    for path in (ROOT / "portal").rglob("*.py"):
        text, module = path.read_text("utf-8"), ".".join(path.relative_to(ROOT).with_suffix("").parts)
        if "db.run(" in text:
            found |= set(_run_in(ast.parse(text), f"{module}.", vars(importlib.import_module(module))))
    return found


def _run_in(scope: ast.AST, prefix: str, outer: Mapping[str, Any]) -> Iterator[str]:
    """Raises where it cannot tell which use case is meant: none is left out in silence."""
    names, nodes = dict(outer), list(ast.iter_child_nodes(scope))
    inner = []
    for node in nodes:  # which grow meanwhile
        if isinstance(node, ast.FunctionDef | ast.ClassDef):
            inner.append(node)
            names[node.name] = prefix + node.name
            continue
        nodes += ast.iter_child_nodes(node)
        if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("portal"):
            exec(ast.unparse(node), names)
        elif isinstance(node, ast.Assign):
            names[ast.unparse(node.targets[0])] = node.value

    def meant(one: Any) -> list[str]:
        if isinstance(one, ast.IfExp):
            return meant(one.body) + meant(one.orelse)
        if isinstance(one, ast.Lambda):
            return [f"{prefix}<lambda>"]
        if isinstance(one, ast.AST):
            first, *rest = ast.unparse(one).split(".")
            return meant(reduce(getattr, rest, names[first]))
        return [one if isinstance(one, str) else name_of(one)]

    for node in nodes:
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "db.run":
            yield from [] if prefix.removesuffix(".<locals>.") in _OF_MANY else meant(node.args[0])
    for node in inner:
        within = "" if isinstance(node, ast.ClassDef) else "<locals>."
        yield from _run_in(node, f"{prefix}{node.name}.{within}", names)


@dataclass(frozen=True)
class Ledger:
    """What has failed, as ``use case/database/statement``: files, so that all processes of the run share it."""

    folder: Path

    def is_new(self, use_case: str, kind: str, statement: str) -> bool:
        """Whether this has not been asked before."""
        path = self.folder / use_case / kind / sha256(statement.encode()).hexdigest()
        if path.exists():
            return False
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(statement, "utf-8")
        return True

    def failed(self, kind: str) -> dict[str, list[str]]:
        """The statements, by use case."""
        found = self.folder.glob(f"*/{kind}")
        return {one.parent.name: [path.read_text("utf-8") for path in one.iterdir()] for one in found}


@dataclass
class Attempt:
    """One beginning of a use case; on a *twin* it never gets past its COMMIT."""

    use_case: str
    twin: db.Database | None
    asked: Counter[str] = field(default_factory=Counter)
    failed: str = ""
    commits: int = 0


class Campaign:
    """Stands in for the function that gives a use case its transaction."""

    def __init__(self, ledger: Ledger, twin: db.Database) -> None:
        self.ledger, self.twin, self.real = ledger, twin, transactions._run
        self.attempts: dict[int, Attempt] = {}
        self.is_on, self.needs_twin = True, True
        self._twin_in_use = threading.Lock()

    def run(self, use_case, act, /, *args, **kw):
        name, do = name_of(use_case), partial(self.real, use_case, act, *args, **kw)
        repeatable = not any(isinstance(one, Iterator) for one in (*args, *kw.values()))
        # Other threads are those of races, which meet at barriers.
        in_turn = threading.current_thread() is threading.main_thread() or has_request_context()
        if not (self.is_on and name.startswith("portal.") and repeatable and in_turn) or self._mine():
            return do()
        needs_twin = self.needs_twin and db.current().is_sqlite
        while True:
            failed, answer = self._attempt(Attempt(name, None), do)
            if not failed:
                return answer
            if needs_twin:
                self._on_the_twin(name, do)
                needs_twin = False

    def _on_the_twin(self, name: str, do: Callable[[], object]) -> None:
        from tests.faults.routes import digests

        with self._twin_in_use:
            db_snapshots.copy_all(db.current(), self.twin)
            before = digests(self.twin)
            with suppress(PortalError):
                while self._attempt(Attempt(name, self.twin), do)[0] not in {"COMMIT", ""}:
                    pass
            self._require(digests(self.twin) == before, name, "rows were changed")

    def _attempt(self, attempt: Attempt, do: Callable[[], object]) -> tuple[str, object]:
        self.attempts[threading.get_ident()] = attempt
        try:
            answer = do()
        except BROKEN:
            if not attempt.failed:
                raise
            self._require(not attempt.commits, attempt.use_case, f"half done at {attempt.failed}")
            return attempt.failed, None
        finally:
            del self.attempts[threading.get_ident()]
        self._require(not attempt.failed, attempt.use_case, f"done without {attempt.failed}")
        return "", answer

    def _require(self, holds: bool, use_case: str, otherwise: str) -> None:
        """Written down, not raised: a worker or a page would catch it."""
        if not holds:
            self.ledger.is_new(use_case, "violations", otherwise)

    def _mine(self) -> Attempt | None:
        return self.attempts.get(threading.get_ident())

    def _meet(self, statement: str, connection: Any) -> None:
        if (attempt := self._mine()) is None or attempt.failed:
            return
        if getattr(connection, "read_only", False):
            return  # the end of a page's reading, after the use case
        self._require(getattr(connection, "autocommit", 0) is not True, attempt.use_case, "in no transaction")
        text = _LISTS.sub("", " ".join(statement.split()))
        attempt.asked[text] += 1
        turn = min(attempt.asked[text], 3)  # of a loop, the first three
        kind = KINDS[isinstance(connection, psycopg.Connection)]
        if self.ledger.is_new(attempt.use_case, kind, f"{turn}. {text}") or (
            attempt.twin and text == "COMMIT"
        ):
            attempt.failed = text
            fail(connection)

    def _committed(self) -> None:
        if attempt := self._mine():
            attempt.commits += 1

    def _database(self) -> db.Database:
        attempt = self._mine()
        return (attempt and attempt.twin) or db.current()

    @contextmanager
    def standing_in(self) -> Iterator[None]:
        with pytest.MonkeyPatch.context() as patch, between(self._meet, self._committed):
            patch.setattr(transactions, "_run", self.run)
            patch.setattr(transactions, "current", self._database)
            yield


# --- pytest ---------------------------------------------------------------------------------------


def _ledger(config: pytest.Config) -> Ledger:
    """It is kept until ``--cache-clear``, so a run can be continued."""
    return Ledger(config.cache.mkdir("failed-statements"))


@pytest.fixture(scope="session", autouse=True)
def campaign(request):
    from tests.conftest import _postgres

    made = Campaign(_ledger(request.config), _postgres(request))
    with made.standing_in():
        yield made
    made.twin.dispose()


@pytest.fixture(autouse=True)
def failing_first(request, campaign):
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
    every = use_cases()  # tests run parts of them too
    failed = {kind: {name: of for name, of in ledger.failed(kind).items() if name in every} for kind in KINDS}
    wrong = [f"{name}: {one}" for name, found in ledger.failed("violations").items() for one in found]
    said = [f"{len(wrong)} times half done"]
    for kind, found in failed.items():
        whole = {name for name, statements in found.items() if "1. COMMIT" in statements}
        said.append(
            f"{kind}: {sum(map(len, found.values()))} statements failed; {len(whole)} of {len(every)} use cases"
        )
        wrong += [f"{name}: never at its COMMIT on {kind}" for name in sorted(every - whole)]
    print("", *wrong, *said, sep="\n")
    if wrong:
        session.exitstatus = pytest.ExitCode.TESTS_FAILED
