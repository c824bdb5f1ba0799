"""Custom clauses, and counsel's release of their exact wording."""

from dataclasses import replace
from datetime import date

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit.models import LogEntry
from portal.core.errors import Conflict, Forbidden, NotFound, StaleDataError, ValidationError
from portal.core.permissions import Role
from portal.drafting.composition import custom_clauses, library
from portal.drafting.composition.brief import Tone
from portal.drafting.composition.clauses import (
    Clause,
    ClausePurpose,
    ClauseStatus,
    check_clause_usable,
    load_builtin_clauses,
)
from tests.support.actors import make_actor
from tests.support.factories import add_user

REASON = "Read against the official text."
CUSTOM_CLAUSE = Clause(
    id="uk-voice",
    purpose=ClausePurpose.law,
    jurisdiction="uk",
    tones=frozenset(Tone),
    order=60,
    text={"en": "The Members generally hold this.", "ja": "会員は、原則としてこのように考えております。"},
    citation="An Act, section 1",
    source="legislation.example",
    verified_by="",
    verified_on=None,
    contested_by="",
    keep={"en": ("generally",), "ja": ("原則として",)},
)


@pytest.fixture
def staff():
    return add_user(Role.case_manager, name="Fumi Example", language="en")


@pytest.fixture
def counsel():
    return add_user(Role.counsel, name="Nori Example", language="en")


def get_current_clause(clause_id):
    clauses = db.read(lambda session, _actor: library.load_current_clauses(session), make_actor(Role.auditor))
    return next((clause for clause in clauses if clause.id == clause_id), None)


def get_usability_error(clause_id):
    return check_clause_usable(get_current_clause(clause_id), date(2026, 12, 18))


def add_version(actor, clause=CUSTOM_CLAUSE, after=None, note="Asked for by a member."):
    db.run(library.add_clause_version, actor, clause=clause, after=after, note=note)


def decide(use_case, actor, clause=CUSTOM_CLAUSE, reason=REASON):
    db.run(use_case, actor, clause_id=clause.id, digest=clause.digest, reason=reason)


@pytest.mark.variation
def test_custom_clause_is_usable_only_in_wording_that_counsel_released(database, staff, counsel):
    add_version(staff)
    assert get_current_clause("uk-voice").state is ClauseStatus.unverified
    assert get_current_clause("uk-voice").optional  # so it does not block composition
    assert get_usability_error("uk-voice")
    decide(library.release_clause, counsel)
    assert get_usability_error("uk-voice") is None
    assert get_current_clause("uk-voice").released_by == counsel.person_name
    assert get_current_clause("uk-voice").released_on == counsel.at.date()
    assert not get_current_clause("uk-voice").optional
    changed = replace(CUSTOM_CLAUSE, text=CUSTOM_CLAUSE.text | {"en": "The Members generally hold that."})
    add_version(staff, changed, after=1)
    assert get_usability_error("uk-voice")
    add_version(staff, CUSTOM_CLAUSE, after=2, note="As it was.")  # the wording that counsel released
    assert get_usability_error("uk-voice") is None


def test_clause_release_can_be_withdrawn_and_repeated(database, staff, counsel):
    add_version(staff)
    for _ in range(2):
        decide(library.release_clause, counsel)
        assert get_usability_error("uk-voice") is None
        with pytest.raises(Conflict):
            decide(library.release_clause, counsel)
        decide(library.withdraw_clause_release, counsel, reason="Repealed.")
        assert get_usability_error("uk-voice")
        with pytest.raises(Conflict):
            decide(library.withdraw_clause_release, counsel)
    history = db.read(library.get_clause_history, counsel, clause_id="uk-voice")
    assert len(history.decisions) == 4


@pytest.mark.variation
def test_counsel_can_release_unverified_builtin_clause(database, counsel):
    (clause,) = (builtin for builtin in load_builtin_clauses() if builtin.state is ClauseStatus.unverified)
    assert get_usability_error(clause.id)
    decide(library.release_clause, counsel, clause)
    assert get_usability_error(clause.id) is None


@pytest.mark.variation
def test_only_counsel_marks_a_model_checked_clause_as_reviewed_and_can_undo_it(database, staff, counsel):
    clause = get_current_clause("us-output")
    assert clause.state is ClauseStatus.verified
    for actor in (staff, add_user(Role.administrator, name="Ada Example", language="en")):
        with pytest.raises(Forbidden):
            decide(library.release_clause, actor, clause)
    decide(library.release_clause, counsel, clause)
    assert get_current_clause(clause.id).state is ClauseStatus.released
    decide(library.withdraw_clause_release, counsel, clause)
    assert get_current_clause(clause.id) == clause
    assert get_usability_error(clause.id) is None


@pytest.mark.variation
def test_a_built_in_clause_loses_its_review_when_an_upgrade_changes_it(database, counsel, monkeypatch):
    clause = get_current_clause("us-output")
    decide(library.release_clause, counsel, clause)
    upgraded = replace(clause, text=clause.text | {"ja": "別の文言です。"})
    monkeypatch.setattr(library, "load_builtin_clauses", lambda: (upgraded,))
    assert get_current_clause(clause.id).state is ClauseStatus.verified
    assert get_current_clause(clause.id).released_by is None


@pytest.mark.variation
def test_custom_version_replaces_builtin_clause_once_released(database, staff, counsel):
    builtin = get_current_clause("uk-output")
    custom = replace(builtin, text=builtin.text | {"en": "Output may infringe copyright."}, keep={})
    add_version(staff, custom, after=0)
    assert get_current_clause("uk-output") == builtin
    (entry,) = (item for item in db.read(library.list_clause_entries, staff) if item.clause.id == "uk-output")
    assert entry.waiting.text == custom.text
    decide(library.release_clause, counsel, custom)
    assert get_current_clause("uk-output").text == custom.text
    history = db.read(library.get_clause_history, staff, clause_id="uk-output")
    assert [item.number for item in history.versions] == [1, 0]


@pytest.mark.variation
def test_clause_library_operations_require_matching_role(database, staff, counsel):
    with pytest.raises(Forbidden):
        add_version(make_actor(Role.auditor))
    add_version(staff)
    with pytest.raises(Forbidden):
        decide(library.release_clause, staff)
    with pytest.raises(Forbidden):
        db.read(library.list_clause_entries, make_actor(Role.signatory, member_id="a" * 32))
    with pytest.raises(NotFound):
        db.read(library.get_clause_history, staff, clause_id="nothing")


def test_stale_duplicate_or_unexplained_clause_change_is_rejected(database, staff, counsel):
    add_version(staff)
    later = replace(CUSTOM_CLAUSE, citation="An Act, section 2")
    add_version(staff, later, after=1)
    with pytest.raises(StaleDataError):
        add_version(staff, replace(CUSTOM_CLAUSE, order=1), after=1)
    with pytest.raises(StaleDataError):
        decide(library.release_clause, counsel)  # the previous wording
    with pytest.raises(Conflict):
        add_version(staff, later, after=2)
    with pytest.raises(ValidationError):
        decide(library.release_clause, counsel, later, reason=" ")


@pytest.mark.variation
def test_clause_versions_and_releases_are_append_only_and_logged(database, staff, counsel):
    add_version(staff)
    decide(library.release_clause, counsel)
    for statement in ("UPDATE clause_version SET note = 'x'", "DELETE FROM clause_release"):
        with pytest.raises(sa.exc.DBAPIError, match="append-only"), db.transaction() as session:
            session.execute(sa.text(statement))
    with db.transaction() as session:
        kinds = list(session.scalars(sa.select(LogEntry.kind).order_by(LogEntry.position)))
    assert kinds[-2:] == ["drafting:clause:written", "drafting:clause:released"]


@pytest.mark.parametrize(
    ("change", "where"),
    [
        ({"id": "With Space"}, "id"),
        ({"id": "jp-output"}, "id"),
        ({"purpose": ClausePurpose.frame}, "id"),
        ({"jurisdiction": "fr"}, "jurisdiction"),
        ({"tones": frozenset()}, "tones"),
        ({"text": {}, "keep": {}}, "text"),
        ({"text": {"en": "The {members} generally.", "ja": "原則として"}}, "text_en"),
        ({"text": {"en": "The {product} generally.", "ja": "原則として"}}, "text_en"),
        ({"text": {"en": "generally *so", "ja": "原則として"}}, "text_en"),
        ({"text": {"en": "generally \u202eso", "ja": "原則として"}}, "text_en"),
        ({"keep": {"en": ("always",)}}, "keep_en"),
        ({"citation": ""}, "citation"),
        ({"source": ""}, "source"),
        ({"source_url": "javascript:alert(1)"}, "source_url"),
        ({"contested_by": "x" * 1_001}, "contested_by"),
        ({"valid_from": date(2026, 2, 1), "valid_until": date(2026, 1, 1)}, "valid_until"),
        ({"not_with": frozenset({"nothing"})}, "not_with"),
    ],
)
def test_invalid_clause_error_names_the_field(database, staff, change, where):
    with pytest.raises(ValidationError) as caught:
        add_version(staff, replace(CUSTOM_CLAUSE, **change))
    assert where in [problem.where for problem in caught.value.problems]


@pytest.mark.parametrize("clause", [*load_builtin_clauses(), CUSTOM_CLAUSE], ids=lambda clause: clause.id)
def test_clause_round_trips_through_json(clause):
    restored = custom_clauses.clause_from_json(custom_clauses.clause_to_json(clause))
    assert restored == replace(clause, verified_by="", verified_on=None, notes={}, model_drafted=False)
    assert not custom_clauses.find_clause_errors(clause, {builtin.id for builtin in load_builtin_clauses()})
