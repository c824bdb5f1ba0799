"""The correction pages: proposing, confirming the flagged changes and objecting."""

import re
from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.signoffs.corrections.edits import find_edit
from tests.support.scenario import CONSENTS, STRICT
from tests.support.scenarios.corrections import add_second_staff_user, texts


@STRICT
@pytest.mark.integration
def test_correction_is_proposed_confirmed_and_objected_to_through_pages(site):
    scenario, staff, now = site.scenario, site.scenario.staff, datetime.now(UTC)
    scenario.open("1/3", deadline=now + timedelta(days=14))
    scenario.sign(0)
    scenario.sign(1, consents={**CONSENTS, "corrections": False})
    vote, colleague = f"/rounds/{scenario.round.id}", add_second_staff_user(now)
    draft = f"/drafts/{scenario.letter_id}"
    offer = f"{draft}/edited?as=correction"

    def edit(old, new):
        changed = texts(scenario, lambda _code, text: text.replace(old, new))
        site.post(staff, f"{draft}/edit", **{f"text_{code}": text for code, text in changed.items()})
        return site.get(staff, offer)

    page = edit("do not oppose", "oppose")
    assert "Change involving a negative (such as “not”)" in page
    assert "Propose correction" not in page
    edit("do not oppose", "do not oppose nor hinder")
    shown = db.read(find_edit, staff, letter_id=scenario.letter_id).digest
    assert "Added text: “nor hinder”" in site.post(staff, offer, 422, shown=shown, reason="More.").text

    edit("repeatedly generated", "repeatedly created")
    site.post(staff, offer, reason="A comma.")
    assert "a colleague must confirm it" in site.get(staff, f"{vote}/correction")
    page = site.get(colleague, f"{vote}/correction")
    keys = re.findall(r'name="accepted" value="(\w+)"', page)
    assert len(keys) == 1
    options = {"page": f"{vote}/correction"}
    site.post(colleague, f"{vote}/correction/confirm", 422, **options)
    site.post(colleague, f"{vote}/correction/confirm", **options, accepted=keys, hours="2")
    [amendment] = scenario.now().amendments
    assert 'name="hours"' not in page
    assert amendment.object_until - amendment.at == timedelta(hours=48)  # Strict has no choice.

    consenting, refusing = site.member(0), site.member(1)
    assert "unless you object by" in site.get(consenting, f"{vote}/sign")
    assert "answer again below" in site.get(refusing, f"{vote}/sign")
    assert "was corrected after" not in site.get(site.member(2), f"{vote}/sign")
    assert "There are no corrections you can object to." in site.get(refusing, f"{vote}/object")
    site.post(consenting, f"{vote}/object", reason="Not ours.")
    assert "answer again below" in site.get(consenting, f"{vote}/sign")
    assert re.search(r"Outdated signatures</dt>\s*<dd>2", site.get(staff, vote))
