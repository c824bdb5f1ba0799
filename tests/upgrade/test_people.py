"""The signers and colleagues that releases 0.6 and 0.7 stored keep their meaning after an upgrade."""

import pytest

from portal import db
from portal.members.people.signers import get_company_signers
from tests.support.client import Browser
from tests.upgrade.steps import approve

pytestmark = [
    pytest.mark.integration,
    pytest.mark.parametrize("baseline", ["89b999c1", "6f0a8feb"], indirect=True),
]


def test_each_company_keeps_the_signer_that_its_page_showed(upgraded_app, baseline):
    signers = db.fetch(get_company_signers, None)
    found = {key: {"name": person.name, "email": person.email} for key, person in signers.items()}
    expected = dict(baseline.manifest["company_signers"])
    # 0.6 showed a voided contact as the signer, but did not suggest them for a new letter.
    expected.pop(baseline.manifest["companies"]["voided"], None)
    assert found == expected


def test_ended_links_stay_ended_and_copies_stay_copies(upgraded_app, baseline):
    links, client = baseline.manifest["links"], upgraded_app.test_client()
    live = {key for key, link in links.items() if client.get(link, follow_redirects=True).status_code == 200}
    assert live == {"handed_over", "president", "unchanged", "colleague", "typed"}
    assert "Its signer is Eve Moss" in Browser(upgraded_app, "en").open(links["colleague"]).text
    assert "Its signer is Ines Vale" in Browser(upgraded_app, "en").open(links["handed_over"]).text


def test_person_who_took_over_signs_after_upgrade(upgraded_app, baseline, api, read_email):
    manifest = baseline.manifest
    approve(upgraded_app, manifest["links"]["president"], manifest["signers"]["president"], read_email)
    answers = api.read_resource(f"/rounds/{manifest['copied_round']}/signoffs")
    assert manifest["companies"]["handed_over"] in {answer["member_id"] for answer in answers}
