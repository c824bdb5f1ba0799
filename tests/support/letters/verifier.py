"""Verify a letter against a register."""

from dataclasses import dataclass

from portal.core.digest import digest_bytes
from portal.letters.verification.verifier import verify_in_subprocess
from tests.support.letters.seal_examples import LOG, get_test_sealer, make_sealed_letter, render_stub_pdf
from tests.support.verification import verify_bytes

STUB_RENDERER = "tests.support.letters.seal_examples:render_stub_pdf"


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
