"""A pytest plugin that caches or shortens expensive set-up, for every test in the process.

Outside the soak, most browser tests get these from ``running_portal(fast=True)``, with one web worker.
"""

import gc
import sqlite3
import threading
from collections import deque
from collections.abc import Iterator
from contextlib import closing, suppress
from functools import cache, lru_cache, wraps
from importlib import metadata
from pathlib import Path
from types import CodeType
from typing import Final

import pytest
import sqlalchemy as sa
from argon2 import PasswordHasher
from flask import Flask
from flask.templating import Environment
from flask_babel import Domain
from jinja2.bccache import Bucket, FileSystemBytecodeCache
from sqlalchemy.util import LRUCache
from werkzeug.routing import Rule
from werkzeug.routing.matcher import StateMachineMatcher
from whitenoise import WhiteNoise

from portal import db
from portal.core.i18n.messages import TRANSLATIONS
from portal.core.ids import new_id
from portal.db import migrations
from portal.drafting.readiness import context as readiness_context
from portal.drafting.readiness import signatory_checks
from portal.drafting.readiness.checks import run_readiness_checks
from portal.drafting.readiness.context import CheckResult, ReadinessInput
from portal.identity.people import passwords
from portal.lib import mentions
from portal.web import assets


class _SharedBytecodeCache(FileSystemBytecodeCache):
    """Keeps compiled templates in memory, and in a folder for the other workers."""

    def __init__(self, folder: Path) -> None:
        super().__init__(str(folder))
        self._code: dict[tuple[str, str], CodeType | None] = {}

    def load_bytecode(self, bucket: Bucket) -> None:
        bucket.code = self._code.get((bucket.key, bucket.checksum))
        if bucket.code is None:
            super().load_bytecode(bucket)
            self._code[bucket.key, bucket.checksum] = bucket.code

    def dump_bytecode(self, bucket: Bucket) -> None:
        self._code[bucket.key, bucket.checksum] = bucket.code
        with suppress(OSError):  # Some tests make writes fail.
            super().dump_bytecode(bucket)


@pytest.fixture(scope="session")
def run_folder(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a temporary folder that all workers of this run share."""
    folder = tmp_path_factory.getbasetemp()
    return folder.parent if hasattr(pytestconfig, "workerinput") else folder


@pytest.fixture(scope="session", autouse=True)
def cached_templates(run_folder: Path) -> Iterator[None]:
    """Compile each template once, rather than once for every application that a test creates."""
    bytecode_cache, create_environment = _SharedBytecodeCache(run_folder), Flask.create_jinja_environment

    def create_with_cache(app: Flask) -> Environment:
        environment = create_environment(app)
        environment.bytecode_cache = bytecode_cache
        return environment

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Flask, "create_jinja_environment", create_with_cache)
        yield


@pytest.fixture(scope="session", autouse=True)
def cached_routes() -> Iterator[None]:
    """Compile each URL rule and each set of rules once, which is most of the cost of an application."""
    compile_rule, compiled = Rule.compile, {}
    matchers: dict[tuple, StateMachineMatcher] = {}

    class SharedMatcher(list):
        """Collects an application's rules. Werkzeug calls `update` before it matches a new one."""

        add = list.append

        def __init__(self, merge_slashes: bool) -> None:
            self.merge_slashes = merge_slashes

        def update(self) -> None:
            key = tuple((rule.rule, rule.endpoint, frozenset(rule.methods or ())) for rule in self)
            if key not in matchers:
                matcher = StateMachineMatcher(self.merge_slashes)
                for rule in self:
                    matcher.add(rule)
                matcher.update()
                matchers[key] = matcher
            self.match = matchers[key].match

    def compile_or_copy(rule: Rule) -> None:
        key = rule.rule, repr(rule.defaults)
        if key not in compiled:
            compile_rule(rule)
            names = ("arguments", "_parts", "_trace", "_converters", "_build", "_build_unknown")
            compiled[key] = {name: getattr(rule, name) for name in names}
        vars(rule).update(compiled[key])

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Rule, "compile", compile_or_copy)
        patch.setattr("werkzeug.routing.map.StateMachineMatcher", SharedMatcher)
        yield


@pytest.fixture(scope="session", autouse=True)
def compiled_statements() -> Iterator[None]:
    """Share SQLAlchemy's compiled statement cache between all test databases of the same dialect."""
    original_init, by_dialect = db.Database.__init__, {}

    @wraps(original_init)
    def init_with_shared_cache(self: db.Database, *arguments, **options) -> None:
        original_init(self, *arguments, **options)
        name = self.write.name
        if name not in by_dialect:
            with self.write.connect():  # Initialises the dialect.
                by_dialect[name] = self.write.dialect, LRUCache(5_000)
        for engine in (self.write, self.read):
            engine.dialect, engine._compiled_cache = by_dialect[name]

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(db.Database, "__init__", init_with_shared_cache)
        yield


@pytest.fixture(scope="session", autouse=True)
def cached_bundles_and_catalogues() -> Iterator[None]:
    """Bundle the CSS and JavaScript, and parse the shipped translations, once for all applications."""
    catalogues: dict[tuple[str, str], object] = {}

    def get_catalogues(domain: Domain, _context: object) -> dict[tuple[str, str], object]:
        return catalogues if domain.translation_directories == [str(TRANSLATIONS)] else domain.cache

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("portal.web.jinja.cache.version", cache(metadata.version))
        patch.setattr(assets, "bundle_css", cache(assets.bundle_css))
        patch.setattr(assets, "bundle_js", cache(assets.bundle_js))
        patch.setattr(Domain, "get_translations_cache", get_catalogues)
        yield


@pytest.fixture(scope="session", autouse=True)
def lazy_static_files() -> Iterator[None]:
    """Index an application's static files when one is first requested, which most tests never do."""
    index, serve = WhiteNoise.update_files_dictionary, WhiteNoise.__call__
    lock = threading.Lock()

    def postpone(server: WhiteNoise, root: str, prefix: str) -> None:
        server.unindexed = root, prefix

    def index_and_serve(server: WhiteNoise, environ, start_response):
        root, prefix = server.unindexed
        if environ.get("PATH_INFO", "").startswith(prefix):
            with lock:  # A browser requests several files at once.
                if not server.files:
                    index(server, root, prefix)
        return serve(server, environ, start_response)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(WhiteNoise, "update_files_dictionary", postpone)
        patch.setattr(WhiteNoise, "__call__", index_and_serve)
        yield


@pytest.fixture(scope="session", autouse=True)
def cached_text_analysis() -> Iterator[None]:
    """Analyse each text once. Hundreds of tests check the same example letter."""
    find_signatories = lru_cache(256)(signatory_checks.find_typed_signatories)
    iter_hits = mentions._iter_hits
    list_hits = lru_cache(4096)(lambda texts, keys: tuple(iter_hits(texts, keys)))

    def iter_cached_hits(texts: tuple[str, ...], keys: list[str]) -> Iterator[tuple[str, list]]:
        return iter(list_hits(texts, tuple(keys))) if len(keys) <= 100 else iter_hits(texts, keys)

    def check_readiness(given: ReadinessInput) -> tuple[CheckResult, ...]:
        for earlier, results in list(checked):
            if earlier == given:
                return results
        checked.appendleft((given, results := run_readiness_checks(given)))
        return results

    checked: deque[tuple[ReadinessInput, tuple[CheckResult, ...]]] = deque(maxlen=16)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("portal.drafting.readiness.checks.run_readiness_checks", check_readiness)
        patch.setattr(mentions, "_iter_hits", iter_cached_hits)
        patch.setattr(readiness_context, "extract_quantities", cache(readiness_context.extract_quantities))
        patch.setattr(
            signatory_checks, "find_typed_signatories", lambda sections: [*find_signatories(tuple(sections))]
        )
        yield


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish() -> None:
    """Spare pytest its final garbage collections over everything that the run has cached."""
    gc.freeze()


_PRODUCTION_HASHER: Final = passwords._hasher


@pytest.fixture(scope="session", autouse=True)
def cheap_password_hashing() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(passwords, "_hasher", PasswordHasher(time_cost=1, memory_cost=8, parallelism=1))
        yield


@pytest.fixture
def real_password_hashing(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Use the production Argon2 parameters, also for the dummy hash of unknown accounts."""
    monkeypatch.setattr(passwords, "_hasher", _PRODUCTION_HASHER)
    passwords._get_dummy_hash.cache_clear()
    yield
    passwords._get_dummy_hash.cache_clear()


@pytest.fixture(scope="session", autouse=True)
def cached_migrations(run_folder: Path) -> Iterator[None]:
    """Migrate an empty SQLite database to the newest revision once, and copy the result afterwards."""
    migrate, template = migrations._attempt_migration, run_folder / "migrated.db"

    def copy_database(source: str | Path, target: str | Path) -> None:
        with closing(sqlite3.connect(source)) as reader, closing(sqlite3.connect(target)) as writer:
            reader.backup(writer)

    def migrate_or_copy(database: db.Database, revision: str, *, down: bool) -> None:
        if not database.is_sqlite or revision != "head" or sa.inspect(database.read).get_table_names():
            migrate(database, revision, down=down)
        elif template.exists():
            copy_database(template, database.location)
        else:
            migrate(database, revision, down=down)
            unfinished = run_folder / f"{new_id()}.db"
            copy_database(database.location, unfinished)
            with suppress(FileExistsError):  # Another worker was faster.
                template.hardlink_to(unfinished)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(migrations, "_attempt_migration", migrate_or_copy)
        yield
