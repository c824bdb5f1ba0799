"""A reference is counted up, so anyone can type it: before the letter is published it tells next to nothing."""

import re
from dataclasses import replace

import pytest
from flask import Flask

from portal import db
from portal.identity.rate_limits import LIMITS
from portal.letters import service
from tests.conftest import make_act
from tests.correspondence.conftest import (
    PROJECTION,
    SEALED,
    CorrespondenceFixture,
    create_correspondence_fixture,
)
from tests.correspondence.test_views import publish

REFERENCE = "ABC-2026-0001"
BUSINESS = ("Prompt Pictures", "Your video model", "Approving members", "36", "髙橋", "Takahashi")


@pytest.fixture
def out(app: Flask, monkeypatch: pytest.MonkeyPatch) -> CorrespondenceFixture:
    monkeypatch.setitem(PROJECTION, "seal", {"self_made": True})
    return create_correspondence_fixture()


def found():
    return db.read(lambda session, _act: service.find_by_reference(session, REFERENCE), make_act())


def main_of(page: str) -> str:
    """Without hidden fields: the random token of a form may well hold a “36”."""
    return re.sub(r'<input [^>]*type="hidden"[^>]*>', "", page.partition("<main")[2].partition("</main")[0])


@pytest.mark.parametrize("address", [f"/verify/{REFERENCE}", f"/verify?reference={REFERENCE}"])
def test_before_it_is_published(app: Flask, out: CorrespondenceFixture, address: str) -> None:
    entry = found()
    assert (entry.reference, entry.state, entry.date, entry.is_published) == (
        REFERENCE, "sealed", "2026-12-01", False,
    )  # fmt: skip
    assert entry.projection == {}
    answer = app.test_client().get(address)
    assert answer.status_code == 200
    page = main_of(answer.text)
    assert "Upload your PDF below to verify it." in page
    assert "2026-12-01" in page
    assert "issued" in page
    assert [word for word in BUSINESS if word in page] == []


@pytest.mark.parametrize("address", [f"/verify/{REFERENCE}", f"/verify?reference={REFERENCE}"])
def test_once_it_is_published(app: Flask, out: CorrespondenceFixture, address: str) -> None:
    publish(app, out)
    assert found().is_published
    page = main_of(app.test_client().get(address).text)
    assert "Prompt Pictures Inc." in page
    assert "Your video model" in page


def test_withdrawn_before_it_was_published(app: Flask, out: CorrespondenceFixture) -> None:
    """That it no longer stands is said; why is for whoever holds the file."""
    import sqlalchemy as sa

    statement = "UPDATE letter_issue SET state = 'withdrawn', end_reason = 'Prompt Pictures agreed.'"
    db.run(lambda session, _act: session.execute(sa.text(statement)), make_act())
    assert found().end_reason is None
    page = main_of(app.test_client().get(f"/verify/{REFERENCE}").text)
    assert "This letter is no longer in effect." in page
    assert [word for word in BUSINESS if word in page] == []
    publish(app, out, "withdrawn", "Agreed.")
    assert "Agreed." in app.test_client().get(f"/verify/{REFERENCE}").text


def test_who_holds_the_file_sees_what_it_is(app: Flask, out: CorrespondenceFixture) -> None:
    from portal.core.digest import digest_bytes

    digest = digest_bytes(SEALED["addressee"])
    entry = db.read(lambda session, _act: service.find_by_digest(session, digest), make_act())
    assert not entry.is_published
    assert entry.projection["subject"] == {"en": "Your video model", "ja": "動画生成モデルについて"}


def test_numbers_cannot_be_tried_without_end(app: Flask, out: CorrespondenceFixture, monkeypatch) -> None:
    monkeypatch.setitem(LIMITS, "reference", (replace(LIMITS["reference"][0], free=2),))
    publish(app, out)
    client = app.test_client()
    answers = [client.get(f"/verify/ABC-2026-100{number}").status_code for number in range(6)]
    assert answers[:2] == [404, 404]
    assert 429 in answers
    assert client.get(f"/verify/{REFERENCE}").status_code == 200
