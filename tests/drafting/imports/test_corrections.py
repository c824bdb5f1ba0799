"""Doubtful guesses are marked, and blocks can be joined and split."""

import pytest

from portal.core.errors import ValidationError
from portal.drafting.imports.block_edits import BlockEdit, EditedParts
from portal.drafting.imports.losses import Loss
from portal.drafting.imports.parts import Part
from portal.drafting.imports.reader import import_text
from tests.support.drafting.letters import to_source

BODY = "We ask you to defer the new grain tariff until the harvest is in."
BODY_JA = "新しい穀物関税の導入を延期されるよう要望いたします。"


def read(*blocks, edits=()):
    return import_text("\n\n".join(blocks), markdown=True, parts=EditedParts((), edits))


@pytest.mark.parametrize(
    ("blocks", "expected"),
    [
        (["# Grain", "Dear Sirs,", BODY, "Our view", BODY, "Regards,", "Owen Hale"], []),
        (["関税に関する声明", BODY_JA, "架空麦友会"], [2]),
        (
            [
                "決　議　文",
                "2027年5月9日",
                "関税局 御中",
                "架空麦作協議会会長",
                "麦野町長　畑　次郎",
                BODY_JA,
            ],
            [3, 4],
        ),
        (["9 May 2027", "Una Pike", "Grain Inspector", BODY], [1, 2]),
        (["# Para Ana Trigo", "Ministra de Comercio", "Señora Ministra,", BODY], [0]),
        (["Nous demandons un délai.", "Signataires :", "Luc Blé, meunier"], [1, 2]),
        (["# Grain", "9 May 2027", "sent ahead of the hearing", "Dear Sirs,", BODY], [2]),
        (["The Honorable Una Pike The Honorable Al Roe", "Dear Senators:", BODY], [0]),
        (["Gdynia, 9 września 2027 r", "Szanowni Państwo,", BODY], [0]),
        (["Grain First", "9 May 2027", "Trade Office", "Dear Sirs,", BODY], [0]),
    ],
)
def test_doubtful_guesses_are_marked(blocks, expected):
    assert [n for n, block in enumerate(read(*blocks).assignments) if block.is_doubtful] == expected


@pytest.mark.parametrize(
    ("blocks", "expected"),
    [
        (["架空製粉協会", "Millers Federation", "9 May 2027", "Trade Council", "Dear Sirs,", BODY], "reference reference date recipient salutation body"),
        ([BODY, "Regards,", "Ivy Lund  \nResearch Fellow  \nCereal Institute"], "body closing signature"),
        ([BODY, "En vous remerciant, veuillez agréer nos salutations.", "Luc Blé"], "body closing signature"),
        ([BODY, "Dans cette attente, nous vous prions d’agréer nos salutations.", "Signataires :", "Luc Blé, meunier"], "body closing signature enclosure"),
        (["決　議　文", "2027年5月9日", "関税局 御中", BODY_JA], "subject date recipient body"),
        (["Korndorf, Bad Mühle, Au und Feld, den 9. Mai 2027", "Sehr geehrte Damen,", BODY], "date salutation body"),
    ],
)  # fmt: skip
def test_senders_titles_and_dates_are_told_apart(blocks, expected):
    assert " ".join(block.part for block in read(*blocks).assignments) == expected


def test_addresses_side_by_side_are_read_down_their_columns():
    imported = read("| Ms Pike | Mr Roe |\n| Oat Board | Rye Board |", "Dear Sirs,", BODY)
    assert imported.recipient_lines == ("Ms Pike", "Oat Board", "Mr Roe", "Rye Board")


@pytest.mark.parametrize(
    ("blocks", "index", "offset", "expected"),
    [
        (["We **ask** for", "a delay."], 2, 0, "We **ask** for a delay."),
        (["延期を要", "望します。"], 2, 0, "延期を要望します。"),
        (["- Wait for", "the harvest."], 2, 0, "- Wait for the harvest."),
        (["**We ask. You wait.**"], 1, 8, "**We ask.**\n**You wait.**"),
        (["We ask.^[A note.] You wait.^[More.]"], 1, 8, "We ask.^[A note.]\nYou wait.^[More.]"),
        (["- We ask. You wait."], 1, 8, "- We ask.\nYou wait."),
    ],
)
def test_joining_and_splitting_keep_text_and_markup(blocks, index, offset, expected):
    imported = read(BODY, *blocks, edits=[BlockEdit(index, offset, Part.body)])
    assert to_source(imported) == f"#  {{.unprinted}}\n{BODY}\n{expected}\n"


@pytest.mark.variation
def test_no_join_or_split_is_reported_as_missing_or_added_text():
    blocks = [
        "9 May 2027",
        "Ms Pike",
        "Re: Grain Fees",
        "Dear Sirs,",
        "We **ask for** a long-",
        "term plan.^[Soon.]",
    ]
    blocks += [
        "1. Wait.\n2. Then act.",
        "延期を要",
        "望します。以上です。",
        "Regards,",
        "Owen Hale",
        "cc: Al Roe",
    ]
    assignments = read(*blocks).assignments
    joins = [BlockEdit(n, 0, assignments[n - 1].part) for n, a in enumerate(assignments) if a.can_join]
    splits = [BlockEdit(n, offset, a.part) for n, a in enumerate(assignments) for offset in a.splits]
    assert joins
    assert splits
    for edit in joins + splits:
        assert [notice.loss for notice in read(*blocks, edits=[edit]).notices] == [Loss.preamble], edit


@pytest.mark.parametrize(("index", "offset"), [(0, 0), (0, 1), (1, 0), (2, 0), (3, 0), (-1, 3)])
def test_impossible_edit_is_rejected(index, offset):
    with pytest.raises(ValidationError, match="do not match"):
        read(BODY, "| Oats | 12 |", BODY, edits=[BlockEdit(index, offset, Part.body)])


def test_doubt_alone_opens_the_parts_page():
    assert read("関税に関する声明", BODY_JA, "架空麦友会").needs_review
