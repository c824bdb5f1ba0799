"""Forgeries with inconsistent or unissued contents, by a forger who has the association's seal key."""

from collections.abc import Mapping
from datetime import timedelta
from typing import Any
from unittest.mock import patch

from portal.audit.signed_note import Signer
from portal.letters.pdf import letter as pdf_letter
from portal.letters.pdf.page_template import LayoutContext
from portal.letters.record.images import iter_image_refs
from portal.letters.record.schedule import read_schedule, write_schedule
from portal.letters.verification.verdict import StepName
from portal.lib.pdf.images import read_image
from tests.letters.forgeries import DetectedBy, ForgedFile, GenuineLetter, forgery
from tests.letters.forgeries.genuine import (
    get_genuine_letters,
    make_forged_proof,
    render_unsealed,
    seal_as_association,
)
from tests.letters.forgeries.tools import add_timestamp
from tests.letters.list_checks import PUBLISHED_LIST
from tests.support.images import make_png
from tests.support.letters.seal_examples import AT, LOG


def reseal_letter(letter: GenuineLetter, unsealed: bytes) -> bytes:
    """Seal with the association's key a day later, with a timestamp if the genuine letter has one."""
    return seal_as_association(unsealed, letter.own.projection, AT + timedelta(days=1))


def reseal_mismatched(
    letter: GenuineLetter,
    *,
    printed: Mapping[str, Any],
    embedded: Mapping[str, Any],
    schedule: bytes | None = None,
) -> bytes:
    """Seal the pages of one record with the embedded files of another, which may have its own *schedule*."""
    own = letter.own.schedule
    attachments = pdf_letter._build_attachments(
        LayoutContext(embedded), own if schedule is None else schedule
    )
    with patch.object(pdf_letter, "_build_attachments", lambda *_: attachments):
        return reseal_letter(letter, render_unsealed(printed, own))


def add_fake_signatory(projection: Mapping[str, Any]) -> dict[str, Any]:
    """Return the record with an extra company that never approved."""
    signatories = projection["signatories"]
    fake = {
        **signatories["named"][0],
        "position": len(signatories["named"]) + 1,
        "names": {"en": "Harbour Giant Studios, Inc.", "ja": "港湾巨大撮影所"},
    }
    changed = {**signatories, "total": signatories["total"] + 1, "named": [*signatories["named"], fake]}
    return {**projection, "signatories": changed}


@forgery(StepName.record, "pages do not match")
def altered_embedded_record(letter: GenuineLetter) -> bytes:
    """The pages are as approved, but programs that read the record find an extra company."""
    record = letter.own.projection
    return reseal_mismatched(letter, printed=record, embedded=add_fake_signatory(record))


@forgery(StepName.record, "pages do not match")
def changed_pages(letter: GenuineLetter) -> bytes:
    """The record is as approved, but people who read the pages find an extra company."""
    record = letter.own.projection
    return reseal_mismatched(letter, printed=add_fake_signatory(record), embedded=record)


@forgery(StepName.record, "pages do not match")
def merged_editions(letter: GenuineLetter) -> bytes:
    """One edition's pages embed the other's record, leaking names that are not public."""
    own, other = letter.own, letter.other
    return reseal_mismatched(
        letter, printed=own.projection, embedded=other.projection, schedule=other.schedule
    )


@forgery(StepName.record, "pages do not match")
def added_supporter(letter: GenuineLetter) -> bytes:
    """The pages list a supporter that never signed, and the members are untouched."""
    projection = letter.own.projection
    signatories = projection["signatories"]
    supporters = signatories.get("supporters", [])
    fake = {"position": len(supporters) + 1, "names": {"en": "Harbour Giant Guild"}, "language": "en"}
    added = {
        "supporters": [*supporters, fake],
        "supporters_total": signatories.get("supporters_total", 0) + 1,
    }
    forged = {**projection, "signatories": signatories | added}
    return reseal_mismatched(letter, printed=forged, embedded=projection)


@forgery(StepName.record, "pages do not match")
def swapped_supporter(letter: GenuineLetter) -> bytes | None:
    """The pages and counts are as issued, but programs that read the record find another supporter."""
    projection = letter.own.projection
    if "supporters" not in (signatories := projection["signatories"]):
        return None
    first, *rest = signatories["supporters"]
    swapped = [{**first, "names": {"en": "Harbour Giant Guild"}}, *rest]
    forged = {**projection, "signatories": {**signatories, "supporters": swapped}}
    return reseal_mismatched(letter, printed=projection, embedded=forged)


@forgery(StepName.record, "pages do not match")
def added_list_annex(letter: GenuineLetter) -> bytes:
    """The pages cite a published list that the signers never saw."""
    projection = letter.own.projection
    forged = {**projection, "published_list": {**PUBLISHED_LIST, "name": "Another Shelf"}}
    return reseal_mismatched(letter, printed=forged, embedded=projection)


@forgery(StepName.record, "schedule of works does not match")
def marked_works(letter: GenuineLetter) -> bytes | None:
    """The record is as approved, but the pages and the schedule say that every work is in a list."""
    rows = [row._replace(in_published_list=True) for row in read_schedule(letter.own.schedule, escaped=True)]
    forged = write_schedule(rows, escaped=True)
    return reseal_letter(letter, render_unsealed(letter.own.projection, forged)) if rows else None


@forgery(StepName.record, "cannot be regenerated")
def swapped_body_image(letter: GenuineLetter) -> bytes | None:
    """The record is as approved, but the page shows another image of the same size."""
    if not list(iter_image_refs(letter.own.projection)):
        return None
    with patch.object(LayoutContext, "get_image", lambda *_: read_image(make_png("red"))):
        return reseal_letter(letter, render_unsealed(letter.own.projection, letter.own.schedule))


@forgery(StepName.record, "schedule of works does not match")
def the_schedule_of_another_letter(letter: GenuineLetter) -> bytes:
    """The works are real, but were claimed in another letter."""
    other = next(
        candidate
        for candidate in get_genuine_letters()
        if candidate.name != letter.name and candidate.own.schedule != letter.own.schedule
    )
    return reseal_letter(letter, render_unsealed(letter.own.projection, other.own.schedule))


@forgery(StepName.record, "record or schedule of works is missing")
def full_record_embedded(letter: GenuineLetter) -> bytes:
    """A record that claims to be the full one appears more authoritative than a projection."""
    return reseal_letter(
        letter, render_unsealed({**letter.own.projection, "kind": "full"}, letter.own.schedule)
    )


# --- Detectable only with the log proof ---


@forgery(StepName.log, "does not match the issued file", detected_by=DetectedBy.log)
def a_letter_that_was_never_issued(letter: GenuineLetter) -> bytes:
    """The seal's key was stolen or misused, so every part of the file is valid."""
    return reseal_letter(
        letter, render_unsealed(add_fake_signatory(letter.own.projection), letter.own.schedule)
    )


@forgery(StepName.log, "does not match the issued file", detected_by=DetectedBy.log)
def the_wrong_edition(letter: GenuineLetter) -> bytes:
    """The addressee edition claims to be the public one, making all its names appear public."""
    original = letter.own
    edition = "public" if original.projection["edition"] == "addressee" else "addressee"
    return reseal_letter(
        letter, render_unsealed({**original.projection, "edition": edition}, original.schedule)
    )


@forgery(StepName.log, "does not match the issued file", detected_by=DetectedBy.log)
def sealed_a_second_time(letter: GenuineLetter) -> bytes:
    """The same letter is sealed again on another date, as by a worker that lost the race."""
    return reseal_letter(letter, letter.own.unsealed)


@forgery(StepName.log, "does not match the issued file", detected_by=DetectedBy.log)
def another_time_stamp(letter: GenuineLetter) -> bytes | None:
    """The timestamp is replaced by one from an unknown authority, dated a year earlier."""
    if not letter.own.projection["seal"]["timestamped"]:
        return None
    return add_timestamp(letter.pdf, AT - timedelta(days=365))


@forgery(StepName.log, "does not match the issued file", detected_by=DetectedBy.log)
def the_proof_of_another_letter(letter: GenuineLetter) -> ForgedFile:
    """The proof is valid, and nobody checks which letter it is for."""
    other = next(candidate for candidate in get_genuine_letters() if candidate.name != letter.name)
    return ForgedFile(a_letter_that_was_never_issued(letter), other.proof)


@forgery(StepName.log, "not signed", detected_by=DetectedBy.log)
def a_log_of_ones_own(letter: GenuineLetter) -> ForgedFile:
    """Anyone can run a log under the association's name and prove anything with it."""
    return _log_unissued_letter(letter, Signer(LOG.name, b"\x66" * 32))


def _log_unissued_letter(letter: GenuineLetter, signer: Signer) -> ForgedFile:
    pdf, projection = a_letter_that_was_never_issued(letter), add_fake_signatory(letter.own.projection)
    return ForgedFile(pdf, make_forged_proof(letter, signer, pdf=pdf, projection=projection))


# --- Detectable only with the register ---


@forgery(None, detected_by=DetectedBy.register)
def made_with_both_keys(letter: GenuineLetter) -> ForgedFile:
    """A forger with both the seal key and the log key can make a letter with a valid proof."""
    return _log_unissued_letter(letter, LOG)


@forgery(None, detected_by=DetectedBy.register)
def a_letter_that_was_withdrawn(letter: GenuineLetter) -> ForgedFile:
    """The file is genuine, but the association has withdrawn it."""
    return ForgedFile(letter.pdf, registered="withdrawn")


@forgery(None, detected_by=DetectedBy.register)
def a_letter_that_was_replaced(letter: GenuineLetter) -> ForgedFile:
    """The file is genuine, but a later letter has superseded it."""
    return ForgedFile(letter.pdf, registered="superseded")
