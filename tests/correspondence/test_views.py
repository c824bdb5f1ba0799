"""The correspondence pages of an issued letter, and the public pages of a published one."""

import io

import pytest
from flask import Flask

from portal import db
from portal.correspondence.models import DeliveryChannel
from portal.correspondence.service import prepare_delivery
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.correspondence.rows import (
    PROJECTION,
    SEALED,
    CorrespondenceFixture,
    create_correspondence_fixture,
    publish,
)
from tests.support.html_checks import page, text_of
from tests.support.signing import click


def page_text(response) -> str:
    assert response.status_code == 200, response.text
    return text_of(page(response.text))


def test_member_sees_confirmed_delivery_and_proof_but_not_staff_details(
    app: Flask, correspondence_rows: CorrespondenceFixture
) -> None:
    staff, signer = (
        client_with_new_seat(app, correspondence_rows.staff),
        client_with_new_seat(app, correspondence_rows.one),
    )
    url = f"/campaigns/{correspondence_rows.campaign_id}/correspondence"
    assert "has not been sent to its recipient yet" in page_text(staff.get(url))
    delivery = _prepare_delivery(
        correspondence_rows, DeliveryChannel.courier, "1 Example Street", note="by Hanako"
    )
    assert "Prepared" in page_text(staff.get(delivery))
    assert (
        submit(
            staff, f"{delivery}/dispatch", on=delivery, at="2026-12-01T10:00", tracking="123-456"
        ).status_code
        == 303
    )
    assert submit(staff, f"{delivery}/confirm", on=delivery, at="2999-01-01T10:00").status_code == 422
    assert submit(staff, f"{delivery}/confirm", on=delivery, at="").status_code == 422
    receipt = (io.BytesIO("受領".encode()), "受領書.pdf")
    assert (
        submit(staff, f"{delivery}/confirm", on=delivery, at="2026-12-02T10:00", proof=receipt).status_code
        == 303
    )
    text = page_text(signer.get(url))
    assert "Delivery confirmed" in text
    assert "123-456" in text
    assert "by Hanako" not in text
    assert signer.get(f"{delivery}/proof").status_code == 404
    click(staff, staff.get(url), "Share this file with members")
    proof = signer.get(f"{delivery}/proof")
    assert proof.data == "受領".encode()
    assert proof.headers["Content-Disposition"].startswith("attachment")
    assert proof.mimetype == "application/octet-stream"
    assert signer.get(delivery).status_code == 403


def _prepare_delivery(
    scenario: CorrespondenceFixture, channel: DeliveryChannel, to_text: str, note: str = ""
) -> str:
    """Prepare a delivery as the API does, and return the path of its page."""
    details = {"channel": channel, "to_text": to_text, "note": note}
    return f"/deliveries/{db.run(prepare_delivery, scenario.staff, issue_id=scenario.issue_id, **details).id}"


def test_failed_delivery_page_has_date_of_failure_label(
    app: Flask, correspondence_rows: CorrespondenceFixture
) -> None:
    staff = client_with_new_seat(app, correspondence_rows.staff)
    delivery = _prepare_delivery(correspondence_rows, DeliveryChannel.email, "x")
    submit(staff, f"{delivery}/dispatch", on=delivery, at="2026-12-01T10:00", tracking="1")
    assert (
        submit(staff, f"{delivery}/fail", on=delivery, at="2026-12-01T11:00", note="Returned.").status_code
        == 303
    )
    assert "Date of failure" in page_text(staff.get(delivery))


def test_inquiry_page_shows_the_answer_and_is_hidden_from_other_members(
    app: Flask, correspondence_rows: CorrespondenceFixture
) -> None:
    staff, author, other = (
        client_with_new_seat(app, actor)
        for actor in (correspondence_rows.staff, correspondence_rows.one, correspondence_rows.other)
    )
    form_path = f"/campaigns/{correspondence_rows.campaign_id}/inquiries/new"
    assert submit(author, form_path, text="Our hero.", url="javascript:alert(1)").status_code == 422
    created = submit(author, form_path, text="Our hero.", url="https://video.example/1")
    url = created.headers["Location"]
    assert other.get(url).status_code == 404
    assert "Our hero." not in page_text(
        other.get(f"/campaigns/{correspondence_rows.campaign_id}/correspondence")
    )
    assert submit(staff, f"{url}/forward", on=url).status_code == 303
    assert submit(staff, f"{url}/answer", on=url, answer="").status_code == 422
    assert submit(staff, f"{url}/answer", on=url, answer="They removed it.").status_code == 303
    assert "They removed it." in page_text(author.get(url))


@pytest.mark.variation
@pytest.mark.parametrize("who", ["declined", "stranger"])
def test_correspondence_pages_return_404_to_non_participants(
    app: Flask, correspondence_rows: CorrespondenceFixture, who: str
) -> None:
    client = client_with_new_seat(app, getattr(correspondence_rows, who))
    assert client.get(f"/campaigns/{correspondence_rows.campaign_id}/correspondence").status_code == 404
    assert client.get(f"/campaigns/{correspondence_rows.campaign_id}/inquiries/new").status_code == 404


# --- published letters ----------------------------------------------------------------------------


def test_unpublished_letter_is_not_listed_and_returns_404(
    app: Flask, correspondence_rows: CorrespondenceFixture
) -> None:
    anonymous = app.test_client()
    assert "No letters have been published yet." in page_text(anonymous.get("/letters"))
    for path in ("/letters/ABC-2026-0001", "/letters/ABC-2026-0001/letter.public.pdf", "/letters/none"):
        assert anonymous.get(path).status_code == 404


@pytest.mark.variation
def test_published_letter_is_public_in_both_languages_and_as_pdf(
    app: Flask, correspondence_rows: CorrespondenceFixture
) -> None:
    publish(app, correspondence_rows)
    anonymous = app.test_client()
    assert "ABC-2026-0001" in page_text(anonymous.get("/letters"))
    english = anonymous.get("/letters/ABC-2026-0001?in=en")
    text = page_text(english)
    assert "Stop." in text
    assert "35 signatories are not named publicly." in text
    assert "36 companies have signed" in text
    assert "株式会社髙橋映像" in text
    article = page(english.text).find(".//article")
    assert article is not None
    assert article.get("lang") == "en"
    japanese = page_text(anonymous.get("/letters/ABC-2026-0001?in=ja"))
    assert "停止すること。" in japanese
    assert "Stop." not in japanese
    assert anonymous.get("/letters/ABC-2026-0001?in=xx").status_code == 200
    pdf = anonymous.get("/letters/ABC-2026-0001/letter.public.pdf")
    assert (pdf.data, pdf.mimetype) == (SEALED["public"], "application/pdf")


def test_public_page_of_a_withdrawn_letter_shows_the_reason(
    app: Flask, correspondence_rows: CorrespondenceFixture
) -> None:
    publish(app, correspondence_rows, "withdrawn", "A name was wrong.")
    anonymous = app.test_client()
    text = page_text(anonymous.get("/letters/ABC-2026-0001"))
    assert "This letter has been withdrawn." in text
    assert "A name was wrong." in text
    assert "Withdrawn" in page_text(anonymous.get("/letters"))


@pytest.mark.variation
def test_public_page_renders_emphasis_footnotes_and_the_coalition_sentence(
    app: Flask, monkeypatch: pytest.MonkeyPatch
) -> None:
    blocks = [{"id": "p1", "kind": "paragraph", "text": "We *insist*.^[See Annex A.]"}]
    sections = [{"id": item, "heading": item, "blocks": blocks} for item in ("standing", "facts")]
    coalition = {
        "total": 36,
        "named": 1,
        "categories": [],
        "flagships": [{"names": {"en": "A & B"}, "works": []}],
    }
    monkeypatch.setitem(PROJECTION, "sections", {"en": sections, "ja": sections})
    monkeypatch.setitem(PROJECTION, "layout", 2)
    monkeypatch.setitem(PROJECTION, "coalition", coalition)
    publish(app, create_correspondence_fixture())
    response = app.test_client().get("/letters/ABC-2026-0001?in=en")
    assert response.text.count("<em>insist</em>") == 2
    assert (
        response.text.count(
            "This letter has been approved by 36 members of the association, among them A &amp; B."
        )
        == 1
    )
    assert response.text.index("among them A &amp; B") < response.text.index("facts</h2>")
    letter = next(item for item in page(response.text).iter("article"))
    assert {item.get("href") for item in letter.iter("a")} == {
        "#en-mark-1",
        "#en-mark-2",
        "#en-note-1",
        "#en-note-2",
    }
