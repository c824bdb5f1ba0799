"""Run the example campaign with a client that openapi-python-client generates from the OpenAPI description.

Steps that need a person (joining, submitting, signing off, countersigning, issuing) bypass the API.
"""

import base64
import importlib
import subprocess
import sys
from datetime import timedelta
from hashlib import sha256
from itertools import islice
from pathlib import Path
from typing import get_type_hints

import pytest
from authlib.integrations.requests_client import OAuth2Session

from portal import db
from portal.campaigns.participation import answer_invitation
from portal.core.permissions import Role
from portal.members.registry.service import update_association_settings
from portal.rehearsal import scenario
from portal.signoffs import service as signoffs
from portal.signoffs.countersigning.service import countersign_letter
from tests.api import scenario as api_scenario
from tests.application import demo_after_issue
from tests.support.actors import system_now
from tests.support.issuing import issue_letter

pytestmark = pytest.mark.integration


@pytest.fixture
def call(api_app, tmp_path, monkeypatch):
    """Return a function that calls ``tag.operation`` as an OAuth client and returns the typed response."""
    (tmp_path / "openapi.json").write_bytes(api_app.test_client().get("/api/v1/openapi.json").data)
    (tmp_path / "settings.json").write_text('{"post_hooks": []}')
    generator = Path(sys.executable).with_name("openapi-python-client")
    options = ["--path=openapi.json", "--config=settings.json", "--meta=none", "--fail-on-warning"]
    subprocess.run([generator, "generate", *options], cwd=tmp_path, check=True)
    monkeypatch.syspath_prepend(tmp_path)
    credentials = api_scenario.token(client=True)
    with api_scenario.serve_app(api_app) as url, OAuth2Session(credentials.id, credentials.secret) as oauth:
        token = oauth.fetch_token(f"{url}/api/oauth/token")["access_token"]
        with importlib.import_module("rensho_client").AuthenticatedClient(
            f"{url}/api/v1", token=token
        ) as client:

            def call(name, *parts, **kwargs):
                function = importlib.import_module(f"rensho_client.api.{name}").sync_detailed
                if "body" in kwargs:
                    kwargs["body"] = get_type_hints(function)["body"].from_dict(kwargs["body"])
                response = function(*parts, client=client, **kwargs)
                assert response.status_code < 300, response.content
                call.etag = response.headers.get("ETag")
                return response.parsed

            yield call


def file(name: str, text: str) -> dict[str, str]:
    return {"name": name, "content": base64.b64encode(text.encode()).decode()}


def in_days(days: int) -> str:
    return (system_now().at + timedelta(days=days)).isoformat()


def test_generated_client_runs_campaign_from_import_to_response(api_app, call):
    table = {"file": file("members.csv", "code,name,category\nkumo-new,Kumo Lanterns,games\n")}
    difference = call("members.compare_registry", body=table)
    (member,) = call("members.import_registry", body=table | {"digest": difference.digest}).members
    campaign = call(
        "campaigns.create_campaign",
        body={"title": {"en": "Again"}, "addressee": {"names": {"en": "Prompt Pictures"}}},
    )
    signers = list(islice(demo_after_issue._signatories(), 3))
    assert (
        call(
            "campaigns.ask_members",
            campaign.id,
            body={"member_ids": [member.id, *(item.member_id for item in signers)]},
        ).asked
        == 4
    )
    for number in range(4):
        exhibit_body = {
            "title": {"en": f"Clip {number}"},
            "captured_at": in_days(-1),
            "file": file("clip.txt", "clip"),
        }
        exhibit = call("campaigns.add_exhibit", campaign.id, body=exhibit_body)
    assert call("campaigns.download_exhibit", exhibit.id).payload.read() == b"clip"

    for item, title in zip(signers, ("Harbour", "Lantern", "Snowfield"), strict=True):
        db.run(answer_invitation, item, campaign_id=campaign.id, member_id=item.member_id, join=True)
        scenario.submit_works_file(item, campaign.id, f"title,kind\n{title},film\n".encode(), "works.csv")
    for submission in call("works.list_submissions", campaign.id).items:
        assert call("works.accept_submission", submission.id).state == "accepted"
    assert [item.title for item in call("works.list_works", submission.id).items] == ["Snowfield"]

    draft = call("letters.create_draft", campaign.id, body={"brief": api_scenario.brief()})
    text = call("letters.get_text", draft.id).texts["en"].replace("Yet in", "Yet, in")
    copy = call("letters.edit_text", draft.id, body={"texts": {"en": text}}, if_match=call.etag)
    revision = call(
        "letters.publish_revision", draft.id, body={"versions": copy.versions.to_dict(), "note": "First."}
    )
    assert "Yet, in" in str(revision.document.to_dict())
    db.run(update_association_settings, system_now(), choices={"assurance": "standard"}, expected_digest="")
    vote = call(
        "rounds.open_round",
        revision.id,
        body={"rule": "2/3", "pause_at_deadline": True, "deadline": in_days(3)},
    )
    extended = call(
        "rounds.extend_round",
        vote.id,
        body={"deadline": in_days(4), "reason": "Holidays."},
        if_match=call.etag,
    )
    assert extended.deadline > vote.deadline
    assert not call("rounds.get_quorum", vote.id).reached

    for item in islice(demo_after_issue._signatories(), 2):
        scenario.approve_round(item, vote.id)
    assert [item.decision for item in call("rounds.list_signoffs", vote.id).items] == [
        "approve",
        "approve",
        None,
    ]
    assert call("rounds.remind_round", vote.id).sent == 1
    assert call("rounds.close_round", vote.id).can_reopen
    assert call("rounds.reopen_round", vote.id, body={"deadline": in_days(5)}).state == "open"
    assert call("rounds.close_round", vote.id).state == "carried"
    officer = demo_after_issue._staff(Role.officer)
    frame = db.read(signoffs.get_round, officer, round_id=vote.id).frame_digest
    db.run(
        countersign_letter,
        officer,
        round_id=vote.id,
        revision_digest=revision.digest,
        frame_digest=frame,
    )
    issue_letter(
        api_scenario.create_user(),
        draft.id,
        api_app.extensions["rensho-installation"],
        api_app.extensions["rensho-worker"](),
    )

    (issue,) = call("letters.list_issues", campaign.id).items
    pdf = call("letters.download_edition", issue.id, "addressee").payload.read()
    assert call("public.verify", body={"sha256": sha256(pdf).hexdigest()}).reference == issue.reference
    for channel, outcome, details in (
        ("courier", "confirm", {"proof": file("受領書.txt", "ok")}),
        ("email", "fail", {"note": "Back."}),
    ):
        delivery = call(
            "deliveries.prepare_delivery", issue.id, body={"channel": channel, "to_text": "1 Model Way"}
        )
        call(
            "deliveries.dispatch_delivery",
            delivery.id,
            body={"at": in_days(0), "slip": file("slip.txt", "out")},
        )
        call(f"deliveries.{outcome}_delivery", delivery.id, body={"at": in_days(0), **details})
    assert [item.state for item in call("deliveries.list_deliveries", campaign.id).items] == [
        "confirmed",
        "failed",
    ]
    assessed = [
        {"demand": item.number, "assessment": "partly"}
        for item in call("deliveries.list_demands", campaign.id).items
    ]
    response = {
        "received_at": in_days(0),
        "from_text": "Counsel",
        "summary": "In part.",
        "assessed": assessed,
        "file": file("reply.txt", "No."),
    }
    reply = call("deliveries.record_response", issue.id, body=response)
    assert call("deliveries.share_response_file", reply.id, body={"is_file_shared": True}).is_file_shared
    assert {item.assessment for item in call("deliveries.list_demands", campaign.id).items} == {"partly"}
    call("letters.publish_issue", issue.id)
    assert call("public.get_letter", issue.reference).record["signatories"]["total"] == 2
    entries = call("log.list_log", cursor=str(call("log.get_checkpoint").size - 1)).items
    assert ("letters:letter:published", issue.id) in [(item.kind, item.subject) for item in entries]
