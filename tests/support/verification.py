"""Verify letters, usually in the test's own process, which is faster than starting a sandbox."""

import zlib
from dataclasses import dataclass
from pathlib import Path

from portal.core.digest import digest_bytes
from portal.letters.verification import service
from portal.letters.verification.steps import LetterRenderer, run_file_steps
from portal.letters.verification.verdict import Verdict
from portal.letters.verification.verifier import RegisterLookup, _build_verdict, verify_in_subprocess
from portal.lib.pdf.pagination import TextBlock
from tests.support.letters.seal_examples import (
    LOG,
    get_test_sealer,
    make_log_entry,
    make_log_proof,
    make_sealed_letter,
    render_stub_pdf,
)
from tests.support.pdf_files import write_raw_pdf

STUB_RENDERER = "tests.support.letters.seal_examples:render_stub_pdf"
PAGES = 2_000
MEASURE = """
import json, resource, sys, time
from pathlib import Path
from portal.letters.verification.verifier import verify_in_subprocess
from tests.support.call_counts import count_calls
begun = time.monotonic()
with count_calls() as calls:
    verdict = verify_in_subprocess(
        Path(sys.argv[1]), certificate_pem=Path(sys.argv[2]).read_text(), log_vkey=None, proof_text=None,
        **json.loads(sys.argv[3]))
used = resource.getrusage(resource.RUSAGE_CHILDREN)
print(json.dumps({
    "genuine": verdict.genuine, "said": [str(step.message) for step in verdict.steps],
    "calls": calls.total, "waited": time.monotonic() - begun, "processor": used.ru_utime + used.ru_stime, "megabytes": used.ru_maxrss / 1024,
}))
"""


def verify_bytes(
    data: bytes,
    *,
    certificate_pem: str | None,
    log_vkey: str | None,
    proof_text: str | None,
    register: RegisterLookup | None = None,
    render: LetterRenderer | None = None,
) -> Verdict:
    """Return the verdict that `verify_in_subprocess` gives for a file with this content."""
    digest = digest_bytes(data)
    steps, facts, is_ours = run_file_steps(data, digest, certificate_pem, log_vkey, proof_text, render)
    return _build_verdict(digest, register, steps, {**facts, "size": len(data)}, is_ours=is_ours)


def verify(
    data, proof=None, *, certificate=None, vkey=LOG.verifier.vkey, render=render_stub_pdf, register=None
):
    return verify_bytes(
        data,
        certificate_pem=get_test_sealer().pem() if certificate is None else certificate,
        log_vkey=vkey,
        proof_text=make_sealed_letter()[3] if proof is None else proof,
        render=render,
        register=register,
    )


@dataclass(frozen=True)
class Registered:
    reference: str
    edition: str
    state: str
    end_reason: str | None
    projection: dict


def register_of(data, projection, state="published", reason=None):
    """Return a register lookup that contains only the file *data*."""
    entry = Registered(projection["reference"], projection["edition"], state, reason, projection)
    return lambda digest: entry if digest == digest_bytes(data) else None


def verify_in_sandbox(path, proof, **more):
    return verify_in_subprocess(
        path,
        certificate_pem=get_test_sealer().pem(),
        log_vkey=LOG.verifier.vkey,
        proof_text=proof,
        render=STUB_RENDERER,
        **more,
    )


def verify_with_new_proof(data, projection, schedule):
    return verify(data, make_log_proof(make_log_entry(data, projection, schedule)))


def change_rendering(monkeypatch):
    """Draw all text slightly higher, as a change in a library's metrics might."""
    baseline = TextBlock._baseline
    monkeypatch.setattr(TextBlock, "_baseline", lambda *args: baseline(*args) + 0.1)


def bypass_sandbox(monkeypatch):
    """Run the steps in this process, where the test's changes apply."""
    monkeypatch.setattr(service, "verify_in_subprocess", verify_without_sandbox)


def deep():
    """Return a PDF of 2,000 nested pages that share one stream, which decompresses to 1 GB."""
    zeros = zlib.compressobj(9, zlib.DEFLATED, -15)
    block = zeros.compress(bytes(1 << 24)) + zeros.flush(zlib.Z_FULL_FLUSH)  # the same for the next 16 MB
    checksum = ((1 << 30) % 65_521 << 16) + 1  # Adler-32 of so many zeros
    packed = zlib.compress(b"\x78\xda" + 64 * block + b"\x03\x00" + checksum.to_bytes(4, "big"), 9)
    objects = [
        b"<< /Type /Catalog /Pages 4 0 R /Names << /EmbeddedFiles << /Names [(record.public.json) 3 0 R (schedule.public.csv) 3 0 R] >> >> >>"
    ]
    objects.append(
        b"<< /Filter [/FlateDecode /FlateDecode] /Length %d >>\nstream\n%s\nendstream" % (len(packed), packed)
    )
    objects.append(b"<< /Type /Filespec /F (x) /EF << /F 2 0 R >> >>")
    for level in range(PAGES):
        number = 4 + 2 * level
        objects.append(
            b"<< /Type /Pages /Count %d /Kids [%d 0 R %d 0 R] >>" % (PAGES - level, number + 1, number + 2)
        )
        objects.append(b"<< /Type /Page /Parent %d 0 R /MediaBox [0 0 9 9] /Contents 2 0 R >>" % number)
    objects.append(b"<< /Type /Page /MediaBox [0 0 9 9] /Contents 2 0 R >>")
    return write_raw_pdf(objects)


def verify_without_sandbox(path: Path, **options):
    limits = {"seconds", "megabytes", "wait_seconds", "sandbox"}
    return verify_bytes(path.read_bytes(), **{k: v for k, v in options.items() if k not in limits})
