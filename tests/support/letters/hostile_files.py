"""Build a file that exhausts a verifier, and measure its cost."""

import zlib

from tests.support.pdf_files import write_raw_pdf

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
