"""A letter prints only the entry that staff accepted for a supporter."""

from dataclasses import replace

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.core.digest import digest_of
from portal.core.errors import Conflict, StaleDataError
from portal.core.ids import new_id
from portal.letters.preflight.service import check_round, check_snapshot
from portal.signoffs.answers.recording import NewSignoff, build_signoff_row
from portal.signoffs.consents import Naming
from portal.signoffs.models import Decision, Signoff
from portal.signoffs.preconditions import SubmissionRef
from portal.signoffs.rounds.closing import cancel_round
from portal.signoffs.rounds.freezing import preview_issuance
from portal.signoffs.sign_on import supporters
from portal.signoffs.signed_works.entries import list_entries, require_entries_seen

SIGNER = {"name": "Camille Roux", "title": {"en": "Director"}}


@pytest.fixture(autouse=True)
def opened(scenario):
    options = LetterOptions(signatories=SignatoryStyle.signers)
    db.run(campaigns.set_letter_options, scenario.staff, campaign_id=scenario.campaign_id, options=options)
    scenario.open()


def get_supporter(scenario):
    (supporter,) = db.read(supporters.list_all_supporters, scenario.staff, round_id=scenario.round.id)
    return supporter


def sign_again(scenario, naming=Naming.public, **printed):
    """Store the supporter's next signature, and return its id."""
    old = get_supporter(scenario)
    new = NewSignoff(
        round=scenario.round,
        line=old.line,
        decision=Decision.approve,
        key=new_id(),
        submission=SubmissionRef(),
        consents=replace(old.signoff.consents, naming=naming),
        evidence={"printed": printed},
    )
    row = build_signoff_row(scenario.staff, new, sequence=old.signoff.sequence + 1)
    with db.transaction() as session:
        session.add(Signoff(**row, digest=digest_of(row["act"])))
    return row["id"]


def accept(scenario, signoff_id):
    db.run(supporters.accept_entry, scenario.staff, round_id=scenario.round.id, signoff_id=signoff_id)


@pytest.mark.both_databases
def test_each_changed_part_is_withheld_until_staff_accept_it(scenario):
    scenario.support("Ink Society")
    for entry in (
        {"signer": {**SIGNER, "name": "Kim Lee"}},
        {"signer": {**SIGNER, "title": {"en": "Chair"}}},
        {"signer": {**SIGNER, "latin_name": "C. Roux"}},
        {"logo": {"file": "0" * 64}},
    ):
        signoff_id = sign_again(scenario, **entry)
        assert get_supporter(scenario).printed.printed_entry == {}
        accept(scenario, signoff_id)
        assert get_supporter(scenario).printed.printed_entry == entry


def test_same_or_narrower_entry_needs_no_review_after_sending_again(scenario):
    scenario.support("Ink Society")
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="Too early.")
    scenario.open()
    sign_again(scenario, signer={**SIGNER, "title": {"ja": "Director"}})
    assert not get_supporter(scenario).has_unreviewed_entry
    sign_again(scenario, Naming.unnamed)
    assert not get_supporter(scenario).has_unreviewed_entry
    sign_again(scenario, Naming.addressee, signer={**SIGNER, "name": "Kim Lee"})
    printed = get_supporter(scenario).printed
    assert (printed.consents.naming, printed.printed_entry) == (Naming.addressee, {})


@pytest.mark.integration
def test_wider_naming_stays_out_of_the_record_unless_accepted_in_time(app, scenario):
    scenario.support("Ink Society", naming=Naming.unnamed)
    replaced_id, current_id = sign_again(scenario), sign_again(scenario, signer=SIGNER)
    with pytest.raises(Conflict, match="answered again"):
        accept(scenario, replaced_id)
    scenario.carry()
    findings = db.read(
        check_round,
        scenario.staff,
        round_id=scenario.round.id,
        installation=app.extensions["rensho-installation"],
    )
    assert [finding.blocking for finding in findings if finding.code == "supporters"] == [False]
    scenario.countersign()
    with pytest.raises(Conflict):
        accept(scenario, current_id)
    frozen = db.read(preview_issuance, scenario.staff, round_id=scenario.round.id)
    record = db.read(check_snapshot, scenario.staff, frozen, app.extensions["rensho-installation"]).record
    (entry,) = record["signatories"]["supporters"]
    assert entry["consent"] not in {"public", "addressee"}
    assert "signer" not in entry


def test_accepting_a_changed_entry_outdates_the_officers_page(scenario):
    scenario.support("Ink Society")
    signoff_id = sign_again(scenario, signer={**SIGNER, "title": {"en": "Chair"}})
    (shown,) = db.fetch(list_entries, scenario.round, scenario.staff.at)
    accept(scenario, signoff_id)
    with pytest.raises(StaleDataError, match="Ink Society has a different signer"):
        db.fetch(require_entries_seen, scenario.round, scenario.staff.at, shown.token)
