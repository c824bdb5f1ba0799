"""Supplements, supporters and the sign-on link that release 0.3 stored work after an upgrade."""

import io
import json

import pytest

from portal.letters.verification.pdf_reader import SealedPdf
from portal.signoffs.receipts.pdf import PROOF_ATTACHMENT_NAME, list_layout_numbers
from tests.support.client import CODE_PATTERN, Browser
from tests.upgrade.steps import approve, run_command, sign_in

pytestmark = pytest.mark.parametrize("baseline", ["0b8a28bf"], indirect=True)


def test_baseline_has_the_layouts_and_the_delivery_of_release_0_3(baseline):
    assert json.loads((baseline.snapshot / "downloads" / "record.public.json").read_bytes())["layout"] == 6
    receipt = SealedPdf((baseline.snapshot / "receipts" / "supporter.en.pdf").read_bytes())
    assert min(list_layout_numbers(json.loads(receipt.embedded_files()[PROOF_ATTACHMENT_NAME]))) == 3
    responses = json.loads((baseline.snapshot / "api.json").read_bytes())
    assert (
        len(responses[f"/campaigns/{baseline.manifest['campaign']}/deliveries"]) == 2
    )  # With the supplement.


@pytest.mark.integration
def test_sealed_supplement_verifies_and_open_one_is_completed_after_upgrade(
    upgraded_app, baseline, api, read_email
):
    manifest, visitor = baseline.manifest, Browser(upgraded_app, "en")
    signers, supplement = manifest["signers"], manifest["open_supplement"]
    sealed = io.BytesIO((baseline.snapshot / "downloads" / "supplement.pdf").read_bytes())
    assert "is genuine" in visitor.open("/verify").submit(file=(sealed, "supplement.pdf")).text
    signer = Browser(upgraded_app, "en").open(manifest["sealed_supplement"]["link"]).submit(task="view")
    signer.submit(email_code=read_email(signers["chidori"]["email"], CODE_PATTERN))
    assert signers["chidori"]["company"] in signer.text
    assert "Open to readers." in visitor.open(manifest["sign_on_link"]).text

    approve(upgraded_app, supplement["unused_link"], signers["dune"], read_email)
    api.send_request(
        "POST",
        f"/drafts/{manifest['letter']}/sign-on-requests/accept",
        json={"request_ids": [supplement["request"]]},
    )
    staff = sign_in(upgraded_app, baseline, "staff").open(f"/rounds/{supplement['round']}")
    staff.press("Countersign and add", password=manifest["password"])
    run_command(upgraded_app, "worker", "--once")

    page = visitor.open(f"/letters/{manifest['reference']}").text
    assert {key for key, signer in signers.items() if signer["company"] not in page} == {"brume"}
