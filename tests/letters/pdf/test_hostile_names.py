"""Whatever a company, a work or a person is called: the letter says exactly that, or is refused with the name named.

What `pdftotext` gives back is compared without white space, for lines end where the paper does; see `is_read` for
names that run from right to left. Nothing else is normalised.
"""

import re
import sys
from contextlib import contextmanager

import pytest
import sqlalchemy as sa

from portal import db
from portal.config import ROOT
from portal.core.errors import PortalError
from portal.letters.issuance import service as issuance
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.seal.signer import seal_pdf
from portal.letters.verification.verifier import verify_bytes
from portal.lib.pdf.pagination import BlockTooTallError
from portal.lib.pdf.text.bidi import has_right_to_left
from portal.lib.pdf.text.font_fallback import MissingGlyphError, UnprintableTextError
from tests.letters.hostile_names import PDF, PLAIN, list_hostile_names
from tests.letters.seal_examples import (
    AT,
    LOG,
    get_test_sealer,
    make_example_projection,
    make_log_entry,
    make_log_proof,
)
from tests.letters.world import open_test_installation
from tests.lib.pdf.examples import make_sample_letter, make_schedule_csv
from tests.lib.pdf.poppler import extract_pdf_text, strip_whitespace
from tests.support.tiers import SOAK

ALL = list_hostile_names(500)
TOGETHER = 25
"""Names in one letter."""

OWN = (str(ROOT), sys.prefix, sys.base_prefix)
"""Where programs and typefaces are, which are read when they are first needed."""
WATCHED = {
    "open",
    "os.listdir",
    "os.scandir",
    "subprocess.Popen",
    "os.system",
    "socket.connect",
    "socket.getaddrinfo",
}
_touched: list[str] | None = None


def _hook(event, arguments):
    if _touched is not None and event in WATCHED and not str(arguments[0]).startswith(OWN):
        _touched.append(f"{event} {arguments[0]!r}")


sys.addaudithook(_hook)


@contextmanager
def nothing_touched():
    """Fails if a file is opened, a folder listed, a program started or a network asked."""
    global _touched
    _touched = []
    try:
        yield
        assert _touched == [], _touched
    finally:
        _touched = None


def letter(place, given):
    """A letter with these names as those of companies, works or people."""
    record, schedule = make_sample_letter(languages=("en",), each=1, exhibits=0)
    if place == "company":
        one = record["signatories"]["named"][0]
        record["signatories"]["named"] = [
            {**one, "position": n, "names": {"en": name}, "language": "en"} for n, name in enumerate(given, 1)
        ]
        record["signatories"]["total"] = len(given)
    elif place == "work":
        schedule = make_schedule_csv(
            [[str(n), "Aoba", "", name, "", "", "tv", "1999", ""] for n, name in enumerate(given, 1)]
        )
    else:
        one = record["countersignatures"][0]
        record["countersignatures"] = [{**one, "names": {"en": name}} for name in given]
    return render_letter_pdf(record, schedule)


def printed(place, given):
    """The letter with all of them but those for which it was refused, which are given too."""
    left, refused = list(given), []
    while True:
        try:
            with nothing_touched():
                return letter(place, left), left, refused
        except (MissingGlyphError, UnprintableTextError, BlockTooTallError) as error:
            (named,) = [name for name in left if error.text in {name, name.strip(), *name.split("\n")}]
            left.remove(named)
            refused.append(named)


def is_read(name, body):
    """Whether a name stands in the text that pdftotext gives back.

    Of one that runs from right to left it marks the direction, and puts brackets and numbers where it thinks best: of
    such a name each word is looked for.
    """
    if has_right_to_left(name):
        return all(word in body for word in re.findall(r"[\u0590-\u06ff]+", name))
    return strip_whitespace(name) in strip_whitespace(body)


def body_of(pdf):
    """All pages as they were drawn, and once more as they stand on paper, which is where Arabic is read from."""
    pages = [page.partition("\n")[2] for page in extract_pdf_text(pdf, "-raw").split("\f")]
    return "\n".join((*pages, extract_pdf_text(pdf)))


def test_there_are_five_hundred_of_every_kind():
    assert len(set(ALL)) == 500
    assert {ord(char) >> 16 for name in ALL for char in name} == set(range(17))
    assert max(map(len, ALL)) == 10_000


@pytest.mark.integration
@pytest.mark.slow
@pytest.mark.hostile
@pytest.mark.parametrize("place", ["company", "work", "person"])
def test_a_name_is_printed_as_it_is_or_refused_by_name(place):
    letter(place, PLAIN)  # reads the typefaces
    wrong, count = [], 0
    some = ALL if SOAK else ALL[("company", "work", "person").index(place) :: 15]
    for begin in range(0, len(some), TOGETHER):
        pdf, left, refused = printed(place, some[begin : begin + TOGETHER])
        count += len(left) + len(refused)
        body = body_of(pdf)
        wrong += [name[:80] for name in left if not is_read(name, body)]
    assert count == len(some)
    assert wrong == []


@pytest.mark.hostile
def test_words_of_pdf_in_a_name_break_no_seal():
    """They stand uncompressed in the file's title, outline and metadata, where programs look for a signature."""
    everything = " ".join(pattern.format("x") for pattern in PDF)
    headed = [
        {"id": "a", "heading": everything, "blocks": [{"id": "b", "kind": "paragraph", "text": everything}]}
    ]
    names_ = {"en": everything, "ja": everything}
    projection, schedule = make_example_projection(
        subject=names_, sections={"en": headed, "ja": headed}, association={"names": names_, "address": {}, "contact": everything}
    )  # fmt: skip
    data = seal_pdf(render_letter_pdf(projection, schedule), get_test_sealer(), reason=everything, at=AT)
    proof = make_log_proof(make_log_entry(data, projection, schedule))
    verdict = verify_bytes(
        data, certificate_pem=get_test_sealer().pem(), log_vkey=LOG.verifier.vkey, proof_text=proof
    )
    assert verdict.genuine, [str(step.sentence) for step in verdict.steps]


# --- before the letter has its number -------------------------------------------------------------


def call(stage, name):
    """Give the officer a name, verified by the association, past the checks of the pages."""
    with db.transaction() as session:
        for table, column, key in (
            ("person", "name", "id = :id"),
            ("authority", "verified_name", "seat_id IN (SELECT id FROM seat WHERE person_id = :id)"),
        ):
            statement = f"UPDATE {table} SET {column} = :name WHERE {key}"
            session.execute(sa.text(statement), {"name": name, "id": stage.officers[0].person_id})


@pytest.fixture
def carried(sqlite_database, stage_of):
    stage = stage_of(3, officers=1)
    stage.open("2/3", officers_needed=1)
    stage.carry(0, 1)
    return stage


@pytest.mark.parametrize("name", ["試験 花子𠀀", "Hanako \u202enekihS"])
def test_an_officer_whose_name_cannot_be_printed_is_told_before_signing(carried, name):
    call(carried, name)
    with pytest.raises(PortalError, match="character that cannot be printed"):
        carried.countersign()


def test_no_number_is_taken_for_a_letter_that_cannot_be_printed(carried, tmp_path, monkeypatch):
    """A name may have been signed with before there was a check: the letter would be sealed never, and try for ever."""
    call(carried, "試験 花子𠀀")
    monkeypatch.setattr("portal.signoffs.countersign._require_printable", lambda _texts: None)
    carried.countersign()
    house = open_test_installation(tmp_path / "house")
    with pytest.raises(PortalError, match=r"U\+20000.*花子𠀀"):
        db.run(issuance.reserve_issue, carried.staff, letter_id=carried.letter_id, house=house)
    assert (
        db.read(
            lambda session, _act: session.scalar(sa.text("SELECT count(*) FROM letter_number")), carried.staff
        )
        == 0
    )
