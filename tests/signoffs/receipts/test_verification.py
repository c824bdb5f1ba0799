"""A receipt's proof can be verified offline, and is hidden from other members."""

import json
from copy import deepcopy
from types import SimpleNamespace

import pytest
from flask import Flask

from portal import cli, db
from portal.audit import log
from portal.audit.keys import load_or_make_signer
from portal.audit.signed_note import TlogProof
from portal.core.actor import system_actor
from portal.core.errors import NotFound
from portal.signoffs import service
from portal.signoffs.receipts.verification import verify_logged
from portal.signoffs.tally import list_signoff_history


def get_proof(scenario, actor, signoff_id, key):
    return db.read(service.get_proof_document, actor, signoff_id=signoff_id, vkey=key.vkey)


@pytest.fixture
def logged_signoff(scenario, log_key):
    scenario.open()
    signatory = scenario.signatories[scenario.member_ids[1]]
    receipt = scenario.sign(1, "decline", reason="Secret.")
    scenario.sign(2)
    assert get_proof(scenario, signatory, receipt.signoff.id, log_key) is None  # No checkpoint yet.
    db.run(log.sign_checkpoint, system_actor(signatory.at), key=log_key)
    return signatory, receipt


@pytest.mark.variation
def test_receipt_proof_verifies_offline_and_log_entry_reveals_nothing(scenario, log_key, logged_signoff):
    signatory, receipt = logged_signoff
    proof = json.loads(json.dumps(get_proof(scenario, signatory, receipt.signoff.id, log_key)))
    assert verify_logged(proof, log_key.vkey)
    assert proof["receipt"] == receipt.document
    assert proof["opening"]["content"]["payload"]["act"] == receipt.digest
    entry = TlogProof.parse(proof["proof"]).extra
    for secret in (receipt.digest, receipt.signoff.id, scenario.member_ids[1], "signoffs", "decline"):
        assert secret not in entry.decode()


def test_receipt_proof_is_not_available_to_another_member(scenario, log_key, logged_signoff):
    _signatory, receipt = logged_signoff
    with pytest.raises(NotFound):
        get_proof(scenario, scenario.signatories[scenario.member_ids[2]], receipt.signoff.id, log_key)
    assert get_proof(scenario, scenario.staff, receipt.signoff.id, log_key)


def test_tampered_or_malformed_receipt_proof_fails_verification(scenario, log_key, logged_signoff, tmp_path):
    signatory, receipt = logged_signoff
    good = get_proof(scenario, signatory, receipt.signoff.id, log_key)
    other = get_proof(
        scenario, scenario.signatories[scenario.member_ids[2]], get_latest_signoff_id(scenario, 2), log_key
    )
    assert verify_logged(other, log_key.vkey)
    changed = deepcopy(good)
    changed["receipt"]["act"]["decision"] = "approve"
    wrong_opening = deepcopy(good)
    wrong_opening["opening"]["content"]["payload"]["act"] = other["receipt"]["digest"]
    for bad in (
        changed,
        wrong_opening,
        {**good, "receipt": other["receipt"]},
        {**good, "opening": other["opening"]},
        {**good, "proof": other["proof"]},
        {**other, "receipt": good["receipt"]},
        {**good, "proof": ""},
        {**good, "format": "x"},
        {**good, "opening": None},
        {},
        {**good, "proof": 1},
        {**good, "opening": []},
        {**good, "receipt": {**good["receipt"], "act": float("nan")}},
        {**good, "opening": {**good["opening"], "content": "\ud800"}},
        {**good, "proof": good["proof"].replace("\nindex ", "\nindex 9")},
    ):
        assert not verify_logged(bad, log_key.vkey)
    other_key = load_or_make_signer(tmp_path / "other" / "log.key", log_key.origin)
    assert not verify_logged(good, other_key.vkey)
    assert not verify_logged(good, "no key")
    assert verify_logged(good, log_key.vkey)


def get_latest_signoff_id(scenario, index):
    with db.get_database().readers() as session:
        return list_signoff_history(session, scenario.round.id, scenario.member_ids[index])[-1].id


# --- On the command line ---


def run_verify_command(app, *args):
    result = app.test_cli_runner().invoke(cli.group, ["verify-receipt", *map(str, args)])
    return result.exit_code, result.output


def test_verify_receipt_command_reports_valid_and_invalid_proofs(scenario, log_key, logged_signoff, tmp_path):
    signatory, receipt = logged_signoff
    good = get_proof(scenario, signatory, receipt.signoff.id, log_key)
    app = Flask("portal")
    app.extensions["rensho-installation"] = SimpleNamespace(log_key=log_key)
    file, vkey = tmp_path / "receipt.proof.json", tmp_path / "log.vkey"
    file.write_text(json.dumps(good))
    vkey.write_text(log_key.vkey + "\n")
    status, output = run_verify_command(app, file, "--key", vkey)
    assert status == 0
    assert output.startswith("The answer in this receipt matches the transparency log.\n")
    assert "  Company: Company 1, Inc. / 株式会社第1社\n" in output
    assert "  Answer: Declined\n" in output
    assert output.count("\n  ok  ") == 4
    assert run_verify_command(app, file)[0] == 0
    vkey.write_text(load_or_make_signer(tmp_path / "other" / "log.key", log_key.origin).vkey)
    assert run_verify_command(app, file, "--key", vkey)[0] == 1
    for bad in ("", "[]", "{}", "\xff", json.dumps({**good, "proof": ""})):
        file.write_text(bad, encoding="latin-1")
        status, output = run_verify_command(app, file)
        assert status == 1
        assert output.startswith("This file does not prove")
        assert "Company" not in output  # Unverified content is not printed.
    assert run_verify_command(app, tmp_path / "none")[0] == 2
