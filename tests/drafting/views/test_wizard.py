"""The brief wizard's pages: saving each step, detecting conflicts and composing the letter."""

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
from portal.drafting.models import Letter
from portal.drafting.wizard import examples
from portal.drafting.wizard import service as wizard
from portal.drafting.wizard.service import list_missing_exhibits
from portal.drafting.wizard.steps import WizardStep
from portal.evidence import service as evidence
from portal.lib.storage.backend import FolderBackend
from portal.lib.storage.store import FileStore
from tests.support.app import client_of
from tests.support.html_checks import page, text_of
from tests.support.scenario import AT, SignoffScenario, build_scenario


@pytest.fixture
def with_exhibits(app: Flask, tmp_path: Path) -> SignoffScenario:
    built = build_scenario(2)
    addressee = {
        "names": {"en": "Example Motion Labs, Inc."},
        "address": {"en": ["100 Invention Way", "Sample City"]},
    }
    db.run(
        campaigns.update_campaign,
        built.staff,
        campaign_id=built.campaign_id,
        title={"en": "Fable Video 2"},
        addressee=addressee,
        summary={},
        order_rule="gojuon",
    )
    for n in range(1, 5):
        db.run(
            evidence.add_exhibit,
            built.staff,
            campaign_id=built.campaign_id,
            title={"en": f"Clip {n}"},
            captured_at=AT,
            data=b"clip %d" % n,
            file_name="clip.txt",
            files=FileStore(FolderBackend(tmp_path / "files")),
        )
    return built


def wizard_url(scenario: SignoffScenario, step: str = "") -> str:
    return f"/campaigns/{scenario.campaign_id}/brief" + (f"/{step}" if step else "")


def fields(html: str) -> dict[str, list[str]]:
    """Return the form's fields as a browser would submit them, without buttons."""
    values: dict[str, list[str]] = {}
    for form in page(html).iter("form"):
        names = {element.get("name") for element in form.iter()}
        if form.get("method") != "post" or "version" not in names:
            continue
        for element in form.iter():
            name, kind = element.get("name") or "", element.get("type")
            if element.tag not in {"input", "textarea", "select"}:
                continue
            if element.tag == "textarea":
                values.setdefault(name, []).append(
                    "".join(element.itertext()).removeprefix("\n").removeprefix("\r\n")
                )
            elif element.tag == "select":
                options = list(element.iter("option"))
                chosen = [option for option in options if option.get("selected") is not None] or options[:1]
                values.setdefault(name, []).extend(option.get("value") or "" for option in chosen)
            elif kind not in {"checkbox", "radio"} or element.get("checked") is not None:
                values.setdefault(name, []).append(element.get("value") or "")
    return values


def submit_step(client: FlaskClient, url: str, status: int = 303, **changes: object) -> str:
    """Submit the form at *url* with *changes*, and return the redirect target or the page."""
    response = client.post(url, data={**fields(client.get(url).text), **changes})
    assert response.status_code == status, text_of(page(response.text))[:2000]
    return response.location or response.text


def errors(html: str) -> dict[str, str]:
    """Return the error shown beside each field, keyed by field name."""
    return dict(re.findall(r'id="([\w-]+)-error">([^<]*)', html))


def get_state(scenario: SignoffScenario) -> wizard.WizardState:
    return db.read(wizard.get_wizard_state, scenario.staff, campaign_id=scenario.campaign_id)


def test_completing_every_wizard_step_creates_letter(app: Flask, with_exhibits: SignoffScenario) -> None:
    staff = client_of(app, with_exhibits.staff)
    url = staff.get(wizard_url(with_exhibits) + "?start=yes").location
    assert "step 1 of 8" in staff.get(url).text
    next_url = submit_step(staff, submit_step(staff, url, publication="letter"), add="coalition.flagships")
    assert next_url.endswith("/coalition")
    next_url = submit_step(
        staff,
        wizard_url(with_exhibits, "coalition"),
        **{"coalition-flagships-1-member": "株式会社第0社", "coalition-flagships-1-works": "海\n山"},
    )
    assert next_url.endswith("/addressee")
    next_url = submit_step(
        staff, next_url, **{"delivery-en": "By courier", "delivery-ja": "国際宅配便により送付"}
    )
    next_url = submit_step(
        staff,
        next_url,
        **{
            "product-names-en": "Fable",
            "product-names-ja": "Fable",
            "product-kind-en": "a service",
            "product-kind-ja": "サービス",
            "product-launched": "2026-09-30",
            "product-version": "2.0",
        },
    )
    assert next_url.endswith("/facts")
    next_url = submit_step(
        staff,
        next_url,
        **{
            "facts-1-text-en": "It did it.",
            "facts-1-text-ja": "行われました。",
            "facts-1-exhibits": ["1", "3"],
        },
    )
    next_url = submit_step(staff, next_url, jurisdictions="eu", others=["jp"], frames=["opt-out"])
    next_url = submit_step(staff, next_url, **{"demands-3-deadline": "2027-01-15"})
    assert next_url == wizard_url(with_exhibits, "look")
    assert staff.get(wizard_url(with_exhibits) + "?start=yes").status_code == 200
    assert get_state(with_exhibits).lacks == {}
    preview = staff.get(wizard_url(with_exhibits, "look")).text
    assert "Directive (EU) 2019/790" in preview
    assert "Exhibits 1 and 3" in preview
    assert "publish this letter in a separate version, without" in preview
    edit_url = staff.post(wizard_url(with_exhibits, "look"), data=fields(preview)).location
    letter = db.read(drafting.get_letter, with_exhibits.staff, letter_id=edit_url.split("/")[-2])
    assert letter.brief["jurisdictions"] == ["eu", "jp"]
    assert letter.brief["coalition"] == {
        "categories": False,
        "flagships": [{"member": "株式会社第0社", "works": ["海", "山"]}],
    }
    assert letter.origins["law/p1"].startswith("eu-")
    assert letter.origins["law-jp/p1"] == "jp-reproduction-request"
    assert letter.origins["facts/p2"] == ""
    assert get_state(with_exhibits).parts == {}, "the wizard is reset for the next letter"


@pytest.mark.variation
def test_incomplete_step_is_saved_and_overview_lists_missing_answers(
    app: Flask, with_exhibits: SignoffScenario
) -> None:
    staff = client_of(app, with_exhibits.staff)
    assert submit_step(
        staff, wizard_url(with_exhibits, "product"), list="yes", **{"product-names-en": "Fable"}
    ).endswith("/brief")
    html = text_of(page(staff.get(wizard_url(with_exhibits)).text))
    assert "Check these answers: Product name (Japanese), Product description (English)" in html
    assert "Fable" in staff.get(wizard_url(with_exhibits, "product")).text


def test_invalid_answer_is_saved_and_error_is_shown_at_its_field(
    app: Flask, with_exhibits: SignoffScenario
) -> None:
    staff = client_of(app, with_exhibits.staff)
    html = submit_step(
        staff,
        wizard_url(with_exhibits, "product"),
        422,
        **{"product-names-en": "F\u202eable", "product-url": "x"},
    )
    assert re.search(r'id="product-names-en-error">[^<]*invisible', html)
    assert get_state(with_exhibits).saved[WizardStep.product].answers["product"]["url"] == "x"


@pytest.mark.integration
def test_stale_step_save_is_rejected_and_shows_both_answers(
    app: Flask, with_exhibits: SignoffScenario
) -> None:
    staff = client_of(app, with_exhibits.staff)
    form = fields(staff.get(wizard_url(with_exhibits, "facts")).text)
    staff.post(wizard_url(with_exhibits, "facts"), data={**form, "facts-1-text-en": "Theirs."})
    response = staff.post(wizard_url(with_exhibits, "facts"), data={**form, "facts-1-text-en": "Mine."})
    assert response.status_code == 409
    assert "Theirs." in response.text
    assert "Mine." in fields(response.text)["facts-1-text-en"]
    assert get_state(with_exhibits).saved[WizardStep.facts].answers["facts"][0]["text"]["en"] == "Theirs."
    staff.post(wizard_url(with_exhibits, "facts"), data=fields(response.text))
    assert get_state(with_exhibits).saved[WizardStep.facts].answers["facts"][0]["text"]["en"] == "Mine."
    law_form = fields(staff.get(wizard_url(with_exhibits, "law")).text)
    assert (
        staff.post(wizard_url(with_exhibits, "law"), data={**law_form, "jurisdictions": "jp"}).status_code
        == 303
    ), "each step has its own version"


@pytest.mark.variation
def test_list_entries_are_added_moved_and_removed_without_javascript(
    app: Flask, with_exhibits: SignoffScenario
) -> None:
    staff = client_of(app, with_exhibits.staff)
    url = wizard_url(with_exhibits, "demands")
    submit_step(staff, url, add="demands")
    submit_step(staff, url, **{"demands-5-clause": "remove-outputs", "up": "demands[5]"})
    submit_step(staff, url, remove="demands[1]")
    demands = get_state(with_exhibits).saved[WizardStep.demands].answers["demands"]
    assert [demand["clause"] for demand in demands] == [
        "answer-claims",
        "filter-outputs",
        "remove-outputs",
        "written-confirmation",
    ]
    submit_step(staff, url, 303, remove="demands[99]", add="")
    submit_step(staff, url, 303, add="x[9999999]")
    assert len(get_state(with_exhibits).saved[WizardStep.demands].answers["demands"]) == 4


@pytest.mark.integration
@pytest.mark.parametrize("source", ["jp", "eu", "uk", "us", "letter"])
def test_wizard_can_start_from_example_or_earlier_letter(
    app: Flask, with_exhibits: SignoffScenario, source: str
) -> None:
    staff = client_of(app, with_exhibits.staff)
    start_form = fields(staff.get(wizard_url(with_exhibits)).text)
    form = {**start_form, "source": with_exhibits.letter_id if source == "letter" else source}
    assert staff.post(wizard_url(with_exhibits, "begin"), data=form).status_code == 303
    assert get_state(with_exhibits).lacks == {}
    assert "The legal position" in staff.get(wizard_url(with_exhibits, "look")).text
    assert brief_from_toml(staff.get(wizard_url(with_exhibits, "file")).data).demands
    from_another_tab = {**form, "form_id": "0" * 32}
    assert staff.post(wizard_url(with_exhibits, "begin"), data=from_another_tab).status_code == 409, (
        "the answers have changed since"
    )


@pytest.mark.integration
def test_rebuttal_invalid_for_new_jurisdiction_is_reported_and_removable(
    app: Flask, with_exhibits: SignoffScenario
) -> None:
    staff = client_of(app, with_exhibits.staff)
    start_form = fields(staff.get(wizard_url(with_exhibits)).text)
    staff.post(wizard_url(with_exhibits, "begin"), data={**start_form, "source": "us"})
    html = submit_step(staff, wizard_url(with_exhibits, "law"), 422, jurisdictions="jp")
    assert "No clause rebuts the argument “Training is fair use”" in errors(html)["frames"]
    preview = staff.get(wizard_url(with_exhibits, "look")).text
    assert f'href="{wizard_url(with_exhibits, "law")}?lacks=yes"' in preview
    html = staff.get(wizard_url(with_exhibits, "law")).text
    assert "Training is fair use (United States)" in html
    assert submit_step(
        staff, wizard_url(with_exhibits, "law") + "?lacks=yes", frames=["opt-out"]
    ) == wizard_url(with_exhibits, "look")
    assert "Article 30-4" in staff.get(wizard_url(with_exhibits, "look")).text


@pytest.mark.integration
def test_continuing_saves_the_page_and_shows_its_errors(app: Flask, with_exhibits: SignoffScenario) -> None:
    staff = client_of(app, with_exhibits.staff)
    assert list(errors(submit_step(staff, wizard_url(with_exhibits, "tone"), 422, languages=[]))) == [
        "languages"
    ]
    submit_step(staff, wizard_url(with_exhibits, "tone"), languages=["ja"], prevails="en")
    product_url = wizard_url(with_exhibits, "product")
    html = submit_step(staff, product_url, 422, **{"product-names-ja": "寓話"})
    assert errors(html) == {
        "product-kind-ja": "Enter a short description of the product.",
        "product-launched": "Enter the product’s release date.",
    }
    assert "product-names-en" not in html
    assert "URL (optional)" in html
    assert "Release date (optional)" not in html
    form = fields(staff.get(product_url).text)
    assert form["product-names-ja"] == ["寓話"]
    assert staff.post(product_url, data=form, headers={"HX-Request": "true"}).location == product_url
    assert submit_step(staff, product_url, refresh="yes") == product_url
    assert submit_step(staff, wizard_url(with_exhibits, "addressee")) == product_url, (
        "the defaults are enough"
    )
    assert errors(submit_step(staff, wizard_url(with_exhibits, "law"), 422)) == {
        "jurisdictions": "Select an option."
    }
    assert submit_step(staff, wizard_url(with_exhibits, "demands")) == wizard_url(
        with_exhibits, "coalition"
    ), "the first unfinished step"


def test_an_invalid_step_prevents_creating_the_letter(app: Flask, with_exhibits: SignoffScenario) -> None:
    staff = client_of(app, with_exhibits.staff)
    staff.post(
        wizard_url(with_exhibits, "begin"),
        data={**fields(staff.get(wizard_url(with_exhibits)).text), "source": "jp"},
    )
    submit_step(staff, wizard_url(with_exhibits, "tone"), languages=[], list="yes")
    form = {**fields(staff.get(wizard_url(with_exhibits)).text), "version": get_state(with_exhibits).version}
    response = staff.post(wizard_url(with_exhibits, "look"), data=form)
    assert response.status_code == 422
    assert "Check these answers: Letter languages" in response.text


@pytest.mark.variation
def test_missing_exhibit_files_are_reported_in_the_editor(app: Flask) -> None:
    scenario = build_scenario(1)
    staff = client_of(app, scenario.staff)
    fifth_exhibit = (
        '[[exhibits]]\nnumber = 5\ntitle = { en = "Clip", ja = "動画" }\ncaptured_at = 2026-10-01T03:04:05Z'
    )
    brief = f"{examples.load_example_brief('brief.toml', AT.date())}\n{fifth_exhibit}".encode()
    form = {**fields(staff.get(wizard_url(scenario)).text), "file": (io.BytesIO(brief), "brief.toml")}
    editor_url = staff.post(f"/campaigns/{scenario.campaign_id}/letters/new", data=form).location
    assert editor_url.endswith("/edit")
    assert '">Upload exhibit files</a>' in staff.get(editor_url).text


def test_letter_without_template_brief_cannot_start_wizard(app: Flask) -> None:
    scenario = build_scenario(1)
    db.run(
        lambda session, _actor: setattr(
            session.get(Letter, scenario.letter_id), "brief", {"title": {"en": "Tariffs"}}
        ),
        scenario.staff,
    )
    staff = client_of(app, scenario.staff)
    overview = staff.get(wizard_url(scenario)).text
    assert f'<option value="{scenario.letter_id}"' not in overview
    form = {**fields(overview), "source": scenario.letter_id}
    assert staff.post(wizard_url(scenario, "begin"), data=form).status_code == 404
    assert db.read(list_missing_exhibits, scenario.staff, scenario.campaign_id) == ()


@pytest.mark.variation
def test_wizard_rejects_members_and_unknown_steps_or_campaigns(
    app: Flask, with_exhibits: SignoffScenario
) -> None:
    member: Actor = with_exhibits.signatories[with_exhibits.member_ids[0]]
    assert member.roles == {Role.signatory}
    client = client_of(app, member)
    assert client.get(wizard_url(with_exhibits)).status_code == 403
    staff = client_of(app, with_exhibits.staff)
    assert staff.get(wizard_url(with_exhibits, "nothing")).status_code == 404
    assert staff.get(f"/campaigns/{'0' * 32}/brief/law").status_code == 404


@pytest.mark.variation
def test_member_can_be_featured_before_it_takes_part(with_exhibits: SignoffScenario) -> None:
    campaign = db.run(
        campaigns.create_campaign,
        with_exhibits.staff,
        title={"en": "Next"},
        summary={},
        addressee={"names": {"en": "Mirage"}},
    )
    state = db.read(wizard.get_wizard_state, with_exhibits.staff, campaign_id=campaign.id)
    assert [member.names["en"] for member in state.known.members] == ["Company 0, Inc.", "Company 1, Inc."]
