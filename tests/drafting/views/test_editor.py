"""The draft editor: autosave, conflicts, merging and preview."""

import io
import re
from dataclasses import replace
from datetime import UTC, date, datetime

import pytest
from flask import Flask

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.document.blocks import list_entries
from portal.drafting import working_copy
from portal.drafting.imports.reader import import_text
from portal.drafting.imports.translations import match_demands, match_languages
from portal.identity.people.service import create_person
from portal.web.form_recovery import capture_form
from tests.support.actors import make_actor
from tests.support.app import client_of, client_with_new_seat
from tests.support.html_checks import ValidatingClient, page, text_of
from tests.support.scenario import SignoffScenario
from tests.support.scenarios.shared_draft import SharedDraft, get_form_fields, get_saved_texts

pytestmark = pytest.mark.scenario(count=2, stub_lists=False)

AUTOSAVE_HEADERS = {"HX-Request": "true"}


def get_save_status(html: str) -> str:
    root = page(html)
    return text_of(next(element for element in root.iter() if element.get("id") == "kept"))


@pytest.mark.variation
def test_autosave_stores_text_and_returns_version_for_next_save(
    app: Flask, scenario: SignoffScenario
) -> None:
    staff = client_of(app, scenario.staff)
    url = f"/drafts/{scenario.letter_id}/edit"
    form = get_form_fields(staff.get(url).text)
    for number in (1, 2):
        form["text_en"] += f"\n\nAdded {number}.\n"
        response = staff.post(url, data=form, headers=AUTOSAVE_HEADERS, follow_redirects=True)
        assert response.status_code == 200
        assert get_save_status(response.text).startswith("Last saved:")
        assert f"Added {number}." in get_saved_texts(scenario)["en"]
        form |= {
            name: value
            for name, value in get_form_fields(response.text).items()
            if name.startswith("version_")
        }
    assert "Draft saved." not in staff.get(url).text, "autosave must not flash a message"


def test_save_merges_another_edit_but_autosave_does_not(app: Flask, scenario: SignoffScenario) -> None:
    staff = client_of(app, scenario.staff)
    url = f"/drafts/{scenario.letter_id}/edit"
    form = get_form_fields(staff.get(url).text)
    their_form = {**form, "text_en": form["text_en"] + "\n\nTheirs.\n"}
    staff.post(url, data=their_form)
    my_form = {**form, "text_en": form["text_en"] + "\n\nMine.\n"}
    for _ in range(2):  # Also when repeated with the returned versions.
        response = staff.post(url, data=my_form, headers=AUTOSAVE_HEADERS)
        assert response.status_code == 409
        assert "Select “Save” to merge both." in get_save_status(response.text)
        my_form |= {
            name: value
            for name, value in get_form_fields(response.text).items()
            if name.startswith("version_")
        }
    assert "Theirs." in get_saved_texts(scenario)["en"]
    assert "Mine." not in get_saved_texts(scenario)["en"]
    conflict = staff.post(url, data=my_form)
    assert conflict.status_code == 409, "both inserted at one place"
    assert staff.post(url, data=get_form_fields(conflict.text) | {"keep_both": "yes"}).status_code == 303
    assert "Theirs.\n\nMine." in get_saved_texts(scenario)["en"]


@pytest.mark.parametrize(("origin", "status"), [("http://localhost", 401), ("http://other.example", 400)])
def test_editor_that_outlived_its_session_and_token_offers_sign_in(app, scenario, origin, status):
    url = f"/drafts/{scenario.letter_id}/edit"
    form = get_form_fields(client_of(app, scenario.staff).get(url).text)
    form |= {"text_en": "# Overnight", "csrf_token": "expired"}
    response = app.test_client().post(url, data=form, headers={"Origin": origin})
    assert (response.status_code, 'name="kept"' in response.text) == (status, status == 401)
    assert "Overnight" not in get_saved_texts(scenario)["en"]


def merged_form(staff: ValidatingClient, url: str, mine: dict[str, str]) -> tuple[str, dict[str, str]]:
    """Request a merge, and return the resulting page's text and form."""
    response = staff.post(url, data={**mine, "merge": "yes"})
    assert response.status_code == 200
    return text_of(page(response.text)), get_form_fields(response.text)


@pytest.mark.variation
def test_merged_text_is_stored_only_on_explicit_save(app: Flask, scenario: SignoffScenario) -> None:
    staff = client_of(app, scenario.staff)
    url = f"/drafts/{scenario.letter_id}/edit"
    form = get_form_fields(staff.get(url).text)
    staff.post(url, data={**form, "text_en": form["text_en"] + "\n\nTheirs.\n"})
    my_form = {**form, "text_en": form["text_en"].replace("# Request", "# Formal request", 1)}
    page_text, merged = merged_form(staff, url, my_form)
    assert "The changes have been merged. Check the text, then save it." in page_text
    assert "Formal request" not in get_saved_texts(scenario)["en"]
    assert staff.post(url, data=merged).status_code == 303
    assert "# Formal request" in get_saved_texts(scenario)["en"]
    assert "Theirs." in get_saved_texts(scenario)["en"]


def test_merge_shows_both_versions_of_conflicting_paragraph(app: Flask, scenario: SignoffScenario) -> None:
    staff = client_of(app, scenario.staff)
    url = f"/drafts/{scenario.letter_id}/edit"
    form = get_form_fields(staff.get(url).text)
    staff.post(url, data={**form, "text_en": form["text_en"].replace("# Request", "# Demand", 1)})
    my_form = {**form, "text_en": form["text_en"].replace("# Request", "# Notice", 1)}
    conflict = staff.post(url, data=my_form)
    merged = get_form_fields(conflict.text)
    assert conflict.status_code == 409
    assert "# Notice" not in get_saved_texts(scenario)["en"]
    assert re.findall(r">(\w+)</mark>", conflict.text) == ["Demand", "Notice"]
    assert "# Demand" in merged["text_en"]
    assert "# Notice" in merged["text_en"]


def test_replacing_other_edit_requires_its_current_version(app: Flask, scenario: SignoffScenario) -> None:
    staff = client_of(app, scenario.staff)
    url = f"/drafts/{scenario.letter_id}/edit"
    form = get_form_fields(staff.get(url).text)
    staff.post(url, data={**form, "text_en": form["text_en"] + "\n\nTheirs.\n"})
    my_form = {**form, "text_en": form["text_en"] + "\n\nMine.\n"}
    current = get_form_fields(staff.get(url).text)
    replace_value = f"en:{current['version_en']}"
    staff.post(url, data={**current, "text_en": current["text_en"] + "\n\nTheirs again.\n"})
    conflict = staff.post(url, data={**my_form, "replace": replace_value})
    assert conflict.status_code == 409
    (replace_value,) = re.findall(r'name="replace" value="(en:\d+)"', conflict.text)
    assert staff.post(url, data={**my_form, "replace": replace_value}).status_code == 303
    assert "Mine." in get_saved_texts(scenario)["en"]
    assert "Theirs" not in get_saved_texts(scenario)["en"]


@pytest.mark.variation
def test_concurrent_edits_to_different_languages_do_not_conflict(
    app: Flask, scenario: SignoffScenario
) -> None:
    staff = client_of(app, scenario.staff)
    url = f"/drafts/{scenario.letter_id}/edit"
    form = get_form_fields(staff.get(url).text)
    staff.post(url, data={**form, "text_ja": form["text_ja"] + "\n\n追記。\n"})
    assert staff.post(url, data={**form, "text_en": form["text_en"] + "\n\nMine.\n"}).status_code == 303
    assert "Mine." in get_saved_texts(scenario)["en"]
    assert "追記。" in get_saved_texts(scenario)["ja"]


@pytest.mark.variation
def test_edit_made_between_two_autosaves_is_not_overwritten(app: Flask, scenario: SignoffScenario) -> None:
    """The page must continue from the version that it saved, not from the newest one."""
    staff = client_of(app, scenario.staff)
    url = f"/drafts/{scenario.letter_id}/edit"
    form = get_form_fields(staff.get(url).text)
    form["text_en"] += "\n\nMine.\n"
    response = staff.post(url, data=form, headers=AUTOSAVE_HEADERS)
    assert response.status_code == 200, "a redirect would let another save slip in between"
    current = get_form_fields(staff.get(url).text)
    staff.post(url, data={**current, "text_en": current["text_en"] + "\n\nTheirs.\n"})
    form |= {
        name: value for name, value in get_form_fields(response.text).items() if not name.startswith("text_")
    }
    form["text_en"] += "\n\nMine again.\n"
    assert staff.post(url, data=form, headers=AUTOSAVE_HEADERS).status_code == 409
    assert "Theirs." in get_saved_texts(scenario)["en"]


@pytest.mark.variation
def test_editor_shows_who_else_has_the_page_open(app: Flask, scenario: SignoffScenario) -> None:
    url = f"/drafts/{scenario.letter_id}/edit"
    staff = client_of(app, scenario.staff)
    assert "also has this page open" not in staff.get(url).text
    colleague = create_colleague_client(app)
    assert "also has this page open" in colleague.get(url).text
    fragment = staff.get(url, headers={"Rensho-Look": "live"}).text
    assert "Kaede Colleague also has this page open" in fragment
    assert "<textarea" not in fragment


def create_colleague_client(app: Flask) -> ValidatingClient:
    actor = system_actor(datetime.now(UTC))
    person = db.run(create_person, actor, email="kaede@fca.example", name="Kaede Colleague", language="en")
    return client_with_new_seat(
        app, replace(make_actor(Role.case_manager), person_id=person.id, member_id=None)
    )


def test_preview_renders_text_without_saving(app: Flask, scenario: SignoffScenario) -> None:
    staff = client_of(app, scenario.staff)
    url = f"/drafts/{scenario.letter_id}/edit"
    form = get_form_fields(staff.get(url).text)
    form["text_en"] += "\n\nA <b>last</b> sentence.\n"
    before = get_saved_texts(scenario)
    response = staff.post(url, data={**form, "preview": "yes"})
    assert response.status_code == 200
    assert re.search(r"<p>\s*A &lt;b&gt;last&lt;/b&gt; sentence\.\s*</p>", response.text)
    assert get_saved_texts(scenario) == before
    broken = staff.post(url, data={**form, "text_en": "no subject", "preview": "yes"})
    assert "English, line 1: Start the first line with #" in text_of(page(broken.text))


@pytest.mark.parametrize(
    ("origin", "resumes"), [("http://localhost", True), ("https://other.example", False)]
)
def test_only_the_portals_own_editor_resumes_after_signing_in(app, origin, resumes):
    typed = {"resumes": "1", "text": "Old", "text_document": '{"type": "note", "content": [{"text": "New"}]}'}
    typed |= dict.fromkeys(("saved_recipient", "detected"), "block_en=Port+Authority")
    with app.test_request_context("/", method="POST", data=typed, headers={"Origin": origin}):
        saved = capture_form()
        assert ("resumes" in dict(saved.fields)) is resumes
        assert [value for _label, value in saved.filled_fields] == ["New"]


@pytest.mark.variation
@pytest.mark.parametrize(("head", "copies"), [("Ms Ann Reed\nToll Board\n\n", ""), ("", "Ida Clerk")])
def test_file_with_a_recipient_replaces_the_copies_even_if_it_has_none(app, scenario, head, copies):
    staff, url = client_of(app, scenario.staff), f"/drafts/{scenario.letter_id}/edit"
    staff.post(url, data=get_form_fields(staff.get(url).text) | {"cc_en": "Ida Clerk"})
    text = f"{head}Dear Ms Reed,\n\nRe: Fees\n\nWe ask you to stop.\n\nYours sincerely,"
    upload = {"file": (io.BytesIO(text.encode()), "letter.txt"), "import": "review"}
    imported = staff.post(url, data=get_form_fields(staff.get(url).text) | upload)
    if head:  # Confirm the parts.
        imported = staff.post(url, data=get_form_fields(imported.text))
    assert staff.post(url, data=get_form_fields(imported.text)).status_code == 303
    assert get_form_fields(staff.get(url).text)["cc_en"].strip() == copies


@pytest.mark.variation
@pytest.mark.parametrize("head", ["", "2027年4月12日\n\n株式会社ミカゲ画像\n代表取締役社長 森田 健 様\n\n"])
def test_file_in_another_language_is_imported_only_once_the_draft_has_it(app, scenario, head):
    draft = SharedDraft(app, scenario).start("We ask you to stop.")
    url, text = f"{draft.path}/edit", f"{head}写真の無断利用について\n\n利用の中止を求めます。"

    def upload(shown):
        file = {"file": (io.BytesIO(text.encode()), "letter.txt"), "import": "review"}
        return draft.staff.post(url, data=get_form_fields(shown.text) | file)

    rejected = upload(draft.staff.get(url))
    assert rejected.status_code == 422
    assert "Add that language to the letter first." in rejected.text
    assert 'name="translation"' in rejected.text
    fields = get_form_fields(rejected.text) | {"translation": "ja"}
    imported = upload(draft.staff.post(url, data=fields, follow_redirects=True))
    if "Check the parts" in imported.text:
        imported = draft.staff.post(url, data=get_form_fields(imported.text))
    fields = get_form_fields(imported.text)
    assert "We ask you to stop." in fields["text_en"]
    assert "利用の中止を求めます。" in fields["text_ja"]


@pytest.mark.variation
@pytest.mark.parametrize(
    ("draft", "text", "exported_as", "expected"),
    [
        ({"de": "Wir sind nicht dafür."}, "Gebühren", "", "de"),
        ({"en": "We object.", "pt-BR": "We object."}, "Não é uma licença.", "", "pt-BR"),
        ({"uk": "Ми проти."}, "Ми заперечуємо.", "", "uk"),
        ({"uk": "Ми проти."}, "We object.", "", "en"),
        ({"en": "We object."}, "反対します。", "en", "ja"),
        ({"ja": "We object."}, "We do object.", "ja", "ja"),
    ],
)
def test_file_is_matched_to_a_language_by_its_words(draft, text, exported_as, expected):
    imported = replace(import_text(text, exported_as), source_digest=exported_as)
    texts = {code: import_text(source, code).texts[code] for code, source in draft.items()}
    assert match_languages(imported, texts) == [expected]


@pytest.mark.variation
def test_uploaded_translation_keeps_the_deadlines_of_the_demands(app, scenario):
    draft = SharedDraft(app, scenario).start("We ask:", "1. Stop. [by 2099-05-10]\n2. Reply.")
    url = f"{draft.path}/edit"
    draft.staff.post(url, data=get_form_fields(draft.staff.get(url).text) | {"translation": "ja"})
    text = "次のとおり求めます。\n\n1. 中止すること。\n2. 回答すること。"
    draft.staff.post(url, data=get_form_fields(draft.upload(text.encode(), name="letter.txt").text))
    document = db.read(working_copy.parse_working_copy, scenario.staff, letter_id=draft.id)
    assert [(block.text, block.deadline) for block in document.demands("ja")] == [
        ("中止すること。", date(2099, 5, 10)),
        ("回答すること。", None),
    ]


@pytest.mark.variation
@pytest.mark.parametrize(
    ("facts", "translation", "expected"),
    [
        ("", "1. A\n   - a\n2. B", {"A": 10, "B": 11}),
        ("", "1. X\n2. Y\n3. Z\n\nSo:\n\n1. A\n2. B", {"A": 10, "B": 11}),
        ("1. One\n2. Two", "1. X\n2. Y\n\nSo:\n\n1. A\n2. B", {"A": 10, "B": 11}),
        ("", "1. X\n2. Y\n\nSo:\n\n1. A\n2. B", {}),
        ("", "1. A\n2. B\n3. C", {}),
        ("", "1. A [by 2099-05-20]\n2. B", {"A": 20}),
    ],
)
def test_only_the_list_that_matches_the_demands_gets_their_deadlines(facts, translation, expected):
    original = f"{facts}\n\nWe ask:\n\n1. Stop. [by 2099-05-10]\n2. Reply. [by 2099-05-11]"
    texts = (
        import_text(f"# Fees\n\nWe object.\n\n{text}", "en", markdown=True).texts["en"]
        for text in (translation, original)
    )
    blocks = list_entries(match_demands(*texts).sections)
    assert {block.text: block.deadline.day for block in blocks if block.deadline} == expected


@pytest.mark.parametrize("button", ["import", "add_image", "preview"])
def test_uploaded_text_is_not_autosaved_until_it_is_saved(app, scenario, button):
    staff, url = client_of(app, scenario.staff), f"/drafts/{scenario.letter_id}/edit"
    upload = {"file": (io.BytesIO(b"We ask you to stop."), "letter.txt"), "import": "review"}
    imported = staff.post(url, data=get_form_fields(staff.get(url).text) | upload)
    shown_again = staff.post(url, data=get_form_fields(imported.text) | {button: "yes"})
    assert shown_again.status_code == (200 if button == "preview" else 422)
    for response in (imported, shown_again):
        assert "data-autosave" not in response.text
        assert "data-unsent" in response.text
        assert "The imported text has not been saved yet." in response.text
    saved = staff.post(url, data=get_form_fields(shown_again.text), follow_redirects=True)
    assert "data-autosave" in saved.text
    assert "We ask you to stop." in get_saved_texts(scenario)["en"]


@pytest.mark.parametrize(
    ("style", "inherited"), [("re", {}), ("labelled", {}), ("unprinted", {"ja": "unprinted"})]
)
def test_translation_does_not_inherit_the_label_of_the_subject(app, scenario, style, inherited):
    draft = SharedDraft(app, scenario).start("We ask you to stop.")
    url = f"{draft.path}/edit"
    form = get_form_fields(draft.staff.get(url).text)
    form["text_en"] = form["text_en"].replace("# Fees {.plain}", f"# Fees {{.{style}}}")
    assert draft.staff.post(url, data=form | {"translation": "ja"}).status_code == 303
    document = db.read(working_copy.parse_working_copy, scenario.staff, letter_id=draft.id)
    assert document.subject == {"en": "Fees", "ja": "Fees"}
    assert document.subject_style == {"en": style, **inherited}


@pytest.mark.parametrize("button", [{}, {"replace": "en:0"}])
def test_conflict_is_shown_without_markup_and_is_not_autosaved(app, scenario, button):
    draft = SharedDraft(app, scenario).start("We **ask** [you](https://www.example) to stop.")
    url = f"{draft.path}/edit"
    form = get_form_fields(draft.staff.get(url).text)
    theirs, mine = (
        form["text_en"].replace("stop", word).replace("Fees", word.title()) for word in ("pay", "reply")
    )
    draft.staff.post(url, data=form | {"text_en": theirs})
    conflict = draft.staff.post(url, data=form | {"text_en": mine} | button)
    banner = text_of(page(conflict.text).find(".//main//*[@role='alert']"))
    assert "We ask you to pay." in banner.replace(" .", ".")
    assert not set(banner) & set("*[{#")
    shown_again = draft.staff.post(url, data=get_form_fields(conflict.text) | {"preview": "yes"})
    assert "data-autosave" not in conflict.text + shown_again.text


def test_language_change_is_stored_by_any_save_but_deletion_needs_its_button(app, scenario):
    staff, url = client_of(app, scenario.staff), f"/drafts/{scenario.letter_id}/edit"
    staff.post(url, data=get_form_fields(staff.get(url).text) | {"language_ja": "", "translation": "fr"})
    assert set(get_saved_texts(scenario)) == {"en", "ja", "fr"}
    editor = staff.get(url).text
    assert "The whole text in Japanese will be deleted from the draft." in editor
    staff.post(url, data=get_form_fields(editor) | {"delete_language": "ja"})
    assert set(get_saved_texts(scenario)) == {"en", "fr"}
