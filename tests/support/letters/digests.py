"""The digest of a rendered document."""

import hashlib
import io

from pyhanko.pdf_utils.reader import PdfFileReader

from portal.letters.verification.pdf_reader import _serialize_object


def document_digest(pdf):
    """Hash every object with its streams decompressed, so that the zlib version does not matter."""
    reader = PdfFileReader(io.BytesIO(pdf))
    digest = hashlib.sha256()
    for ref in sorted(reader.xrefs.explicit_refs_in_revision(0), key=lambda ref: ref.idnum):
        digest.update(b"%d " % ref.idnum + _serialize_object(reader.get_object(ref)))
    return digest.hexdigest()
