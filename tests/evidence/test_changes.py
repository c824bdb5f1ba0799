"""Exhibits are checked on entry, and can be edited or removed."""

from dataclasses import replace

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Forbidden, NotFound, ValidationError
from portal.core.normalization import parse_search_query
from portal.drafting.composition.brief import brief_from_json
from portal.drafting.wizard.service import list_missing_exhibits
from portal.evidence import service as evidence
from portal.evidence.models import Exhibit
from portal.evidence.validation import MAX_LENGTHS
from tests.support.app import client_with_new_seat
from tests.support.client import read_form, submit
from tests.support.evidence import add, compose


def load(scenario):
    return db.read(evidence.list_exhibits, scenario.staff, campaign_id=scenario.campaign_id)


def read_log(scenario):
    query = sa.text("SELECT kind FROM log_entry WHERE kind LIKE 'evidence:%' ORDER BY position")
    return [kind.rpartition(":")[2] for kind in db.read(lambda s, _a: s.scalars(query).all(), scenario.staff)]


def test_unprintable_or_overlong_text_is_rejected_on_entry(works_scenario, files):
    exhibit = add(works_scenario, files)
    for name, limit in MAX_LENGTHS.items():
        is_localized = name in {"title", "note"}
        for text in ("Post 𠀀", "x" * (limit + 1)):
            change = {name: {"ja": text} if is_localized else text}
            with pytest.raises(ValidationError) as add_error:
                add(works_scenario, files, data=b"other", **change)
            with pytest.raises(ValidationError) as edit_error:
                db.run(evidence.edit_exhibit, works_scenario.staff, exhibit_id=exhibit.id, **change)
            for error in (add_error, edit_error):
                assert [p.where for p in error.value.problems] == [f"{name}_ja" if is_localized else name]
    assert load(works_scenario) == (exhibit,)


@pytest.mark.variation
def test_stored_exhibit_with_unprintable_text_can_be_corrected(works_scenario, files):
    exhibit = add(works_scenario, files, url="https://product.example/1", product="Reel 2")
    legacy_update = sa.text("""UPDATE exhibit SET title = '{"en": "𠀀"}', prompt = '𠀀'""")
    db.run(lambda s, _a: s.execute(legacy_update), works_scenario.staff)
    change = {"title": {"en": "Fixed"}, "prompt": "𠀀", "url": ""}
    for _ in range(2):
        db.run(evidence.edit_exhibit, works_scenario.staff, exhibit_id=exhibit.id, **change)
    assert load(works_scenario) == (
        replace(exhibit, **{**change, "url": None}, edited_at=works_scenario.staff.at),
    )
    assert read_log(works_scenario) == ["added", "edited"]


def test_removed_exhibit_is_hidden_and_its_number_is_not_reused(works_scenario, files):
    first, second = (
        add(works_scenario, files),
        add(works_scenario, files, data=b"other", title={"en": "Lighthouse"}),
    )
    for _ in range(2):
        db.run(evidence.remove_exhibit, works_scenario.staff, exhibit_id=second.id)
    assert load(works_scenario) == (first,)
    assert not db.read(evidence.search_exhibits, works_scenario.staff, terms=parse_search_query("lighthouse"))
    for use_case in (evidence.get_exhibit, evidence.edit_exhibit):
        with pytest.raises(NotFound):
            db.run(use_case, works_scenario.staff, exhibit_id=second.id)
    assert add(works_scenario, files, data=b"other", title={"en": "Lighthouse"}).number == 3
    assert read_log(works_scenario) == ["added", "added", "removed", "added"]


def test_members_cannot_change_exhibits(works_scenario, files):
    exhibit = add(works_scenario, files)
    for use_case in (evidence.edit_exhibit, evidence.remove_exhibit):
        with pytest.raises(Forbidden):
            db.run(use_case, works_scenario.one, exhibit_id=exhibit.id)


def test_adding_an_exhibit_again_can_only_narrow_its_audience(works_scenario, files):
    add(works_scenario, files)
    assert add(works_scenario, files, addressee_only=True).addressee_only
    assert add(works_scenario, files).addressee_only


@pytest.mark.variation
def test_removed_exhibit_is_not_reported_missing_and_brief_allows_number_gaps(works_scenario, files):
    brief = compose(works_scenario).brief
    db.run(evidence.remove_exhibit, works_scenario.staff, exhibit_id=add(works_scenario, files).id)
    assert [
        e.number for e in db.read(list_missing_exhibits, works_scenario.staff, works_scenario.campaign_id)
    ] == [
        2,
        3,
        4,
    ]
    with_gap = {**brief, "exhibits": [*brief["exhibits"], {**brief["exhibits"][0], "number": 7}]}
    assert [exhibit.number for exhibit in brief_from_json(with_gap).exhibits] == [1, 2, 3, 4, 7]


def test_old_tab_cannot_undo_a_later_edit(app, works_scenario, files):
    exhibit = add(works_scenario, files)
    client, path = client_with_new_seat(app, works_scenario.staff), f"/exhibits/{exhibit.id}/edit"
    (form,) = lxml.html.fromstring(client.get(path).text).xpath("//form[.//input[@name='shown']]")
    assert client.post(path, data={**read_form(form), "addressee_only": "y"}).status_code == 303
    rejected = submit(client, path, title_en="Typed in the old tab", shown=form.fields["shown"])
    assert all(text in rejected.text for text in ("nothing was saved", "Typed in the old tab"))
    assert load(works_scenario)[0].addressee_only


@pytest.mark.variation
def test_staff_edit_and_remove_an_exhibit_on_its_page(app, works_scenario, files):
    exhibit = add(works_scenario, files, title={"en": "A clip", "fr": "Un extrait"}, prompt="one\ntwo")
    client, path = client_with_new_seat(app, works_scenario.staff), f"/exhibits/{exhibit.id}/edit"
    assert path in client.get(f"/campaigns/{works_scenario.campaign_id}/exhibits").text
    rejected = submit(client, path, title_en="𠀀")
    assert (rejected.status_code, "U+20000" in rejected.text) == (422, True)
    assert submit(client, path, title_en="Fixed", prompt="one\r\ntwo", addressee_only="y").status_code == 303
    (saved,) = load(works_scenario)
    assert (saved.title, saved.prompt) == ({"en": "Fixed", "fr": "Un extrait"}, "one\ntwo")
    assert saved.addressee_only
    assert submit(client, f"/exhibits/{exhibit.id}/remove", on=path).status_code == 303
    assert load(works_scenario) == ()


def test_prompt_and_description_can_have_line_breaks(app, works_scenario, files):
    client, path = (
        client_with_new_seat(app, works_scenario.staff),
        f"/exhibits/{add(works_scenario, files).id}/edit",
    )
    response = submit(client, path, title_en="A clip", prompt="one\ntwo\n", note_en="three\nfour")
    assert response.status_code == 303
    (saved,) = load(works_scenario)
    assert (saved.prompt, saved.note["en"]) == ("one\ntwo\n", "three\nfour")


def test_text_stored_with_crlf_is_not_edited_by_saving_it_unchanged(app, works_scenario, files):
    exhibit, text = add(works_scenario, files), "one\r\ntwo"
    with db.transaction() as session:
        session.execute(sa.update(Exhibit).values(prompt=text, note={"en": text}))
    client, path = client_with_new_seat(app, works_scenario.staff), f"/exhibits/{exhibit.id}/edit"
    assert submit(client, path, prompt=text, note_en=text).status_code == 303
    assert read_log(works_scenario) == ["added"]
