"""The names of a letter's downloads and attachments."""

import pytest

from portal.letters.file_names import build_file_name

PROJECTION = {
    "reference": "A-1",
    "layout": 9,
    "edition": "addressee",
    "languages": ["en"],
    "subject": {"en": "Our works", "ja": "要望書"},
}


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, "A-1 Our works.pdf"),
        ({"confidential": True}, "A-1 Our works (confidential).pdf"),
        ({"confidential": True, "prevails": "ja"}, "A-1 要望書（非公開）.pdf"),
        ({"prevails": "ja", "presentation": {"recipient_language": "en"}}, "A-1 Our works.pdf"),
        ({"confidential": True, "prevails": "fr"}, "A-1 Our works (confidential).pdf"),
        ({"layout": 8}, "A-1 Our works (confidential).pdf"),
        ({"layout": 8, "edition": "public"}, "A-1 Our works.pdf"),
        ({"reference": None}, "Draft Our works.pdf"),
        ({"subject": {"en": 'Re: "AI/ML"\r\nrules\u202e.'}}, "A-1 Re AI ML rules.pdf"),
        ({"subject": {"en": "???"}}, "A-1.pdf"),
        ({"subject": {"en": "consultation " * 20}}, "A-1" + " consultation" * 6 + ".pdf"),
        ({"subject": {"en": "AI " + "要" * 99}}, "A-1 AI " + "要" * 29 + ".pdf"),
    ],
)
def test_file_is_named_after_the_reference_and_subject(changes, expected):
    assert build_file_name(PROJECTION | changes) == expected


def test_reader_gets_the_name_in_their_own_language_if_the_letter_has_it():
    japanese = PROJECTION | {"confidential": True, "languages": ["ja"], "prevails": "ja"}
    assert build_file_name(japanese, language="en") == "A-1 要望書（非公開）.pdf"
    bilingual = japanese | {"languages": ["ja", "en"]}
    assert build_file_name(bilingual, language="en") == "A-1 Our works (confidential).pdf"
