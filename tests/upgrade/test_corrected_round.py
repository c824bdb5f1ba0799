"""The round whose recipient and deadline release 0.9 changed is issued after an upgrade."""

import io
import json
from datetime import UTC, datetime, timedelta

import pytest
import time_machine

from tests.support.client import Browser
from tests.upgrade.steps import approve, issue_round

pytestmark = pytest.mark.parametrize("baseline", ["581f2aac"], indirect=True)


def test_corrected_round_is_issued_without_the_recipient_only_signature(
    upgraded_app, baseline, api, read_email
):
    letter, signers = baseline.manifest["corrected_round"], baseline.manifest["signers"]
    with time_machine.travel(datetime.now(UTC) + timedelta(hours=2)):  # After the period for objections.
        approve(upgraded_app, letter["unused_link"], signers["dune"], read_email)
        api.send_request("POST", f"/rounds/{letter['round']}/close", json={})
        download = issue_round(upgraded_app, baseline, api, letter["campaign"], letter["round"])

        record = json.loads(download("addressee/record.json"))
        assert (record["layout"], record["addressee"]["names"]["en"]) == (12, letter["recipient"])
        named = {entry["names"]["en"] for entry in record["signatories"]["named"]}
        assert named == {signers[key]["company"] for key in ("fen", "dune")}
        upload = (io.BytesIO(download("addressee/letter.pdf")), "letter.pdf")
        assert "is genuine" in Browser(upgraded_app, "en").open("/verify").submit(file=upload).text
