"""Build a campaign that has an object of every kind, in every state that a page requires."""

from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime, timedelta
from functools import partial
from typing import Any

import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.api.auth import tokens
from portal.api.rest.scopes import Scope
from portal.api.webhooks import service as webhooks
from portal.campaigns.participation import answer_invitation
from portal.core.actor import Actor, system_actor
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.correspondence import service as correspondence
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import Attachment
from portal.correspondence.escalation import mandates
from portal.correspondence.models import DeliveryChannel
from portal.document.edits import ChangeKind, TextChange
from portal.drafting import service as drafting
from portal.drafting import visibility
from portal.drafting.antitrust import holds
from portal.drafting.composition import brief as briefs
from portal.drafting.discussion import comments, policy, proposals
from portal.drafting.wizard import service as wizard
from portal.jobs.models import Job
from portal.letters import service as letters
from portal.letters.issuance import service as issuance
from portal.members.authority_rules import AuthorityBasis, AuthorityKind
from portal.members.invitations.referrals import redirect_invitation
from portal.members.invitations.service import invite_person
from portal.members.seats.authority import EvidenceUpload, claim_authority
from portal.notifications.models import Message
from portal.rehearsal import scenario
from portal.signoffs import service as signoffs
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.corrections import service as corrections
from portal.signoffs.dto import ReceiptView, RoundView
from portal.signoffs.offline import service as offline
from portal.signoffs.offline.validation import Channel as By
from portal.signoffs.offline.validation import OfflineAnswerSource
from portal.signoffs.requests import service as requests
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.rounds.opening import open_round
from portal.tasks import service as tasks
from portal.tasks.dto import TaskStep
from portal.tasks.models import Task
from portal.works.claims.emails import ask_claimants
from portal.works.claims.service import list_work_claims
from portal.works.formats.spreadsheet import read_works_file
from portal.works.lists.service import delete_row, get_works_list
from portal.works.lists.uploads import confirm_upload, save_upload
from tests.application.demo_after_issue import inquire, offer_clip
from tests.support.actors import refresh_actor, system_now
from tests.support.arguments import make_offline_entry, make_submitted
from tests.support.audit.inventory import list_rows
from tests.support.correspondence.rows import record_shared_response, share_file
from tests.support.drafting.discussion import store_read_confirmation
from tests.support.drafting.working_copy import edit_text, load_working_copy
from tests.support.factories import add_seated_user, add_user
from tests.support.issuing import close_and_countersign, issue_letter
from tests.support.queued_mail import get_values, list_message_rows
from tests.support.rows import execute, update_row
from tests.support.scenario import CONSENTS
from tests.support.scenarios.corrections import load_texts, propose_texts

WORKS = (
    "作品名,英題,種別,発表年,URL\n"
    "星空ニュース劇場,Starlit News,テレビ,2003,https://works.example/starlit-news\n"
    "宙の天気図{n},Weather Map {n},テレビ,2012,\n"
)
_BASIS = AuthorityBasis(AuthorityKind.representative, "Representative director", date(2026, 11, 1))
CHOICE_PARAMETERS = frozenset(
    {"kind", "edition", "file_kind", "level", "step", "section_id", "block_id", "code", "purpose"}
)
"""URL parameters that hold a fixed choice, not an ID."""


@dataclass
class CampaignIds:
    """IDs by URL parameter name: those shared by the campaign, and those of each member."""

    brief: briefs.Brief
    shared: dict[str, str] = field(default_factory=dict)
    of: dict[str, dict[str, str]] = field(default_factory=dict)

    def publish_letter(self, staff: Actor) -> drafting.RevisionView:
        """Add a letter to the campaign, and return its first revision."""
        return scenario.publish_draft(staff, self.shared["campaign_id"], self.brief, "First.")


def build_campaign(app: Flask, staff: Actor, actors: list[Actor], brief: briefs.Brief) -> CampaignIds:
    """Create a campaign for the members of *actors*, with letters in every state."""
    installation, worker = app.extensions["rensho-installation"], app.extensions["rensho-worker"]()
    result = CampaignIds(brief)
    campaign = scenario.set_up_campaign(staff, brief, [actor.member_id or "" for actor in actors], "gojuon")
    result.shared["campaign_id"] = campaign.id
    scenario.add_exhibits(staff, installation, campaign.id, brief)
    for number, actor in enumerate(actors):
        db.run(answer_invitation, actor, campaign_id=campaign.id, member_id=actor.member_id, join=True)
        submission = scenario.submit_works_file(
            actor, campaign.id, WORKS.format(n=number).encode(), "works.csv"
        )
        result.of[actor.member_id or ""] = {"submission_id": submission.id, "number": "1"}
    result.shared["claim_key"] = db.read(list_work_claims, staff, campaign_id=campaign.id)[0].key
    _add_other_campaigns(result, staff, actors)
    _add_draft(result, staff)
    _add_discussion(result, staff, actors)
    _add_open_vote(result, staff, actors)
    db.run(ask_claimants, staff, campaign_id=campaign.id, keys=[result.shared["claim_key"]])
    _add_offline_answers(result, staff, actors, installation)
    staff, *actors = map(refresh_actor, (staff, *actors))
    _add_corrected_vote(result, staff, actors)
    _add_carried_letters(result, staff, actors)
    issue = _add_issued_letters(result, staff, actors, app)
    _add_correspondence(result, staff, actors, issue, installation)
    _add_people(result, staff, installation)
    result.shared["offer_id"] = offer_clip(actors[0], campaign.id, "星空ニュース劇場", installation.files)
    result.shared["exhibit_id"] = _first("exhibit", campaign_id=campaign.id)
    worker.drain(datetime.now(UTC))
    # Reserve this one last, so that the worker does not seal it.
    staff, *actors = map(refresh_actor, (staff, *actors))
    unsealed = _countersigned(result, staff, actors)
    result.shared["reserved_issue_id"] = db.run(
        issuance.reserve_issue,
        staff,
        letter_id=unsealed,
        installation=installation,
        accept_empty_annex=True,
    ).id
    key = issuance.get_seal_job_key(result.shared["reserved_issue_id"])
    execute(sa.delete(Job).filter_by(key=key))  # Nor may a later run of the worker.
    return result


def _add_other_campaigns(result: CampaignIds, staff: Actor, actors: list[Actor]) -> None:
    """Add three campaigns: one with draft works lists, one with invalid rows, and one not yet joined."""
    ids = [actor.member_id or "" for actor in actors]
    asked, early, with_invalid_rows = (
        scenario.set_up_campaign(staff, result.brief, ids, "gojuon").id for _ in range(3)
    )
    result.shared |= {
        "asked_campaign_id": asked,
        "early_campaign_id": early,
        "mending_campaign_id": with_invalid_rows,
    }
    for actor in actors:
        scope = {"campaign_id": with_invalid_rows, "member_id": actor.member_id}
        db.run(answer_invitation, actor, **scope, join=True)
        upload_id = _upload(actor, with_invalid_rows, WORKS.format(n=1) + ",,映画,2001,\n")
        db.run(confirm_upload, actor, **scope, upload_id=upload_id)
        scope = {"campaign_id": early, "member_id": actor.member_id}
        db.run(answer_invitation, actor, **scope, join=True)
        works = WORKS + "塩の道,Salt Road,映画,2013,\n"
        db.run(confirm_upload, actor, **scope, upload_id=_upload(actor, early, works.format(n=0)))
        version = db.read(get_works_list, actor, **scope).version
        db.run(delete_row, refresh_actor(actor), **scope, number=2, expected_version=version)
        _upload(actor, early, works.format(n=1))  # It stays unconfirmed.


def _upload(actor: Actor, campaign_id: str, works: str, **options: bool) -> str:
    scope = {"campaign_id": campaign_id, "member_id": actor.member_id}
    result = read_works_file(data := works.encode())
    return db.run(save_upload, actor, **scope, file_name="works.csv", data=data, result=result, **options).id


def _first(table: str, **where: Any) -> str:
    """Return the lowest ID among the matching rows of *table*."""
    return list_rows(table, 1, **where)[0].id


def _add_draft(result: CampaignIds, staff: Actor) -> None:
    """Add a letter with two revisions and no vote."""
    campaign_id, first = result.shared["campaign_id"], result.publish_letter(staff)
    append_sentence(staff, first.letter_id, "Soon.")
    second = scenario.publish_working_copy(staff, first.letter_id, "Second.")
    append_sentence(staff, first.letter_id, "Very soon.")
    # A completed brief, for the next letter.
    answers = {"brief": result.brief.as_json(), "version": 0}
    db.run(wizard.reset_wizard, staff, campaign_id=campaign_id, **answers)
    subject = {"kind": holds.LETTER_KIND, "thing_id": first.letter_id, "campaign_id": campaign_id}
    hold = db.run(holds.hold_if_flagged, staff, **subject, text="None of us will license.", language="en")
    assert hold is not None
    result.shared |= {
        "letter_id": first.letter_id,
        "since": first.id,
        "revision_id": second.id,
        "hold_id": hold.id,
    }


def _add_discussion(result: CampaignIds, staff: Actor, actors: list[Actor]) -> None:
    """Add comments and proposals by each member, both for staff only and for all participants."""
    campaign_id, revision_id = result.shared["campaign_id"], result.shared["revision_id"]
    db.run(
        policy.set_discussion_rules,
        staff,
        campaign_id=campaign_id,
        shared=visibility.SharingMode.moderated,
        named=False,
    )
    section = db.read(drafting.get_revision, staff, revision_id=revision_id).document.sections["en"][1]
    place = (section.id, section.blocks[0].id)
    result.shared |= {"section_id": place[0], "block_id": place[1], "code": "en"}
    change = TextChange(ChangeKind.reword, place, start=0, end=0, text="Now, ")
    target = {"revision_id": revision_id, "language": "en"}
    add_comment = partial(db.run, comments.add_comment, **target, location=place, quote="")
    for actor in actors:
        ids = result.of[actor.member_id or ""]
        for name, audience in (
            ("", visibility.Audience.staff),
            ("waiting_", visibility.Audience.participants),
        ):
            ids[f"{name}comment_id"] = add_comment(actor, text="Why?", audience=audience).id
            (proposal,) = db.run(
                proposals.create_proposals, actor, **target, changes=[change], reason="", audience=audience
            )
            ids[f"{name}proposal_id"] = proposal.id
        ids["resolved_comment_id"] = add_comment(actor, text="Fine.", audience=visibility.Audience.staff).id
        db.run(comments.resolve_thread, staff, comment_id=ids["resolved_comment_id"])


def append_sentence(staff: Actor, letter_id: str, sentence: str) -> None:
    """Append a sentence to the longest paragraph in each language."""

    def append(text: str) -> str:
        longest = max(text.splitlines(), key=len)
        return text.replace(longest, f"{longest} {sentence}", 1)

    for language in load_working_copy(staff, letter_id):
        edit_text(staff, letter_id, append, language)


def _open(staff: Actor, letter_id: str) -> RoundView:
    deadline = datetime.now(UTC) + timedelta(days=14)
    return db.run(open_round, staff, letter_id=letter_id, rule="1", deadline=deadline)


def submit_answer(actor: Actor, round_id: str, decision: str, **options: Any) -> ReceiptView:
    member_round = db.read(signoffs.get_member_round, actor, round_id=round_id)
    store_read_confirmation(actor, member_round.round.revision_id)
    return db.run(
        submit_signoff,
        actor,
        submitted=make_submitted(
            round_id=round_id,
            decision=decision,
            displayed_digests=scenario.get_displayed_digests(member_round, actor),
            key=new_id(),
            consents=CONSENTS,
            **options,
        ),
    )


def _add_open_vote(result: CampaignIds, staff: Actor, actors: list[Actor]) -> None:
    """Add a letter with an open vote, which every member has approved with a reservation."""
    revision = result.publish_letter(staff)
    round_ = _open(staff, revision.letter_id)
    section = next(iter(revision.document.sections.values()))[0].id
    for actor in actors:
        submit_answer(
            actor,
            round_.id,
            "approve_with_reservation",
            reservation={"section_id": section, "text": "Name the release."},
        )
        own = result.of[actor.member_id or ""]
        signoff_id = _first("signoff", round_id=round_.id, member_id=actor.member_id)
        own |= {"signoff_id": signoff_id, "reservation_id": _first("reservation", signoff_id=signoff_id)}
        _upload(actor, round_.campaign_id, WORKS.format(n=3), allow_submitted=True)
    result.shared |= {"round_id": round_.id, "voting_letter_id": revision.letter_id}


def request_signature(staff: Actor, round_id: str, member_id: str) -> str:
    """Ask a new person to sign, and return the token of their link.

    Run no worker afterwards: it would close the round, in which everyone has answered.
    """
    email = f"signer-{member_id.lower()}@company.example"
    db.run(
        requests.request_signature,
        refresh_actor(staff),
        round_id=round_id,
        member_id=member_id,
        name="Signer",
        email=email,
    )
    return _read_emailed_token(email)


def _read_emailed_token(email: str) -> str:
    """Return the token of the link in the first email to this address."""
    return get_values(list_message_rows(Message.recipient == email)[0])["path"].rpartition("/")[2]


def _add_offline_answers(result: CampaignIds, staff: Actor, actors: list[Actor], installation: Any) -> None:
    """Add two open votes with offline answers: confirmed in one, awaiting confirmation in the other."""
    colleague = add_user(Role.case_manager, language="en")
    for name, confirmed in (("heard_id", True), ("waiting_heard_id", False)):
        round_ = _open(staff, result.publish_letter(staff).letter_id)
        if confirmed:
            result.shared["heard_round_id"] = round_.id
        for actor in actors:
            recorder = refresh_actor(staff)
            member_round = db.read(signoffs.get_member_round, actor, round_id=round_.id)
            answer = db.run(
                offline.record_offline_answer,
                recorder,
                entry=make_offline_entry(
                    round_id=round_.id,
                    member_id=actor.member_id or "",
                    decision="approve",
                    source=OfflineAnswerSource("Somebody", "Director", By.telephone, recorder.at),
                    displayed_digests=scenario.get_displayed_digests(member_round, actor),
                    uploads=[EvidenceUpload("note.txt", b"They approve.")],
                    key=new_id(),
                    consents=CONSENTS,
                ),
                files=installation.files,
            )
            result.of[actor.member_id or ""][name] = answer.id
            if confirmed:
                db.run(
                    offline.confirm_offline_answer,
                    refresh_actor(colleague),
                    heard_id=answer.id,
                    expected_digest=answer.digest,
                )


def _add_corrected_vote(result: CampaignIds, staff: Actor, actors: list[Actor]) -> None:
    """Add a vote with a correction that members may still object to, and another that is pending."""
    round_ = _open_and_approve(result, staff, actors)
    colleague = replace(staff, person_id=actors[0].person_id)  # The proposer cannot also confirm.
    for reason in ("A comma.", "Another comma."):
        view = db.read(signoffs.get_round, staff, round_id=round_.id)
        texts = _correct_texts(view, reason)
        correction = db.run(propose_texts, colleague, round_id=view.id, texts=texts, reason=reason)
        if reason == "A comma.":
            confirmer = replace(staff, at=datetime.now(UTC))
            db.run(
                corrections.confirm_correction,
                confirmer,
                round_id=view.id,
                correction_id=correction.id,
                expected_digest=correction.digest,
                accepted=[finding.key for finding in correction.findings],
                window=timedelta(days=2),
            )
    result.shared["corrected_round_id"] = round_.id


def _correct_texts(view: RoundView, reason: str) -> dict[str, str]:
    """Return the round's text with a comma added to its longest English paragraph that is not a demand."""
    texts = db.fetch(load_texts, view.revision_id)
    longest = max((line for line in texts["en"].splitlines() if line[:1].isalpha()), key=len)
    return {"en": texts["en"].replace(longest, longest.replace(" ", ", ", len(reason) // 8), 1)}


def _open_and_approve(result: CampaignIds, staff: Actor, actors: list[Actor]) -> RoundView:
    round_ = _open(staff, result.publish_letter(staff).letter_id)
    for actor in actors:
        submit_answer(actor, round_.id, "approve")
    return round_


def _add_carried_letters(result: CampaignIds, staff: Actor, actors: list[Actor]) -> None:
    """Add a letter that awaits countersignatures and one that awaits issue."""
    carried = result.shared["carried_round_id"] = _open_and_approve(result, staff, actors).id
    db.run(close_round, staff, round_id=carried)
    result.shared["countersigned_letter_id"] = _countersigned(result, staff, actors)


def _countersigned(result: CampaignIds, staff: Actor, actors: list[Actor]) -> str:
    round_ = _open_and_approve(result, staff, actors)
    close_and_countersign(round_, staff, staff)
    return round_.letter_id


def _add_issued_letters(result: CampaignIds, staff: Actor, actors: list[Actor], app: Flask) -> str:
    """Add a published letter and a sealed one that a member could still join. Return the first's ID."""
    installation, worker = app.extensions["rensho-installation"], app.extensions["rensho-worker"]()
    sealed, published = (
        issue_letter(staff, _countersigned(result, staff, signers), installation, worker)
        for signers in (actors[:1], actors)
    )
    db.run(letters.publish_issue, staff, issue_id=published.id)
    result.shared |= {
        "sealed_issue_id": sealed.id,
        "issue_id": published.id,
        "reference": published.reference,
        "edition": "public",
        "file_kind": "letter.pdf",
        "kind": "csv",
        "purpose": "statement",
    }
    return published.id


def _add_correspondence(
    result: CampaignIds, staff: Actor, actors: list[Actor], issue_id: str, installation: Any
) -> None:
    """Add deliveries in every state, a response, and an inquiry from each member."""
    states = ("delivery_id", "dispatched_id", "confirmed_id")
    for number, name in enumerate(states):
        delivery = db.run(
            correspondence.prepare_delivery,
            staff,
            issue_id=issue_id,
            channel=DeliveryChannel.courier,
            to_text="1 Model Way",
            note="",
        )
        result.shared[name] = delivery.id
        if number > 0:
            db.run(
                correspondence.dispatch_delivery, staff, delivery_id=delivery.id, at=staff.at, tracking="1-2"
            )
        if number > 1:
            receipt = Attachment("receipt.pdf", installation.files.put(b"receipt"))
            db.run(
                correspondence.confirm_delivery, staff, delivery_id=delivery.id, at=staff.at, proof=receipt
            )
            share_file(staff, delivery.id, receipt)
    demands = db.read(correspondence.list_issue_demands, staff, issue_id=issue_id)
    response = db.run(
        record_shared_response,
        staff,
        issue_id=issue_id,
        received_at=staff.at,
        from_text="Addressee",
        summary="In part.",
        assessed={demand.number: Assessment.refused for demand in demands},
        file=Attachment("answer.pdf", installation.files.put(b"answer")),
    )
    share_file(staff, response.id, response.file)
    result.shared["response_id"] = result.shared["entry_id"] = response.id
    for actor in actors:
        inquiry_id = inquire(actor, result.shared["campaign_id"], installation.files)
        result.of[actor.member_id or ""]["inquiry_id"] = inquiry_id
    db.run(mandates.set_mandate, actors[-1], campaign_id=result.shared["campaign_id"], given=True)


def _add_people(result: CampaignIds, staff: Actor, installation: Any) -> None:
    """Add an invitation, a viewer's seat and an authority claim for each member."""
    for number, (member_id, own) in enumerate(result.of.items()):
        key = f"{number}-{result.shared['campaign_id'][-6:]}"
        own["invitation_id"] = _invite(staff, member_id, f"new-{key}@company.example")
        own["named_invitation_id"] = _redirect_invitation(staff, member_id, key)
        own["seat_id"] = _create_viewer(member_id, key)
        own.update(_claim(staff, _create_viewer(member_id, f"{key}-claimed"), installation))


def _create_viewer(member_id: str, key: str) -> str:
    """Create a user with a viewer's seat and return the seat's ID."""
    return add_seated_user(
        system_now(), member_id, [Role.viewer], f"seat-{key}@company.example", "Someone"
    ).id


def _invite(staff: Actor, member_id: str, email: str) -> str:
    seat = {"roles": [Role.viewer], "member_id": member_id, "authority": ""}
    return db.run(invite_person, staff, email=email, name="", **seat).id


def _redirect_invitation(staff: Actor, member_id: str, key: str) -> str:
    """Create an invitation that its recipient has redirected to a colleague."""
    email = f"away-{key}@company.example"
    invitation_id = _invite(staff, member_id, email)
    colleague = {"name": "Colleague", "email": f"colleague-{key}@company.example"}
    db.run(redirect_invitation, system_actor(staff.at), token=_read_emailed_token(email), **colleague)
    return invitation_id


def _claim(staff: Actor, seat_id: str, installation: Any) -> dict[str, str]:
    """Create an authority claim with a document, pending review by another staff user."""
    claim = db.run(
        claim_authority,
        staff,
        seat_id=seat_id,
        basis=_BASIS,
        files=installation.files,
        uploads=[EvidenceUpload("extract.pdf", b"%PDF-1.7\n1 0 obj\n<<>>\nendobj\n%%EOF\n")],
    )
    return {"authority_id": claim.id, "file_id": _first("authority_file", authority_id=claim.id)}


def create_api_credentials(app: Flask, staff: Actor, member: Actor) -> dict[str, str]:
    """Create an API token, a calendar feed and a webhook endpoint.

    Call this last, or the endpoint would be notified of every event.
    """
    token = db.run(tokens.create_token, staff, name="Board", valid_for=timedelta(days=9), scopes=list(Scope))
    feed = db.run(tokens.create_calendar_token, member)
    secret = app.extensions["rensho-settings"].secret_key
    db.run(webhooks.register_endpoint, staff, url="https://hooks.example/in", kinds=(), secret_key=secret)
    return {"token_id": token.id, "feed_token": feed.secret, "endpoint_id": _first("webhook_endpoint")}


def create_tasks(app: Flask, person_id: str, member_id: str | None) -> dict[str, str]:
    """Create two background tasks for a user: one queued, and one finished with a file."""
    actor = replace(system_actor(datetime.now(UTC)), person_id=person_id, member_id=member_id)
    ids = {}
    for name in ("errand_id", "done_errand_id"):
        ids[name] = db.run(
            tasks.enqueue_task,
            actor,
            kind="test",
            key=name,
            title=msg("Read “%(name)s”", name="works.csv"),
            payload={},
            steps=(TaskStep(msg("Read the file"), 1),),
        )
    update_row(
        Task,
        ids["done_errand_id"],
        state="done",
        ended_at=actor.at,
        said=msg("Done.").as_json(),
        file_digest=app.extensions["rensho-passing"].put(b"made"),
        file_name="works.csv",
        file_type="text/csv",
        file_size=4,
    )
    return ids
