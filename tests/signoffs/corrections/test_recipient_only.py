"""Nothing recipient-only reaches a recipient that its signer did not see."""

from contextlib import suppress
from copy import copy
from datetime import timedelta
from types import SimpleNamespace

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from portal import db
from portal.core.digest import digest_bytes
from portal.core.errors import Conflict, StaleDataError, ValidationError
from portal.letters import service as letters
from portal.letters.issuance import service as issuance
from portal.signoffs import tally
from portal.signoffs.answers.later_naming import limit_naming
from portal.signoffs.consents import Naming
from portal.signoffs.corrections import objections
from portal.signoffs.offline.validation import Channel, OfflineAnswerSource
from portal.signoffs.preconditions import get_current_digests
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.sign_on import supporters
from portal.works.fields.work import WorkKind, WorkListing, WorkRow
from portal.works.lists.service import reopen_list, replace_rows
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.service import submit_list
from tests.support.campaigns import change_recipient
from tests.support.db_snapshots import restore_snapshot, save_snapshot
from tests.support.installations import open_test_installation
from tests.support.queued_mail import list_mail
from tests.support.scenario import AT, CONSENTS, build_scenario, make_answer
from tests.support.scenarios import offline_answers
from tests.support.scenarios.corrections import WINDOW, confirm, propose_recipient
from tests.support.tiers import sample_size

FIRST = {"names": {"en": "Lumora Ltd"}, "address": {"en": ["1 Quay Street"]}, "cc": ["Dana Roe, Orvane"]}
MOVED = {"address": {"en": ["88 Hill Road"]}}
CHANGES = [MOVED, {"names": {"en": "Lumera Ltd"}}, {"cc": ["Dana Roe, Orvine"]}, {"cc": ["Kim Roe"]}, FIRST]


class Letter:
    """A letter with real works lists. Company 0 signs last, so that it is always carried.

    ``seen`` maps each signer's name to the addressee that it saw, and ``secrets`` maps it to its
    recipient-only words.
    """

    def __init__(self):
        self.scenario = build_scenario(3, officers=1)
        self.scenario.files = SimpleNamespace(put=digest_bytes)
        self.seen, self.secrets, self.waiting, self.now = {}, {}, [], AT
        change_recipient(self.scenario.staff, self.scenario.campaign_id, **FIRST)
        for who in range(3):
            self.submit(who, "public")
        self.scenario.open("1")

    def copy(self):
        """Return a letter that has no answers yet, for a restored database."""
        other = copy(self)
        other.scenario = copy(self.scenario)
        other.scenario.submissions = dict(self.scenario.submissions)
        other.seen, other.secrets, other.waiting = {}, {}, []
        return other

    def tick(self, actor=None):
        self.now += timedelta(minutes=1)
        return self.scenario.at(actor or self.scenario.staff, self.now)

    def get_signer(self, who):
        return self.tick(self.scenario.signatories[self.scenario.member_ids[who]])

    def submit(self, who, listing):
        actor = self.get_signer(who)
        scope = {"campaign_id": self.scenario.campaign_id, "member_id": actor.member_id}
        row = WorkRow(f"Memoir {who}", WorkKind.other, consent=WorkListing(listing))
        db.run(reopen_list, actor, **scope)
        db.run(replace_rows, actor, rows=[row], **scope)
        db.run(submit_list, actor, consent="public", **scope)
        self.scenario.submissions[actor.member_id] = db.fetch(get_latest_submission, *scope.values())

    def note(self, name, addressee, *secrets):
        self.seen[name] = addressee
        self.secrets[name] = self.secrets.get(name, set()) - {name} | set(secrets)

    def sign(self, who, naming="public"):
        name = f"Company {who}"
        self.scenario.sign(who, at=self.tick().at, consents={**CONSENTS, "naming": naming})
        self.note(name, self.scenario.round.frame["addressee"], *[name] * (naming == "addressee"))

    def restrict_name(self, who):
        db.run(limit_naming, self.get_signer(who), round_id=self.scenario.round.id, naming="addressee")
        self.secrets[f"Company {who}"].add(f"Company {who}")

    def restrict_title(self, who):
        self.submit(who, "addressee")
        self.secrets.setdefault(f"Company {who}", set()).add(f"Memoir {who}")

    def call(self, who, naming="public"):
        """Give an answer by telephone, which `record` enters later."""
        source = OfflineAnswerSource("Ito Hana", "Director", Channel.telephone, self.tick().at)
        addressee, name = self.scenario.round.frame["addressee"], f"Company {who}"

        def record():
            terms = {"source": source, "consents": {**CONSENTS, "naming": naming}, "with_list": True}
            entry = offline_answers.record_answer(self.scenario, who, actor=self.tick(), **terms)
            offline_answers.confirm(self.scenario, entry, self.tick())
            self.note(name, addressee, *[name] * (naming == "addressee"))

        self.waiting.append(record)

    def ask(self, who, naming):
        """Ask to sign as a supporter, which `record` accepts later."""
        view, name = self.scenario.round, f"Guild {who} of {self.tick().at:%H%M}"
        answer = make_answer(name, get_current_digests(view, None), naming=Naming(naming))
        self.note(name, view.frame["addressee"], *[name] * (naming == "addressee"))
        self.waiting.append(
            lambda: db.run(supporters.accept_answers, self.tick(), round_id=view.id, answers=[answer])
        )

    def record(self):
        while self.waiting:
            with suppress(Conflict, StaleDataError):
                self.waiting.pop(0)()

    def correct(self, details):
        scenario, actor = self.scenario, self.tick()
        before = scenario.round.frame["addressee"]
        if any(before[key] != value for key, value in details.items()):
            try:
                confirm(scenario, propose_recipient(scenario, actor, **details), actor)
            except ValidationError:  # Not a correction.
                change_recipient(actor, scenario.campaign_id, **before)
            scenario.now()

    def close(self):
        self.sign(0)
        self.now += WINDOW
        self.scenario.round = db.run(close_round, self.tick(), round_id=self.scenario.round.id)

    def seal(self, installation):
        """Return the recipient's edition: its addressee, and its record and schedule as text."""
        self.scenario.countersign()
        actor = self.tick()
        issue = self.scenario.reserve(installation, actor)
        issuance.seal_issue(actor, issue_id=issue.id, installation=installation)
        editions = db.read(letters.get_issue, actor, issue.id).editions
        edition = next(one for one in editions if one.edition == "addressee")
        schedule = installation.files.get(edition.schedule_digest).decode()
        return edition.projection["addressee"], repr(edition.projection) + schedule

    def list_counted(self):
        round_id, at = self.scenario.round.id, self.tick().at + WINDOW
        counted = db.fetch(tally.current_signoffs, round_id, at)
        assert db.fetch(tally.get_verdict, round_id, at).tally.approved == len(counted)
        return sorted(map(self.scenario.member_ids.index, counted))


@pytest.fixture
def letter(database):
    return Letter()


WHO, NAMING = st.integers(1, 2), st.sampled_from(["addressee", "public"])
RESTRICTION = st.tuples(st.sampled_from(["restrict_name", "restrict_title"]), WHO)
ANSWER = st.tuples(st.sampled_from(["sign", "call", "ask"]), WHO, NAMING)
CORRECTION = st.tuples(st.just("correct"), st.sampled_from(CHANGES))
STEPS = st.lists(st.one_of(ANSWER, RESTRICTION, CORRECTION, st.just(("record",))), max_size=4)


@pytest.mark.undisturbed
def test_nothing_recipient_only_is_sealed_to_another_recipient(letter, database, tmp_path, monkeypatch):
    monkeypatch.setattr(issuance, "render_letter_pdf", lambda projection, *_: repr(projection).encode())
    monkeypatch.setattr(issuance, "seal_pdf", lambda pdf, *_, **__: pdf)
    installation, snapshot = open_test_installation(tmp_path / "installation"), save_snapshot(database)

    @settings(max_examples=sample_size(40), phases=[Phase.generate])
    @given(
        st.lists(ANSWER, min_size=2, max_size=3), STEPS, CORRECTION, STEPS, st.lists(RESTRICTION, max_size=1)
    )
    def check(answers, before, correction, after, late):
        restore_snapshot(database, snapshot)
        run = letter.copy()
        for name, *arguments in (*answers, *before, correction, *after, ("record",), ("close",), *late):
            with suppress(Conflict):  # Such as restricting a name before signing.
                getattr(run, name)(*arguments)
        addressee, sealed = run.seal(installation)
        assert "Memoir 0" in sealed
        for name, seen in run.seen.items():
            if any(seen[key] != addressee[key] for key in FIRST):
                assert not [secret for secret in run.secrets[name] if secret in sealed]

    check()


@pytest.mark.parametrize(
    "steps",
    [
        "title sign correct",
        "sign title correct",
        "sign correct title",
        "sign correct name",
        "call correct record name",
    ],
)
def test_restricted_signer_signs_again_after_a_postal_correction(letter, steps):
    actions = {
        "sign": lambda: letter.sign(1),
        "call": lambda: letter.call(1),
        "title": lambda: letter.restrict_title(1),
        "name": lambda: letter.restrict_name(1),
        "correct": lambda: letter.correct(MOVED),
        "record": letter.record,
    }
    letter.sign(2)
    for step in steps.split():
        actions[step]()
    assert letter.list_counted() == [2]
    scope = {"round_id": letter.scenario.round.id, "member_id": letter.scenario.member_ids[1]}
    assert db.read(objections.get_amended_answer_status, letter.tick(), **scope).bearing == "stale"
    letter.sign(1, "addressee")
    assert letter.list_counted() == [1, 2]


@pytest.mark.variation
def test_email_says_why_only_a_recipient_only_signer_is_asked_again(letter):
    letter.sign(1, "addressee")
    letter.sign(2)
    letter.correct(MOVED)
    contexts = [message.context for message in list_mail("signoffs/corrected")]
    assert {(one["stale"], one["is_recipient_only"]) for one in contexts} == {(True, True), (False, False)}


def test_earlier_recipient_only_answer_is_not_recorded(letter):
    letter.call(1, "addressee")
    letter.correct(MOVED)
    with pytest.raises(Conflict, match="older than a correction"):
        letter.waiting[0]()


def test_undoing_the_correction_restores_the_signature(letter):
    letter.sign(1, "addressee")
    letter.correct(MOVED)
    letter.correct(FIRST)
    assert letter.list_counted() == [1]
    assert letter.scenario.round.amendments[-1].recipient.sign_again == []


@pytest.mark.both_databases
def test_count_is_final_once_the_letter_is_numbered(letter):
    letter.sign(1)
    letter.sign(2)
    letter.correct(MOVED)
    letter.close()
    letter.scenario.countersign()
    letter.restrict_title(1)
    assert len(letter.scenario.freeze().signoffs) == 2
    letter.submit(1, "public")
    letter.restrict_title(2)
    assert letter.list_counted() == [0, 2]


def test_lifting_a_restriction_after_closing_adds_no_signature(letter):
    letter.sign(1)
    letter.correct(MOVED)
    letter.restrict_title(1)
    letter.close()
    letter.submit(1, "public")
    assert letter.list_counted() == [0]
