"""A proposal follows its sentences when staff split or join paragraphs, and a typed split is one decision."""

import pytest

from portal import db
from portal.document.edits import apply_changes
from portal.document.follow import follow_change
from portal.document.plain_text import parse_source, remove_ids
from portal.drafting.models import Proposal
from tests.support.scenario import build_scenario
from tests.support.scenarios.shared_draft import SharedDraft

A = "We object to the new fee."
B = "We have paid the old one for twenty years, and never once been late."
C = "Our members cannot pass the cost on to their customers."
D = "Please reply within 21 days."
E = "All rights are reserved."
SPLIT, JOIN = (f"{A} ", f"{A}\n\n"), (f"{C}\n\n", f"{C} ")


@pytest.fixture
def draft(app):
    return SharedDraft(app, build_scenario(2)).start(f"{A} {B} {C}", D, E)


def edit(draft, old, new):
    draft.submit(draft.staff.get(f"{draft.path}/edit"), "Save", "text_en", old, new)


def list_paragraphs(draft):
    return remove_ids(draft.text).strip().split("\n\n")[1:]


def variation(*values):
    return pytest.param(*values, marks=pytest.mark.variation)


@pytest.mark.parametrize("adapts", [False, variation(True)])
@pytest.mark.parametrize(
    ("staff_edit", "paragraph", "replacements"),
    [
        (SPLIT, 0, {"object to": "oppose"}),
        variation(SPLIT, 0, {"object to": "oppose", "cannot": "will not"}),
        variation(SPLIT, 0, {C: f"{C} Many will close."}),
        variation(SPLIT, 0, {A: f"Thank you. {A}"}),
        variation(JOIN, 1, {"21": "14"}),
        variation(JOIN, 0, {C: f"{C} Many will close."}),
    ],
)
def test_rewording_follows_its_sentence(draft, staff_edit, paragraph, replacements, adapts):
    url = draft.propose(replacements, paragraph=paragraph)
    edit(draft, *staff_edit)
    expected = list_paragraphs(draft)
    for old, new in replacements.items():
        expected = [text.replace(old, new) for text in expected]
    if adapts:
        draft.submit(draft.staff.get(f"{url}/adapt"), "Accept wording")
    else:
        draft.decide(f"{url}/accept")
    assert list_paragraphs(draft) == expected


@pytest.mark.variation
@pytest.mark.parametrize(("staff_edit", "is_deleted"), [(JOIN, False), ((D, ""), True)])
def test_joined_paragraph_is_not_labelled_as_deleted(draft, staff_edit, is_deleted):
    draft.propose({"21": "14"}, paragraph=1)
    edit(draft, *staff_edit)
    draft.publish()
    assert ("Paragraph deleted" in draft.staff.get(f"{draft.path}/comments").text) == is_deleted


def test_conflict_offers_the_half_with_the_sentence(draft):
    url = draft.propose({"object to": "oppose"})
    edit(draft, f"{A} ", "We object to the higher fee.\n\n")
    page = draft.decide(f"{url}/accept")
    assert page.status_code == 409
    draft.submit(page, "Accept wording", "text", "object to", "oppose")
    assert list_paragraphs(draft) == ["We oppose the higher fee.", f"{B} {C}", D, E]


@pytest.mark.variation
@pytest.mark.parametrize(
    ("staff_edit", "paragraph", "expected"),
    [(SPLIT, 0, [D, E]), (JOIN, 0, [D, E]), (JOIN, 1, [f"{A} {B} {C}", E])],
)
def test_deletion_removes_only_its_own_sentences(draft, staff_edit, paragraph, expected):
    url = draft.propose({}, paragraph=paragraph, kind="remove")
    edit(draft, *staff_edit)
    draft.decide(f"{url}/accept")
    assert list_paragraphs(draft) == expected


@pytest.mark.variation
def test_confirmed_deletion_keeps_the_paragraph_that_was_joined_to_it(draft):
    url = draft.propose({}, kind="remove")
    edit(draft, "customers.\n\n", "clients. ")
    draft.submit(draft.decide(f"{url}/accept"), "Delete the paragraph and its changes")
    assert list_paragraphs(draft) == [D, E]


@pytest.mark.variation
def test_new_paragraph_follows_the_last_half(draft):
    url = draft.propose({f"{A} {B} {C}": "Many will close."}, kind="insert")
    edit(draft, f"{B} ", f"{B}\n\n")
    draft.decide(f"{url}/accept")
    assert list_paragraphs(draft) == [f"{A} {B}", C, "Many will close.", D, E]


def propose_move(draft, paragraph, behind):
    """Store a move as a Word file does, because the form offers none."""
    urls = [draft.propose({}, paragraph=n, kind="remove") for n in (paragraph, behind)]
    with db.transaction() as session:
        move, other = (session.get_one(Proposal, url.rsplit("/", 1)[1]) for url in urls)
        move.change = {**move.change, "kind": "move", "behind": other.change["place"]}
    draft.decide(f"{urls[1]}/decline", reason="No.")
    return urls[0]


IN_THREE = f"{A} {B} ", f"{A}\n\n{B}\n\n"


@pytest.mark.parametrize(
    ("staff_edit", "paragraph", "behind", "expected"),
    [
        (SPLIT, 0, 1, [D, A, f"{B} {C}", E]),
        variation(IN_THREE, 2, 0, [A, B, C, E, D]),
        variation((f"{D}\n\n", f"{D} "), 0, 2, [f"{D} {E}", f"{A} {B} {C}"]),
        variation(("21", "14"), 1, 2, [f"{A} {B} {C}", E, D.replace("21", "14")]),
    ],
)
def test_move_follows_its_sentences(draft, staff_edit, paragraph, behind, expected):
    url = propose_move(draft, paragraph, behind)
    edit(draft, *staff_edit)
    draft.decide(f"{url}/accept")
    assert list_paragraphs(draft) == expected


@pytest.mark.parametrize(
    ("staff_edit", "paragraph"),
    [
        (JOIN, 0),
        variation(JOIN, 1),
        variation((f" {C}", "\n\nNobody else will pay."), 0),
        variation((f"{A} ", f"{A}\n\nMany will close.\n\n"), 0),
    ],
)
def test_move_conflicts_if_its_text_is_no_longer_distinct(draft, staff_edit, paragraph):
    url = propose_move(draft, paragraph, 2)
    edit(draft, *staff_edit)
    before, page = draft.text, draft.decide(f"{url}/accept")
    assert (page.status_code, draft.text) == (409, before)
    assert "the paragraph has changed" in page.text
    assert "has been deleted" not in page.text


@pytest.mark.variation
def test_consecutive_moves_keep_a_split_paragraph_together(draft):
    urls = [propose_move(draft, paragraph, 2) for paragraph in (0, 1)]
    edit(draft, *SPLIT)
    for url in urls:
        draft.decide(f"{url}/accept")
    assert list_paragraphs(draft) == [E, A, f"{B} {C}", D]


@pytest.mark.variation
def test_new_paragraph_follows_the_last_of_three_parts(draft):
    url = draft.propose({f"{A} {B} {C}": "Many will close."}, kind="insert")
    edit(draft, *IN_THREE)
    draft.decide(f"{url}/accept")
    assert list_paragraphs(draft) == [A, B, C, "Many will close.", D, E]


@pytest.mark.variation
def test_sentence_that_two_companies_propose_is_added_once(draft):
    urls = [draft.propose({C: f"{C} Many will close."}, company=n) for n in (0, 1)]
    edit(draft, *SPLIT)
    for url in urls:
        draft.decide(f"{url}/accept")
    assert draft.text.count("Many will close.") == 1


@pytest.mark.variation
@pytest.mark.parametrize("half", [0, 1])
def test_typed_split_is_one_decision(draft, half):
    urls = draft.propose({f"{A} ": ""}), draft.propose({f"{A} {B} {C}": A}, kind="insert")
    draft.decide(f"{urls[half]}/accept")
    assert list_paragraphs(draft) == [f"{B} {C}", A, D, E]


@pytest.mark.variation
def test_japanese_rewording_follows_its_sentence():
    first, rest = (
        "値上げに反対します。",
        "会員は二十年にわたり料金を支払ってきました。価格への転嫁は困難です。",
    )
    base, working = (parse_source(f"# 料金\n\n{first}{gap}{rest}\n") for gap in ("", "\n\n"))
    place = base.sections[0].id, base.sections[0].blocks[0].id
    followed = follow_change(place, base, f"値上げに強く反対します。{rest}", working)
    blocks = apply_changes(working, followed.changes).sections[0].blocks
    assert (followed.fits, [block.text for block in blocks]) == (True, ["値上げに強く反対します。", rest])
