"""The brief wizard's service on both databases: saving steps and detecting conflicts."""

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.core.errors import Forbidden, NotFound, StaleDataError, ValidationError
from portal.drafting.composition.brief import MAX_BYTES
from portal.drafting.wizard import service as wizard
from portal.drafting.wizard.service import StaleStepError
from portal.drafting.wizard.steps import WizardStep

pytestmark = pytest.mark.scenario(count=2, stub_lists=False)


def get_state(scenario):
    return db.read(wizard.get_wizard_state, scenario.staff, campaign_id=scenario.campaign_id)


def save(scenario, step, answers, version):
    arguments = {"campaign_id": scenario.campaign_id, "step": step, "answers": answers, "version": version}
    return db.run(wizard.save_step, scenario.staff, **arguments)


def test_steps_are_saved_separately_and_stale_save_is_rejected(scenario):
    save(scenario, WizardStep.law, {"jurisdictions": ["jp"]}, 0)
    save(scenario, WizardStep.product, {"product": {"names": {"en": "Fable", "ja": "寓話"}}}, 0)
    with pytest.raises(StaleStepError) as caught:
        save(scenario, WizardStep.law, {"jurisdictions": ["eu"]}, 0)
    assert caught.value.theirs.answers == {"jurisdictions": ["jp"]}
    save(scenario, WizardStep.law, {"jurisdictions": ["jp"]}, 0)  # Identical answers do not conflict.
    save(scenario, WizardStep.law, {"jurisdictions": ["eu"]}, 1)
    view = get_state(scenario)
    assert view.saved[WizardStep.law].version == 2
    assert view.parts[WizardStep.law] == {"jurisdictions": ["eu"]}
    assert not view.is_complete
    assert {"product.launched", "product.kind"} <= {
        str(problem.where) for problem in view.lacks[WizardStep.product]
    }


def test_answers_in_deselected_language_are_retained(scenario):
    save(scenario, WizardStep.product, {"product": {"names": {"en": "Fable", "ja": "寓話"}}}, 0)
    save(scenario, WizardStep.tone, {"languages": ["en"], "prevails": "en"}, 0)
    save(scenario, WizardStep.product, {"product": {"names": {"en": "Fable 2"}}}, 1)
    assert get_state(scenario).parts[WizardStep.product] == {
        "product": {"names": {"en": "Fable 2", "ja": "寓話"}}
    }
    assert not any(".ja" in str(problem.where) for problem in get_state(scenario).lacks[WizardStep.product])


def test_compose_and_reset_require_current_wizard_version(scenario):
    stale_args = {"brief": {}, "version": 0}
    with pytest.raises(ValidationError):
        db.run(wizard.compose_letter, scenario.staff, campaign_id=scenario.campaign_id, version=0)
    save(scenario, WizardStep.law, {"jurisdictions": ["jp"]}, 0)
    with pytest.raises(StaleDataError):
        db.run(wizard.compose_letter, scenario.staff, campaign_id=scenario.campaign_id, version=0)
    with pytest.raises(StaleDataError):
        db.run(wizard.reset_wizard, scenario.staff, campaign_id=scenario.campaign_id, **stale_args)
    db.run(wizard.reset_wizard, scenario.staff, campaign_id=scenario.campaign_id, brief={}, version=1)
    assert get_state(scenario).parts == {}


@pytest.mark.variation
def test_wizard_rejects_member_unknown_campaign_and_oversized_answer(scenario):
    member = scenario.signatories[scenario.member_ids[0]]
    with pytest.raises(Forbidden):
        db.read(wizard.get_wizard_state, member, campaign_id=scenario.campaign_id)
    with pytest.raises(NotFound):
        db.read(wizard.get_wizard_state, scenario.staff, campaign_id="0" * 32)
    with pytest.raises(ValidationError):
        save(scenario, WizardStep.law, {"frames": ["x" * MAX_BYTES]}, 0)
    assert db.read(campaigns.get_campaign, scenario.staff, scenario.campaign_id).title
