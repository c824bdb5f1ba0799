"""The audit that ends every journey and every walk (docs/testing.md).

It searches emails, editions and pages for what is withheld from their reader, and checks links, verification,
``backup`` and ``doctor``. The soak, or ``RENSHO_AUDIT=full``, also reads filtered views and exports as every
company.

The audit takes no consent from the database. Record each choice, as in ``wishes.choose("Kumo Studio Inc.",
"public")``, or the company counts as withheld. Record a replaced signer with ``wishes.replace_links``, and a
passage that a user keeps in ``wishes.kept_passages``.

It searches for the first 200 titles of each list, except those under six bytes. It does not cover images, the
REST API or a single work's own consent, and reads no PDF text in ``make test``.
"""

import json
import os
import re
import tempfile
from collections.abc import Collection, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from unittest.mock import patch

from click.testing import CliRunner, Result
from flask import Flask
from flask.cli import ScriptInfo
from flask.testing import FlaskClient

from portal.__main__ import main
from tests.support.audit import inventory, readers
from tests.support.audit.contents import Email, extract_text, normalize_text, read_emails
from tests.support.audit.inventory import list_rows
from tests.support.audit.wishes import PUBLIC, REACH, RECIPIENT, Wishes
from tests.support.tiers import SOAK
from tests.support.verification import verify_without_sandbox

_FULL = SOAK or os.environ.get("RENSHO_AUDIT") == "full"
_SECOND = timedelta(seconds=1)
_AUTHENTIC = {"genuine", "superseded", "withdrawn"}
_OPEN_PATHS = ("/sign/", "/download/", "/verify", "/letters/", "/sign-on/", "/invitation")


def run_audit(app: Flask, wishes: Wishes, since: datetime) -> list[str]:
    """Return the faults of an installation, whose database must be the current one.

    Outside the soak, only the letters issued after *since* are verified, and without one no page is crawled.
    """
    with ThreadPoolExecutor(
        1
    ) as executor:  # Verifying needs an event loop, and Playwright has this thread's.
        return executor.submit(lambda: list(dict.fromkeys(_Audit(app, wishes, since).run()))).result()


def check_replaced_links(app: Flask, wishes: Wishes) -> Iterator[str]:
    """Try every link that was sent to someone before their links were revoked."""
    emails = read_emails(app.extensions["rensho-settings"].outbox_dir)
    links = {link: mail for mail in emails if _is_replaced(mail, wishes) for link in mail.personal_links}
    for number, (link, mail) in enumerate(links.items()):
        # From a single address, so many dead links would reach the rate limit.
        environ = {"REMOTE_ADDR": f"2001:db8:{number:x}::1"}
        if (status := FlaskClient(app).get(link, environ_base=environ, buffered=True).status_code) != 404:
            yield f"Replaced link: the one in {mail} still answers {status}"


def _is_replaced(mail: Email, wishes: Wishes) -> bool:
    return mail.to in wishes.replaced_links and mail.at < wishes.replaced_links[mail.to]


class _Audit:
    def __init__(self, app: Flask, wishes: Wishes, since: datetime) -> None:
        readers.run_worker(app)
        self.app, self.wishes = app, wishes
        self.companies = inventory.list_companies()
        self.exhibits = inventory.list_staying_exhibits()
        self.emails = read_emails(app.extensions["rensho-settings"].outbox_dir)
        self.issues = [issue for issue in inventory.list_rows("letter_issue") if issue.sealed_at]
        self.new_issues = [issue for issue in self.issues if _FULL or issue.reserved_at >= since]

    def run(self) -> Iterator[str]:
        yield from check_replaced_links(self.app, self.wishes)
        yield from check_accountless_emails(self.app, self.emails)
        with tempfile.TemporaryDirectory() as folder:
            for issue in self.new_issues:
                for edition in inventory.list_rows("letter_edition", issue_id=issue.id):
                    yield from self._check_edition(issue, edition, Path(folder) / "letter.pdf")
            yield from self._check_emails()
            if _FULL or self.new_issues:
                yield from self._check_public_pages()
                yield from self._check_company_pages()
            for arguments in (("backup", f"{folder}/backup.tar"), ("doctor",)):
                if (result := self._run_command(*arguments)).exit_code:
                    yield f"rensho {arguments[0]} failed: {result.output}"

    def _run_command(self, *arguments: str) -> Result:
        script = ScriptInfo(create_app=lambda: self.app, set_debug_flag=False)
        return CliRunner().invoke(main, arguments, obj=script, catch_exceptions=False)

    def _list_withheld(self, reach: int, times: list[datetime], own: Collection[str] = ()) -> dict[str, str]:
        """Describe, by normalised text, what no choice in force at any of *times* allows an audience to see.

        *own* holds the names of the reader's company.
        """
        withheld, allowed, own = {}, set(), self.wishes.get_aliases(own)
        for company in self.companies:
            choices = [self.wishes.get_choice(company.names, at) for at in times]
            if company.names & (own | self.wishes.issuers) or any(c.naming >= reach for c in choices):
                allowed |= company.names
            else:
                withheld |= {
                    text: f"names {name}" for name in company.names for text in (name, _shorten(name))
                }
            owners = self.wishes.get_aliases(company.names)  # A merge moves works to the other record.
            choices += [self.wishes.get_choice({owner}, at) for owner in owners for at in times]
            if company.names & own or any(choice.listing >= reach for choice in choices):
                allowed |= company.titles
            else:
                withheld |= dict.fromkeys(company.titles, f"lists a work of {company}")
        allowed_text = normalize_text("|".join(allowed))
        texts = {normalize_text(text): description for text, description in withheld.items()}
        return {text: description for text, description in texts.items() if text not in allowed_text}

    def _list_times(self, at: datetime) -> list[datetime]:
        """Return *at* and the time of each earlier issue, since a later choice cannot change a sealed file."""
        return [at, *(issue.reserved_at for issue in self.issues if issue.reserved_at <= at)]

    def _check_edition(self, issue: Any, edition: Any, path: Path) -> Iterator[str]:
        files, reach = self.app.extensions["rensho-installation"].files, REACH[edition.edition]
        source, pdf = f"the {edition.edition} edition of {issue.reference}", files.get(edition.file_digest)
        parts = (
            pdf,
            files.get(edition.schedule_digest),
            json.dumps(edition.projection, ensure_ascii=False).encode(),
        )
        text = "|".join(map(extract_text, parts))
        withheld = self._list_withheld(reach, [issue.reserved_at])
        for part in parts:  # An exhibit excuses nothing in the schedule.
            yield from self._search(source, extract_text(part), withheld, reach)
        for opened_at, signed_at in self.wishes.countersignatures:
            if signed_at == issue.reserved_at:
                for term, description in self._list_withheld(reach, [opened_at]).items():
                    if term in text and term not in withheld:
                        yield f"Not shown to the officer: {source} {description}"
        path.write_bytes(pdf)
        with patch("portal.letters.verification.service.verify_in_subprocess", verify_without_sandbox):
            result = self._run_command("verify", "--json", str(path))
        if json.loads(result.stdout)["finding"] not in (_AUTHENTIC if issue.ended_at else {"genuine"}):
            yield f"Not verified: {source}: {result.output}"

    def _check_emails(self) -> Iterator[str]:
        staff = inventory.list_emails(None)
        for mail in self.emails:
            if mail.to not in staff:
                reach = RECIPIENT if mail.to in self.wishes.recipients else PUBLIC
                own = {
                    name for company in self.companies if mail.to in company.emails for name in company.names
                }
                withheld = self._list_withheld(reach, [mail.at, *self._list_times(mail.at + _SECOND)], own)
                yield from self._search(str(mail), mail.extract_text(), withheld, reach)

    def _check_public_pages(self) -> Iterator[str]:
        client = FlaskClient(self.app)
        starts = [f"/{page}/{issue.reference}" for issue in self.issues for page in ("letters", "verify")]
        yield from self._check_pages("the public", client, ["/", *starts])
        for company, path in self.wishes.removed_names:
            for url in (path, f"{path}/press"):
                if normalize_text(company) in extract_text(client.get(url).data):
                    yield f"Removed name: {url} still names {company}"

    def _check_company_pages(self) -> Iterator[str]:
        """Crawl as every company or, outside the soak, as the member from which the most is withheld."""
        times = self._list_times(datetime.now(UTC))
        amounts = {
            company: len(self._list_withheld(PUBLIC, times, company.names)) for company in self.companies
        }
        ranked = sorted(filter(amounts.get, amounts), key=lambda c: (not c.member_id, -amounts[c]))
        starts = [f"/campaigns/{row.id}" for row in inventory.list_rows("campaign")]
        starts += [f"/issues/{issue.id}" for issue in self.issues]
        for company in ranked if _FULL else ranked[:1]:
            links = {
                link: mail.to
                for mail in self.emails
                if mail.to in company.emails and not _is_replaced(mail, self.wishes)
                for link in mail.personal_links
            }
            newest = {email: link for link, email in links.items() if link.startswith("/sign/")}
            for email, link in list(newest.items())[: None if _FULL else 1]:
                client = readers.enter_by_link(self.app, email, link)
                urls = [link, *starts, *(url for url in links if _FULL and links[url] == email)]
                yield from self._check_pages(f"{email} by link", client, urls, company.names)
            if company.member_id:
                client = readers.enter_by_account(self.app, company.member_id)
                yield from self._check_pages(
                    f"an account of {company}", client, ["/", *starts], company.names
                )

    def _check_pages(
        self, reader: str, client: FlaskClient, starts: list[str], own: Collection[str] = ()
    ) -> Iterator[str]:
        withheld = self._list_withheld(PUBLIC, self._list_times(datetime.now(UTC)), own)
        for url, response in readers.crawl(client, starts, full=_FULL) if withheld else ():
            source = f"{url}, read by {reader},"
            if response.status_code >= 500:
                yield f"Error page: {source} answers {response.status}"
            yield from self._search(source, extract_text(response.data), withheld)

    def _iter_exhibit_texts(self, text: str, reach: int) -> Iterator[str]:
        """Yield the description of each of staff's exhibits that *text* shows to an audience that may see it."""
        for exhibit in self.exhibits:
            titles = exhibit["title"].values()
            is_allowed = reach == RECIPIENT or not exhibit.get("addressee_only")
            if is_allowed and any(normalize_text(title) in text for title in titles):
                yield from (*titles, *(exhibit["note"] or {}).values())
                yield from filter(None, map(exhibit.get, ("url", "prompt", "product_version", "work")))

    def _search(self, source: str, text: str, withheld: dict[str, str], reach: int = PUBLIC) -> Iterator[str]:
        passages = {*self.wishes.kept_passages, *self._iter_exhibit_texts(text, reach)}
        for passage in sorted(passages, key=len, reverse=True):
            text = text.replace(normalize_text(passage), "|")
        return (f"Withheld: {source} {description}" for term, description in withheld.items() if term in text)


def _shorten(name: str) -> str:
    """Return *name* without its legal form, unless the rest is short enough to be an ordinary word.

    This does not use the application's list of forms, so that a gap in that list is found.
    """
    short = re.sub(
        r"(株式|有限|合同)会社|(,? (Co|Inc|Ltda?|Limited|GmbH|\(Pty\)|[A-Z.]{2,6})\.?)+$", "", name
    ).strip()
    return short if " " in short or (not short.isascii() and len(short) >= 4) else name


def check_accountless_emails(app: Flask, emails: Iterable[Email]) -> Iterator[str]:
    addresses = _list_accountless_addresses()
    link = re.compile(re.escape(app.extensions["rensho-settings"].base_url) + r"(/\S*)")
    for mail in emails:
        for path in link.findall(mail.body) if mail.to.lower() in addresses else ():
            if not path.startswith(_OPEN_PATHS):
                yield f"Needs an account: {mail} links to {path}"


def _list_accountless_addresses() -> set[str]:
    tables = ("person", "signature_request", "sign_on_request", "invitation")
    known = [row.email for table in tables for row in list_rows(table)]
    known += [row.contact_email for row in list_rows("member")]
    known += [row.to_text for row in list_rows("delivery")]
    seated = {row.person_id for row in list_rows("seat")}
    accounts = [row.email for row in list_rows("person") if row.password_hash or row.id in seated]
    accounts += [row.recipient for row in list_rows("message", template="identity/email_changed")]
    return {email.lower() for email in known if email} - {email.lower() for email in accounts}
