"""Valid POST bodies for the access matrix, by endpoint.

Each body refers to the persona's own company. Sent to another company's URL, it must get a 404.
"""

import base64
import io
import zlib
from collections.abc import Callable, Mapping
from datetime import UTC, datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

from portal import db
from portal.core.digest import digest_bytes
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.correspondence import service as correspondence
from portal.correspondence.escalation import mandates
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.drafting.composition import library
from portal.drafting.discussion import decisions
from portal.drafting.docx import writer
from portal.drafting.wizard import examples
from portal.drafting.wizard import service as wizard
from portal.members.registry.review import review_import
from portal.members.registry.review_companies import Decisions
from portal.members.registry.service import find_association, get_member
from portal.members.seats.authority import get_claim
from portal.people import member_merge
from portal.privacy import erasure, retention
from portal.sending.review import build_review
from portal.signoffs import service as signoffs
from portal.signoffs.answers.company_names import digest_name
from portal.signoffs.corrections import service as corrections
from portal.signoffs.dto import RoundView
from portal.signoffs.offline.queries import get_offline_answer
from portal.signoffs.rounds.queries import find_carried_round, get_roll_line
from portal.signoffs.signed_works.changes import get_letter_changes
from portal.signoffs.signed_works.entries import list_entries
from portal.signoffs.tally import current_signoffs
from portal.table_imports.tables.choices import ImportChoices
from portal.works.lists.service import get_works_list
from portal.works.lists.uploads import get_upload_preview
from portal.works.submissions.latest import get_latest_submission
from tests.application.access.world import PASSWORD, World
from tests.support.actors import system_now
from tests.support.images import make_image
from tests.support.scenarios.voting_site import SIGN

Body = Mapping[str, Any]
_SOON = (datetime.now(ZoneInfo("Asia/Tokyo")) + timedelta(days=7)).strftime("%Y-%m-%dT%H:%M")
_CSV = "作品名,種別\n星空ニュース劇場,テレビ\n"
_MEMBERS = (
    "name_en,name_ja,name_kana,category,country\nKaze Works Inc.,風工房株式会社,カゼコウボウ,games,JP\n"
)


def _read(query: Callable[..., Any], **kwargs: Any) -> Any:
    return db.read(query, system_now(), **kwargs)


def _now() -> str:
    return datetime.now(ZoneInfo("Asia/Tokyo")).strftime("%Y-%m-%dT%H:%M:%S")


def _file(data: str = "text", name: str = "file.csv") -> tuple[io.BytesIO, str]:
    return io.BytesIO(data.encode()), name


def _revision_docx(world: World) -> bytes:
    revision = _read(drafting.get_revision, revision_id=world.things["own"]["revision_id"])
    return writer.write_docx(
        revision.document, writer.DocxMetadata(1, revision.number, revision.published_at)
    )


def _early_scope(world: World) -> dict[str, str]:
    own = world.things["own"]
    return {"campaign_id": own["early_campaign_id"], "member_id": own["member_id"]}


def _version(world: World) -> str:
    return str(_read(get_works_list, **_early_scope(world)).version)


def _upload_id(world: World) -> str:
    return str(_read(get_upload_preview, **_early_scope(world)).upload.id)


def _vote_upload_id(world: World) -> str:
    scope = {"campaign_id": _round(world).campaign_id, "member_id": world.things["own"]["member_id"]}
    return str(_read(get_upload_preview, **scope).upload.id)


def _adapt_proposal(world: World) -> Body:
    _view, text = _read(decisions.get_proposal_with_passage, proposal_id=world.things["own"]["proposal_id"])
    return {"text": "Words of ours.", "instead_of": text}


def _round(world: World, name: str = "round_id") -> RoundView:
    return _read(signoffs.get_round, round_id=world.things["own"][name])


def _extend(world: World) -> Body:
    deadline = _round(world).deadline
    later = (deadline + timedelta(minutes=5)).astimezone(ZoneInfo("Asia/Tokyo"))
    return {
        "deadline": later.strftime("%Y-%m-%dT%H:%M:%S"), "reason": "A holiday.", "shown": deadline.isoformat(),
        "despite": later.astimezone(UTC).replace(microsecond=0).isoformat(),
    }  # fmt: skip


def _sign(world: World, name: str = "round_id") -> Body:
    round_, own = _round(world, name), world.things["own"]
    submission = db.fetch(get_latest_submission, own["campaign_id"], own["member_id"])
    digests = {
        "revision": round_.revision_digest, "submission": submission.digest if submission else "",
        "consents": round_.consent_digest, "frame": round_.frame_digest,
    }  # fmt: skip
    return {**digests, **SIGN, "key": new_id(), "corrections": "y"}


def _sign_without_waiting_list(world: World) -> Body:
    scope = {"campaign_id": _round(world).campaign_id, "member_id": world.things["own"]["member_id"]}
    version = _read(get_works_list, **scope).version
    return {**_sign(world), "without_list": f"{version}:{_vote_upload_id(world)}"}


def _record_answer(world: World) -> Body:
    return {
        **_sign(world, "heard_round_id"), "name": "Somebody", "office": "Director", "channel": "paper",
        "at": _now(), "files": _file("They approve.", "note.txt"),
    }  # fmt: skip


def _offline_answer_digest(world: World) -> str:
    return str(_read(get_offline_answer, heard_id=world.things["own"]["waiting_heard_id"]).digest)


def _confirm_offline_answer(world: World) -> Body:
    return {"shown": _offline_answer_digest(world)}


def _confirm_name(world: World) -> Body:
    round_ = _round(world)
    line = db.fetch(get_roll_line, round_.id, world.things["own"]["member_id"])
    return {"company_name": digest_name(round_, line)}


def _lift_reservation(world: World) -> Body:
    current = db.fetch(current_signoffs, world.things["own"]["round_id"], datetime.now(UTC))
    reserved = next(
        signoff
        for signoff in current.values()
        if signoff.reservation and signoff.reservation.id == world.things["own"]["reservation_id"]
    )
    assert reserved.reservation is not None
    return {"shown": reserved.reservation.digest}


def _pending_correction(world: World) -> Body:
    correction = _read(corrections.get_pending_correction, round_id=world.things["own"]["corrected_round_id"])
    accepted = [finding.key for finding in correction.findings]
    return {
        "correction": correction.id,
        "shown": correction.digest,
        "accepted": accepted,
        "reason": "It is right as it is.",
    }


def _countersign(world: World) -> Body:
    round_ = _round(world, "carried_round_id")
    return {"revision": round_.revision_digest, "frame": round_.frame_digest, **_confirm_contents(round_.id)}


def _reserve(world: World) -> Body:
    letter_id = world.things["own"]["countersigned_letter_id"]
    return _confirm_contents(db.fetch(find_carried_round, letter_id).id)


def _confirm_contents(round_id: str) -> Body:
    """Return the fields with which Status shows what a letter contains."""
    now = datetime.now(UTC)
    entries = db.fetch(list_entries, db.fetch(signoffs.get_round_unchecked, round_id), now)
    return {
        "entries": " ".join(entry.token for entry in entries),
        "changes": db.fetch(get_letter_changes, round_id, now).digest,
        "accept_empty_annex": "1",
    }


_TERMS = {"abstentions": "against", "reservations": "count", "visibility": "nothing", "officers_needed": "1"}


def _send_for_signature(world: World) -> Body:
    review = _read(build_review, letter_id=world.things["own"]["letter_id"], signers=())
    return {
        "send": "1",
        "deadline": _SOON,
        "threshold": "unanimity",
        "seen": review.digest,
        "note": "Clearer.",
    } | _TERMS


def _edit_text(world: World) -> Body:
    copy = _read(working_copy.get_working_copy, letter_id=world.things["own"]["letter_id"])
    return {f"text_{code}": draft.text for code, draft in copy.items()} | {
        f"version_{code}": str(draft.version) for code, draft in copy.items()
    }


_CLAUSE = {
    "purpose": "law", "jurisdiction": "jp", "tones": "request", "text_en": "This is so.", "citation": "An Act",
    "source": "The Act", "optional": "yes", "order": "50", "note": "Asked for.",
}  # fmt: skip


def _release_clause(world: World) -> Body:
    history = _read(library.get_clause_history, clause_id=world.things["own"]["clause_id"])
    return {"do": "release", "shown": history.newest.clause.digest, "reason": "Read in full."}


_MEMBER = {
    "kind": "company", "name_en": "Kumo Toys Inc.", "name_ja": "くも玩具株式会社", "name_kana": "クモガング",
    "category": "toys", "country": "JP", "weight": "1",
}  # fmt: skip
_CAMPAIGN = {"title_en": "A case", "addressee_en": "Example Labs", "order_rule": "gojuon"}
_INVITED = {"email": "somebody@company.example", "name": "Somebody", "language": "en"}


_PROVIDER = {
    "name": "Company accounts", "issuer": "https://127.0.0.1:1/new", "client_id": "portal", "secret": "s" * 40,
    "domains": "new.example", "max_age": "12",
}  # fmt: skip


def _edit_member(world: World) -> Body:
    view = _read(get_member, member_id=world.things["own"]["member_id"])
    return {**_MEMBER, "slug": "company-own", "shown": view.digest}


def _confirm_import(_world: World) -> Body:
    data = _MEMBERS.encode()
    review = _read(review_import, data=data, choices=ImportChoices(), decisions=Decisions())
    return {"table": base64.b64encode(zlib.compress(data)).decode(), "reviewed": review.digest}


def _edit_association(_world: World) -> Body:
    view = _read(find_association)
    return {
        "name_en": "Fictional Content Association", "code": "FCA", "address_en": "1 Example Street",
        "contact": "office@fca.example", "language": "ja", "calendar": "western", "order_rule": "gojuon",
        "shown": view.digest,
    }  # fmt: skip


def _claim_digest(world: World) -> str:
    return str(_read(get_claim, claim_id=world.things["own"]["authority_id"]).digest)


def _respond(world: World) -> Body:
    demands = _read(correspondence.list_issue_demands, issue_id=world.things["own"]["issue_id"])
    return {"received_at": _now(), "from_text": "Addressee", "summary": "No."} | {
        f"demand_{demand.number}": "refused" for demand in demands
    }


_FIXED_ROW = {"title": "雲の駅", "kind": "film", "published": "2019", "consent": ""}


def _invalid_rows_version(world: World) -> Body:
    own = world.things["own"]
    scope = {"campaign_id": own["mending_campaign_id"], "member_id": own["member_id"]}
    return {"version": str(_read(get_works_list, **scope).version)}


def _brief_version(world: World) -> str:
    return str(_read(wizard.get_wizard_state, campaign_id=world.things["own"]["campaign_id"]).version)


def _work_row(world: World) -> Body:
    return {"version": _version(world), "title": "新しい作品", "kind": "tv", "consent": ""}


def _merge(world: World) -> Body:
    """Build the form that merges an unused company into the persona's own."""
    kept_id, twin_id = world.things["own"]["member_id"], world.things["own"]["twin_id"]
    return {
        "twin": twin_id,
        "shown": _read(member_merge.preview_member_merge, kept_id=kept_id, twin_id=twin_id).digest,
    }


def _erase(world: World) -> Body:
    person_id = world.things["own"]["seatless_person_id"]
    return {"shown": _read(erasure.preview_erasure, person_id=person_id).digest}


def _retention_periods(_world: World) -> Body:
    digest = _read(find_association).digest
    return {period.setting: str(period.days) for period in retention.CONFIGURABLE_RULES} | {
        "kept_mails": "400",
        "shown": digest,
    }


BodySource = Body | Callable[[World], Body]
BODIES: Mapping[str, BodySource] = {
    "api.disable": {}, "api.revoke": {},
    "api.tokens": {"name": "Another", "days": "9", "scopes": "log:read"},
    "api.calendar": {}, "api.end_feed": {}, "api.replay": {}, "api.webhook": {},
    "api.exports": {"table": "members", "kind": "csv"},
    "v1.access_token": {}, "v1.verify": {},
    "api.webhooks": {"url": "https://hooks.example/other", "kinds": ""},
    "campaigns.answer": {"answer": "join"},
    "campaigns.edit": _CAMPAIGN | {"collects_works": "y", "is_same_recipient": "yes"},
    "campaigns.invite": lambda world: {"members": world.things["elsewhere"]["member_id"]},
    "campaigns.stage": {"stage": "letter"},
    "correspondence.answer": {"answer": "Thank you."},
    "notifications.repeat": {},
    "notifications.repeat_jobs": {},
    "system.check": {}, "system.deny_rollback": {},
    "notifications.resend_failed": {},
    "notifications.retry_queue": {},
    "notifications.dismiss_jobs": {"shown": "0"},
    "correspondence.confirm": lambda _world: {"at": _now()},
    "correspondence.dispatch": lambda _world: {"at": _now(), "tracking": "1-2"},
    "correspondence.fail": lambda _world: {"at": _now(), "note": "Came back."},
    "correspondence.add_note": lambda _world: {"at": _now(), "text": "We met."},
    "correspondence.void_entry": {"reason": "Wrong case."},
    "correspondence.texts": {"do": "hide", "item": ""},
    "correspondence.keep_omitted": {},
    "correspondence.link_demand": {"number": "1", "repeats": ""},
    "correspondence.email_signatories": {"message_en": "We meet on Monday."},
    "correspondence.forward": {},
    "correspondence.cancel_embargo": {}, "correspondence.case_file": {},
    "correspondence.follow_up": {"deadline": _SOON[:10]},
    "correspondence.mandate": {"do": "give"},
    "correspondence.opinion": lambda world: {
        "circle": _read(mandates.get_negotiation_clearance, campaign_id=world.things["own"]["campaign_id"]).circle,
        "decision": "cleared", "reason": "Their share is small.", "outside_counsel": "Quay Law",
    },
    "correspondence.publication": {"press_en": "News", "press_ja": "News"},
    "correspondence.share_file": {"do": "share", "digest": digest_bytes(b"answer")},
    "correspondence.share_response": {},
    "correspondence.unshare_response": {},
    "correspondence.sight": {"sight": "summaries"},
    "correspondence.supplements": {"kind": "correction", "text_en": "Read 2 for 3."},
    "correspondence.withdraw_name": {},
    "correspondence.inquire": lambda world: {"text": "Our hero.", "member": world.things["own"]["member_id"]},
    "correspondence.request_mandates": {},
    "correspondence.send": {"to": "legal@recipient.example", "subject": "Our letter", "note": "Attached."},
    "correspondence.prepare": lambda _world: {"channel": "courier", "to_text": "1 Model Way", "at": _now()},
    "correspondence.respond": _respond,
    "privacy.ask_erasure": {},
    "privacy.erase": _erase,
    "status.make_tables": {},
    "people.merge": _merge,
    "status.review_sign_on": {"request": "0" * 32, "reject": "yes"},
    "privacy.periods": _retention_periods,
    "drafting.ask_counsel": {},
    "drafting.brief_begin": lambda world: {"source": "jp", "version": _brief_version(world)},
    "drafting.brief_look": lambda world: {"version": _brief_version(world)},
    "drafting.brief_step": {"jurisdictions": "eu", "version": "1"},
    "drafting.decide_wording": {"clear": "1", "reason": "It is quoted."},
    "drafting.decide_clause": _release_clause,
    "drafting.accept": {}, "drafting.adapt": _adapt_proposal, "drafting.decline": {"reason": "It says so above."},
    "drafting.answer": {"text": "It is the date of the release."}, "drafting.comment": {"text": "Which date?"},
    "drafting.propose": {"en-text": "Other words."},
    "drafting.moderate_comment": {"let": "yes"}, "drafting.moderate_proposal": {"let": "yes"},
    "drafting.resolve": {}, "drafting.reopen": {},
    "drafting.rules": {"shared": "at_once"},
    "drafting.withdraw_comment": {}, "drafting.withdraw_proposal": {},
    "drafting.edit": _edit_text,
    "drafting.edit_clause": lambda _world: {**_CLAUSE, "after": "0"},
    "drafting.new_clause": {**_CLAUSE, "id": "jp-another"},
    "sending.another": lambda _world: {"text": examples.load_example_brief("brief.toml", datetime.now(UTC).date())},
    "drafting.upload_image": lambda _world: {"image": (io.BytesIO(make_image()), "chart.png")},
    "drafting.paste": {"html": "<p>Pasted text.</p>"},
    "drafting.take_word": {"file": "0" * 64, "audience": "staff", "do": "discard"},
    "drafting.word": lambda world: {"file": (io.BytesIO(_revision_docx(world)), "letter.docx")},
    "tasks.seen": {}, "tasks.stop": {},
    "evidence.notice": lambda world: {"do": "google", world.things["own"]["exhibit_id"]: "2"},
    "evidence.several": lambda _world: {
        **{f"exhibit{n}-file": _file(str(n)) for n in range(1, 5)},
        "more1-title_en": "Hero", "more1-captured_at": _now(), "more1-file": _file("hero"),
    },
    "evidence.offer": lambda _world: {"work": "星空ニュース劇場", "captured_at": _now(), "file": _file()},
    "evidence.review": {"title_en": "Hero"}, "evidence.decline": {},
    "evidence.edit": {"title_en": "Hero, corrected"}, "evidence.remove": {},
    "evidence.new": lambda _world: {"title_en": "Hero", "captured_at": _now(), "file": _file()},
    "identity.account": {"name": "Person", "language": "en", "calendar": "", "timezone": "", "appearance": ""},
    "identity.end_session": {},
    "identity.password": {"old": PASSWORD, "new": "another quiet harbour at night"},
    "identity.address": {"email": "another@company.example"},
    "identity.ask_reset": {"email": "nobody@company.example"},
    "identity.company": {"address": "somebody@own.example"},
    "identity.company_link": {}, "identity.company_unlink": {},
    "identity.end_others": {}, "identity.new_address": {}, "identity.reset": {"new": "another quiet harbour at night"},
    "identity.passkey": {}, "identity.passkey_options": {},
    "identity.recovery_codes": {}, "identity.recovery_text": {}, "identity.remove_app": {},
    "identity.remove_passkey": {},
    "identity.rename_passkey": {"name": "Another"},
    "identity.second": {}, "identity.second_factor": {},
    "identity.sign_in": {"email": "nobody@fca.example", "password": "wrong"},
    "identity.sign_out": {},
    "rehearsal.sign_in": {"user": "sakura@alliance.example"},
    "letters.draft": {}, "letters.head": {"no_logo": "y"}, "letters.make_bundle": {},
    "letters.publish": {}, "letters.reserve": _reserve, "letters.signature": {"method": "type", "name": "A. Officer"},
    "letters.verify": lambda _world: {"file": _file("none at all", "letter.pdf")},
    "letters.cancel": {"reason": "It cannot be sealed."},
    "letters.withdraw": {"reason": "It was wrong."},
    "members.new_association_provider": _PROVIDER, "members.new_provider": _PROVIDER,
    "members.person": {"do": "disable"},
    "members.provider": {"do": "disable"},
    "members.ask_about": {"ask-question": "Who signed it?"},
    "members.claim_authority": lambda _world: {
        "kind": "representative", "words": "Representative director", "document_date": "2026-11-01",
        "files": _file("%PDF-1.7\n1 0 obj\n<<>>\nendobj\n%%EOF\n", "extract.pdf"),
    },
    "members.decide": lambda world: {"decide-shown": _claim_digest(world)},
    "members.evidence": {"more-answer": "The president did."},
    "members.hand_over": {"email": "successor@company.example", "name": "Successor"},
    "members.withdraw": {"withdraw-reason": "A mistake."},
    "members.confirm": _confirm_import,
    "members.edit": _edit_member,
    "people.add_person": {"email": "copied@member.example"},
    "people.correct_person": {"email": "corrected@member.example", "name": "Rin Oda"},
    "people.remove_person": {"successor": "nobody"},
    "people.choose_signer": {"email": "chosen@member.example", "name": "Rin Oda"},
    "members.edit_association": _edit_association,
    "members.assurance": {"level": "strict"}, "members.officer": {"title": "Chair"}, "members.setup": {},
    "system.backup": {}, "system.restored": {}, "settings.replace_seal": {},
    "backup.upload": {},
    "settings.email": {}, "settings.seal": {}, "settings.remove_seal": {}, "settings.remove_timestamps": {},
    "microsoft.confirm": {}, "microsoft.cancel": {},
    "settings.test_email": {}, "settings.test_timestamps": {}, "settings.timestamps": {"url": "http://localhost/"},
    "members.reminder_settings": {"vote_reminders": "3"}, "members.signing_rules": {},
    "members.import": lambda _world: {"file": _file(_MEMBERS, "members.csv")},
    "members.invitation": {"answer": "decline", "reason": ""},
    "members.invite": {**_INVITED, "roles": Role.viewer.value},
    "members.invite_contacts": {}, "members.decide_name": {"do": "dismiss"},
    "members.former": {}, "members.leave": {},
    "members.invite_staff": {**_INVITED, "roles": Role.auditor.value},
    "members.new": _MEMBER,
    "members.resend": {}, "members.revoke": {}, "members.invite_named": {}, "members.set_aside": {},
    "members.reminders": {"remind": "no"}, "members.address": {"email": "another@company.example"},
    "members.seat": {"do": "save", "roles": Role.viewer.value, "authority": "Director"},
    "members.logo": {"do": "remove"},
    "members.sisters": lambda world: {"do": "add", "sister": world.things["elsewhere"]["member_id"]},
    "members.seats": {"seat": "0" * 32},
    "sending.new": {"addressee": "The Minister", "start": "template"},
    "sending.signers": {"sign_on": "y"},
    "sending.review": _send_for_signature,
    "sending.add_signer": {"company": "Acme Ltd", "name": "Jane Smith", "email": "jane@acme.example", "missing_name_of": "new-acme"},
    "layout.switch": {"language": "ja"},
    "policy_reports": {},
    "signoffs.abandon": {},
    "status.answer": {"answer": "It is named."},
    "status.cancel": {"reason": "A mistake."},
    "status.close": {},
    "signoffs.confirm_correction": _pending_correction,
    "status.discard_edits": lambda world: {"shown": _round(world).revision_digest},
    "signoffs.edited": lambda world: {"shown": _round(world).revision_digest, "reason": "A comma."},
    "status.countersign_and_issue": _countersign,
    "signoffs.request_signer": {"name": "New Signer", "email": "new.signer@example.example"},
    "status.resend": {},
    "signoffs.send_link": {},
    "signoffs.letter": {},
    "signoffs.link_renew": {},
    "signoffs.extend": _extend,
    "signoffs.confirm_heard": _confirm_offline_answer,
    "signoffs.end_correction": _pending_correction,
    "signoffs.leave": {"reason": ""},
    "signoffs.confirm_name": _confirm_name,
    "signoffs.limit_naming": lambda _world: {"naming": "unnamed"},
    "signoffs.lift": _lift_reservation,
    "signoffs.object_to": lambda world: {"shown": _round(world, "corrected_round_id").revision_digest},
    "status.remind": {"all": "yes"},
    "status.refuse": {"refuse-reason": "The name is wrong."},
    "signoffs.record": _record_answer,
    "sending.record_late": _record_answer,
    "signoffs.record_withdrawal": _record_answer,
    "signoffs.void": {"reason": "The signer had no authority."},
    "signoffs.send_back": lambda world: {"back-reason": "It is another company.", "back-shown": _offline_answer_digest(world)},
    "signoffs.sign": _sign_without_waiting_list,
    "status.tighten": {"visibility": "nothing"},
    "sending.sign_on": {}, "sending.sign_on_status": {}, "sending.sign_on_link": {"do": "close"},
    "signoffs.sign_in_code": {"email": "nobody@company.example"},
    "signoffs.link_resume": {"do": "resend"},
    "signoffs.comment": {}, "signoffs.link": {"task": "view"}, "signoffs.link_code": {"task": "view"},
    "signoffs.confirm_works": lambda world: {"shown": _vote_upload_id(world)},
    "signoffs.delegate": {"name": "Colleague", "email": "colleague@company.example"},
    "signoffs.request_works": {"name": "Colleague", "email": "colleague@company.example"},
    "signoffs.remove_works": {"work": "1"},
    "signoffs.provide_works": lambda _world: {"file": _file(_CSV, "works.csv")},
    # Its only redirect is to a locked list. tests/signoffs/signed_works/test_earlier_lists.py reuses a real one.
    "signoffs.reuse_works": {"list": "unknown"},
    "signoffs.upload_works": lambda _world: {"file": _file(_CSV, "works.csv")},
    "signoffs.what_if": {},
    "signoffs.withdraw": lambda _world: {"key": new_id(), "shown": "undoes"},
    "works.answer_claim": {"whose": "joint", "share": "1/2"},
    "works.answer_matches": {"do": "confirm"},
    "works.list_columns": lambda _world: {"column-0": "isbn"},
    "works.reject_matches": lambda _world: {},
    "works.check_list": lambda _world: {
        "file": _file("Title,Author\nHarbour Lights,Ann Reed\n", "list.csv"),
        "name": "Index", "source": "lists.example", "published_on": "2026-01-05",
    },
    "works.confirm": lambda world: {"do": "replace", "shown": _upload_id(world)},
    "works.decide_double": lambda world: {"first": "1", "second": "3", "version": _version(world), "do": "two"},
    "works.delete_row": lambda world: {"version": _version(world)},
    "works.edit_row": _work_row,
    "works.export": {}, "works.export_submission": {},
    "works.look_for_doubles": {}, "works.mark": {}, "works.new_row": _work_row,
    "works.mend": lambda world: {**_invalid_rows_version(world), **_FIXED_ROW},
    "works.paste": {"table": "Title\tYear\nCloud Station\t2019"},
    "works.read_again": lambda world: {"shown": _upload_id(world), "head": "0"},
    "works.remarks": {}, "works.take_out": _invalid_rows_version,
    "works.own_changes": {}, "works.submitted_changes": {},
    "works.remark": {"text": "The year?"},
    "works.readings": lambda world: {"version": _version(world), "work-1": "シンサク"},
    "works.return": lambda world: {"submission": world.things["own"]["submission_id"], "reason": "A year."},
    "works.settle": {"reason": "Both said so."},
    "works.submit": lambda world: {"version": _version(world), "consent": "public"},
    "works.undo": lambda world: {"version": _version(world)},
    "works.upload": lambda _world: {"file": _file(_CSV, "works.csv")},
}  # fmt: skip


NEVER_ACCEPTED = (
    "sending.record_late",  # needs a letter issued at Standard; see correspondence/test_late_answers.py
    "correspondence.texts",  # needs a hidden text; correspondence/test_sharing.py posts it
    "rehearsal.sign_in",  # there are no demo accounts here; see tests/rehearsal/test_demo_sign_in.py
    "identity.company_link",  # nothing listens at the provider's URL
    "identity.new_address",  # the link is invalid
    "identity.passkey",  # no credential is sent
    "identity.passkey_options",  # no sign-in is in progress
    "identity.recovery_text",  # no recovery codes are being displayed
    "identity.remove_app",  # no persona has an authenticator app
    "identity.reset",  # the link is invalid
    "identity.second",
    "identity.second_factor",
    "identity.sign_in",
    "members.officer",  # Strict forbids self-appointment: tests/members/setup covers it.
    "members.seats",  # the seat does not exist
    "members.setup",  # The installation is set up: tests/members/setup covers it.
    "microsoft.cancel",  # This is a demo. tests/ops/settings covers it.
    "backup.upload",  # The installation is set up: tests/ops/backup/test_upload.py covers it.
    "sending.sign_on",  # Strict has no sign-on link. tests/sending/sign_on/test_sign_on.py covers these two.
    "sending.sign_on_status",
    "settings.email",  # This is a demo. tests/ops/settings covers these four.
    "settings.seal",
    "settings.test_email",
    "settings.test_timestamps",
    "signoffs.link_resume",  # Strict accepts no emailed code.
    "system.backup",  # See tests/ops/backup/test_download.py.
    "system.restored",  # See tests/ops/backup/test_hold.py.
    "v1.access_token",  # no client is named
    "v1.verify",  # no digest is sent
)
"""The endpoints whose body is rejected for every persona."""


def body_for(endpoint: str, world: World) -> dict[str, Any]:
    """Return a new POST body for *endpoint*, since uploads can be read only once.

    Raises `KeyError` if the endpoint has none.
    """
    body = BODIES[endpoint]
    return dict(body(world) if callable(body) else body)
