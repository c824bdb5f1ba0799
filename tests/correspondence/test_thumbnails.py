"""The picture of an issued letter's first page has the permissions of its edition."""

import pytest

from portal.letters import service as letters
from portal.letters import supplements
from tests.support.app import client_of


@pytest.mark.integration
def test_thumbnail_is_served_to_exactly_those_who_may_download_the_edition(app_and_letter):
    app, issued = app_and_letter
    actors = (issued.scenario.staff, issued.member(0), issued.member(5))
    clients = [*(client_of(app, actor) for actor in actors), app.test_client()]
    public_page = f"/letters/{issued.letter.reference}"
    recipient_pdf = app.url_map.bind("localhost").build(
        "letters.download", {"issue_id": issued.letter.id, "edition": "addressee", "kind": "letter.pdf"}
    )
    for url in (recipient_pdf, f"{public_page}/letter.public.pdf"):
        for client in clients:
            assert client.get(f"{url}?thumbnail").status_code == client.get(url).status_code
    assert clients[0].get(f"{recipient_pdf}?thumbnail").mimetype == "image/webp"
    assert clients[2].get(f"{recipient_pdf}?thumbnail").status_code == 404

    issued.run(letters.publish_issue)
    assert clients[-1].get(f"{public_page}/letter.public.pdf?thumbnail").mimetype == "image/webp"
    assert "?thumbnail" in clients[-1].get(public_page).text
    issued.run(supplements.withdraw_name, issued.member(0))
    assert "?thumbnail" not in clients[-1].get(public_page).text
