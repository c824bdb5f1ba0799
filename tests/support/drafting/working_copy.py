"""Read, edit and publish a letter's working copy as staff."""

from portal import db
from portal.drafting import working_copy
from portal.drafting.imports.reader import import_file
from portal.drafting.imports.service import replace_letter
from portal.rehearsal.scenario import publish_working_copy


def get_versions(staff, letter_id):
    return {code: text.version for code, text in load_working_copy(staff, letter_id).items()}


def upload_pdf(staff, letter_id, data, files):
    """Replace the working copy with the PDF *data*, and return its document."""
    imported, versions = import_file(data, "letter.pdf"), get_versions(staff, letter_id)
    db.run(replace_letter, staff, letter_id=letter_id, imported=imported, files=files, versions=versions)
    return db.read(working_copy.parse_working_copy, staff, letter_id=letter_id)


def publish_pdf(staff, letter_id, data, files):
    """Upload the PDF *data*, and return the revision that publishes it."""
    upload_pdf(staff, letter_id, data, files)
    return publish_working_copy(staff, letter_id, "Final.")


def load_working_copy(staff, letter_id):
    return db.read(working_copy.get_working_copy, staff, letter_id=letter_id)


def edit_text(staff, letter_id, change, language="en"):
    """Save ``change(text)`` as one language of the working copy."""
    draft = load_working_copy(staff, letter_id)[language]
    texts, versions = {language: change(draft.text)}, {language: draft.version}
    db.run(working_copy.save_texts, staff, letter_id=letter_id, texts=texts, versions=versions)
