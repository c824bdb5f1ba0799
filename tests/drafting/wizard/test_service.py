"""The use cases of the guided brief on both databases: kept step by step, never over somebody else's answers."""

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.core.errors import Forbidden, NotFound, StaleDataError, ValidationError
from portal.drafting.composition.brief import MAX_BYTES
from portal.drafting.wizard import service as wizard
from portal.drafting.wizard.service import StaleStepError
from portal.drafting.wizard.steps import WizardStep
from tests.signoffs.stage import build_scenario


@pytest.fixture
def stage(database):
    return build_scenario(2)


def guided(stage):
    return db.read(wizard.get_wizard_state, stage.staff, campaign_id=stage.campaign_id)


def save(stage, step, answers, version):
    given = {"campaign_id": stage.campaign_id, "step": step, "answers": answers, "version": version}
    return db.run(wizard.save_step, stage.staff, **given)


def test_steps_are_kept_one_by_one_and_never_over_other_answers(stage):
    save(stage, WizardStep.law, {"jurisdictions": ["jp"]}, 0)
    save(stage, WizardStep.product, {"product": {"names": {"en": "Fable", "ja": "寓話"}}}, 0)
    with pytest.raises(StaleStepError) as caught:
        save(stage, WizardStep.law, {"jurisdictions": ["eu"]}, 0)
    assert caught.value.theirs.answers == {"jurisdictions": ["jp"]}
    save(stage, WizardStep.law, {"jurisdictions": ["jp"]}, 0)  # the same again is no clash
    save(stage, WizardStep.law, {"jurisdictions": ["eu"]}, 1)
    view = guided(stage)
    assert view.saved[WizardStep.law].version == 2
    assert view.parts[WizardStep.law] == {"jurisdictions": ["eu"]}
    assert not view.is_whole
    assert {"product.launched", "product.kind"} <= {str(one.where) for one in view.lacks[WizardStep.product]}


def test_texts_in_a_language_that_is_not_asked_for_stay(stage):
    save(stage, WizardStep.product, {"product": {"names": {"en": "Fable", "ja": "寓話"}}}, 0)
    save(stage, WizardStep.tone, {"languages": ["en"], "prevails": "en"}, 0)
    save(stage, WizardStep.product, {"product": {"names": {"en": "Fable 2"}}}, 1)
    assert guided(stage).parts[WizardStep.product] == {"product": {"names": {"en": "Fable 2", "ja": "寓話"}}}
    assert not any(".ja" in str(one.where) for one in guided(stage).lacks[WizardStep.product])


def test_a_letter_is_composed_of_what_was_on_the_screen(stage):
    letter = {"brief": {}, "version": 0}
    with pytest.raises(ValidationError):
        db.run(wizard.compose_letter, stage.staff, campaign_id=stage.campaign_id, version=0)
    save(stage, WizardStep.law, {"jurisdictions": ["jp"]}, 0)
    with pytest.raises(StaleDataError):
        db.run(wizard.compose_letter, stage.staff, campaign_id=stage.campaign_id, version=0)
    with pytest.raises(StaleDataError):
        db.run(wizard.reset_wizard, stage.staff, campaign_id=stage.campaign_id, **letter)
    db.run(wizard.reset_wizard, stage.staff, campaign_id=stage.campaign_id, brief={}, version=1)
    assert guided(stage).parts == {}


def test_it_is_for_staff_and_for_a_campaign_that_there_is(stage):
    member = stage.signatories[stage.member_ids[0]]
    with pytest.raises(Forbidden):
        db.read(wizard.get_wizard_state, member, campaign_id=stage.campaign_id)
    with pytest.raises(NotFound):
        db.read(wizard.get_wizard_state, stage.staff, campaign_id="0" * 32)
    with pytest.raises(ValidationError):
        save(stage, WizardStep.law, {"frames": ["x" * MAX_BYTES]}, 0)
    assert db.read(campaigns.get_campaign, stage.staff, stage.campaign_id).title
