"""A state machine that drives whole campaigns through the service layer.

Unlike `tests.signoffs.histories`, it does not predict which operations the portal rejects. It records the
accepted ones and checks the properties in `base`. Every rule is followed by a step on the main path, and a
history that has issued no letter by its end follows that path until it does.
"""

import sys
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial, wraps

from hypothesis import assume
from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.participation import answer_invitation, invite_members
from portal.core.actor import system_actor
from portal.core.ids import new_id
from portal.drafting import working_copy
from portal.drafting.imports import service as imports
from portal.drafting.imports.reader import import_text
from portal.evidence import service as evidence
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.issuance import cancellation
from portal.members.seats.authority import EvidenceUpload
from portal.people import member_merge
from portal.sending import late_answers
from portal.signoffs.answers import later_naming, participation
from portal.signoffs.answers.service import submit_signoff, withdraw_signoff
from portal.signoffs.corrections import service as corrections
from portal.signoffs.corrections.objections import object_to_amendments
from portal.signoffs.countersigning.service import return_letter_to_drafting
from portal.signoffs.offline import service as offline
from portal.signoffs.offline.validation import Channel, OfflineAnswerSource
from portal.signoffs.receipts.document import DisplayedDigests
from portal.signoffs.rounds.closing import abandon_letter, cancel_round, close_due_rounds, close_round
from portal.signoffs.rounds.extension import extend_round
from portal.signoffs.rounds.opening import add_to_roll, open_round
from portal.signoffs.rounds.queries import get_roll
from portal.signoffs.rounds.reminders import send_manual_reminder_batch
from portal.signoffs.rounds.reopening import reopen_round
from portal.signoffs.signed_works.typed_questions import TypedWorks
from portal.signoffs.tally import list_signoff_history
from portal.signoffs.voiding import service as voiding
from portal.works.lists.service import replace_rows
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.review import accept_submission, return_submission
from portal.works.submissions.service import submit_list
from tests.letters import list_checks
from tests.letters.histories import colleagues, oracle
from tests.letters.histories.base import CheckedCampaign
from tests.letters.histories.world import ADDRESSEE, COMPANIES, TITLE, build_rows, register_company
from tests.signoffs.histories.base import publish_texts
from tests.support.arguments import make_offline_entry, make_submitted
from tests.support.scenario import AT
from tests.support.scenarios.corrections import correct_address, propose_texts

TEXT = "# Use of our works\n\n## Request\n\nWe have seen {} in your output. Please stop using our works.\n"
HARMLESS = "several scenes"
RULE = {
    "format": "rensho/quorum/1",
    "abstentions": "against",
    "reservations": "count",
    "condition": {"kind": "all", "of": [{"kind": "count", "at_least": 1}]},
}
UNSEALED = {"open", "carried", "countersigned"}
"""The stages in which a withdrawal changes what the letter prints."""


def widen(text: str) -> str:
    """Return ASCII *text* in full-width characters."""
    return "".join("\u3000" if char == " " else chr(ord(char) + 0xFEE0) for char in text)


WHO = st.integers(0, len(COMPANIES) - 1)
CONSENTS = st.tuples(
    st.sampled_from(["public", "public", "addressee", "unnamed"]),
    st.sampled_from(["public", "public", "addressee", "withheld"]),
    st.sampled_from([True, True, True, False]),
)
MENTION = st.sampled_from(COMPANIES).flatmap(
    lambda company: st.sampled_from(
        [
            company.english,
            f"“{company.titles[0]}”",
            company.names["en"],
            company.english.upper(),
            widen(company.english),
            company.japanese,
            f"“{company.titles[1].upper()}”",
        ]
    )
)
"""A company's name or one of its titles, as someone might type it.

Titles in lower case are left out: in a letter's text they may be ordinary words, and cause only a warning.
"""


def name_consents(naming: str, listing: str, corrections: bool) -> dict:
    return {"text": True, "mandate": True, "naming": naming, "listing": listing, "corrections": corrections}


def step(*stages: str, **strategies):
    """Declare a rule for these stages, or for all. It is followed by the next step on the main path."""

    def declare(action):
        @wraps(action)
        def run(self, **arguments):
            action(self, **arguments)
            self.check()
            self.advance()
            self.check()

        return precondition(lambda self: not stages or self.stage in stages)(rule(**strategies)(run))

    return declare


class LetterMachine(CheckedCampaign):
    """A campaign of up to five companies, from its first draft to its letters and their supplements."""

    @initialize(
        usual=st.tuples(*[CONSENTS] * len(COMPANIES)),
        wanted=st.integers(2, 3),
        cites=st.booleans(),
        reopenings=st.sampled_from([2, 0, 0]),
        changes=st.sampled_from([True, False]),
    )
    def start(self, usual, wanted, cites, reopenings, changes) -> None:
        """Choose each company's usual consents, how many approvals staff wait for, and any list to cite."""
        assume(len(set(usual)) > 1)  # Skip the simplest example, with which every seed would start.
        self.prepare(usual, wanted, cites, reopenings, changes)

    def prepare(self, usual, wanted, cites, reopenings, changes) -> None:
        self.counts["histories"] += 1
        self.usual, self.wanted, self.planned_reopenings = usual, wanted, reopenings
        self.text = ""
        self.plans_changes = changes
        """Whether the main path changes a letter after sending it, and records a late approval."""
        self.exhibit_ids: list[str] = []
        self.merged: dict[int, int] = {}
        """The surviving company of each merged one."""
        self.naming = dict.fromkeys(range(len(COMPANIES)), "silent")
        """Each company's last choice of naming, in any vote."""
        self.is_supplement = False
        self.matches: dict[tuple[int, str], bool] | None = None
        """The latest check's matches by company and title. True means by identifier."""
        self.cited = self.matches
        """The matches of the check that the current letter cites."""
        self.confirmed: set[tuple[int, str]] = set()
        if cites:
            self.record_check(0)

    def teardown(self) -> None:
        """Unless the history failed, check that the campaign can still issue its first letter."""
        try:
            if not isinstance(sys.exception(), Exception) and hasattr(self, "usual"):
                self.finish()
        finally:
            super().teardown()

    def finish(self) -> None:
        for _ in range(34):
            if (
                self.sealed
                and not self.plans_changes
                and not (self.is_supplement and self.stage in {*UNSEALED, "reserved"})
            ):
                return
            self.advance()
            self.check()
        raise AssertionError("stuck: the main path does not lead to a letter")

    # --- The main path ---

    def advance(self) -> None:
        """Take the next step towards a published letter, or start over if the portal blocks it."""
        self.try_signed_list()
        match self.stage:
            case "none" | "published" | "withdrawn":
                self.start_letter(HARMLESS)
                self.open_vote()
            case "draft":
                self.open_vote() or self.start_over()
            case "open" if self.get_round().is_paused:
                self.start_over()
            case "open" if (
                self.plans_changes
                and self.vote.approvals
                and not self.vote.address
                and not self.is_supplement
            ):
                self.hurry_companies()
                self.correct_address(objector=0)
            case "open":
                self.collect_approvals()
            case "carried" if self.planned_reopenings and not self.is_supplement:
                self.planned_reopenings -= 1
                self.wanted += 1
                self.reopen_signing()
            case "carried":
                self.vote.fix_removals()
                self.countersign(self.attempt) or self.start_over()
            case "countersigned":
                self.reserve_issue(self.attempt, self.letter_id) or self.start_over()
            case "reserved":
                self.sealed[self.seal_and_check()] = self.vote
            case "sealed" if self.plans_changes and not self.is_supplement:
                self.plans_changes = False
                self.record_late_approval(0, self.usual[0])
            case "sealed":
                if not self.attempt(letters.publish_issue, self.staff, issue_id=self.get_issue().id):
                    self.start_letter(HARMLESS)

    def start_letter(self, mention: str) -> None:
        imported = import_text(TEXT.format(HARMLESS), "en", markdown=True)
        letter = self.require(
            imports.create_imported_letter, self.staff, campaign_id=self.world.campaign_id, imported=imported
        )
        self.letter_id, self.vote, self.is_supplement = letter.id, None, False
        self.template = db.read(working_copy.get_working_copy, self.staff, letter_id=letter.id)["en"].text
        self.publish_text(mention)

    def publish_text(self, mention: str) -> None:
        text = self.template.replace(HARMLESS, mention)
        if self.attempt(publish_texts, self.staff, letter_id=self.letter_id, texts={"en": text}):
            self.text = text

    def open_vote(self) -> bool:
        deadline = self.now + timedelta(days=14)
        round_ = self.attempt(
            open_round,
            self.staff,
            letter_id=self.letter_id,
            rule=RULE,
            deadline=deadline,
            pause_at_deadline=True,
        )
        if round_:
            self.follow_round(round_.id)
            self.bring_colleagues(round_)
        return bool(round_)

    def follow_round(self, round_id: str) -> None:
        ids = {line.member_id for line in db.fetch(get_roll, round_id)}
        self.vote = oracle.Vote(
            round_id, {who for who, user in self.signatories.items() if user.member_id in ids}
        )
        self.cited = self.cited if self.is_supplement else self.matches
        if self.cited is not None:
            self.vote.marks = {key for key, by_id in self.cited.items() if by_id or key in self.confirmed}

    def collect_approvals(self) -> None:
        """Let companies approve until there are enough, or else close the vote."""
        not_approved = sorted(self.vote.roll - self.vote.approvals.keys())
        to_ask = not_approved[: max(0, self.wanted - len(self.vote.approvals))]
        if not [who for who in to_ask if self.answer(who, "approve", self.usual[who])]:
            self.vote.fix_removals()
            self.attempt(close_round, self.staff, round_id=self.vote.id) or self.start_over()

    def start_over(self) -> None:
        """Abandon the letter and undo whatever may have blocked it. A new vote must then open."""
        self.counts["new starts"] += 1
        self.require(abandon_letter, self.staff, letter_id=self.letter_id)
        while self.exhibit_ids:
            self.require(evidence.remove_exhibit, self.staff, exhibit_id=self.exhibit_ids.pop())
        self.set_address(1)
        self.start_letter(HARMLESS)
        assert self.open_vote(), "stuck: no vote opens on a harmless letter"

    # --- Companies and their works ---

    def get_active(self, who: int) -> int:
        """Return *who* if it is in the registry under its own name, and otherwise another company."""
        active = sorted(self.signatories.keys() - self.merged.keys())
        return who if who in active else active[who % len(active)]

    def get_scope(self, who: int) -> dict[str, str]:
        """Return the campaign and member IDs of company *who*, as keyword arguments."""
        return {"campaign_id": self.world.campaign_id, "member_id": self.signatories[who].member_id}

    def get_submission(self, who: int):
        scope = self.get_scope(who).values()
        return db.read(lambda session, _: get_latest_submission(session, *scope), self.staff)

    @precondition(lambda self: len(self.signatories) < len(COMPANIES))
    @step(to_roll=st.booleans())
    def add_company(self, to_roll: bool) -> None:
        """Register and invite a company, which joins. Optionally add it to the open vote."""
        who = len(self.signatories)
        self.signatories[who] = signatory = db.run(register_company, self.staff, COMPANIES[who])
        self.require(
            invite_members,
            self.staff,
            campaign_id=self.world.campaign_id,
            member_ids=[signatory.member_id],
        )
        self.require(answer_invitation, signatory, join=True, **self.get_scope(who))
        self.submit_titles(who, set(COMPANIES[who].titles[:2]))
        if to_roll and self.stage == "open":
            scope = {"round_id": self.vote.id, "member_id": signatory.member_id}
            if self.attempt(add_to_roll, self.staff, **scope):
                self.vote.roll.add(who)

    @precondition(lambda self: len(self.merged) < 2)
    @step(twin=WHO, kept=WHO)
    def merge(self, twin: int, kept: int) -> None:
        """Merge two entries. Only a vote that is still running may prevent it."""
        twin, kept = self.get_active(twin), self.get_active(kept)
        if twin == kept:
            return
        ids = {"twin_id": self.signatories[twin].member_id, "kept_id": self.signatories[kept].member_id}
        preview = db.read(member_merge.preview_member_merge, self.staff, **ids)
        run = self.attempt if self.stage in {*UNSEALED, "reserved"} else self.require
        if run(member_merge.merge_members, self.staff, expected_digest=preview.digest, **ids):
            self.merged = {old: kept if new == twin else new for old, new in self.merged.items()} | {
                twin: kept
            }
            self.lists.pop(twin)

    @step(who=WHO, kept=st.sets(st.integers(0, 2), min_size=1), other=st.none() | WHO, accept=st.booleans())
    def resubmit(self, who: int, kept: set[int], other: int | None, accept: bool) -> None:
        """Return a company's list. It uploads another, which may claim an *other* company's work."""
        self.replace_list(self.get_active(who), kept, other, accept)

    def replace_list(self, who: int, kept: set[int], other: int | None, accept: bool) -> None:
        scope = self.get_scope(who)
        titles = {COMPANIES[who].titles[number] for number in kept}
        if other is not None:
            titles.add(COMPANIES[other].titles[0])
        self.attempt(
            return_submission,
            self.staff,
            submission_id=self.get_submission(who).id,
            reason="Check it.",
            **scope,
        )
        self.try_signed_list()
        if self.submit_titles(who, titles) and accept:
            self.attempt(accept_submission, self.staff, submission_id=self.get_submission(who).id, **scope)

    @precondition(lambda self: self.vote and self.vote.approvals)
    @step(*UNSEALED, which=WHO, kept=st.integers(0, 1))
    def remove_signed_work(self, which: int, kept: int) -> None:
        """Resubmit the list of a company that has approved, without some of the works it signed for."""
        self.replace_list(self.get_approver(which), {kept, 2}, None, accept=True)

    def get_approver(self, which: int) -> int:
        return sorted(self.vote.approvals)[which % len(self.vote.approvals)]

    def submit_titles(self, who: int, titles: set[str]) -> bool:
        signatory, scope = self.signatories[who], self.get_scope(who)
        if not self.attempt(replace_rows, signatory, rows=build_rows(sorted(titles)), **scope):
            return False
        if not self.attempt(submit_list, signatory, consent="public", **scope):
            return False
        self.lists[who] = titles
        if self.stage in UNSEALED and who in self.vote.approvals:
            self.vote.approvals[who].titles = titles & self.vote.approvals[who].restorable
        return True

    @step(who=st.integers(0, 1), link=WHO, kept=st.sets(st.integers(0, 2), min_size=1))
    def colleague_edits(self, who: int, link: int, kept: set[int]) -> None:
        """Let a colleague or helper replace a list. The oracle keeps the titles that were signed."""
        who = self.get_active(who)
        if actors := db.read(colleagues.list_actors, self.actor(self.signatories[who])):
            self.edit_as(actors[link % len(actors)], who, {COMPANIES[who].titles[number] for number in kept})

    def bring_colleagues(self, round_) -> None:
        """Send links to the first company's colleagues. Until it signs, they can submit its list."""
        who = min(self.vote.roll)
        signatory = self.actor(self.signatories[who])
        self.require(colleagues.send_links, self.staff, view=round_, member_ids=[signatory.member_id])
        actor = db.read(colleagues.list_actors, signatory)[-1]
        assert self.edit_as(actor, who, self.lists[who]), "an unsigned list is locked"

    def try_signed_list(self) -> None:
        """Try to change the first signatory's list through each link that its colleagues hold."""
        if self.stage in UNSEALED and self.vote.approvals:
            who = self.get_approver(0)
            for actor in db.read(colleagues.list_actors, self.actor(self.signatories[who])):
                assert not self.edit_as(actor, who, {COMPANIES[who].titles[2]}), "a signed list was changed"

    def edit_as(self, actor, who: int, titles: set[str]) -> bool:
        scope = self.get_scope(who)
        self.attempt(participation.reopen_own_list, actor, letter_id=actor.grant.letter_id)
        accepted = self.attempt(replace_rows, actor, rows=build_rows(sorted(titles)), **scope)
        if accepted:
            self.require(submit_list, actor, consent="public", **scope)
            self.lists[who] = titles
        self.counts[f"colleague's edit {'accepted' if accepted else 'rejected'}, {self.stage}"] += 1
        return bool(accepted)

    # --- Published lists ---

    @step(absent=st.integers(0, 2))
    def check_against_list(self, absent: int) -> None:
        """Check the works against a new list. A letter that has been sent keeps the one that it cites."""
        self.record_check(absent)

    def record_check(self, absent: int) -> None:
        """Find all but one of each company's titles: the second by its identifier, the others possibly."""
        by_id = {c.titles[n]: n == 1 for c in COMPANIES for n in range(3) if n != (absent + 2) % 3}
        scope = {"campaign_id": self.world.campaign_id}
        self.require(list_checks.record_check, self.staff, matches=by_id, **scope)
        self.require(list_checks.cite_list, self.staff, **scope)
        self.matches = {
            (who, title): by_id[title] for who in self.lists for title in self.lists[who] & by_id.keys()
        }

    @precondition(lambda self: self.matches and not all(self.matches.values()))
    @step(answers=st.lists(st.booleans(), min_size=5, max_size=5))
    def answer_matches(self, answers: list[bool]) -> None:
        """Confirm or reject possible matches. Once a letter has been sent, only a rejection changes it."""
        possible = sorted(key for key, by_id in self.matches.items() if not by_id and key[0] in self.lists)
        for (who, title), confirm in zip(possible, answers, strict=False):
            answer = {"campaign_id": self.world.campaign_id, "title": title, "confirm": confirm}
            if self.attempt(list_checks.answer_match, self.signatories[who], **answer):
                (self.confirmed.add if confirm else self.confirmed.discard)((who, title))
                if not confirm and self.stage in UNSEALED and self.vote.marks:
                    self.vote.marks.discard((who, title))

    # --- The text, the exhibits and the addressee ---

    @step("none", "draft", "open", "published", "withdrawn", mention=MENTION)
    def write(self, mention: str) -> None:
        """Mention a company or a work in a new letter, or in a new revision after cancelling the vote."""
        if self.stage == "open":
            self.require(cancel_round, self.staff, round_id=self.vote.id, reason="A new fact.")
        if self.stage in {"open", "draft"} and not self.is_supplement:
            self.publish_text(mention)
        elif not self.is_supplement or self.stage in {"published", "withdrawn"}:
            self.start_letter(mention)

    @step(
        mention=MENTION | st.just("𠀀"),
        field=st.sampled_from(["title", "note", "work"]),
        private=st.booleans(),
    )
    def add_exhibit(self, mention: str, field: str, private: bool) -> None:
        """Add an exhibit that mentions a company or a work, or has a character that cannot be printed."""
        fields = {
            "title": {"en": "A clip"},
            field: mention if field == "work" else {"en": f"Clip of {mention}"},
        }
        exhibit = self.attempt(
            evidence.add_exhibit,
            self.staff,
            campaign_id=self.world.campaign_id,
            captured_at=AT,
            data=new_id().encode(),
            file_name="clip.txt",
            files=self.installation.files,
            addressee_only=private,
            **fields,
        )
        if exhibit:
            self.exhibit_ids.append(exhibit.id)

    @precondition(lambda self: self.exhibit_ids)
    @step(private=st.booleans())
    def edit_exhibit(self, private: bool) -> None:
        """Limit the latest exhibit to the addressee edition, or lift that limit."""
        self.attempt(
            evidence.edit_exhibit, self.staff, exhibit_id=self.exhibit_ids[-1], addressee_only=private
        )

    @step("none", "draft", "published", "withdrawn", lines=st.sampled_from([3, 45]))
    def change_address(self, lines: int) -> None:
        """Give the addressee an address that may be too tall for the page."""
        self.set_address(lines)

    def set_address(self, lines: int) -> None:
        addressee = {**ADDRESSEE, "address": {"en": [f"Floor {number}" for number in range(lines)]}}
        self.attempt(
            campaigns.update_campaign,
            self.staff,
            campaign_id=self.world.campaign_id,
            title=TITLE,
            addressee=addressee,
            is_same_recipient=True,
            summary=TITLE,
            order_rule="gojuon",
        )

    # --- Voting ---

    def get_shown(self, who: int) -> DisplayedDigests:
        """Return the digests that the signing page would show to company *who*."""
        view, submission = self.get_round(), self.get_submission(who)
        digest = submission.digest if submission and submission.state != "returned" else None
        return DisplayedDigests(view.revision_digest, digest, view.consent_digest, view.frame_digest)

    def answer(self, who: int, decision: str, consents, by_telephone: bool = False) -> bool:
        contents = {"decision": decision, "reason": "Not ours." if decision == "decline" else ""}
        if decision == "approve":
            contents["consents"] = name_consents(*consents)
        if by_telephone:
            accepted = self.record_call(self.attempt, who, **contents)
        else:
            form = {"round_id": self.vote.id, "displayed_digests": self.get_shown(who), "key": new_id()}
            accepted = self.attempt(
                submit_signoff, self.signatories[who], submitted=make_submitted(**form, **contents)
            )
        if accepted:
            self.vote.approvals.pop(who, None)
            (self.vote.declines.add if decision == "decline" else self.vote.declines.discard)(who)
            if decision == "approve":
                self.naming[who] = consents[0]
                # A merge returns the survivor's list, and a returned list is not signed for.
                is_returned = self.get_submission(who).state == "returned"
                self.vote.approvals[who] = oracle.Approval(
                    *consents, set() if is_returned else set(self.lists[who])
                )
        return bool(accepted)

    def describe_call(self, who: int, at: datetime, shown: DisplayedDigests, **contents):
        """Return the entry for what a company said by telephone about the current round."""
        return make_offline_entry(
            round_id=self.vote.id,
            member_id=self.signatories[who].member_id,
            source=OfflineAnswerSource("Ito Hana", "Head of Legal", Channel.telephone, at),
            displayed_digests=shown,
            uploads=[EvidenceUpload("note.txt", b"They rang.")],
            key=new_id(),
            **contents,
        )

    def confirm_call(self, entry):
        scope = {"heard_id": entry.id, "expected_digest": entry.digest}
        return self.require(offline.confirm_offline_answer, self.world.colleague, **scope)

    def record_call(self, run, who: int, **contents):
        """Record what a company said by telephone, and have a colleague confirm it."""
        call = self.describe_call(who, self.now, self.get_shown(who), **contents)
        entry = run(offline.record_offline_answer, self.staff, entry=call, files=self.installation.files)
        return entry and self.confirm_call(entry)

    @step(
        "open",
        who=WHO,
        decision=st.sampled_from(["approve", "approve", "abstain", "decline"]),
        consents=CONSENTS,
        by_telephone=st.booleans(),
    )
    def sign(self, who: int, decision: str, consents, by_telephone: bool) -> None:
        """Answer for a company, or change its answer."""
        self.answer(self.get_active(who), decision, consents, by_telephone)

    @precondition(lambda self: self.vote and self.vote.approvals)
    @step(*UNSEALED, which=WHO, how=st.sampled_from(["withdraw", "void", "telephone"]))
    def take_back(self, which: int, how: str) -> None:
        """Withdraw or void an approval. Each way must work until the letter is numbered."""
        who = self.get_approver(which)
        signatory, round_id = self.signatories[who], self.vote.id
        if how == "withdraw":
            self.require(withdraw_signoff, signatory, round_id=round_id, key=new_id())
        elif how == "void":
            history = db.fetch(list_signoff_history, round_id, signatory.member_id)
            self.require(
                voiding.void_approval,
                self.staff,
                round_id=round_id,
                signoff_id=history[-1].id,
                reason="No authority.",
            )
        else:
            self.record_call(self.require, who, decision="withdraw")
        del self.vote.approvals[who]

    @precondition(lambda self: self.vote and self.vote.approvals)
    @step(*UNSEALED, which=WHO, naming=st.sampled_from(["addressee", "unnamed"]))
    def limit_naming(self, which: int, naming: str) -> None:
        """Make a signatory's name more private. This must work until the letter is numbered."""
        who = self.get_approver(which)
        self.require(later_naming.limit_naming, self.signatories[who], round_id=self.vote.id, naming=naming)
        if self.vote.approvals[who].naming != "unnamed":
            self.naming[who] = self.vote.approvals[who].naming = naming
        self.vote.drop_lapsed()

    @precondition(lambda self: not self.is_supplement)
    @step("open")
    def correct(self) -> None:
        """Add or remove a comma, and wait until nobody can object any more."""
        plain, with_comma = "Please stop", "Please, stop"
        text = self.text.replace(*((plain, with_comma) if plain in self.text else (with_comma, plain)))
        scope, window = {"round_id": self.vote.id}, timedelta(hours=12)
        proposal = self.require(
            propose_texts,
            self.staff,
            texts={"en": text},
            reason="A typo.",
            **scope,
        )
        self.require(
            corrections.confirm_correction,
            self.world.colleague,
            correction_id=proposal.id,
            expected_digest=proposal.digest,
            accepted={finding.key for finding in proposal.findings},
            window=window,
            **scope,
        )
        self.text = text
        self.await_objections(window)

    @precondition(lambda self: not self.is_supplement)
    @step("open", objector=st.none() | WHO)
    def correct_recipient(self, objector: int | None) -> None:
        """Correct the recipient's address. One of the signatories may object."""
        self.correct_address(objector)

    def correct_address(self, objector: int | None) -> None:
        scope, window = {"round_id": self.vote.id}, timedelta(hours=12)
        colleague = self.actor(self.world.colleague)
        suite = self.counts["accepted correct_address"] + 1  # An earlier address would revive its signatures.
        self.vote.address = self.require(
            correct_address, self.staff, colleague=colleague, window=window, suite=suite, **scope
        )
        for approval in self.vote.approvals.values():
            approval.has_earlier_recipient = True
        self.vote.drop_lapsed()
        if objector is not None and self.vote.approvals:
            who, shown = self.get_approver(objector), self.get_round().revision_digest
            if self.attempt(object_to_amendments, self.signatories[who], expected_digest=shown, **scope):
                del self.vote.approvals[who]
        self.await_objections(window)

    @step("open")
    def hurry(self) -> None:
        """Move the deadline a day earlier, and send a reminder that says so."""
        self.hurry_companies()

    def hurry_companies(self) -> None:
        scope, shown = {"round_id": self.vote.id}, self.get_round().deadline
        terms = {"expected_deadline": shown, "deadline": shown - timedelta(days=1), "reason": "A hearing."}
        self.attempt(extend_round, self.staff, flexible=True, **terms, **scope)
        self.attempt(send_manual_reminder_batch, self.staff, message="We need it sooner.", **scope)

    def await_objections(self, window: timedelta) -> None:
        self.try_signed_list()
        self.now += window
        self.vote.approvals = {
            who: approval for who, approval in self.vote.approvals.items() if approval.corrections
        }

    @precondition(lambda self: self.vote and self.vote.approvals)
    @step("open")
    def pass_deadline(self) -> None:
        self.now = self.get_round().deadline
        close_due_rounds(system_actor(self.now))
        self.vote.fix_removals()

    @precondition(lambda self: not self.is_supplement)
    @step("carried", who=WHO, consents=CONSENTS, kept=st.sets(st.integers(0, 2), min_size=1))
    def reopen(self, who: int, consents, kept: set[int]) -> None:
        """Reopen signing, so that a company can sign with another list."""
        self.reopen_signing()
        self.replace_list(self.get_active(who), kept, None, accept=True)
        self.answer(self.get_active(who), "approve", consents)

    def reopen_signing(self) -> None:
        deadline = self.now + timedelta(days=14)
        view = self.require(reopen_round, self.staff, round_id=self.vote.id, deadline=deadline)
        self.counts["reopened again"] += view.reopenings > 1
        for who, approval in self.vote.approvals.items():
            approval.restorable, approval.titles = approval.signed, self.lists[who] & approval.signed

    @step("carried")
    def send_back(self) -> None:
        self.require(return_letter_to_drafting, self.world.officer, round_id=self.vote.id, reason="Not yet.")

    # --- After the number ---

    @step("reserved")
    def cancel_number(self) -> None:
        self.require(cancellation.cancel_issue, self.staff, issue_id=self.get_issue().id, reason="A fault.")

    @step("sealed", "published")
    def supplement(self) -> None:
        """Start a supplement for the companies that have not signed."""
        if letter_id := self.attempt(supplements.start_supplement, self.staff, issue_id=self.get_issue().id):
            self.letter_id, self.vote, self.is_supplement = letter_id, None, True

    @precondition(lambda self: not self.is_supplement)
    @step("sealed", "published", which=WHO, consents=CONSENTS)
    def approve_late(self, which: int, consents) -> None:
        """Record a late approval from the issued letter, which opens a supplement."""
        self.record_late_approval(which, consents)

    def record_late_approval(self, which: int, consents) -> None:
        issued = self.vote
        if not (
            missing := sorted(issued.roll - issued.approvals.keys() - {*self.merged, *self.merged.values()})
        ):
            return
        who = missing[which % len(missing)]
        view = db.read(late_answers.preview_late_round, self.staff, round_id=issued.id)
        shown = replace(self.get_shown(who), consents=view.consent_digest)

        def record(at):
            return self.attempt(
                late_answers.record_late_answer,
                self.staff,
                partial(offline.record_offline_answer, files=self.installation.files),
                TypedWorks(),
                entry=self.describe_call(
                    who, at, shown, decision="approve", consents=name_consents(*consents)
                ),
            )

        for answer in db.fetch(list_signoff_history, issued.id, self.signatories[who].member_id)[-1:]:
            assert answer.voided or not record(answer.at - timedelta(seconds=1)), "an older approval won"
        assert not record(AT), "approved before it was sent"
        if entry := record(self.now - timedelta(seconds=30)):
            self.confirm_call(entry)
            self.is_supplement = True
            self.follow_round(entry.round_id)
            self.letter_id, self.vote.address, self.naming[who] = (
                self.get_round().letter_id,
                issued.address,
                consents[0],
            )
            self.vote.approvals[who] = oracle.Approval(
                *consents, set(self.lists[who] if shown.submission else ())
            )

    @precondition(lambda self: self.sealed)
    @step(which=WHO)
    def withdraw_late(self, which: int) -> None:
        """Withdraw from the latest sealed letter. A merged company does so through the surviving entry."""
        vote = list(self.sealed.values())[-1]
        who = self.get_survivor(sorted(vote.approvals)[which % len(vote.approvals)])
        signers = {old for old in vote.approvals if self.get_survivor(old) == who} - vote.withdrawn
        run = self.require if signers else self.attempt
        run(withdraw_signoff, self.signatories[who], round_id=vote.id, key=new_id())
        vote.withdrawn |= signers

    def get_survivor(self, who: int) -> int:
        return self.merged.get(who, who)

    @precondition(lambda self: self.sealed)
    @step(mention=MENTION, withdraw=st.booleans())
    def annotate(self, mention: str, withdraw: bool) -> None:
        """Add a public correction to the latest sealed letter, or withdraw it with a public reason."""
        issue_id, text = list(self.sealed)[-1], f"The passage about {mention} was wrong."
        not_secret = {who for who, naming in self.naming.items() if naming in {"silent", "public"}}
        if any(oracle.fold(name) in oracle.fold(mention) for name in oracle.get_names(not_secret)):
            self.harmless_notices.add(text)
        if withdraw:
            self.attempt(letters.withdraw_issue, self.staff, issue_id=issue_id, reason=text)
        else:
            self.attempt(
                supplements.add_notice, self.staff, issue_id=issue_id, kind="correction", text={"en": text}
            )
