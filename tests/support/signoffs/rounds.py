"""Change an open round, its signers or its rules, and run the jobs that follow."""

from dataclasses import replace
from datetime import timedelta

from portal import db
from portal.core.actor import system_actor
from portal.identity.people.service import edit_account
from portal.members.registry.service import (
    edit_member,
    load_member,
)
from portal.members.registry.validation import member_row
from portal.signoffs.rounds import extension, progress
from portal.signoffs.rounds.closing import close_due_rounds
from portal.signoffs.voiding.service import void_approval
from tests.support.factories import add_user
from tests.support.scenario import AT, DEADLINE, DUE
from tests.support.scenario import LATER as DUE_LATER
from tests.support.signoffs.requests import send_request
from tests.support.worker import run_jobs

MAJORITY_OF_ANSWERS = {"kind": "share", "more_than": "1/2", "of": "answered", "by": "members"}
OUTSIDER = "counsel@company-2.example"
EXTENDED = DEADLINE + timedelta(days=7)
REASON = "The invitation went to a mistyped address."


def send_for_signature(scenario, rule="2/3"):
    """Open a round at Standard assurance, and ask a person without an account to sign for member 2."""
    scenario.open(rule, deadline=scenario.staff.at + timedelta(days=14), requests=False)
    send_request(scenario, OUTSIDER, 2, name="Outside Counsel")


def run_round_jobs(scenario):
    actor = system_actor(AT)
    progress.report_milestones(actor)
    close_due_rounds(actor)
    return scenario.now().state


def extend(scenario, deadline=EXTENDED, *, at=AT, reason="Two boards meet next week.", shown=None, **options):
    actor = replace(scenario.staff, at=at)
    return db.run(
        extension.extend_round,
        actor,
        round_id=scenario.round.id,
        deadline=deadline,
        reason=reason,
        expected_deadline=shown or scenario.now().deadline,
        **options,
    )


def publish_new_revision(scenario):
    """Publish a new revision, which supersedes the open vote."""
    scenario.publish(change=lambda _code, text: text.replace(DUE, DUE_LATER))


def void(scenario, signoff, *, actor=None, reason=REASON):
    return db.run(
        void_approval,
        actor or scenario.staff,
        round_id=scenario.round.id,
        signoff_id=signoff.id,
        reason=reason,
    )


def rename_company(scenario, index, name, at=None):
    actor = system_actor(at or scenario.staff.at)
    member = db.fetch(load_member, scenario.member_ids[index])
    row = member_row({"name_en": name, "country": "NL"}, weight=1)
    db.run(edit_member, actor, member_id=member.id, row=row, expected_digest=member.digest)
    run_jobs(actor.at)


def rename_signer(scenario, index, name):
    member_id = scenario.member_ids[index]
    actor = scenario.signatories[member_id] = replace(scenario.signatories[member_id], person_name=name)
    db.run(edit_account, actor, name=name, language="en")
    run_jobs(actor.at)


def add_colleague(scenario, *roles, name="Clerk"):
    return add_user(*roles, name=name, member_id=scenario.member_ids[0], at=scenario.staff.at, language="en")
