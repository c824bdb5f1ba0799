"""Scenes of a campaign: invalid uploads, revisions, the vote and the letter."""

import re
from datetime import timedelta

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.drafting.antitrust import holds
from portal.jobs.models import Job
from portal.letters.issuance import service as issuance
from portal.members.registry.service import load_member
from portal.rehearsal import scenario
from portal.signoffs import service as signoffs
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.tally import get_pending_approvals, get_verdict
from portal.works.claim_rules import NOT_OURS
from portal.works.claims.service import answer_claims
from portal.works.lists import invalid_rows
from portal.works.lists.service import get_works_list, replace_rows
from portal.works.submissions.latest import get_latest_submissions
from portal.works.submissions.service import load_submission_rows, submit_list
from tests.application import demo_after_issue
from tests.application.access.campaign import append_sentence, submit_answer
from tests.browser.scenes.director import Director, check_navigation, file_submitter, staff
from tests.browser.walk import Walker
from tests.support.drafting.letters import FINISHED
from tests.support.pdf_files import make_covered_pdf
from tests.support.tiers import PATIENCE
from tests.support.works.sample_lists import list_matches

WORKS = """作品名,英題,種別,発表年,備考,持分
星空ニュース劇場,Starlit News Theatre,テレビ,2003,a
宙の天気図,Weather Map of the Sky,テレビ,平成24年,b
宙の天気図,Weather Map of the Sky,テレビ,平成24年,b
真夜中の周波数,Midnight Frequency,テレビ,20x1,c,150%
"""
MEMBERS = """slug,name_en,name_ja,name_kana,category,country,contact_email,remark
kaze,Kaze Works Inc.,風工房株式会社,カゼコウボウ,games,JP,legal@kaze.example,x
nami,Nami Studio Inc.,,,,ZZ,nowhere,x
sora,#REF!,,,,JP,,x
"""


def show_invalid_uploads(director: Director) -> None:
    """Upload works and member tables with errors, then show the pages of a draft works list."""
    site = director.site
    works = f"/campaigns/{director.ids('campaign')[0]}/works"

    def upload_works(walker: Walker) -> None:
        walker.page.goto(site.url + works)
        check_navigation(
            walker,
            file_submitter(walker.page, "works.xlsx", b"PK\x03\x04 no workbook"),
            f"{works} unreadable",
        )
        walker.page.goto(site.url + works)
        check_navigation(
            walker, file_submitter(walker.page, "works.csv", WORKS.encode()), f"{works}/preview with mistakes"
        )
        walker.visit(works)
        walker.page.goto(f"{site.url}{works}/preview")
        reread = walker.page.locator("#how button")
        walker.page.locator("#column-4").select_option("title")
        check_navigation(walker, reread.click, f"{works}/preview two columns alike")
        walker.page.goto(f"{site.url}{works}/preview")
        # The rows with errors keep the list a draft.
        button = walker.page.locator("#import button[formaction$='/works/confirm']:not([value=discard])")
        check_navigation(walker, button.click, f"{works} with works")
        for page in (
            "rows/1",
            "rows/1/all",
            "rows/new",
            "mend",
            "mend/1",
            "doubles",
            "readings",
            "files",
            "paste",
        ):
            walker.visit(f"{works}/{page}")
        walker.visit(f"{works}/submit")
        walker.visit(f"{works}/claims")
        walker.visit(f"{works}?q=nothing-like-it")

    def upload_members(walker: Walker) -> None:
        member = db.fetch(load_member, director.member_of("naoko"))
        renamed = f"slug,name_en,contact_email\n{member.slug},Zephyr Games Inc.,{member.contact_email}"
        for label, table in (
            ("with mistakes", MEMBERS),
            ("", "\n".join(MEMBERS.splitlines()[:2])),
            ("with a question", renamed),
        ):
            walker.page.goto(site.url + "/members/import")
            check_navigation(
                walker,
                file_submitter(walker.page, "members.csv", table.encode()),
                f"/members/import {label}",
            )
        assert walker.page.locator("#change-name-yes").count() == 1

    director.run_as("taku", upload_works)
    director.run_as("sakura", upload_members)


def show_earlier_list(director: Director) -> None:
    """Show the page for reusing a works list. No link leads to it, as the demo has no earlier case."""
    path = f"/drafts/{director.ids('letter')[0]}/works/earlier"
    director.run_as("naoko", lambda walker: walker.visit(path))


def show_published_list_columns(director: Director) -> None:
    """Upload a published list and show its guessed columns."""
    path = f"/campaigns/{director.ids('campaign')[0]}/works/published-list"

    def scene(walker: Walker) -> None:
        page = walker.page
        page.goto(director.site.url + path)
        for name, value in {"name": "Clips", "source": "data.example", "published_on": "2025-01-15"}.items():
            page.locator(f"main [name={name}]").fill(value)
        file = {"name": "clips.csv", "mimeType": "text/csv", "buffer": WORKS.encode()}
        page.set_input_files("main input[type=file]", file)
        page.locator("main button[name=preview]").click()
        link = page.locator("[data-work] a[href*='/columns']")
        link.wait_for(timeout=PATIENCE * 1000)
        check_navigation(walker, link.click, f"{path}/columns", status=200)

    director.run_as("sakura", scene)


def show_conflicting_claim(director: Director) -> None:
    """Show the pages for a title that two members claim, as a member and as staff."""
    actor, campaign = director.actor_of("taku"), director.ids("campaign")[0]
    scope = {"campaign_id": campaign, "member_id": actor.member_id}
    submissions = db.read(lambda session, _actor: get_latest_submissions(session, campaign), actor)
    other_submission = next(
        submission for member_id, submission in sorted(submissions.items()) if member_id != actor.member_id
    )
    rows = db.read(lambda session, _actor: load_submission_rows(session, other_submission.id), actor)
    version = db.read(get_works_list, actor, **scope).version
    db.run(invalid_rows.delete_invalid_rows, actor, **scope, number=None, expected_version=version)
    db.run(replace_rows, actor, **scope, rows=rows[:1])
    db.run(submit_list, actor, **scope, consent="public")
    # A member always sees a work that it has disclaimed, whatever the other member chose.
    keys = [db.read(list_matches, actor, **scope)[0].key]
    db.run(answer_claims, actor, **scope, keys=keys, answer=NOT_OURS)
    claims = f"/campaigns/{campaign}/works/claims"

    def as_member(walker: Walker) -> None:
        walker.visit(claims)
        walker.page.goto(director.site.url + claims)
        link = walker.page.locator("main a[href*='/works/claims/']").first.get_attribute("href")
        assert link
        walker.visit(link)

    director.run_as("taku", as_member)
    director.run_as("sakura", lambda walker: walker.visit(claims))


def show_vote_opening(director: Director) -> None:
    """Show the pages from a letter's import to its checks. Uses a second letter, as the first has a vote."""
    letter = second_letter(director)
    path = f"/drafts/{letter}/review"

    def scene(walker: Walker) -> None:
        for page in ("/letters/new", f"/drafts/{letter}/signers", path):
            walker.visit(page)
        walker.page.goto(director.site.url + "/letters/new")
        walker.page.locator("[name=start][value=upload]").check()
        file = {"name": "letter.txt", "mimeType": "text/plain", "buffer": FINISHED.encode()}
        walker.page.locator("main input[name=file]").set_input_files(file)
        walker.page.locator("[name=check_parts]").check()
        check_navigation(walker, walker.page.locator("main .actions button").click, "parts", status=200)
        walker.page.locator("details:has(.parts) > summary").click()
        assert walker.page.locator("[name=part_1]").input_value() == "date"
        walker.page.goto(director.site.url + path)
        walker.page.locator("details:has(#conditions)").evaluate("details => details.open = true")
        check_navigation(walker, walker.page.locator("#conditions > .actions button").click, f"{path} rule")

    director.run_as("sakura", scene)


def show_finished_pdf(director: Director) -> None:
    """Upload a PDF whose page changes when it is cleaned, then show the pages of its draft."""

    def scene(walker: Walker) -> None:
        page = walker.page
        page.goto(director.site.url + "/letters/new")
        page.locator("[name=addressee]").fill("Harbour Commission")
        page.locator("[name=start][value=upload]").check()
        file = {"name": "letter.pdf", "mimeType": "application/pdf", "buffer": make_covered_pdf()}
        page.locator("main input[name=file]").set_input_files(file)
        submit = page.locator("main .actions button").first.click
        check_navigation(walker, submit, "check a PDF", status=200)
        page.locator("[name=subject]").fill("Frais")
        page.locator("[name=confirm_changes]").check()
        check_navigation(walker, submit, "signers of a PDF", status=200)
        draft = page.url.removeprefix(director.site.url).rpartition("/")[0]
        for path in (draft, f"{draft}/edit"):
            walker.visit(path)

    director.run_as("sakura", scene)


def second_letter(director: Director) -> str:
    """Create a second letter with one revision and return its ID."""
    campaign, brief = director.ids("campaign")[0], demo_after_issue.load_example_brief()
    return scenario.publish_draft(staff(Role.case_manager), campaign, brief, "Another letter.").letter_id


def show_revision_changes(director: Director) -> None:
    """Show the changes between two revisions."""
    letter = second_letter(director)
    actor = staff(Role.case_manager)
    append_sentence(actor, letter, "We ask for an answer in writing.")
    versions = {
        key: draft.version
        for key, draft in db.read(working_copy.get_working_copy, actor, letter_id=letter).items()
    }
    second = db.run(
        working_copy.publish_revision, actor, letter_id=letter, versions=versions, note="Clearer."
    )
    first = director.ids("revision", f"letter_id = '{letter}' AND id != '{second.id}'")[0]

    def scene(walker: Walker) -> None:
        walker.visit(f"/revisions/{second.id}/changes/{first}")
        walker.visit(f"/revisions/{second.id}")

    director.run_as("sakura", scene)


def show_antitrust_hold(director: Director) -> None:
    """Show wording that is on hold for antitrust review."""
    campaign, letter = director.ids("campaign")[0], director.ids("letter")[0]
    hold = db.run(
        holds.hold_if_flagged,
        staff(Role.counsel),
        kind=holds.LETTER_KIND,
        thing_id=letter,
        campaign_id=campaign,
        text="None of us will license its works to the Company.",
        language="en",
    )
    assert hold is not None
    director.run_as("sakura", lambda walker: walker.visit(f"/wording/{hold.id}"))


def show_reservation(director: Director) -> None:
    """Show an approval with a reservation to staff, and the page on which the member lifts it."""
    round_id = director.ids("round", "state = 'open'")[0]
    actor = director.actor_of("shota")
    member_round = db.read(signoffs.get_member_round, actor, round_id=round_id)
    revision = db.read(drafting.get_revision, actor, revision_id=member_round.round.revision_id)
    section = next(iter(revision.document.sections.values()))[0].id
    reservation = {"section_id": section, "text": "Please name the release too."}
    submit_answer(actor, round_id, "approve_with_reservation", reservation=reservation)
    reservation_id = director.ids("reservation")[0]

    def as_member(walker: Walker) -> None:
        walker.visit(f"/rounds/{round_id}/reservations/{reservation_id}/lift")
        walker.visit(f"/rounds/{round_id}/sign")
        walker.visit("/")

    director.run_as("sakura", lambda walker: walker.visit(f"/rounds/{round_id}"))
    director.run_as("shota", as_member)


def show_closing_and_countersigning(director: Director) -> None:
    """Close and countersign the vote, showing each page on the way to issue."""
    round_id, letter_id = director.ids("round", "state = 'open'")[0], ""
    for actor in demo_after_issue._signatories():
        verdict = db.fetch(get_verdict, round_id, actor.at)
        # An approval that awaits the end of a correction's objection period prevents closing.
        if not verdict.reached or db.fetch(get_pending_approvals, round_id, actor.at):
            demo_after_issue._approve(actor, round_id)
    director.run_as("sakura", lambda walker: (walker.visit("/"), walker.visit(f"/rounds/{round_id}")))
    round_ = db.run(close_round, staff(Role.case_manager), round_id=round_id)
    letter_id = round_.letter_id
    director.run_as("makoto", lambda walker: (walker.visit("/"), walker.visit(f"/rounds/{round_id}")))
    director.run_as("shota", lambda walker: walker.visit("/"))
    db.run(
        countersign_letter,
        staff(Role.officer),
        round_id=round_id,
        revision_digest=round_.revision_digest,
        frame_digest=round_.frame_digest,
    )
    director.run_as("sakura", lambda walker: (walker.visit("/"), walker.visit(f"/letters/{letter_id}/issue")))
    _show_unsealed_letter(director, letter_id)


def _show_unsealed_letter(director: Director, letter_id: str) -> None:
    """Show a letter that has a number but no seal yet, and the page on which staff cancel it."""

    def reserve_without_sealing(session: Session, actor: Actor) -> str:
        installation = director.site.app.extensions["rensho-installation"]
        issue = issuance.reserve_issue(
            session, actor, letter_id=letter_id, installation=installation, accept_empty_annex=True
        )
        seal_job = sa.update(Job).where(Job.key == issuance.get_seal_job_key(issue.id))
        session.execute(
            seal_job.values(run_at=actor.at + timedelta(days=1))
        )  # The portal's worker is running.
        return issue.id

    issue_id = db.run(reserve_without_sealing, staff(Role.case_manager))

    def scene(walker: Walker) -> None:
        walker.visit(f"/issues/{issue_id}")
        walker.visit(f"/issues/{issue_id}/cancel")

    director.run_as("sakura", scene)


def show_status_before_vote(director: Director) -> None:
    """Show Status for a new campaign. Once a letter is sent for signature, this URL redirects to its round."""
    campaign = scenario.set_up_campaign(
        staff(Role.case_manager),
        demo_after_issue.load_example_brief(),
        [director.member_of("naoko")],
        "gojuon",
    )
    director.run_as("sakura", lambda walker: walker.visit(f"/campaigns/{campaign.id}/status"))


def show_verification(director: Director) -> None:
    """Verify the genuine letter, a copy with an extra byte, and a file that is not a PDF."""
    site = director.site

    def scene(walker: Walker) -> None:
        index_html = walker.page.request.get(site.url + "/letters").text()
        reference = re.search(r'href="(/letters/[A-Z0-9-]+)"', index_html)
        assert reference, index_html
        letter = walker.page.request.get(f"{site.url}{reference.group(1)}/letter.public.pdf").body()
        assert letter.startswith(b"%PDF"), letter[:80]
        for name, data in (("genuine", letter), ("altered", letter + b"\n"), ("no letter", b"none at all")):
            walker.page.goto(site.url + "/verify")
            check_navigation(walker, file_submitter(walker.page, "letter.pdf", data), f"/verify {name}")
        walker.visit(reference.group(1).replace("/letters/", "/verify/"))
        walker.visit("/verify/FCA-1999-0001")

    director.run_as("anonymous", scene)
