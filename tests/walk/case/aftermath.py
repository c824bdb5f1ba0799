"""The stages after the first letter has been issued."""

from dataclasses import replace
from datetime import datetime

from tests.walk import goals
from tests.walk.browser import Offer, OfferBrowser
from tests.walk.case import signing
from tests.walk.case.editions import check_current_copy, describe_address
from tests.walk.case.links import open_links, open_public_links
from tests.walk.case.visits import ZONE, Case, GoalMissed, Stage, address, aim_for, bookmark
from tests.walk.people import get_work_title
from tests.walk.records import Records


def publish(case: Case) -> Stage:
    tab = yield from case.manage(goals.PUBLISH, case.status)
    case.public_page = tab.page.find_offer("^Public page")


def _list_signers(case: Case, *companies: str) -> str:
    return "\n".join(f"{one.company}, {one.name}, {one.email}" for one in map(case.find_signer, companies))


def add_supplement(case: Case) -> Stage:
    """One company signs and another withdraws, while the officer has the page open."""
    parts = case.parts
    if case.options.has("late"):
        yield from _record_late_answer(case, parts.newcomer)
    unasked = parts.wavering if case.options.has("late") else parts.newcomer
    lines = _list_signers(case, parts.replaced, unasked, parts.successor)
    status = yield from signing.send(case, goals.SUPPLEMENT, case.status, lines=lines)
    yield from case.change_signer(parts.replaced, status)
    tab = yield from case.enter(parts.wavering, by_oldest_link=True)
    yield from case.pursue(tab, goals.SIGN, naming=case.consents[parts.wavering][0])
    old_tab = yield from case.open(case.secretary, status)
    open_links(case, old_tab)
    if case.options.has("late"):
        case.signatories.add(parts.newcomer)
    else:
        yield from signing.sign_or_record(case, parts.newcomer, status)
    yield from case.answer(parts.wavering, goals.WITHDRAW)
    yield from case.press(old_tab, "^Countersign")  # It must seal nothing.
    yield from _seal_supplement(case, status)


def _record_late_answer(case: Case, company: str) -> Stage:
    """Record an answer from the issued letter. It was given before the supplement that this opens."""
    at = datetime.now(ZONE).replace(second=0, microsecond=0)
    yield case.wait(minutes=2)
    tab = yield from case.open(case.secretary, case.status)
    member_id = case.member_paths[company].rpartition("/")[2]
    if not (form := tab.page.find_link(f"//a[contains(@href, '/heard/{member_id}/late')]")):
        raise GoalMissed(f"The issued letter does not offer to record the answer of {company}")
    yield from signing.record(case, company, form, at)
    supplement, answer = (Records().list_rows(table)[-1] for table in ("round", "signoff"))
    if (answer.round_id, answer.member_id) != (supplement.id, member_id):
        case.faults.append(f"The late answer of {company} is not in the supplement")
        return
    dated = datetime.fromisoformat(answer.act["recorded"]["said_at"])
    if not dated == at < supplement.opened_at:
        case.faults.append(f"The answer of {at} is dated {dated}, in a supplement of {supplement.opened_at}")


def _seal_supplement(case: Case, status: Offer) -> Stage:
    yield from signing.seal(case, status, phrases=describe_address(case))
    case.sealed_signatories |= case.signatories


def add_second_supplement(case: Case) -> Stage:
    parts = case.parts
    status = yield from signing.send(
        case, goals.SUPPLEMENT, case.status, lines=_list_signers(case, parts.wavering)
    )
    yield from signing.sign(case, parts.wavering, is_hurried=True)
    yield from signing.sign(case, parts.replaced)
    yield from case.answer(parts.successor, goals.DECLINE, decision="decline", works_titles=None)
    if case.options.has("supporters"):
        yield from signing.support(case, parts.late_supporter)
    yield from _seal_supplement(case, status)
    open_links(case, (yield from case.enter(parts.replaced)))


def retract(case: Case) -> Stage:
    """One company removes its name from the public page, and another withdraws its signature."""
    yield from case.answer(case.parts.regretful, goals.REMOVE_NAME)
    case.consents[case.parts.regretful] = case.private_naming, "same"
    open_links(case, (yield from case.answer(case.parts.tardy, goals.WITHDRAW)))
    entry = {"kind": "withdrawal", "text_en": "One company withdrew.", "text_ja": "一社が撤回しました。"}
    yield from case.manage(aim_for("^Add to register"), address(f"{case.issue}/supplements"), **entry)
    open_public_links(case)


def download_current_copy(case: Case) -> Stage:
    """Staff and the public get the same names, because supplements are published with their letter."""
    label = "^Download (with )?current signatories"
    remaining = case.sealed_signatories - {case.parts.tardy}
    tab = yield from case.press((yield from case.open(case.secretary, case.status)), label)
    case.faults += check_current_copy(case, "staff", tab.page, remaining)
    browser = OfferBrowser(case.installation.app, case.options.language)
    if not (link := browser.follow(case.public_page).find_offer(label)):
        raise GoalMissed("The public page does not offer the current copy")
    case.faults += check_current_copy(case, "the public", browser.follow(link), remaining)


def correspond(case: Case) -> Stage:
    if case.options.kind == "statement":
        return
    discreet = case.parts.discreet
    yield from case.manage(goals.DELIVER, address(f"{case.issue}/send"))
    delivery = address(f"{case.issue}/deliveries/new")
    tab = yield from case.manage(goals.RECORD_DELIVERY, delivery, slip="slip.txt")
    open_links(case, (yield from case.pursue(tab, goals.SHARE_FILE)))
    reply = address(f"{case.issue}/responses/new")
    outcomes = {"demand_1": "met", "demand_2": "refused", "demand_3": "refused"}
    if case.options.has("naming"):
        summary = f"They will talk only to {discreet}, about {get_work_title(discreet)}."
        tab = yield from case.manage(
            goals.RECORD_REPLY, reply, file="private.txt", summary=summary, **outcomes
        )
        question = yield from case.press(tab, "^Share with signatories")
        yield from case.press(question, "^Do not share")
    tab = yield from case.manage(
        goals.RECORD_REPLY,
        reply,
        file="reply.txt",
        summary="They will talk.\nNo date is set.",
        **outcomes,
    )
    link = tab.page.find_link("(//a[contains(@href, '/responses/')][contains(@href, '/share')])[last()]")
    tab = yield from case.manage(goals.SHARE_REPLY, link, is_file_shared="y")
    notice = case.find_signer(discreet).inbox[-1]
    open_links(case, tab)
    enquiry = yield from case.answer(case.parts.newcomer, goals.ENQUIRE, exhibits="claim.txt")
    yield from case.press(enquiry, "claim.txt")
    tab = yield from case.answer(discreet, goals.OFFER_EVIDENCE)
    tab = yield from case.open(tab.person, notice.links[0], notice)
    for filename in ("slip.txt", "reply.txt"):
        yield from case.press(tab, filename)
    if case.options.has("works"):
        yield from case.manage(goals.REQUEST_MANDATES, case.status)
        yield from case.answer(case.parts.replaced, goals.GRANT_MANDATE)
        yield from case.manage(goals.RECORD_OPINION, case.status)


def _merge(case: Case) -> Stage:
    if case.options.sign_in == "strict":  # The signer's authority would have to be verified again.
        return
    parts = case.parts
    merge = replace(goals.MERGE, labels=(*goals.MERGE.labels, f"^{parts.wavering}", "^Search$"))
    yield from case.manage(merge, address(case.member_paths[parts.successor]), q=parts.wavering)
    case.merged = {parts.wavering: parts.successor}


def follow_up(case: Case) -> Stage:
    """Two records are merged, and the earlier signatories sign a follow-up in a hurry."""
    if case.options.kind == "statement":
        return
    parts = case.parts
    yield from _merge(case)
    draft = yield from case.manage(goals.FOLLOW_UP, address(f"{case.issue}/follow-up"))
    status = yield from signing.send(case, goals.SEND, bookmark(draft))
    if case.merged:  # The company now has one signer: that of the record which signed.
        case.find_signer(parts.successor).links_ended_at = draft.page.opened_at
    for company in (parts.steady, parts.discreet, parts.regretful, parts.wavering):
        yield from signing.sign(case, company, is_hurried=True)
    yield from signing.close(case, status)
    yield from signing.seal(case, status)
    open_links(case, (yield from case.manage(goals.PUBLISH, status)))


def copy(case: Case) -> Stage:
    yield case.wait(hours=2)
    for person in case.cast:
        person.inbox.clear()  # The links so far lead to the first case.
    letter_id = case.draft.rpartition("/")[2]
    draft = yield from case.manage(goals.START, address("/letters/new"), start="copy", copy=letter_id)
    # The copy has no exhibits, though its text may cite them.
    status = yield from signing.send(case, goals.SEND, bookmark(draft), accept_moved_annexes="y")
    for company in (*case.parts.founders[:4], case.parts.newcomer):
        yield from signing.sign(case, company)
    yield from signing.close(case, status)
    yield from signing.seal(case, status)


def export(case: Case) -> Stage:
    bundles = {case.issue: "^Export all documents", case.status.path: r"^Export all \("}
    if case.options.kind != "statement":
        bundles[f"{case.campaign}/next"] = "^Create bundle"
    for path, label in bundles.items():
        tab = yield from case.press((yield from case.open(case.secretary, address(path))), label)
        if not tab.page.is_download:
            task = yield from case.open(case.secretary, bookmark(tab))
            yield from case.press(task, r"\.zip")


def withdraw_letter(case: Case) -> Stage:
    yield from case.manage(goals.WITHDRAW_LETTER, address(case.issue))
    open_links(case, (yield from case.open(case.secretary, address("/"))))
