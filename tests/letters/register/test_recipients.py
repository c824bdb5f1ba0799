"""Who is emailed about a round's letter, besides staff and the companies' signers."""

from datetime import timedelta

from portal import db
from portal.letters.register.emails import iter_recipients
from portal.people import member_merge
from portal.signoffs.requests.service import request_signature
from tests.support.disclosure import Campaign
from tests.support.scenario import DUE, LATER
from tests.support.signoffs.requests import EMAIL, open_vote, send_request


def list_recipients(scenario):
    """Return the member ID and email address of each recipient."""
    recipients = db.fetch(lambda session: list(iter_recipients(session, scenario.round.id)))
    return [(member_id, recipient.email) for member_id, recipient in recipients]


def test_former_signer_who_was_kept_copied_is_emailed(database, make_scenario):
    scenario = open_vote(make_scenario(now=True))
    send_request(scenario)
    ids = {"round_id": scenario.round.id, "member_id": scenario.member_ids[0]}
    db.run(
        request_signature, scenario.staff, **ids, name="Rin", email="rin@company.example", keep_copied=True
    )
    assert (scenario.member_ids[0], EMAIL) in list_recipients(scenario)


def test_supporter_of_an_earlier_text_is_emailed(database, make_scenario):
    scenario = open_vote(make_scenario(now=True))
    (supporter,) = scenario.support("Tide Guild")
    scenario.carry()
    scenario.publish(change=lambda _code, text: text.replace(DUE, LATER))
    open_vote(scenario)
    assert supporter.member_id in dict(list_recipients(scenario))


def test_company_that_took_over_a_signatory_is_emailed(app):
    case = Campaign(app)
    scenario = case.scenario
    twin_id, _, kept_id = scenario.member_ids
    scenario.open("1", deadline=case.staff.at + timedelta(days=7), only=[twin_id])
    scenario.sign(0)
    case.issue()
    assert kept_id not in dict(list_recipients(scenario))
    ids = {"twin_id": twin_id, "kept_id": kept_id}
    shown = db.read(member_merge.preview_member_merge, scenario.staff, **ids).digest
    db.run(member_merge.merge_members, scenario.staff, expected_digest=shown, **ids)
    assert kept_id in dict(list_recipients(scenario))
