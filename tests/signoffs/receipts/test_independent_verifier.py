"""Verify receipts and letters with an independent program built on Go's transparency log packages.

Both verifiers are given receipts with each possible single change. The Go verifier is also given a letter with
many tampered proofs.
"""

import json
import os
import subprocess
from collections.abc import Iterator
from copy import deepcopy
from itertools import islice
from pathlib import Path
from random import Random

import pytest

from portal import db
from portal.audit import log
from portal.audit.keys import load_or_make_signer
from portal.core.actor import system_actor
from portal.letters import service as letters
from portal.letters.issuance import service as issuance
from portal.letters.verification.service import get_log_proof
from portal.signoffs import service
from portal.signoffs.receipts.verification import verify_logged
from tests.audit.tampered_proofs import generate_tampered_proofs
from tests.support.installations import open_test_installation
from tests.support.programs import GO_PATH, go

pytestmark = pytest.mark.integration

SOURCE = Path(__file__).parent / "go_verifier" / "main.go"
RESERVED = {"section_id": "law", "text": 'Softer, "please": 「穏やかに」 <&> \\ 𠮷.'}


@pytest.fixture(scope="session")
def verifier_path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Build the Go verifier offline and return its path."""
    program, folder = go(), tmp_path_factory.mktemp("stranger")
    go_env = {
        "GO111MODULE": "off",
        "GOPROXY": "off",
        "GOFLAGS": "",
        "GOPATH": GO_PATH,
        "GOCACHE": str(folder / "cache"),
    }
    verifier_path = folder / "stranger"
    subprocess.run(
        [program, "build", "-o", verifier_path, SOURCE], env={**os.environ, **go_env}, check=True, timeout=300
    )
    return verifier_path


def run_verifier(verifier_path: Path, vkey: str, files: list[Path]) -> list[str]:
    """Run the Go verifier and return its output line for each file."""
    result = subprocess.run(
        [verifier_path, vkey, *files], capture_output=True, text=True, check=True, timeout=60, env={}
    )
    return result.stdout.splitlines()


@pytest.fixture(scope="session")
def go_verify(verifier_path: Path, tmp_path_factory: pytest.TempPathFactory):
    """Return a function that runs the Go verifier on a key and receipts, and returns a line for each."""
    folder = tmp_path_factory.mktemp("receipts")

    def verify(vkey: str, documents: list[object]) -> list[str]:
        files = []
        for number, document in enumerate(documents):
            files.append(folder / f"{number}.json")
            files[-1].write_text(json.dumps(document, ensure_ascii=bool(number % 2)), encoding="utf-8")
        return run_verifier(verifier_path, vkey, files)

    return verify


@pytest.fixture
def receipts(scenario, log_key):
    """Return proof documents for an approval with a reservation, a decline, an approval and a withdrawal."""
    scenario.open()
    placed = [
        scenario.sign(0, "approve_with_reservation", reservation=RESERVED),
        scenario.sign(1, "decline", reason="理由"),
        scenario.sign(2),
        scenario.withdraw(2),
    ]
    db.run(log.sign_checkpoint, system_actor(scenario.staff.at), key=log_key)
    return [
        json.loads(
            json.dumps(
                db.read(
                    service.get_proof_document,
                    scenario.staff,
                    signoff_id=receipt.signoff.id,
                    vkey=log_key.vkey,
                )
            )
        )
        for receipt in placed
    ]


def iter_mutations(value: object) -> Iterator[tuple[str, object]]:
    """Yield (location, copy) for each way of changing, removing or adding one item in *value*."""
    if isinstance(value, dict):
        yield "+", {**value, "more": None}
        for key, inner in value.items():
            yield f"-{key}", {name: item for name, item in value.items() if name != key}
            yield from ((f"{key}.{where}", {**value, key: other}) for where, other in iter_mutations(inner))
    elif isinstance(value, list):
        yield "+", [*value, None]
        for index, inner in enumerate(value):
            yield from (
                (f"{index}.{where}", [*value[:index], other, *value[index + 1 :]])
                for where, other in iter_mutations(inner)
            )
    elif isinstance(value, str):
        yield "+", value + "x"
        yield "-", value[1:] if value else "x"
    else:
        yield "other", {None: 0, True: False, False: True}.get(value, 7) if value != 7 else 8


def iter_proof_mutations(document: dict[str, object]) -> Iterator[tuple[str, object]]:
    """Yield the document with each proof line altered in the middle, and with that line removed."""
    lines = str(document["proof"]).split("\n")
    for number, line in enumerate(lines[:-1]):
        if not line:
            continue
        at = len(line) // 2
        other = "B" if line[at] != "B" else "C"
        for new in ([line[:at] + other + line[at + 1 :]], []):
            yield (
                f"line {number}",
                {**document, "proof": "\n".join([*lines[:number], *new, *lines[number + 1 :]])},
            )


def test_go_verifier_accepts_valid_receipts_and_rejects_wrong_key(go_verify, receipts, log_key, tmp_path):
    assert go_verify(log_key.vkey, receipts) == ["ok"] * len(receipts)
    assert all(verify_logged(receipt, log_key.vkey) for receipt in receipts)
    other = load_or_make_signer(tmp_path / "other" / "log.key", log_key.origin)
    assert "ok" not in go_verify(other.vkey, [{**receipt, "vkey": other.vkey} for receipt in receipts])


def test_both_verifiers_reject_every_single_change_to_receipt(go_verify, receipts, log_key):
    original, *others = receipts
    short = {**original["text"], "sections": {}}  # The many sections share one digest.
    tampered = [
        mutation
        for mutation in (*iter_mutations({**original, "text": short}), *iter_proof_mutations(original))
        if "text." not in mutation[0]
    ]
    tampered += [
        (f"text.{where}", {**original, "text": text}) for where, text in iter_mutations(original["text"])
    ][::7]
    for document in others:
        receipts = (
            {**document["receipt"], "act": action} for _, action in iter_mutations(document["receipt"]["act"])
        )
        tampered += [("act", {**document, "receipt": receipt}) for receipt in receipts]
    assert len(tampered) > 600
    assert [where for where, document in tampered if verify_logged(deepcopy(document), log_key.vkey)] == []
    results = go_verify(log_key.vkey, [document for _, document in tampered])
    assert [where for (where, _), result in zip(tampered, results, strict=True) if result == "ok"] == []


def test_both_verifiers_reject_mix_of_two_receipts(go_verify, receipts, log_key):
    first, second = receipts[:2]
    mixed = [{**first, part: second[part]} for part in first if first[part] != second[part]]
    assert len(mixed) == 3  # receipt, opening, proof
    assert not any(verify_logged(document, log_key.vkey) for document in mixed)
    assert "ok" not in go_verify(log_key.vkey, mixed)


def test_go_verifier_accepts_issued_letter_and_rejects_tampering(verifier_path, scenario, tmp_path):
    """Check both editions as issued, with the proof that accompanies them."""
    installation = open_test_installation(tmp_path / "installation")
    scenario.open("2/3", officers_needed=1)
    scenario.carry(0, 1)
    scenario.countersign()
    issue = scenario.reserve(installation)
    issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
    db.run(log.sign_checkpoint, scenario.staff, key=installation.log_key)
    proof = db.read(lambda session, _actor: get_log_proof(session, issue.id), scenario.staff)
    editions = db.read(letters.get_issue, scenario.staff, issue.id).editions
    assert len(editions) == 2
    mutated = list(islice(generate_tampered_proofs(proof, proof, Random(8)), 400))
    for edition in editions:
        folder = tmp_path / edition.edition
        folder.mkdir()
        pdf = installation.files.get(edition.file_digest)
        (folder / "letter.pdf").write_bytes(pdf)
        files = [folder / f"{number}.tlog-proof" for number in range(len(mutated) + 1)]
        for file, text in zip(files, [proof, *mutated], strict=True):
            file.write_text(text, encoding="utf-8", newline="")
        assert [
            file.name
            for file, result in zip(
                files, run_verifier(verifier_path, installation.log_key.vkey, files), strict=True
            )
            if result == "ok"
        ] == ["0.tlog-proof"]
        (folder / "letter.pdf").write_bytes(pdf + b"\n")
        assert run_verifier(verifier_path, installation.log_key.vkey, files[:1]) == [
            "the entry is about another file"
        ]
