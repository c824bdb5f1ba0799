"""Review and Add company prompt for a name that is missing in one of the letter's languages."""

import lxml.html
import pytest

from portal import db
from portal.core.permissions import Role
from portal.members.registry.service import find_members_by_name, get_association, set_association
from portal.signoffs.rounds.frame import describe_association, list_changed_association_keys
from portal.signoffs.rounds.queries import get_roll, list_letter_rounds
from tests.support.factories import add_staff
from tests.support.sending.staff_pages import open_review, press
from tests.support.signing import click


def map_fields(page):
    """Return the name of each prompt's field by its label."""
    labels = lxml.html.fromstring(page).xpath("//label[starts-with(@for, 'missing-name')]")
    return {label.text_content(): label.for_element.name for label in labels}


def list_printed_names(office):
    (view,) = db.fetch(list_letter_rounds, office.letter.id)
    roll = db.fetch(get_roll, view.id)
    return [view.frame["association"]["names"], *(line.names for line in roll)]


@pytest.fixture
def review(office_site, office):
    office.add_translation("ja")
    return open_review(office_site)


def test_names_entered_on_review_are_printed(office_site, office, review):
    fields = map_fields(review)
    entered = {
        fields["Japanese name of Harbour Association (optional)"]: "港湾協会",
        fields["Japanese name of Acme, Inc. (optional)"]: "アクメ株式会社",
        fields["English name of 株式会社青空 (optional)"]: " Aozora  Inc. ",
    }
    press(office_site, review, 303, send="1", **entered)
    association, *companies = list_printed_names(office)
    assert association == {"en": "Harbour Association", "ja": "港湾協会"}
    assert {"en": "Acme, Inc.", "ja": "アクメ株式会社"} in companies
    assert {"en": "Aozora Inc.", "ja": "株式会社青空"} in companies


def save_association_names(office, names, language="en"):
    current = db.fetch(get_association)
    details = {"code": current.code, "address": current.address, "contact": current.contact}
    db.run(set_association, office.staff, names=names, language=language, **details)


@pytest.mark.variation
@pytest.mark.parametrize(("language", "printed"), [("en", ["en"]), ("ja", ["en", "ja"])])
def test_name_entered_for_a_translation_stays_off_other_letters(
    office_site, office, review, language, printed
):
    press(office_site, review, 303, send="1", missing_name_association="港湾協会")
    save_association_names(office, {"en": "Harbour Association", "ja": "港湾連盟"}, language)
    view = office.start_letter().send()
    assert sorted(view.frame["association"]["names"]) == printed
    assert db.fetch(list_changed_association_keys, view) == []
    assert db.fetch(describe_association, ["en", "ja"])["names"]["ja"] == "港湾連盟"


@pytest.mark.variation
def test_name_entered_in_settings_is_on_every_letter(office_site, office, review):
    press(office_site, review, 303, send="1", missing_name_association="港湾協会")
    names = {"en": "Harbour Association", "ja": "港湾協会"}
    save_association_names(office, {**names, "ja": ""})
    save_association_names(office, names)
    assert office.start_letter().send().frame["association"]["names"] == names


@pytest.mark.variation
def test_empty_names_do_not_block_sending(office_site, office, review):
    press(office_site, review, 303, send="1")
    assert [len(names) for names in list_printed_names(office)] == [1, 1, 1]


@pytest.mark.variation
def test_circulating_stores_the_names(office_site, office, review):
    field = map_fields(review)["English name of 株式会社青空 (optional)"]
    press(office_site, review, 303, circulate="1", **{field: "Aozora Inc."})
    assert db.read(find_members_by_name, office.staff, names=["Aozora Inc."])


@pytest.mark.variation
@pytest.mark.parametrize(("name", "error"), [("あおぞら", "in Latin letters"), ("A" * 201, "200 characters")])
def test_invalid_name_is_kept_and_nothing_is_saved(office_site, review, name, error):
    field = map_fields(review)["English name of 株式会社青空 (optional)"]
    page = press(office_site, review, 422, send="1", missing_name_association="港湾協会", **{field: name})
    assert all(text in page for text in (error, f'value="{name}"', 'value="港湾協会"'))
    assert "ja" not in db.fetch(get_association).names


@pytest.mark.variation
def test_letter_in_english_prompts_only_for_a_name_in_another_script(office_site):
    assert list(map_fields(open_review(office_site))) == ["English name of 株式会社青空 (optional)"]


@pytest.mark.variation
def test_letter_manager_is_told_who_can_translate_the_associations_name(office_site, office, review):
    manager = add_staff("kim@ha.example", Role.case_manager)
    page = office_site.get(manager, f"/drafts/{office.letter.id}/review")
    assert "管理者に団体情報の編集を依頼してください" in page  # This user reads Japanese.
    assert "missing_name_association" not in page


@pytest.mark.parametrize("name", ["Shirakaba Inc.", pytest.param("", marks=pytest.mark.variation)])
def test_add_company_prompts_once(office_site, office, name):
    office.add_translation("ja")
    client = office_site.client(office.staff)
    status = client.get(f"/rounds/{office.send().id}")
    page = click(
        client, status, "Add company and send", company="株式会社白樺", email="ito@shirakaba.example"
    )
    assert list(map_fields(page.text)) == ["English name of 株式会社白樺 (optional)"]
    assert len(list_printed_names(office)) == 3
    assert "was added as a new member" in click(client, page, "Add company and send", missing_name=name).text
    assert {"ja": "株式会社白樺", **({"en": name} if name else {})} in list_printed_names(office)
