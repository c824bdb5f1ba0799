"""Verify a seal's time stamp."""

from tests.support.letters.seal_examples import (
    LOG,
    get_test_sealer,
    make_log_entry,
    make_log_proof,
    render_stub_pdf,
)
from tests.support.verification import verify_bytes


def verify(data, projection, schedule):
    return verify_bytes(
        data,
        certificate_pem=get_test_sealer().pem(),
        log_vkey=LOG.verifier.vkey,
        proof_text=make_log_proof(make_log_entry(data, projection, schedule)),
        render=render_stub_pdf,
    )
