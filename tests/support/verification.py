"""Run the verifier's steps in the test's own process, which is faster than starting a sandbox."""

from portal.core.digest import digest_bytes
from portal.letters.verification.steps import LetterRenderer, run_file_steps
from portal.letters.verification.verdict import Verdict
from portal.letters.verification.verifier import RegisterLookup, _build_verdict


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
