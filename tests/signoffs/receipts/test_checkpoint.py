"""At Strict assurance, a receipt email includes a signed checkpoint that covers the sign-off."""

import email
import email.policy

import pytest

from portal import db
from portal.audit import log
from portal.audit.signed_note import verify_checkpoint
from portal.notifications import delivery
from portal.signoffs.receipts.document import SIGNOFF_LOG_KIND
from tests.support.scenario import BOTH_LEVELS

pytestmark = pytest.mark.variation


@BOTH_LEVELS
def test_only_strict_receipt_email_has_a_covering_checkpoint(app, tmp_path, make_scenario, assurance):
    key, scenario = app.extensions["rensho-log-key"], make_scenario()
    scenario.open()
    db.run(log.sign_checkpoint, scenario.staff, key=key)  # too early for the sign-off
    signoff = scenario.sign(0).signoff
    while delivery.deliver_due(scenario.staff.at):
        pass
    position = db.read(
        lambda session, _actor: log.find_entry_position(session, SIGNOFF_LOG_KIND, signoff.id),
        scenario.staff,
    )
    messages = (
        email.message_from_bytes(path.read_bytes(), policy=email.policy.default)
        for path in tmp_path.glob("outbox/*.eml")
    )
    (receipt,) = [message for message in messages if message["Subject"].startswith("Receipt")]
    files = {part.get_filename(): part.get_content() for part in receipt.iter_attachments()}
    assert ("attachment" in receipt.get_body(("plain",)).get_content()) == (assurance == "strict")
    if assurance == "strict":
        assert verify_checkpoint(files["log-checkpoint.txt"], key.verifier).size > position
    else:
        assert not files
