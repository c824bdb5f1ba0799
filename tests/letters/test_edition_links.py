"""Pages and emails offer two editions only if they differ, and only to a reader who may have both."""

import pytest

from portal import db
from portal.letters.issuance import service as issuance
from portal.members.registry.service import update_association_settings
from portal.notifications.outbox import ATTACHMENTS_KEY
from tests.support.queued_mail import list_mail
from tests.support.scenario import CONSENTS
from tests.support.scenarios.voting_site import open_vote


@pytest.mark.integration
@pytest.mark.parametrize("differ", [False, True])
def test_second_edition_is_offered_only_if_it_differs(site, differ):
    scenario, staff = site.scenario, site.scenario.staff
    installation = site.app.extensions["rensho-installation"]
    open_vote(site)
    status = f"/rounds/{scenario.round.id}"
    scenario.sign(1, consents={**CONSENTS, "naming": "addressee" if differ else "public"})
    assert site.get(staff, f"{status}?details=1").count(f"{status}/draft/") == (2 if differ else 1)
    scenario.carry(0, 2)
    assert site.get(scenario.officers[0], status).count(f"{status}/draft/") == (2 if differ else 1)

    scenario.countersign()
    issue = scenario.reserve(installation, staff)
    issuance.seal_issue(staff, issue_id=issue.id, installation=installation)
    emails = {context["reader"]: context for _address, context in list_mail("letters/issued")}
    manager = next(reader for reader, context in emails.items() if context["must_send"])
    for reader, is_confidential in ((manager, differ), ("Officer 0", False), ("Signatory 0", False)):
        assert emails[reader]["is_confidential"] is is_confidential
        assert emails[reader][ATTACHMENTS_KEY][0]["name"].endswith(" (confidential).pdf") is is_confidential

    for may_have_both in (False, True):
        choices = {"members_get_addressee_edition": may_have_both}
        db.run(update_association_settings, staff, choices=choices, expected_digest="")
        for path in (f"{status}/sign", f"/issues/{issue.id}"):
            assert ("recipient edition" in site.get(site.member(0), path)) is (differ and may_have_both)
