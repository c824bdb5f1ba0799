"""Forgeries that tamper with the signature itself.

The first three groups (universal forgery, incremental saving and wrapping) follow V. Mladenov, C. Mainka, K.
Meyer zu Selhausen, M. Grothe, J. Schwenk, "1 Trillion Dollar Refund: How To Spoof PDF Signatures", CCS 2019.
"""

import io
import re
from datetime import timedelta
from hashlib import sha256
from typing import Any

from pyhanko.pdf_utils.incremental_writer import IncrementalPdfFileWriter
from pyhanko.sign.fields import SigFieldSpec
from pyhanko.sign.signers import PdfSignatureMetadata, PdfSigner

from portal.letters.seal.signer import seal_pdf
from portal.letters.verification.verdict import StepName
from tests.letters.forgeries import GenuineLetter, forgery
from tests.letters.forgeries.genuine import render_unsealed
from tests.letters.forgeries.tools import (
    PAINT,
    add_timestamp,
    append_raw_objects,
    get_first_content_number,
    get_seal_range,
    get_trailer_entries,
    make_raw_stream,
    parse_cms,
    replace_cms,
)
from tests.support.letters.seal_examples import AT, get_test_sealer

UNREADABLE = "cannot be read"


def get_raw_byte_range(pdf: bytes) -> bytes:
    """Return the raw ``/ByteRange`` entry."""
    return re.findall(rb"/ByteRange *\[[^]]*\]", pdf)[-1]


def paint_first_page(pdf: bytes) -> dict[int, bytes]:
    """Return a replacement content stream that paints over the first page, by object number."""
    return {get_first_content_number(pdf): make_raw_stream(PAINT)}


# --- Universal signature forgery: a signature that cannot be checked does not fail ---


@forgery(StepName.signature, "not signed")
def missing_byte_range(letter: GenuineLetter) -> bytes:
    """Without a byte range, a viewer may skip the comparison and still show the signer's name."""
    return letter.pdf.replace(b"/ByteRange", b"/NoteRange")


@forgery(StepName.signature, UNREADABLE)
def empty_byte_range(letter: GenuineLetter) -> bytes:
    """The signed ranges are empty, so there is nothing for the digest to contradict."""
    original = get_raw_byte_range(letter.pdf)
    return letter.pdf.replace(original, b"/ByteRange [0 0 0 0]".ljust(len(original)))


@forgery(StepName.signature, UNREADABLE)
def invalid_byte_range(letter: GenuineLetter) -> bytes:
    """An invalid range makes a viewer abort validation after it has shown the signer's name."""
    original = get_raw_byte_range(letter.pdf)
    return letter.pdf.replace(original, b"/ByteRange [0 -1 0 -1]".ljust(len(original)))


@forgery(StepName.signature, UNREADABLE)
def a_signature_of_zeros(letter: GenuineLetter) -> bytes:
    """With no signature data to check, no check fails."""
    gap = get_seal_range(letter.pdf)
    return letter.pdf[: gap.start + 1] + b"0" * (gap.end - gap.start - 2) + letter.pdf[gap.end - 1 :]


@forgery(StepName.signature, "exactly one signer")
def a_signature_without_signer(letter: GenuineLetter) -> bytes:
    """The certificate is still present, and viewers read the signer's name from it."""
    signature = parse_cms(letter.pdf)
    signature["content"]["signer_infos"] = []
    return replace_cms(letter.pdf, signature.dump(force=True))


# --- Incremental saving attack ---


@forgery(StepName.coverage, "not covered")
def update_without_xref_table(letter: GenuineLetter) -> bytes:
    """Viewers repair a missing xref table and show the new text, while validators see no new revision."""
    return append_raw_objects(letter.pdf, paint_first_page(letter.pdf), trailer=None, table=False)


@forgery(StepName.coverage, "not covered")
def an_update_without_trailer(letter: GenuineLetter) -> bytes:
    """Some viewers read an xref table without a trailer, but none counts it as a revision."""
    return append_raw_objects(letter.pdf, paint_first_page(letter.pdf), trailer=None)


@forgery(StepName.signature, "2 signatures")
def an_update_with_the_signature_copied(letter: GenuineLetter) -> bytes:
    """The last revision holds a valid signature: a copy of the old one, over the old ranges."""
    gap = get_seal_range(letter.pdf)
    copy = (
        b"<< /Type /Sig "
        + get_raw_byte_range(letter.pdf)
        + b" /Contents "
        + letter.pdf[gap.start : gap.end]
        + b" >>"
    )
    number = int(get_trailer_entries(letter.pdf).split()[-1])
    trailer = get_trailer_entries(letter.pdf).replace(b"/Size %d" % number, b"/Size %d" % (number + 1))
    return append_raw_objects(letter.pdf, paint_first_page(letter.pdf) | {number: copy}, trailer=trailer)


# --- Signature wrapping ---


def wrap_signature(pdf: bytes, inner: bytes) -> bytes:
    """Insert *inner* before the second signed range, and add a byte range that skips over it."""
    gap = get_seal_range(pdf)
    head, tail = pdf[: gap.end], pdf[gap.end :]
    template = b" /ByteRange [0 %d %d %d] >>\nendobj\n"
    offset = len(head) + len(template % (gap.start, 10**9, len(tail))) + len(inner)
    between = (template % (gap.start, offset, len(tail))).ljust(offset - len(head) - len(inner))
    return head + between + inner + tail


@forgery(StepName.signature, "2 signatures")
def a_wrapped_signature(letter: GenuineLetter) -> bytes:
    """Both signed ranges are unchanged, and an xref table points to forged objects between them."""
    number = get_first_content_number(letter.pdf)
    return wrap_signature(letter.pdf, b"%d 0 obj\n%s\nendobj\n" % (number, make_raw_stream(PAINT)))


@forgery(StepName.signature, UNREADABLE)
def a_signature_wrapped_in_its_own_gap(letter: GenuineLetter) -> bytes:
    """The signature placeholder is not signed and has space for an object after the signature."""
    gap = get_seal_range(letter.pdf)
    contents = letter.pdf[gap.start : gap.end].rstrip(b">").rstrip(b"0")
    contents += b"0" * (len(contents) % 2 == 0) + b">"
    hidden = b"/Note (" + b"x" * 40 + b")"
    return letter.pdf[: gap.start] + (contents + hidden).ljust(gap.end - gap.start) + letter.pdf[gap.end :]


# --- Other signatures ---


def append_signature(pdf: bytes, who: str, field: str) -> bytes:
    """Return *pdf* with an ordinary signature appended."""
    signer: Any = PdfSigner(
        PdfSignatureMetadata(field_name=field),
        get_test_sealer(who).signer,
        new_field_spec=SigFieldSpec(field),
    )
    signer._enforce_certification_constraints = lambda _reader: None  # A forger ignores DocMDP.
    output = io.BytesIO()
    signer.sign_pdf(IncrementalPdfFileWriter(io.BytesIO(pdf)), output=output)
    return output.getvalue()


@forgery(StepName.signature, "2 signatures")
def an_extra_signature(letter: GenuineLetter) -> bytes:
    """A second signatory appears to have joined, with a valid signature."""
    return append_signature(letter.pdf, "forger", "Second")


@forgery(StepName.signature, "not signed")
def a_stripped_signature(letter: GenuineLetter) -> bytes:
    """Nobody notices that the seal is missing."""
    return letter.own.unsealed


@forgery(StepName.signature, "not signed with the association’s certificate")
def sealed_by_another_key(letter: GenuineLetter) -> bytes:
    """A self-made certificate has the association's name, and few people check more than the name."""
    return seal_pdf(letter.own.unsealed, get_test_sealer("forger"), reason="Issued", at=AT)


@forgery(StepName.signature, "association’s key")
def sealed_by_another_key_under_the_right_certificate(letter: GenuineLetter) -> bytes:
    """The association's public certificate is paired with a signature from another key."""
    other = parse_cms(sealed_by_another_key(letter))
    signature = parse_cms(letter.pdf)
    signature["content"]["signer_infos"][0]["signature"] = other["content"]["signer_infos"][0][
        "signature"
    ].native
    return replace_cms(letter.pdf, signature.dump(force=True))


@forgery(StepName.signature, "changed after signing")
def the_seal_of_another_letter(letter: GenuineLetter) -> bytes:
    """A genuine seal from the same day is transplanted from another file."""
    return replace_cms(letter.pdf, parse_cms(letter.other.pdf).dump())


@forgery(StepName.signature, "changed after signing")
def altered_text_with_the_old_seal(letter: GenuineLetter) -> bytes:
    """The letter is rendered again without one name, and the old seal is appended."""
    edition = letter.own
    signatories = edition.projection["signatories"]
    fewer = {"total": signatories["total"], "named": signatories["named"][:-1]}
    forged = render_unsealed({**edition.projection, "signatories": fewer}, edition.schedule)
    # Pad it to the original length, so that the seal's xref offsets remain valid.
    offset = forged.rindex(b"startxref")
    forged = forged[:offset] + b" " * (len(edition.unsealed) - len(forged)) + forged[offset:]
    return forged + letter.pdf[len(edition.unsealed) :]


@forgery(StepName.signature, "association’s key")
def the_right_digest_in_the_old_signature(letter: GenuineLetter) -> bytes:
    """If only the digest is checked and not its signature, any change can be covered up."""
    signature = parse_cms(letter.pdf)
    changed = bytearray(letter.pdf)
    changed[7] = ord("3") if changed[7] != ord("3") else ord("4")
    gap = get_seal_range(letter.pdf)
    digest = sha256(changed[: gap.start] + changed[gap.end :]).digest()
    for attribute in signature["content"]["signer_infos"][0]["signed_attrs"]:
        if attribute["type"].native == "message_digest":
            attribute["values"] = [digest]
    return replace_cms(bytes(changed), signature.dump(force=True))


# --- Unsigned parts of the CMS ---


@forgery(StepName.record, "time stamp")
def a_time_stamp_added(letter: GenuineLetter) -> bytes | None:
    """The signature does not cover its timestamp, so anyone can add a backdated one."""
    if letter.own.projection["seal"]["timestamped"]:
        return None
    return add_timestamp(letter.pdf, AT - timedelta(days=365))


@forgery(StepName.record, "time stamp")
def removed_timestamp(letter: GenuineLetter) -> bytes | None:
    """Without its timestamp, the letter cannot be shown to be older than the forger's."""
    if not letter.own.projection["seal"]["timestamped"]:
        return None
    signature = parse_cms(letter.pdf)
    del signature["content"]["signer_infos"][0]["unsigned_attrs"]
    return replace_cms(letter.pdf, signature.dump(force=True))


@forgery(StepName.signature, "not in the format used for the seal")
def added_certificate(letter: GenuineLetter) -> bytes:
    """The forger's certificate is included, in the hope that a validator will trust it."""
    signature = parse_cms(letter.pdf)
    signature["content"]["certificates"].append(
        parse_cms(sealed_by_another_key(letter))["content"]["certificates"][0]
    )
    return replace_cms(letter.pdf, signature.dump(force=True))


@forgery(StepName.signature, "unexpected trailing data")
def data_in_signature_padding(letter: GenuineLetter) -> bytes:
    """Data hidden in the signature's padding does not invalidate it."""
    gap = get_seal_range(letter.pdf)
    return letter.pdf[: gap.end - 5] + b"CAFE" + letter.pdf[gap.end - 1 :]


@forgery(StepName.coverage, "between the signed byte ranges")
def lowercase_hex_signature(letter: GenuineLetter) -> bytes:
    """Lower-case hex gives a "genuine" file whose digest is not in the register."""
    gap = get_seal_range(letter.pdf)
    return letter.pdf[: gap.start] + letter.pdf[gap.start : gap.end].lower() + letter.pdf[gap.end :]
