"""Replacing a second factor, revoking an invitation and erasing a person."""

import re
from datetime import UTC, datetime

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.members.invitations.contacts import invite_contacts
from portal.members.invitations.service import invite_person, list_invitations
from portal.notifications.delivery import deliver_due
from portal.tasks.models import Task
from tests.support.app import client_of
from tests.support.factories import add_staff, create_association, make_member
from tests.support.rows import insert_row
from tests.support.sessions import AccountBrowser, ensure_authenticator


class _AdministratorJob:
    def __init__(self, request):
        self.app = request.getfixturevalue("app")
        self.system = system_actor(datetime.now(UTC))
        create_association(choices={"assurance": "standard"})
        self.actor = add_staff("sam@alliance.example", Role.administrator, Role.case_manager, language="en")
        ensure_authenticator(self.actor.person_id)
        self.browser = self.sign_in()

    def sign_in(self):
        browser = AccountBrowser(self.app)
        browser.client = client_of(self.app, self.actor)
        return browser


class ReplaceAuthenticator(_AdministratorJob):
    def by_page(self):
        self.lost_phone = self.sign_in()
        assert "replaces your current authenticator app" in self.browser.get("/account/second-factor")
        self.browser.set_up_second_factor()

    def check(self):
        assert self.lost_phone.where("/members").startswith("/sign-in")
        self.browser.get("/members")


class ReplaceRecoveryCodes(ReplaceAuthenticator):
    def by_page(self):
        self.lost_phone = self.sign_in()
        self.browser.post("/account/recovery-codes", 200, page="/account")


class InviteAllAfterRevoking(_AdministratorJob):
    def by_page(self):
        make_member(contact_email="aya@mizuki.example")
        (sent,) = db.run(invite_contacts, self.system)
        self.browser.post(f"/invitations/{sent.id}/revoke", page="/members")
        make_member("bell", contact_email="bo@bell.example")
        self.browser.post("/members/invite?all=1", page="/members")

    def check(self):
        tags = re.findall(r'<span class="st [^>]*>([^<]+)', self.browser.get("/members"))
        assert sorted(tags) == ["Invited to join", "Revoked"]


class EraseInvitedStaff(_AdministratorJob):
    def __init__(self, request):
        super().__init__(request)
        for email in ("noor@alliance.example", "other@alliance.example"):
            db.run(invite_person, self.actor, email=email, name="", roles=[Role.case_manager], member_id=None)
        deliver_due(datetime.now(UTC))
        installation = self.app.extensions["rensho-installation"]
        self.inbox, self.files = installation.settings.outbox_dir, installation.passing
        self.export, self.upload = self.files.put(b"noor@alliance.example"), self.files.put(b"Quiet Pier")
        for digest in (self.export, self.upload):
            insert_row("errand", file_digest=digest, given=self.upload, seen_at=self.system.at)

    def by_page(self):
        path = re.search(r"/people/[^/]+/erase", self.browser.get("/search?q=noor"))[0]
        page = self.browser.get(path)
        assert "in the test inbox" in page
        assert "finished exports" in page
        self.browser.post(path, shown=re.search(r'name="shown"[^>]*value="([^"]+)"', page)[1])

    def check(self):
        assert ["other@" in path.read_text() for path in self.inbox.glob("*.eml")] == [True]
        assert list(self.files.digests()) == [self.upload]
        assert (
            db.fetch(lambda session: session.query(Task).filter(Task.file_digest.is_not(None)).count()) == 0
        )
        invitations = db.read(list_invitations, self.actor, member_id=None, with_erased=True)
        assert {one.state for one in invitations if "other@" not in one.email} == {"revoked"}
        assert "/erase" not in self.browser.get("/search?q=noor")
