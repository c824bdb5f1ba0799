"""Keep every link, code and session that an address ever had, and compare what each opens with the model."""

from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial

import sqlalchemy as sa

from portal import db
from portal.core.actor import get_code_request_id, system_actor
from portal.core.errors import Conflict, Forbidden, NotFound, ValidationError
from portal.core.permissions import Permission
from portal.identity.sessions import load_session
from portal.letters.issuance import download_links
from portal.members.invitations.answers import lock_open_invitation_by_token
from portal.notifications import mailer
from portal.notifications.models import Message
from portal.signoffs import service as signoffs
from portal.signoffs.dto import RoundView
from portal.signoffs.requests import codes, grants, links, mailbox
from tests.letters.histories.base import History
from tests.letters.histories.people_model import COPIED, SIGNER, WORKS, PeopleModel, Place
from tests.support.actors import make_actor
from tests.support.queued_mail import read_secret


@dataclass
class Credential:
    """A link, an unused code, a link's session or a download link. A code also needs its link's token."""

    kind: str
    place: Place
    token: str
    code: str = ""


class CheckedPeople(History):
    """The companies of an `Office`, and their cases. A case is known by its index in ``rounds``."""

    check_interval = 1
    """How often every credential is tried, in steps. The steps between try only the links."""

    def __init__(self) -> None:
        super().__init__()
        self.now = self.world.staff.at
        self.ids = self.world.members
        self.names = {member_id: name for name, member_id in self.ids.items()}
        self.model = PeopleModel(self.ids)
        self.rounds: list[RoundView] = []
        self.credentials: list[Credential] = []
        self.invitations: list[tuple[str, str]] = []
        """The company and token of each invitation."""
        self.mailbox_sessions: dict[tuple[str, int], str] = {}
        """Tokens by address and by the number of places that had been lost when the session began."""
        self.sign_in_codes: dict[str, dict[str, str]] = {}
        self.last_message_id = ""
        self.checks = 0

    @property
    def visitor(self):
        return replace(system_actor(self.now), roles=frozenset())

    def is_open(self, case: int) -> bool:
        return db.read(signoffs.get_round, self.staff, round_id=self.rounds[case].id).state == "open"

    def locate(self, member_id: str, campaign_id: str) -> tuple[str, int]:
        """Return the model's company and case."""
        case = [view.campaign_id for view in self.rounds].index(campaign_id)
        return self.model.get_survivor(self.names[member_id]), case

    def list_held(self, kind: str, place: Place) -> list[Credential]:
        return [held for held in self.credentials if held.kind == kind and held.place is place]

    # --- Collecting credentials ---

    def read_mail(self) -> None:
        query = sa.select(Message).where(Message.id > self.last_message_id).order_by(Message.id)
        for message in db.fetch(lambda session: session.scalars(query).all()):
            self.last_message_id = message.id
            secret = mailer.get_mailer().decrypt(message.secret) if message.secret else {}
            if message.template == "signoffs/request" and secret:
                self.keep_link(message.recipient, secret["path"].removeprefix("/sign/"))
            elif message.template == "letters/issued" and message.context["signature_request_id"]:
                self.keep_download(message.recipient, message.context)
            elif message.template == "invitation" and secret:
                self.keep_invitation(message.recipient, secret["path"].rpartition("/")[2])

    def get_place(self, address: str, company: str, case: int, for_works: bool = False) -> Place:
        places = self.model.find(company=company, case=case, address=address)
        places = [place for place in places if (place.role == WORKS) == for_works]
        assert places, f"{address} was emailed about case {case} of {company}"
        return places[-1]

    def keep_link(self, address: str, token: str) -> None:
        link = db.read(links.open_link, self.visitor, token=token)
        place = self.get_place(address, *self.locate(link.member_id, link.campaign_id), link.for_works)
        self.credentials.append(Credential("link", place, token))

    def keep_download(self, address: str, context) -> None:
        request = db.read(links.get_request, self.visitor, context["signature_request_id"], lock=False)
        case = [view.letter_id for view in self.rounds].index(request.letter_id)
        place = self.get_place(address, self.model.get_survivor(self.names[request.member_id]), case)
        if not context["is_withheld"]:
            path = download_links.build_download_context(self.installation, context)["download_path"]
            self.credentials.append(Credential("download", place, path.removeprefix("/download/")))

    def keep_invitation(self, address: str, token: str) -> None:
        with self.trial():
            name = self.names[db.run(lock_open_invitation_by_token, self.visitor, token).member_id]
        assert address == self.model.companies[name].contact
        self.model.companies[name].invitations = {token}
        self.invitations.append((name, token))

    def request_code(self, token: str) -> str:
        db.run(codes.send_code, self.visitor, token=token)
        return read_secret("signoffs/code")["code"]

    def sign_in_everywhere(self) -> None:
        """Give each new place a session and an unused code, by its link and from the sign-in page."""
        for place in self.model.places:
            held = self.list_held("link", place)
            assert held or not self.is_open(place.case), f"{place} has no link"
            if not held or self.list_held("session", place):
                continue
            token, address = held[-1].token, place.address
            session = codes.open_code_session(self.visitor, token=token, code=self.request_code(token))
            self.credentials.append(Credential("session", place, session.token))
            self.credentials.append(Credential("code", place, token, self.request_code(token)))
            if place.role == WORKS:
                continue
            if address not in self.sign_in_codes:
                browser = db.run(mailbox.send_code, self.visitor, email=address)
                self.sign_in_codes[address] = {"browser_token": browser, **read_secret("signoffs/code")}
            # A session that begins before the worker has run may also lose the places that it settles.
            if not any(vacant.address == address for vacant in self.model.vacant):
                key = address, len(self.model.lost)
                if key not in self.mailbox_sessions:
                    grant = db.run(mailbox.open_session, self.visitor, email=address)
                    self.mailbox_sessions[key] = grant.token

    # --- Using them ---

    def find_actors(self, token: str) -> list:
        """Return an actor for each role that a session can take."""

        def read(session, actor):
            user = load_session(session, token, actor.at, touch=False)
            if token in self.mailbox_sessions.values():
                return user, mailbox.find_roles(session, actor, user)
            request_id = get_code_request_id(user.factors)
            return user, [grants.find_granted_role(session, actor, request_id=request_id, user=user)]

        user, roles = db.read(read, self.visitor)
        actor = make_actor(person_id=user.person_id, person_name=user.person_name, at=self.now)
        return [mailbox.act_as(actor, role) for role in roles if role]

    def get_session_reach(self, token: str) -> set[tuple[str, int, str]]:
        reach = set()
        for actor in self.find_actors(token):
            other_role = WORKS if actor.grant.for_works else COPIED
            role = SIGNER if actor.may(Permission.signoff_place) else other_role
            assert actor.may(Permission.round_read) or role == WORKS
            assert actor.may(Permission.signoff_withdraw) == (role == SIGNER)
            reach.add((*self.locate(actor.member_id, actor.grant.campaign_id), role))
        return reach

    def get_reach(self, held: Credential) -> set[tuple[str, int, str]]:
        """Return the company, case and role that a credential opens now, if any."""
        if held.kind == "session":
            return self.get_session_reach(held.token)
        with suppress(NotFound), self.trial():
            if held.kind == "link":
                link = db.read(links.open_link, self.visitor, token=held.token)
                role = COPIED if link.is_copy else WORKS if link.for_works else SIGNER
                return {(*self.locate(link.member_id, link.campaign_id), role)}
            if held.kind == "download":
                db.read(
                    download_links.resolve_download,
                    self.visitor,
                    token=held.token,
                    installation=self.installation,
                )
                return {(held.place.company, held.place.case, held.place.role)}
            with suppress(ValidationError):
                session = codes.open_code_session(self.visitor, token=held.token, code=held.code)
                return self.get_session_reach(session.token)
        return set()

    def is_accepted(self, use) -> bool:
        with suppress(Conflict, Forbidden, NotFound), self.trial():
            return bool(use())
        return False

    def needs_no_code(self, link: Credential, sessions: list[Credential]) -> bool:
        tokens = [held.token for held in sessions]
        self.counts["checked reuse of a code"] += 1
        return self.is_accepted(
            partial(db.run, codes.reuse_code, self.visitor, token=link.token, session_tokens=tokens)
        )

    def keeps_links(self, place) -> bool:
        return place in self.model.places or bool(place.links_open and self.keeps_links(place.links_open))

    def check_reuse(self, new: list[Credential]) -> None:
        """A recent code serves the address's other current links, until its own link ends."""
        sessions = [held for held in self.credentials if held.kind == "session"]
        for link in (held for held in self.credentials if held.kind == "link"):
            own = [held for held in sessions if held.place.address == link.place.address]
            useless = own
            if link.place in self.model.places:
                strangers = [held for held in sessions if held not in own]
                useless = [held for held in own if not self.keeps_links(held.place)] + strangers[-1:]
                if recent := [held for held in own if held in new and held.place is not link.place]:
                    assert self.needs_no_code(link, recent), f"{link.place} needs a second code"
            assert not self.needs_no_code(link, useless), f"{link.place} opens without a code"

    def check_credentials(self, credentials: list[Credential]) -> None:
        for held in credentials:
            while held.kind == "link" and held.place.links_open:
                held.place = held.place.links_open
            if held.kind == "download" and held.place.links_open and self.keeps_links(held.place):
                continue  # It follows the person's link, if they were sent one.
            place, is_current = held.place, held.place in self.model.places
            expected = {(place.company, place.case, place.role)} if is_current else set()
            reach = self.get_reach(held)
            assert reach == expected, f"the {held.kind} of {place} reaches {reach}, not {expected}"
            self.counts[f"checked {held.kind}, {'current' if is_current else 'ended'}"] += 1

    def check_sign_ins(self) -> None:
        for (address, since), token in self.mailbox_sessions.items():
            reach, expected = self.get_session_reach(token), self.model.get_reach(address, since)
            assert reach == expected, f"a sign-in session of {address} reaches {reach}, not {expected}"
            self.counts["checked sign-in session"] += 1
        for address, code in self.sign_in_codes.items():
            works = self.is_accepted(partial(mailbox.sign_in, self.visitor, email=address, **code))
            assert works == self.model.can_sign_in(address), f"the sign-in code of {address}"
        for name, token in self.invitations:
            works = self.is_accepted(partial(db.run, lock_open_invitation_by_token, self.visitor, token))
            company = self.model.companies.get(name)
            assert works == bool(company and token in company.invitations), f"an invitation of {name}"
            self.counts[f"checked invitation, {'current' if works else 'ended'}"] += 1

    def check(self) -> None:
        """Try everything that anyone has ever been given."""
        self.counts["steps"] += 1
        self.checks += 1
        self.read_mail()
        is_full = self.checks % self.check_interval == 0
        self.check_credentials([held for held in self.credentials if is_full or held.kind == "link"])
        if is_full:
            self.check_sign_ins()
        self.now += timedelta(seconds=1)
        known = len(self.credentials)
        self.sign_in_everywhere()
        if is_full:
            self.check_reuse(self.credentials[known:])
        self.now += timedelta(seconds=1)
