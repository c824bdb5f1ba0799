"""A removal or restriction in any submitted list lasts until the company signs again."""

from contextlib import suppress
from dataclasses import replace

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from portal import db
from portal.campaigns.secrets import find_secrets
from portal.core.errors import Conflict
from portal.core.permissions import Role
from portal.signoffs.signed_works.confirmation import find_unsigned_lists
from portal.signoffs.signed_works.earlier_lists import provide_list
from portal.signoffs.signed_works.removal import WorksRemoval, remove_works
from portal.works.fields.work import WorkListing, WorkRow
from portal.works.formats.spreadsheet import read_works_file
from portal.works.lists.service import delete_row, get_works_list, reopen_list, replace_rows, undo_last_change
from portal.works.lists.signed import SignedListError
from portal.works.lists.uploads import confirm_upload, save_upload
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.service import load_submission_rows, submit_list
from tests.support.db_snapshots import restore_snapshot, save_snapshot
from tests.support.queued_mail import list_mail
from tests.support.scenarios.works_lists import OLD, SECRET, run_as, submit
from tests.support.tiers import sample_size
from tests.support.worker import run_jobs

pytestmark = pytest.mark.scenario(now=True, stub_lists=False)


TITLES = ("Moon Harbour", "Silver Kite", "Paper Tiger")
REACH = {WorkListing.withheld: 0, WorkListing.addressee: 1, WorkListing.public: 2}
WHOLE = dict.fromkeys(TITLES, WorkListing.public)
RESTRICTED = replace(SECRET, consent=WorkListing.addressee)

lists = st.dictionaries(st.sampled_from(TITLES), st.sampled_from(WorkListing), min_size=1) | st.just(WHOLE)
people = st.sampled_from(["signer", "colleague"])
steps = st.one_of(
    st.tuples(st.just("provide"), lists),
    st.tuples(st.sampled_from(["edit", "upload"]), people, lists),
    st.tuples(st.just("remove"), st.integers(0, len(TITLES) - 1)),
    st.tuples(st.sampled_from(["sign", "withdraw"])),
)


class Company:
    """Changes the first member's list, and records how far each submitted list lets each title go."""

    def __init__(self, scenario):
        self.scenario, member_id = scenario, scenario.member_ids[0]
        self.scope = {"campaign_id": scenario.campaign_id, "member_id": member_id}
        signer = scenario.signatories[member_id]
        self.actors = {"signer": signer, "colleague": replace(signer, roles=frozenset({Role.contributor}))}
        self.signature, self.since_signing = None, []

    @property
    def latest(self):
        return db.fetch(get_latest_submission, *self.scope.values())

    def provide(self, listings):
        with suppress(Conflict):  # The company has a list of its own.
            db.run(provide_list, self.scenario.staff, **self.scope, rows=to_rows(listings))
            self._record_submission()

    def edit(self, person, listings):
        self._submit(person, lambda actor: db.run(replace_rows, actor, **self.scope, rows=to_rows(listings)))

    def upload(self, person, listings):
        data = "\n".join(["Title,Listing", *map(",".join, listings.items())]).encode()

        def import_file(actor):
            file = {"file_name": "works.csv", "data": data, "result": read_works_file(data)}
            upload = db.run(save_upload, actor, **self.scope, **file)
            db.run(confirm_upload, actor, **self.scope, upload_id=upload.id)

        self._submit(person, import_file)

    def remove(self, index):
        if self.signature and (count := self.latest.count):
            removal = WorksRemoval(*self.scope.values(), self.latest.id, [index % count + 1])
            db.run(remove_works, self.scenario.staff, removal=removal)
            self._record_submission()

    def sign(self):
        self.scenario.submissions[self.scope["member_id"]] = self.latest
        self.signature = self.scenario.sign(0).signoff
        del self.since_signing[:-1]

    def withdraw(self):
        if self.signature:
            self.scenario.withdraw(0)
            self.signature = None

    def _submit(self, person, change):
        actor = self.actors[person]
        with suppress(SignedListError):  # A colleague cannot change a signed list.
            db.run(reopen_list, self.actors["signer"], **self.scope, stays_submitted=True)
            change(actor)
            db.run(submit_list, self.actors["signer"], **self.scope, consent="public")
            self._record_submission()

    def _record_submission(self):
        self.since_signing.append(measure_reach(db.fetch(load_submission_rows, self.latest.id)))


def to_rows(listings):
    return [WorkRow(title, consent=listing) for title, listing in listings.items()]


def measure_reach(rows):
    return dict.fromkeys(TITLES, 0) | {row.title: REACH[row.consent] for row in rows}


def test_no_title_is_sealed_more_widely_than_in_any_list_since_signing(database, scenario, schedule):
    scenario.open()
    scenario.sign(1)
    start = save_snapshot(database)

    @settings(max_examples=sample_size(100))
    @given(st.sampled_from([("provide", WHOLE), ("upload", "colleague", WHOLE)]), st.lists(steps, max_size=6))
    @example(("provide", WHOLE), [("remove", 1), ("provide", WHOLE)])
    def check(first, later):
        restore_snapshot(database, start)
        company = Company(scenario)
        for name, *arguments in (first, ("sign",), *later):
            getattr(company, name)(*arguments)
        if not company.signature:
            company.sign()
        narrowest = {title: min(reach[title] for reach in company.since_signing) for title in TITLES}
        assert measure_reach(schedule().values()) == narrowest
        if narrowest != company.since_signing[-1]:
            assert db.fetch(find_unsigned_lists, scenario.round, [company.signature])

    check()


def sign_then_submit(scenario, *later_lists):
    submit(scenario, 0, OLD, SECRET)
    scenario.open()
    signature = scenario.sign(0).signoff
    for rows in later_lists:
        submit(scenario, 0, *rows)
    return signature


@pytest.mark.parametrize("narrower", [[OLD], pytest.param([OLD, RESTRICTED], marks=pytest.mark.variation)])
def test_list_equal_to_the_signed_one_needs_a_new_signature(scenario, schedule, narrower):
    sign_then_submit(scenario, narrower)
    run_jobs(scenario.staff.at)
    submit(scenario, 0, OLD, SECRET)
    run_jobs(scenario.staff.at)
    assert len(list_mail("signoffs/works_replaced")) == 2
    assert db.fetch(find_secrets, scenario.campaign_id, f"We cite “{SECRET.title}”.")
    signature = scenario.sign(0).signoff
    assert schedule()[SECRET.title].consent == WorkListing.public
    assert not db.fetch(find_unsigned_lists, scenario.round, [signature])
    assert not db.fetch(find_secrets, scenario.campaign_id, f"We cite “{SECRET.title}”.")


def test_undone_deletion_and_unchanged_list_need_no_new_signature(scenario, schedule):
    signature = sign_then_submit(scenario)
    run_as(scenario, 0, reopen_list)
    saved = run_as(scenario, 0, get_works_list)
    run_as(scenario, 0, delete_row, number=2, expected_version=saved.version)
    assert list(schedule()) == [OLD.title]
    run_as(scenario, 0, undo_last_change, expected_version=saved.version + 1)
    run_as(scenario, 0, submit_list, consent="public")
    assert set(schedule()) == {OLD.title, SECRET.title}
    assert not db.fetch(find_unsigned_lists, scenario.round, [signature])


@pytest.mark.integration
@pytest.mark.parametrize(
    ("later_lists", "is_asked"), [([[OLD], [OLD, SECRET]], True), ([[OLD, SECRET]], False)]
)
def test_signing_page_asks_again_only_if_a_removal_was_undone(lists_site, scenario, later_lists, is_asked):
    sign_then_submit(scenario, *later_lists)
    text = lists_site.client(lists_site.member(0)).get(f"/rounds/{scenario.round.id}/sign").text
    assert ("Sign again to confirm" in text, "not signed this version" in text) == (is_asked, is_asked)
