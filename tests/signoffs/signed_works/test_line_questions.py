"""The preview asks a signer or staff about a list's doubtful lines, and stores the answers."""

import io
import json
import zlib

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit.models import LogEntry
from portal.core.errors import Conflict
from portal.drafting.models import Comment
from portal.signoffs.answers.participation import adopt_upload
from portal.signoffs.signed_works.earlier_lists import provide_list
from portal.works.formats.spreadsheet import read_works_file
from portal.works.lists.service import get_draft_works
from portal.works.lists.uploads import get_upload_preview
from portal.works.models import Upload
from tests.signoffs.views.browsing import Tab
from tests.support.scenario import build_scenario, start_of_minute
from tests.support.scenarios.voting_site import Site
from tests.support.signing import read_submission
from tests.support.signoffs.requests import open_vote, send_request

REMARK = "We will send the rest next week"
REQUEST = "Please do not publish the last one"
SHEET = f"Title\nFog\nProject Nine\n{REQUEST}\nWren (confidential)\nN/A\n"


@pytest.fixture
def site(app):
    site = Site(app, open_vote(build_scenario(at=start_of_minute())))
    send_request(site.scenario)
    return site


def scope(site):
    return {"campaign_id": site.scenario.campaign_id, "member_id": site.scenario.member_ids[0]}


def upload(page, text):
    return page.press("Upload", file=(io.BytesIO(text.encode()), "works.csv"))


def upload_as_company(site, text):
    client = site.client(site.member(0))
    return upload(Tab(client, client.get(f"/rounds/{site.scenario.round.id}/works")), text)


def answer(page, button, answers=None):
    """Press a button after giving the *answers*, by the text of each line or title."""
    controls = page.html.xpath("//*[@id='line-questions']//input[@checked or @type='hidden']")
    fields = {control.name: control.get("value") for control in controls}
    for text, value in (answers or {}).items():
        path = "//fieldset[legend=$text]//input/@name | //input[@id=//label[.=$text]/@for]/@name"
        fields[page.html.xpath(path, text=text)[0]] = value
    action, values = read_submission(page.page, button)
    response = page.client.post(action, data=values | fields)
    if response.status_code == 307:  # Unlike a browser, the test client would not send the form again.
        response = page.client.post(response.location, data=values | fields)
    return page.open(response.location) if response.location else Tab(page.client, response)


def get_listings(site):
    return {row.title: row.consent for row in db.read(get_draft_works, site.member(0), **scope(site))}


def list_comments():
    return db.fetch(lambda session: session.scalars(sa.select(Comment.text)).all())


@pytest.mark.both_databases
def test_list_waits_for_its_answers_which_are_not_asked_for_again(site):
    page = upload_as_company(site, SHEET)
    assert not page.html.xpath("//*[@id='line-questions']//input[@checked]")
    assert "Submit this list" not in page.text
    shown = db.read(get_upload_preview, site.member(0), **scope(site)).upload.id
    with pytest.raises(Conflict, match="Answer the questions"):
        db.run(adopt_upload, site.member(0), letter_id=site.scenario.letter_id, upload_id=shown)

    page = answer(page, "Leave them out", {"Wren (confidential)": "list", "Project Nine": "withhold"})
    answer(page, "Submit this list")
    expected = {"Fog": None, "Project Nine": "withheld", "Wren (confidential)": None}
    assert (get_listings(site), list_comments()) == (expected, [])

    upload_as_company(site, SHEET).press("Submit this list")
    assert get_listings(site) == expected


@pytest.mark.integration
def test_answer_that_was_changed_but_not_saved_is_previewed_first(site):
    page = answer(upload_as_company(site, SHEET), "List them")
    page = answer(page, "Submit this list", {"Wren (confidential)": "withhold"})
    assert get_listings(site) == {}
    answer(page, "Submit this list")
    assert get_listings(site)["Wren (confidential)"] == "withheld"


@pytest.mark.integration
def test_earlier_restriction_needs_no_question(site):
    upload_as_company(site, "Title,Listing\nWren (confidential),withheld\n").press("Submit this list")
    page = upload_as_company(site, "Title\nFog\nWren (confidential)\n")
    assert not page.html.xpath("//*[@id='line-questions']")
    page.press("Submit this list")
    assert get_listings(site) == {"Fog": None, "Wren (confidential)": "withheld"}


@pytest.mark.integration
def test_left_out_remarks_reach_staff_once(site):
    for text, button in [
        (f"Title\nFog\n{REMARK}\nN/A\n", "Submit this list"),
        (f"Title\nDew\n{REMARK}\nOur backlist is attached\nNone\n", "Update list"),
    ]:
        answer(answer(upload_as_company(site, text), "Leave them out"), button)
        open_path = f"/rounds/{site.scenario.round.id}/works"
        site.post(site.member(0), open_path, do="edit")
    assert sorted(list_comments()) == ["Our backlist is attached", REMARK]
    assert list(get_listings(site)) == ["Fog", "Dew"]


@pytest.mark.integration
def test_upload_that_was_stored_without_questions_opens(site):
    page = upload_as_company(site, "Title\nFog\n")

    def remove_questions(session, _actor):
        row = session.scalars(sa.select(Upload)).one()
        content = json.loads(zlib.decompress(row.content))
        del content["doubts"]
        row.content = zlib.compress(json.dumps(content).encode())

    db.run(remove_questions, site.member(0))
    page.open(page.path).press("Submit this list")
    assert get_listings(site) == {"Fog": None}


def test_staff_record_that_the_company_said_to_list_a_marked_line(site):
    text = "Title\nFog\nWren (confidential)\nN/A\n"
    result = read_works_file(text.encode())
    with pytest.raises(Conflict, match="Answer the questions"):
        db.run(provide_list, site.scenario.staff, **scope(site), rows=result.rows, doubts=result.doubts)

    client = site.client(site.scenario.staff)
    path = "/campaigns/{campaign_id}/works/members/{member_id}/add".format(**scope(site))
    page = upload(Tab(client, client.get(path)), text)
    page = answer(page, "List them", {"N/A": "omit"})
    assert "Submit this list" not in page.text
    answer(answer(page, "Continue", {"Wren (confidential)": "cleared"}), "Submit this list")
    assert get_listings(site) == {"Fog": None, "Wren (confidential)": None}
    kinds = db.fetch(lambda session: session.scalars(sa.select(LogEntry.kind)).all())
    assert kinds.count("works:list:cleared") == 1
