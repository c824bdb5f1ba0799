"""The state of one history, and the properties that are checked after each of its steps."""

import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta
from typing import Any
from unittest.mock import patch

from portal import db
from portal.core.actor import Actor
from portal.core.errors import PortalError
from portal.letters import service as letters
from portal.letters.dto import IssueView
from portal.letters.issuance import cancellation
from portal.letters.issuance import service as issuance
from portal.letters.preflight import service as preflight
from portal.signoffs import service as signoffs
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.rounds.closing import abandon_letter
from portal.signoffs.signed_works.entries import list_entries
from portal.signoffs.tally import current_signoffs
from tests.letters.histories import oracle
from tests.letters.histories.world import COMPANIES, JOINED, World
from tests.signoffs.histories.base import RolledBackMachine
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.scenario import AT


class History(RolledBackMachine):
    """Operations whose rejection is counted, not predicted."""

    def attempt(self, use_case: Callable[..., Any], actor: Actor, *args: Any, **kw: Any) -> Any:
        """Run an operation that the portal may reject. Return a true value if it was accepted, else None."""
        try:
            result = db.run(use_case, self.actor(actor), *args, **kw)
        except PortalError:
            self.counts[f"rejected {use_case.__name__}"] += 1
            return None
        self.counts[f"accepted {use_case.__name__}"] += 1
        return result or True

    def require(self, use_case: Callable[..., Any], actor: Actor, **kw: Any) -> Any:
        """Run an operation that must be possible in the current state."""
        try:
            result = db.run(use_case, self.actor(actor), **kw)
        except PortalError as error:
            raise AssertionError(f"stuck: {use_case.__name__} was rejected: {error!r}") from error
        self.counts[f"accepted {use_case.__name__}"] += 1
        return result or True

    @contextmanager
    def trial(self) -> Iterator[None]:
        """Undo everything that the block writes to the database."""
        savepoint = self.connection.begin_nested()
        try:
            yield
        finally:
            savepoint.rollback()


class CheckedCampaign(History):
    """One campaign, and the properties of its letters."""

    world: World

    def __init__(self) -> None:
        super().__init__()
        self.now = AT + timedelta(days=1)
        self.signatories = dict(enumerate(self.world.signatories))
        self.lists = {who: set(COMPANIES[who].titles[:2]) for who in range(JOINED)}
        """The titles in each company's latest submission."""
        self.letter_id: str | None = None
        self.vote: oracle.Vote | None = None
        """The current letter's latest round."""
        self.sealed: dict[str, oracle.Vote] = {}
        """The round of each sealed letter as it was when the letter was numbered, by issue ID."""
        self.harmless_notices: set[str] = set()
        """Public texts that staff wrote about a company that had not withheld its name."""
        self.stage = "none"
        """The result of `get_stage` after the latest step."""
        self.checked_log_size = 0

    def teardown(self) -> None:
        super().teardown()
        self.counts["histories with a letter"] += bool(self.sealed)

    # --- Reading the state ---

    def get_round(self):
        return db.read(signoffs.get_round, self.staff, round_id=self.vote.id)

    def get_issue(self) -> IssueView | None:
        return db.read(lambda session, _: letters.find_letter_issue(session, self.letter_id), self.staff)

    def get_stage(self) -> str:
        """Return ``none``, ``draft``, ``open``, ``carried``, ``countersigned`` or the state of the issue."""
        if self.letter_id is None:
            return "none"
        if self.vote is None:
            return "draft"
        if issue := self.get_issue():
            return issue.state
        view = self.get_round()
        if not view.leads_to_letter:
            return "draft"
        if view.state == "open":
            return "open"
        return "countersigned" if view.countersigning.state == "complete" else "carried"

    def countersign(self, run: Callable[..., Any]) -> Any:
        """Countersign what the officer is shown. Like the sealed letter, it must match the oracle."""
        view = self.get_round()
        entries = db.fetch(list_entries, view, self.now)
        shown = {entry.line.member_id: (entry.signoff.consents.naming, entry.works) for entry in entries}
        assert shown.keys() == {self.signatories[who].member_id for who in self.vote.approvals}
        for who, approval in self.vote.approvals.items():
            is_listed = approval.naming != "unnamed" and approval.listing != "withheld"
            expected = approval.naming, len(approval.titles) * is_listed
            assert shown[self.signatories[who].member_id] == expected, f"not shown: {approval}"
        return run(
            countersign_letter,
            self.world.officer,
            round_id=view.id,
            revision_digest=view.revision_digest,
            frame_digest=view.frame_digest,
            entries=" ".join(entry.token for entry in entries),
        )

    # --- Properties ---

    def check(self) -> None:
        """Check every property, unless the step changed nothing: every change is logged."""
        self.counts["steps"] += 1
        self.now += timedelta(minutes=1)
        log_size = self.connection.exec_driver_sql("SELECT max(size) FROM log_head").scalar()
        if log_size == self.checked_log_size:
            return
        self.checked_log_size = log_size
        self.stage = stage = self.get_stage()
        if stage in {"open", "carried", "countersigned"}:
            self.check_answers()
        with self.trial():
            self.check_exit(stage)
        with self.trial():
            self.check_sealing(stage)
        for issue_id, vote in self.sealed.items():
            self.check_public_pages(issue_id, vote)

    def check_answers(self) -> None:
        """Check that every decline counts, and no approval that a correction has ended."""
        counted = db.fetch(current_signoffs, self.vote.id, self.now)
        for choice, expected in (("decline", self.vote.declines), ("approve", self.vote.approvals)):
            found = {key for key, answer in counted.items() if answer.vote_choice == choice}
            assert found == {self.signatories[who].member_id for who in expected}, choice

    def check_exit(self, stage: str) -> None:
        """Abandon the letter if it is not sealed yet, cancelling its number first if it has one."""
        if stage == "reserved":
            self.require(
                cancellation.cancel_issue, self.staff, issue_id=self.get_issue().id, reason="A fault."
            )
        if stage in {"draft", "open", "carried", "countersigned", "reserved"}:
            self.require(abandon_letter, self.staff, letter_id=self.letter_id)

    def check_sealing(self, stage: str) -> None:
        """Seal the letter if it has a number or passes preflight, and check what it would print."""
        if stage in {"carried", "countersigned"}:
            findings = db.read(
                preflight.check_round, self.staff, round_id=self.vote.id, installation=self.installation
            )
            if any(finding.blocking for finding in findings):
                self.counts["blocked by preflight"] += 1
                return
            if stage == "carried":
                self.countersign(self.require)
            self.reserve_issue(self.require, self.letter_id)
        elif stage != "reserved":
            return
        self.counts["trial seals"] += 1
        # Signing takes most of the time and does not depend on the content. The main path does sign.
        with patch.object(issuance, "seal_pdf", lambda pdf, *_, **__: pdf):
            self.seal_and_check()

    def seal_and_check(self) -> str:
        """Seal the numbered letter, compare both editions with the oracle and return the issue's ID."""
        issuance.seal_issue(self.staff, issue_id=self.get_issue().id, installation=self.installation)
        issue = self.get_issue()
        assert issue.state == "sealed"
        for edition in issue.editions:
            pdf_text = extract_pdf_text(self.installation.files.get(edition.file_digest), "-raw")
            schedule = self.installation.files.get(edition.schedule_digest).decode("utf-8-sig")
            record = json.dumps({**edition.projection, "exhibits": []}, ensure_ascii=False)
            oracle.check_names(self.vote, edition.edition, edition.projection, pdf_text)
            if self.vote.address and edition.edition == "addressee":
                assert edition.projection["addressee"]["address"]["en"] == self.vote.address
            oracle.check_schedule(self.vote, edition.edition, schedule)
            self.counts["marked works"] += oracle.check_marks(
                self.vote, edition.edition, edition.projection, schedule, pdf_text
            )
            outputs = {"record": record, "schedule": schedule}
            oracle.check_nothing_withheld(self.vote, edition.edition, outputs)
            shown = oracle.check_exhibits(edition.edition, edition.projection["exhibits"])
            oracle.check_nothing_withheld(self.vote, edition.edition, {"PDF": pdf_text}, shown)
        return issue.id

    def check_public_pages(self, issue_id: str, vote: oracle.Vote) -> None:
        """Check the data behind the letter's public page, the register's answer and the list of letters."""

        def read(session, actor) -> dict[str, str]:
            page = letters.preview_public_letter(session, actor, issue_id=issue_id)
            reference = page.issue.reference
            listed = [entry for entry in letters.list_public_letters(session) if entry.reference == reference]
            record = {**page.projection, "exhibits": []}
            # Of the issue, the page shows only the public edition and the reason for a withdrawal.
            return {
                "public page": repr((record, page.withdrawn, page.addenda, page.issue.end_reason)),
                "register": repr(letters.find_by_reference(session, reference)),
                "list of letters": repr(listed),
            }

        # A letter and its supplements share their page, so what one of them prints is no longer withheld.
        public = {
            word
            for other in self.sealed.values()
            for word in (*other.get_listed("public"), *other.get_public_names())
        }
        outputs = db.read(read, self.staff)
        for notice in self.harmless_notices:
            outputs = {name: text.replace(repr(notice), "") for name, text in outputs.items()}
        oracle.check_nothing_withheld(vote, "public", outputs, public)
