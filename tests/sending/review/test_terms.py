"""Review starts from the terms with which a letter was last sent or circulated."""

from datetime import date, timedelta

import lxml.html
import pytest
import time_machine

from portal import db
from portal.core.actor import system_actor
from portal.signoffs.models import Visibility
from portal.signoffs.rounds.closing import cancel_round, close_due_rounds
from portal.signoffs.rounds.extension import restrict_visibility
from tests.support.scenarios.office import list_rounds
from tests.support.sending.staff_pages import open_review, press, read_review_form, reopen_review

pytestmark = pytest.mark.variation

TERMS = {"abstentions": "ignored", "reservations": "hold", "visibility": "names"}
CUSTOM = {
    "threshold": "custom",
    "rule.kind": "all",
    "rule.1.kind": "must_include",
    "rule.1.members": "new-青空",
}


@pytest.mark.integration
@pytest.mark.parametrize("rule", [{"threshold": "unanimity"}, CUSTOM], ids=["preset", "custom"])
@pytest.mark.parametrize("omit_terms", [False, True])
def test_resent_letter_keeps_its_terms(office_site, office, rule, omit_terms):
    deadline = (office.staff.at + timedelta(days=5)).strftime("%Y-%m-%dT%H:%M")
    press(
        office_site,
        open_review(office_site),
        303,
        send="1",
        deadline=deadline,
        message="Thank you.",
        **TERMS,
        **rule,
    )
    counts_only = Visibility.counts
    db.run(restrict_visibility, office.staff, round_id=list_rounds(office)[0].id, visibility=counts_only)
    page = reopen_review(office_site)
    assert lxml.html.fromstring(page).xpath("//details[@open]/summary[.='Advanced']")
    omitted = {name: [] for name in [*TERMS, *rule]} if omit_terms else {}
    press(office_site, page, 303, send="1", note="Stronger.", **omitted)
    second, first = list_rounds(office)
    assert (second.rule, second.deadline, second.visibility) == (first.rule, first.deadline, counts_only)
    assert set(office.column("SELECT message FROM signature_request")) == {"Thank you."}


def test_status_offers_to_extend_or_end_after_a_missed_deadline(office_site, office):
    status = press(office_site, open_review(office_site), 303, send="1")
    later = list_rounds(office)[0].deadline + timedelta(days=10)
    with time_machine.travel(later):
        office_site.clients.clear()
        assert "Extend it or end signing" in office_site.get(office.staff, "/")
        close_due_rounds(system_actor(later))
        assert "The deadline passed without a quorum" in office_site.get(office.staff, status)
        assert office_site.client(office.staff).get(f"/drafts/{office.letter.id}/review").location == status
        assert f'value="{later + timedelta(days=7):%Y-%m-%d}T' in office_site.get(
            office.staff, f"{status}/deadline"
        )
        office_site.post(office.staff, f"{status}/close", page=status)
    assert list_rounds(office)[0].state == "lapsed"


@pytest.mark.integration
def test_terms_chosen_when_circulating_are_offered_for_the_vote(office_site, office):
    press(
        office_site,
        open_review(office_site),
        303,
        circulate="1",
        officers_needed="2",
        message="Thank you.",
        **TERMS,
        **CUSTOM,
    )
    page = office_site.get(office.staff, f"/drafts/{office.letter.id}/review")
    assert "Thank you.</textarea>" not in page
    assert "Your request for comments said: “Thank you.”" in page
    assert set(office.column("SELECT message FROM signature_request")) == {"Thank you."}
    (member_id,) = set(office.column("SELECT id FROM member")) - set(office.members.values())
    expected = {**TERMS, **CUSTOM, "officers_needed": "2", "rule.1.members": member_id}
    assert {name: read_review_form(page)[name][0] for name in expected} == expected


def test_deadline_that_is_too_close_is_replaced_with_a_notice(office_site, office):
    office.send(deadline=office.staff.at + timedelta(days=1), message="Sent through the API.")
    page = reopen_review(office_site)
    assert "has passed or is too close" in page
    assert "Sent through the API." in page
    press(office_site, page, 303, send="1", note="Stronger.")
    assert list_rounds(office)[0].deadline > office.staff.at + timedelta(days=12)


def test_review_defaults_to_terms_of_previous_round(office_site, office):
    view = office.send(rule="unanimity", visibility=Visibility.counts)
    db.run(cancel_round, office.staff, round_id=view.id, reason="Too early.")
    fields = read_review_form(office_site.get(office.staff, f"/drafts/{office.letter.id}/review"))
    assert (fields["threshold"], fields["visibility"]) == (["unanimity"], ["counts"])


@pytest.mark.integration
def test_stale_review_page_does_not_revert_terms_chosen_since(office_site, office):
    stale = open_review(office_site)
    press(office_site, stale, 303, send="1", threshold="unanimity", numbered="y", **TERMS)
    office.edit("keep", "never raise")
    digest = read_review_form(stale)["shown"][0]
    error_page = press(office_site, stale, 409, send="1", shown=digest, visibility="nothing")
    assert "" not in lxml.html.fromstring(error_page).xpath("//input[@type='checkbox']/@value")
    press(office_site, error_page, 303, send="1", note="Stronger.")
    second, first = list_rounds(office)
    assert (second.rule, second.frame["presentation"]) == (first.rule, first.frame["presentation"])
    assert second.visibility == "nothing"


@pytest.mark.parametrize(("fields", "expected"), [({}, "counts"), ({"visibility": []}, "nothing")])
def test_number_signed_is_the_default_only_on_the_page(office_site, office, fields, expected):
    press(office_site, open_review(office_site), 303, send="1", **fields)
    assert list_rounds(office)[0].visibility == expected


@pytest.mark.parametrize("choice", [{"sign_on": "y"}, {"issuers": "new-青空"}], ids=["link", "issuers"])
def test_advanced_opens_once_it_holds_a_choice(office_site, choice):
    (name,) = choice
    review = open_review(office_site)
    assert lxml.html.fromstring(review).xpath("//details[not(@open)]//input[@name=$name]", name=name)
    review = press(office_site, review, 200, save_options="1", **choice)
    assert lxml.html.fromstring(review).xpath("//details[@open]//input[@name=$name][@checked]", name=name)


@pytest.mark.parametrize(
    ("demand_days", "signing_days"), [((30, 10), 7), ((-5, 10), 7), ((2,), 1), ((-5, 60), 14)]
)
@pytest.mark.parametrize(
    "wording",
    ["Reply to us. [by {}]", pytest.param("Reply by {:%d %B %Y}. {{.list}}", marks=pytest.mark.variation)],
)
def test_default_deadline_is_before_the_earliest_future_demand(
    office_site, office, demand_days, signing_days, wording
):
    with time_machine.travel(office.staff.at, tick=False):
        today = date.fromisoformat(
            read_review_form(open_review(office_site))["deadline"][0][:10]
        ) - timedelta(weeks=2)
        demands = "\n\n".join(
            f"{number}. {wording.format(today + timedelta(days=days))}"
            for number, days in enumerate(demand_days, 1)
        )
        office.edit("Yours sincerely,", f"{demands}\n\nYours sincerely,")
        fields = read_review_form(office_site.get(office.staff, f"/drafts/{office.letter.id}/review"))
    assert fields["deadline"] == [f"{today + timedelta(days=signing_days)}T17:00"]
