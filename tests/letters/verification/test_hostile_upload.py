"""Verifying a file built to exhaust time and memory stays within limits and does not block the caller's process.

With ``RENSHO_SOAK=yes``, the production limits apply. Use ``-s`` to see the measurements.
"""

import json
import subprocess
import sys

import pytest

from portal.config.settings import ROOT
from portal.core.digest import canonical_json, digest_bytes
from portal.letters.record.schedule import COLUMNS
from portal.letters.seal.signer import seal_pdf
from tests.support.letters.seal_examples import AT, get_test_sealer, make_example_projection, render_stub_pdf
from tests.support.tiers import SOAK
from tests.support.verification import MEASURE, deep

pytestmark = pytest.mark.integration

LIMITS = {} if SOAK else {"seconds": 4, "megabytes": 300}


def laborious():
    """Return a sealed PDF with a valid record. Only rendering its huge schedule reveals the forgery."""
    rows = 600_000 if SOAK else 120_000
    line = b",Somebody Inc.,,Title,,Title,film,2020,\r\n"
    schedule = (
        ",".join(COLUMNS).encode() + b"\r\n" + b"".join(b"%d%s" % (n, line) for n in range(1, rows + 1))
    )
    projection, _ = make_example_projection()
    projection["schedule"] |= {"digest": digest_bytes(schedule), "rows": rows, "works": rows}
    assert json.loads(canonical_json(projection))
    return seal_pdf(render_stub_pdf(projection, schedule), get_test_sealer(), reason="x", at=AT)


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("hostile")
    for make in (deep, laborious):
        (folder / make.__name__).write_bytes(make())
    (folder / "seal.pem").write_text(get_test_sealer().pem())
    return folder


@pytest.mark.hostile("what reads strangers' files")
@pytest.mark.asvs("5.2.1", "15.2.2")
@pytest.mark.parametrize("name", ["deep", "laborious"])
def test_verifying_a_hostile_pdf_stays_within_cpu_and_memory_limits(folder, name):
    command = [sys.executable, "-c", MEASURE, folder / name, folder / "seal.pem", json.dumps(LIMITS)]
    process = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True)
    usage = json.loads(process.stdout)
    print(name, (folder / name).stat().st_size, "bytes:", usage)
    assert not usage["genuine"]
    assert usage["processor"] <= LIMITS.get("seconds", 20) + 2  # The kernel enforces this at any speed.
    assert usage["megabytes"] <= LIMITS.get("megabytes", 512)
    assert usage["calls"] < 50_000  # the calling process only waits, so it can serve other requests
