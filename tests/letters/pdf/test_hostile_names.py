"""Any name of a company, work or person is printed exactly, or rejected with an error that quotes it.

The output of `pdftotext` is compared without white space, because lines wrap. See `contains_name` for
right-to-left names. Nothing else is normalised.
"""

import re
import sys
from contextlib import contextmanager
from functools import cache

import pytest
import sqlalchemy as sa

from portal import db
from portal.config.settings import ROOT
from portal.core.errors import PortalError
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.seal.signer import seal_pdf
from portal.lib.pdf.pagination import BlockTooTallError
from portal.lib.pdf.text.bidi import has_right_to_left
from portal.lib.pdf.text.characters import MissingGlyphError, UnprintableTextError
from tests.letters.hostile_names import PDF, PLAIN, list_hostile_names
from tests.support.installations import open_test_installation
from tests.support.letters.seal_examples import (
    AT,
    LOG,
    get_test_sealer,
    make_example_projection,
    make_log_entry,
    make_log_proof,
)
from tests.support.pdf.examples import make_sample_letter, make_schedule_csv
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace
from tests.support.tiers import SOAK
from tests.support.verification import verify_bytes

HOSTILE_NAMES = list_hostile_names(500)
NAMES_PER_LETTER = 25

ALLOWED_PREFIXES = (str(ROOT), sys.prefix, sys.base_prefix)
"""Locations of modules and fonts, which are loaded lazily."""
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


def _record_io_event(event, arguments):
    if _touched is not None and event in WATCHED and not str(arguments[0]).startswith(ALLOWED_PREFIXES):
        _touched.append(f"{event} {arguments[0]!r}")


@cache
def _install_hook():
    """Do this only when needed: an audit hook cannot be removed, and slows every later test."""
    sys.addaudithook(_record_io_event)


@contextmanager
def assert_no_io():
    """Fail if the block opens a file, lists a folder, starts a program or uses the network."""
    global _touched
    _install_hook()
    _touched = []
    try:
        yield
        assert _touched == [], _touched
    finally:
        _touched = None


def render_with_names(field, names):
    """Render a letter that uses the names for companies, works or people."""
    record, schedule = make_sample_letter(languages=("en",), each=1, exhibits=0)
    if field == "company":
        template = record["signatories"]["named"][0]
        record["signatories"]["named"] = [
            {**template, "position": n, "names": {"en": name}, "language": "en"}
            for n, name in enumerate(names, 1)
        ]
        record["signatories"]["total"] = len(names)
    elif field == "work":
        schedule = make_schedule_csv(
            [[str(n), "Aoba", "", name, "", "", "tv", "1999", ""] for n, name in enumerate(names, 1)]
        )
    else:
        template = record["countersignatures"][0]
        record["countersignatures"] = [{**template, "names": {"en": name}} for name in names]
    return render_letter_pdf(record, schedule)


def render_printable_names(field, names):
    """Render a letter, dropping each rejected name. Return the PDF, the printed names and the rejected names."""
    accepted, rejected = list(names), []
    while True:
        try:
            with assert_no_io():
                return render_with_names(field, accepted), accepted, rejected
        except (MissingGlyphError, UnprintableTextError, BlockTooTallError) as error:
            (culprit,) = [name for name in accepted if error.text in {name, name.strip(), *name.split("\n")}]
            accepted.remove(culprit)
            rejected.append(culprit)


def contains_name(name, body):
    """Return whether the output of pdftotext contains the name.

    For right-to-left text, pdftotext adds direction marks and moves brackets and numbers, so each word of
    such a name is searched for separately.
    """
    if has_right_to_left(name):
        return all(word in body for word in re.findall(r"[\u0590-\u06ff]+", name))
    return strip_whitespace(name) in strip_whitespace(body)


def extract_body(pdf):
    """Return the text in drawing order and again in reading order, which Arabic needs."""
    pages = [page.partition("\n")[2] for page in extract_pdf_text(pdf, "-raw").split("\f")]
    return "\n".join((*pages, extract_pdf_text(pdf)))


def test_hostile_name_corpus_has_500_names_from_all_unicode_planes():
    assert len(set(HOSTILE_NAMES)) == 500
    assert {ord(char) >> 16 for name in HOSTILE_NAMES for char in name} == set(range(17))
    assert max(map(len, HOSTILE_NAMES)) == 10_000


@pytest.mark.integration
@pytest.mark.slow
@pytest.mark.hostile
@pytest.mark.parametrize("field", ["company", "work", "person"])
def test_hostile_name_is_printed_exactly_or_quoted_in_the_error(field):
    render_with_names(field, PLAIN)  # load the fonts
    misprinted, printed_count = [], 0
    sample = HOSTILE_NAMES if SOAK else HOSTILE_NAMES[("company", "work", "person").index(field) :: 15]
    for start in range(0, len(sample), NAMES_PER_LETTER):
        pdf, accepted, _ = render_printable_names(field, sample[start : start + NAMES_PER_LETTER])
        printed_count += len(accepted)
        body = extract_body(pdf)
        misprinted += [name[:80] for name in accepted if not contains_name(name, body)]
    assert printed_count > 0
    assert misprinted == []


@pytest.mark.hostile
def test_pdf_keywords_in_names_do_not_break_seal_verification():
    """Names are uncompressed in the title, outline and metadata, where programs search for a signature."""
    keywords = " ".join(pattern.format("x") for pattern in PDF)
    sections = [
        {"id": "a", "heading": keywords, "blocks": [{"id": "b", "kind": "paragraph", "text": keywords}]}
    ]
    names_ = {"en": keywords, "ja": keywords}
    projection, schedule = make_example_projection(
        subject=names_,
        sections={"en": sections, "ja": sections},
        association={"names": names_, "address": {}, "contact": keywords},
    )
    data = seal_pdf(render_letter_pdf(projection, schedule), get_test_sealer(), reason=keywords, at=AT)
    proof = make_log_proof(make_log_entry(data, projection, schedule))
    verdict = verify_bytes(
        data, certificate_pem=get_test_sealer().pem(), log_vkey=LOG.verifier.vkey, proof_text=proof
    )
    assert verdict.genuine, [str(step.message) for step in verdict.steps]


# --- before the letter has its number -------------------------------------------------------------


def rename_officer(scenario, name):
    """Set the officer's name and verified name directly, bypassing form validation."""
    with db.transaction() as session:
        for table, column, key in (
            ("person", "name", "id = :id"),
            ("authority", "verified_name", "seat_id IN (SELECT id FROM seat WHERE person_id = :id)"),
        ):
            statement = f"UPDATE {table} SET {column} = :name WHERE {key}"
            session.execute(sa.text(statement), {"name": name, "id": scenario.officers[0].person_id})


@pytest.fixture
def carried(sqlite_database, make_scenario):
    scenario = make_scenario(3, officers=1)
    scenario.open("2/3", officers_needed=1)
    scenario.carry(0, 1)
    return scenario


@pytest.mark.variation
@pytest.mark.parametrize("name", ["試験 花子𠀀", "Hanako \u202enekihS"])
def test_officer_with_an_unprintable_name_cannot_countersign(carried, name):
    rename_officer(carried, name)
    with pytest.raises(PortalError, match="character that cannot be printed"):
        carried.countersign()


@pytest.mark.variation
def test_no_number_is_reserved_for_a_letter_with_an_unprintable_officer_name(carried, tmp_path, monkeypatch):
    """The signature may predate the check. Sealing would then fail and be retried forever."""
    rename_officer(carried, "試験 花子𠀀")
    monkeypatch.setattr("portal.signoffs.countersigning.service._require_printable", lambda _texts: None)
    carried.countersign()
    installation = open_test_installation(tmp_path / "installation")
    with pytest.raises(PortalError, match=r"U\+20000.*花子𠀀"):
        carried.reserve(installation)
    assert (
        db.read(
            lambda session, _actor: session.scalar(sa.text("SELECT count(*) FROM letter_number")),
            carried.staff,
        )
        == 0
    )
