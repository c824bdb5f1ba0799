"""A letter cannot deny a mandate to negotiate that one of its signatories has granted."""

from datetime import timedelta

import pytest

from portal import db
from portal.core.errors import Conflict
from portal.correspondence.escalation import mandates
from portal.correspondence.escalation import service as escalation
from portal.letters.issuance import service as issuance
from portal.letters.preflight import service as preflight
from portal.signoffs import consents
from portal.wiring.callbacks import install_preflight
from tests.support.scenario import AT

DENIALS = {
    "en": "The Members have authorised us to receive your reply, but **not** to negotiate for them.",
    "ja": "当団体が賛同会員から委任を受けているのは本書の送付及びご回答の受領であり、交渉は含まれません。",
}


def set_mandate(issued, member, *, given=True):
    db.run(mandates.set_mandate, issued.member(member), campaign_id=issued.scenario.campaign_id, given=given)


def start_follow_up(issued, denial_language=None):
    install_preflight(issued.installation)
    dates = {"today": AT.date(), "deadline": AT.date() + timedelta(days=60)}
    issued.scenario.letter_id = issued.run(escalation.start_follow_up_letter, **dates).id
    issued.scenario.publish(
        change=lambda code, text: f"{text}\n\n{DENIALS[code] if code == denial_language else '2026'}\n"
    )


def is_blocked(issued):
    scenario = issued.scenario
    findings = db.read(
        preflight.check_draft, scenario.staff, letter_id=scenario.letter_id, installation=issued.installation
    )
    return any(finding.code == "mandate" and finding.blocking for finding in findings)


@pytest.mark.parametrize("language", [None, *DENIALS])
def test_only_a_follow_up_that_denies_the_mandate_is_blocked(issued, language):
    set_mandate(issued, 0)
    start_follow_up(issued, language)
    assert is_blocked(issued) is bool(language)


@pytest.mark.integration
def test_released_consent_wording_is_not_sealed_while_a_signatory_has_a_mandate(issued, monkeypatch):
    monkeypatch.setitem(
        consents._load_wording()["mandate"], "en", "The association has no authority to negotiate."
    )
    start_follow_up(issued)
    issued.pass_vote(0, 3)
    for member in (0, 4):
        set_mandate(issued, member)
    arguments = {"letter_id": issued.scenario.letter_id, "installation": issued.installation}
    with pytest.raises(Conflict, match="mandate to negotiate"):
        db.run(issuance.reserve_issue, issued.scenario.staff, accept_empty_annex=True, **arguments)
    set_mandate(issued, 0, given=False)
    db.run(issuance.reserve_issue, issued.scenario.staff, accept_empty_annex=True, **arguments)
