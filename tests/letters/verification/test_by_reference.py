"""References are sequential and easy to guess, so a lookup reveals almost nothing until the letter is published."""

import re
from dataclasses import replace

import pytest
from flask import Flask

from portal import db
from portal.identity.rate_limits import LIMITS
from portal.letters import service
from tests.support.actors import make_actor
from tests.support.correspondence.rows import (
    PROJECTION,
    SEALED,
    CorrespondenceFixture,
    create_correspondence_fixture,
    publish,
)

REFERENCE = "ABC-2026-0001"
CONFIDENTIAL_TEXTS = ("Prompt Pictures", "Your video model", "Signatories", "36", "髙橋", "Takahashi")


@pytest.fixture
def self_sealed_rows(app: Flask, monkeypatch: pytest.MonkeyPatch) -> CorrespondenceFixture:
    monkeypatch.setitem(PROJECTION, "seal", {"self_made": True})
    return create_correspondence_fixture()


def find_entry():
    return db.read(lambda session, _actor: service.find_by_reference(session, REFERENCE), make_actor())


def extract_main(page: str) -> str:
    """Return the page's main element without hidden fields, since a random form token may contain “36”."""
    return re.sub(r'<input [^>]*type="hidden"[^>]*>', "", page.partition("<main")[2].partition("</main")[0])


@pytest.mark.variation
@pytest.mark.parametrize("path", [f"/verify/{REFERENCE}", f"/verify?reference={REFERENCE}"])
def test_lookup_of_an_unpublished_letter_shows_only_state_and_date(
    app: Flask, self_sealed_rows: CorrespondenceFixture, path: str
) -> None:
    entry = find_entry()
    assert (entry.reference, entry.state, entry.date, entry.is_published) == (
        REFERENCE,
        "sealed",
        "2026-12-01",
        False,
    )
    assert entry.projection is None
    response = app.test_client().get(path)
    assert response.status_code == 200
    page = extract_main(response.text)
    assert "Upload your PDF below to verify it." in page
    assert "2026-12-01" in page
    assert "does not prove that your copy" in page
    assert "ask the association for the original PDF" in page
    assert f"/letters/{REFERENCE}" not in page
    assert [word for word in CONFIDENTIAL_TEXTS if word in page] == []


@pytest.mark.variation
@pytest.mark.parametrize("path", [f"/verify/{REFERENCE}", f"/verify?reference={REFERENCE}"])
def test_lookup_of_a_published_letter_shows_addressee_and_subject(
    app: Flask, self_sealed_rows: CorrespondenceFixture, path: str
) -> None:
    publish(app, self_sealed_rows)
    assert find_entry().is_published
    page = extract_main(app.test_client().get(path).text)
    assert "Prompt Pictures Inc." in page
    assert "Your video model" in page
    assert f'href="/letters/{REFERENCE}"' in page


def test_reference_is_found_however_it_is_typed(app: Flask, self_sealed_rows: CorrespondenceFixture) -> None:
    client = app.test_client()
    for typed in ("abc-2026-0001.", "ａｂｃー２０２６ー０００１。", "ABC 2026 0001", "(ABC ‑ 2026−00 01)"):
        for path in (f"/verify/{typed}", f"/verify?reference={typed}"):
            page = extract_main(client.get(path).text)
            assert f">{REFERENCE}</h2>" in page
            assert [word for word in CONFIDENTIAL_TEXTS if word in page] == []
    for typed in ("ABC-2026-000", "ABC-2026-000_", "ー"):
        assert client.get(f"/verify/{typed}").status_code == 404


@pytest.mark.variation
def test_lookup_shows_the_withdrawal_reason_only_for_a_published_letter(
    app: Flask, self_sealed_rows: CorrespondenceFixture
) -> None:
    """The withdrawal itself is shown. Before publication, the reason requires the file."""
    import sqlalchemy as sa

    statement = "UPDATE letter_issue SET state = 'withdrawn', end_reason = 'Prompt Pictures agreed.'"
    db.run(lambda session, _actor: session.execute(sa.text(statement)), make_actor())
    assert find_entry().end_reason is None
    page = extract_main(app.test_client().get(f"/verify/{REFERENCE}").text)
    assert "This letter is no longer in effect." in page
    assert [word for word in CONFIDENTIAL_TEXTS if word in page] == []
    publish(app, self_sealed_rows, "withdrawn", "Agreed.")
    assert "Agreed." in app.test_client().get(f"/verify/{REFERENCE}").text


@pytest.mark.variation
def test_lookup_by_file_digest_reveals_an_unpublished_letter(
    app: Flask, self_sealed_rows: CorrespondenceFixture
) -> None:
    from portal.core.digest import digest_bytes

    digest = digest_bytes(SEALED["addressee"])
    entry = db.read(lambda session, _actor: service.find_by_digest(session, digest), make_actor())
    assert not entry.is_published
    assert entry.projection["subject"] == {"en": "Your video model", "ja": "動画生成モデルについて"}


def test_lookups_of_unknown_references_are_rate_limited(
    app: Flask, self_sealed_rows: CorrespondenceFixture, monkeypatch
) -> None:
    monkeypatch.setitem(LIMITS, "reference", (replace(LIMITS["reference"][0], free=2),))
    publish(app, self_sealed_rows)
    client = app.test_client()
    statuses = [client.get(f"/verify/ABC-2026-100{number}").status_code for number in range(6)]
    assert statuses[:2] == [404, 404]
    assert 429 in statuses
    assert client.get(f"/verify/{REFERENCE}").status_code == 200


def test_unknown_number_is_not_found_and_points_to_the_end_of_the_letter(app: Flask) -> None:
    """A finished PDF may have the association's own number at the top."""
    page = app.test_client().get("/verify", query_string={"reference": "全漬協発第12号"}).text
    assert "was not found. Check the verification line at the end of the letter." in page
    assert "Printed in the verification line at the end of the letter" in page
