"""Verify letters, usually in the test's own process, which is faster than starting a sandbox."""

from dataclasses import dataclass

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

STUB_RENDERER = "tests.support.letters.seal_examples:render_stub_pdf"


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

    def verify_file(path, *, certificate_pem, log_vkey, proof_text, register, **_limits):
        evidence = {"certificate_pem": certificate_pem, "log_vkey": log_vkey, "proof_text": proof_text}
        return verify_bytes(path.read_bytes(), register=register, **evidence)

    monkeypatch.setattr(service, "verify_in_subprocess", verify_file)
