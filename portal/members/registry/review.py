"""Let staff decide each company and person of a members table, and apply exactly what they were shown.

Programs use `importer`, which imports all rows or none.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import astuple, dataclass, field, replace
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor, step_up_binding
from portal.core.assurance import Assurance
from portal.core.digest import digest_of
from portal.core.errors import FieldError, StaleDataError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.identity.people.email_addresses import address_key
from portal.lib.company_names import get_base_key, get_legal_key
from portal.lib.tables.choices import ImportChoices
from portal.lib.tables.report import ImportReport
from portal.members.dto import MemberView
from portal.members.models import Appointee, EndedAccess
from portal.members.people import service as people
from portal.members.people.access import end_access, find_seat, needs_step_up, remove_account
from portal.members.people.colleagues import CompanyPerson
from portal.members.people.signers import appoint_signer, is_company_signer
from portal.members.registry import service as registry
from portal.members.registry.companies import CONTACT_FIELDS, SheetCompany, list_differing_identifiers
from portal.members.registry.export import get_member_cells
from portal.members.registry.importer import Comparison, ImportLine, is_renamed, plan_import, plan_line
from portal.members.registry.marks import looks_current
from portal.members.registry.membership import set_has_left
from portal.members.registry.name_index import has_name
from portal.members.registry.review_people import (
    LEAVE_OUT,
    Choice,
    PeopleReview,
    review_people,
    update_person,
)
from portal.members.registry.updates import update_member
from portal.members.registry.validation import MemberRow


@dataclass(frozen=True)
class Decisions:
    """What staff changed in the preview. ``choices`` is by `Choice.key`, and ``statuses`` by cell value."""

    choices: Mapping[str, str] = field(default_factory=dict)
    statuses: Mapping[str, bool] = field(default_factory=dict)
    left_ids: Collection[str] = ()
    copy_all: bool = False
    removes_accounts: bool | None = None
    """Whether removed people also lose their seats. None until staff have seen that choice."""


@dataclass(frozen=True)
class CompanyReview:
    """A company of the sheet. ``new`` is what adding it stores, and ``update`` what updating it changes.

    ``notes`` say why it needs a look. ``may_leave`` is set for a current member whose status is not current.
    """

    new: MemberRow
    line: int
    member: MemberView | None
    update: ImportLine | None
    action: Choice
    people: PeopleReview
    notes: tuple[LazyMessage, ...]
    may_leave: bool

    @property
    def outcome(self) -> str:
        """``new``, ``changed``, ``same`` or ``out``."""
        if self.action.value != "update":
            return "new" if self.action.value == "add" else "out"
        return "changed" if (self.update and self.update.changes) or self.people.has_changes else "same"

    @property
    def renames(self) -> bool:
        """Whether updating changes a printed name, which a company that has signed must confirm."""
        changes = self.update.changes if self.update else ()
        return any(change.column in {"name_en", "name_ja", "legal_name"} for change in changes)


@dataclass(frozen=True)
class ImportReview:
    """The preview. ``plan_digest`` confirms a program's import. ``statuses`` says which are current."""

    plan_digest: str
    report: ImportReport
    companies: tuple[CompanyReview, ...]
    absent: tuple[MemberView, ...]
    statuses: Mapping[str, bool]
    problems: tuple[FieldError, ...]
    is_strict: bool
    needs_step_up: bool
    accounts: tuple[tuple[str, str], ...]
    """The member id and address of each removed person who has a seat."""

    @property
    def digest(self) -> str:
        """A digest of all that the page says about each choice, whichever is chosen."""
        return digest_of(
            [
                [
                    get_member_cells(company.new),
                    company.member and company.member.digest,
                    company.update and get_member_cells(company.update.row),
                    [company.action.default, *company.action.options],
                    [
                        [list(astuple(one.person)), one.stored and list(astuple(one.stored)), one.was_removed]
                        for one in company.people.entries
                    ],
                    *(one.stored_role for one in company.people.entries if company.people.has_other_signer),
                ]
                for company in self.companies
            ]
        )


def review_import(
    session: Session, act: Actor, *, data: bytes | str, choices: ImportChoices, decisions: Decisions
) -> ImportReview:
    """Read a members table and propose what to do with each company and person. Read-only."""
    comparison = Comparison(session, act, data, choices, guess_row_numbers=True)
    reviewer = _Reviewer(session, comparison, decisions)
    companies = tuple(map(reviewer.review, comparison.parsed.companies))
    absent = tuple(one for one in comparison.members if one.id not in reviewer.lines and not one.left_at)
    plan, parsed = comparison.plan(), comparison.parsed
    listed = {line for company in parsed.companies for line in company.lines}
    skipped = tuple(
        row for row in plan.report.skipped if row.line not in listed
    )  # People are not skipped here.
    report = replace(plan.report, imported=len(listed), failed=parsed.report.failed, skipped=skipped)
    removed = [
        (company.member.id, entry.person.email)
        for company in companies
        if company.member and company.action.value == "update"
        for entry in company.people.entries
        if entry.role.value == "remove"
    ]
    return ImportReview(
        (
            plan_import(session, act, data=data, choices=choices) if comparison.codes.is_doubtful else plan
        ).digest,
        report,
        companies,
        absent,
        reviewer.statuses,
        parsed.problems,
        reviewer.is_strict,
        any(needs_step_up(session, *person) for person in removed),
        tuple(person for person in removed if find_seat(session, *person)),
    )


def apply_review(
    session: Session,
    act: Actor,
    *,
    data: bytes | str,
    choices: ImportChoices,
    decisions: Decisions,
    shown: str,
) -> int:
    """Apply the decisions, and return how many members were added, updated or marked as having left.

    Raises `StaleDataError` unless *shown* is the review's digest, and `ValidationError` for impossible roles.
    A preview that did not offer to remove the ``accounts`` is also stale.
    If the review ``needs_step_up``, raises `StepUpRequiredError` without a proof that is bound to *shown*.
    """
    review = review_import(session, act, data=data, choices=choices, decisions=decisions)
    if review.digest != shown or (review.accounts and decisions.removes_accounts is None):
        raise StaleDataError(msg("The member list has changed since the preview. Preview the import again."))
    wanted = [company for company in review.companies if company.outcome in {"new", "changed"}]
    if errors := [FieldError(f"line {one.line}", error) for one in wanted if (error := one.people.error)]:
        raise ValidationError(errors)
    changed_ids = {_apply_company(session, act, company, step_up_binding(shown)) for company in wanted}
    for member_id, email in review.accounts if decisions.removes_accounts else ():
        remove_account(session, act, member_id, email, about=step_up_binding(shown))
    offered = [*review.absent, *(one.member for one in review.companies if one.member and one.may_leave)]
    if left_ids := [member.id for member in offered if member.id in decisions.left_ids]:
        set_has_left(session, act, member_ids=left_ids, has_left=True)
    return len(changed_ids.union(left_ids))


def _apply_company(session: Session, act: Actor, company: CompanyReview, about: str) -> str:
    signer, copied = company.people.signer, company.people.copied
    update = company.update if company.action.value == "update" else None
    row, member = (update.row, update.member) if update else (company.new, None)
    if member and company.people.has_other_signer:
        _apply_with_other_signer(session, act, member, row, company.people, about)
        return member.id
    row = people.with_contact(row, signer) if signer else row
    member = member or registry.create_member(session, act, row=row, require_reading=False)
    if update and get_member_cells(row) != get_member_cells(member):
        colleagues = copied if company.people.has_changes else None
        update_member(session, act, member, row, colleagues=colleagues, contact_signs=True, about=about)
    elif update or copied:
        people.replace_colleagues(
            session, act, member_id=member.id, people=copied, contact_email=row.contact_email, about=about
        )
    if update and member.contact_email and not signer:
        people.remove_person(session, act, member_id=member.id, email=member.contact_email, about=about)
    if update and signer and not is_company_signer(session, member.id, signer.email):
        appoint_signer(session, act, member.id, signer)
    return member.id


def _apply_with_other_signer(
    session: Session, act: Actor, member: MemberView, row: MemberRow, review: PeopleReview, about: str
) -> None:
    """Update a member whose contact does not sign."""
    signer, contact, former = review.signer, review.contact, review.former_signer
    if signer and not is_company_signer(session, member.id, signer.email):
        people.choose_signer(session, act, member_id=member.id, person=signer, keep_copied=False)
        member = registry.load_member(session, member.id)
    row = people.with_contact(row, contact) if contact else row
    if get_member_cells(row) != get_member_cells(member):
        colleagues = review.copied if contact and contact == signer else None
        update_member(
            session, act, member, row, colleagues=colleagues, contact_signs=contact == signer, about=about
        )
    if former and former.role.value == "remove":
        end_access(
            session, act, member.id, former.person.email, pass_to_contact=contact == signer, about=about
        )
    if member.contact_email and not contact:
        people.remove_person(session, act, member_id=member.id, email=member.contact_email, about=about)
    if review.has_changes:  # The contact can be copied here, so only the signer is exempt.
        email = signer.email if signer else ""
        people.replace_colleagues(
            session, act, member_id=member.id, people=review.copied, contact_email=email, about=about
        )


class _Reviewer:
    """Match each company to at most one member, and each member to at most one company."""

    def __init__(self, session: Session, comparison: Comparison, decisions: Decisions) -> None:
        self._comparison, self._decisions = comparison, decisions
        association = registry.find_association(session, None)
        self.is_strict = association is not None and association.assurance is Assurance.strict
        companies = comparison.parsed.companies
        self.statuses = {
            status: decisions.statuses.get(status, looks_current(status))
            for status in dict.fromkeys(status for company in companies for status in company.statuses)
            if status
        }
        self._ended: dict[str, set[str]] = {}
        for member_id, key in session.execute(sa.select(EndedAccess.member_id, EndedAccess.email_key)):
            self._ended.setdefault(member_id, set()).add(key)
        self._appointed_ids = set(session.scalars(sa.select(Appointee.member_id)))
        self._by_address = {
            one.contact_email.casefold(): one for one in comparison.members if not one.left_at
        }
        self._first_lines: dict[str, int] = {}
        self._named: dict[int, list[MemberView]] = {}
        self.lines: dict[str, int] = {}  # The line that stands for each member, by id.
        for company in companies:
            self._named[company.line] = hits = comparison.find_by_name(company.row, self.lines)
            names = company.row.names.values()
            if (
                len(hits) == 1
                and any(has_name(hits[0], name) for name in names)
                and not is_renamed(company.row, hits[0])
            ):
                self.lines.setdefault(hits[0].id, company.line)
        for line, hits in self._named.items():  # A former name yields to a current one, and outranks a code.
            if len(hits) == 1:
                self.lines.setdefault(hits[0].id, line)

    def review(self, company: SheetCompany) -> CompanyReview:
        comparison, row = self._comparison, company.row
        member, default, note = self._match(company.line, row)
        notes = [note] if note else []
        is_own = member is not None and self.lines.setdefault(member.id, company.line) == company.line
        update = self._plan_update(company, member) if member and is_own and not member.left_at else None
        if member and not is_own:
            default, notes = (
                LEAVE_OUT,
                [msg("This member already appears on line %(line)s.", line=self.lines[member.id])],
            )
        elif update and (errors := [problem.sentence for problem in comparison.find_errors(update)]):
            update, default, notes = None, LEAVE_OUT, errors
        statuses = [status for status in company.statuses if status]
        is_current = not statuses or any(self.statuses[status] for status in statuses)
        if not is_current:
            default = LEAVE_OUT
            notes.append(msg("Its status is “%(status)s”.", status=statuses[0]))
        is_name_taken = any(comparison.find_holders(name) for name in row.names.values())
        options = (*(() if is_name_taken else ("add",)), *(("update",) if update else ()), LEAVE_OUT)
        action = Choice.read(f"company-{company.line}", options, default, self._decisions.choices)
        target = member if update else None
        persons = review_people(
            company,
            target,
            colleagues=comparison.colleagues.get(target.id, ()) if target else (),
            ended=self._ended.get(target.id, ()) if target else (),
            choices=self._decisions.choices,
            copy_all=self._decisions.copy_all,
            is_added=action.value == "add",
            is_strict=self.is_strict,
            other_signer=self._find_other_signer(company, target) if target else None,
        )
        taken: dict[str, Any] = dict.fromkeys(comparison.find_taken(row, None))
        new = replace(comparison.with_country(company), **taken)
        if company.people:
            new = people.with_contact(new, CompanyPerson(""))
        may_leave = bool(update) and not is_current
        return CompanyReview(
            new, company.line, member, update, action, persons, (*notes, *persons.notes), may_leave
        )

    def _find_other_signer(self, company: SheetCompany, member: MemberView) -> CompanyPerson | None:
        """Return the *other_signer* of `review_people`. An account yields to a first contact."""
        signer, contact = (
            self._comparison.signers.get(member.id, CompanyPerson("")),
            people.get_contact(member),
        )
        if contact is None:
            return signer if member.id in self._appointed_ids else None
        # At a shared mailbox, a new name for the contact also replaces the appointee.
        is_replaced = any(
            address_key(one.email) == address_key(contact.email) == address_key(signer.email)
            and update_person(contact, one).name != contact.name
            for _, one in company.people
        )
        return None if signer == contact or is_replaced else signer

    def _match(self, line: int, row: MemberRow) -> tuple[MemberView | None, str, LazyMessage | None]:
        """Return the member that the row may be, the default action, and why it needs a look."""
        hits, coded = self._named[line], self._comparison.find_by_identifier(row)
        if len(hits) > 1:
            return (
                hits[0],
                LEAVE_OUT,
                msg("Several members have this name. Check that this is the right one."),
            )
        member = hits[0] if hits else coded if coded and coded.id not in self.lines else None
        if member is None:
            return self._match_unknown(line, row, is_code_taken=coded is not None)
        if member.left_at:
            return member, LEAVE_OUT, msg("This member has left, or was merged into another.")
        differing = set(list_differing_identifiers(row, MemberRow.from_view(member)))
        if not hits or is_renamed(row, member):
            return (
                member,
                LEAVE_OUT,
                msg("Updating would rename this member. Check that it is the same company."),
            )
        if differing or (coded and coded.id != member.id):
            note = msg("The name is this member’s, but the code or identifier is not.")
            return member, LEAVE_OUT if differing - {"slug"} else "update", note
        return member, "update", None

    def _match_unknown(
        self, line: int, row: MemberRow, *, is_code_taken: bool
    ) -> tuple[MemberView | None, str, LazyMessage | None]:
        names = row.names.values()
        namesakes = [member for name in names for member in self._comparison.index.find_namesakes(name)]
        if member := next((member for member in namesakes if member.id not in self.lines), None):
            return (
                member,
                LEAVE_OUT,
                msg("Only the legal form differs. It may be this member or an affiliate."),
            )
        member = self._by_address.get(row.contact_email.casefold()) if row.contact_email else None
        if member and member.id not in self.lines:
            note = msg("It has this member’s email address. If the company was renamed, update the member.")
            return member, LEAVE_OUT, note
        same, similar = (
            min(self._first_lines.setdefault(f"{get_key.__name__} {get_key(name)}", line) for name in names)
            for get_key in (get_legal_key, get_base_key)
        )
        other = self.lines[namesakes[0].id] if namesakes else similar
        if other != line:
            note = msg(
                "Line %(line)s has a similar name. Add both only if they are different companies.", line=other
            )
            return None, "add" if same == line else LEAVE_OUT, note
        note = msg("Its code or identifier is another member’s, and will not be stored.")
        return None, "add", note if is_code_taken else None

    def _plan_update(self, company: SheetCompany, member: MemberView) -> ImportLine:
        comparison, row = self._comparison, company.row
        kept = {*comparison.find_taken(row, member), *comparison.find_known_names(row, member)}
        if comparison.find_by_identifier(row) == member:  # With its code, a row can correct the spelling.
            kept -= {f"name_{language}" for language, name in row.names.items() if has_name(member, name)}
        if company.people or (member.contact_email and "contact_email" in comparison.parsed.columns):
            kept |= CONTACT_FIELDS  # People are decided one by one, and an empty cell removes nobody.
        return plan_line(company.line, row, company.specified - kept, member)
