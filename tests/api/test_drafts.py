"""Creating a draft from Markdown, a Word file or a PDF through the API."""

import base64
from datetime import timedelta

import pytest

from portal import db
from portal.core.permissions import Role
from portal.lib.pdf.uploads.service import CleanedPdf
from portal.members.registry.service import update_association_settings
from tests.api import scenario
from tests.support.actors import system_now
from tests.support.drafting.letters import ENGLISH, FINISHED, export_to_word, import_document
from tests.support.pdf_files import make_pdf


def create(api, campaign_id=None, **body):
    campaign_id = campaign_id or scenario.list_path_values()["campaign_id"][0]
    return api.post(f"/api/v1/campaigns/{campaign_id}/drafts", json=body)


@pytest.mark.variation
def test_markdown_and_word_sources_create_the_same_draft_text(api):
    file = {
        "name": "fees.docx",
        "content": base64.b64encode(export_to_word(import_document(ENGLISH))).decode(),
    }
    drafts = [
        create(api, file=file).json,
        create(api, markdown=ENGLISH.replace("January.", "January.![Map](m.png)")).json,
    ]
    assert [draft["title"] for draft in drafts] == [{"en": "Harbour fees for 2027"}] * 2
    assert [[(n["code"], n["examples"]) for n in draft["notices"]] for draft in drafts] == [
        [],
        [("image", ["Map"])],
    ]
    first, second = (api.get(f"/api/v1/drafts/{draft['id']}/text").json["texts"] for draft in drafts)
    assert first["en"] == second["en"].replace(" {.re}", "")  # An exported file has no subject style.
    assert create(api, markdown=ENGLISH, language="en-GB").json["languages"] == ["en-GB"]


@pytest.mark.variation
def test_draft_reports_assignments_and_accepts_corrected_parts(api):
    case = api.post(
        "/api/v1/campaigns", json={"title": {"en": "Fees"}, "addressee": {"names": {"en": "Port"}}}
    )
    parts = [block["part"] for block in create(api, case.json["id"], markdown=FINISHED).json["assignments"]]
    assert parts[:4] == ["date", "legend", "recipient", "subject"]
    draft = create(
        api, case.json["id"], markdown=FINISHED, parts=["reference", *parts[1:3], "body", *parts[4:]]
    ).json
    assert "4 May 2026 {.reference}" in api.get(f"/api/v1/drafts/{draft['id']}/text").json["texts"]["en"]
    assert draft["notices"][-1]["code"] == "no_subject"
    assert create(api, case.json["id"], markdown=FINISHED, parts=parts[1:]).status_code == 422


@pytest.mark.variation
@pytest.mark.parametrize("body", [{}, {"markdown": "A", "brief": "B"}])
def test_creating_draft_requires_exactly_one_source(api, body):
    response = create(api, **body)
    assert (response.status_code, "exactly one" in response.text) == (422, True)


def upload_pdf(text):
    return {"name": "fees.pdf", "content": base64.b64encode(make_pdf(text)).decode()}


@pytest.fixture
def changing_cleaner(monkeypatch):
    """Replace the sandbox with a cleaner that reports a changed page and a removed signature."""

    def clean(data):
        assert not db.get_database().write.pool.checkedout(), "cleaning would block other writers"
        return CleanedPdf(data, texts=(("Keep the fees.",),), changed_pages=(1,), had_signature=True)

    monkeypatch.setattr("portal.drafting.imports.reader.clean_pdf", clean)


@pytest.mark.integration
def test_previewed_pdf_is_the_one_that_a_draft_stores(api):
    file = upload_pdf("Keep the fees.")
    preview = api.post("/api/v1/letters/preview-pdf", json={"file": file}).json
    assert (preview["texts"], preview["changed_pages"]) == ([["Keep the fees."]], [])
    assert api.get(f"{create(api, file=file).location}/pdf").data == base64.b64decode(preview["content"])
    damaged = api.post("/api/v1/letters/preview-pdf", json={"file": file | {"content": "UmVuc2hv"}})
    assert (damaged.status_code, "damaged" in damaged.text) == (422, True)


def test_covered_scan_is_accepted_with_confirmation(api, monkeypatch):
    cleaned = CleanedPdf(b"%PDF", texts=((),), hidden_text=((1, ""),))
    monkeypatch.setattr("portal.drafting.imports.reader.clean_pdf", lambda _data: cleaned)
    body = {"file": upload_pdf(""), "subject": "Fees"}
    assert [problem["where"] for problem in create(api, **body).json["problems"]] == ["confirm_changes"]
    assert "a mark covers" in create(api, **body, confirm_changes=True).json["notices"][0]["message"]


@pytest.mark.usefixtures("changing_cleaner")
def test_changed_pdf_is_created_replaced_or_sent_only_with_confirmation(api):
    def confirm(path, **body):
        assert [problem["where"] for problem in api.post(path, json=body).json["problems"]] == [
            "confirm_changes"
        ]
        result = api.post(path, json=body | {"confirm_changes": True}).json
        assert "signature was removed" in result["notices"][-1]["message"]
        return result

    db.run(update_association_settings, system_now(), choices={"assurance": "standard"}, expected_digest="")
    sent = confirm(
        "/api/v1/letters/send",
        file=upload_pdf("First"),
        subject="Harbour fees",
        addressee={"names": {"en": "Ministry"}},
        signers=[{"company": "Acme Ltd", "name": "Jane Smith", "email": "jane@acme.example"}],
        rule="1",
        deadline=(system_now().at + timedelta(days=7)).isoformat(),
    )
    draft = f"/api/v1/drafts/{sent['letter_id']}"
    versions = api.get(f"{draft}/text").json["versions"]
    assert confirm(f"{draft}/replace", file=upload_pdf("Second"), versions=versions)["title"] == {
        "en": "Harbour fees"
    }
    assert api.post(f"{draft}/replace", json={"markdown": "Third", "versions": versions}).status_code == 409
    assert api.post(f"{draft}/replace", json={"versions": versions}).status_code == 422
    assert api.get(f"{draft}/pdf").data == make_pdf("Second")
    assert api.get(f"/api/v1/revisions/{sent['revision_id']}/pdf").data == make_pdf("First")
    confirm(f"/api/v1/campaigns/{sent['campaign_id']}/drafts", file=upload_pdf("Follow-up"))


@pytest.mark.variation
def test_auditor_can_neither_run_the_cleaner_nor_download_a_draft(api_app):
    api = scenario.create_api_client(api_app, scenario.token(scenario.create_user(Role.auditor)).secret)
    file, letter_id = {"name": "damaged.pdf", "content": ""}, scenario.list_path_values()["letter_id"][0]
    assert create(api, file=file).status_code == 403
    assert api.post("/api/v1/letters/preview-pdf", json={"file": file}).status_code == 403
    assert api.get(f"/api/v1/drafts/{letter_id}/pdf").status_code == 403


def test_clauses_are_marked_as_not_reviewed_by_a_lawyer(api):
    clauses = api.get("/api/v1/clauses").json["items"]
    assert clauses
    for clause in clauses:
        assert clause["model_drafted"]
        assert clause["review"].endswith("Not reviewed by a lawyer.")
        assert ("Citation checked by AI" in clause["review"]) == (clause["verified_on"] is not None)
