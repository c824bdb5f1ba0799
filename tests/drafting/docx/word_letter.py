"""A short bilingual letter and helpers for Word round-trip tests."""

import io
from datetime import UTC, date, datetime

from PIL import Image

from portal.document.document import Block, BlockKind, Document, Section
from portal.document.edits import apply_changes
from portal.document.inline import to_plain_text
from portal.document.plain_text import ParsedText
from portal.document.validation import validate_document
from portal.drafting.docx import package, reader, writer
from portal.drafting.docx.writer import DocxMetadata
from portal.drafting.images import prepare_image

ABOUT = DocxMetadata(letter=1, revision=3, published_at=datetime(2026, 11, 21, 9, tzinfo=UTC))


def make_section(name, heading, *texts):
    blocks = [
        Block(f"p{n}", BlockKind.paragraph, item)
        if isinstance(item, str)
        else Block(
            f"d{item[0]}",
            BlockKind.demand,
            item[1],
            number=item[0],
            deadline=item[2] if len(item) > 2 else None,
        )
        for n, item in enumerate(texts, 1)
    ]
    return Section(name, heading, tuple(blocks))


LETTER = validate_document(
    Document(
        languages=("en", "ja"),
        prevails="en",
        subject={"en": "Request concerning Fable Video 2", "ja": "「Fable Video 2」に関する要望書"},
        sections={
            "en": (
                make_section(
                    "facts",
                    "What has been observed",
                    "The Members have seen three clips, and *each of them* resembles one of their works.",
                    "Nobody asked them for permission^[As far as the Members know.] before the release.",
                    "They state this to the best of their knowledge.",
                ),
                make_section(
                    "demands",
                    "Requests",
                    "The Members therefore ask the Company to do the following.",
                    (1, "To stop training on their works.", date(2026, 12, 18)),
                    (2, "To name a person who answers."),
                ),
                make_section(
                    "talks", "Our readiness to talk", "The Association would be glad to meet the Company."
                ),
            ),
            "ja": (
                make_section(
                    "facts",
                    "確認された事実",
                    "会員は三つの映像を確認しており、*そのいずれも*会員の著作物に類似しています。",
                    "公開前に許諾を求められた会員はありません^[会員の知る限りです。]。",
                    "以上は、会員の知る限りの事実です。",
                ),
                make_section(
                    "demands",
                    "要望事項",
                    "そこで、会員は貴社に次の事項を要望いたします。",
                    (1, "会員の著作物を用いた学習を停止すること。", date(2026, 12, 18)),
                    (2, "回答の担当者を定めること。"),
                ),
                make_section("talks", "協議について", "当団体は、貴社との協議の機会を歓迎いたします。"),
            ),
        },
    )
)


def make_image(kind):
    file = io.BytesIO()
    Image.effect_mandelbrot((300, 120), (-2, -1, 1, 1), 50).save(file, kind)
    return prepare_image(file.getvalue())


def export_letter(document=LETTER):
    return writer.write_docx(document, ABOUT)


def import_letter(data, document=LETTER):
    return reader.read_docx_edits(package.open_docx(data), document, ABOUT.revision)


def apply_imported_changes(reading, language, document=LETTER):
    """Return the text in *language* with all imported changes applied."""
    changes = [imported.change for imported in reading.changes if imported.language == language]
    return apply_changes(ParsedText(document.subject[language], document.sections[language]), changes)


def list_displayed_lines(text, language):
    """Return the subject, headings and paragraphs as they appear in a Word file, without footnotes."""
    lines = [text.subject]
    for text_section in text.sections:
        lines.append(text_section.heading)
        for block in text_section.blocks:
            due = (
                ""
                if block.deadline is None
                else f" [{'期限' if language == 'ja' else 'by'} {block.deadline}]"
            )
            lines.append(to_plain_text(block.text) + due)
    return lines


def list_all_displayed_lines(reading, document=LETTER):
    """Return the displayed lines of all languages after the import, except those missing from the file."""
    return [
        line
        for language in document.languages
        if language not in reading.missing
        for line in list_displayed_lines(apply_imported_changes(reading, language, document), language)
    ]
