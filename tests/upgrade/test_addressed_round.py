"""The open round, replaced account and invited officer that release 0.8 stored work after an upgrade."""

import io
import json

import pytest

from tests.support.client import Browser
from tests.upgrade.steps import approve, issue_round, sign_in

pytestmark = pytest.mark.parametrize("baseline", ["71ec6a8c"], indirect=True)


def test_open_round_with_a_recorded_answer_is_issued_and_verifies(upgraded_app, baseline, api, read_email):
    letter, signers = baseline.manifest["addressed_round"], baseline.manifest["signers"]
    approve(upgraded_app, letter["unused_link"], signers["dune"], read_email)
    api.send_request("POST", f"/rounds/{letter['round']}/close", json={})
    download = issue_round(upgraded_app, baseline, api, letter["campaign"], letter["round"])

    record = json.loads(download("addressee/record.json"))
    assert record["layout"] == 11
    assert letter["addressee"].items() <= record["addressee"].items()
    named = {entry["names"]["en"] for entry in record["signatories"]["named"]}
    assert named == {signers[key]["company"] for key in ("fen", "brume", "dune")}
    upload = (io.BytesIO(download("addressee/letter.pdf")), "letter.pdf")
    assert "is genuine" in Browser(upgraded_app, "en").open("/verify").submit(file=upload).text


@pytest.mark.variation
def test_replaced_account_reaches_only_the_letter_that_it_holds(upgraded_app, baseline):
    manifest, signer = baseline.manifest, sign_in(upgraded_app, baseline, "replaced")
    assert signer.client.get(f"/rounds/{manifest['replaced_account']['lost_round']}/sign").status_code == 403
    signer.open(f"/rounds/{manifest['addressed_round']['round']}/sign")
    assert 'name="naming"' in signer.response.text


@pytest.mark.variation
def test_invited_officer_can_accept(upgraded_app, baseline, api):
    manifest = baseline.manifest
    page = Browser(upgraded_app, "en").open(manifest["officer_invitation"])
    page.submit(answer="accept", password=manifest["password"])
    roles = {seat["email"]: seat["roles"] for seat in api.read_resource("/association/seats")}
    assert roles[manifest["signers"]["officer"]["email"]] == ["officer"]
