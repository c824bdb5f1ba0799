"""Members join later, withdraw, or have their name taken off; the letter itself stays as it is."""

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.core.errors import Conflict, ValidationError
from portal.dashboard.progress import get_current_letter
from portal.drafting import corrections
from portal.drafting import service as drafting
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.issuance import service as issuance
from portal.letters.verification import service as verification
from portal.signoffs import service as signoffs
from tests.application.rows import insert
from tests.application.small_app import client_of
from tests.lib.pdf.poppler import extract_pdf_text, strip_whitespace
from tests.signoffs.stage import AT, DEADLINE


def on_the_roll(stage):
    lines = db.read(lambda session, _act: signoffs.get_roll(session, stage.round.id), stage.staff)
    return sorted(stage.member_ids.index(line.member_id) for line in lines)


@pytest.mark.integration
def test_who_joins_signs_the_same_text_to_the_same_addressee_and_counts_once(issued):
    stage = issued.stage
    other = {
        "title": {"en": "x"},
        "addressee": {"names": {"en": "Other"}},
        "summary": {},
        "order_rule": "gojuon",
    }
    db.run(campaigns.update_campaign, stage.staff, campaign_id=stage.campaign_id, **other)
    stage.withdraw(2)
    assert issued.begins() == issued.begins()
    second = issued.voted(3, 4)
    assert on_the_roll(stage) == [3, 4, 5]
    was, now = (one.editions[1].projection for one in (issued.letter, second))
    assert (now["revision"]["digest"], now["addressee"]) == (was["revision"]["digest"], was["addressee"])
    printed = strip_whitespace(extract_pdf_text(issued.house.files.get(second.editions[1].file_digest)))
    assert strip_whitespace("joining: 2. Withdrawn so far: 1. Total as of this supplement: 4.") in printed
    assert "Company4" not in printed
    # The public learns no more of a supplement than that there is one, until it is published after its letter.
    assert (issued.told("addressee").total, issued.told().total) == (4, 2)
    with pytest.raises(Conflict, match="contains the text of that letter"):
        issued.does(letters.publish_issue, issue_id=second.id)
    issued.does(letters.publish_issue)
    issued.does(letters.publish_issue, issue_id=second.id)
    assert [names["en"] for names in issued.told().backers] == ["Company 0, Inc.", "Company 3, Inc."]
    stage.withdraw(3)
    assert issued.told().total == 3
    with pytest.raises(Conflict, match="the original letter"):
        issued.does(supplements.start_supplement, issue_id=second.id)
    issued.begins()
    stage.open("1")
    assert on_the_roll(stage) == [5]
    issued.does(letters.withdraw_issue, issue_id=second.id, reason="A slip.")
    assert issued.told().total == 2


def test_a_supplement_takes_no_other_words_and_asks_nobody_twice(served):
    _app, issued = served
    stage, letter_id = issued.stage, issued.begins()
    with pytest.raises(Conflict, match="must use the same text"):
        db.run(drafting.save_texts, stage.staff, letter_id=letter_id, texts={"en": "# x"}, versions={"en": 1})
    text = db.read(drafting.parse_working_copy, stage.staff, letter_id=letter_id)
    with pytest.raises(Conflict, match="must use the same text"):
        db.run(
            corrections.publish_editorial_revision,
            stage.staff,
            letter_id=letter_id,
            document=text,
            note="A comma.",
        )
    theirs = [db.read(get_current_letter, issued.member(n), stage.campaign_id).id for n in (0, 3)]
    assert theirs == [issued.letter.letter_id, letter_id]
    with db.transaction() as session:
        insert(session, "member_merged", member_id=stage.member_ids[0], into_id=stage.member_ids[5])
    stage.staff = stage.at(stage.staff, AT.replace(year=2040))  # the demands were due long ago
    stage.open("1", deadline=DEADLINE.replace(year=2040))
    assert on_the_roll(stage) == [3, 4]


def test_nobody_joins_a_letter_that_no_longer_stands(served):
    _app, issued = served
    letter_id = issued.begins()
    issued.carried(3)
    issued.does(letters.withdraw_issue, reason="Settled.")
    with pytest.raises(Conflict, match="no longer in effect"):
        db.run(issuance.reserve_issue, issued.stage.staff, letter_id=letter_id, house=issued.house)
    with pytest.raises(Conflict, match="no longer in effect"):
        issued.begins()


def test_entries_are_made_once_and_name_nobody_who_is_hidden(issued):
    enter = supplements.add_notice
    with pytest.raises(Conflict, match="no withdrawals to record"):
        issued.does(enter, kind="withdrawal", text={})
    for text in ({"en": " "}, {"en": "Company 1, Inc. erred."}, {"ja": "株式会社第4社"}, {"en": "x" * 2001}):
        with pytest.raises(ValidationError):
            issued.does(enter, kind="correction", text=text)
    right = {"en": "Company 0, Inc. is spelt with 100 % capitals."}
    issued.does(enter, kind="correction", text=right)
    issued.stage.withdraw(1)
    issued.does(enter, kind="withdrawal", text={})
    for kind in ("correction", "withdrawal"):
        with pytest.raises(Conflict):
            issued.does(enter, kind=kind, text=right)
    checked = verification.check_upload(
        issued.house.files.get(issued.letter.editions[1].file_digest), house=issued.house
    )
    assert right["en"] in "\n".join(checked.lines("ja"))
    told = checked.as_json("en")["since"]
    assert (told["members_now"], [one["kind"] for one in told["entries"]]) == (
        2,
        ["correction", "withdrawal"],
    )
    assert (
        verification.look_up_reference(issued.stage.staff, issued.letter.reference).sequel.sentences() == []
    )  # unpublished


def test_a_withdrawal_waits_on_the_desk_until_its_supplement_tells_the_addressee(served):
    app, issued = served
    issued.stage.withdraw(1)
    staff, here = client_of(app, issued.stage.staff), f"/issues/{issued.letter.id}"
    assert "has withdrawn its approval of" in staff.get("/").text
    assert "1 withdrawal has not yet been recorded in a supplement" in staff.get(f"{here}/supplements").text
    issued.does(supplements.add_notice, kind="withdrawal", text={})
    assert "has withdrawn its approval of" not in staff.get("/").text
    assert "Company 1, Inc." in staff.get(f"{here}/prepared/supplement").text


def test_a_name_is_taken_off_in_the_open(served):
    app, issued = served
    issued.does(letters.publish_issue)
    issued.does(supplements.withdraw_name, issued.member(0))
    for member in (0, 1, 3):  # has done so, was never public, has not signed
        with pytest.raises(Conflict, match="is not named on"):
            issued.does(supplements.withdraw_name, issued.member(member))
    assert (issued.told().total, len(issued.told("addressee").backers)) == (3, 3)
    issued.stage.withdraw(0)  # nor does that bring the name back
    for address in ("/letters/{}", "/verify/{}", "/letters/{}/press"):
        page = app.test_client().get(address.format(issued.letter.reference)).text
        assert "name has been removed from the public page" in page
        assert "Company 0" not in page
    told = app.test_client().get(f"/api/v1/letters/{issued.letter.reference}")
    assert (told.json["since"]["entries"][0]["kind"], "Company 0" in told.text) == ("unnaming", False)


def test_supplements_are_published_in_turn_replace_nothing_and_end_with_their_letter(served):
    app, issued = served
    issued.does(letters.publish_issue)
    second = issued.joined_by(3)
    issued.stage.staff = issued.stage.at(issued.stage.staff, AT.replace(minute=1))
    third = issued.joined_by(5)
    assert issued.does(letters.list_successors, issue_id=second.id) == ()
    with pytest.raises(Conflict, match="its members count towards"):
        issued.does(letters.publish_issue, issue_id=third.id)
    for one in (second, third):
        issued.does(letters.publish_issue, issue_id=one.id)
    issued.does(letters.withdraw_issue, reason="Settled.")
    assert (
        verification.look_up_reference(issued.stage.staff, third.reference).sequel.as_json()["members_now"]
        == 0
    )
    for end, status in (("", 200), ("/press", 303), ("/press-kit.zip", 409)):
        assert app.test_client().get(f"/letters/{third.reference}{end}").status_code == status
