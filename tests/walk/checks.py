"""Invariants checked after every step. Each check yields a message for each fault that it finds."""

import re
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Any

from portal.notifications.outbox import WITHDRAWN
from tests.support.client import get_text
from tests.walk.actors import Step
from tests.walk.people import Cast, Role
from tests.walk.records import Records

_MIN_LINK_LIFETIME = timedelta(days=30)


def check_page(step: Step) -> Iterator[str]:
    """No link or button leads to an error page, or asks for a password from someone who has none."""
    if step.result is None:
        return
    person, mail, page = step.tab.person, step.tab.mail, step.result
    is_revoked = mail is not None and person.has_lost(mail)
    oldest = max(filter(None, (datetime.now(UTC) - _MIN_LINK_LIFETIME, person.links_expired_at)))
    is_old = mail is not None and mail.at <= oldest
    is_link_refused = page.status == 404 and "signoffs/sign_expired.html" in page.templates
    if (is_link_refused and (is_revoked or is_old)) or (is_revoked and page.is_sign_in):
        return
    if "sending/sign_on_closed.html" in page.templates and person.role in {Role.visitor, Role.supporter}:
        return  # Nobody is notified when the link closes, so they may still follow it or use an old tab.
    if page.is_error:
        yield f"Error page: {page}"
    elif page.is_sign_in and not person.has_account:
        yield "A person without an account was sent to the sign-in page"


def check_input(step: Step, records: Records, cast: Cast) -> Iterator[str]:
    """Typed text is still in a form, or has been stored. A personal message is in the emails too."""
    if step.result is None or not step.offer.is_post or step.result.is_error or step.result.is_download:
        return
    if step.result.tree.xpath("//input[@name='kept'][@value != '']"):
        return  # Encoded here, and checked when the form is resubmitted.
    for name, text in step.tab.typed.items():
        if text in step.result.form_content or text in step.result.recovered_input:
            continue
        if "signoffs/provide_works.html" in step.result.templates and text in step.result.find_texts(
            "//td|//th"
        ):
            continue  # The preview shows it, and keeps it in a temporary file.
        if name.startswith("printed_") and _prints_no_signer(step, records):
            continue
        if name == "message" and _reminds_only_supporters(step, cast):
            continue
        if text not in records.dump() + step.tab.browser.read_cookie():
            yield f"Lost input: {name} is neither in the form nor stored"
        elif name == "message" and step.mails and not any(text in mail.text for mail in step.mails):
            yield "Lost input: the message is in none of the emails"


def _prints_no_signer(step: Step, records: Records) -> bool:
    """Return whether the step recorded an answer that names nobody, and so stores no name to print."""
    if "sending/sign_on_status.html" in step.result.templates:
        return records.list_rows("sign_on_request")[-1].naming == "unnamed"
    if "signoffs/receipt.html" not in step.result.templates:
        return False
    consents = records.list_rows("signoff")[-1].consents
    return not consents or consents["naming"] == "unnamed"


def _reminds_only_supporters(step: Step, cast: Cast) -> bool:
    """Return whether the step reminded only supporters. The form says that they do not get its message."""
    recipients = {mail.to for mail in step.mails}
    roles = {person.role for person in cast if person.email in recipients and not person.is_staff}
    return step.offer.path.endswith("/reminders") and roles == {Role.supporter}


def check_worker(records: Records) -> Iterator[str]:
    """No background job or email fails."""
    for table in ("job", "message"):
        for error in records.take_new_errors(table):
            if error != WITHDRAWN:  # A request to countersign is cancelled once it is no longer needed.
                yield f"A {table} failed: {error}"


_EMAIL_CLAIM = re.compile(
    r"(?i)\b(will be|ha(s|ve) been|w(as|ere)) (notified|emailed|told)|\bwe (will |have )?(email|notif|sent|asked)"
    r"|\b(request|reminders?|invitation|link|code|letter|reason)( has been| will be)? sent (to|for)|will receive"
    r"|^Draft circulated"
)
_CONDITIONAL_OR_NEGATED = re.compile(r"(?i)\b(when|once|if|until|already|not|no)\b|\b0 ")
_ABOUT_COMPANIES = re.compile(r"(?i)member|compan|signer|signature|everyone|circulated")


def check_notifications(step: Step, cast: Cast) -> Iterator[str]:
    """If the confirmation of an action, or its form, says that someone is emailed, then they are."""
    if step.result is None or not step.offer.is_post or step.result.alerts or step.result.is_error:
        return
    texts = [notice for notice in step.result.notices if notice not in step.tab.page.notices]
    if step.result.is_completion:
        texts = step.result.find_texts("//main/*[@role='status']")
        texts += map(get_text, step.offer.form.xpath("preceding-sibling::p[ancestor::details]"))
    recipients = {mail.to for mail in step.mails}
    company_emails = {person.email for person in cast if not person.is_staff}
    for sentence in (sentence for text in texts for sentence in re.split(r"(?<=\.) ", text)):
        if not _EMAIL_CLAIM.search(sentence) or _CONDITIONAL_OR_NEGATED.search(sentence):
            continue
        mentioned = {person.email for person in cast if person.email in sentence or person.name in sentence}
        expected = mentioned or (company_emails if _ABOUT_COMPANIES.search(sentence) else recipients)
        if not expected & recipients:
            yield f"No such email was sent: “{sentence}”"


def _get_terms(round_: Any) -> dict[str, Any]:
    """Return a round's terms, each under a pattern for the fields and buttons that edit it."""
    presentation = round_.frame.get("presentation", {})
    return {
        "threshold|rule.*|customize|do|issuers": round_.rule["condition"],
        "abstentions": round_.rule["abstentions"],
        "reservations": round_.rule["reservations"],
        "officers_needed": round_.officers_needed,
        "visibility": round_.visibility.value,
        "strict": round_.frame.get("assurance"),
        "numbered": presentation.get("numbered"),
        "signatory_style": presentation.get("signatories"),
        "contact_.*": round_.frame.get("contact"),
        "order_rule": round_.frame["order"],
        "collects_works": round_.frame.get("schedule"),
    }


class TermsCheck:
    """A new round has the terms of the letter's previous round, except those that staff have edited since."""

    def __init__(self, records: Records) -> None:
        self._records = records
        self._edited: set[str] = set()

    def __call__(self, step: Step) -> Iterator[str]:
        if step.tab and step.tab.person.is_staff and step.offer.is_post:
            self._edited |= {*step.tab.chosen, step.offer.element.get("name", "")}
        for new in self._records.take_new_rows("round"):
            rounds = self._records.list_rows("round")
            for old in rounds:
                if (old.letter_id, old.number) == (new.letter_id, new.number - 1):
                    yield from self._compare(_get_terms(old), _get_terms(new))
            self._edited.clear()

    def _compare(self, old: dict[str, Any], new: dict[str, Any]) -> Iterator[str]:
        for fields, value in new.items():
            if value != old[fields] and not any(re.fullmatch(fields, name) for name in self._edited):
                yield f"Unedited term: {fields.split('|')[0]} changed from {old[fields]} to {value}"
