"""The letter's parts do not belong together. Whoever made these could even use the association's seal."""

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
    """With the association's own key, a day later; time-stamped if the letter is."""
    later = AT + timedelta(days=1)
    pdf = seal_pdf(unsealed, sealer(), reason="Issued", at=later)
    return stamped(pdf, later) if letter.own.projection["seal"]["timestamped"] else pdf


def printed(
    projection: Mapping[str, Any], schedule: bytes, *, embed: tuple[Mapping[str, Any], bytes]
) -> bytes:
    """The pages of one record with the files of another."""
    attachments = letter._attachments(letter.LayoutContext(embed[0]), embed[1])
    with patch.object(letter, "_attachments", lambda *_: attachments):
        return letter_pdf(projection, schedule)


def with_one_name_more(projection: Mapping[str, Any]) -> dict[str, Any]:
    """The record with a company in it that never approved."""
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
    """The pages are as approved; programs, which read the record, find one company more."""
    own = letter.own
    return sealed(
        letter,
        printed(own.projection, own.schedule, embed=(with_one_name_more(own.projection), own.schedule)),
    )


@forgery(StepName.record, "pages are not those")
def changed_pages(letter: Letter) -> bytes:
    """The record is as approved; people, who read the pages, find one company more."""
    own = letter.own
    return sealed(
        letter,
        printed(with_one_name_more(own.projection), own.schedule, embed=(own.projection, own.schedule)),
    )


@forgery(StepName.record, "pages are not those")
def merged_editions(letter: Letter) -> bytes:
    """The pages of one edition carry the record of the other: names come out that were not to be public."""
    own, other = letter.own, letter.other
    return sealed(letter, printed(own.projection, own.schedule, embed=(other.projection, other.schedule)))


@forgery(StepName.record, "schedule is not the one")
def the_schedule_of_another_letter(letter: Letter) -> bytes:
    """The works are real, and claimed in another matter."""
    other = next(
        one for one in letters() if one.name != letter.name and one.own.schedule != letter.own.schedule
    )
    return sealed(letter, letter_pdf(letter.own.projection, other.own.schedule))


@forgery(StepName.record, "does not embed a record")
def the_record_of_the_whole_letter(letter: Letter) -> bytes:
    """A record that says it is the full one seems to weigh more than what an edition shows."""
    return sealed(letter, letter_pdf({**letter.own.projection, "kind": "full"}, letter.own.schedule))


# --- what the file itself cannot tell -------------------------------------------------------------


@forgery(StepName.log, "another file", told=Told.log)
def a_letter_that_was_never_issued(letter: Letter) -> bytes:
    """The seal's key was stolen, or somebody who may use it does so: every part of the file is as it should be."""
    return sealed(letter, letter_pdf(with_one_name_more(letter.own.projection), letter.own.schedule))


@forgery(StepName.log, "another file", told=Told.log)
def the_wrong_edition(letter: Letter) -> bytes:
    """The edition for the addressee calls itself the public one, and all its names with it."""
    own = letter.own
    edition = "public" if own.projection["edition"] == "addressee" else "addressee"
    return sealed(letter, letter_pdf({**own.projection, "edition": edition}, own.schedule))


@forgery(StepName.log, "another file", told=Told.log)
def sealed_a_second_time(letter: Letter) -> bytes:
    """The same letter under the same seal with another date: a worker that came too late leaves such a file."""
    return sealed(letter, letter.own.unsealed)


@forgery(StepName.log, "another file", told=Told.log)
def another_time_stamp(letter: Letter) -> bytes | None:
    """The time stamp is exchanged for one of an authority that nobody knows, and is a year older."""
    if not letter.own.projection["seal"]["timestamped"]:
        return None
    return stamped(letter.pdf, AT - timedelta(days=365))


@forgery(StepName.log, "another file", told=Told.log)
def the_proof_of_another_letter(letter: Letter) -> Shown:
    """A proof is shown, and it holds; whose it is, nobody looks."""
    other = next(one for one in letters() if one.name != letter.name)
    return Shown(a_letter_that_was_never_issued(letter), other.proof)


@forgery(StepName.log, "not signed", told=Told.log)
def a_log_of_ones_own(letter: Letter) -> Shown:
    """A log under the association's name can be written by anybody, and proves whatever it is to prove."""
    from portal.audit.signed_note import Signer

    pdf = a_letter_that_was_never_issued(letter)
    return Shown(pdf, _logged(letter, pdf, Signer(LOG.name, b"\x66" * 32)))


def _logged(letter: Letter, pdf: bytes, signer: Any) -> str:
    from dataclasses import replace

    projection = with_one_name_more(letter.own.projection)
    one = replace(letter.own, pdf=pdf, projection=projection)
    return proofs_of([b"before", entry_of({letter.edition: one})], signer)[1]


# --- what only the register can tell --------------------------------------------------------------


@forgery(None, told=Told.register)
def made_with_both_keys(letter: Letter) -> Shown:
    """Whoever has the key of the seal and that of the log can make a letter with a proof."""
    pdf = a_letter_that_was_never_issued(letter)
    return Shown(pdf, _logged(letter, pdf, LOG))


@forgery(None, told=Told.register)
def a_letter_that_was_withdrawn(letter: Letter) -> Shown:
    """The file is genuine, and the association no longer stands by it."""
    return Shown(letter.pdf, registered="withdrawn")


@forgery(None, told=Told.register)
def a_letter_that_was_replaced(letter: Letter) -> Shown:
    """The file is genuine, and a later letter says something else."""
    return Shown(letter.pdf, registered="superseded")
