"""A rehearsal that checks the works against a published list."""

import pytest
from click.testing import CliRunner

from portal.cli.rehearsal import rehearse
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace

pytestmark = pytest.mark.variation

WORKS = "Title,Author,ISBN\nSalt,Mira Holt,9780306406157\nTide,Tom Reed,\nDusk,Ana Lim,\n"


def run(folder, published, works="works"):
    (folder / "members.csv").write_text("slug,name_en,country\naoba,Aoba Inc.,US\n")
    (folder / "works").mkdir()
    (folder / "works/aoba.csv").write_text(WORKS)
    (folder / "index.csv").write_text(published)
    arguments = [folder / "members.csv", works if works == "-" else folder / works, folder / "out"]
    return CliRunner().invoke(rehearse, [*map(str, arguments), "--check-against", str(folder / "index.csv")])


@pytest.mark.integration
@pytest.mark.usefixtures("verify_in_process")
def test_annex_counts_identifier_matches_only(tmp_path):
    result = run(tmp_path, "Title,Author,ISBN\nSALT,,0306406152\nTide,Tom Reed,\nDawn,,123\n")
    assert result.exit_code == 0, result.output
    assert "Identifier matches: 1." in result.output
    assert "Rows with an invalid identifier: 1" in result.output
    text = strip_whitespace(extract_pdf_text((tmp_path / "out/letter.public.pdf").read_bytes()))
    assert strip_whitespace("One work in the schedule appears in the list “index.csv”.") in text


@pytest.mark.parametrize(
    ("published", "works", "message"),
    [("Title\nSalt\n", "works", "needs a column"), (WORKS, "-", "needs works lists")],
    ids=["unusable list", "no works"],
)
def test_invalid_check_is_rejected_before_the_rehearsal(tmp_path, published, works, message):
    result = run(tmp_path, published, works)
    assert result.exit_code != 0
    assert message in result.output
    assert not (tmp_path / "out").exists()


def test_oversized_list_is_rejected_by_its_size(tmp_path, monkeypatch):
    monkeypatch.setattr("portal.rehearsal.inputs.MAX_LIST_BYTES", 10)
    assert "is larger than" in run(tmp_path, WORKS).output
