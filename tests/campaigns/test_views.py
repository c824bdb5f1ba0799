"""The pages of a campaign, clicked through."""

from tests.application.html_checks import page, text_of
from tests.application.small_app import client_of, client_with_new_seat, submit
from tests.campaigns.test_service import make_house


def shown(answer) -> str:
    assert answer.status_code == 200, answer.text
    return text_of(page(answer.text))


def test_staff_set_up_and_ask_and_a_member_joins(app):
    house = make_house()
    staff, one, other = (
        client_with_new_seat(app, house.staff),
        client_of(app, house.one),
        client_of(app, house.other),
    )
    assert "No campaigns yet." in shown(staff.get("/campaigns"))
    empty = submit(staff, "/campaigns/new", order_rule="gojuon")
    assert empty.status_code == 422
    made = submit(
        staff, "/campaigns/new", title_en="Fable Video 2", title_ja="動画生成モデル", addressee_en="Fable Systems Inc.", order_rule="gojuon",
    )  # fmt: skip
    assert made.status_code == 303
    home = made.headers["Location"].removesuffix("/invite")
    assert " required" not in staff.get(f"{home}/invite").text  # The browser must allow any subset.
    assert submit(staff, f"{home}/invite").status_code == 422
    assert submit(staff, f"{home}/invite", members=[house.one.member_id]).status_code == 303
    assert "Fable Systems Inc." in shown(staff.get(home))
    assert (
        "動画生成モデル" in shown(staff.get(f"{home}/edit"))
        or "動画生成モデル" in staff.get(f"{home}/edit").text
    )
    assert other.get(home).status_code == 404
    assert "Fable" not in other.get("/campaigns").text
    assert "Take part" in shown(one.get(home))
    assert submit(one, f"{home}/answer", on=home, answer="join").status_code == 303
    assert "Your company is taking part." in shown(one.get(home))
    assert submit(staff, f"{home}/stage", on=home, stage="letter").status_code == 303
    assert submit(staff, f"{home}/stage", on=home, stage="nowhere").status_code == 422
    assert "Joint letter" in shown(one.get(home))
    assert one.get(f"{home}/edit").status_code == 403


def test_a_member_does_not_see_who_else_was_asked(app):
    house = make_house()
    staff, one = client_with_new_seat(app, house.staff), client_of(app, house.one)
    made = submit(staff, "/campaigns/new", title_en="Case", addressee_en="X", order_rule="gojuon")
    home = made.headers["Location"].removesuffix("/invite")
    submit(staff, f"{home}/invite", members=[house.one.member_id, house.other.member_id])
    assert house.other.member_id in staff.get(home).text
    assert house.other.member_id not in one.get(home).text
