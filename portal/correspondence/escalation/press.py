"""Press material: the statement, link preview and press kit, built only from the public edition."""

import json
from collections.abc import Callable, Mapping
from datetime import date
from functools import partial
from itertools import takewhile

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.i18n.dates import DateStyle, format_instant
from portal.core.i18n.messages import LazyMessage, get_localized_text, msg, msg_plural, multilingual_message
from portal.core.i18n.stamps import localize_stamp
from portal.core.letter.record import Projection
from portal.correspondence import demand_status
from portal.correspondence.escalation import documents, narrative
from portal.correspondence.escalation.complaint import has_template_facts, quote_complaint
from portal.document.document import Block, BlockKind, Document, Section, SubjectStyle
from portal.document.inline import escape_inline
from portal.drafting.tracked_requests import mark_demands
from portal.letters import service as letters
from portal.letters.bundles import archive
from portal.letters.current_copy import CopyKind
from portal.letters.dto import IssueView, PublicLetterPage
from portal.letters.installation import Installation
from portal.letters.press_text import PressText, drop_withheld_lines, find_press_text
from portal.letters.register.addenda import LetterAddenda
from portal.members.registry.service import find_association
from portal.members.setup.settings import get_time_zone


def build_public_case(page: PublicLetterPage) -> documents.EscalationCase:
    """Return the letter's data as the public knows it, without any responses."""
    demands = demand_status.compute_demand_statuses(
        demand_status.extract_demands(page.projection), (), date.fromisoformat(page.projection["date"])
    )
    return documents.EscalationCase(
        letter=page.projection, addenda=page.addenda, demands=demands, short_names=page.issue.short_names
    )


def suggest_press_text(session: Session, page: PublicLetterPage, is_delivered: bool) -> PressText:
    """Draft the prose for staff. It has no signatories or totals, which change, and no responses.

    It is not for publication until staff choose so.
    """
    values = build_public_case(page).placeholders
    lines: list[LazyMessage] = []
    earlier = _list_followed_letters(session, page)
    lines += _state_complaint(session, page, earlier)
    demands = demand_status.extract_demands(mark_demands(session, page.issue.letter_id, page.projection))
    if demands and not page.issue.is_statement:
        lines.append(
            msg("The new letter makes the following demands of %(addressee)s:", **values)
            if earlier
            else msg("The letter makes the following demands of %(addressee)s:", **values)
        )
    # A tracked request's deadline may be staff's own, so only those in the sealed text are published.
    printed = demand_status.extract_demands(page.projection)
    for demand in demands:
        lines.append(msg("Demand %(n)s: “%(text)s”", n=demand.number, text=multilingual_message(demand.text)))
        if demand.deadline and demand in printed and not page.issue.is_statement:
            lines.append(
                msg(
                    "Demand %(n)s is due on %(day)s.",
                    n=demand.number,
                    day=narrative.format_day(demand.deadline, page.projection),
                )
            )
    lines += build_public_case(page).list_term_notes()
    return PressText(
        {
            code: "\n\n".join(
                filter(
                    None, (line.render(code) for line in (*_open_statement(page, code, is_delivered), *lines))
                )
            )
            for code in page.projection["languages"]
        },
        is_public=False,
    )


def _open_statement(page: PublicLetterPage, language: str, is_delivered: bool) -> list[LazyMessage]:
    """Return the headline and first sentence. The sentence cites the subject only if the letter prints it."""
    # The headline quotes the subject, which may have quotes of its own.
    subject = page.projection["subject"][language].translate(str.maketrans("「」", "『』"))
    values = {**build_public_case(page).placeholders, "subject": subject}
    is_printed = page.projection.get("subject_style", {}).get(language) != SubjectStyle.unprinted
    if page.issue.is_statement:
        return [
            msg("%(association)s issues a statement: “%(subject)s”", **values),
            msg("On %(day)s, %(association)s issued the statement “%(subject)s”.", **values)
            if is_printed
            else msg("On %(day)s, %(association)s issued a statement.", **values),
        ]
    return [
        msg("%(association)s sends a letter to %(addressee)s: “%(subject)s”", **values)
        if is_delivered
        else msg("%(association)s publishes a letter to %(addressee)s: “%(subject)s”", **values),
        msg("On %(day)s, %(association)s wrote to %(addressee)s under the heading “%(subject)s”.", **values)
        if is_printed
        else msg("On %(day)s, %(association)s wrote to %(addressee)s.", **values),
    ]


def _list_followed_letters(session: Session, page: PublicLetterPage) -> list[IssueView]:
    """Return the case's earlier letters, oldest first, if this one cites any and has no facts of its own."""
    own = page.issue.supplements or page.issue.reference
    issues = letters.list_campaign_issues(session, page.issue.campaign_id)
    earlier = list(takewhile(lambda issue: issue.reference != own, issues))
    is_cited = any(issue.reference in str(page.projection["sections"]) for issue in earlier)
    return earlier if is_cited and not has_template_facts(page.projection) else []


def _state_complaint(session: Session, page: PublicLetterPage, earlier: list[IssueView]) -> list[LazyMessage]:
    """Quote the complaint. A follow-up takes it from the first letter in force, but only if that is public.

    Otherwise, a follow-up is quoted up to the point where it turns to the earlier correspondence.
    """
    first = next((issue for issue in earlier if issue.is_in_force and not issue.supplements), None)
    introduction = msg("The statement says:") if page.issue.is_statement else msg("The letter says:")
    if first and first.published_at:
        page = letters.get_public_letter(session, first.reference)
        values = build_public_case(page).placeholders
        introduction = (
            msg("This follows its statement of %(day)s, which said:", **values)
            if page.issue.is_statement
            else msg("This follows its letter of %(day)s to %(addressee)s, which said:", **values)
        )
    language = page.projection["prevails"]
    quotations = list(
        takewhile(
            lambda text: not any(issue.reference in text.render(language) for issue in earlier),
            quote_complaint(page.projection),
        )
    )
    return [introduction, *quotations] if quotations else []


def load_press_text(session: Session, page: PublicLetterPage, draft: PressText | None = None) -> PressText:
    """Return the saved prose, or else staff's *draft*, or else none, without what is now withheld."""
    text = find_press_text(session, page.issue.id) or draft or PressText({})
    return drop_withheld_lines(session, page.issue.id, text)


def find_contact(session: Session) -> str | None:
    """Return the association's current email address, or None before it is set up."""
    association = find_association(session, None)
    return association.contact if association else None


def list_contacts(letter: Projection, current: str | None) -> list[str]:
    """Return any email address of the letter's own contact, then the association's *current* one."""
    own, sealed = letter.get("contact", {}).get("email"), letter["association"].get("contact")
    addresses = [own or sealed] if current is None else [own if own != sealed else None, current]
    return list(dict.fromkeys(filter(None, addresses)))


def build_press_statement(
    case: documents.EscalationCase, texts: Mapping[str, str] | None = None, *, contact: str | None = None
) -> Document:
    """Build the statement from staff's *texts* and the current facts of the public page."""
    letter, languages = case.letter, tuple(case.letter["languages"])
    verification = msg("Verify the letter and check its current status at %(url)s", url=letter["verify_url"])
    changes = case.addenda.omit_name_removals().list_messages(withdrawals=True)
    facts = [
        (msg("Notes to editors"), [case.summary, *changes, verification]),
        *_list_signatories(case.addenda),
        (
            msg("Press enquiries"),
            [multilingual_message({"en": email}) for email in list_contacts(letter, contact)],
        ),
    ]
    stamp = localize_stamp("予行 / REHEARSAL ", languages) if letter["rehearsal"] else ""
    subjects, sections = {}, {}
    for code in languages:
        headline, *prose = (texts or {}).get(code, "").split("\n")
        subjects[code] = stamp + (headline.strip() or letter["subject"][code])
        parts = [
            ("", [line for line in prose if line.strip()]),
            *((heading.render(code), [line.render(code) for line in lines]) for heading, lines in facts),
        ]
        sections[code] = tuple(
            Section(
                f"s{number}",
                heading,
                tuple(
                    Block(f"p{n}", BlockKind.paragraph, escape_inline(line)) for n, line in enumerate(lines)
                ),
            )
            for number, (heading, lines) in enumerate(parts)
            if lines
        )
    return Document(languages=languages, prevails=letter["prevails"], subject=subjects, sections=sections)


def _list_signatories(addenda: LetterAddenda) -> list[tuple[LazyMessage, list[LazyMessage]]]:
    """Return a heading and the current names for each of joint issuers, members and supporters."""
    issuers: list[LazyMessage] = []
    others: list[LazyMessage] = []
    supporters: list[LazyMessage] = []
    for letter in (addenda, *addenda.active_supplements.values()):
        for entries, names in ((letter.names, others), (letter.supporters.names, supporters)):
            for entry in entries:
                if entry.names and not entry.withdrew_at and entry.signoff not in addenda.repeated:
                    (issuers if entry.is_issuer else names).append(multilingual_message(entry.names))
    member_count = addenda.total - len(issuers)
    for names, count in ((others, member_count), (supporters, addenda.supporter_total)):
        if (unnamed := count - len(names)) > 0:
            names.append(
                msg_plural("%(n)s signatory is not named.", "%(n)s signatories are not named.", unnamed)
            )
    return [
        (msg("Joint issuers"), issuers),
        (msg("Members that signed"), others),
        (msg("Supporters from outside the association"), supporters),
    ]


def build_link_preview(page: PublicLetterPage, language: str) -> str:
    """Return the text for a link preview of the letter."""
    ended = [] if page.addenda.is_in_force else [msg("This letter is no longer in effect.")]
    changes = page.addenda.omit_name_removals().list_messages()
    messages = [*ended, build_public_case(page).summary, *changes[-1:]]
    return " ".join(message.render(language) for message in messages)


def build_press_kit(
    session: Session,
    _actor: Actor,
    *,
    page: PublicLetterPage,
    installation: Installation,
    draft: PressText | None = None,
    copy: tuple[CopyKind, bytes] | None = None,
) -> bytes:
    """Build the press kit as a ZIP file.

    It holds the statement and the signatories' names (one per line) in each language, and the sealed PDF and
    record of the letter and each published supplement. Raise `Conflict` if the letter is no longer in force.
    If staff left the statement out, its file holds only the embargo notice, if any.
    *copy* is the kind and PDF of the unsealed copy that the public page offers.
    """
    letters.require_in_force(page.issue)
    text = load_press_text(session, page, draft)
    statement = build_press_statement(build_public_case(page), text.texts, contact=find_contact(session))
    paths: dict[str, Callable[[], bytes]] = {}
    for language in statement.languages:
        names = "".join(
            f"{get_localized_text(supporter, language)}\n" for supporter in page.addenda.signatory_names
        )
        notice = _format_embargo_line(page, language, get_time_zone(session, installation.settings))
        if content := notice + (
            documents.render_document_text(statement, language) if text.is_public else ""
        ):
            paths[f"statement.{language}.txt"] = content.encode
        paths[f"signatories.{language}.txt"] = names.encode
    if copy:
        kind, pdf = copy
        paths[f"{archive.sanitize_file_name(page.issue.reference)}.{kind}.pdf"] = lambda: pdf
    supplements = [
        letters.get_public_letter(session, reference) for reference in page.addenda.active_supplements
    ]
    for letter in (page, *supplements):
        stem = archive.sanitize_file_name(letter.issue.reference)
        paths[f"{stem}.public.pdf"] = partial(installation.files.get, letter.edition.file_digest)
        paths[f"{stem}.record.public.json"] = json.dumps(
            letter.projection, ensure_ascii=False, indent=1
        ).encode
    return archive.build_zip(paths, page.issue.reserved_at, lambda _done, _total: None)


def _format_embargo_line(page: PublicLetterPage, language: str, zone: str) -> str:
    """Return the embargo line that heads a statement distributed before publication."""
    if page.issue.published_at:
        return ""
    notice = msg("Not yet released. Not for publication.")
    if page.embargo:
        notice = msg(
            "Embargoed until %(time)s.",
            time=" ".join(format_instant(page.embargo, DateStyle(language, zone))),
        )
    return f"{notice.render(language)}\n\n"
