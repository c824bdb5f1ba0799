"""The works list pages, including isolation between members."""

import io
import re
import zipfile

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns.models import Campaign
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.formats.spreadsheet import read_works_file
from portal.works.lists.uploads import discard_upload, save_upload
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.html_checks import page, text_of
from tests.support.workbooks import build_xlsx
from tests.support.works.sample_lists import MIST, ROCKET


def page_text(response) -> str:
    assert response.status_code == 200, response.text
    return text_of(page(response.text))


def upload(client, home, data: bytes, name="works.csv"):
    return submit(client, f"{home}/upload", on=home, file=(io.BytesIO(data), name))


CSV = "題名,種別,始期,備考\n霧の灯台守,テレビ,平成26年,再\n潮騒ロケット,テレビ,20x1,\n塩の道,映画,2013,\n".encode(
    "cp932"
)


@pytest.mark.variation
def test_member_can_upload_preview_fix_and_submit_works_list(app, works_scenario):
    client, home = (
        client_with_new_seat(app, works_scenario.one),
        f"/campaigns/{works_scenario.campaign_id}/works",
    )
    assert "No works yet." in page_text(client.get(home))
    response = upload(client, home, CSV)
    assert response.status_code == 303
    assert response.headers["Location"].endswith("/works/preview")
    preview = page_text(client.get(f"{home}/preview"))
    for expected in (
        "1 row has errors",
        "20x1",
        "Shift_JIS",
        "備考",
        "霧の灯台守",
        "塩の道",
    ):
        assert expected in preview
    assert "is awaiting your confirmation" in page_text(client.get(home))
    assert "0 works" in page_text(client.get(home))
    assert submit(client, f"{home}/confirm", on=f"{home}/preview", do="").status_code == 303
    assert client.get(f"{home}/preview").status_code == 200
    upload_id = re.search(r'name="shown"[^>]*value="([^"]+)"', client.get(f"{home}/preview").text).group(1)
    assert (
        submit(client, f"{home}/confirm", on=f"{home}/preview", do="replace", shown=upload_id).status_code
        == 303
    )
    text = page_text(client.get(home))
    assert "Your list now has 2 works." in text
    assert "塩の道" in text
    assert client.get(f"{home}/preview").location == home

    assert "1 uploaded row has errors." in text
    row_url = f"{home}/mend/1"
    assert "“20x1” is not a valid date." in page_text(client.get(row_url))
    version = re.search(r'name="version"[^>]*value="(\d+)"', client.get(row_url).text).group(1)
    fields = {
        "title": "潮騒ロケット",
        "kind": "tv",
        "published": "2021",
        "since": "",
        "consent": "",
        "identifiers": "ISBN 978-4-08-872509-4",
    }
    rejected = submit(client, row_url, version=version, **fields)
    assert rejected.status_code == 422
    assert "incorrect check digit" in rejected.text
    assert "潮騒ロケット" in rejected.text  # nothing typed is lost
    fields["identifiers"] = "ISBN 978-4-08-872509-3\nDOI 10.1000/x"
    assert submit(client, row_url, version=version, **fields).status_code == 303
    assert client.get(row_url).status_code == 404
    assert "978-4-08-872509-3" in page_text(client.get(f"{home}?q=潮騒"))
    edit = client.get(f"{home}/rows/2")
    assert "DOI 10.1000/x" in edit.text
    assert (
        submit(
            client, f"{home}/rows/1/delete", on=f"{home}/rows/1", version=str(int(version) + 1)
        ).status_code
        == 303
    )
    assert client.get(f"{home}/rows/1").status_code == 404

    assert submit(client, f"{home}/submit", version="3").status_code == 422
    form = client.get(f"{home}/submit").text
    version = re.search(r'name="version"[^>]*value="(\d+)"', form).group(1)
    assert submit(client, f"{home}/submit", version=version, consent="public").status_code == 303
    text = page_text(client.get(home))
    assert "2 works submitted (submission 1)." in text
    assert "To edit it, ask the association" in text
    submission = works_scenario.list(works_scenario.one).submission
    assert submission.digest in form  # the page showed the digest to be signed


def test_staff_can_return_submission_from_review_page(app, works_scenario):
    client, staff = (
        client_with_new_seat(app, works_scenario.one),
        client_with_new_seat(app, works_scenario.staff),
    )
    home = f"/campaigns/{works_scenario.campaign_id}/works"
    review = f"{home}/members/{works_scenario.one.member_id}"
    assert "Not submitted" in page_text(staff.get(home))
    works_scenario.fill(works_scenario.one, MIST)
    assert "No submissions yet." in page_text(staff.get(review))
    assert MIST.title not in staff.get(review).text
    submission = works_scenario.submit(works_scenario.one)
    assert MIST.title in page_text(staff.get(review))
    assert (
        submit(staff, f"{review}/return", on=review, submission=submission.id, reason="").status_code == 422
    )
    assert (
        submit(staff, f"{review}/return", on=review, submission=submission.id, reason="The year?").status_code
        == 303
    )
    assert "The year?" in page_text(client.get(home))
    works_scenario.fill(works_scenario.one, MIST, ROCKET)
    latest = works_scenario.submit(works_scenario.one)
    assert (
        submit(staff, f"{review}/return", on=review, submission=submission.id, reason="Old").status_code
        == 409
    )
    text = page_text(staff.get(review))
    assert "Submission 1, 1 work" in text
    assert ROCKET.title not in page_text(staff.get(f"{review}?submission={submission.id}"))
    assert staff.get(f"{review}?submission={'0' * 32}").status_code == 404
    assert submit(client, f"{review}/return", on=home, submission=latest.id).status_code == 403


@pytest.mark.variation
def test_downloaded_lists_can_be_reimported_and_are_private(app, works_scenario):
    client, staff = (
        client_with_new_seat(app, works_scenario.one),
        client_with_new_seat(app, works_scenario.staff),
    )
    home = f"/campaigns/{works_scenario.campaign_id}/works"
    rows = (WorkRow("=1+1", kind=WorkKind.tv), MIST)
    works_scenario.fill(works_scenario.one, *rows)
    for kind in ("csv", "xlsx"):
        response = client.get(f"{home}/works.{kind}")
        assert response.headers["Content-Disposition"] == f'attachment; filename="works.{kind}"'
        assert [row.title for row in read_works_file(response.data).rows] == ["=1+1", MIST.title]
    assert client.get(f"{home}/works.exe").status_code == 404
    assert read_works_file(client.get("/works/template.csv").data + b"x,A\r\n").rows[0].title == "A"
    submission = works_scenario.submit(works_scenario.one)
    file_url = f"{home}/members/{works_scenario.one.member_id}/submissions/{submission.id}.csv"
    assert [row.title for row in read_works_file(staff.get(file_url).data).rows] == ["=1+1", MIST.title]
    assert client_with_new_seat(app, works_scenario.other).get(file_url).status_code == 404


@pytest.mark.variation
@pytest.mark.parametrize(
    ("data", "name", "expected"),
    [
        (b"%PDF-1.7", "works.csv", "PDF files are not supported"),
        (b'Title\n"A\n', "works.csv", "(line 2, column 1)"),
        (b"PK\x03\x04", "works.xlsx", "damaged"),
    ],
)
def test_unreadable_upload_shows_error_and_leaves_list_unchanged(app, works_scenario, data, name, expected):
    works_scenario.fill(works_scenario.one, MIST)
    client, home = (
        client_with_new_seat(app, works_scenario.one),
        f"/campaigns/{works_scenario.campaign_id}/works",
    )
    response = upload(client, home, data, name)
    assert response.status_code == 422
    assert expected in text_of(page(response.text))
    assert MIST.title in response.text
    assert works_scenario.list(works_scenario.one).upload is None


@pytest.mark.variation
def test_xlsx_upload_can_be_previewed_and_discarded(app, works_scenario):
    client, home = (
        client_with_new_seat(app, works_scenario.one),
        f"/campaigns/{works_scenario.campaign_id}/works",
    )
    assert upload(client, home, build_xlsx([["題名", "年"], ["霧", 2014.0]]), "作品.xlsx").status_code == 303
    text = page_text(client.get(f"{home}/preview"))
    assert "2014" in text
    assert "作品.xlsx" in text
    assert submit(client, f"{home}/confirm", on=f"{home}/preview", do="discard").status_code == 303
    assert works_scenario.list(works_scenario.one).upload is None


CANARY = WorkRow("カナリア Canary", title_en="Canary song", code="canary-7")


@pytest.mark.variation
def test_no_page_shows_another_members_works(app, works_scenario):
    works_scenario.fill(works_scenario.one, CANARY)
    data = "題名\nカナリア Canary 2\n".encode()
    db.run(
        save_upload,
        works_scenario.one,
        **works_scenario.scope(works_scenario.one),
        file_name="canary.csv",
        data=data,
        result=read_works_file(data),
    )
    db.run(discard_upload, works_scenario.one, **works_scenario.scope(works_scenario.one))
    submission = works_scenario.submit(works_scenario.one)
    works_scenario.fill(works_scenario.other, ROCKET)
    home, owner_path = (
        f"/campaigns/{works_scenario.campaign_id}/works",
        f"members/{works_scenario.one.member_id}",
    )
    paths = [
        "",
        "?q=canary",
        "/preview",
        "/rows/1",
        "/rows/2",
        "/submit",
        "/works.csv",
        "/claims",
        f"/{owner_path}",
        f"/{owner_path}?submission={submission.id}",
        f"/{owner_path}/submissions/{submission.id}.csv",
        f"/members/{works_scenario.other.member_id}?submission={submission.id}",
        f"/members/{works_scenario.other.member_id}/submissions/{submission.id}.csv",
    ]
    clients = {
        actor.member_id: client_with_new_seat(app, actor)
        for actor in (works_scenario.other, works_scenario.asked, works_scenario.stranger)
    }
    for actor in (works_scenario.other, works_scenario.asked, works_scenario.stranger):
        client = clients[actor.member_id]
        for path in paths:
            text = client.get(home + path).text.casefold()
            assert "canary" not in text.replace("q=canary", "").replace('value="canary"', ""), path
            assert "カナリア" not in text, path
        assert client.get(f"{home}/{owner_path}").status_code == 404
        sheet = client.get(f"{home}/works.xlsx")
        assert sheet.status_code == 404 or b"anar" not in zipfile.ZipFile(io.BytesIO(sheet.data)).read(
            "xl/worksheets/sheet1.xml"
        )
    uninvited = clients[works_scenario.stranger.member_id]
    assert {uninvited.get(home + path).status_code for path in paths} == {404}


@pytest.mark.integration
def test_works_page_query_count_is_independent_of_list_size(app, works_scenario):
    client, home = (
        client_with_new_seat(app, works_scenario.one),
        f"/campaigns/{works_scenario.campaign_id}/works",
    )

    def count_queries(query: str) -> int:
        count: list[int] = []
        listener = lambda *_: count.append(1)  # noqa: E731
        sa.event.listen(db.get_database().read, "before_cursor_execute", listener)
        assert client.get(home + query).status_code == 200
        sa.event.remove(db.get_database().read, "before_cursor_execute", listener)
        return len(count)

    queries = ("", "?q=Work", "?sort=title&page=2", "?kind=tv")
    works_scenario.fill(works_scenario.one, *(WorkRow(f"Work {n}", kind=WorkKind.tv) for n in range(60)))
    count_queries("")  # warm the per-process caches
    baseline = [count_queries(query) for query in queries]
    works_scenario.fill(works_scenario.one, *(WorkRow(f"Work {n}", kind=WorkKind.tv) for n in range(2_000)))
    assert [count_queries(query) for query in queries] == baseline


@pytest.mark.variation
@pytest.mark.parametrize("is_statement", [False, True])
def test_import_and_duplicates_mention_recipients_only_for_a_letter(app, works_scenario, is_statement):
    if is_statement:
        statement = sa.update(Campaign).values(addressee={"names": {}})
        db.run(lambda session, _: session.execute(statement), works_scenario.staff)
    client, home = (
        client_with_new_seat(app, works_scenario.one),
        f"/campaigns/{works_scenario.campaign_id}/works",
    )
    upload(client, home, b"Title,Year,Listing\nMist,2014,recipients only\nMist,2014,public\nSalt,2015,maybe")
    preview = client.get(f"{home}/preview").text
    upload_id = re.search(r'name="shown"[^>]*value="([^"]+)"', preview)[1]
    submit(client, f"{home}/confirm", on=f"{home}/preview", do="replace", shown=upload_id)
    for text in (preview, client.get(f"{home}/doubles").text):
        assert "Mist" in text
        assert ("Recipients only" in text) is not is_statement


@pytest.mark.variation
def test_submitted_list_does_not_call_works_public_before_the_signer_agrees(app, works_scenario):
    works_scenario.submit_works(works_scenario.one, MIST)
    client = client_with_new_seat(app, works_scenario.one)
    assert "Public if the signer agrees" in client.get(f"/campaigns/{works_scenario.campaign_id}/works").text


@pytest.mark.variation
def test_unnamed_company_sees_its_works_as_withheld(app, works_scenario, monkeypatch):
    works_scenario.submit_works(works_scenario.one, MIST)
    choices = {works_scenario.one.member_id: {"naming": "unnamed", "listing": "public"}}
    monkeypatch.setattr("portal.works.views.base.load_choices", lambda *_args: choices)
    text = (
        client_with_new_seat(app, works_scenario.one)
        .get(f"/campaigns/{works_scenario.campaign_id}/works")
        .text
    )
    assert ("Withheld" in text, "Public if the signer agrees" in text) == (True, False)
