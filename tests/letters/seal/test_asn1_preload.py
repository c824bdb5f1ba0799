"""ASN.1 types are whole before a thread sees them: two officers may issue in the first second of a process."""

import subprocess
import sys

import pytest

UNFILLED = """
import importlib, sys
importlib.import_module(sys.argv[1])
from asn1crypto import core
from portal.letters.seal.asn1_preload import iter_types_with_tables
kinds = list(iter_types_with_tables())
print(len(kinds), [kind.__qualname__ for kind in kinds if kind not in core._SETUP_CLASSES])
"""


@pytest.mark.parametrize("module", ["portal.letters.seal.signer", "portal.letters.verification.signature"])
def test_every_type_has_its_tables_once_the_module_is_imported(module):
    """In a process of its own, as the tests before this one have used the types already."""
    told = subprocess.run(
        [sys.executable, "-c", UNFILLED, module], capture_output=True, text=True, check=True, timeout=60
    ).stdout
    count, unfilled = told.split(maxsplit=1)
    assert int(count) > 200
    assert unfilled.strip() == "[]"


def test_a_seals_certificate_is_read_to_its_end_before_threads_share_it():
    from tests.letters.seal_examples import get_test_sealer

    assert get_test_sealer().signer.signing_cert._native is not None
