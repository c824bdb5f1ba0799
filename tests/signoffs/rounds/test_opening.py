"""Opening a vote: what it would mean is shown first, and only what was shown is opened."""

import re
from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, StaleDataError, ValidationError
from portal.core.permissions import Role
from portal.identity import service as identity
from portal.members import service as members
from portal.signoffs import service as signoffs
from portal.signoffs.quorum.shortfall import ApprovalShortfall
from tests.signoffs.stage import AT, DEADLINE, make_submission
from tests.signoffs.test_countersign import keep_apart
from tests.signoffs.views.test_voting import Site, seen, site  # noqa: F401 - a fixture

TERMS = signoffs.RoundTerms(DEADLINE)


def look(stage, rule="2/3", terms=TERMS):
    return db.read(signoffs.preview_round, stage.staff, letter_id=stage.letter_id, rule=rule, terms=terms)


# --- what it would mean -----------------------------------------------------------------------------


def test_looking_changes_nothing_and_tells_the_rule_and_the_roll(lite):
    looked = look(lite)
    assert looked.may_open
    assert {item.code for item in looked.items} >= {"revision", "roll", "flagships"}
    assert "2/3" in str(looked.sentence)
    assert len(looked.lines) == 3
    assert [one.lacks for one in looked.roll] == [()] * 3
    assert look(lite).seen == looked.seen  # the salt of a frozen frame plays no part
    assert not db.read(lambda session, _act: signoffs.list_letter_rounds(session, lite.letter_id), lite.staff)


def test_what_members_lack_is_said_with_what_it_means(lite):
    first, second, third = lite.member_ids
    del lite.submissions[first]
    lite.submissions[second] = make_submission(state="returned")
    for seat in db.read(lambda session, _act: members.list_active_seats(session, third), lite.staff):
        db.run(members.end_seat, system_actor(AT), seat_id=seat.id)
    lacks = {one.line.member_id: " ".join(map(str, one.lacks)) for one in look(lite).roll}
    assert "No works list" in lacks[first]
    assert "Works list returned" in lacks[second]
    assert "No verified signer" in lacks[third]


def test_who_was_asked_and_does_not_vote_is_told_with_the_reason(lite):
    first, second, third = lite.member_ids
    for member_id, reason in ((first, ""), (second, "We settled alone.")):
        db.run(
            campaigns.end_participation,
            system_actor(AT),
            campaign_id=lite.campaign_id,
            member_id=member_id,
            reason=reason,
        )
    row = members.MemberRow(
        names={"en": "Late Company, Inc."}, reading="レイト", category="music", slug="late", contact_email="late@example.example",
    )  # fmt: skip
    late = db.run(members.create_member, system_actor(AT), row=row)
    db.run(campaigns.invite_members, lite.staff, campaign_id=lite.campaign_id, member_ids=[late.id])
    looked = look(lite, "1")
    assert [line.member_id for line in looked.lines] == [third]
    told = {str(one.names["en"]): (str(one.why), one.reason) for one in looked.absent}
    assert told == {
        "Company 0, Inc.": ("left the campaign", None),
        "Company 1, Inc.": ("left the campaign", "We settled alone."),
        "Late Company, Inc.": ("has not replied to the invitation", None),
    }


def test_whose_approval_stops_counting_is_told_by_name(lite):
    lite.open()
    lite.sign(0)
    lite.sign(1)
    lite.sign(1, "decline", reason="On second thoughts.")
    lite.sign(2)
    lite.withdraw(2)
    db.run(signoffs.cancel_round, lite.staff, round_id=lite.round.id, reason="A mistake.")
    (one,) = look(lite).earlier
    assert (one.names["en"], one.revision_number, one.round_number, one.same_text) == (
        "Company 0, Inc.",
        1,
        1,
        True,
    )
    lite.publish(change=lambda _code, text: text.replace("Fable", "Fable Video", 1))
    (one,) = look(lite).earlier
    assert (one.revision_number, one.same_text, one.on_roll) == (1, False, True)
    lite.open()
    lite.sign(0)
    db.run(signoffs.cancel_round, lite.staff, round_id=lite.round.id, reason="Again.")
    (one,) = look(lite).earlier
    assert (one.revision_number, one.round_number, one.same_text) == (2, 2, True)


def test_the_deadline_is_told_in_the_members_time_zones(lite):
    act = lite.signatories[lite.member_ids[0]]

    def choose(session, _act):
        chosen = {"timezone": "Europe/Paris"}
        identity.edit_account(session, act, name="Signatory 0", language="en", preferences=chosen)

    db.run(choose, act)
    zones = look(lite).zones
    assert [names["en"] for names in zones["Europe/Paris"]] == ["Company 0, Inc."]


# --- what was seen is what is opened ----------------------------------------------------------------


def leaves(stage):
    db.run(
        campaigns.end_participation,
        system_actor(AT),
        campaign_id=stage.campaign_id,
        member_id=stage.member_ids[0],
    )


def submits(stage):
    stage.submissions[stage.member_ids[0]] = make_submission(9, 2)


def readdressed(stage):
    campaign = db.read(campaigns.get_campaign, stage.staff, campaign_id=stage.campaign_id)
    db.run(
        campaigns.update_campaign, stage.staff, campaign_id=campaign.id, title=campaign.title, summary=campaign.summary,
        order_rule=str(campaign.order_rule), addressee={"names": {"en": "Somebody Else, Inc."}},
    )  # fmt: skip


MOVES = {
    "revision": lambda stage: stage.publish(
        change=lambda _code, text: text.replace("Fable", "Fable Video", 1)
    ),
    "roll": leaves,
    "works": submits,
    "frame": readdressed,
}


@pytest.mark.parametrize("what", MOVES)
def test_what_moved_since_it_was_shown_is_not_opened(lite, what):
    was = look(lite, "1").seen
    MOVES[what](lite)
    with pytest.raises(StaleDataError):
        lite.open("1", seen=was)
    assert not db.read(lambda session, _act: signoffs.list_letter_rounds(session, lite.letter_id), lite.staff)
    now = look(lite, "1").seen
    assert [name for name in vars(now) if getattr(now, name) != getattr(was, name)] == [
        "roll" if what == "works" else what
    ]
    view = lite.open("1", seen=now)
    assert (view.revision_digest, view.roll_digest, view.rule_digest) == (now.revision, now.roll, now.rule)


@pytest.mark.parametrize(
    "other",
    [{"rule": "2"}, {"deadline": DEADLINE + timedelta(days=1)}, {"visibility": signoffs.Visibility.names}, {"officers_needed": 2}],
)  # fmt: skip
def test_other_terms_than_those_shown_are_not_opened(lite, other):
    was = look(lite, "1").seen
    with pytest.raises(StaleDataError):
        lite.open(**{"rule": "1", "seen": was, **other})
    lite.open("1", seen=was)


def test_a_vote_that_needs_more_officers_than_there_are_does_not_open(lite):
    looked = look(lite, "1", signoffs.RoundTerms(DEADLINE, officers_needed=3))
    assert not looked.may_open
    with pytest.raises(Conflict, match=r"verified signing authority \(2 available"):
        lite.open("1", officers_needed=3)
    (seat, _) = db.read(
        lambda session, _act: members.list_active_seats(session, None, Role.officer), lite.staff
    )
    db.run(members.withdraw_authority, lite.staff, claim_id=seat.standing.id, reason="Revoked.")
    with pytest.raises(Conflict, match=r"verified signing authority \(1 available"):
        lite.open("1", officers_needed=2)
    lite.open("1", officers_needed=1)


def test_officers_who_open_the_vote_themselves_are_told_that_too_few_remain(lite):
    def told():
        return [item.standing for item in look(lite, "1", both).items if item.code == "officers"]

    both, secretary = signoffs.RoundTerms(DEADLINE, officers_needed=2), lite.staff
    lite.staff = replace(lite.officers[0], roles=lite.officers[0].roles | secretary.roles)
    assert told() == []
    keep_apart(lite)
    assert told() == ["mind"]
    assert look(lite, "1", both).may_open
    lite.staff = secretary
    assert told() == []


def test_only_whoever_may_open_a_vote_looks_ahead(lite):
    member = lite.signatories[lite.member_ids[0]]
    for act in (member, replace(lite.staff, roles=frozenset({Role.auditor}))):
        with pytest.raises(Forbidden):
            db.read(signoffs.preview_round, act, letter_id=lite.letter_id, rule="1", terms=TERMS)
    with pytest.raises(ValidationError):
        look(lite, {"kind": "must_include", "members": ["nobody"]})


# --- the page ---------------------------------------------------------------------------------------


def path(site):  # noqa: F811
    return f"/drafts/{site.stage.letter_id}/rounds/new"


def sent(page):
    """What a browser would send of the page's form, without any button."""
    form = re.search(r'<form method="post" action="/drafts/.*?</form>', page, re.DOTALL).group()
    fields = {}

    def add(name, value):
        fields.setdefault(name, []).append(value)

    for tag in re.findall(r"<input[^>]*>", form):
        found = dict(re.findall(r'([\w-]+)="([^"]*)"', tag))
        if found.get("type") == "submit" or "name" not in found:
            continue
        if found.get("type") not in {"checkbox", "radio"} or re.search(r"\schecked\b", tag):
            add(found["name"], found.get("value", ""))
    for name, inner in re.findall(r'<select[^>]*name="([^"]*)"[^>]*>(.*?)</select>', form, re.DOTALL):
        chosen = re.search(r'<option (?:selected )?value="([^"]*)"(?: selected)?[^>]*>', inner)
        selected = re.search(r'value="([^"]*)" selected|selected value="([^"]*)"', inner)
        add(name, next(filter(None, selected.groups())) if selected else chosen.group(1))
    return fields


def press(site, page, status=200, **more):  # noqa: F811
    """The page after a button; *more* is what was typed, and the button."""
    fields = {**sent(page), **{name.replace("__", "."): value for name, value in more.items()}}
    response = site.client(site.stage.staff).post(path(site), data=fields)
    assert response.status_code == status, response.get_data(as_text=True)[:6000]
    return response.get_data(as_text=True) if status != 303 else response.location


def words(page):
    return re.search(r'<p lang="en">(The vote passes if.*?)</p>', page).group(1)


def test_a_rule_is_put_together_with_buttons_alone(site):  # noqa: F811
    page = site.get(site.stage.staff, path(site))
    assert "at least 2/3 of all eligible members approve." in words(page)
    assert "成立" in page or 'lang="ja"' in page
    page = press(site, page, do="add rule", rule__new="category_at_least")
    page = press(site, page, do="group rule.2")
    page = press(site, page, do="add rule.2", **{"rule.2.new": "count"})
    page = press(site, page, check="1", **{"rule.2.2.at_least": "3", "rule.2.1.category": "music"})
    assert (
        "approve and (at least 1 member in the category “music” approves or at least 3 members "
        "approve)." in words(page)
    )
    address = press(site, page, 303, open="1")
    view = db.read(signoffs.get_round, site.stage.staff, round_id=address.rsplit("/", 1)[1])
    assert view.rule["condition"]["of"][1]["kind"] == "any"


def test_what_is_wrong_is_marked_and_what_was_typed_stays(site):  # noqa: F811
    page = press(site, site.get(site.stage.staff, path(site)), do="add rule", rule__new="count")
    page = press(site, page, 422, open="1", **{"rule.1.at_least": "many", "rule.2.at_least": "7"})
    field = re.search(r'<input type="text" id="rule.1.at_least"[^>]*>', page).group()
    assert 'value="many"' in field
    assert 'aria-invalid="true"' in field
    assert 'value="7"' in re.search(r'<input type="text" id="rule.2.at_least"[^>]*>', page).group()
    assert 'name="open"' not in page


def test_a_rule_that_cannot_be_reached_is_refused(site):  # noqa: F811
    page = press(site, site.get(site.stage.staff, path(site)), do="add rule", rule__new="count")
    page = press(site, page, check="1", **{"rule.2.at_least": "99"})
    assert "cannot be met" in page
    assert 'name="open"' not in page
    assert "cannot be met" in press(site, page, 409, open="1", **{"rule.2.at_least": "99"})


def test_experts_give_json(site):  # noqa: F811
    first = site.get(site.stage.staff, path(site))
    page = press(
        site,
        first,
        own='{"condition": {"kind": "count", "at_least": 2}, "abstentions": "ignored"}',
        check="1",
    )
    assert words(page).startswith("The vote passes if at least 2 members approve. Abstentions are excluded")
    for text in ("{", "[]", '{"kind": "count", "at_least": "two"}'):
        page = press(site, first, 422, own=text, open="1")
        assert "These changes have not been applied." in page
        assert re.search(r'<textarea[^>]*id="own"[^>]*>\s*([^<]*)</textarea>', page).group(1).strip() != ""


def test_the_page_opens_only_what_it_showed(site):  # noqa: F811
    page = site.get(site.stage.staff, path(site))
    leaves(site.stage)
    again = press(site, page, 409, open="1")
    assert "The eligible members or their details have changed." in again
    assert seen(again)["roll"] != seen(page)["roll"]
    assert re.findall(
        r'<th scope="row">(.*?)</th>', again.split("Invited but not eligible</caption>")[1], re.DOTALL
    )[0].count("Changed")
    changed = press(site, again, 409, open="1", **{"rule.1.at_least": "1/2"})
    assert "The approval rule has changed." in changed
    press(site, changed, 303, open="1")


def test_what_moved_is_told_at_any_button(site):  # noqa: F811
    """Else it would slip in with the second press: the page would show, and open, what nobody has read."""
    page = site.get(site.stage.staff, path(site))
    leaves(site.stage)
    again = press(site, page, 409, check="1")
    assert "The eligible members or their details have changed." in again
    assert "The approval rule has changed." not in press(site, again, check="1", **{"rule.1.at_least": "1/2"})


def test_what_if_is_counted_and_kept_nowhere(site):  # noqa: F811
    page = site.get(site.stage.staff, path(site))
    assert "Minimum additional approvals needed: 2." in page
    page = press(site, page, count="1", approves=site.stage.member_ids[:1])
    assert "Minimum additional approvals needed: 1." in page
    assert len(re.findall(r'name="approves"[^>]* checked', page)) == 1
    page = press(site, page, count="1", approves=site.stage.member_ids[:2])
    assert "Minimum additional approvals" not in page
    assert not db.read(
        lambda session, _act: signoffs.list_letter_rounds(session, site.stage.letter_id), site.stage.staff
    )


def test_what_if_of_a_running_vote_is_kept_nowhere(lite):
    """Of three members two are needed: one has approved, one declined."""
    lite.open("2")
    lite.sign(0)
    lite.sign(1, "decline", reason="No.")
    first, second, third = lite.member_ids

    def ask(*approving):
        return db.read(signoffs.simulate_approvals, lite.staff, round_id=lite.round.id, approving=approving)

    now = ask()
    assert (now.verdict.reached, now.fewest) == (False, ApprovalShortfall(1, 1))
    assert {line.member_id for line, _voice in now.open} == {second, third}
    assert ask(second).verdict.reached  # even whoever declined may be ticked
    assert ask(third).verdict.reached
    assert not ask(first, "nobody").approving
    assert ask() == now
    with pytest.raises(Forbidden):
        db.read(
            signoffs.simulate_approvals, lite.signatories[third], round_id=lite.round.id, approving=[third]
        )


def test_an_approval_that_is_held_can_be_ticked_and_one_that_counts_cannot(lite):
    lite.open({"condition": {"kind": "count", "at_least": 1}, "reservations": "hold"})
    lite.sign(0, "approve_with_reservation", reservation={"section_id": "law", "text": "Softer."})
    held = db.read(
        signoffs.simulate_approvals, lite.staff, round_id=lite.round.id, approving=lite.member_ids[:1]
    )
    assert held.verdict.reached
    assert len(held.open) == 3


def test_staff_asks_what_if_on_the_page_of_a_vote(site):  # noqa: F811
    address = press(site, site.get(site.stage.staff, path(site)), 303, open="1")
    assert "/what-if" in site.get(site.stage.staff, address)
    page = site.get(site.stage.staff, f"{address}/what-if")
    assert "Minimum additional approvals needed: 2." in page
    some = "&".join(f"approves={member}" for member in site.stage.member_ids[:2])
    page = site.get(site.stage.staff, f"{address}/what-if?{some}")
    assert "If the 2 selected members approve:" in page
    assert "Minimum additional approvals" not in page


def test_the_page_tells_the_deadline_in_both_time_zones(site):  # noqa: F811
    def choose(session, act):
        identity.edit_account(session, act, name="S", language="en", preferences={"timezone": "Asia/Kolkata"})

    db.run(choose, site.stage.staff)
    page = site.get(site.stage.staff, path(site))
    found = re.findall(r"<dt>([^<]*)</dt><dd><time[^>]*>[^<]*(\d\d:\d\d)", page)
    assert ("The association (Asia/Tokyo)", "20:30") in found
    assert ("You (Asia/Kolkata)", "17:00") in found
