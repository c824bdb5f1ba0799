"""A letter prints its author's sender in each language, and its author's date if that is later."""

from dataclasses import replace
from datetime import date, timedelta
from zoneinfo import ZoneInfo

import lxml.html
import pypdfium2
import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import ValidationError
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting.imports.parts import Part
from portal.drafting.imports.reader import import_text
from portal.drafting.imports.service import copy_letter, record_source_lines
from portal.letters.preflight.service import check_deadlines
from portal.members.seats.service import add_seat_translation, end_seat
from portal.sending.drafts import create_letter
from portal.signoffs.countersigning.officer_names import load_officer, translate_officer
from portal.signoffs.rounds.frame import build_frame
from portal.signoffs.rounds.queries import list_letter_rounds
from tests.support.factories import add_seated_user
from tests.support.scenarios.office import LETTER
from tests.support.sending.staff_pages import open_review, press

JAPANESE_LINE = "理事長　李　三郎"


def start_letter(office, *, dated="", signed="Sam Lee\nChair"):
    """Replace the office's letter with one that has this date and typed signature."""
    text = LETTER.replace("# Harbour fees", f"{dated}\n\nRe: Harbour fees")
    imported = import_text(f"{text}\n\n{signed}".strip())
    addressee = {"names": {"en": "Ministry"}}
    office.letter = db.run(create_letter, office.staff, addressee=addressee, imported=imported)


def add_japanese_file(office, line=JAPANESE_LINE):
    office.add_translation("ja")
    lines = [(Part.letterhead, line)]
    db.run(lambda session, _actor: record_source_lines(session, office.letter.id, lines), office.staff)


def list_officer_values(page):
    return lxml.html.fromstring(page).xpath("//input[starts-with(@name, 'missing_name_japanese')]/@value")


def translate_as(office, entered=None):
    def translate(session, actor):
        letter = drafting.load_letter(session, office.letter.id)
        return translate_officer(session, load_officer(session, actor), letter, entered)

    return db.read(translate, office.staff)


def countersign_as(office, entered):
    officer = translate_as(office, entered)
    return officer.title["ja"], officer.names["ja"]


def add_other_chair(office, *, is_translated, left_days_ago=None):
    """Add Ida Moss, whose Japanese line is `JAPANESE_LINE`."""
    system = system_actor(office.staff.at)
    seat = add_seated_user(system, None, [Role.officer], "ida@ha.example", "Ida Moss", title={"en": "Chair"})

    def translate(session, _actor):
        add_seat_translation(session, seat.id, "japanese_name", original="Ida Moss", text="李 三郎")
        add_seat_translation(session, seat.id, "japanese_title", original="Chair", text="理事長")

    if is_translated:
        db.run(translate, system)
    if left_days_ago is not None:
        db.run(end_seat, replace(system, at=system.at - timedelta(days=left_days_ago)), seat_id=seat.id)


def read_preview(site, office):
    pdf = site.client(office.staff).get(f"/drafts/{office.letter.id}/preview.pdf").data
    return "".join(
        "".join(page.get_textpage().get_text_range().split()) for page in pypdfium2.PdfDocument(pdf)
    )


def get_frame(office):
    return db.fetch(list_letter_rounds, office.letter.id)[0].frame


def get_today(office):
    return office.staff.at.astimezone(ZoneInfo("Asia/Tokyo")).date()


def test_files_line_is_filled_in_previewed_and_stored_with_the_officer(office_site, office):
    start_letter(office)
    add_japanese_file(office, f"港湾協会\n{JAPANESE_LINE}")
    review = open_review(office_site)
    assert list_officer_values(review) == ["李　三郎", "理事長"]
    assert all(line in read_preview(office_site, office) for line in ("港湾協会理事長李三郎", "SamLeeChair"))
    assert countersign_as(office, {}) == ("Chair", "Sam Lee"), "nobody has confirmed the suggestion"
    press(office_site, review, 303, send="1")
    assert get_frame(office)["association"]["names"]["ja"] == "港湾協会"
    start_letter(office, signed="")
    office.add_translation("ja")
    assert list_officer_values(open_review(office_site)) == []
    assert countersign_as(office, {}) == ("理事長", "李　三郎")


@pytest.mark.parametrize(
    ("signed", "line"), [("", JAPANESE_LINE), ("Sam Lee\nChair", f"{JAPANESE_LINE}\n専務理事　森　葵")]
)
def test_line_that_may_be_another_persons_is_not_filled_in(office, signed, line):
    start_letter(office, signed=signed)
    add_japanese_file(office, line)
    assert countersign_as(office, None) == ("Chair", "Sam Lee")
    empty = {"japanese_name": "", "japanese_title": ""}
    with pytest.raises(ValidationError):
        countersign_as(office, empty)
    assert countersign_as(office, {**empty, "keeps_originals": "y"}) == ("Chair", "Sam Lee")


@pytest.mark.parametrize(
    ("signed", "is_translated", "left_days_ago"),
    [
        pytest.param("Ida Moss\nChair", True, 0, id="hand-over"),
        pytest.param("Sam Lee\nChair", True, 30, id="only the English file was updated"),
        pytest.param("", False, 0, id="she left after the upload"),
        pytest.param("Ida Moss\nChair\nSam Lee\nChair", False, None, id="both are named in English"),
        pytest.param("Max Roe\nChair", False, 30, id="a chair who never had an account"),
    ],
)
def test_another_officers_name_is_not_offered(office_site, office, signed, is_translated, left_days_ago):
    start_letter(office, signed="")
    lines = [(Part.letterhead, signed)]
    db.run(lambda session, _actor: record_source_lines(session, office.letter.id, lines), office.staff)
    add_japanese_file(office)
    add_other_chair(office, is_translated=is_translated, left_days_ago=left_days_ago)
    name = translate_as(office).translations["japanese_name"]
    assert (name.text, name.offers) == ("", [])
    assert "三郎" not in open_review(office_site)
    assert countersign_as(office, {"japanese_name": ""})[1] == "Sam Lee"


@pytest.mark.variation
def test_successor_is_offered_their_own_line_and_the_translated_title(office_site, office):
    start_letter(office, signed="Ida Moss\nChair")
    add_japanese_file(office, f"{JAPANESE_LINE}\n理事長　サム・リー")
    add_other_chair(office, is_translated=True, left_days_ago=0)
    assert list_officer_values(open_review(office_site)) == ["", "理事長"]
    lines = [(Part.letterhead, "Sam Lee\nChair")]
    db.run(lambda session, _actor: record_source_lines(session, office.letter.id, lines), office.staff)
    assert translate_as(office).translations["japanese_name"].offers == ["サム・リー"]
    assert countersign_as(office, {}) == ("Chair", "Sam Lee"), "nobody has confirmed the title"


def test_later_date_is_the_default_and_is_not_copied(office_site, office):
    day = get_today(office) + timedelta(days=12)
    start_letter(office, dated=f"Brussels, {day.day} {day:%B %Y}")
    review = open_review(office_site)
    assert f"{day.day}{day:%B%Y}" in read_preview(office_site, office)
    press(office_site, review, 303, send="1")
    assert date.fromisoformat(get_frame(office)["later_date"]) == day
    copy = db.run(
        copy_letter, office.staff, campaign_id=office.letter.campaign_id, letter_id=office.letter.id
    )
    assert "later_date" not in db.read(build_frame, office.staff, copy, ())


@pytest.mark.variation
def test_staff_can_choose_the_day_of_issue(office_site, office):
    start_letter(office, dated=str(get_today(office) + timedelta(days=12)))
    press(office_site, open_review(office_site), 303, send="1", letter_date="issue")
    assert "later_date" not in get_frame(office)


def test_todays_date_is_not_later(office):
    start_letter(office, dated=str(get_today(office)))
    assert office.review().later_date is None


def test_deadline_must_not_precede_the_later_date():
    record = {"date": "2027-01-08", "sections": {"en": [{"blocks": [{"deadline": "2027-01-15"}]}]}}
    assert not list(check_deadlines(record, date(2027, 1, 4)))
    assert list(check_deadlines({**record, "later_date": "2027-01-20"}, date(2027, 1, 4)))
