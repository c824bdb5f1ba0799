"""A pytest plugin that caches or shortens expensive set-up, for every test in the process.

Outside the soak, most browser tests get these from ``running_portal(fast=True)``, with one web worker.
"""

import gc
import os
import shutil
import sqlite3
import threading
from collections import deque
from collections.abc import Iterator
from contextlib import closing, suppress
from dataclasses import replace
from datetime import datetime
from functools import cache, lru_cache, partial, wraps
from hashlib import sha256
from importlib import metadata
from itertools import cycle
from pathlib import Path
from types import CodeType
from typing import Final

import pytest
import sqlalchemy as sa
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.serialization import pkcs12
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
from portal.letters.seal import signer
from portal.letters.seal.signer import Sealer
from portal.lib import mentions
from portal.lib.pdf.text import font_files
from portal.web import assets
from tests.support.fast_server import CHEAP_HASHER, MIGRATED_DATABASE
from tests.support.tiers import SOAK
from tests.support.verification import verify_bytes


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
def fast_servers(run_folder: Path) -> Iterator[None]:
    """Let ``running_portal(fast=True)`` use this run's caches, except in the soak."""
    is_measured = "COVERAGE_PROCESS_START" in os.environ  # A killed server would report no coverage.
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TEST_RUN_FOLDER", "" if SOAK or is_measured else str(run_folder))
        yield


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
def cached_seals(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Decrypt each seal's key only once per run, since key derivation is deliberately slow.

    All portals share a pool of four keys and four seals: generating one takes longer than most tests.
    """
    sealers: dict[tuple[bytes, str], Sealer] = {}
    serialize, lock = pkcs12.serialize_key_and_certificates, threading.Lock()
    generate_key = rsa.generate_private_key
    keys = cycle(cache(lambda n: generate_key(65537, 3072)) for n in range(4))

    def key_from_pool(exponent: int, size: int) -> rsa.RSAPrivateKey:
        return next(keys)(0) if size == 3072 else generate_key(exponent, size)

    def load(p12: Path, passphrase: str) -> Sealer:
        key = p12.read_bytes(), passphrase
        if key not in sealers:
            sealers[key] = signer.load_sealer(p12, passphrase)
        # The cached one's folder may be gone.
        return replace(sealers[key], look=partial(signer._require_key_file, p12))

    def serialize_and_remember(name, key, certificate, issuers, encryption) -> bytes:
        """Spare a new installation the validation of its pooled key, which takes 0.2 s."""
        data = serialize(name, key, certificate, issuers, encryption)
        chain = [pkcs12.PKCS12Certificate(issuer, None) for issuer in issuers]
        bundle = pkcs12.PKCS12KeyAndCertificates(key, pkcs12.PKCS12Certificate(certificate, name), chain)
        sealers[data, encryption.password.decode()] = signer._build_sealer(bundle)
        return data

    def copy_self_signed_seal(folder: Path, name: str, *, passphrase: str, at: datetime) -> Path:
        if not (folder / "seal.p12").exists():
            cached_folder = seals / f"{next(pool_indexes)}-{sha256((name + passphrase).encode()).hexdigest()}"
            with lock, pytest.MonkeyPatch.context() as patch:
                patch.setattr(pkcs12, "serialize_key_and_certificates", serialize_and_remember)
                signer.make_self_made_ca(cached_folder, name, passphrase=passphrase, at=at)
            for file in cached_folder.iterdir():
                shutil.copy(file, folder)
        return folder / "seal.p12"

    seals, pool_indexes = tmp_path_factory.mktemp("seals"), cycle(range(4))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("portal.letters.installation.make_self_made_ca", copy_self_signed_seal)
        # pyHanko reloads and validates the key for each signature, which takes 0.2 s.
        load_key = cache(serialization.load_der_private_key)
        patch.setattr("pyhanko.sign.signers.pdf_cms.serialization.load_der_private_key", load_key)
        patch.setattr("portal.letters.installation.load_sealer", load)
        patch.setattr(pkcs12, "load_pkcs12", cache(pkcs12.load_pkcs12))
        patch.setattr(rsa, "generate_private_key", key_from_pool)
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
def cached_font_files() -> Iterator[None]:
    """Decompress each font once. The portal releases large fonts after every request, to save memory."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(font_files, "_read_font_file", cache(font_files._read_font_file))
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
        patch.setattr(passwords, "_hasher", CHEAP_HASHER)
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
    migrate, template = migrations._attempt_migration, run_folder / MIGRATED_DATABASE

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


def verify_without_sandbox(path: Path, **options):
    limits = {"seconds", "megabytes", "wait_seconds", "sandbox"}
    return verify_bytes(path.read_bytes(), **{k: v for k, v in options.items() if k not in limits})


@pytest.fixture
def verify_in_process(monkeypatch: pytest.MonkeyPatch) -> None:
    """Verify letters without the sandbox, whose subprocess takes over a second to start."""
    monkeypatch.setattr("portal.letters.verification.service.verify_in_subprocess", verify_without_sandbox)
    monkeypatch.setattr("portal.rehearsal.schema.has_spare_core", lambda: False)
