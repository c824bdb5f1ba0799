"""An annex keeps its letter, and Review asks once if a change gives a cited annex another."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.models import Campaign
from portal.evidence import service as evidence
from portal.letters.record.presentation import describe_presentation
from tests.support.sending.staff_pages import open_review, press

CHECKBOX = 'name="accept_moved_annexes"'


def add_exhibit(app, office):
    return db.run(
        evidence.add_exhibit,
        office.staff,
        campaign_id=office.letter.campaign_id,
        title={"en": "A clip"},
        captured_at=office.staff.at,
        data=b"clip",
        file_name="clip.mp4",
        files=app.extensions["rensho-installation"].files,
    )


def collect_works(office, collects_works):
    campaign = db.read(campaigns.get_campaign, office.staff, office.letter.campaign_id)
    unchanged = {key: getattr(campaign, key) for key in ("title", "addressee", "summary", "order_rule")}
    db.run(
        campaigns.update_campaign,
        office.staff,
        campaign_id=campaign.id,
        collects_works=collects_works,
        **unchanged,
    )


def keep_exhibits_first(office):
    db.run(
        lambda session, _actor: session.execute(sa.update(Campaign).values(exhibits_first=True)), office.staff
    )


def test_works_stay_annex_a_when_an_exhibit_is_added(app, office_site, office):
    collect_works(office, True)
    office.edit("the fees", "the fees for the charts in Annex A")
    add_exhibit(app, office)
    assert CHECKBOX not in open_review(office_site)
    assert describe_presentation(office.send().frame, "UTC")["presentation"]["works_first"]


@pytest.mark.variation
def test_case_that_had_an_exhibit_at_the_upgrade_keeps_its_order(app, office):
    collect_works(office, True)
    add_exhibit(app, office)
    keep_exhibits_first(office)
    assert "works_first" not in describe_presentation(office.send().frame, "UTC")["presentation"]


@pytest.mark.variation
def test_review_asks_once_when_collecting_works_moves_the_cited_exhibits(app, office_site, office):
    collect_works(office, False)
    office.edit("the fees", "the fees in Annex A")
    add_exhibit(app, office)
    collect_works(office, True)
    page = press(office_site, open_review(office_site), 422, send="1", message="Thank you.")
    assert all(part in page for part in (CHECKBOX, "is now “Annex B (Exhibits)”", "Thank you."))
    assert office.column("SELECT id FROM round") == []
    press(office_site, page, 303, send="1", accept_moved_annexes="y")
    office.edit("Please keep", "Kindly keep")
    assert CHECKBOX not in open_review(office_site)


@pytest.mark.variation
def test_review_asks_until_the_citation_follows_a_removed_exhibit(app, office_site, office):
    collect_works(office, True)
    keep_exhibits_first(office)
    exhibit = add_exhibit(app, office)
    office.edit("the fees", "the fees in Annex B")
    assert CHECKBOX not in open_review(office_site)
    db.run(evidence.remove_exhibit, office.staff, exhibit_id=exhibit.id)
    assert "is now “Annex A (Schedule of Works)”" in open_review(office_site)
    office.edit("Annex B", "Annex A")
    assert CHECKBOX not in open_review(office_site)


@pytest.mark.parametrize("has_exhibit", [True, pytest.param(False, marks=pytest.mark.variation)])
def test_review_offers_to_collect_the_works_that_the_text_cites(app, office_site, office, has_exhibit):
    collect_works(office, False)
    office.edit("the fees", "the fees for the works listed in Annex A")
    if has_exhibit:
        add_exhibit(app, office)
    page = press(office_site, open_review(office_site), 422, send="1", message="Thank you.")
    assert all(part in page for part in (CHECKBOX, "works lists are not collected", 'name="collect_works"'))
    assert page.count("works lists are not collected") == 1
    page = press(office_site, page, 200, collect_works="1", message="Thank you.")
    assert CHECKBOX not in page
    assert "Thank you." in page
    press(office_site, page, 303, send="1")
    assert db.fetch(campaigns.load_campaign, office.letter.campaign_id).collects_works


@pytest.mark.variation
def test_review_asks_once_about_each_missing_annex(office_site, office):
    collect_works(office, False)
    office.edit("the fees", "the fees in Annex A")
    press(
        office_site,
        press(office_site, open_review(office_site), 422, send="1"),
        303,
        send="1",
        accept_moved_annexes="y",
    )
    office.edit("Please keep", "Kindly keep")
    assert CHECKBOX not in open_review(office_site)
    office.edit("Annex A", "Annex A and Annex B")
    page = open_review(office_site)
    assert CHECKBOX in page
    assert 'name="collect_works"' not in page  # The setting cannot change during signing.


@pytest.mark.variation
def test_missing_annex_does_not_stop_a_send_outside_review(office):
    collect_works(office, False)
    office.edit("the fees", "the fees for the works listed in Annex A")
    assert office.send().state == "open"
