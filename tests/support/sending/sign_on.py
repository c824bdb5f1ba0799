"""A letter's sign-on link: visitors who ask to sign, and staff who review their requests."""

import re
from datetime import timedelta

import sqlalchemy as sa

from portal import db
from portal.core.ids import new_id
from portal.identity.login.emailed_codes import MAX_WRONG_CODES
from portal.identity.models import OidcIdentity, OidcProvider, Passkey, Person, Totp
from portal.identity.people.service import create_person
from portal.members.models import Colleague
from portal.members.registry.membership import set_has_left
from portal.notifications.delivery import deliver_due
from portal.notifications.inbox import read_inbox_message
from portal.rehearsal import scenario
from portal.sending.sign_on import queue, review
from portal.sending.signers import Signer
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.rounds.closing import cancel_round, close_round
from portal.signoffs.sign_on import links
from portal.signoffs.sign_on.models import SignOnRequest
from tests.support.client import Browser, require_status
from tests.support.issuing import countersign_round
from tests.support.queued_mail import read_emails
from tests.support.sessions import client_for
from tests.support.signoffs.requests import dismiss_requests

WITH_ACCOUNT = ("account", "app", "passkey", "lostkey", "linked", "unlinked", "disabled")
WITHOUT_ACCOUNT = ("plain", "copied", "locked", "revoked", "left", "sso", "ssooff", "elsewhere")
DETAILS = {
    "organisation": "Tide & <Quay> Trust",
    "location": "Wellington",
    "name": "Mere Parata",
    "title": "Harbourmaster",
    "email": "mere@tide.example",
}


class Desk:
    """Staff actions on a letter that is out for signature with an open sign-on link."""

    def __init__(self, office):
        self.office, self.staff = office, office.staff
        self.round = office.send(rule="1")
        self.run(links.open_link)

    def run(self, function, actor=None, **arguments):
        return db.run(function, actor or self.staff, letter_id=self.round.letter_id, **arguments)

    def ask(self, *names, **changes):
        """Add a pending request for each organisation, and return their ids."""
        view, ids = self.round, [new_id() for _ in names]
        rows = [
            {
                "id": key, "letter_id": view.letter_id, "round_id": view.id, "state": "pending",
                "token_hash": key, "organisation": name, "location": "Ireland", "name": "Pat Visitor",
                "title": "Director", "email": f"pat@{key}.example", "email_key": f"pat@{key}.example",
                "language": "en", "naming": "public", "revision_digest": view.revision_digest,
                "consent_digest": view.consent_digest, "frame_digest": view.frame_digest,
                "created_at": self.staff.at, "confirmed_at": self.staff.at, **changes,
            }
            for key, name in zip(ids, names, strict=True)
        ]  # fmt: skip
        with db.transaction() as session:
            session.execute(sa.insert(SignOnRequest), rows)
        return ids

    @property
    def queue(self):
        return db.read(queue.find_queue, self.staff, letter_id=self.round.letter_id)

    @property
    def supporters(self):
        return [supporter.line.names["en"] for supporter in self.queue.supporters]

    def accept(self, ids):
        return self.run(review.accept_requests, request_ids=ids)

    def answer_for_acme(self, request_id):
        acme = self.office.members["Acme, Inc."]
        return self.run(review.accept_for_member, request_id=request_id, member_id=acme)

    def close(self):
        self.answer_for_acme(*self.ask("Acme"))
        db.run(close_round, self.staff, round_id=self.round.id)

    def issue(self, app):
        self.close()
        self.seal(app, self.round)

    def seal(self, app, view):
        countersign_round(view, self.staff)
        scenario.seal_letter(self.staff, view.letter_id, app.extensions["rensho-installation"])

    def resend(self, *edits):
        db.run(cancel_round, self.staff, round_id=self.round.id, reason="Too early.")
        for old, new in edits:
            self.office.edit(old, new)
        self.round = self.office.send(rule="1", note="Reworded." if edits else "")

    def list_templates(self, address):
        rows = self.office.column("SELECT recipient || ' ' || template FROM message ORDER BY id")
        return [row.split()[1] for row in rows if row.startswith(address)]

    def post(self, app, **data):
        app.config["WTF_CSRF_ENABLED"] = False
        path = f"/rounds/{self.round.id}/sign-on-requests"
        response = client_for(app, self.staff.person_id).post(path, data=data, follow_redirects=True)
        assert response.status_code == 200
        return response.text

    def status(self, app, query=""):
        return client_for(app, self.staff.person_id).get(f"/rounds/{self.round.id}{query}").text

    def read_email(self, app, address):
        deliver_due(self.staff.at + timedelta(minutes=1))
        paths = app.extensions["rensho-settings"].outbox_dir.glob("*.eml")
        (email,) = (message for message in map(read_inbox_message, paths) if address in message.to)
        return email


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


class SignOnVisitor(Browser):
    """An anonymous browser that has opened a sign-on link."""

    allows_errors, is_buffered = True, False

    def __init__(self, app, path, address="192.0.2.1"):
        super().__init__(app)
        self.client.environ_base["REMOTE_ADDR"] = address
        self.show(self.client.get(path))

    def send(self, status=200, **fields):
        """Submit the current page's form, follow any redirect and return the page."""
        return require_status(self.submit("^/sign-on/", **fields).response, status).text

    def ask(self, status=200, **changes):
        """Submit a request to sign, with `DETAILS` as the defaults."""
        return self.send(status, **{**DETAILS, "naming": "public", **changes})

    def confirm(self, status=200):
        return self.send(status, email_code=re.search(r"\b\d{6}\b", read_emails("signoffs/code")[-1])[0])


def open_link(office, **options):
    office.send(**options)
    return db.run(
        links.open_link, office.staff, letter_id=office.letter.id, eligibility="Open to ports."
    ).path
