"""The course of a campaign: tables that are not quite right, revisions, the vote, the letter."""

import re
from datetime import UTC, datetime

from portal import db
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting.antitrust import holds
from portal.drafting.composition import brief as briefs
from portal.drafting.wizard import examples
from portal.rehearsal import scenario
from portal.signoffs import service as signoffs
from portal.works import service as works
from portal.works.lists import invalid_rows
from tests.application import demo_after_issue
from tests.browser.scenes.director import Director, arrives, staff, with_a_file
from tests.browser.walk import Walker

WORKS = """作品名,英題,種別,発表年,備考
星空ニュース劇場,Starlit News Theatre,テレビ,2003,a
宙の天気図,Weather Map of the Sky,テレビ,平成24年,b
宙の天気図,Weather Map of the Sky,テレビ,平成24年,b
真夜中の周波数,Midnight Frequency,テレビ,20x1,c
"""
MEMBERS = """slug,name_en,name_ja,name_kana,category,country,contact_email,remark
kaze,Kaze Works Inc.,風工房株式会社,カゼコウボウ,games,JP,legal@kaze.example,x
nami,Nami Studio Inc.,,,,ZZ,nowhere,x
"""


def tables_with_mistakes(director: Director) -> None:
    """Tables of works and of members that are not quite right; then the pages of a list in the making."""
    site = director.site
    works = f"/campaigns/{director.ids('campaign')[0]}/works"

    def of_works(one: Walker) -> None:
        one.page.goto(site.url + works)
        arrives(one, with_a_file(one.page, "works.xlsx", b"PK\x03\x04 no workbook"), f"{works} unreadable")
        one.page.goto(site.url + works)
        arrives(one, with_a_file(one.page, "works.csv", WORKS.encode()), f"{works}/preview with mistakes")
        one.opens(works)
        one.page.goto(f"{site.url}{works}/preview")
        again = one.page.locator("#how button")
        one.page.locator("#column-4").select_option("title")
        arrives(one, again.click, f"{works}/preview two columns alike")
        one.page.goto(f"{site.url}{works}/preview")
        button = one.page.locator("main button[name=do][value=replace]")
        arrives(one, button.click, f"{works} with works")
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
            one.opens(f"{works}/{page}")
        one.opens(f"{works}/submit")
        one.opens(f"{works}/claims")
        one.opens(f"{works}?q=nothing-like-it")

    def of_members(one: Walker) -> None:
        for mistakes, table in (("with mistakes", MEMBERS), ("", "\n".join(MEMBERS.splitlines()[:2]))):
            one.page.goto(site.url + "/members/import")
            arrives(one, with_a_file(one.page, "members.csv", table.encode()), f"/members/import {mistakes}")

    director.stages("taku", of_works)
    director.stages("sakura", of_members)


def a_title_of_two(director: Director) -> None:
    """A title that another member lists too: what each of them, and staff, are asked."""
    act, campaign = director.acting("taku"), director.ids("campaign")[0]
    here = {"campaign_id": campaign, "member_id": act.member_id}
    found = db.read(lambda session, _act: works.submissions(session, campaign), act)
    theirs = next(one for member_id, one in sorted(found.items()) if member_id != act.member_id)
    rows = db.read(lambda session, _act: works.submission_rows(session, theirs.id), act)
    version = db.read(works.works_list, act, **here).version
    db.run(invalid_rows.take_out, act, **here, number=None, shown=version)
    db.run(works.replace_rows, act, **here, rows=rows[:1])
    db.run(works.submit, act, **here, consent="public")
    claims = f"/campaigns/{campaign}/works/claims"

    def of_the_member(one: Walker) -> None:
        one.opens(claims)
        one.page.goto(director.site.url + claims)
        link = one.page.locator("main a[href*='/works/claims/']").first.get_attribute("href")
        assert link
        one.opens(link)

    director.stages("taku", of_the_member)
    director.stages("sakura", lambda one: one.opens(claims))


def a_vote_being_prepared(director: Director) -> None:
    """The page on which a vote is opened, with what it finds; of another letter, because one vote is open."""
    letter = second_letter(director)
    address = f"/drafts/{letter}/rounds/new"

    def scene(one: Walker) -> None:
        one.opens(address)
        one.page.goto(director.site.url + address)
        arrives(one, one.page.locator("main button[name=check]").click, f"{address} checked")

    director.stages("sakura", scene)


def second_letter(director: Director) -> str:
    """A second letter of the campaign, with one revision."""
    facts = briefs.read_toml(examples.example("brief.toml", datetime.now(UTC).date()).encode(), "brief.toml")
    campaign = director.ids("campaign")[0]
    return scenario.publish_draft(staff(Role.case_manager), campaign, facts, "Another letter.").letter_id


def _said_differently(text: str) -> str:
    """*text* with a sentence more in its longest paragraph."""
    longest = max(text.splitlines(), key=len)
    return text.replace(longest, f"{longest} We ask for an answer in writing.", 1)


def a_second_revision(director: Director) -> None:
    """What has changed between two revisions."""
    letter = second_letter(director)
    act = staff(Role.case_manager)
    copy = db.read(drafting.working_copy, act, letter_id=letter)
    db.run(
        drafting.save_texts, act, letter_id=letter, versions={key: one.version for key, one in copy.items()},
        texts={key: _said_differently(one.text) for key, one in copy.items()},
    )  # fmt: skip
    versions = {
        key: one.version for key, one in db.read(drafting.working_copy, act, letter_id=letter).items()
    }
    second = db.run(drafting.publish, act, letter_id=letter, versions=versions, note="Clearer.")
    first = director.ids("revision", f"letter_id = '{letter}' AND id != '{second.id}'")[0]

    def scene(one: Walker) -> None:
        one.opens(f"/revisions/{second.id}/changes/{first}")
        one.opens(f"/revisions/{second.id}")

    director.stages("sakura", scene)


def words_for_counsel(director: Director) -> None:
    """Words that could touch competition law wait to be cleared."""
    campaign, letter = director.ids("campaign")[0], director.ids("letter")[0]
    held = db.run(
        holds.hold, staff(Role.counsel), kind=holds.LETTER, thing_id=letter, campaign_id=campaign,
        text="None of us will license its works to the Company.", language="en",
    )  # fmt: skip
    assert held is not None
    director.stages("sakura", lambda one: one.opens(f"/wording/{held.id}"))


def a_reservation(director: Director) -> None:
    """An approval with a reservation: the page that lifts it, and what staff sees of it."""
    site = director.site
    round_id = director.ids("round", "state = 'open'")[0]
    act = next(
        one for one in demo_after_issue._signatories() if one.person_id == site.visitors["shota"].person_id
    )
    ballot = db.read(signoffs.ballot, act, round_id=round_id)
    revision = db.read(drafting.revision, act, revision_id=ballot.round.revision_id)
    section = next(iter(revision.document.sections.values()))[0].id
    db.run(drafting.confirm_read, act, revision_id=ballot.round.revision_id)
    db.run(
        signoffs.sign, act, round_id=round_id, decision="approve_with_reservation", shown=scenario.shown(ballot, act), key=new_id(),
        consents={"text": True, "mandate": True, "naming": "public", "listing": "public", "corrections": True},
        reservation={"section_id": section, "text": "Please name the release too."},
    )  # fmt: skip
    reservation = director.ids("reservation")[0]

    def of_the_member(one: Walker) -> None:
        one.opens(f"/rounds/{round_id}/reservations/{reservation}/lift")
        one.opens(f"/rounds/{round_id}/sign")
        one.opens("/")

    director.stages("sakura", lambda one: one.opens(f"/rounds/{round_id}"))
    director.stages("shota", of_the_member)


def the_vote_goes_on(director: Director) -> None:
    """Carried, and countersigned: the pages that stand between the vote and the letter."""
    round_id, letter_id = director.ids("round", "state = 'open'")[0], ""
    for act in demo_after_issue._signatories():
        if not db.read(lambda session, act: signoffs.verdict(session, round_id, act.at), act).reached:
            demo_after_issue._approve(act, round_id)
    director.stages("sakura", lambda one: (one.opens("/"), one.opens(f"/rounds/{round_id}")))
    round_ = db.run(signoffs.close_round, staff(Role.case_manager), round_id=round_id)
    letter_id = round_.letter_id
    director.stages("makoto", lambda one: (one.opens("/"), one.opens(f"/rounds/{round_id}/countersign")))
    director.stages("shota", lambda one: one.opens("/"))
    db.run(
        signoffs.countersign, staff(Role.officer), round_id=round_id,
        revision_digest=round_.revision_digest, frame_digest=round_.frame_digest,
    )  # fmt: skip
    director.stages("sakura", lambda one: (one.opens("/"), one.opens(f"/letters/{letter_id}/issue")))


def letters_checked(director: Director) -> None:
    """The letter itself, a copy with a byte more, and a file that is none."""
    site = director.site

    def scene(one: Walker) -> None:
        published = one.page.request.get(site.url + "/letters").text()
        reference = re.search(r'href="(/letters/[A-Z0-9-]+)"', published)
        assert reference, published
        letter = one.page.request.get(f"{site.url}{reference.group(1)}/letter.public.pdf").body()
        assert letter.startswith(b"%PDF"), letter[:80]
        for name, data in (("genuine", letter), ("altered", letter + b"\n"), ("no letter", b"none at all")):
            one.page.goto(site.url + "/verify")
            arrives(one, with_a_file(one.page, "letter.pdf", data), f"/verify {name}")
        one.opens(reference.group(1).replace("/letters/", "/verify/"))
        one.opens("/verify/FCA-1999-0001")

    director.stages("anonymous", scene)
