"""Pages show the address blocks that the letter will print, and show a replaced one before saving it."""

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.core.letter.address_blocks import list_block_lines
from tests.support.app import client_of
from tests.support.campaigns import ADDRESSEE, BLOCKS, change_recipient
from tests.support.client import Page
from tests.support.scenario import build_scenario


@pytest.fixture
def addressed(app):
    scenario = build_scenario(1)
    change_recipient(scenario.staff, scenario.campaign_id, **ADDRESSEE)
    return scenario


def read_fields(page):
    return Page(page).find_form("office_ja").values


def test_settings_show_a_replaced_block_before_saving_it(app, addressed):
    def load_blocks():
        return db.fetch(campaigns.load_campaign, addressed.campaign_id).addressee["blocks"]

    staff, path = client_of(app, addressed.staff), f"/campaigns/{addressed.campaign_id}/edit"
    assert staff.post(path, data=read_fields(staff.get(path)) | {"title_en": "Fees"}).status_code == 303
    page = staff.get(path)
    for office in ("総務部", "法務部"):  # A further change is shown again.
        page = staff.post(path, data=read_fields(page) | {"office_ja": office})
        assert (
            f'<b>In the Japanese text:</b></small><br><span lang="ja">港湾局<br>{office} 御中<br>'
            in page.text
        )
        assert load_blocks() == BLOCKS
    assert staff.post(path, data=read_fields(page)).status_code == 303
    assert load_blocks()["en"] == BLOCKS["en"]
    assert load_blocks()["ja"]["lines"][:2] == ["港湾局", "法務部 御中"]


def test_signer_sees_each_languages_block_and_copies(app, addressed):
    view = addressed.open()
    signer = client_of(app, addressed.signatories[addressed.member_ids[0]])
    page = signer.get(f"/rounds/{view.id}", follow_redirects=True).text
    for code, name in (("en", "English"), ("ja", "Japanese")):
        for lines in (list_block_lines(ADDRESSEE, code), BLOCKS[code]["cc"]):
            label = f"<small><b>In the {name} text:</b></small>"
            assert f'{label}<br><span lang="{code}">{"<br>".join(lines)}</span>' in page
