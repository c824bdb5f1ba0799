"""A code page that is sent twice, or shortly before the deadline."""

from copy import copy
from datetime import timedelta

import pytest

from tests.support.factories import configure
from tests.support.queued_mail import find_last
from tests.support.scenarios.office import JANE, circulate
from tests.support.scenarios.ways_in import RECORDED

GUESSES = "throttle WHERE key LIKE '%guess%' AND count > 0"


def send_twice(person, label, *, is_response_lost):
    """Send the code page with the latest code, and return the result of sending it again."""
    code, cookie = find_last(JANE, r"(?m)^\s*(\d{6,10})\s*$"), person.client.get_cookie("rensho").value
    first = copy(person).press(label, email_code=code)
    if is_response_lost:
        person.client.set_cookie("rensho", cookie)
    assert person.press(label, email_code=code).path == first.path
    assert person.status == 200
    return person


@pytest.mark.parametrize("is_response_lost", [True, pytest.param(False, marks=pytest.mark.variation)])
def test_repeated_confirmation_shows_the_receipt_and_is_no_guess(acme, is_response_lost):
    acme.send()
    jane = acme.browse_as()
    jane.open(jane.link).approve()
    assert RECORDED in send_twice(jane, "Confirm and sign", is_response_lost=is_response_lost).text
    assert acme.count("signoff") == 1
    assert acme.count(GUESSES) == acme.count("signature_request WHERE wrong_codes > 0") == 0


def test_used_code_and_its_form_open_nothing_in_another_browser(acme):
    acme.send()
    jane, adviser = acme.browse_as(), acme.browse_as()
    adviser.open(jane.link).approve()
    jane.open(jane.link).approve()
    adviser.show(jane.response)
    assert RECORDED in jane.enter_code("Confirm and sign").text
    assert "incorrect or has expired" in adviser.enter_code("Confirm and sign").text
    assert acme.count("signature_request WHERE wrong_codes = 1") == 1


@pytest.mark.variation
def test_repeated_confirmation_adds_a_comment_once(acme):
    circulate(acme.office)
    jane = acme.browse_as()
    jane.open(jane.link).press("Add comment", comment="Say which fees.")
    assert "Say which fees." in send_twice(jane, "Confirm and send", is_response_lost=True).text
    assert acme.count("letter_comment") == 1


@pytest.mark.variation
@pytest.mark.parametrize("is_response_lost", [True, False])
def test_repeated_sign_in_code_is_no_guess(acme, is_response_lost):
    acme.send()
    jane = acme.browse_as().open(f"/rounds/{acme.round.id}/sign").press("Email me a code", email=JANE)
    assert send_twice(jane, "Sign in", is_response_lost=is_response_lost).has_field("naming")
    assert acme.count(GUESSES) == 0


@pytest.mark.variation
def test_repeated_invitation_code_is_no_guess(acme):
    configure(assurance="strict")
    acme.send()
    jane = acme.browse_as()
    jane.open(jane.link).follow("Set up your account").press("Email me a code")
    assert send_twice(jane, "Continue", is_response_lost=True).has_field("password")
    assert acme.count(GUESSES) == acme.count("invitation WHERE wrong_codes > 0") == 0


def test_code_page_gives_the_deadline_only_in_its_last_hour(acme):
    acme.send()
    jane, notice = acme.browse_as(), "Enter the code before the deadline"
    assert notice not in jane.open(jane.link).approve().text
    acme.clock.move_to(acme.round.deadline - timedelta(minutes=5))
    assert notice in jane.open(jane.link).approve().text
    assert notice in jane.open(jane.link).text  # The code page is restored.
