"""Make a scenario's letter a finished PDF."""

from portal import db
from portal.drafting import working_copy
from portal.drafting.imports.reader import import_file
from portal.drafting.imports.service import replace_letter


def get_versions(staff, letter_id):
    copy = db.read(working_copy.get_working_copy, staff, letter_id=letter_id)
    return {code: text.version for code, text in copy.items()}


def upload_pdf(staff, letter_id, data, files):
    """Replace the working copy with the PDF *data*, and return its document."""
    imported, versions = import_file(data, "letter.pdf"), get_versions(staff, letter_id)
    db.run(replace_letter, staff, letter_id=letter_id, imported=imported, files=files, versions=versions)
    return db.read(working_copy.parse_working_copy, staff, letter_id=letter_id)


def publish_pdf(staff, letter_id, data, files):
    """Upload the PDF *data*, and return the revision that publishes it."""
    upload_pdf(staff, letter_id, data, files)
    versions = get_versions(staff, letter_id)
    return db.run(working_copy.publish_revision, staff, letter_id=letter_id, versions=versions, note="Final.")
