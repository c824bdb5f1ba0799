"""The letters that release 0.7 left reopened, or could not issue, are issued after an upgrade."""

import pytest

from tests.upgrade.steps import approve, issue_round

pytestmark = [pytest.mark.integration, pytest.mark.parametrize("baseline", ["6f0a8feb"], indirect=True)]


@pytest.mark.parametrize(("kind", "signer"), [("supplement", "dune"), ("follow_up", "fen")])
def test_letter_stuck_after_a_recipient_only_exhibit_is_issued(upgraded_app, baseline, api, kind, signer):
    case = baseline.manifest["private_exhibit"]
    download = issue_round(upgraded_app, baseline, api, case["campaign"], case[kind])
    record = download("public/record.json").decode()
    assert baseline.manifest["signers"][signer]["company"] in record
    assert "Private capture" not in record


def test_reopened_letter_takes_a_late_signature_and_keeps_a_name_private(
    upgraded_app, baseline, api, read_email
):
    letter, signers = baseline.manifest["reopened"], baseline.manifest["signers"]
    approve(upgraded_app, letter["unused_link"], signers["dune"], read_email)
    api.send_request("POST", f"/rounds/{letter['round']}/close", json={})
    download = issue_round(upgraded_app, baseline, api, letter["campaign"], letter["round"])
    record = download("public/record.json").decode()
    assert [signers[key]["company"] in record for key in ("dune", "fen")] == [True, False]
