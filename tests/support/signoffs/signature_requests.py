"""Request a company's signature."""

from portal import db
from portal.signoffs.requests import service as requests
from tests.support.scenarios.link_signer import EMAIL


def request_signature(site, round_id, member, email=EMAIL):
    target = {"round_id": round_id, "member_id": site.scenario.member_ids[member]}
    return db.run(requests.request_signature, site.scenario.staff, **target, name="Aoki Ren", email=email)
