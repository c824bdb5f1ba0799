"""Benchmark sealing a letter, and verifying both registered and hostile uploads."""

import io
import json
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any

from flask import Flask
from pyhanko.pdf_utils.incremental_writer import IncrementalPdfFileWriter
from pyhanko.sign.signers import PdfSignatureMetadata, SimpleSigner, sign_pdf

from portal import db
from portal.config.settings import ROOT
from portal.core.actor import system_actor
from portal.core.digest import digest_bytes
from portal.letters.installation import Installation
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.seal.signer import seal_pdf
from portal.letters.verification import service as verification
from portal.letters.verification.signature import PinnedCertificate, find_signatures, verify_signature
from tests.bench.letters import example, pages_in
from tests.bench.measurement import Attempts, Row, time_interleaved
from tests.faults.coalition import open_new_portal
from tests.support.client import submit
from tests.support.letters.seal_examples import render_stub_pdf
from tests.support.rows import insert
from tests.support.verification import MEASURE, deep

WORKS = (850, 82_700)
"""Numbers of works that give letters of about 30 and 2,000 pages."""
TOO_MANY = 250_000
"""A number of works that cannot be rendered within the time limit for an untrusted file."""


def rows(folder: Path, *, trial: bool) -> Iterator[Row]:
    """Measure with a new portal in the empty *folder*. A *trial* is a smoke test."""
    with open_new_portal(folder) as app:
        installation = app.extensions["rensho-installation"]
        for count in (1,) if trial else WORKS:
            record, schedule = _make_letter(count, installation)
            pdf = render_letter_pdf(record, schedule)
            sealed = _seal(pdf, installation)
            verify_signature(
                sealed, find_signatures(sealed)[0], PinnedCertificate.parse(installation.sealer.pem())
            )
            yield _measure_sealing(pdf, installation, trial=trial)
            yield _measure_registered_letter(sealed, record, installation, trial=trial)
        files = [sealed + b"\n% one line more\n"]  # All of its pages are re-rendered before it is rejected.
        if not trial:
            files += [deep(), _seal(render_stub_pdf(*_make_letter(TOO_MANY, installation)), installation)]
        yield from _measure_hostile_uploads(files, app, installation)


def _make_letter(count: int, installation: Installation) -> tuple[dict[str, Any], bytes]:
    record, schedule = example(count)
    record["seal"] |= installation.seal_facts()
    return record, schedule


def _seal(pdf: bytes, installation: Installation) -> bytes:
    return seal_pdf(pdf, installation.sealer, reason="Issued", at=datetime.now(UTC))


def _measure_sealing(pdf: bytes, installation: Installation, *, trial: bool) -> Row:
    sealer = installation.sealer.signer
    signer = SimpleSigner(sealer.signing_cert, sealer.signing_key, sealer.cert_registry)
    metadata = PdfSignatureMetadata(field_name="Seal", md_algorithm="sha256")
    ours, baseline = time_interleaved(
        lambda: _seal(pdf, installation),
        lambda: sign_pdf(IncrementalPdfFileWriter(io.BytesIO(pdf)), metadata, signer),
        times=1 if trial else 5,
        warm=not trial,
    )
    return Row(f"seal, {pages_in(pdf):,} pages", ours, 1.1, "pyHanko alone", baseline)


def _measure_registered_letter(
    sealed: bytes, record: dict[str, Any], installation: Installation, *, trial: bool
) -> Row:
    """Time the verification of a registered letter, from the file on disk to the verdict."""
    path = installation.settings.data_dir / "known.pdf"
    path.write_bytes(sealed)

    def register(session, _actor) -> None:
        issue = insert(session, "letter_issue", state="sealed")
        insert(
            session,
            "letter_edition",
            issue_id=issue["id"],
            edition="addressee",
            projection=record,
            file_digest=digest_bytes(sealed),
        )

    def verify() -> None:
        assert verification.check_upload(path.read_bytes(), installation=installation).genuine

    db.run(register, system_actor(datetime.now(UTC)))
    checksum = partial(subprocess.check_output, ["sha256sum", path])
    ours, baseline = time_interleaved(verify, checksum, times=1 if trial else 15)
    return Row(f"verify a registered letter, {pages_in(sealed):,} pages", ours, 2, "sha256sum", baseline)


def _measure_hostile_uploads(files: list[bytes], app: Flask, installation: Installation) -> Iterator[Row]:
    """Upload each file to ``/verify`` while another thread of the same process requests pages."""
    client = app.test_client()

    def load_page() -> None:
        assert client.get("/verify").status_code == 200

    def upload(data: bytes) -> None:
        response = submit(app.test_client(), "/verify", file=(io.BytesIO(data), "letter.pdf"))
        assert "is not in the association’s register" in response.text

    load_page()
    upload_times, idle, busy = [], [], []
    with ThreadPoolExecutor(1) as uploader:
        for data in files:
            idle.append(_median_page_time(load_page, until=uploader.submit(time.sleep, 0.5).done))
            future = uploader.submit(_timed, partial(upload, data))
            busy.append(_median_page_time(load_page, until=future.done))
            upload_times.append(future.result())
    work = "verify a hostile file, worst case"
    yield Row(f"{work}, time", Attempts([max(upload_times)]), 10)
    yield Row(f"{work}, memory", Attempts([max(_megabytes(data, installation) for data in files)], "MB"), 512)
    yield Row("page load while verifying a hostile file", Attempts(busy), 1.5, "idle", Attempts(idle))


def _timed(work: Callable[[], None]) -> float:
    """Time *work*. Unlike `measurement.time_call`, do not collect garbage, which blocks other threads."""
    started = time.perf_counter()
    work()
    return time.perf_counter() - started


def _median_page_time(page: Callable[[], None], *, until: Callable[[], bool]) -> float:
    """Request a page repeatedly and return the median seconds."""
    timings = [_timed(page)]
    while not until():
        time.sleep(0.02)
        timings.append(_timed(page))
    return median(timings)


def _megabytes(data: bytes, installation: Installation) -> float:
    """Return the verifier's peak memory, measured by a small parent process with no other child."""
    file, pem = installation.settings.data_dir / "hostile.pdf", installation.settings.keys_dir / "seal.pem"
    file.write_bytes(data)
    limits = json.dumps({"seconds": verification.UNREGISTERED_CPU_SECONDS})
    result = json.loads(subprocess.check_output([sys.executable, "-c", MEASURE, file, pem, limits], cwd=ROOT))
    assert not result["genuine"]
    return result["megabytes"]
