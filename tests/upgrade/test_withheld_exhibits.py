"""The exhibits and works that release 0.10 withheld stay withheld after an upgrade."""

import io
import json

import pytest

from tests.support.client import Browser
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace
from tests.upgrade.steps import approve, issue_round

pytestmark = pytest.mark.parametrize("baseline", ["b9495e4d"], indirect=True)


@pytest.fixture
def finish_round(upgraded_app, baseline, api, read_email):
    """Return a function that signs with a round's unused link and issues its letter, as `issue_round` does."""

    def finish(letter):
        approve(upgraded_app, letter["unused_link"], baseline.manifest["signers"]["dune"], read_email)
        return issue_round(upgraded_app, baseline, api, letter["campaign"], letter["round"])

    return finish


def test_sealed_letter_with_withheld_exhibits_verifies(upgraded_app, baseline, api):
    letter = baseline.manifest["sealed_exhibits"]
    for edition in ("public", "addressee"):
        pdf = api.send_request("GET", f"/issues/{letter['issue']}/editions/{edition}").data
        page = Browser(upgraded_app, "en").open("/verify").submit(file=(io.BytesIO(pdf), "letter.pdf"))
        assert letter["reference"] in page.text
        assert "is genuine" in page.text


def test_open_round_is_issued_without_its_withheld_exhibits(baseline, finish_round):
    letter = baseline.manifest["open_exhibits"]
    download = finish_round(letter)
    for edition in ("public", "addressee"):
        record = download(f"{edition}/record.json").decode()
        assert json.loads(record)["layout"] == 13
        assert (letter["exhibits"]["recipient_only"]["title"] in record) == (edition == "addressee")
        for secret in ("Chidori", letter["work"], letter["exhibits"]["withheld"]["title"]):
            assert secret not in record
        withheld = [exhibit for exhibit in json.loads(record)["exhibits"] if "title" not in exhibit]
        assert withheld == [{"number": 1}, {"number": 2}][: 1 if edition == "addressee" else 2]


@pytest.mark.integration
def test_open_rounds_link_gives_no_hash_of_a_withheld_exhibit(upgraded_app, baseline):
    letter = baseline.manifest["open_exhibits"]
    browser = Browser(upgraded_app, "en").open(letter["unused_link"])
    page = browser.text
    pdf = strip_whitespace(extract_pdf_text(browser.download(f"{letter['unused_link']}/preview.pdf")))
    assert "Printed only where" in page
    for exhibit in letter["exhibits"].values():
        assert f"Exhibit{exhibit['number']}isnotreproduced" in pdf
        assert exhibit["sha256"].removeprefix("sha256:")[:12] not in page + pdf


def test_shortened_list_is_issued_without_the_removed_work(baseline, finish_round):
    letter = baseline.manifest["shortened_round"]
    schedule = finish_round(letter)("addressee/schedule.csv").decode()
    assert letter["kept"] in schedule
    assert letter["removed"] not in schedule
