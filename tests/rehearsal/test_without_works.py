"""A rehearsal from a table of company names, without works lists."""

import json

import pytest
from click.testing import CliRunner

from portal.cli.rehearsal import rehearse
from portal.core.errors import ValidationError
from portal.core.i18n.categories import is_industry_category
from portal.document.blocks import HEAD_KINDS
from portal.document.inline import join_text, parse_inline
from portal.lib.pdf.uploads.service import CleanedPdf
from portal.members import names
from portal.members.registry.spreadsheet import read_members_csv
from portal.members.registry.validation import MemberRow
from portal.rehearsal.inputs import build_addressee, read_rehearsal_input
from tests.support.drafting.letters import (
    ENGLISH,
    FINISHED,
    GERMAN,
    JAPANESE,
    export_to_word,
    import_document,
)
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace

TABLE = "Company,Contact,Email\nHarbour Press,Aiko Mori,aiko@harbour.example\nNorthgate Ltd,,\n"


@pytest.mark.integration
@pytest.mark.usefixtures("verify_in_process")
def test_rehearsal_without_works_has_no_schedule_and_uses_the_given_recipients(tmp_path):
    (tmp_path / "members.csv").write_text(TABLE)
    arguments = [
        str(tmp_path / "members.csv"),
        "-",
        str(tmp_path / "out"),
        "--to",
        "Minister",
        "--to",
        "Agency",
    ]
    result = CliRunner().invoke(rehearse, [*arguments, "--order", "category"])
    assert result.exit_code == 0, result.output
    record = json.loads((tmp_path / "out/record.public.json").read_bytes())
    assert (record["addressee"]["names"], record["addressee"]["recipients"]) == (
        {"en": "Minister"},
        ["Agency"],
    )
    assert record["schedule"] is None
    assert not list((tmp_path / "out").glob("schedule.*"))


@pytest.mark.usefixtures("verify_in_process")
@pytest.mark.integration
def test_rehearsal_of_a_statement_writes_only_the_public_edition(tmp_path):
    (tmp_path / "members.csv").write_text(TABLE)
    (tmp_path / "draft.md").write_text("# Towpaths\n\nWe oppose the closures.")
    arguments = [tmp_path / "members.csv", "-", tmp_path / "out", "--letter", tmp_path / "draft.md"]
    result = CliRunner().invoke(rehearse, list(map(str, arguments)))
    assert result.exit_code == 0, result.output
    assert [path.name for path in (tmp_path / "out").glob("letter.*.pdf")] == ["letter.public.pdf"]


@pytest.mark.parametrize("recipient", [" ", "\U00020000"])
def test_blank_or_unprintable_recipient_is_rejected(recipient):
    with pytest.raises(ValidationError):
        build_addressee([recipient])


def test_contact_column_is_read_as_email_only_if_there_is_no_email_column():
    parsed = read_members_csv(TABLE.encode())
    assert (parsed.problems, parsed.ignored) == ((), ())
    assert parsed.rows[0].contact_email == "aiko@harbour.example"
    assert read_members_csv(b"Company,Contact\nA,a@a.example\n").rows[0].contact_email == "a@a.example"


def test_members_without_a_category_sort_last_and_form_no_category():
    rows = [MemberRow({"en": "A"}), MemberRow({"en": "B"}, category="music")]
    assert names.sort_members(rows, "category") == (rows[1], rows[0])
    assert not is_industry_category("")


@pytest.mark.integration
@pytest.mark.usefixtures("verify_in_process")
@pytest.mark.parametrize(
    "markdown", [ENGLISH, pytest.param(GERMAN, marks=pytest.mark.soak), JAPANESE], ids=["en", "de", "ja"]
)
def test_letter_imported_from_word_is_sealed_with_every_word_in_order(tmp_path, markdown):
    document = import_document(markdown)
    (tmp_path / "members.csv").write_text(TABLE)
    (tmp_path / "letter.docx").write_bytes(export_to_word(document))
    arguments = [tmp_path / "members.csv", "-", tmp_path / "out", "--letter", tmp_path / "letter.docx"]
    result = CliRunner().invoke(rehearse, list(map(str, arguments)))
    assert result.exit_code == 0, result.output
    pdf = (tmp_path / "out/letter.public.pdf").read_bytes()
    printed = strip_whitespace(extract_pdf_text(pdf, "-raw"))
    position = printed.index(strip_whitespace(document.subject[document.prevails]))
    for block in document.iter_blocks(document.prevails):
        if block.kind in HEAD_KINDS:  # These are printed above the subject.
            assert strip_whitespace(block.text) in printed[:position]
            continue
        for run in parse_inline(block.text):
            position = printed.index(strip_whitespace(run.text), position)
            assert strip_whitespace(join_text(run.note or ())) in printed
            assert not run.link or run.link.encode().hex().encode() in pdf
    assert "Annex" not in printed
    assert "別紙" not in printed


@pytest.mark.parametrize(
    ("text", "recipient", "subject", "notice"),
    [
        (FINISHED, {"en": "Canal Authority"}, "Towpath closures", "Removed: Typed date: “4 May 2026”"),
        (
            "Dear Sir,\n\nWait.",
            {"en": "Ministry of Examples"},
            "Letter to Ministry of Examples",
            "No subject",
        ),
        ("We oppose the closures.", {}, "Joint statement", "so this is a statement"),
    ],
    ids=["finished", "no address", "statement"],
)
def test_rehearsal_reports_recipient_and_subject_taken_from_letter(
    tmp_path, text, recipient, subject, notice
):
    (tmp_path / "members.csv").write_text(TABLE)
    (tmp_path / "draft.txt").write_text(text)
    options = {"brief": None, "quorum_rule": "2/3", "approve": None, "order": "gojuon"}
    parsed = read_rehearsal_input(tmp_path / "members.csv", None, letter=tmp_path / "draft.txt", **options)
    assert (parsed.addressee["names"], parsed.letter.texts["en"].subject) == (recipient, subject)
    assert any(notice in message.render("en") for message in parsed.notices)


def test_pdf_takes_its_subject_from_the_file_name_and_reports_changed_pages(tmp_path, monkeypatch):
    cleaned = CleanedPdf(b"%PDF", texts=(("Keep the fees.",), ()), changed_pages=(1,))
    monkeypatch.setattr("portal.drafting.imports.reader.clean_pdf", lambda _data: cleaned)
    (tmp_path / "members.csv").write_text(TABLE)
    letter = tmp_path / "Harbour_fees 2027.pdf"
    letter.write_bytes(cleaned.data)
    options = {"brief": None, "quorum_rule": "2/3", "approve": None, "order": "gojuon"}
    parsed = read_rehearsal_input(tmp_path / "members.csv", None, letter=letter, **options)
    assert (parsed.letter.texts["en"].subject, parsed.letter.confirm_changes) == ("Harbour fees 2027", True)
    notices = " ".join(message.render("en") for message in parsed.notices)
    assert "changed these pages: 1." in notices
    assert "scans: 2." in notices


def test_a_letter_that_cannot_be_imported_stops_the_rehearsal(tmp_path):
    (tmp_path / "members.csv").write_text(TABLE)
    (tmp_path / "letter.docx").write_bytes(b"PK\3\4")
    arguments = [tmp_path / "members.csv", "-", tmp_path / "out", "--letter", tmp_path / "letter.docx"]
    result = CliRunner().invoke(rehearse, list(map(str, arguments)))
    assert (result.exit_code != 0, "damaged" in result.output, (tmp_path / "out").exists()) == (
        True,
        True,
        False,
    )


@pytest.mark.usefixtures("verify_in_process")
@pytest.mark.integration
def test_rehearsal_prints_the_officers_question_and_continues(tmp_path):
    members = "Company,Name,Email\nAoba Ltd,Ann Lee,ann@aoba.example\nGinga Ltd,Gen Sato,gen@ginga.example\n"
    (tmp_path / "members.csv").write_text(members)
    (tmp_path / "draft.md").write_text("# Towpaths\n\nWe cite Ginga Ltd here.")
    arguments = [tmp_path / "members.csv", "-", tmp_path / "out", "--letter", tmp_path / "draft.md"]
    result = CliRunner().invoke(rehearse, [*map(str, arguments), "--approve", "1", "--quorum", "1"])
    assert result.exit_code == 0, result.output
    assert "whether to keep this. Ginga Ltd has not agreed" in result.output
