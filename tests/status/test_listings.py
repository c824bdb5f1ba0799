"""Export all gives each work the listing that its owners' signatures allow."""

from dataclasses import replace

import pytest

from portal.works.fields.work import WorkListing
from tests.support.scenario import CONSENTS
from tests.support.scenarios.works_lists import NEW, OLD, SECRET, export_listings, share, submit

pytestmark = pytest.mark.scenario(now=True, stub_lists=False)


def test_work_keeps_its_own_limit_and_needs_a_signature(scenario, lists_site):
    secret = replace(SECRET, consent=WorkListing.withheld)
    submit(scenario, 0, OLD, secret)
    scenario.open()
    scenario.sign(0, consents=CONSENTS | {"listing": "addressee"})
    submit(scenario, 0, OLD, SECRET, NEW)
    assert export_listings(lists_site) == {
        OLD.title: ["addressee"],
        SECRET.title: ["withheld"],
        NEW.title: ["withheld"],
    }


@pytest.mark.parametrize(
    ("naming", "listing"),
    [
        pytest.param("public", "public", marks=pytest.mark.variation),
        ("addressee", "addressee"),
        pytest.param(None, "withheld", marks=pytest.mark.variation),
    ],
)
def test_joint_work_has_the_narrowest_listing_of_its_owners(scenario, lists_site, naming, listing):
    share(scenario, OLD)
    scenario.open()
    scenario.sign(0)
    scenario.sign(1, consents=CONSENTS | {"naming": naming or "public"})
    if naming is None:
        scenario.withdraw(1)
    assert export_listings(lists_site) == {OLD.title: [listing, listing]}
