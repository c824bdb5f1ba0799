"""Exhibits are stored by digest, numbered once and readable by participants. Damaged files are not served."""

import io
import threading
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.digest import digest_bytes
from portal.core.errors import Forbidden, NotFound, ValidationError
from portal.evidence import service as evidence
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.evidence import add
from tests.support.factories import AT
from tests.support.html_checks import page, text_of
from tests.support.works.sample_lists import make_works_scenario

pytestmark = pytest.mark.both_databases


# --- the store ------------------------------------------------------------------------------------


def test_file_store_returns_the_bytes_and_stores_duplicates_once(files):
    digest = files.put(b"video")
    assert digest == digest_bytes(b"video") == files.put(b"video")
    assert files.get(digest) == b"video"
    assert len([path for path in files.backend.path.rglob("*") if path.is_file()]) == 1


@pytest.mark.asvs("5.3.2")
def test_damaged_missing_or_invalid_digest_raises_not_found(files):
    digest = files.put(b"video")
    (path,) = [path for path in files.backend.path.rglob("*") if path.is_file()]
    path.chmod(0o600)
    path.write_bytes(b"vide0")
    with pytest.raises(NotFound, match="damaged"):
        files.get(digest)
    path.unlink()
    with pytest.raises(NotFound, match="missing"):
        files.get(digest)
    for name in ("", "sha256:", "sha256:../../etc/passwd", "sha256:" + "g" * 64, "sha256:" + "A" * 64):
        with pytest.raises(NotFound):
            files.get(name)


def test_concurrent_puts_of_the_same_file_all_succeed(files):
    data, digests = b"x" * 500_000, []
    barrier = threading.Barrier(8)

    def put():
        barrier.wait()
        digests.append(files.put(data))

    threads = [threading.Thread(target=put) for _ in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert set(digests) == {digest_bytes(data)}
    assert len(digests) == 8
    assert files.get(digests[0]) == data


# --- exhibits -------------------------------------------------------------------------------------


@pytest.mark.variation
def test_exhibits_are_numbered_in_order_logged_and_cannot_be_renumbered(works_scenario, files):
    first = add(works_scenario, files)
    second = add(
        works_scenario,
        files,
        data=b"other",
        url="https://product.example/1",
        prompt="a lighthouse",
        product="Fable Video 2",
        note={"ja": "灯台"},
    )
    assert (first.number, second.number, second.sha256, second.size) == (1, 2, digest_bytes(b"other"), 5)
    assert db.read(evidence.list_exhibits, works_scenario.one, campaign_id=works_scenario.campaign_id) == (
        first,
        second,
    )
    with pytest.raises(sa.exc.DBAPIError, match="append-only"):
        db.run(lambda s, _a: s.execute(sa.text("UPDATE exhibit SET number = 9")), works_scenario.staff)
    kinds = db.read(
        lambda s, _a: list(s.scalars(sa.text("SELECT kind FROM log_entry"))), works_scenario.staff
    )
    assert kinds == ["evidence:exhibit:added"] * 2


@pytest.mark.parametrize(
    "changes",
    [{"title": {}}, {"title": {"en": " "}}, {"data": b""}, {"captured_at": AT + timedelta(minutes=1)}],
)
def test_exhibit_without_title_or_data_or_with_a_future_date_is_rejected(database, files, changes):
    scenario = make_works_scenario()
    with pytest.raises(ValidationError):
        add(scenario, files, **changes)
    assert db.read(lambda s, _a: evidence.load_exhibits(s, scenario.campaign_id), scenario.staff) == ()


def test_participants_can_read_exhibits_and_only_staff_can_add_them(works_scenario, files):
    exhibit = add(works_scenario, files)
    for actor in (works_scenario.one, works_scenario.staff):
        assert db.read(evidence.get_exhibit, actor, exhibit_id=exhibit.id) == exhibit
    for read in (
        lambda: db.read(evidence.get_exhibit, works_scenario.stranger, exhibit_id=exhibit.id),
        lambda: db.read(
            evidence.list_exhibits, works_scenario.stranger, campaign_id=works_scenario.campaign_id
        ),
        lambda: db.read(evidence.get_exhibit, works_scenario.asked, exhibit_id=exhibit.id),
        lambda: db.read(evidence.list_exhibits, works_scenario.asked, campaign_id=works_scenario.campaign_id),
        lambda: db.read(evidence.get_exhibit, works_scenario.staff, exhibit_id="0" * 32),
    ):
        with pytest.raises(NotFound):
            read()
    with pytest.raises(Forbidden):
        add(works_scenario, files, actor=works_scenario.one)


@pytest.mark.variation
def test_concurrently_added_exhibits_get_distinct_numbers(works_scenario, files):
    barrier = threading.Barrier(6)
    errors = []

    def add_one(n):
        barrier.wait()
        try:
            add(works_scenario, files, data=f"clip {n}".encode())
        except Exception as error:
            errors.append(error)

    threads = [threading.Thread(target=add_one, args=(n,)) for n in range(6)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert errors == []
    exhibits = db.read(
        lambda s, _a: evidence.load_exhibits(s, works_scenario.campaign_id), works_scenario.staff
    )
    assert [exhibit.number for exhibit in exhibits] == [1, 2, 3, 4, 5, 6]


# --- pages ----------------------------------------------------------------------------------------


@pytest.mark.asvs("3.2.1", "5.4.1")
def test_staff_upload_exhibits_and_only_participants_download_them_as_attachments(app):
    scenario = make_works_scenario()
    staff, participant, outsider = (
        client_with_new_seat(app, actor) for actor in (scenario.staff, scenario.one, scenario.stranger)
    )
    list_url = f"/campaigns/{scenario.campaign_id}/exhibits"
    assert "No exhibits yet." in text_of(page(participant.get(list_url).text))
    fields = {"title_en": "A <b>clip", "captured_at": "2026-11-01T10:00", "url": "https://product.example/1"}
    assert submit(staff, f"{list_url}/new", **fields).status_code == 422
    html_file = (io.BytesIO(b"<script>alert(1)</script>"), "page.html")
    assert submit(staff, f"{list_url}/new", **fields, work="Cloud Story", file=html_file).status_code == 303
    text = text_of(page(participant.get(list_url).text))
    assert "A <b>clip" in text
    assert "Related work: Cloud Story" in text
    (exhibit,) = db.read(lambda s, _a: evidence.load_exhibits(s, scenario.campaign_id), scenario.staff)
    assert exhibit.captured_at == datetime(
        2026, 11, 1, 1, 0, tzinfo=UTC
    )  # typed in the association's time zone
    response = participant.get(f"/exhibits/{exhibit.id}/file")
    assert response.data == b"<script>alert(1)</script>"
    assert response.mimetype == "application/octet-stream"
    assert response.headers["Content-Disposition"].startswith("attachment")
    assert outsider.get(f"/exhibits/{exhibit.id}/file").status_code == 404
    assert outsider.get(list_url).status_code == 404
    assert participant.get(f"{list_url}/new").status_code == 403


def test_removing_an_unknown_exhibit_raises_not_found(works_scenario):
    with pytest.raises(NotFound):
        db.run(evidence.remove_exhibit, works_scenario.staff, exhibit_id="0" * 32)
