"""Imitate an installation that renders letters differently."""

from portal.letters.verification import service
from portal.lib.pdf.pagination import TextBlock
from tests.support.verification import verify_bytes


def change_rendering(monkeypatch):
    """Draw all text slightly higher, as a change in a library's metrics might."""
    baseline = TextBlock._baseline
    monkeypatch.setattr(TextBlock, "_baseline", lambda *args: baseline(*args) + 0.1)


def bypass_sandbox(monkeypatch):
    """Run the steps in this process, where the test's changes apply."""

    def verify_file(path, *, certificate_pem, log_vkey, proof_text, register, **_limits):
        evidence = {"certificate_pem": certificate_pem, "log_vkey": log_vkey, "proof_text": proof_text}
        return verify_bytes(path.read_bytes(), register=register, **evidence)

    monkeypatch.setattr(service, "verify_in_subprocess", verify_file)
