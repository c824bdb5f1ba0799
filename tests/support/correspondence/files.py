"""Share the files of responses and deliveries."""

from portal import db
from portal.correspondence.file_sharing import set_file_shared


def share_file(staff, entry_id, file, *, is_shared=True, text=""):
    db.run(set_file_shared, staff, entry_id=entry_id, digest=file.digest, is_shared=is_shared, text=text)
