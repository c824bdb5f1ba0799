"""Checking works against a published list, as staff and as signers who have no account."""

import csv
import email
import io
import re
from dataclasses import replace
from datetime import timedelta
from email.policy import default

import lxml.html
import pytest

from portal import db
from portal.core.errors import Conflict, Forbidden, NotFound
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.drafting.imports.reader import import_text
from portal.sending import service as sending
from portal.sending.drafts import create_letter
from portal.sending.signers import read_signer_table
from portal.tasks import service as tasks
from portal.tasks.dto import NextLink, ProgressUnit, TaskStep
from portal.works.fields.identifiers import Identifier, IdentifierScheme
from portal.works.fields.work import KIND_LABELS, WorkKind, WorkRow
from portal.works.lists.service import get_works_list, replace_rows
from portal.works.published_lists import service
from portal.works.published_lists.result_pages import ResultIndex
from portal.works.published_lists.service import list_results
from portal.works.submissions.review import return_submission
from portal.works.submissions.service import submit_list
from tests.support.app import client_of, create_test_app
from tests.support.arguments import circulation_arguments
from tests.support.client import get_token, submit
from tests.support.scenarios.office import JANE, LETTER, create_office
from tests.support.sending.link_holders import LINES, YUI, Holder, read_emails
from tests.support.statements import record_statements

LIST = (
    b"Title,Author,ISBN\nTides,Bo Chen,0306406152\n"
    b'Harbour Lights,"Reed, Ann",\nNight Ferry,Kai Mori,\n<b>Salt</b>,Ida Voss,\n'
)
CITATION = {"name": "Open Shelf", "source": "shelf.example", "published_on": "2026-01-05"}
ISBN = Identifier(IdentifierScheme.isbn, "9780306406157", True)
TIDES = WorkRow("Tides", kind=WorkKind.book, identifiers=(ISBN,))
LIGHTS = WorkRow("Harbour Lights", kind=WorkKind.book, creators=("Ann Reed",))
UNLISTED = WorkRow("=Unlisted", kind=WorkKind.book, creators=("Ann Reed",))
FERRY = WorkRow("Night Ferry", kind=WorkKind.book, creators=("Kai Mori",))


class Site:
    """A letter whose two companies' works have been checked against `LIST`."""

    def __init__(self, app, office, *, for_comments=False):
        values = {"addressee": {"names": {"en": "Ministry"}}, "imported": import_text(LETTER, markdown=True)}
        office.letter = db.run(create_letter, office.staff, **values, collects_works=True)
        if for_comments:
            signers = read_signer_table(LINES).signers
            db.run(
                sending.circulate_letter,
                office.staff,
                letter_id=office.letter.id,
                signers=signers,
                **circulation_arguments(),
            )
        else:
            office.send(LINES)
        self.app, self.office, self.staff = app, office, client_of(app, office.staff)
        requests = read_emails("signoffs/request")
        tokens = {to: token for to, (_, token) in requests.items()}
        self.jane, self.yui = Holder(app, office, tokens[JANE]), Holder(app, office, tokens[YUI])
        self.path = f"{self.jane.home}/published-list"
        self.submit(self.jane, TIDES, LIGHTS, UNLISTED)
        self.submit(self.yui, FERRY)
        self.run_check()

    def submit(self, holder, *rows):
        if previous := db.read(get_works_list, holder.actor, **holder.scope).submission:
            scope = {**holder.scope, "submission_id": previous.id}
            db.run(return_submission, self.office.staff, **scope, reason="Incomplete.")
        db.run(replace_rows, holder.actor, **holder.scope, rows=rows)
        version = db.read(get_works_list, holder.actor, **holder.scope).version
        db.run(submit_list, holder.actor, **holder.scope, consent="public", expected_version=version)

    def upload(self, data):
        file = io.BytesIO(data), "list.csv"
        return submit(self.staff, f"{self.path}/check", on=self.path, file=file, **CITATION)

    def run_check(self):
        assert self.upload(LIST).status_code == 303
        self.app.extensions["rensho-worker"]().drain()
        campaign_id = self.office.letter.campaign_id
        self.check = db.read(lambda s, _a: service.get_current_check(s, campaign_id), self.office.staff)
        assert self.check is not None

    def export(self, client):
        _header, *rows = csv.reader(io.StringIO(client.get(f"{self.path}?format=csv").text))
        return {row[1]: row[4] for row in rows}

    def get_key(self, holder):
        return db.read(list_results, holder.actor, check=self.check)[0].match.key

    def list_counted(self, as_of):
        return db.read(lambda s, _a: service.list_counted(s, self.check.id, as_of), self.office.staff)


@pytest.fixture
def checked_site(app, office):
    return Site(app, office)


def test_member_sees_and_exports_only_its_own_results(checked_site):
    own = {"Harbour Lights": "Possible match", "Tides": "Identifier match", "'=Unlisted": "Not found"}
    assert checked_site.export(checked_site.jane.client) == own
    assert checked_site.export(checked_site.staff) == {**own, "Night Ferry": "Possible match"}
    page = checked_site.yui.client.get(checked_site.path).text
    assert "Night Ferry" in page
    assert not [text for text in ("Harbour Lights", "Tide", "Acme", "Start check") if text in page]


@pytest.mark.integration
@pytest.mark.parametrize("for_comments", [True, False])
def test_signer_confirms_possible_match_from_emailed_link(app, office, tmp_path, for_comments):
    site = Site(app, office, for_comments=for_comments)
    emails = [email.message_from_bytes(path.read_bytes(), policy=default) for path in tmp_path.rglob("*.eml")]
    (message,) = (item for item in emails if JANE in item["To"] and "published list" in item["Subject"])
    text = " ".join(message.get_body(("plain",)).get_content().split())
    token = re.search(r"/sign/([\w-]+)", text)[1]
    assert "1 work in your company’s list may appear in “Open Shelf”" in text
    assert 'name="task" value="matches"' in site.app.test_client().get(f"/sign/{token}").text
    client = site.jane.client
    assert submit(client, f"/sign/{token}", on=site.path, task="matches").location == site.path
    key, _identifier_match = lxml.html.fromstring(client.get(site.path).text).xpath(
        "//input[@name='key']/@value"
    )
    submit(client, f"{site.path}/answer", on=site.path, key=key, do="confirm")
    assert site.export(client)["Harbour Lights"] == "Confirmed match"


@pytest.mark.integration
def test_edit_form_warns_about_losing_a_match_only_if_the_work_has_one(checked_site):
    jane = checked_site.jane
    submission = db.read(get_works_list, jane.actor, **jane.scope).submission
    db.run(
        return_submission,
        checked_site.office.staff,
        **jane.scope,
        submission_id=submission.id,
        reason="Incomplete.",
    )
    pages = [jane.client.get(f"{jane.home}/rows/{number}") for number in (1, 3)]
    assert [(page.status_code, "removes any match" in page.text) for page in pages] == [
        (200, True),
        (200, False),
    ]


@pytest.mark.integration
def test_possible_match_counts_only_if_its_owner_has_confirmed_it_since_the_round_opened(checked_site):
    jane, match_key, hour = checked_site.jane, checked_site.get_key(checked_site.jane), timedelta(hours=1)
    round_opened_at = jane.actor.at + hour

    def answer_and_list_counted(actor, *, confirm, scope=jane.scope):
        db.run(service.answer_matches, actor, **scope, keys=[match_key], confirm=confirm)
        return checked_site.list_counted(round_opened_at)

    identifier_match_only = {jane.actor.member_id: {service.get_fingerprint(TIDES)}}
    assert checked_site.list_counted(round_opened_at) == identifier_match_only
    with pytest.raises(Forbidden):
        answer_and_list_counted(checked_site.office.staff, confirm=True)
    with pytest.raises(NotFound):
        answer_and_list_counted(checked_site.yui.actor, confirm=True)
    with pytest.raises(Conflict):
        answer_and_list_counted(checked_site.yui.actor, confirm=True, scope=checked_site.yui.scope)
    both_matches = {jane.actor.member_id: set(map(service.get_fingerprint, (TIDES, LIGHTS)))}
    later = replace(jane.actor, at=round_opened_at + hour)
    assert (
        answer_and_list_counted(jane.actor, confirm=True)
        == answer_and_list_counted(later, confirm=True)
        == both_matches
    )
    # Confirming again after a retraction is too late for this round.
    assert (
        answer_and_list_counted(later, confirm=False)
        == answer_and_list_counted(later, confirm=True)
        == identifier_match_only
    )


@pytest.mark.integration
@pytest.mark.both_databases
def test_resubmitting_and_checking_again_keep_answers_to_unchanged_works(tmp_path, database):
    site = Site(create_test_app(tmp_path / "data"), create_office())
    jane = site.jane
    db.run(service.answer_matches, jane.actor, **jane.scope, keys=[site.get_key(jane)], confirm=True)
    site.submit(jane, replace(TIDES, title="Tides (rev.)"), replace(LIGHTS, notice="© Acme"))
    assert site.export(jane.client) == {
        "Harbour Lights": "Confirmed match",
        "Tides (rev.)": "Not yet checked",
    }
    site.run_check()
    assert site.export(jane.client) == {
        "Harbour Lights": "Confirmed match",
        "Tides (rev.)": "Identifier match",
    }
    emailed = site.office.column("SELECT recipient FROM message WHERE template = 'works/possible_matches'")
    assert sorted(emailed) == [JANE, YUI, YUI]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("confirm", "creators", "line"), [(True, "Reed, Ann", 9), (False, "Reed, Ann", 9), (False, "Reed", 3)]
)
def test_answer_from_0_3_about_a_work_with_a_url_survives_new_checks(checked_site, confirm, creators, line):
    jane = checked_site.jane
    checked_site.submit(jane, replace(LIGHTS, url="https://acme.example/lights"))
    submission_ids = {jane.actor.member_id: db.read(get_works_list, jane.actor, **jane.scope).submission.id}
    old = replace(checked_site.check, id=new_id(), kinds=None, submission_ids=submission_ids)
    without_url = service.get_fingerprint(LIGHTS)
    match = service.FoundWork(
        member_id=jane.actor.member_id,
        number=1,
        fingerprint=without_url,
        by_identifier=False,
        line=line,
        title=LIGHTS.title,
        creators=creators,
        identifier="",
    )
    db.run(service.save_check, checked_site.office.staff, check=old, found=[match])
    checked_site.check = old
    db.run(
        service.answer_matches, jane.actor, **jane.scope, keys=[checked_site.get_key(jane)], confirm=confirm
    )
    for answer in (confirm, not confirm):
        checked_site.run_check()
        assert checked_site.check.id != old.id
        assert checked_site.export(jane.client) == {
            LIGHTS.title: "Confirmed match" if answer else "Rejected match"
        }
        assert bool(db.fetch(service.list_counted, old.id, jane.actor.at)) is answer
        db.run(
            service.answer_matches,
            jane.actor,
            **jane.scope,
            keys=[checked_site.get_key(jane)],
            confirm=not answer,
        )


@pytest.mark.integration
def test_check_queued_by_0_3_is_run(checked_site):
    campaign_id, digest = checked_site.check.campaign_id, checked_site.check.file_digest
    db.run(
        tasks.enqueue_task,
        checked_site.office.staff,
        kind="works.check",
        key="works.check:queued-by-0.3",
        title=msg("Check works against “%(name)s”", name="Old Shelf"),
        steps=(
            TaskStep(msg("Read file")),
            TaskStep(msg("Compare works"), 9, ProgressUnit.rows),
        ),
        payload={**CITATION, "name": "Old Shelf", "campaign_id": campaign_id, "file_digest": digest},
        onward=NextLink(checked_site.path, msg("View results")),
        given=digest,
    )
    checked_site.app.extensions["rensho-worker"]().drain()
    check = db.fetch(service.get_current_check, campaign_id)
    assert (check.name, check.file_digest, check.row_count) == ("Old Shelf", digest, 4)
    assert checked_site.export(checked_site.jane.client)["Tides"] == "Identifier match"


@pytest.mark.integration
def test_unusable_list_is_rejected_and_typed_values_are_kept(checked_site):
    response = checked_site.upload(b"Title\nHarbour Lights\n")
    assert response.status_code == 422
    assert "needs a column of valid identifiers" in response.text
    assert 'value="shelf.example"' in response.text
    assert f'<form method="get" action="{checked_site.path}"' in response.text


@pytest.mark.integration
def test_sql_statement_count_does_not_depend_on_number_of_works(checked_site):
    def count_statements(size):
        checked_site.submit(checked_site.yui, *(replace(FERRY, published=str(1900 + n)) for n in range(size)))
        checked_site.app.extensions["rensho-worker"]().drain()
        get_token(checked_site.staff, checked_site.path)  # Otherwise only some uploads fetch the page first.
        with record_statements() as statements:
            checked_site.run_check()
            for client in (checked_site.staff, checked_site.yui.client):
                client.get(checked_site.path)
        return sum("works_" in statement for statement in statements)

    assert count_statements(2) == count_statements(40)


@pytest.mark.integration
def test_results_name_the_type_of_work_in_the_readers_language(checked_site):
    submit(checked_site.yui.client, "/language", on=checked_site.path, language="ja")
    page = checked_site.yui.client.get(checked_site.path).text
    assert (
        KIND_LABELS[WorkKind.book].render("ja") in page.partition("Night Ferry<small>")[2].partition("<")[0]
    )


@pytest.mark.integration
def test_staff_and_owner_can_reject_an_identifier_match(checked_site):
    jane, sent_at = checked_site.jane, checked_site.jane.actor.at + timedelta(hours=1)
    page = lxml.html.fromstring(checked_site.staff.get(checked_site.path).text)
    (value,) = page.xpath("//tr[normalize-space(th/text())='Tides']//input/@value")
    answer = {**jane.scope, "keys": [value.partition("/")[2]]}
    db.run(
        service.answer_matches, replace(jane.actor, at=sent_at + timedelta(hours=1)), **answer, confirm=True
    )
    assert (
        submit(
            checked_site.staff, f"{checked_site.path}/reject", on=checked_site.path, key=[value, "x"]
        ).status_code
        == 422
    )
    assert checked_site.list_counted(sent_at)
    submit(checked_site.staff, f"{checked_site.path}/reject", on=checked_site.path, key=value)
    checked_site.run_check()
    assert checked_site.export(jane.client)["Tides"] == "Rejected match"
    assert not checked_site.list_counted(sent_at)
    for confirm in (True, False):
        db.run(service.answer_matches, jane.actor, **answer, confirm=confirm)
        assert bool(checked_site.list_counted(sent_at)) is confirm


@pytest.mark.integration
def test_member_is_told_what_to_add_to_a_work_that_could_not_be_compared(checked_site):
    checked_site.submit(checked_site.yui, WorkRow("Night Ferry", kind=WorkKind.film, published="2001"))
    checked_site.run_check()
    assert checked_site.export(checked_site.yui.client) == {"Night Ferry": "Could not be compared"}
    assert "add one of these to each: Creators / ISBN." in checked_site.yui.client.get(checked_site.path).text


@pytest.mark.integration
def test_member_answers_every_page_at_once_and_earlier_answers_are_kept(checked_site):
    yui, earlier_check = checked_site.yui, checked_site.check
    checked_site.submit(yui, *(replace(FERRY, published=str(1900 + n)) for n in range(53)))
    checked_site.run_check()
    db.run(service.answer_matches, yui.actor, **yui.scope, keys=[checked_site.get_key(yui)], confirm=False)
    assert "all 52 possible matches" in yui.client.get(checked_site.path).text
    for check, status in ((earlier_check, 422), (checked_site.check, 303)):
        response = submit(
            yui.client, f"{checked_site.path}/answer", on=checked_site.path, check=check.id, all="confirm"
        )
        assert response.status_code == status
    counts = db.read(ResultIndex, yui.actor, check=checked_site.check).counts
    assert counts == {service.Outcome.confirmed: 52, service.Outcome.rejected: 1}
    assert checked_site.export(checked_site.jane.client)["Harbour Lights"] == "Possible match"


@pytest.mark.integration
@pytest.mark.both_databases
def test_pages_agree_with_the_export_without_loading_unchanged_lists(tmp_path, database, monkeypatch):
    site = Site(create_test_app(tmp_path / "data"), create_office())
    jane, staff = site.jane, site.office.staff

    def read_pages():
        index = db.read(ResultIndex, staff, check=site.check)
        return [
            row for start in (0, 2, 4) for row in db.fetch(index.load_rows, list(service.Outcome), start, 2)
        ]

    possible, identifier, _ = db.read(list_results, jane.actor, check=site.check)
    for result, confirm in ((possible, True), (identifier, False)):
        db.run(service.answer_matches, jane.actor, **jane.scope, keys=[result.match.key], confirm=confirm)
    with monkeypatch.context() as patch:
        patch.delattr(service, "load_rows_by_submission")
        pages = read_pages()
    assert pages == db.read(list_results, staff, check=site.check)
    site.submit(site.yui, WorkRow("Dusk"), FERRY)
    assert read_pages() == db.read(list_results, staff, check=site.check)


@pytest.mark.integration
def test_oversized_list_is_referred_to_the_command(checked_site, monkeypatch):
    monkeypatch.setattr(checked_site.app.view_functions["works.check_list"], "most_bytes", 100)
    response = checked_site.upload(LIST)
    assert response.status_code == 413
    assert "rensho check-list" in response.text
