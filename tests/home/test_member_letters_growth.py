"""Your letters runs the same number of statements however many letters it lists."""

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.drafting.imports.reader import import_text
from portal.identity.people.service import create_person
from portal.letters.issuance import service as issuance
from portal.members.seats.service import add_seat
from portal.sending.drafts import create_letter
from portal.signoffs import service as signoffs
from portal.signoffs.requests import mailbox
from portal.signoffs.rounds.closing import close_round
from tests.support.actors import anonymous_actor
from tests.support.arguments import countersigning_arguments
from tests.support.scenarios.office import JANE, LETTER, circulate
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sessions import client_for, client_with
from tests.support.statements import count_statements

LINE = f"Acme Inc., Jane Smith, {JANE}"
LABELS = {
    "comments": ">Read draft<",
    "open": ">Review and sign<",
    "signed": "Signed. We will email",
    "issued": ">Download<",
}


def add_letter(app, office, stage, signer):
    letter = {"addressee": {"names": {"en": "Ministry"}}, "imported": import_text(LETTER, markdown=True)}
    office.letter = db.run(create_letter, office.staff, collects_works=stage != "issued", **letter)
    if stage == "comments":
        circulate(office, LINE)
        return
    view = office.send(LINE if stage == "issued" else f"{LINE}\nOrca Ltd, Bo Ray, bo@orca.example")
    if stage == "open":
        return
    visitor = LinkVisitor(app)
    visitor.client = signer()
    visitor.open(f"/rounds/{view.id}/sign")
    visitor.press("Approve and sign", title="Counsel", naming="public", works_titles="Paper Moon")
    if stage == "issued":
        if db.read(signoffs.get_round, office.staff, round_id=view.id).state == "open":
            db.run(close_round, office.staff, round_id=view.id)
        installation = app.extensions["rensho-installation"]
        digests = {"revision_digest": view.revision_digest, "frame_digest": view.frame_digest}
        issue = db.run(
            issuance.countersign_and_issue,
            office.staff,
            round_id=view.id,
            installation=installation,
            **digests,
            **countersigning_arguments(accept_empty_annex=True),
        )
        issuance.seal_issue(office.staff, issue_id=issue.id, installation=installation)


def add_user(session, actor, member_id):
    person = create_person(session, actor, email="kim@acme.example", name="Kim Oh", language="en")
    roles = [Role.signatory]
    add_seat(session, actor, person_id=person.id, member_id=member_id, roles=roles, authority="CEO")
    return person.id


@pytest.mark.integration
@pytest.mark.parametrize("stage", LABELS)
def test_statement_count_is_the_same_for_2_and_20_letters(app, office, stage):
    def sign_in_with_code():
        return client_with(app, db.run(mailbox.open_session, anonymous_actor(), email=JANE))

    person_id = db.run(add_user, system_actor(office.staff.at), office.members["Acme, Inc."])
    counts, total = [], 0
    for size in (2, 20):
        for _ in range(size - total):
            add_letter(app, office, stage, sign_in_with_code)
        total, clients = size, (client_for(app, person_id), sign_in_with_code())
        assert [client.get("/").text.count(LABELS[stage]) for client in clients] == [size, size]
        counts.append([count_statements(client, "/") for client in clients])
    assert counts[0] == counts[1]
