"""The campaign pages."""

import pytest

from tests.support.app import client_of, client_with_new_seat
from tests.support.campaigns import create_actors
from tests.support.client import submit
from tests.support.factories import create_association
from tests.support.html_checks import page, text_of


def get_page_text(response) -> str:
    assert response.status_code == 200, response.text
    return text_of(page(response.text))


def create_campaign(staff, addressee: str) -> str:
    """Start a letter from the questionnaire, and return its campaign's path."""
    create_association()
    created = submit(staff, "/letters/new", start="template", addressee=addressee)
    return "/".join(created.location.split("/")[:3])


def test_staff_create_campaign_and_invited_member_joins_through_pages(app):
    actors = create_actors()
    staff, invited, uninvited = (
        client_with_new_seat(app, actors.staff),
        client_of(app, actors.member),
        client_of(app, actors.other_member),
    )
    url = create_campaign(staff, "Fable Systems Inc.")
    assert submit(staff, f"{url}/edit", title_en="", title_ja="", order_rule="gojuon").status_code == 422
    settings = {
        "title_en": "Fable Video 2",
        "title_ja": "動画生成モデル",
        "addressee_en": "Fable Systems Inc.",
    }
    assert submit(staff, f"{url}/edit", order_rule="gojuon", **settings).status_code == 303
    assert " required" not in staff.get(f"{url}/invite").text  # The browser must allow any subset.
    assert submit(staff, f"{url}/invite").status_code == 422
    assert submit(staff, f"{url}/invite", members=[actors.member.member_id]).status_code == 303
    assert "Fable Systems Inc." in get_page_text(staff.get(url, follow_redirects=True))
    assert (
        "動画生成モデル" in get_page_text(staff.get(f"{url}/edit"))
        or "動画生成モデル" in staff.get(f"{url}/edit").text
    )
    assert uninvited.get(url).status_code == 404
    assert "Fable" not in uninvited.get("/", follow_redirects=True).text
    assert "Do not take part" in get_page_text(invited.get(url))
    assert submit(invited, f"{url}/answer", on=url, answer="join").status_code == 303
    assert "Your company is taking part." in get_page_text(invited.get(url))
    assert submit(staff, f"{url}/stage", on=f"{url}/status", stage="letter").status_code == 303
    assert submit(staff, f"{url}/stage", on=f"{url}/status", stage="nowhere").status_code == 422
    assert "Joint letter" in get_page_text(invited.get(url))
    assert invited.get(f"{url}/edit").status_code == 403


@pytest.mark.variation
def test_member_cannot_see_other_invited_members(app):
    actors = create_actors()
    staff, client = client_with_new_seat(app, actors.staff), client_of(app, actors.member)
    url = create_campaign(staff, "X")
    submit(staff, f"{url}/invite", members=[actors.member.member_id, actors.other_member.member_id])
    assert actors.other_member.member_id in staff.get(url, follow_redirects=True).text
    assert actors.other_member.member_id not in client.get(url).text
