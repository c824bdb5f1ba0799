"""None of up to 10,000 tampered versions of a letter's log proof is accepted."""

from itertools import islice
from random import Random

import pytest

from portal.core.digest import digest_bytes
from portal.letters.verification import steps
from portal.letters.verification.signature import PinnedCertificate, find_signatures
from portal.letters.verification.verdict import StepOutcome
from tests.audit.tampered_proofs import generate_tampered_proofs
from tests.support.letters.seal_examples import (
    LOG,
    get_test_sealer,
    make_log_entry,
    make_log_proofs,
    make_sealed_letter,
    render_stub_pdf,
)
from tests.support.tiers import SOAK

pytestmark = pytest.mark.variation

COUNT = 10_000 if SOAK else 1_000


@pytest.mark.hostile
@pytest.mark.slow
def test_tampered_log_proof_is_rejected():
    data, projection, schedule, _ = make_sealed_letter()
    entry = make_log_entry(data, projection, schedule)
    proof, other, *_ = make_log_proofs([entry, *(b'{"v":1,"n":%d}' % number for number in range(12))])
    context = steps._VerificationContext(
        data=data,
        digest=digest_bytes(data),
        pinned=PinnedCertificate.parse(get_test_sealer().pem()),
        render=render_stub_pdf,
        places=find_signatures(data),
    )
    steps._load_embedded_files(context)

    def is_accepted(text):
        return steps._check_log_proof(context, LOG.verifier.vkey, text).outcome is StepOutcome.passed

    assert is_accepted(proof)
    tampered = list(islice(generate_tampered_proofs(proof, other, Random(10)), COUNT))
    assert len(tampered) == COUNT
    assert [text for text in tampered if is_accepted(text)] == []
