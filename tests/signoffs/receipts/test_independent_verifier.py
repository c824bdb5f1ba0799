"""Receipts and letters are checked by software that is not ours: Go's own packages for transparency logs.

Both sides are given every receipt with one thing changed in it, wherever something can be changed, and a letter
with its proof changed in many ways.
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
from tests.letters.world import open_test_installation
from tests.support.programs import GO_PATH, go

pytestmark = pytest.mark.integration

SOURCE = Path(__file__).parent / "go_verifier" / "main.go"
RESERVED = {"section_id": "law", "text": 'Softer, "please": 「穏やかに」 <&> \\ 𠮷.'}


@pytest.fixture(scope="session")
def client(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The stranger's program, built without a network."""
    program, folder = go(), tmp_path_factory.mktemp("stranger")
    own = {
        "GO111MODULE": "off", "GOPROXY": "off", "GOFLAGS": "", "GOPATH": GO_PATH, "GOCACHE": str(folder / "cache"),
    }  # fmt: skip
    client = folder / "stranger"
    subprocess.run(
        [program, "build", "-o", client, SOURCE], env={**os.environ, **own}, check=True, timeout=300
    )
    return client


def what_it_says(client: Path, vkey: str, files: list[Path]) -> list[str]:
    """A line for each file."""
    done = subprocess.run(
        [client, vkey, *files], capture_output=True, text=True, check=True, timeout=60, env={}
    )
    return done.stdout.splitlines()


@pytest.fixture(scope="session")
def stranger(client: Path, tmp_path_factory: pytest.TempPathFactory):
    """Called with a key and receipts, it says a line for each."""
    folder = tmp_path_factory.mktemp("receipts")

    def says(vkey: str, documents: list[object]) -> list[str]:
        files = []
        for number, one in enumerate(documents):
            files.append(folder / f"{number}.json")
            files[-1].write_text(json.dumps(one, ensure_ascii=bool(number % 2)), encoding="utf-8")
        return what_it_says(client, vkey, files)

    return says


@pytest.fixture
def key(tmp_path):
    return load_or_make_signer(tmp_path / "keys" / "log.key", "log.association.example")


@pytest.fixture
def receipts(lite, key):
    """An approval with a reservation, a decline, a withdrawal: with proof."""
    lite.open()
    placed = [
        lite.sign(0, "approve_with_reservation", reservation=RESERVED),
        lite.sign(1, "decline", reason="理由"),
        lite.sign(2),
        lite.withdraw(2),
    ]
    db.run(log.sign_checkpoint, system_actor(lite.staff.at), key=key)
    return [
        json.loads(
            json.dumps(
                db.read(service.get_proof_document, lite.staff, signoff_id=one.signoff.id, vkey=key.vkey)
            )
        )
        for one in placed
    ]


def changed(value: object) -> Iterator[tuple[str, object]]:
    """*value* with one thing in it changed, taken out or put in, in turn; and where that was."""
    if isinstance(value, dict):
        yield "+", {**value, "more": None}
        for key, inner in value.items():
            yield f"-{key}", {name: one for name, one in value.items() if name != key}
            yield from ((f"{key}.{where}", {**value, key: other}) for where, other in changed(inner))
    elif isinstance(value, list):
        yield "+", [*value, None]
        for place, inner in enumerate(value):
            yield from (
                (f"{place}.{where}", [*value[:place], other, *value[place + 1 :]])
                for where, other in changed(inner)
            )
    elif isinstance(value, str):
        yield "+", value + "x"
        yield "-", value[1:] if value else "x"
    else:
        yield "other", {None: 0, True: False, False: True}.get(value, 7) if value != 7 else 8


def lines_changed(document: dict[str, object]) -> Iterator[tuple[str, object]]:
    """Each line of the proof with another character in its middle, and without the line."""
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


def test_a_stranger_agrees_with_what_holds(stranger, receipts, key, tmp_path):
    assert stranger(key.vkey, receipts) == ["ok"] * len(receipts)
    assert all(verify_logged(one, key.vkey) for one in receipts)
    other = load_or_make_signer(tmp_path / "other" / "log.key", key.origin)
    assert "ok" not in stranger(other.vkey, [{**one, "vkey": other.vkey} for one in receipts])


def test_nothing_in_a_receipt_can_be_changed(stranger, receipts, key):
    whole, *others = receipts
    short = {**whole["text"], "sections": {}}  # its sections are many, and under one digest
    bad = [
        found
        for found in (*changed({**whole, "text": short}), *lines_changed(whole))
        if "text." not in found[0]
    ]
    bad += [(f"text.{where}", {**whole, "text": text}) for where, text in changed(whole["text"])][::7]
    for one in others:
        acts = ({**one["receipt"], "act": act} for _, act in changed(one["receipt"]["act"]))
        bad += [("act", {**one, "receipt": receipt}) for receipt in acts]
    assert len(bad) > 600
    assert [where for where, one in bad if verify_logged(deepcopy(one), key.vkey)] == []
    said = stranger(key.vkey, [one for _, one in bad])
    assert [where for (where, _), words in zip(bad, said, strict=True) if words == "ok"] == []


def test_parts_of_two_receipts_make_none(stranger, receipts, key):
    one, other = receipts[:2]
    mixed = [{**one, part: other[part]} for part in one if one[part] != other[part]]
    assert len(mixed) == 3  # receipt, opening, proof
    assert not any(verify_logged(each, key.vkey) for each in mixed)
    assert "ok" not in stranger(key.vkey, mixed)


def test_a_letter_is_checked_by_a_stranger(client, lite, tmp_path):
    """Both editions of a letter as the portal issues it, with the proof that goes out with it."""
    house = open_test_installation(tmp_path / "house")
    lite.open("2/3", officers_needed=1)
    lite.carry(0, 1)
    lite.countersign()
    issue = db.run(issuance.reserve_issue, lite.staff, letter_id=lite.letter_id, house=house)
    issuance.seal_issue(lite.staff, issue_id=issue.id, house=house)
    db.run(log.sign_checkpoint, lite.staff, key=house.log_key)
    proof = db.read(lambda session, _act: get_log_proof(session, issue.id), lite.staff)
    editions = db.read(letters.get_issue, lite.staff, issue.id).editions
    assert len(editions) == 2
    mutated = list(islice(generate_tampered_proofs(proof, proof, Random(8)), 400))
    for edition in editions:
        folder = tmp_path / edition.edition
        folder.mkdir()
        pdf = house.files.get(edition.file_digest)
        (folder / "letter.pdf").write_bytes(pdf)
        files = [folder / f"{number}.tlog-proof" for number in range(len(mutated) + 1)]
        for file, text in zip(files, [proof, *mutated], strict=True):
            file.write_text(text, encoding="utf-8", newline="")
        assert [
            file.name
            for file, said in zip(files, what_it_says(client, house.log_key.vkey, files), strict=True)
            if said == "ok"
        ] == ["0.tlog-proof"]
        (folder / "letter.pdf").write_bytes(pdf + b"\n")
        assert what_it_says(client, house.log_key.vkey, files[:1]) == ["the entry is about another file"]
