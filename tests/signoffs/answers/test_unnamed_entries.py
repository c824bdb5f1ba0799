"""An answer that is narrowed to unnamed loses its printed signer and logo, in every edition and copy."""

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.core.digest import digest_of
from portal.letters.record.editions import project_record
from portal.letters.record.schema import EditionKind
from portal.letters.record.supporters import list_all_named
from portal.members.models import Member, Merged
from portal.signoffs.answers.entry import build_own_entry
from portal.signoffs.answers.later_naming import limit_naming
from portal.signoffs.answers.narrowing import narrow_signoff_rows
from portal.signoffs.consents import Naming
from portal.signoffs.models import Signoff
from portal.signoffs.rounds.closing import cancel_round
from portal.signoffs.sign_on import supporters
from portal.signoffs.signed_works.entries import list_entries
from tests.support.disclosure import HIDDEN, Campaign
from tests.support.scenario import make_answer

LOGO = {"file": digest_of("logo"), "drawn": digest_of("drawn"), "width": 480, "height": 160}


def variations(first, *others):
    return [first, *(pytest.param(other, marks=pytest.mark.variation) for other in others)]


@pytest.fixture(params=variations("signers", "logos"))
def case(request, app):
    """An open round that prints signers or logos, which the first company has signed publicly."""
    case = Campaign(app)
    scenario = case.scenario
    options = LetterOptions(signatories=SignatoryStyle(request.param))
    db.run(campaigns.set_letter_options, case.staff, campaign_id=scenario.campaign_id, options=options)
    with db.transaction() as session:
        session.get_one(Member, scenario.member_ids[0]).logo = LOGO
    case.open()
    case.signer = scenario.signatories[scenario.member_ids[0]]
    entry = db.read(build_own_entry, case.signer, frame=scenario.round.frame)
    case.signoff = scenario.sign(0, entry=entry.digest).signoff
    case.detail = entry.signer or entry.logo["file"]
    return case


def list_places(case):
    """Return where the first company's printed signer or logo appears."""
    record, works = case.build_record()
    entries = db.fetch(list_entries, case.scenario.round, case.staff.at)
    places = {
        "record": list(list_all_named(record)),
        "officer": [(entry.signer, entry.signoff.printed_entry) for entry in entries],
        **{edition.value: project_record(record, edition, works)[0] for edition in EditionKind},
    }
    return {name for name, content in places.items() if case.detail in repr(content)}


def show_less(case):
    db.run(limit_naming, case.signer, round_id=case.scenario.round.id, naming="unnamed")


def merge_with_unnamed(case):
    case.scenario.sign(1, consents=HIDDEN)
    first, second, _ = case.scenario.member_ids
    with db.transaction() as session:
        session.add(Merged(member_id=second, into_id=first, at=case.staff.at))


def sign_again(case):
    entry = db.read(build_own_entry, case.signer, frame=case.scenario.round.frame)
    case.scenario.sign(0, entry=entry.digest, consents=HIDDEN)


@pytest.mark.parametrize("narrow", variations(show_less, merge_with_unnamed, sign_again))
def test_later_choice_removes_the_signer_and_logo_from_every_edition(case, narrow):
    assert list_places(case) == {"record", "officer", "public", "addressee"}
    narrow(case)
    assert list_places(case) == set()


def copy_signature(case):
    """Return what carrying the signature into a supplement would store."""
    row = db.fetch(db.get_row, Signoff, case.signoff.id)
    columns = {column.name: getattr(row, column.name) for column in Signoff.__table__.columns}
    show_less(case)
    return Signoff(**db.fetch(narrow_signoff_rows, [columns])[0])


def sign_on_as_member(case):
    scenario, member_id = case.scenario, case.scenario.member_ids[1]
    scenario.sign(1, consents=HIDDEN)
    db.run(cancel_round, case.staff, round_id=scenario.round.id, reason="A new deadline.")
    case.open()
    answer = make_answer("Company 1", scenario.shown(member_id), logo=LOGO, confirmed_at=case.staff.at)
    target = {"round_id": scenario.round.id, "member_id": member_id}
    accepted = db.run(supporters.accept_as_member, case.staff, **target, answer=answer)
    return db.fetch(db.get_row, Signoff, accepted.signoff_id)


def sign_on_from_same_address(case):
    details = {"email": "vera@ink.example", "logo": LOGO, "confirmed_at": case.staff.at}
    case.scenario.support("Ink Society", naming=Naming.unnamed, **details)
    (accepted,) = case.scenario.support("The Ink Society", **details)
    return db.fetch(db.get_row, Signoff, accepted.signoff_id)


@pytest.mark.parametrize("store", variations(copy_signature, sign_on_as_member, sign_on_from_same_address))
def test_answer_that_is_narrowed_when_stored_has_no_signer_or_logo(case, store):
    row = store(case)
    assert (row.consents["naming"], row.act.get("printed"), row.logo) == ("unnamed", None, None)
