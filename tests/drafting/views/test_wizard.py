"""The guided brief in the browser: saved step by step, nothing lost, nothing overwritten, composed."""

import io
import re
from pathlib import Path

import pytest
from flask import Flask
from flask.testing import FlaskClient

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting.composition.brief import brief_from_toml
from portal.drafting.composition.missing_exhibits import list_missing_exhibits
from portal.drafting.models import Letter
from portal.drafting.wizard import examples
from portal.drafting.wizard import service as wizard
from portal.drafting.wizard.steps import WizardStep
from portal.evidence import service as evidence
from portal.lib.storage.backend import FolderBackend
from portal.lib.storage.store import FileStore
from tests.application.html_checks import page, text_of
from tests.application.small_app import client_of
from tests.signoffs.stage import AT, SignoffScenario, build_scenario


@pytest.fixture
def stage(app: Flask, tmp_path: Path) -> SignoffScenario:
    made = build_scenario(2)
    addressee = {
        "names": {"en": "Example Motion Labs, Inc."},
        "address": {"en": ["100 Invention Way", "Sample City"]},
    }
    db.run(
        campaigns.update_campaign, made.staff, campaign_id=made.campaign_id, title={"en": "Fable Video 2"},
        addressee=addressee, summary={}, order_rule="gojuon",
    )  # fmt: skip
    for n in range(1, 5):
        db.run(
            evidence.add_exhibit, made.staff, campaign_id=made.campaign_id, title={"en": f"Clip {n}"}, captured_at=AT,
            data=b"clip %d" % n, file_name="clip.txt", files=FileStore(FolderBackend(tmp_path / "files")),
        )  # fmt: skip
    return made


def address(stage: SignoffScenario, step: str = "") -> str:
    return f"/campaigns/{stage.campaign_id}/brief" + (f"/{step}" if step else "")


def fields(html: str) -> dict[str, list[str]]:
    """The form of the page as a browser would send it, without its buttons."""
    found: dict[str, list[str]] = {}
    for form in page(html).iter("form"):
        names = {one.get("name") for one in form.iter()}
        if form.get("method") != "post" or "version" not in names:
            continue
        for one in form.iter():
            name, kind = one.get("name") or "", one.get("type")
            if one.tag not in {"input", "textarea", "select"}:
                continue
            if one.tag == "textarea":
                found.setdefault(name, []).append(
                    "".join(one.itertext()).removeprefix("\n").removeprefix("\r\n")
                )
            elif one.tag == "select":
                options = list(one.iter("option"))
                chosen = [each for each in options if each.get("selected") is not None] or options[:1]
                found.setdefault(name, []).extend(each.get("value") or "" for each in chosen)
            elif kind not in {"checkbox", "radio"} or one.get("checked") is not None:
                found.setdefault(name, []).append(one.get("value") or "")
    return found


def send(client: FlaskClient, where: str, status: int = 303, **changes: object) -> str:
    """Fill in the page that is at *where* and press a button."""
    answer = client.post(where, data={**fields(client.get(where).text), **changes})
    assert answer.status_code == status, text_of(page(answer.text))[:2000]
    return answer.location or answer.text


def errors(html: str) -> dict[str, str]:
    """Return the error shown beside each field, keyed by field name."""
    return dict(re.findall(r'id="([\w-]+)-error">([^<]*)', html))


def parts(stage: SignoffScenario) -> wizard.WizardState:
    return db.read(wizard.get_wizard_state, stage.staff, campaign_id=stage.campaign_id)


def test_a_brief_is_answered_page_by_page_and_makes_a_letter(app: Flask, stage: SignoffScenario) -> None:
    staff = client_of(app, stage.staff)
    first = staff.get(address(stage) + "?start=yes").location
    assert "step 1 of 8" in staff.get(first).text
    onwards = send(staff, send(staff, first, publication="letter"), add="coalition.flagships")
    assert onwards.endswith("/coalition")
    onwards = send(
        staff, address(stage, "coalition"),
        **{"coalition-flagships-1-member": "株式会社第0社", "coalition-flagships-1-works": "海\n山"},
    )  # fmt: skip
    assert onwards.endswith("/addressee")
    onwards = send(staff, onwards, **{"delivery-en": "By courier", "delivery-ja": "国際宅配便により送付"})
    onwards = send(
        staff, onwards,
        **{
            "product-names-en": "Fable", "product-names-ja": "Fable", "product-kind-en": "a service",
            "product-kind-ja": "サービス", "product-launched": "2026-09-30", "product-version": "2.0",
        },
    )  # fmt: skip
    assert onwards.endswith("/facts")
    onwards = send(
        staff, onwards,
        **{"facts-1-text-en": "It did it.", "facts-1-text-ja": "行われました。", "facts-1-exhibits": ["1", "3"]},
    )  # fmt: skip
    onwards = send(staff, onwards, jurisdictions="eu", others=["jp"], frames=["opt-out"])
    onwards = send(staff, onwards, **{"demands-3-deadline": "2027-01-15"})
    assert onwards == address(stage, "look")
    assert staff.get(address(stage) + "?start=yes").status_code == 200
    assert parts(stage).lacks == {}
    look = staff.get(address(stage, "look")).text
    assert "Directive (EU) 2019/790" in look
    assert "Exhibits 1 and 3" in look
    assert "publish this letter without naming" in look
    edit = staff.post(address(stage, "look"), data=fields(look)).location
    letter = db.read(drafting.get_letter, stage.staff, letter_id=edit.split("/")[-2])
    assert letter.brief["jurisdictions"] == ["eu", "jp"]
    assert letter.brief["coalition"] == {
        "categories": False, "flagships": [{"member": "株式会社第0社", "works": ["海", "山"]}]
    }  # fmt: skip
    assert letter.origins["law/p1"].startswith("eu-")
    assert letter.origins["law-jp/p1"] == "jp-reproduction"
    assert letter.origins["facts/p2"] == ""
    assert parts(stage).parts == {}, "the next letter begins with empty pages"


def test_a_page_is_kept_though_it_is_incomplete_and_the_list_says_what_lacks(
    app: Flask, stage: SignoffScenario
) -> None:
    staff = client_of(app, stage.staff)
    assert send(staff, address(stage, "product"), list="yes", **{"product-names-en": "Fable"}).endswith(
        "/brief"
    )
    shown = text_of(page(staff.get(address(stage)).text))
    assert "Check these answers: Product name (Japanese), Product description (English)" in shown
    assert "Fable" in staff.get(address(stage, "product")).text


def test_a_bad_entry_has_its_sentence_at_its_field_and_stays(app: Flask, stage: SignoffScenario) -> None:
    staff = client_of(app, stage.staff)
    shown = send(
        staff, address(stage, "product"), 422, **{"product-names-en": "F\u202eable", "product-url": "x"}
    )
    assert re.search(r'id="product-names-en-error">[^<]*invisible', shown)
    assert parts(stage).saved[WizardStep.product].answers["product"]["url"] == "x"


def test_a_stale_save_is_refused_and_shows_both(app: Flask, stage: SignoffScenario) -> None:
    staff = client_of(app, stage.staff)
    form = fields(staff.get(address(stage, "facts")).text)
    staff.post(address(stage, "facts"), data={**form, "facts-1-text-en": "Theirs."})
    answer = staff.post(address(stage, "facts"), data={**form, "facts-1-text-en": "Mine."})
    assert answer.status_code == 409
    assert "Theirs." in answer.text
    assert "Mine." in fields(answer.text)["facts-1-text-en"]
    assert parts(stage).saved[WizardStep.facts].answers["facts"][0]["text"]["en"] == "Theirs."
    staff.post(address(stage, "facts"), data=fields(answer.text))
    assert parts(stage).saved[WizardStep.facts].answers["facts"][0]["text"]["en"] == "Mine."
    other = fields(staff.get(address(stage, "law")).text)
    assert staff.post(address(stage, "law"), data={**other, "jurisdictions": "jp"}).status_code == 303, (
        "another page is another save"
    )


def test_entries_are_added_moved_and_taken_out_without_script(app: Flask, stage: SignoffScenario) -> None:
    staff = client_of(app, stage.staff)
    where = address(stage, "demands")
    send(staff, where, add="demands")
    send(staff, where, **{"demands-4-clause": "remove-outputs", "up": "demands[4]"})
    send(staff, where, remove="demands[1]")
    kept = parts(stage).saved[WizardStep.demands].answers["demands"]
    assert [one["clause"] for one in kept] == ["filter-outputs", "remove-outputs", "written-confirmation"]
    send(staff, where, 303, remove="demands[99]", add="")
    send(staff, where, 303, add="x[9999999]")
    assert len(parts(stage).saved[WizardStep.demands].answers["demands"]) == 3


@pytest.mark.parametrize("source", ["jp", "eu", "uk", "us", "letter"])
def test_it_begins_from_an_example_or_an_earlier_letter(
    app: Flask, stage: SignoffScenario, source: str
) -> None:
    staff = client_of(app, stage.staff)
    begun = fields(staff.get(address(stage)).text)
    sent = {**begun, "source": stage.letter_id if source == "letter" else source}
    assert staff.post(address(stage, "begin"), data=sent).status_code == 303
    assert parts(stage).lacks == {}
    assert "The legal position" in staff.get(address(stage, "look")).text
    assert brief_from_toml(staff.get(address(stage, "file")).data).demands
    from_another_tab = {**sent, "form_id": "0" * 32}
    assert staff.post(address(stage, "begin"), data=from_another_tab).status_code == 409, (
        "the pages are others by now"
    )


def test_an_argument_that_no_longer_fits_the_law_is_named_and_can_be_taken_out(
    app: Flask, stage: SignoffScenario
) -> None:
    staff = client_of(app, stage.staff)
    begun = fields(staff.get(address(stage)).text)
    staff.post(address(stage, "begin"), data={**begun, "source": "us"})
    shown = send(staff, address(stage, "law"), 422, jurisdictions="jp")
    assert "No clause rebuts the argument “Training is fair use”" in errors(shown)["frames"]
    look = staff.get(address(stage, "look")).text
    assert f'href="{address(stage, "law")}?lacks=yes"' in look
    shown = staff.get(address(stage, "law")).text
    assert "Training is fair use (United States)" in shown
    assert send(staff, address(stage, "law") + "?lacks=yes", frames=["opt-out"]) == address(stage, "look")
    assert "Article 30-4" in staff.get(address(stage, "look")).text


def test_continuing_saves_the_page_and_shows_its_errors(app: Flask, stage: SignoffScenario) -> None:
    staff = client_of(app, stage.staff)
    assert list(errors(send(staff, address(stage, "tone"), 422, languages=[]))) == ["languages"]
    send(staff, address(stage, "tone"), languages=["ja"], prevails="en")
    product = address(stage, "product")
    shown = send(staff, product, 422, **{"product-names-ja": "寓話"})
    assert errors(shown) == {
        "product-kind-ja": "Enter a short description of the product.",
        "product-launched": "Enter the product’s release date.",
    }
    assert "product-names-en" not in shown
    assert "URL (optional)" in shown
    assert "Release date (optional)" not in shown
    form = fields(staff.get(product).text)
    assert form["product-names-ja"] == ["寓話"]
    assert staff.post(product, data=form, headers={"HX-Request": "true"}).location == product
    assert send(staff, product, refresh="yes") == product
    assert send(staff, address(stage, "addressee")) == product, "the defaults are enough"
    assert errors(send(staff, address(stage, "law"), 422)) == {"jurisdictions": "Select an option."}
    assert send(staff, address(stage, "demands")) == address(stage, "coalition"), "the first unfinished step"


def test_an_invalid_step_prevents_creating_the_letter(app: Flask, stage: SignoffScenario) -> None:
    staff = client_of(app, stage.staff)
    staff.post(address(stage, "begin"), data={**fields(staff.get(address(stage)).text), "source": "jp"})
    send(staff, address(stage, "tone"), languages=[], list="yes")
    form = {**fields(staff.get(address(stage)).text), "version": parts(stage).version}
    response = staff.post(address(stage, "look"), data=form)
    assert response.status_code == 422
    assert "Check these answers: Letter languages" in response.text


def test_missing_exhibit_files_are_reported_in_the_editor(app: Flask) -> None:
    stage = build_scenario(1)
    staff = client_of(app, stage.staff)
    fifth = (
        '[[exhibits]]\nnumber = 5\ntitle = { en = "Clip", ja = "動画" }\ncaptured_at = 2026-10-01T03:04:05Z'
    )
    brief = f"{examples.load_example_brief('brief.toml', AT.date())}\n{fifth}".encode()
    form = {**fields(staff.get(address(stage)).text), "file": (io.BytesIO(brief), "brief.toml")}
    editor = staff.post(f"/campaigns/{stage.campaign_id}/letters/new", data=form).location
    assert editor.endswith("/edit")
    assert '">Upload exhibit files</a>' in staff.get(editor).text


def test_letters_not_made_from_the_template_are_skipped(app: Flask) -> None:
    stage = build_scenario(1)
    db.run(
        lambda session, _act: setattr(
            session.get(Letter, stage.letter_id), "brief", {"title": {"en": "Tariffs"}}
        ),
        stage.staff,
    )
    staff = client_of(app, stage.staff)
    overview = staff.get(address(stage)).text
    assert f'<option value="{stage.letter_id}"' not in overview
    form = {**fields(overview), "source": stage.letter_id}
    assert staff.post(address(stage, "begin"), data=form).status_code == 404
    assert db.read(list_missing_exhibits, stage.staff, stage.campaign_id) == ()


def test_members_and_strangers_see_none_of_it(app: Flask, stage: SignoffScenario) -> None:
    member: Actor = stage.signatories[stage.member_ids[0]]
    assert member.roles == {Role.signatory}
    client = client_of(app, member)
    assert client.get(address(stage)).status_code == 403
    staff = client_of(app, stage.staff)
    assert staff.get(address(stage, "nothing")).status_code == 404
    assert staff.get(f"/campaigns/{'0' * 32}/brief/law").status_code == 404
