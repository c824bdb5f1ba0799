"""Issue a countersigned letter without a browser."""

from portal import db
from portal.letters import service as letters
from portal.rehearsal.scenario import SEALING_DELAY, seal_letter


def issue_letter(staff, letter_id, installation, worker):
    """Number and seal the letter, then run the worker to sign a checkpoint and send the emails."""
    view = seal_letter(staff, letter_id, installation)
    worker.drain(staff.at + SEALING_DELAY)
    return db.read(letters.get_issue, staff, view.id)
