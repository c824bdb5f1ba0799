"""Seal and log get new keys; a letter from before is checked as it was, here and by whoever is offline."""

from dataclasses import replace

from portal import db
from portal.audit import log
from portal.audit.keys import PREVIOUS_SEED_FILE, rotate_log_key
from portal.audit.signed_note import Verifier, verify_checkpoint
from portal.letters import service
from portal.letters.bundles import tasks
from portal.letters.installation import open_installation
from portal.letters.issuance import service as issuance
from portal.letters.verification import service as verification
from portal.letters.verification.verifier import StepOutcome, verify_bytes
from tests.letters.seal_examples import get_test_sealer
from tests.letters.world import open_test_installation


def test_a_letter_names_the_key_that_signs_its_entry(lite, tmp_path):
    """Its number was taken under a key that is gone when it is sealed."""
    old = replace(open_test_installation(tmp_path / "house"), sealer=get_test_sealer())
    lite.open("2/3")
    lite.carry(0, 1)
    lite.countersign()
    issued = db.run(issuance.reserve_issue, lite.staff, letter_id=lite.letter_id, house=old)
    seed = old.settings.keys_dir / "log.seed"
    rotate_log_key(seed, old.log_key.origin)
    seed.with_name(PREVIOUS_SEED_FILE).unlink()
    new = replace(open_installation(old.settings), sealer=get_test_sealer())
    issuance.seal_issue(lite.staff, issue_id=issued.id, house=new)
    db.run(log.sign_checkpoint, lite.staff, key=new.log_key)
    path = tmp_path / "letter.pdf"
    path.write_bytes(new.files.get(db.read(service.get_issue, lite.staff, issued.id).editions[0].file_digest))
    here = verification.check_file(path, house=new)
    assert {one.outcome for one in here.verdict.steps} == {StepOutcome.passed}, list(here.lines("en"))


def test_an_old_letter_stays_good_under_new_keys(lite, tmp_path):
    old = replace(open_test_installation(tmp_path / "house"), sealer=get_test_sealer())
    lite.open("2/3")
    lite.carry(0, 1)
    lite.countersign()
    issued = db.run(issuance.reserve_issue, lite.staff, letter_id=lite.letter_id, house=old)
    issuance.seal_issue(lite.staff, issue_id=issued.id, house=old)
    db.run(log.sign_checkpoint, lite.staff, key=old.log_key)

    seed = old.settings.keys_dir / "log.seed"
    rotate_log_key(seed, old.log_key.origin)
    db.run(lambda s, a: log.append(s, a, "jobs:test:done", "x", {}), lite.staff)
    db.run(log.sign_checkpoint, lite.staff, key=open_installation(old.settings).log_key)
    seed.with_name(PREVIOUS_SEED_FILE).unlink()
    new = replace(open_installation(old.settings), sealer=get_test_sealer("another"))
    assert new.log_key.beside is None
    assert {new.log_key.vkey, new.sealer.fingerprint}.isdisjoint({old.log_key.vkey, old.sealer.fingerprint})
    db.run(lambda s, a: log.append(s, a, "jobs:test:done", "y", {}), lite.staff)
    db.run(log.sign_checkpoint, lite.staff, key=new.log_key)

    issue = db.read(service.get_issue, lite.staff, issued.id)
    path = tmp_path / "letter.pdf"
    path.write_bytes(new.files.get(issue.editions[0].file_digest))
    here = verification.check_file(path, house=new)
    assert {one.outcome for one in here.verdict.steps} == {StepOutcome.passed}, list(here.lines("en"))

    files = db.read(lambda s, _a: tasks._collect_verification_files(s, issue, new), lite.staff)
    given = {name.partition("/")[2]: read().decode() for name, read in files.items()}
    assert given["log.vkey"].strip() == old.log_key.vkey
    verify_checkpoint(given["checkpoint.txt"], Verifier.parse(given["log.now.vkey"].strip()))
    offline = verify_bytes(
        path.read_bytes(), certificate_pem=given["seal.pem"], log_vkey=given["log.vkey"],
        proof_text=given["letter.tlog-proof"],
    )  # fmt: skip
    assert offline.genuine, [str(one.sentence) for one in offline.steps]
