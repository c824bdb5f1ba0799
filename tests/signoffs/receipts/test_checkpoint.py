"""Every member gets a signed checkpoint over its sign-off, without asking for it."""

import email
import email.policy

from portal import db
from portal.audit import log
from portal.audit.signed_note import verify_checkpoint
from portal.notifications import delivery
from portal.signoffs.receipts.document import SIGNOFF_LOG_KIND
from tests.application.small_app import small_app


def test_the_mailed_receipt_has_a_checkpoint_that_covers_it(tmp_path, database, stage_of):
    with small_app(tmp_path, database) as app:
        key, stage = app.extensions["rensho-log-key"], stage_of()
        stage.open()
        db.run(log.sign_checkpoint, stage.staff, key=key)  # too early for the sign-off
        signoff = stage.sign(0).signoff
        while delivery.deliver_due(stage.staff.at):
            pass
        position = db.read(
            lambda session, _act: log.find_entry_position(session, SIGNOFF_LOG_KIND, signoff.id), stage.staff
        )
    sent = (
        email.message_from_bytes(one.read_bytes(), policy=email.policy.default)
        for one in tmp_path.glob("outbox/*.eml")
    )
    (text,) = [
        next(one.iter_attachments()).get_content() for one in sent if one["Subject"].startswith("Receipt")
    ]
    assert verify_checkpoint(text, key.verifier).size > position
