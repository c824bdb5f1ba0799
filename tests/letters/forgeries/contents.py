"""Forgeries with inconsistent or unissued contents, by a forger who has the association's seal key."""

from collections.abc import Mapping
from datetime import timedelta
from typing import Any
from unittest.mock import patch

from portal.letters.pdf import letter
from portal.letters.pdf.letter import letter_pdf
from portal.letters.seal.signer import seal_pdf
from portal.letters.verification.verdict import StepName
from tests.letters.forgeries import Letter, Shown, Told, forgery
from tests.letters.forgeries.genuine import entry_of, letters, proofs_of
from tests.letters.forgeries.tools import stamped
from tests.letters.seal_examples import AT, LOG, sealer


def sealed(letter: Letter, unsealed: bytes) -> bytes:
    """Seal with the association's key a day later, with a timestamp if the genuine letter has one."""
    later = AT + timedelta(days=1)
    pdf = seal_pdf(unsealed, sealer(), reason="Issued", at=later)
    return stamped(pdf, later) if letter.own.projection["seal"]["timestamped"] else pdf


def printed(
    projection: Mapping[str, Any], schedule: bytes, *, embed: tuple[Mapping[str, Any], bytes]
) -> bytes:
    """Render the pages of one record with the embedded files of another."""
    attachments = letter._attachments(letter.LayoutContext(embed[0]), embed[1])
    with patch.object(letter, "_attachments", lambda *_: attachments):
        return letter_pdf(projection, schedule)


def with_one_name_more(projection: Mapping[str, Any]) -> dict[str, Any]:
    """Return the record with an extra company that never approved."""
    signatories = projection["signatories"]
    giant = {
        **signatories["named"][0],
        "position": len(signatories["named"]) + 1,
        "names": {"en": "Harbour Giant Studios, Inc.", "ja": "港湾巨大撮影所"},
    }
    changed = {"total": signatories["total"] + 1, "named": [*signatories["named"], giant]}
    return {**projection, "signatories": changed}


@forgery(StepName.record, "pages are not those")
def a_changed_record(letter: Letter) -> bytes:
    """The pages are as approved, but programs that read the record find an extra company."""
    edition = letter.own
    return sealed(
        letter,
        printed(
            edition.projection,
            edition.schedule,
            embed=(with_one_name_more(edition.projection), edition.schedule),
        ),
    )


@forgery(StepName.record, "pages are not those")
def changed_pages(letter: Letter) -> bytes:
    """The record is as approved, but people who read the pages find an extra company."""
    edition = letter.own
    return sealed(
        letter,
        printed(
            with_one_name_more(edition.projection),
            edition.schedule,
            embed=(edition.projection, edition.schedule),
        ),
    )


@forgery(StepName.record, "pages are not those")
def merged_editions(letter: Letter) -> bytes:
    """One edition's pages embed the other's record, leaking names that are not public."""
    edition, other = letter.own, letter.other
    return sealed(
        letter, printed(edition.projection, edition.schedule, embed=(other.projection, other.schedule))
    )


@forgery(StepName.record, "schedule is not the one")
def the_schedule_of_another_letter(letter: Letter) -> bytes:
    """The works are real, but were claimed in another letter."""
    other = next(
        candidate
        for candidate in letters()
        if candidate.name != letter.name and candidate.own.schedule != letter.own.schedule
    )
    return sealed(letter, letter_pdf(letter.own.projection, other.own.schedule))


@forgery(StepName.record, "does not embed a record")
def the_record_of_the_whole_letter(letter: Letter) -> bytes:
    """A record that claims to be the full one appears more authoritative than a projection."""
    return sealed(letter, letter_pdf({**letter.own.projection, "kind": "full"}, letter.own.schedule))


# --- Detectable only with the log proof ---


@forgery(StepName.log, "another file", told=Told.log)
def a_letter_that_was_never_issued(letter: Letter) -> bytes:
    """The seal's key was stolen or misused, so every part of the file is valid."""
    return sealed(letter, letter_pdf(with_one_name_more(letter.own.projection), letter.own.schedule))


@forgery(StepName.log, "another file", told=Told.log)
def the_wrong_edition(letter: Letter) -> bytes:
    """The addressee edition claims to be the public one, making all its names appear public."""
    original = letter.own
    edition = "public" if original.projection["edition"] == "addressee" else "addressee"
    return sealed(letter, letter_pdf({**original.projection, "edition": edition}, original.schedule))


@forgery(StepName.log, "another file", told=Told.log)
def sealed_a_second_time(letter: Letter) -> bytes:
    """The same letter is sealed again on another date, as by a worker that lost the race."""
    return sealed(letter, letter.own.unsealed)


@forgery(StepName.log, "another file", told=Told.log)
def another_time_stamp(letter: Letter) -> bytes | None:
    """The timestamp is replaced by one from an unknown authority, dated a year earlier."""
    if not letter.own.projection["seal"]["timestamped"]:
        return None
    return stamped(letter.pdf, AT - timedelta(days=365))


@forgery(StepName.log, "another file", told=Told.log)
def the_proof_of_another_letter(letter: Letter) -> Shown:
    """The proof is valid, and nobody checks which letter it is for."""
    other = next(candidate for candidate in letters() if candidate.name != letter.name)
    return Shown(a_letter_that_was_never_issued(letter), other.proof)


@forgery(StepName.log, "not signed", told=Told.log)
def a_log_of_ones_own(letter: Letter) -> Shown:
    """Anyone can run a log under the association's name and prove anything with it."""
    from portal.audit.signed_note import Signer

    pdf = a_letter_that_was_never_issued(letter)
    return Shown(pdf, _logged(letter, pdf, Signer(LOG.name, b"\x66" * 32)))


def _logged(letter: Letter, pdf: bytes, signer: Any) -> str:
    from dataclasses import replace

    projection = with_one_name_more(letter.own.projection)
    forged = replace(letter.own, pdf=pdf, projection=projection)
    return proofs_of([b"before", entry_of({letter.edition: forged})], signer)[1]


# --- Detectable only with the register ---


@forgery(None, told=Told.register)
def made_with_both_keys(letter: Letter) -> Shown:
    """A forger with both the seal key and the log key can make a letter with a valid proof."""
    pdf = a_letter_that_was_never_issued(letter)
    return Shown(pdf, _logged(letter, pdf, LOG))


@forgery(None, told=Told.register)
def a_letter_that_was_withdrawn(letter: Letter) -> Shown:
    """The file is genuine, but the association has withdrawn it."""
    return Shown(letter.pdf, registered="withdrawn")


@forgery(None, told=Told.register)
def a_letter_that_was_replaced(letter: Letter) -> Shown:
    """The file is genuine, but a later letter has superseded it."""
    return Shown(letter.pdf, registered="superseded")
