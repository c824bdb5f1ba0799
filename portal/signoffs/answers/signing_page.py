"""Everything that the signing page shows, for a link without a code and for a signed-in user alike.

The full consent wording is long, and most signers keep the defaults. The page therefore always shows the
recipients, copies, naming choice and each default consent beside the button. The rest is under "What you
agree to", which opens whenever a choice differs from its default.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.i18n.messages import LazyMessage, get_localized_text
from portal.core.letter import layouts
from portal.core.permissions import POLICY, Permission, Role
from portal.document.document import Document
from portal.drafting import service as drafting
from portal.members.names import OrderRule, describe_list_position, is_sortable
from portal.members.registry.membership import is_former_member
from portal.members.seats.service import list_active_seats
from portal.signoffs import service
from portal.signoffs.answers.coalition_preview import preview_coalition_paragraph
from portal.signoffs.answers.company_names import digest_name, find_name_to_confirm, format_name
from portal.signoffs.answers.entry import PrintedEntry, build_entry, build_own_entry, wants_latin_name
from portal.signoffs.answers.exhibits import ListedExhibit, as_link_reader, list_letter_exhibits
from portal.signoffs.answers.featured import FeaturedSentence, find_featured_sentence
from portal.signoffs.answers.history import (
    get_earlier_consents,
    get_job_title_in_any_case,
    get_last_corrected_name,
    get_last_english_title,
    get_last_given_name,
    get_last_job_title,
    get_last_latin_name,
    get_last_printed_person,
    get_recorded_job_title,
    list_round_signoffs,
)
from portal.signoffs.answers.preparation import (
    PreparedAnswerView,
    get_latest_prepared_answer,
    requires_two_people,
)
from portal.signoffs.answers.signer_names import Correction, find_own_correction
from portal.signoffs.answers.unseen_changes import (
    Recipients,
    UnseenChanges,
    find_recipient_change,
    get_changes_since_last_round,
    get_unseen_changes,
)
from portal.signoffs.disclosure.notices import MentionNotice, get_mention_notice
from portal.signoffs.dto import RollLine, RoundView
from portal.signoffs.models import RollEntry
from portal.signoffs.preconditions import get_current_digests
from portal.signoffs.receipts.document import DisplayedDigests
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.case import find_signed_supplement, get_case_stages
from portal.signoffs.requests.dto import LinkView, SignatureRequestView
from portal.signoffs.rounds.frame import (
    CHANGE_MESSAGES,
    describe_exhibit_changes,
    get_assurance,
    has_schedule,
    list_parts_changed_earlier,
)
from portal.signoffs.rounds.queries import get_roll_line
from portal.signoffs.rounds.signed_names import get_current_line
from portal.signoffs.signed_works.list_summary import find_waiting_list
from portal.signoffs.signed_works.listing_limits import count_listed_works
from portal.signoffs.signed_works.marks import list_marked_titles
from portal.works.dto import ListView, SubmissionView
from portal.works.fields.work import LISTING_LABELS, WorkListing
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.service import count_works_by_consent


@dataclass(frozen=True, kw_only=True)
class CompanyData:
    """What only a signed-in user of the company may see.

    ``listed`` counts the submission's works by listing choice. ``behalf`` is the coalition paragraph.
    ``latin_name`` is the one that the user last gave in the case. ``marked`` holds the titles
    of the works that the annex would count as appearing in a published list. ``printed_person`` comes from
    `get_last_printed_person`.
    """

    member_round: service.MemberRound
    submission: SubmissionView | None
    listed: tuple[tuple[LazyMessage, int], ...]
    context: SignoffPageContext
    position: LazyMessage | None
    behalf: Mapping[str, str]
    latin_name: str = ""
    marked: Sequence[str] = ()
    has_submitted: bool = False
    """Whether the company has a submission in the case, even a returned one."""
    printed_person: Mapping[str, str] | None = None
    counts: Mapping[WorkListing, int] = field(default_factory=dict)
    """The number of submitted works by their own consent."""
    job_title: str = ""
    english_title: str = ""
    supplement_round_id: str | None = None
    """The round of the supplement in which the company signed this text instead."""
    given_name: str = ""
    """The name to offer if the request named nobody."""
    featured: FeaturedSentence | None = None
    waiting_list: ListView | None = None


@dataclass(frozen=True, kw_only=True)
class SigningPage:
    """The signing page. Without a code, ``own`` is None and nothing depends on what the company has done.

    ``can_answer``: the reader can sign or prepare an answer here, if need be after signing in.
    ``next_round_id``: the later round of this letter in which the company has been asked since.
    ``line`` has the company's current name. ``asks_name``: the page offers to confirm it.
    """

    round: RoundView
    line: RollLine
    document: Document
    request: LinkView | SignatureRequestView | None
    since: UnseenChanges | None
    entry: PrintedEntry
    mentions: MentionNotice
    digests: DisplayedDigests
    is_open: bool
    can_answer: bool
    own: CompanyData | None = None
    next_round_id: str | None = None
    asks_name: bool = False
    corrected_signer: Correction | None = None
    """The reader's signature, if staff have since corrected their name."""
    own_name: str = ""
    """The name that an answer is recorded under, unless the signer corrects it."""
    is_copy: bool = False
    """Whether the reader is a colleague who is copied, and cannot answer."""
    has_left: bool = False
    is_dropped: bool = False
    """Whether staff unticked the company. That may follow from its answer, so a link does not show it."""
    needs_name: bool = False
    """Whether the request named nobody, so that the reader must give a name to sign."""
    changed_parts: Sequence[str] = ()
    """What has changed besides the text since the company was first asked: see `list_changed_parts`."""
    exhibit_changes: Sequence[LazyMessage] = ()
    exhibits: Sequence[ListedExhibit] = ()
    readdressed: tuple[Recipients, Recipients] | None = None
    """See `find_recipient_change`."""

    @property
    def change_notes(self) -> list[LazyMessage]:
        return [CHANGE_MESSAGES[key] for key in self.changed_parts]

    @property
    def signer_name(self) -> str:
        """The name of the company's signer, or an empty string if it has none."""
        if isinstance(self.request, LinkView):
            return self.request.signer_name if self.is_copy else self.request.name
        return (self.request.name or self.request.email) if self.request else ""

    @property
    def company_name(self) -> str:
        """The company's names as the letter would print them."""
        return format_name(self.round, self.line)

    @property
    def name_digest(self) -> str:
        return digest_name(self.round, self.line)

    @property
    def suggested_title(self) -> str:
        """The job title that a link without a code prefills. A supporter's did not come from staff."""
        link = self.request
        return link.suggested_title if isinstance(link, LinkView) and not link.for_supporter else ""

    @property
    def is_title_optional(self) -> bool:
        """Whether a link may leave the job title empty, which must not depend on whether anyone answered.

        Every supporter gave one when it asked to sign.
        """
        link = self.request
        is_known = isinstance(link, LinkView) and (link.may_have_title or link.for_supporter)
        return is_known and self.own is None and not self.needs_name

    @property
    def may_hide_answer(self) -> bool:
        """Whether the company may have given an answer to this letter that a link cannot show."""
        return self.own is None and may_have_signed(self.round, is_supporter=self.line.is_supporter)

    @property
    def lacks_list(self) -> bool:
        """Whether the reader knows that the company has no list for the letter's schedule of works."""
        is_asked = has_schedule(self.round.frame) and not self.line.is_supporter
        return is_asked and self.own is not None and self.own.submission is None

    @property
    def offers_latin_name(self) -> bool:
        """Whether the signer can give their name in Latin script as well."""
        if self.needs_name and (self.entry.style == "signers" or self.entry.is_issuer):
            return {"ja", "en"} <= set(self.document.languages)
        return wants_latin_name(self.entry.signer, self.document.languages)

    @property
    def offers_english_title(self) -> bool:
        """Whether the signer can give their job title in English as well."""
        return self.offers_latin_name and {"ja", "en"} <= set(self.document.languages)


def may_have_signed(view: RoundView, *, is_supporter: bool) -> bool:
    """Return True if a company could have signed an earlier text. This reveals nothing about its answers."""
    return view.number > 1 or bool(view.amendments) or is_supporter


def load_signing_page(session: Session, actor: Actor, *, source: str | LinkView) -> SigningPage:
    """Return the page of a round, by its id, for the acting member, or that of a link without a code.

    Raises `NotFound` if the member is not on the round's roll.
    """
    if isinstance(source, LinkView):
        return _load_for_link(session, actor, source)
    member_round = service.get_member_round(session, actor, round_id=source)
    view, is_open = member_round.round, member_round.round.accepts_answers(actor.at)
    line = get_current_line(session, member_round.round.id, member_round.line)
    # A member on the roll can read the round's text even after leaving the campaign.
    document = drafting.load_revision(session, view.revision_id).document
    entry = build_own_entry(session, actor, frame=view.frame)
    latest = None if is_open else service.find_latest_member_round(session, actor, letter_id=view.letter_id)
    may_answer = actor.may(Permission.signoff_place) or actor.may(Permission.answer_prepare)
    request = requests.list_requests(session, actor, round_id=view.id).get(line.member_id)
    own, digests = _load_company_data(
        session, actor, member_round, line, document, request=request, signer=entry.signer
    )
    return SigningPage(
        round=view,
        line=line,
        document=document,
        request=request,
        since=own.context.since,
        changed_parts=list_parts_changed_earlier(session, view, line.member_id),
        readdressed=find_recipient_change(session, view, line.member_id),
        exhibit_changes=describe_exhibit_changes(session, view, line.member_id),
        exhibits=list_letter_exhibits(session, actor, view.campaign_id, view.frame),
        entry=entry,
        mentions=get_mention_notice(
            session, view, line, own.submission.id if own.submission else None, with_offers=True
        ),
        digests=digests,
        is_open=is_open,
        can_answer=is_open and may_answer and (actor.grant is None or actor.grant.round_id == view.id),
        own=own,
        is_copy=bool(actor.grant and actor.grant.is_copy),
        has_left=actor.has_left,
        is_dropped=not view.leads_to_letter
        and line.member_id in drafting.load_letter(session, view.letter_id).dropped,
        needs_name=bool(actor.grant and actor.grant.needs_name),
        next_round_id=latest.round.id if latest and latest.round.id != view.id else None,
        own_name=actor.person_name,
        corrected_signer=find_own_correction(session, actor, view, line.member_id)
        if member_round.actions and not actor.has_left
        else None,
        asks_name=bool(
            member_round.actions
            and not actor.has_left
            and find_name_to_confirm(session, view, line.member_id)
        ),
    )


def _load_company_data(
    session: Session,
    actor: Actor,
    member_round: service.MemberRound,
    line: RollLine,
    document: Document,
    *,
    request: SignatureRequestView | None,
    signer: str,
) -> tuple[CompanyData, DisplayedDigests]:
    """Return the company's own part of the page, and the digests that its answer would be bound to."""
    view, is_open = member_round.round, member_round.round.accepts_answers(actor.at)
    submission = get_latest_submission(session, view.campaign_id, line.member_id)
    has_submitted = submission is not None
    if submission is not None and submission.state == "returned":
        submission = None
    digests = get_current_digests(view, submission.digest if submission else None)
    approved_id = service.get_last_approved_revision(session, actor, letter_id=view.letter_id)
    context = build_signoff_page_context(
        session, actor, view=view, member_id=line.member_id, displayed_digests=digests, signed=approved_id
    )
    counts = count_works_by_consent(session, submission.id) if submission else {}
    listed = count_listed_works(counts, {}, view.frame["addressee"])
    order = view.frame["order"]
    if layouts.sorts_by_language(view.frame) and "ja" not in document.languages:
        order = OrderRule.alphabetical  # Only Japanese text is in kana order.
    job_title, english_title = _suggest_titles(session, actor, view, line.member_id, request)
    needs_name = bool(actor.grant and actor.grant.needs_name)
    given_name = (
        get_last_given_name(session, line.member_id, actor.person_id)
        if needs_name
        else get_last_corrected_name(session, actor, line.member_id)
    )
    own = CompanyData(
        member_round=member_round,
        submission=submission,
        has_submitted=has_submitted,
        waiting_list=find_waiting_list(session, actor, view),
        listed=tuple((LISTING_LABELS[listing], number) for listing, number in listed.items()),
        counts=counts,
        context=context,
        position=describe_list_position(line, order) if is_sortable(line, order) else None,
        behalf=preview_coalition_paragraph(session, actor, view=view, languages=document.languages),
        supplement_round_id=find_signed_supplement(session, view, line.member_id),
        job_title=job_title,
        english_title=english_title,
        latin_name=get_last_latin_name(session, view.letter_id, line.member_id, given_name or signer),
        given_name=given_name,
        featured=find_featured_sentence(session, view.campaign_id, view.frame, document, line.member_id)
        if is_open
        else None,
        printed_person=get_last_printed_person(session, view.letter_id, line.member_id),
        marked=list_marked_titles(session, view, submission) if submission and is_open else (),
    )
    return own, digests


def _suggest_titles(
    session: Session, actor: Actor, view: RoundView, member_id: str, request: SignatureRequestView | None
) -> tuple[str, str]:
    """Return the reader's job title and any translation: the last that they entered, or one on record."""
    seats = list_active_seats(session, member_id)
    account = next((dict(seat.title) for seat in seats if seat.person_id == actor.person_id), {})
    requested = request.title if request and (actor.grant or request.name == actor.person_name) else ""
    title = (
        get_last_job_title(session, view.letter_id, member_id, actor.person_id)
        # Colleagues may share a mailbox, so for a code the request recalls the title by name.
        or ("" if actor.grant else get_job_title_in_any_case(session, member_id, actor.person_id))
        or requested
        or get_recorded_job_title(session, view.letter_id, member_id, actor.person_name)
        or get_localized_text(account, "ja" if "ja" in view.subject else "en")
    )
    english = account.get("en", "") if title == account.get("ja") else ""
    return title, get_last_english_title(session, view.letter_id, member_id, title) or english


def load_supplement_page(session: Session, actor: Actor, page: SigningPage) -> SigningPage | None:
    """Return the page of the open supplement that asks the company to sign the text of *page*, if any."""
    for stage in get_case_stages(session, page.round.campaign_id, page.line.member_id).values():
        if (
            (view := stage.round)
            and "supplements" in view.frame
            and view.accepts_answers(actor.at)
            and view.revision_digest == page.round.revision_digest
            and stage.assurance is get_assurance(page.round.frame)
        ):
            if isinstance(link := page.request, LinkView):
                link = replace(
                    link, round=view, letter_id=view.letter_id, member_id=stage.entry_id or link.member_id
                )
                return _load_for_link(session, actor, link)
            grant = actor.grant and replace(actor.grant, round_id=view.id, letter_id=view.letter_id)
            return load_signing_page(session, replace(actor, grant=grant), source=view.id)
    return None


def _load_for_link(session: Session, actor: Actor, link: LinkView) -> SigningPage:
    view = link.round
    assert view is not None  # A draft has a page of its own.
    line = get_current_line(session, view.id, get_roll_line(session, view.id, link.member_id))
    has_left = is_former_member(session, link.member_id)
    return SigningPage(
        round=view,
        line=line,
        document=drafting.load_revision(session, view.revision_id).document,
        request=link,
        since=get_changes_since_last_round(session, view, link.member_id),
        changed_parts=list_parts_changed_earlier(session, view, link.member_id),
        readdressed=find_recipient_change(session, view, link.member_id),
        exhibit_changes=describe_exhibit_changes(session, view, link.member_id),
        exhibits=list_letter_exhibits(session, as_link_reader(actor), view.campaign_id, view.frame),
        entry=build_entry(session, view.frame, link.member_id, link.name, {}),
        mentions=get_mention_notice(session, view, line),
        digests=get_current_digests(view, None),
        is_open=view.accepts_answers(actor.at),
        can_answer=view.accepts_answers(actor.at)
        and not (link.is_copy or has_left or (line.is_supporter and _joined_by_signing(session, view, line))),
        has_left=has_left,
        needs_name=not link.name,
        own_name=link.name,
        is_copy=link.is_copy,
    )


def _joined_by_signing(session: Session, view: RoundView, line: RollLine) -> bool:
    """Return True if this round accepted the supporter. This reveals nothing that it did since."""
    elsewhere = sa.exists().where(RollEntry.member_id == line.member_id, RollEntry.round_id != view.id)
    return not session.scalar(sa.select(elsewhere))


@dataclass(frozen=True)
class Colleagues:
    """Names of the member's signatories and managers, excluding the current user.

    ``can_prepare``: another user can prepare an answer. ``can_invite``: the user's own seat can invite one.
    """

    signatories: tuple[str, ...]
    managers: tuple[str, ...]
    can_prepare: bool = False
    can_invite: bool = False


@dataclass(frozen=True, kw_only=True)
class SignoffPageContext:
    """User-specific context for the sign-off page.

    ``places``: the user can sign now. ``reviews``: the user can sign an answer prepared by a colleague.
    ``last_consents``: the member's last choices in the case.
    """

    since: UnseenChanges | None
    prepared: PreparedAnswerView | None
    two_people: bool
    places: bool
    reviews: bool
    colleagues: Colleagues
    last_consents: Mapping[str, Any] | None = None


def find_waiting_answer(session: Session, view: RoundView, member_id: str) -> PreparedAnswerView | None:
    """Return the member's last prepared answer, unless the member has answered since. No access check."""
    prepared = get_latest_prepared_answer(session, view.id, member_id)
    if prepared and any(given.at > prepared.at for given in list_round_signoffs(session, view, member_id)):
        return None
    return prepared


def build_signoff_page_context(
    session: Session,
    actor: Actor,
    *,
    view: RoundView,
    member_id: str,
    displayed_digests: DisplayedDigests,
    signed: str | None,
) -> SignoffPageContext:
    """Build the sign-off page's context. *signed* is the id of the last revision the member approved.

    A prepared answer whose digests differ from *displayed_digests* is ignored, so that nobody is prompted to
    sign it. The caller must check access.
    """
    prepared = find_waiting_answer(session, view, member_id)
    if prepared is not None and not prepared.matches_digests(displayed_digests):
        prepared = None
    needs_two_people = requires_two_people(session, actor)
    by_another = prepared is not None and prepared.person_id != actor.person_id
    may_sign = actor.may(Permission.signoff_place)
    return SignoffPageContext(
        since=get_unseen_changes(session, actor, view, member_id, signed),
        prepared=prepared,
        two_people=needs_two_people,
        places=may_sign and (by_another or not needs_two_people),
        reviews=may_sign and by_another,
        colleagues=_list_colleagues(session, actor, member_id),
        last_consents=get_earlier_consents(session, view, member_id),
    )


def _list_colleagues(session: Session, actor: Actor, member_id: str) -> Colleagues:
    seats = list_active_seats(session, member_id)
    others = [seat for seat in seats if seat.person_id != actor.person_id]
    own_roles = {role for seat in seats if seat.person_id == actor.person_id for role in seat.roles}
    return Colleagues(
        signatories=tuple(seat.person_name for seat in others if Role.signatory in seat.roles),
        managers=tuple(seat.person_name for seat in others if Role.manager in seat.roles),
        can_prepare=any(seat.roles & POLICY[Permission.answer_prepare].roles for seat in others),
        can_invite=bool(own_roles & POLICY[Permission.invitation_send].roles),
    )
