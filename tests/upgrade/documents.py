"""Read and check the documents of an earlier release."""

import hashlib
import json

from portal.letters.verification.pdf_reader import SealedPdf
from portal.signoffs.receipts.pdf import PROOF_ATTACHMENT_NAME


def read_receipt(baseline, name):
    """Return a stored receipt PDF, its embedded proof and the log's key."""
    pdf = (baseline.snapshot / "receipts" / name).read_bytes()
    proof = json.loads(SealedPdf(pdf).embedded_files()[PROOF_ATTACHMENT_NAME])
    return pdf, proof, (baseline.snapshot / "downloads" / "log.vkey").read_text("utf-8")


def assert_registered(api, pdf, reference):
    response = api.send_request("POST", "/verify", json={"sha256": hashlib.sha256(pdf).hexdigest()})
    assert reference in response.text
