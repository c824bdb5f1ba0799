"""A line that may be the title is offered as the subject."""

import pytest

from portal.drafting.imports.parts import Part
from portal.drafting.imports.reader import import_text

DATE = "March 2, 2026"
TEXT = "To Whom It May Concern:|We ask for more time."
TEXT_JA = "当協会は、改めて調査するよう求めます。"


def read(source, **options):
    imported = import_text(source.replace("|", "\n\n"), **options)
    return next(iter(imported.texts.values())).subject, imported


@pytest.mark.parametrize(
    ("title", "source"),
    [
        ("Comment on “Leak Repair Rules” (FRSA-2026-0412)", f"*|{DATE}|{TEXT}"),
        ("Leak Repair Rules for Cold Stores", f"*|{DATE}|Mr Al Roe|{TEXT}"),
        ("Leak Repair Rules for Cold Stores", f"Ice Council|*|{DATE}|We ask for more time."),
        (
            "港湾委員会の姿勢が問われる「調査報告書」",
            f"青木一郎様|*\n～声を聞いてください～|架空海運協会|{TEXT_JA}",
        ),
        ("係船料の値上げに反対", f"*|2026年3月2日|青木一郎様|{TEXT_JA}"),
    ],
)
def test_doubtful_title_is_the_subject_and_is_marked(title, source):
    subject, imported = read(source.replace("*", title))
    assert subject.startswith(title)
    assert next(block for block in imported.assignments if title in block.text).is_doubtful


@pytest.mark.parametrize(
    "source",
    [
        f"National Association of Cold Stores|{DATE}|{TEXT}",
        f"Friends of the Cold Stores|12 Mill Road|{DATE}|Mr Al Roe|{TEXT}",
        f"Office of the Harbour Master|{DATE}|{TEXT}",
        f"Una Pike|{DATE}|{TEXT}",
        f"青木一郎様|港を守る会|拝啓|{TEXT_JA}",
    ],
)
def test_name_is_not_offered_as_the_subject(source):
    assert read(source)[0] == ""


def test_offered_title_can_be_relabelled():
    parts = [Part.letterhead, Part.date, Part.salutation, Part.body]
    assert read(f"Keeping Food Cold Since 1950|{DATE}|{TEXT}", parts=parts)[0] == ""


@pytest.mark.parametrize("title", ["抗議文", "質問状", "総会決議"])
def test_japanese_document_type_is_the_subject(title):
    assert read(f"青木一郎様|{title}|{TEXT_JA}")[0] == title
