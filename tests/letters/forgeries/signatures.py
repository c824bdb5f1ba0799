"""Something is done to the signature itself.

The first three groups are those of V. Mladenov, C. Mainka, K. Meyer zu Selhausen, M. Grothe, J. Schwenk, "1 Trillion
Dollar Refund: How To Spoof PDF Signatures", CCS 2019: universal forgery, incremental saving, wrapping.
"""

import io
import re
from datetime import timedelta
from typing import Any

from pyhanko.pdf_utils.incremental_writer import IncrementalPdfFileWriter
from pyhanko.sign.fields import SigFieldSpec
from pyhanko.sign.signers import PdfSignatureMetadata, PdfSigner

from portal.letters.pdf.letter import letter_pdf
from portal.letters.seal.signer import seal_pdf
from portal.letters.verification.verdict import StepName
from tests.letters.forgeries import Letter, forgery
from tests.letters.forgeries.tools import (
    PAINT,
    by_hand,
    cms_of,
    root_and_size,
    seal_place,
    stamped,
    stream,
    with_cms,
    words_of_first_page,
)
from tests.letters.seal_examples import AT, sealer

UNREADABLE = "cannot be read"


def byte_range(pdf: bytes) -> bytes:
    """The signed ranges as they are written."""
    return re.findall(rb"/ByteRange *\[[^]]*\]", pdf)[-1]


def painted(pdf: bytes) -> dict[int, bytes]:
    """The first page with other words."""
    return {words_of_first_page(pdf): stream(PAINT)}


# --- universal signature forgery: a signature that cannot be checked is not found wrong -----------


@forgery(StepName.signature, "not signed")
def no_signed_ranges(letter: Letter) -> bytes:
    """What is signed is not said, so a program may compare nothing and show the signer's name."""
    return letter.pdf.replace(b"/ByteRange", b"/NoteRange")


@forgery(StepName.signature, UNREADABLE)
def signed_ranges_of_nothing(letter: Letter) -> bytes:
    """The signed ranges are empty, and of nothing every digest is right."""
    own = byte_range(letter.pdf)
    return letter.pdf.replace(own, b"/ByteRange [0 0 0 0]".ljust(len(own)))


@forgery(StepName.signature, UNREADABLE)
def signed_ranges_that_are_none(letter: Letter) -> bytes:
    """A negative range, or none, makes a program stop half-way, after it has shown the name."""
    own = byte_range(letter.pdf)
    return letter.pdf.replace(own, b"/ByteRange [0 -1 0 -1]".ljust(len(own)))


@forgery(StepName.signature, UNREADABLE)
def a_signature_of_zeros(letter: Letter) -> bytes:
    """Where there is nothing to check, nothing fails."""
    place = seal_place(letter.pdf)
    return letter.pdf[: place.start + 1] + b"0" * (place.end - place.start - 2) + letter.pdf[place.end - 1 :]


@forgery(StepName.signature, "exactly one signer")
def a_signature_without_signer(letter: Letter) -> bytes:
    """The certificate is still in it, and that is what the name is read from."""
    found = cms_of(letter.pdf)
    found["content"]["signer_infos"] = []
    return with_cms(letter.pdf, found.dump(force=True))


# --- incremental saving attack --------------------------------------------------------------------


@forgery(StepName.coverage, "not covered")
def an_update_without_table(letter: Letter) -> bytes:
    """Readers mend a file without table and show the new words; checkers see no new revision."""
    return by_hand(letter.pdf, painted(letter.pdf), trailer=None, table=False)


@forgery(StepName.coverage, "not covered")
def an_update_without_trailer(letter: Letter) -> bytes:
    """A table without trailer is read by some, and counted as a revision by none."""
    return by_hand(letter.pdf, painted(letter.pdf), trailer=None)


@forgery(StepName.signature, "2 signatures")
def an_update_with_the_signature_copied(letter: Letter) -> bytes:
    """The last revision has a valid signature in it: a copy of the old one, over the old ranges."""
    place = seal_place(letter.pdf)
    copy = (
        b"<< /Type /Sig "
        + byte_range(letter.pdf)
        + b" /Contents "
        + letter.pdf[place.start : place.end]
        + b" >>"
    )
    number = int(root_and_size(letter.pdf).split()[-1])
    trailer = root_and_size(letter.pdf).replace(b"/Size %d" % number, b"/Size %d" % (number + 1))
    return by_hand(letter.pdf, painted(letter.pdf) | {number: copy}, trailer=trailer)


# --- signature wrapping ---------------------------------------------------------------------------


def wrapped(pdf: bytes, inner: bytes) -> bytes:
    """The second signed range moved back, *inner* in between, and ranges that say so."""
    place = seal_place(pdf)
    head, tail = pdf[: place.end], pdf[place.end :]
    room = b" /ByteRange [0 %d %d %d] >>\nendobj\n"
    moved = len(head) + len(room % (place.start, 10**9, len(tail))) + len(inner)
    between = (room % (place.start, moved, len(tail))).ljust(moved - len(head) - len(inner))
    return head + between + inner + tail


@forgery(StepName.signature, "2 signatures")
def a_wrapped_signature(letter: Letter) -> bytes:
    """Both signed parts are there, unchanged; the forger's objects stand between them, and a table leads there."""
    number = words_of_first_page(letter.pdf)
    return wrapped(letter.pdf, b"%d 0 obj\n%s\nendobj\n" % (number, stream(PAINT)))


@forgery(StepName.signature, UNREADABLE)
def a_signature_wrapped_in_its_own_gap(letter: Letter) -> bytes:
    """The space that is left for the signature is not signed: there is room for an object behind it."""
    place = seal_place(letter.pdf)
    own = letter.pdf[place.start : place.end].rstrip(b">").rstrip(b"0")
    own += b"0" * (len(own) % 2 == 0) + b">"
    hidden = b"/Note (" + b"x" * 40 + b")"
    return letter.pdf[: place.start] + (own + hidden).ljust(place.end - place.start) + letter.pdf[place.end :]


# --- other signatures -----------------------------------------------------------------------------


def signed_by(pdf: bytes, who: str, field: str) -> bytes:
    """*pdf* with an ordinary signature appended."""
    signer: Any = PdfSigner(
        PdfSignatureMetadata(field_name=field), sealer(who).signer, new_field_spec=SigFieldSpec(field)
    )
    signer._enforce_certification_constraints = lambda _reader: None  # a forger asks for no permission
    output = io.BytesIO()
    signer.sign_pdf(IncrementalPdfFileWriter(io.BytesIO(pdf)), output=output)
    return output.getvalue()


@forgery(StepName.signature, "2 signatures")
def an_extra_signature(letter: Letter) -> bytes:
    """A second signatory has joined in, it seems, and his signature is perfectly valid."""
    return signed_by(letter.pdf, "forger", "Second")


@forgery(StepName.signature, "not signed")
def a_stripped_signature(letter: Letter) -> bytes:
    """Without its seal the letter is just a letter, and who asks for a seal?"""
    return letter.own.unsealed


@forgery(StepName.signature, "another certificate")
def sealed_by_another_key(letter: Letter) -> bytes:
    """A self-made certificate says the same name as the association's; few look further than the name."""
    return seal_pdf(letter.own.unsealed, sealer("forger"), reason="Issued", at=AT)


@forgery(StepName.signature, "association’s key")
def sealed_by_another_key_under_the_right_certificate(letter: Letter) -> bytes:
    """The association's certificate is public: it is put beside a signature that another key made."""
    other = cms_of(seal_pdf(letter.own.unsealed, sealer("forger"), reason="Issued", at=AT))
    found = cms_of(letter.pdf)
    found["content"]["signer_infos"][0]["signature"] = other["content"]["signer_infos"][0]["signature"].native
    return with_cms(letter.pdf, found.dump(force=True))


@forgery(StepName.signature, "has been changed")
def the_seal_of_another_letter(letter: Letter) -> bytes:
    """The seal is genuine, of the association, and made on the same day; it is cut out and put in here."""
    return with_cms(letter.pdf, cms_of(letter.other.pdf).dump())


@forgery(StepName.signature, "has been changed")
def other_words_under_the_old_seal(letter: Letter) -> bytes:
    """The letter is made anew without one of its names, and the old seal is put behind it."""
    own = letter.own
    signatories = own.projection["signatories"]
    fewer = {"total": signatories["total"], "named": signatories["named"][:-1]}
    forged = letter_pdf({**own.projection, "signatories": fewer}, own.schedule)
    # It is a little shorter now; filled up, so that the seal stands where its own tables say.
    place = forged.rindex(b"startxref")
    forged = forged[:place] + b" " * (len(own.unsealed) - len(forged)) + forged[place:]
    return forged + letter.pdf[len(own.unsealed) :]


@forgery(StepName.signature, "association’s key")
def the_right_digest_in_the_old_signature(letter: Letter) -> bytes:
    """Where only the digest is compared, and not who signed it, every change can be made good."""
    found = cms_of(letter.pdf)
    changed = bytearray(letter.pdf)
    changed[7] = ord("3") if changed[7] != ord("3") else ord("4")
    from hashlib import sha256

    place = seal_place(letter.pdf)
    digest = sha256(changed[: place.start] + changed[place.end :]).digest()
    for attribute in found["content"]["signer_infos"][0]["signed_attrs"]:
        if attribute["type"].native == "message_digest":
            attribute["values"] = [digest]
    return with_cms(bytes(changed), found.dump(force=True))


# --- parts of a signature that no signature covers ------------------------------------------------


@forgery(StepName.record, "time stamp")
def a_time_stamp_added(letter: Letter) -> bytes | None:
    """A time stamp stands beside the signature and not under it: anybody can add one, from last year."""
    if letter.own.projection["seal"]["timestamped"]:
        return None
    return stamped(letter.pdf, AT - timedelta(days=365))


@forgery(StepName.record, "time stamp")
def a_time_stamp_taken_away(letter: Letter) -> bytes | None:
    """Without its time stamp nobody can say any more that the letter is older than the forger's."""
    if not letter.own.projection["seal"]["timestamped"]:
        return None
    found = cms_of(letter.pdf)
    del found["content"]["signer_infos"][0]["unsigned_attrs"]
    return with_cms(letter.pdf, found.dump(force=True))


@forgery(StepName.signature, "another way")
def one_certificate_more(letter: Letter) -> bytes:
    """A certificate of the forger's travels along, to be found by whoever looks for one to trust."""
    found = cms_of(letter.pdf)
    found["content"]["certificates"].append(cms_of(_small(letter))["content"]["certificates"][0])
    return with_cms(letter.pdf, found.dump(force=True))


def _small(letter: Letter) -> bytes:
    return seal_pdf(letter.own.unsealed, sealer("forger"), reason="x", at=AT)


@forgery(StepName.signature, "behind the signature")
def something_behind_the_signature(letter: Letter) -> bytes:
    """The space for the signature is larger than the signature: a message fits in, and nothing breaks."""
    place = seal_place(letter.pdf)
    return letter.pdf[: place.end - 5] + b"CAFE" + letter.pdf[place.end - 1 :]


@forgery(StepName.coverage, "something else than a signature")
def the_signature_in_small_letters(letter: Letter) -> bytes:
    """The same signature, written otherwise: a "genuine" file whose digest no register knows."""
    place = seal_place(letter.pdf)
    return letter.pdf[: place.start] + letter.pdf[place.start : place.end].lower() + letter.pdf[place.end :]
