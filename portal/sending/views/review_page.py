"""Load everything that Review shows, so that its template runs no query."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime

from flask import request, url_for

from portal import db
from portal.campaigns.signing_rounds import has_live_round
from portal.core.actor import Actor
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage
from portal.document.redline import RedlineGroup, compare_languages
from portal.document.translation_gaps import TranslationGap, find_translation_gaps
from portal.drafting import service as drafting
from portal.drafting.discussion.comments import count_awaiting_staff
from portal.drafting.imports.losses import ImportNotice
from portal.drafting.imports.parts import Assignment
from portal.drafting.imports.service import list_import_notices, list_left_out, list_remaining_doubts
from portal.drafting.readiness.consistency_checks import AnnexDoubt
from portal.drafting.readiness.context import CheckResult
from portal.drafting.tracked_requests import NumberedRequest
from portal.letters.installation import Installation
from portal.letters.views.installation import current_installation
from portal.members.invitations.joining import NameProposal, list_visible_name_proposals
from portal.members.people.colleagues import CompanyPerson
from portal.members.registry.ordering import list_member_ids
from portal.notifications.mailer import refresh_mailer
from portal.notifications.views import get_links_warning
from portal.sending import service
from portal.sending.address_questions import MissingAddress, find_missing_address, list_carried_lines
from portal.sending.email_preview import preview_requests
from portal.sending.forms import CUSTOM_THRESHOLD, ReviewForm
from portal.sending.languages import list_languages
from portal.sending.matching import Match
from portal.sending.missing_names import MissingName, list_missing_names
from portal.sending.review import (
    Review,
    check_review,
    list_annex_gaps,
    needs_note,
)
from portal.sending.signer_notes import TypedSigner, list_copied_names, list_kept_names, list_typed_exceptions
from portal.sending.views.review_form import (
    list_doubts_to_confirm,
    needs_step_up,
    offers_copies,
    read_requests,
)
from portal.signoffs.answers.entry import describe_location
from portal.signoffs.corrections.edits import LetterEdit, find_edit
from portal.signoffs.dto import RollLine
from portal.signoffs.forms.opening import (
    CONDITION_KIND_LABELS,
    DEFAULT_ROUND_DURATION,
    RuleEditorState,
    list_hidden_rule_kinds,
)
from portal.signoffs.quorum.rules import describe_quorum_rule
from portal.signoffs.requests import service as requests
from portal.signoffs.rounds.earlier_signers import DroppedCompany, list_dropped_companies
from portal.signoffs.rounds.frame import takes_supporters
from portal.signoffs.rounds.opening import list_returning_supporters
from portal.signoffs.rounds.readiness import SealFacts
from portal.signoffs.rounds.terms import RoundTerms
from portal.signoffs.views.signers import Correction, describe_offered_cases, suggest_correction
from portal.web.context import current_language
from portal.web.forms import StepUpPrompt
from portal.web.local_access import is_inbox_available


@dataclass(frozen=True, kw_only=True)
class TextDetails:
    """The letter's text: how it has changed, and what staff should check in it."""

    languages: tuple[str, ...]
    """The letter's languages, with the reader's first."""
    changes: Mapping[str, tuple[RedlineGroup, ...]]
    """The changes since the last revision, by language."""
    translation_gaps: Sequence[TranslationGap]
    edit: LetterEdit | None
    """How the text differs from the one that is out for signature."""
    needs_note: bool
    open_comments: int
    import_notices: Sequence[ImportNotice]
    import_doubts: Sequence[Assignment]
    left_out: Sequence[str]
    """The lines that the import removed, if the parts page was skipped."""
    annex_doubts: Sequence[AnnexDoubt]
    annex_gaps: Sequence[CheckResult]
    offers_works: bool
    """Whether to offer to collect works lists, because the text refers to an annex that needs them."""


@dataclass(frozen=True, kw_only=True)
class CoverDetails:
    """What the letter prints around its text."""

    has_recipient: bool
    missing_address: MissingAddress | None
    carried_lines: Sequence[str]
    offers_language: bool
    """Whether staff can choose the recipient's language."""
    is_numbered: bool
    issuer_names: Sequence[Mapping[str, str]]
    missing_names: Sequence[MissingName]


@dataclass(frozen=True, kw_only=True)
class SignerDetails:
    """The people who will be asked or copied. The mappings are keyed by `Match.key`."""

    locations: Mapping[str, Mapping[str, str]]
    languages: Sequence[str]
    """The language of each request that will be sent."""
    unlisted_count: int
    """The number of members that will not be asked."""
    renamed: Sequence[Match]
    """The companies that were entered under another name than the member list's."""
    uncertain: Sequence[Match]
    """The new companies whose names resemble a member's."""
    newcomers: Sequence[Match]
    name_proposals: Sequence[NameProposal]
    typed: Sequence[TypedSigner]
    offered_cases: Mapping[str, Mapping[str, str]]
    """The labels of the other cases that each typed signer could take over, by id."""
    address_corrections: Sequence[tuple[Match, Correction]]
    colleagues: Mapping[str, Sequence[str]]
    kept_copied: Mapping[str, Sequence[str]]
    offers_copies: bool
    dropped: Sequence[DroppedCompany]
    returning_supporters: Sequence[RollLine]


@dataclass(frozen=True, kw_only=True)
class RuleDetails:
    """The rule for passing, and the choices in its editor."""

    editor: RuleEditorState
    is_custom: bool
    description: LazyMessage | None
    """None if the rule is invalid."""
    categories: Sequence[str]
    kinds: Mapping[str, LazyMessage]
    hidden_kinds: Collection[str]


@dataclass(frozen=True, kw_only=True)
class ReviewPage:
    """What Review shows, apart from the fields of its form."""

    review: Review
    text: TextDetails
    cover: CoverDetails
    signers: SignerDetails
    rule: RuleDetails
    problems: tuple[FieldError, ...]
    checks: Sequence[CheckResult]
    numbered_requests: Sequence[NumberedRequest]
    emails: Mapping[str, tuple[str, str]]
    """The subject and text of the members' email by language, if staff asked for a preview."""
    uses_test_inbox: bool
    links_warning: LazyMessage | None
    is_strict: bool
    """Whether the Strict assurance level already applies."""
    will_be_strict: bool
    """Whether it already applies or is ticked in the form."""
    declares_authority: bool
    """Whether the sender declares that the invited signers have authority to sign."""
    step_up_prompt: StepUpPrompt | None
    """None unless sending can create or change accounts and the user has to authenticate again."""
    has_saved_options: bool
    opens_advanced: bool
    opens_requests: bool
    """Whether a numbered request's deadline is invalid or differs from the one in the text."""
    opens_circulation: bool

    @property
    def letter(self) -> drafting.LetterView:
        """The letter under review."""
        return self.review.letter

    @property
    def joins_open_round(self) -> bool:
        """Whether the companies would join a supplement's round, whose terms are fixed."""
        return bool(self.letter.supplements and self.review.open_round)


def load_review_page(
    actor: Actor,
    form: ReviewForm,
    letter_review: Review,
    editor: RuleEditorState,
    problems: tuple[FieldError, ...],
) -> ReviewPage:
    """Load the page for the entries in *form*. *problems* are the errors that the request has met so far."""
    try:
        checks = _run_checks(actor, form, letter_review, editor)
    except ValidationError as error:  # The rule names a company that is no longer listed.
        checks, description, problems = (), None, problems or error.problems
    else:
        names = {line.member_id: line.names for line in letter_review.roll}
        description = describe_quorum_rule(editor.rule, names) if editor.rule else None
    text = _load_text(actor, letter_review)
    asked = {str(doubt.message) for doubt in text.annex_doubts}
    is_strict = db.fetch(requests.needs_step_up, letter_review.letter.campaign_id)
    will_be_strict = is_strict or bool(form.strict.data)
    signers = _load_signers(actor, letter_review)
    may_invite = needs_step_up(actor, form, letter_review)
    affects_accounts = may_invite or any(typed.usual_seat for typed in signers.typed)
    numbered = read_requests(actor, form, letter_review)
    invalid = {str(problem.where) for problem in problems}
    opens_requests = any(item.deadline != item.stated or f"due_{item.key}" in invalid for item in numbered)
    return ReviewPage(
        review=letter_review,
        text=text,
        cover=_describe_cover(letter_review),
        signers=signers,
        rule=_describe_rule(form, letter_review, editor, description),
        problems=problems,
        checks=[check for check in checks if str(check.message) not in asked],
        numbered_requests=numbered,
        emails=_preview_emails(actor, form, letter_review) if editor.complete else {},
        uses_test_inbox=is_inbox_available(),
        links_warning=get_links_warning(),
        is_strict=is_strict,
        will_be_strict=will_be_strict,
        declares_authority=may_invite and will_be_strict,
        step_up_prompt=form.step_up_prompt if affects_accounts else None,
        has_saved_options="save_options" in request.form and not (form.errors or problems),
        opens_advanced=opens_requests or _opens_advanced(form, letter_review),
        opens_requests=opens_requests,
        opens_circulation="circulate" in request.form,
    )


def describe_seal(installation: Installation, at: datetime) -> SealFacts:
    """Return the seal key's expiry and any problem with it at *at*, for a round's readiness checks."""
    sealer = installation.current().sealer
    return SealFacts(sealer.not_after, sealer.problem(at), sealer.limitation)


def _run_checks(
    actor: Actor, form: ReviewForm, letter_review: Review, editor: RuleEditorState
) -> tuple[CheckResult, ...]:
    return db.read(
        check_review,
        actor,
        review=letter_review,
        rule=editor.rule or "1",
        terms=form.entered_terms if editor.complete else RoundTerms(actor.at + DEFAULT_ROUND_DURATION),
        seal=describe_seal(current_installation(), actor.at),
        mail=refresh_mailer(),
    )


def _load_text(actor: Actor, letter_review: Review) -> TextDetails:
    letter, document = letter_review.letter, letter_review.document
    latest = letter_review.is_changed and letter.latest
    sent = db.fetch(drafting.load_revision, latest.id).document if latest else None
    annex_doubts = list_doubts_to_confirm(actor, letter_review)
    return TextDetails(
        languages=drafting.order_languages(document.languages, current_language()),
        changes=compare_languages(sent, document) if sent else {},
        translation_gaps=find_translation_gaps(sent, document) if sent else (),
        edit=db.read(find_edit, actor, letter_id=letter.id) if letter_review.open_round else None,
        needs_note=letter_review.is_changed and db.fetch(needs_note, letter.id),
        open_comments=db.fetch(count_awaiting_staff, letter.id) if letter.latest else 0,
        import_notices=list_import_notices(letter),
        import_doubts=list_remaining_doubts(letter, document, letter_review.frame["addressee"]),
        left_out=list_left_out(letter, document, letter_review.frame["addressee"]),
        annex_doubts=annex_doubts,
        annex_gaps=db.fetch(list_annex_gaps, letter_review),
        offers_works=any(doubt.needs_works for doubt in annex_doubts)
        and not db.fetch(has_live_round, letter.campaign_id),
    )


def _describe_cover(letter_review: Review) -> CoverDetails:
    frame, languages = letter_review.frame, letter_review.document.languages
    has_recipient = bool(frame["addressee"].get("names"))
    return CoverDetails(
        has_recipient=has_recipient,
        missing_address=db.fetch(find_missing_address, letter_review),
        carried_lines=db.fetch(list_carried_lines, letter_review),
        offers_language=has_recipient and len(languages) > 1,
        is_numbered=bool(frame.get("presentation", {}).get("numbered")),
        issuer_names=[issuer["names"] for issuer in frame.get("issuers", ())],
        missing_names=db.fetch(list_missing_names, letter_review),
    )


def _load_signers(actor: Actor, letter_review: Review) -> SignerDetails:
    letter, roll, frame = letter_review.letter, letter_review.roll, letter_review.frame
    member_ids = set(db.read(list_member_ids, actor, language=actor.language))
    listed_ids = {line.member_id for line in roll}
    proposals = db.read(list_visible_name_proposals, actor)
    is_new_round = not (letter.supplements and letter_review.open_round)
    typed_signers = db.fetch(list_typed_exceptions, letter_review)
    return SignerDetails(
        locations={line.member_id: describe_location(line, frame, [current_language()]) for line in roll},
        languages=db.fetch(list_languages, letter_review.new_signers, letter_review.document.languages),
        unlisted_count=len(member_ids - listed_ids),
        renamed=[match for match in letter_review.matches if match.is_renamed and not match.signer.member_id],
        uncertain=[match for match in letter_review.matches if match.similar],
        newcomers=db.read(service.list_newcomers, actor, review=letter_review),
        name_proposals=[proposal for proposal in proposals if proposal.member_id in listed_ids],
        typed=typed_signers,
        offered_cases={
            typed.match.key: describe_offered_cases(
                typed.match.key, typed.usual, besides=[letter.campaign_id]
            )
            for typed in typed_signers
        },
        address_corrections=_suggest_corrections(letter.id, typed_signers),
        colleagues=db.fetch(list_copied_names, letter_review),
        kept_copied=db.fetch(list_kept_names, letter_review),
        offers_copies=offers_copies(letter_review),
        dropped=db.fetch(list_dropped_companies, letter.id, roll) if is_new_round else (),
        returning_supporters=db.fetch(list_returning_supporters, letter.id)
        if is_new_round and takes_supporters(frame)
        else (),
    )


def _suggest_corrections(
    letter_id: str, typed_signers: Sequence[TypedSigner]
) -> list[tuple[Match, Correction]]:
    back, corrections = url_for("sending.review", letter_id=letter_id), []
    for typed in typed_signers:
        person = CompanyPerson(typed.match.signer.email, typed.match.signer.name)
        if typed.replaced and (
            correction := suggest_correction(typed.match.key, typed.replaced, person, back)
        ):
            corrections.append((typed.match, correction))
    return corrections


def _describe_rule(
    form: ReviewForm, letter_review: Review, editor: RuleEditorState, description: LazyMessage | None
) -> RuleDetails:
    categories = sorted({line.category for line in letter_review.roll} - {""})
    return RuleDetails(
        editor=editor,
        is_custom=form.threshold.data == CUSTOM_THRESHOLD,
        description=description,
        categories=categories,
        kinds=CONDITION_KIND_LABELS,
        hidden_kinds=list_hidden_rule_kinds(categories, letter_review.frame),
    )


def _opens_advanced(form: ReviewForm, letter_review: Review) -> bool:
    """Return True if a field under "Advanced" has an error or differs from its default."""
    if form.has_advanced_terms or form.officers_needed.errors:
        return True
    return not letter_review.letter.supplements and bool(
        form.threshold.data == CUSTOM_THRESHOLD
        or form.strict.data
        or form.has_options_besides_style
        or (letter_review.frame["addressee"].get("names") and (form.has_letter_options or form.issuers.data))
        or (letter_review.roll and (form.sign_on.data or form.eligibility.errors))
    )


def _preview_emails(actor: Actor, form: ReviewForm, letter_review: Review) -> dict[str, tuple[str, str]]:
    if "preview_email" not in request.form:
        return {}
    return preview_requests(
        actor,
        letter_review,
        deadline=form.entered_terms.deadline,
        message=form.message.data or "",
        note=form.note.data or "",
        is_strict=form.strict.data or db.fetch(requests.needs_step_up, letter_review.letter.campaign_id),
    )
