"""The letters that release 0.7 left reopened, or could not issue, are issued after an upgrade."""

import pytest

from tests.upgrade.conftest import approve, run_command, sign_in

pytestmark = [pytest.mark.integration, pytest.mark.parametrize("baseline", ["6f0a8feb"], indirect=True)]


def issue_round(app, baseline, api, campaign_id, round_id):
    """Countersign on Status, and return the text of the new public record."""
    path = f"/campaigns/{campaign_id}/issues"
    earlier = {issue["id"] for issue in api.read_resource(path)}
    staff = sign_in(app, baseline, "staff").open_page(f"/rounds/{round_id}")
    staff.press_button("Countersign and issue", password=baseline.manifest["password"])
    run_command(app, "worker", "--once")
    (issue_id,) = {issue["id"] for issue in api.read_resource(path)} - earlier
    return staff.download_file(f"/issues/{issue_id}/public/record.json").decode()


@pytest.mark.parametrize(("kind", "signer"), [("supplement", "dune"), ("follow_up", "fen")])
def test_letter_stuck_after_a_recipient_only_exhibit_is_issued(upgraded_app, baseline, api, kind, signer):
    case = baseline.manifest["private_exhibit"]
    record = issue_round(upgraded_app, baseline, api, case["campaign"], case[kind])
    assert baseline.manifest["signers"][signer]["company"] in record
    assert "Private capture" not in record


def test_reopened_letter_takes_a_late_signature_and_keeps_a_name_private(
    upgraded_app, baseline, api, read_email
):
    letter, signers = baseline.manifest["reopened"], baseline.manifest["signers"]
    approve(upgraded_app, letter["unused_link"], signers["dune"], read_email)
    api.send_request("POST", f"/rounds/{letter['round']}/close", json={})
    record = issue_round(upgraded_app, baseline, api, letter["campaign"], letter["round"])
    assert [signers[key]["company"] in record for key in ("dune", "fen")] == [True, False]
