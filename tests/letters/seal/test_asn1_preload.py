"""ASN.1 types are initialized before threads use them, since two officers may issue as soon as a process starts."""

import subprocess
import sys

import pytest

LIST_UNINITIALIZED_TYPES = """
import importlib, sys
importlib.import_module(sys.argv[1])
from asn1crypto import core
from portal.letters.seal.asn1_preload import iter_types_with_tables
kinds = list(iter_types_with_tables())
print(len(kinds), [kind.__qualname__ for kind in kinds if kind not in core._SETUP_CLASSES])
"""


@pytest.mark.variation
@pytest.mark.parametrize("module", ["portal.letters.seal.signer", "portal.letters.verification.signature"])
def test_importing_the_module_initializes_all_asn1_types(module):
    """Uses a subprocess, because earlier tests have already initialized the types."""
    output = subprocess.run(
        [sys.executable, "-c", LIST_UNINITIALIZED_TYPES, module],
        capture_output=True,
        text=True,
        check=True,
        timeout=60,
    ).stdout
    count, uninitialized = output.split(maxsplit=1)
    assert int(count) > 200
    assert uninitialized.strip() == "[]"


def test_seal_certificate_is_fully_parsed_before_threads_share_it():
    from tests.support.letters.seal_examples import get_test_sealer

    assert get_test_sealer().signer.signing_cert._native is not None
