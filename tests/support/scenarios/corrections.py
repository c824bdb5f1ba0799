"""Propose, confirm and object to changes in a letter that is out for signature."""

from datetime import timedelta

from portal import db
from portal.campaigns import service as campaigns
from portal.core.permissions import Role
from portal.document.plain_text import document_to_source
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.signoffs import service as signoffs
from portal.signoffs.corrections import edits, objections
from portal.signoffs.corrections import service as corrections
from tests.support.campaigns import change_recipient, update_addressee
from tests.support.factories import add_user
from tests.support.scenario import AT

HOUR = timedelta(hours=1)
WINDOW = 48 * HOUR


def add_second_staff_user(at=AT, name="Second"):
    return add_user(Role.case_manager, name=name, email="second@fca.example", at=at)


def load_texts(session, revision_id):
    """Return a revision in the editing format, by language."""
    document = drafting.load_revision(session, revision_id).document
    return {code: document_to_source(document, code) for code in document.languages}


def texts(scenario, change):
    """Return the round's text in each language, with *change* applied."""
    sources = db.fetch(load_texts, scenario.round.revision_id)
    return {code: change(code, text) for code, text in sources.items()}


def add_comma(_code, text):
    """Add a comma to a paragraph that is not a demand."""
    return text.replace("Yet in response", "Yet, in response", 1)


def propose_texts(session, actor, *, round_id, texts, reason):
    """Save *texts* as the draft and propose it as a correction, in one transaction."""
    letter_id = signoffs.get_round(session, actor, round_id=round_id).letter_id
    copy = working_copy.get_working_copy(session, actor, letter_id=letter_id)
    versions = {code: draft.version for code, draft in copy.items()}
    working_copy.save_texts(session, actor, letter_id=letter_id, texts=texts, versions=versions)
    shown = working_copy.parse_working_copy(session, actor, letter_id=letter_id).digest
    return _submit_edit(session, actor, round_id, shown, reason)


def propose(scenario, change=add_comma, actor=None, reason="A comma was missing."):
    actor, round_id = actor or scenario.staff, scenario.round.id
    return db.run(propose_texts, actor, round_id=round_id, texts=texts(scenario, change), reason=reason)


def propose_recipient(scenario, actor=None, **details):
    """Change the addressee, and propose that as a correction."""
    actor, round_id = actor or scenario.staff, scenario.round.id
    change_recipient(actor, scenario.round.campaign_id, **details)
    shown = db.read(edits.find_edit, actor, letter_id=scenario.letter_id).digest
    return db.run(_submit_edit, actor, round_id, shown, "A slip.")


def correct_address(session, actor, *, colleague, round_id, window, suite=131):
    """Add or remove a line of the recipient's address, and apply that as a correction, in one transaction."""
    view = signoffs.get_round(session, actor, round_id=round_id)
    old = campaigns.get_campaign(session, actor, view.campaign_id)
    lines = old.addressee["address"]["en"]
    street = lines[1:] if lines[0].startswith("Suite ") else lines
    lines = street if lines[0] == f"Suite {suite}" else [f"Suite {suite}", *street]
    update_addressee(session, actor, old.id, address={**old.addressee["address"], "en": lines})
    shown = edits.find_edit(session, actor, letter_id=view.letter_id).digest
    pending = _submit_edit(session, actor, round_id, shown, "A typo.")
    terms = {
        "expected_digest": shown,
        "accepted": [finding.key for finding in pending.findings],
        "window": window,
    }
    corrections.confirm_correction(session, colleague, round_id=round_id, correction_id=pending.id, **terms)
    return lines


def confirm(scenario, correction, actor, *, accepted=None, window=WINDOW):
    keys = [finding.key for finding in correction.findings] if accepted is None else accepted
    return db.run(
        corrections.confirm_correction,
        actor,
        round_id=scenario.round.id,
        correction_id=correction.id,
        expected_digest=correction.digest,
        accepted=keys,
        window=window,
    )


def amend(scenario, actor=None):
    """Propose and confirm a correction, then reload the scenario's round."""
    amendment = confirm(scenario, propose(scenario), actor or add_second_staff_user())
    scenario.now()
    return amendment


def submit_objection(scenario, member, at=None, shown=None):
    actor = scenario.at(scenario.signatories[scenario.member_ids[member]], at)
    return db.run(
        objections.object_to_amendments,
        actor,
        round_id=scenario.round.id,
        expected_digest=shown or scenario.round.revision_digest,
        reason="No.",
    )


def _submit_edit(session, actor, round_id, shown, reason):
    """Propose the letter's unsent changes as a correction, and return it."""
    terms = {"expected_digest": shown, "reason": reason, "confirmation": None}
    corrections.submit_working_copy(session, actor, round_id=round_id, **terms)
    return corrections.get_pending_correction(session, actor, round_id=round_id)
