"""A pytest plugin that caches or shortens the rendering, sealing and verification of PDFs."""

import json
import os
import pickle
import shutil
import signal
import subprocess
import sys
import threading
import zlib
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime
from functools import cache, lru_cache, partial
from hashlib import sha256
from itertools import cycle
from pathlib import Path

import pytest
from asn1crypto import core as asn1
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.serialization import pkcs12

from portal.letters.seal import signer
from portal.letters.seal.signer import Sealer
from portal.lib import sandbox
from portal.lib.pdf.interpreters import get_interpreter
from portal.lib.pdf.stream_cache import compress_stream
from portal.lib.pdf.text import font_files, font_subsets
from portal.lib.pdf.text.typesetter import get_typesetter
from portal.signoffs.receipts import pdf_verification
from tests.support.tiers import SOAK
from tests.support.verification import verify_without_sandbox

_SANDBOX_CALLERS = ("portal.letters.verification.verifier", "portal.lib.pdf.uploads.service")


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
def single_pass_asn1() -> Iterator[None]:
    """Encode a value once per dump. asn1crypto does it twice at each level of nesting, for 0.1 s a seal."""
    dump = asn1.Asn1Value.dump

    def dump_once(value: asn1.Asn1Value, force: bool = False) -> bytes:
        if not getattr(value, "children", None):
            return dump(value, force)
        _ = value.contents
        value._is_mutated = lambda: False
        try:
            return dump(value, force)
        finally:
            vars(value).pop("_is_mutated", None)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(asn1.Asn1Value, "dump", dump_once)
        yield


@pytest.fixture(scope="session", autouse=True)
def cached_fonts() -> Iterator[None]:
    """Decompress each font once, and build and compress each subset once."""
    subset = lru_cache(512)(font_subsets._subset_font)
    compress = lru_cache(2048)(lambda data, _zlib: compress_stream(data))  # Some tests replace zlib.
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(font_files, "_read_font_file", cache(font_files._read_font_file))
        patch.setattr(font_subsets, "_subset_font", lambda face, gids: subset(face, frozenset(gids)))
        encode = staticmethod(lambda data: compress(data, zlib.compress))
        patch.setattr(font_subsets._FlateFilter, "encode", encode)
        yield


@pytest.fixture
def cached_receipts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Render each candidate for a receipt once in this test. Rejecting a file takes sixty of them."""
    try_render, pdfs = pdf_verification._try_render, {}

    def render_once(render, document, language):
        key = render, json.dumps(document), language, get_interpreter(), get_typesetter()
        if key not in pdfs:
            pdfs[key] = try_render(render, document, language)
        return pdfs[key]

    monkeypatch.setattr(pdf_verification, "_try_render", render_once)


@pytest.fixture(scope="session", autouse=True)
def forked_sandboxes() -> Iterator[None]:
    """Fork each PDF sandbox from `tests.support.sandbox_server`, which saves a second, except in the soak."""
    idle_servers: dict[tuple[str, int], list[subprocess.Popen]] = defaultdict(list)
    options = {"cwd": sandbox.PACKAGE_DIR.parent, "env": sandbox.build_child_environment()}

    def run_sandbox(command, request: bytes, timeout: float) -> bytes:
        module, *arguments = command[command.index("-m") + 1 :]
        idle = idle_servers[module, os.getpid()]  # A forked process must not share its parent's pipes.
        try:
            server = idle.pop()
        except IndexError:
            start = [sys.executable, "-m", "tests.support.sandbox_server", module]
            server = subprocess.Popen(start, stdin=subprocess.PIPE, stdout=subprocess.PIPE, **options)
        pickle.dump((arguments, request, timeout), server.stdin)
        server.stdin.flush()
        status, output = pickle.load(server.stdout)
        idle.append(server)
        if status == -signal.SIGALRM:
            raise subprocess.TimeoutExpired(command, timeout)
        if status:
            raise subprocess.CalledProcessError(status, command)
        return output

    with pytest.MonkeyPatch.context() as patch:
        for caller in () if SOAK else _SANDBOX_CALLERS:
            patch.setattr(f"{caller}.run_sandbox", run_sandbox)
        yield
    for servers in idle_servers.values():
        for server in servers:
            with server:
                server.kill()


@pytest.fixture
def real_sandbox(monkeypatch: pytest.MonkeyPatch) -> None:
    """Start a new Python for each file, as the portal does. Use it to test a sandbox's start or limits."""
    for caller in _SANDBOX_CALLERS:
        monkeypatch.setattr(f"{caller}.run_sandbox", sandbox.run_sandbox)


@pytest.fixture
def verify_in_process(monkeypatch: pytest.MonkeyPatch) -> None:
    """Verify letters without the sandbox, whose subprocess takes over a second to start."""
    monkeypatch.setattr("portal.letters.verification.service.verify_in_subprocess", verify_without_sandbox)
    monkeypatch.setattr("portal.rehearsal.schema.has_spare_core", lambda: False)
