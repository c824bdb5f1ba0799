"""Read the rounds of a letter that was sent."""

from portal import db
from portal.signoffs import service as signoffs


def list_rounds(office):
    return db.read(lambda session, _act: signoffs.list_letter_rounds(session, office.letter.id), office.staff)
