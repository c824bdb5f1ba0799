"""An imported draft is compared with its source, so that no text is lost or added without a notice."""

import io
import random
import zipfile
from collections import Counter
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from portal.core.errors import ValidationError
from portal.document.blocks import list_entries
from portal.document.inline import to_plain_text
from portal.drafting.docx.structure import W
from portal.drafting.docx.writer import DocxMetadata, write_docx
from portal.drafting.imports import reader
from portal.drafting.imports.html import read_html
from portal.drafting.imports.losses import Loss
from tests.support.drafting.letters import ENGLISH, export_to_word, import_document
from tests.support.drafting.word_editor import repack_docx

EXPORT = export_to_word(import_document(ENGLISH))
WORDS = ["port", "fees", "not", "30", "4.5%", "§", "Händler", "港湾の使用料", "€12", "(net)", "−", "мир"]


def import_word(body):
    document = f'<w:document xmlns:w="{W}"><w:body>{body}</w:body></w:document>'
    parts = {"word/document.xml": document.encode(), "docProps/custom.xml": b"<Properties/>"}
    return reader.import_file(repack_docx(EXPORT, parts), "letter.docx")


IMPORTERS = {
    "text": lambda lines: reader.import_text("\n\n".join(lines)),
    "markdown": lambda lines: reader.import_text("\n\n".join(lines), markdown=True),
    "html": lambda lines: reader.build_letter(read_html("".join(f"<p>{line}</p>" for line in lines))),
    "word": lambda lines: import_word("".join(f"<w:p><w:r><w:t>{line}</w:t></w:r></w:p>" for line in lines)),
}


def list_differences(letter):
    return {n.loss: n.examples for n in letter.notices if n.loss in {Loss.missing_text, Loss.added_text}}


def make_lines(rng, words):
    return [f"We ask that {' '.join(rng.choices(words, k=8))} be reviewed." for _ in range(3)]


def corrupt_draft(monkeypatch, old, new):
    def fit(entries, _body):
        return [replace(entry, text=entry.text.replace(old, new)) for entry in entries]

    monkeypatch.setattr(reader, "fit_to_model", fit)


@pytest.mark.variation
@pytest.mark.parametrize("kind", IMPORTERS)
def test_random_text_keeps_its_characters_or_has_a_notice(kind):
    rng = random.Random(1)
    for _ in range(40):
        lines = make_lines(rng, [*WORDS * 3, "2*3*4", "a_b_c", "C:\\#1", "`x`", "[sic]", "~5", "x^2", "a|b"])
        lines = [line.replace("`", "").replace("\\", "") for line in lines] if kind == "markdown" else lines
        letter = IMPORTERS[kind](["Dear Minister,", *lines])
        (text,) = letter.texts.values()
        draft = "".join(to_plain_text(entry.text) for entry in list_entries(text.sections)[1:])
        is_changed = Counter("".join(draft.split())) != Counter("".join("".join(lines).split()))
        assert bool(list_differences(letter)) == is_changed, lines


@pytest.mark.variation
@pytest.mark.parametrize("kind", IMPORTERS)
def test_any_character_that_a_fault_drops_or_adds_is_reported(kind, monkeypatch):
    rng = random.Random(2)
    for _ in range(20):
        lines = make_lines(rng, WORDS)
        line = rng.choice(lines)
        index = rng.choice([n for n, char in enumerate(line) if char != " "])
        for copies, loss in ((0, Loss.missing_text), (2, Loss.added_text)):
            corrupt_draft(monkeypatch, line, line[:index] + line[index] * copies + line[index + 1 :])
            letter = IMPORTERS[kind](["1 May 2026", "Dear Minister,", *lines, "Sincerely,", "Ida Brook"])
            assert set(list_differences(letter)) == {loss}, (line, index)


def test_notice_quotes_the_occurrence_that_was_lost(monkeypatch):
    corrupt_draft(monkeypatch, "will not", "will")
    letter = reader.import_text("We do not agree. We will not pay. It is not fair.")
    assert list_differences(letter) == {
        Loss.missing_text: ("…We do not agree. We will [[not]] pay. It is not fair.…",)
    }


def test_text_in_an_unknown_word_element_is_reported():
    letter = import_word(
        "<w:p><w:r><w:t>We will </w:t></w:r><w:future><w:r><w:t>not </w:t></w:r></w:future>"
        '<w:r><w:rPr><w:u w:val="single"/></w:rPr><w:t>pay, not now.</w:t></w:r></w:p>'
    )
    assert "will [[not]] pay" in list_differences(letter)[Loss.missing_text][0]


def test_markup_and_reported_removals_are_not_differences():
    source = (
        "1 May 2026\n\nRe: Port fees\n\nDear Minister,\n\n## Costs\n\n"
        "We **oppose** the ~~silly~~ [rule](https://rules.example/a).[^1]\n\n1. Delay it.\n1. Review it.\n\n"
        "| Year | Fee |\n|---|---|\n| 2026 | 12 |\n\nSincerely,\n\nIda Brook\n\n[^1]: See *page* 3."
    )
    assert list_differences(reader.import_text(source, markdown=True)) == {}


def test_opendocument_file_is_rejected_with_advice():
    file = io.BytesIO()
    with zipfile.ZipFile(file, "w") as archive:
        archive.writestr("mimetype", "application/vnd.oasis.opendocument.text")
        archive.writestr("content.xml", "<document/>")
    with pytest.raises(ValidationError) as error:
        reader.import_file(file.getvalue(), "letter.odt")
    assert "Save the file as .docx" in error.value.problems[0].message.render("en")


def test_html_text_that_the_reader_skips_is_reported():
    body = read_html("<p>We will <!-- x -->pay.</p><p>Never!</p>")
    body.entries.pop()
    assert list_differences(reader.build_letter(body)) == {Loss.missing_text: ("… We will pay. [[Never!]]…",)}


def test_typed_label_in_another_style_is_reported():
    (notice,) = reader.import_text("We ask for two things.\n\na) Delay it.\nb) Review it.").notices
    assert (notice.loss, notice.examples) == (Loss.list_labels, ("a) → (a)", "b) → (b)"))


def test_inside_address_of_an_export_is_reported_only_if_it_was_edited():
    addressee = {"names": {"en": "Sonora Models, Inc."}, "address": {"en": ["100 Harbor Street"]}}
    metadata = DocxMetadata(1, 1, datetime(2026, 12, 1, tzinfo=UTC))
    data = write_docx(import_document(ENGLISH), metadata, addressee=addressee)
    assert reader.import_file(data, "letter.docx").notices == ()
    body = zipfile.ZipFile(io.BytesIO(data)).read("word/document.xml").replace(b"100 Harbor", b"200 Harbor")
    edited = repack_docx(data, {"word/document.xml": body})
    assert [notice.loss for notice in reader.import_file(edited, "letter.docx").notices] == [Loss.recipient]
