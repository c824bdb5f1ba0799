"""The proof of a letter, changed in ten thousand ways: none leads from the letter to its log any more."""

from itertools import islice
from random import Random

import pytest

from portal.core.digest import digest_bytes
from portal.letters.verification import steps
from portal.letters.verification.signature import Pinned, find
from portal.letters.verification.verdict import Outcome
from tests.audit.tampered_proofs import changed_proofs
from tests.letters.forgeries.genuine import proofs_of
from tests.letters.seal_examples import LOG, entry_about, sealed_letter, sealer, stand_in_pdf
from tests.support.tiers import SOAK

COUNT = 10_000 if SOAK else 1_000


@pytest.mark.hostile
@pytest.mark.slow
def test_a_changed_proof_proves_nothing():
    data, projection, schedule, _ = sealed_letter()
    entry = entry_about(data, projection, schedule)
    proof, other, *_ = proofs_of([entry, *(b'{"v":1,"n":%d}' % number for number in range(12))])
    case = steps._Case(data, digest_bytes(data), Pinned.parse(sealer().pem()), stand_in_pdf, find(data))
    steps._open(case)

    def holds(text):
        return steps._log(case, LOG.verifier.vkey, text).outcome is Outcome.passed

    assert holds(proof)
    some = list(islice(changed_proofs(proof, other, Random(10)), COUNT))
    assert [text for text in some if holds(text)] == []
