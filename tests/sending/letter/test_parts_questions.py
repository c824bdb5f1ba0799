"""The questions and the preview on the parts page, and fields whose lines are labelled after they were edited."""

import re

import pytest

from portal.drafting.forms.parts_page import arrange_blocks
from portal.drafting.imports.parts import Assignment, Part
from portal.drafting.imports.questions import list_questions
from tests.support.drafting.letters import FINISHED, WITH_ONE_DOUBT

WITHOUT_SUBJECT = (
    "Dear Ms Reed,\n\nPlease wait for us.\n\nLocks must stay open.\n\nWe can meet.\n\nYours sincerely,"
)


def answer(user, label):
    """Return the field of the only radio button with *label*."""
    [(name, value)] = re.findall(rf'name="(part_answer_\d+)" value="(.*?)".*>\s*<label.*>{label}<', user.page)
    return {name: value}


def make_blocks(parts):
    """Return one block for each part in *parts*, where a question mark follows those that are doubtful."""
    return [
        Assignment(text="Text", part=Part(part.strip("?")), is_doubtful="?" in part) for part in parts.split()
    ]


@pytest.mark.parametrize(
    ("parts", "expected"),
    [
        ("body closing signature signatories? signatories?", [(3, 5, "enclosure signatories")]),
        ("body closing signature signature? signature signature?", [(3, 6, "enclosure signature")]),
        ("body signature?", [(1, 2, "body signature")]),
        ("body closing appendix signature?", [(3, 4, "appendix signature")]),
        ("body closing copy copy? copy?", [(3, 5, "copy signatories")]),
        ("body? body body? body?", [(0, 1, "body letterhead"), (2, 4, "body signatories")]),
        ("date? recipient? recipient salutation body", [(0, 1, "reference date"), (1, 3, "recipient reference")]),
        ("salutation subject? body closing?", [(1, 2, "subject body"), (3, 4, "closing body")]),
    ],
)  # fmt: skip
def test_each_doubt_is_one_question_with_two_answers(parts, expected):
    questions = list_questions(make_blocks(parts))
    assert [(one.indexes.start, one.indexes.stop, " ".join(one.answers)) for one in questions] == expected


def test_preview_is_in_printed_order():
    blocks = make_blocks("date recipient legend salutation body closing signature copy enclosure")
    order = " ".join(item.block.part for item in arrange_blocks(blocks, []))
    assert order == "date legend recipient salutation body closing signature enclosure copy"


def test_one_answer_keeps_all_its_lines(author):
    assert "Keep these 4 lines?" in author.start(text=WITH_ONE_DOUBT).page
    text = author.submit(**answer(author, "Keep")).read_letter()[1]
    assert re.findall(r"\w+ Ltd|Tom Weir", text) == ["Barges Ltd", "Locks Ltd", "Boats Ltd"]


@pytest.mark.variation
def test_review_does_not_ask_again_about_lines_that_were_left_out(author):
    author.start(text=WITH_ONE_DOUBT)
    assert "Ltd" not in author.submit(**answer(author, "Leave out")).read_letter()[1]
    review = author.client.get(author.response.location.replace("signers", "review") + "?sign_on=1")
    assert review.status_code == 200
    assert "wrong part of the letter" not in review.text


@pytest.mark.variation
def test_changed_menu_wins_over_the_answer(author):
    text = author.start(text=WITH_ONE_DOUBT).submit(**answer(author, "Keep"), part_10="date").read_letter()[1]
    assert re.findall(r"\w+ Ltd", text) == ["Barges Ltd", "Boats Ltd"]


@pytest.mark.variation
def test_answer_survives_an_error_and_a_join_and_can_be_changed(author):
    author.start(text=WITH_ONE_DOUBT).submit(422, **answer(author, "Keep"), subject="")
    assert answer(author, "Keep").items() <= author.fields.items()
    author.submit(200, subject="Locks", update="5:0")
    assert answer(author, "Keep").items() <= author.fields.items()
    assert "Ltd" not in author.submit(**answer(author, "Leave out")).read_letter()[1]


@pytest.mark.variation
def test_labels_work_without_answers(author):
    fields = author.start(text=WITH_ONE_DOUBT).fields
    author.response = author.client.post(
        author.path,
        data={name: fields[name] for name in fields if "answer" not in name} | {"part_9": "enclosure"},
    )
    assert re.findall(r"\w+ Ltd", author.read_letter()[1]) == ["Barges Ltd"]


@pytest.mark.variation
@pytest.mark.parametrize("value", ["8:99:signatories:body", "keep"])
def test_answer_about_another_text_is_rejected(author, value):
    assert "do not match the text" in author.start(text=WITH_ONE_DOUBT).submit(422, part_answer_8=value).page


@pytest.mark.variation
def test_subject_that_stays_in_the_text_is_shown_there_without_a_question(author):
    author.start(text="Dear Ms Cole,\n\nCopying of printed music\n\nPlease wait for us.\n\nYours sincerely,")
    assert "Is this the subject?" not in author.page
    assert re.search(r"(?s)<article.*Dear Ms Cole.*Copying of printed music.*</article>", author.page)


@pytest.mark.variation
def test_rejected_title_of_a_statement_is_not_printed_as_its_subject(author):
    author.start(text="Towpaths And Their Many Uses\n\n4 May 2026\n\nPlease wait for us.")
    text = author.submit(**answer(author, "No, keep it as ordinary text")).read_letter()[1]
    assert re.match(r"# Towpaths And Their Many Uses \{.unprinted\}\s+Towpaths And", text)


@pytest.mark.variation
def test_rejected_recipient_makes_a_statement_without_another_page(author):
    author.start(
        text="4 May 2026\n\nCanal Authority\n7 Lock Street\nLeith EH6 6QW\n\nRe: Locks\n\nPlease wait."
    )
    assert "Without a recipient, this will be issued as a statement." in author.page
    addressee, text = author.submit(**answer(author, "No, keep it as ordinary text")).read_letter()
    assert (addressee["names"], "7 Lock Street" in text) == ({}, True)


def test_line_labelled_subject_replaces_the_typed_name(author):
    author.start(text=f"Locks must stay open.\n\n{WITHOUT_SUBJECT}", addressee="Ministry")
    text = author.submit(subject="Office file 77", part_1="subject").read_letter()[1]
    assert text.startswith("# Locks must stay open.")
    assert "Office file 77" not in text


@pytest.mark.variation
def test_typed_name_stays_unprinted_if_the_line_labelled_subject_stays_in_the_text(author):
    author.start(text=WITHOUT_SUBJECT, addressee="Ministry").submit(
        subject="Office file 77", part_3="subject"
    )
    assert re.match(r"(?s)# Office file 77 \{.unprinted\}.*Locks must stay open", author.read_letter()[1])


@pytest.mark.variation
def test_line_labelled_copy_is_added_to_the_typed_copies(author):
    author.start(text=WITHOUT_SUBJECT, addressee="Ministry").submit(
        subject="Locks", cc="Clerk", part_4="copy"
    )
    assert author.read_letter()[0]["cc"] == ["Clerk", "We can meet."]


@pytest.mark.variation
def test_block_labelled_recipient_replaces_the_typed_name(author):
    author.start(text=WITHOUT_SUBJECT.replace("We can meet.", "Canal Authority\n7 Lock Street\n\nDo call."))
    addressee, _ = author.submit(subject="Locks", addressee="Canals", part_4="recipient").read_letter()
    assert (addressee["names"], addressee["address"]) == (
        {"en": "Canal Authority"},
        {"en": ["7 Lock Street"]},
    )


@pytest.mark.variation
def test_preview_says_that_a_typed_recipient_replaces_the_letters(author):
    assert "Changed to “Ministry”" in author.start(text=FINISHED, addressee="Ministry").page
