"""A blank line in a proposal's wording starts a new paragraph."""

import json

import pytest

from portal.document.plain_text import remove_ids
from portal.drafting.prosemirror import EditorMode, source_to_json
from tests.support.client import Page
from tests.support.scenario import build_scenario
from tests.support.scenarios.shared_draft import SharedDraft

A, B, C, END = "We object to the fee.", "It is too high.", "Many will close.", "Please reply."


def variation(*values):
    return pytest.param(*values, marks=pytest.mark.variation)


def propose(draft, **fields):
    (section,), client = draft.revision.document.sections["en"], draft.companies[0]
    page = client.get(f"/revisions/{draft.revision.id}/passages/{section.id}/{section.blocks[0].id}")
    url, values = Page(page).read_button("Submit proposal")
    return client.post(url, data=values | {f"en-{name}": value for name, value in fields.items()})


def get_body(draft):
    return remove_ids(draft.text).strip().split("\n\n", 1)[1]


@pytest.mark.parametrize(
    ("parts", "uses_editor"),
    [
        ([A, f"{B} {C}"], False),
        variation([A, f"{B} {C}"], True),
        variation([A, B.replace("too", "far too"), C], False),
        variation([f"{A} {B} {C}", "We can show it."], True),
    ],
)
def test_blank_line_splits_the_paragraph_in_one_decision(app, parts, uses_editor):
    draft = SharedDraft(app, build_scenario(2)).start(f"{A} {B} {C}", END)
    document = json.dumps(source_to_json("\n\n".join(parts), EditorMode.passage))
    fields = {"text_document": document} if uses_editor else {"text": "\r\n\r\n".join(parts)}
    assert propose(draft, **fields).status_code == 303
    draft.decide(f"/proposals/{draft.list_proposals()[0].id}/accept")
    assert get_body(draft) == "\n\n".join([*parts, END])


@pytest.mark.variation
@pytest.mark.parametrize("markers", [("1.", "2."), ("(a)", "(b)"), ("-", "-")])
def test_split_item_becomes_two_items(app, markers):
    draft = SharedDraft(app, build_scenario(2)).start(f"{markers[0]} {A} {B}", END)
    propose(draft, text=f"{A}\n\n{B}")
    draft.decide(f"/proposals/{draft.list_proposals()[0].id}/accept")
    words = get_body(draft).replace("{.list}", "").split()
    assert words == f"{markers[0]} {A} {markers[1]} {B} {END}".split()


@pytest.mark.variation
def test_blank_line_in_a_table_cell_is_a_line_break(app):
    draft = SharedDraft(app, build_scenario(2)).start(f"| {A} {B} | {C} |\n| --- | --- |\n| 1 | 2 |", END)
    propose(draft, text=f"{A}\n\n{B}")
    (proposal,) = draft.list_proposals()
    assert proposal.after == f"{A}\n{B}"
    assert draft.decide(f"/proposals/{proposal.id}/accept").status_code == 303


@pytest.mark.variation
def test_added_paragraphs_stay_separate(app):
    draft = SharedDraft(app, build_scenario(2)).start(A, END)
    assert f"{B}\n\n{C}" in propose(draft, text=f"{B}\n\n{C}", audience="nobody").text
    propose(draft, text=f"{B}\n\n{C}", kind="insert")
    for proposal in draft.list_proposals():
        draft.decide(f"/proposals/{proposal.id}/accept")
    assert get_body(draft) == f"{A}\n\n{B}\n\n{C}\n\n{END}"
