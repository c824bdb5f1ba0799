"""A letter that was sent again, to companies whose signers are each in a different position."""

import sqlalchemy as sa

from portal import db
from portal.core.ids import new_id
from portal.identity.login.emailed_codes import MAX_WRONG_CODES
from portal.identity.models import OidcIdentity, OidcProvider, Passkey, Person, Totp
from portal.identity.people.service import create_person
from portal.members.models import Colleague
from portal.members.registry.membership import set_has_left
from portal.sending.signers import Signer
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.rounds.closing import cancel_round
from tests.support.scenarios.sign_on_desk import Desk
from tests.support.signoffs.requests import dismiss_requests

WITH_ACCOUNT = ("account", "app", "passkey", "lostkey", "linked", "unlinked", "disabled")
WITHOUT_ACCOUNT = ("plain", "copied", "locked", "revoked", "left", "sso", "ssooff", "elsewhere")


def send_to_mixed_signers(office):
    """Return the open round. Each signer is pat@NAME.example, and one supporter has yet to sign again."""
    desk, staff = Desk(office), office.staff
    desk.accept(desk.ask("Nova", email="pat@supporter.example", email_key="pat@supporter.example"))
    names = WITH_ACCOUNT + WITHOUT_ACCOUNT
    signers = [Signer(f"{name.title()} Ltd", "Pat Lee", f"pat@{name}.example") for name in names]
    db.run(cancel_round, staff, round_id=desk.round.id, reason="Too early.")
    first = office.send(signers, rule="1")
    query = sa.select(SignatureRequest.email, SignatureRequest.member_id)
    by_email = dict(db.fetch(lambda session: session.execute(query).all()))
    ids = {name: by_email[f"pat@{name}.example"] for name in names}
    colleague = {"name": "Omar Diaz", "email": "omar@copied.example", "email_key": "omar@copied.example"}
    with db.transaction() as session:
        session.add(Colleague(id=new_id(), member_id=ids["copied"], title="", language="", **colleague))
    db.run(cancel_round, staff, round_id=first.id, reason="Still too early.")
    view = office.send(signers, rule="1", copy_colleagues=True, message="Please sign.")
    db.run(dismiss_requests, staff, round_id=view.id, member_id=ids["revoked"])
    db.run(set_has_left, staff, member_ids=[ids["left"]], has_left=True)
    db.run(_change_ways_in, staff, ids=ids)
    return view


def _change_ways_in(session, actor, *, ids):
    people = {
        name: create_person(session, actor, email=f"pat@{name}.example", name="Pat", language="en").id
        for name in WITH_ACCOUNT
    }
    session.get_one(Person, people["disabled"]).disabled_at = actor.at
    locked = sa.update(SignatureRequest).filter_by(member_id=ids["locked"])
    session.execute(locked.values(wrong_codes=MAX_WRONG_CODES))
    session.add(Totp(person_id=people["app"], secret=b"", last_step=0, created_at=actor.at))
    for name, revoked_at in (("passkey", None), ("lostkey", actor.at)):
        key = {"user_handle": name, "credential_id": name, "public_key": b"", "sign_count": 0, "name": name}
        key |= {"transports": [], "backed_up": False, "created_at": actor.at, "revoked_at": revoked_at}
        session.add(Passkey(id=new_id(), person_id=people[name], **key))
    for name, domains, disabled_at in (
        ("sso", ["sso.example", "plain.example"], None),
        ("ssooff", ["ssooff.example"], actor.at),
        ("elsewhere", ["other.example"], None),
        ("linked", [], None),
        ("unlinked", [], actor.at),
    ):
        shared = {"id": new_id(), "issuer": f"https://id.{name}.example", "created_at": actor.at}
        client = {"name": "SSO", "client_id": "portal", "secret": b"", "domains": domains}
        session.add(OidcProvider(member_id=ids[name], disabled_at=disabled_at, **shared, **client))
        session.flush()
        if name in people:
            link = {"provider_id": shared["id"], "subject": name, "last_used_at": actor.at}
            session.add(OidcIdentity(person_id=people[name], **shared, **link))
