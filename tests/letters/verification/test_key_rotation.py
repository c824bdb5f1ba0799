"""After the seal and log keys are rotated, an earlier letter still verifies at the portal and offline."""

from dataclasses import replace

import pytest

from portal import db
from portal.audit import log
from portal.audit.keys import PREVIOUS_SEED_FILE, rotate_log_key
from portal.audit.signed_note import Verifier, verify_checkpoint
from portal.letters import service
from portal.letters.bundles import tasks
from portal.letters.installation import open_installation
from portal.letters.issuance import service as issuance
from portal.letters.register.certificates import get_log_vkey
from portal.letters.verification import service as verification
from portal.letters.verification.verdict import StepOutcome
from tests.support.installations import open_test_installation
from tests.support.letters.seal_examples import get_test_sealer
from tests.support.verification import verify_bytes

pytestmark = pytest.mark.integration


def test_letter_verifies_if_the_log_key_is_rotated_between_reserving_and_sealing(scenario, tmp_path):
    old_installation = replace(open_test_installation(tmp_path / "installation"), sealer=get_test_sealer())
    scenario.open("2/3")
    scenario.carry(0, 1)
    scenario.countersign()
    issue = scenario.reserve(old_installation)
    seed = old_installation.settings.keys_dir / "log.seed"
    rotate_log_key(seed, old_installation.log_key.origin)
    seed.with_name(PREVIOUS_SEED_FILE).unlink()
    new_installation = replace(open_installation(old_installation.settings), sealer=get_test_sealer())
    issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=new_installation)
    db.run(log.sign_checkpoint, scenario.staff, key=new_installation.log_key)
    path = tmp_path / "letter.pdf"
    path.write_bytes(
        new_installation.files.get(
            db.read(service.get_issue, scenario.staff, issue.id).editions[0].file_digest
        )
    )
    result = verification.check_file(path, installation=new_installation)
    assert {step.outcome for step in result.verdict.steps} == {StepOutcome.passed}, list(result.lines("en"))


def test_old_letter_verifies_online_and_offline_after_key_rotation(scenario, tmp_path):
    old = replace(open_test_installation(tmp_path / "installation"), sealer=get_test_sealer())
    scenario.open("2/3")
    scenario.carry(0, 1)
    scenario.countersign()
    reservation = scenario.reserve(old)
    issuance.seal_issue(scenario.staff, issue_id=reservation.id, installation=old)
    db.run(log.sign_checkpoint, scenario.staff, key=old.log_key)

    seed = old.settings.keys_dir / "log.seed"
    rotate_log_key(seed, old.log_key.origin)
    db.run(lambda s, a: log.append(s, a, "jobs:test:done", "x", {}), scenario.staff)
    db.run(log.sign_checkpoint, scenario.staff, key=open_installation(old.settings).log_key)
    seed.with_name(PREVIOUS_SEED_FILE).unlink()
    new = replace(open_installation(old.settings), sealer=get_test_sealer("another"))
    assert new.log_key.beside is None
    assert {new.log_key.vkey, new.sealer.fingerprint}.isdisjoint({old.log_key.vkey, old.sealer.fingerprint})
    db.run(lambda s, a: log.append(s, a, "jobs:test:done", "y", {}), scenario.staff)
    db.run(log.sign_checkpoint, scenario.staff, key=new.log_key)

    issue = db.read(service.get_issue, scenario.staff, reservation.id)
    path = tmp_path / "letter.pdf"
    path.write_bytes(new.files.get(issue.editions[0].file_digest))
    online = verification.check_file(path, installation=new)
    assert {step.outcome for step in online.verdict.steps} == {StepOutcome.passed}, list(online.lines("en"))

    files = db.read(lambda s, _a: tasks._collect_verification_files(s, issue, new), scenario.staff)
    texts = {name.partition("/")[2]: read().decode() for name, read in files.items()}
    assert texts["log.vkey"].strip() == old.log_key.vkey
    key_id = old.log_key.verifier.key_id.hex()
    assert get_log_vkey(scenario.staff, installation=new, key_id=key_id) == old.log_key.vkey
    verify_checkpoint(texts["checkpoint.txt"], Verifier.parse(texts["log.now.vkey"].strip()))
    offline = verify_bytes(
        path.read_bytes(),
        certificate_pem=texts["seal.pem"],
        log_vkey=texts["log.vkey"],
        proof_text=texts["letter.tlog-proof"],
    )
    assert offline.genuine, [str(step.message) for step in offline.steps]
