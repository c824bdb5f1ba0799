"""The annex on a published list and the marks in the schedule, in each edition."""

import re
from dataclasses import replace

import pytest

from portal.core.letter.list_annex import build_list_annex_text
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.record.editions import project_record
from portal.letters.record.schema import EditionKind, build_full_record
from tests.letters.list_checks import PUBLISHED_LIST
from tests.support.letters.record_examples import SALT, SIGNATORIES, WORKS, make_letter_content
from tests.support.pdf.poppler import extract_pdf_text


def project(edition, marked, cited=PUBLISHED_LIST, **changes):
    """Return the record and schedule of *edition*. *marked* indexes the works in the published list."""
    works = [replace(work, in_published_list=index in marked) for index, work in enumerate(WORKS)]
    content = make_letter_content(4, options={"published_list": cited}, **changes)
    return project_record(build_full_record(content, SIGNATORIES, works, salt=SALT), edition, works)


@pytest.mark.integration
@pytest.mark.parametrize(("edition", "numbers"), [("public", ["1"]), ("addressee", ["1", "3", "4"])])
def test_edition_marks_and_counts_only_the_works_that_it_lists(edition, numbers):
    text = extract_pdf_text(render_letter_pdf(*project(EditionKind(edition), {0, 2, 3, 4, 5, 6})), "-raw")
    assert re.findall(r"(?m)^(\d+) ?†", text) == numbers
    assert ("One work" if edition == "public" else "3 works") + " in the schedule appear" in text
    assert f"作品目録のうち{len(numbers)}点" in text.replace(" ", "")
    assert all(fact in text for fact in ("shelf.example", "4 March 2025", "ab" * 32, "1,200"))
    assert not re.search("(?i)train|学習", text)


@pytest.mark.integration
def test_annex_prints_the_hash_of_each_file_across_pages():
    hashes = [f"{number:064x}" for number in range(80)]
    cited = {**PUBLISHED_LIST, "files": [f"sha256:{value}" for value in hashes]}
    text = extract_pdf_text(render_letter_pdf(*project(EditionKind.public, {0}, cited)), "-raw")
    assert all(value in text for value in hashes)
    assert "SHA-256 of the file" not in text


def test_marks_on_hidden_works_leave_no_trace_in_an_edition():
    (record, schedule), (plain, plain_schedule) = (project(EditionKind.public, m) for m in ({3, 4, 6}, ()))
    assert (record | {"commitment": ""}, schedule) == (plain | {"commitment": ""}, plain_schedule)


@pytest.mark.integration
def test_translation_annex_follows_the_published_list_annex():
    text = extract_pdf_text(render_letter_pdf(*project(EditionKind.public, (), annexed=True)), "-raw")
    assert re.findall(r"(?m)^Annex (\w): (\w+)", text)[2:] == [("C", "Works"), ("D", "Translation")]
    assert "No work in the schedule is marked" in text


def test_annex_of_layout_6_keeps_its_limits():
    assert build_list_annex_text(PUBLISHED_LIST, 0, "en", "")["limits"].startswith("Only the works")
