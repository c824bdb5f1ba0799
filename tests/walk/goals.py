"""What people set out to do, and how they choose among what a page offers.

A goal is only a preference for some labels. Every choice may fall on any other link or button instead, so a new
one is tried without a change here. If a label is reworded so that a stage is no longer reached, the test fails.
"""

import re
from collections import Counter
from dataclasses import dataclass
from random import Random

from tests.walk.browser import Offer, Page
from tests.walk.labels import reads_as
from tests.walk.people import Role


@dataclass(frozen=True)
class Goal:
    """``labels`` are patterns, the most wanted first. The goal is met when the first one is completed."""

    name: str
    roles: tuple[Role, ...]
    labels: tuple[str, ...] = ()

    def wants(self, offer: Offer) -> bool:
        return any(reads_as(pattern, offer.label) for pattern in self.labels)

    def is_offered_by(self, page: Page) -> bool:
        return any(offer.is_post and self.wants(offer) for offer in page.offers)

    def is_met_by(self, offer: Offer) -> bool:
        return bool(offer.is_post and self.labels and reads_as(self.labels[0], offer.label))


_SECRETARY, _OFFICER, _SIGNER = (Role.secretary,), (Role.officer,), (Role.signer,)
_STAFF, _COMPANY = (Role.secretary, Role.officer), (Role.signer, Role.uploader, Role.supporter)
_TO_STATUS = ("^(View status|Status)$",)
_TO_REVIEW = ("^Save and continue", "^Continue$", "^(Review and send|Send for signature)")
_TO_EDITOR = ("^Edit (letter|draft)", "^View all revisions", *_TO_STATUS, "^Letter$")
_TO_ISSUE = ("^(View (issued )?letter|All files)", *_TO_STATUS)
_SEND = "^Send for signature"
_CODE = "^(Continue|Email me a (code|new link))$"

SET_UP = Goal("set up", _STAFF, ("^Verify and continue", "^(Create portal|Accept invitation)"))
INVITE_OFFICER = Goal(
    "invite an officer",
    _SECRETARY,
    ("^Send invitation", "^Invite (an officer|user)", "(?i)officer|staff|users"),
)
SIGN_IN = Goal(
    "sign in",
    tuple(Role),
    (
        "^(Sign in|Continue|Resubmit form|Send what I entered)$",
        "^Send a new code",
        "^Sign in with your company",
    ),
)
START = Goal("start a letter", _SECRETARY, ("^(Continue|Choose signers)$", "^New letter"))

SEND = Goal("send", _SECRETARY, (_SEND, *_TO_REVIEW, *_TO_EDITOR))
CIRCULATE = Goal("circulate", _SECRETARY, ("^Circulate", *_TO_REVIEW))
CHANGE = Goal(
    "change a sentence",
    _SECRETARY,
    (_SEND, "^(Ask everyone to sign again|Review changes)", *_TO_REVIEW[:2], *_TO_EDITOR),
)
CORRECT = Goal(
    "correct a typo", _SECRETARY,
    ("^(Confirm|Apply).* correction", "^(Propose|Review) correction", "^Only fixing typos", "^Save and continue", *_TO_EDITOR),
)  # fmt: skip
CONFIRM = Goal("confirm a correction", _STAFF, ("^Confirm.* correction", "^Review correction", *_TO_STATUS))
DECIDE = Goal(
    "answer comments", _SECRETARY, ("^(Accept|Decline|Reply|Resolve)", "(?i)comment|proposal", "^Letter$")
)
CHANGE_SIGNER = Goal("change a signer", _SECRETARY, ("^Send request", "^Change signer\\b", *_TO_STATUS))
RESEND = Goal("resend", _SECRETARY, ("^(Remind|Send link|Send reminders)", *_TO_STATUS))
REPLACE_LINKS = Goal("replace links", _SECRETARY, ("^Replace all links", "^Change signer\\b", *_TO_STATUS))
ADD_COMPANY = Goal("add a company", _SECRETARY, ("^Add company", *_TO_STATUS))
CLOSE = Goal("close signing", _SECRETARY, ("^Close signing", *_TO_STATUS))
EXTEND = Goal("extend the deadline", _SECRETARY, ("^(Change deadline|Extend (deadline|anyway))", *_TO_STATUS))
END = Goal("end signing", _SECRETARY, ("^End signing", *_TO_STATUS))
COUNTERSIGN = Goal("countersign", _STAFF, ("^Countersign", "^New signatures are ready", *_TO_STATUS))
DELIVER = Goal(
    "send to the recipient",
    _SECRETARY,
    ("^Send (letter|to the test inbox)", "^Send to recipient", *_TO_STATUS),
)
RECORD_DELIVERY = Goal(
    "record a delivery",
    _SECRETARY,
    ("^Record dispatch", "^I sent it another way", "^(Send to recipient|Correspondence)$", *_TO_STATUS),
)
PUBLISH = Goal("publish", _STAFF, ("^Publish( letter| now)?$", *_TO_ISSUE))
SUPPLEMENT = Goal("add signers", _SECRETARY, (_SEND, _CODE, "^Add signers", *_TO_ISSUE))
WITHDRAW_LETTER = Goal("withdraw the letter", _STAFF, ("^Withdraw letter", *_TO_ISSUE))
LOOK_AROUND = Goal("look around", _STAFF)

SIGN = Goal(
    "sign", _SIGNER, ("^(Confirm and sign|Approve and sign|Sign\\b(?! in))", _CODE, "^Back to letter")
)
DECLINE = Goal("decline", _SIGNER, ("^(Confirm and send|Send answer)", "^Decline", _CODE))
UPLOAD = Goal(
    "upload a list", _COMPANY, ("^Submit (this )?list", "^Upload$", _CODE, "^(Upload|Replace).* list")
)
DELEGATE = Goal("pass the request on", _SIGNER, ("^Send request", _CODE, "^Ask someone else"))
DELEGATE_LIST = Goal(
    "pass the list on", _SIGNER, ("^Send request", _CODE, "^Ask a colleague", "^Upload.* list")
)
COMMENT = Goal(
    "comment", _SIGNER, ("^(Add comment|Submit proposal|Confirm and send)", _CODE, "^(Comment|Propose)")
)
RETRACT = Goal("retract", (Role.signer, Role.supporter), ("^(Withdraw|Remove|Object)", _CODE, "^View your"))
READ = Goal("read", _COMPANY)

OPEN_LINK = Goal("open the sign-on link", _SECRETARY, ("^(Open link|Save link settings)", *_TO_STATUS))
ASK = Goal("ask to sign", (Role.visitor,), ("^Confirm and sign", "^Approve and sign"))
ASK_AS_MEMBER = Goal("ask to sign for a member", ASK.roles, ASK.labels)
ACCEPT_REQUEST = Goal("accept a request", _SECRETARY, ("^Accept (selected|the \\d|all \\d)", *_TO_STATUS))
ACCEPT_FOR_MEMBER = Goal("accept a member's request", _SECRETARY, ("^Accept as the answer", *_TO_STATUS))
REJECT_REQUEST = Goal("reject a request", _SECRETARY, ("^Reject selected", *_TO_STATUS))
WITHDRAW_SUPPORT = Goal("withdraw support", (Role.supporter,), ("^Withdraw", _CODE, "^View your"))
SUPPORT_AGAIN = Goal("sign again", (Role.supporter,), SIGN.labels)
ADD_SUPPORTERS = Goal("add late supporters", _STAFF, ("^Countersign and add", "^New signatures are ready"))

RECORD_ANSWER = Goal("record an answer", _SECRETARY, ("^Record approval",))
WITHDRAW = Goal("withdraw", _SIGNER, WITHDRAW_SUPPORT.labels)
REMOVE_NAME = Goal("remove the name", _SIGNER, ("^Remove name", "^Remove our name", _CODE, "^View your"))
RECORD_REPLY = Goal("record a reply", _SECRETARY, ("^Record response", "^Correspondence$"))
SHARE_REPLY = Goal("share a reply", _SECRETARY, ("^Share with signatories",))
_TO_CASE = ("^View responses", _CODE, "^View your")
ENQUIRE = Goal("raise an enquiry", _SIGNER, ("^Send enquiry", "^Submit an enquiry", *_TO_CASE))
SHARE_FILE = Goal("share a file", _SECRETARY, ("^Share this file", "^Correspondence$"))
OFFER_EVIDENCE = Goal("offer evidence", _SIGNER, ("^Offer evidence", _CODE, "^View your"))
REQUEST_MANDATES = Goal(
    "request mandates", _SECRETARY, ("^Request mandates", "^Next steps", "^Correspondence$")
)
GRANT_MANDATE = Goal("grant a mandate", _SIGNER, ("^Grant mandate", "^Mandate to negotiate", *_TO_CASE))
RECORD_OPINION = Goal(
    "record an opinion", _SECRETARY, ("^Record opinion", "^Record counsel", "^Next steps", "^Correspondence$")
)
MERGE = Goal("merge two members", _SECRETARY, ("^Merge records", "^Merge with"))
FOLLOW_UP = Goal(
    "follow up", _SECRETARY, ("^Create draft", "^Prepare follow-up", "^Next steps", "^Correspondence$")
)

WAIT = Goal("wait", ())
"""Nobody does anything for a while."""

_MANAGE = {CHANGE_SIGNER: 2, RESEND: 2, REPLACE_LINKS: 1, LOOK_AROUND: 3, READ: 3, WAIT: 1}
WEIGHTS: dict[str, dict[Goal, int]] = {
    "draft": {SEND: 4, CIRCULATE: 5, LOOK_AROUND: 1},
    "out for comments": {SEND: 7, COMMENT: 8, UPLOAD: 7, DELEGATE_LIST: 1, DECIDE: 3, **_MANAGE},
    "out for signature": {
        SIGN: 24, DECLINE: 1, UPLOAD: 22, DELEGATE: 1, DELEGATE_LIST: 2, COMMENT: 1, RETRACT: 1,
        CHANGE: 16, CORRECT: 10, CONFIRM: 1, ADD_COMPANY: 1, CLOSE: 3, **_MANAGE, WAIT: 3,
    },
    "answered": {CLOSE: 6, SIGN: 6, CHANGE: 4, CORRECT: 2, CONFIRM: 2, **_MANAGE, WAIT: 8},
    "paused": {EXTEND: 14, END: 4, SIGN: 2, RETRACT: 2, UPLOAD: 1, CHANGE: 2, **_MANAGE},
    "approved": {COUNTERSIGN: 20, RETRACT: 1, **_MANAGE},
    "issued": {PUBLISH: 12, DELIVER: 5, RECORD_DELIVERY: 2, SUPPLEMENT: 2, SIGN: 2, RETRACT: 2, WITHDRAW_LETTER: 1, **_MANAGE},
    "published": {WITHDRAW_LETTER: 5, DELIVER: 2, SUPPLEMENT: 2, SIGN: 2, RETRACT: 5, **_MANAGE},
    "withdrawn": {SIGN: 1, RETRACT: 1, **_MANAGE},
}  # fmt: skip
"""How often each goal is chosen, by the stage at which people believe the letter to be.

The first goal leads to the next stage, and gains weight the longer the stage lasts.
"""

SIGN_ON_AGENDA: dict[str, tuple[Goal, ...]] = {
    "out for signature": (
        OPEN_LINK, ASK, ACCEPT_REQUEST, ASK, REJECT_REQUEST, ASK, CHANGE, SUPPORT_AGAIN, ASK_AS_MEMBER,
        ACCEPT_FOR_MEMBER, ASK, ACCEPT_REQUEST, WITHDRAW_SUPPORT, ASK,
    ),
    "issued": (OPEN_LINK, ASK, ACCEPT_REQUEST, ADD_SUPPORTERS),
}  # fmt: skip
"""What a walk with a sign-on link sets out to do in each stage, in this order, between the other goals.

Chance alone would need many walks to get through these. Afterwards they recur at random.
"""

DISRUPTIVE = {CHANGE, CORRECT}
"""These matter once someone has signed, and would keep the letter from being approved if they went on."""

_STAGE_CUES = {
    "draft": "^(Signing cancelled|Not enough signatures|Letter (returned|sent back))",
    "out for comments": "^Draft circulated",
    "out for signature": "^Letter (sent|opened) for signature|^The letter has changed:|Please sign again|^Deadline (extended|moved)",
    "paused": "^Extend the deadline or end signing",
    "approved": "(?i)^(please )?countersign|ready to countersign|^Signing has closed and the letter is approved",
    "issued": "^(Letter issued|Issued)",
    "published": "has been published|^Published",
    "withdrawn": r"\d has been withdrawn|^Withdrawn",
}


def infer_stage(stage: str, news: list[str]) -> str:
    """Return the latest stage that these notices and email subjects announce, or else *stage*."""
    news = [text.removeprefix("Emails go only to the test inbox. ") for text in news]
    announced = [name for name, cue in _STAGE_CUES.items() if any(re.search(cue, text) for text in news)]
    return announced[-1] if announced else stage


_OUT_OF_SCOPE_PATHS = re.compile(
    r"^/(account|api|association|settings|members|people|clauses|help|log|inbox|mail|verify|sign-in)"
    r"|^/(calendar|work/|work$|static)|/brief|/heard"
)
_OUT_OF_SCOPE_LABELS = re.compile(
    r"^(New letter|Send your first|Sign in|Upload edited Word|Export data|Accept as a different organisation)"
)
"""The last would give two companies one name, and the checks know a company only by its name."""
_FINAL_LABELS = re.compile(
    r"^(Abandon|Cancel|End|Withdraw|Stop taking part|Void|Send back|Request changes|Do not proceed)"
)
_WITHOUT_DETOURS = {SET_UP, INVITE_OFFICER, SIGN_IN, START}
_DETOUR_RATE = 0.07


def choose_offer(
    random: Random, page: Page, goal: Goal, taken: Counter[str], *, is_focused: bool
) -> Offer | None:
    """Choose a link or button. *taken* counts how often this visit has used each of the goal's patterns."""
    if is_focused or goal in _WITHOUT_DETOURS or random.random() > _DETOUR_RATE:
        for pattern in goal.labels:
            matches = [offer for offer in page.offers if reads_as(pattern, offer.label)]
            matches = [offer for offer in matches if offer.is_post] or matches
            if matches and taken[pattern] < (4 if matches[0].is_post else 1):
                taken[pattern] += 1
                return random.choice(matches)
    if is_focused:
        return None
    offers = [
        offer
        for offer in page.offers
        if not _OUT_OF_SCOPE_PATHS.search(offer.path) and not _OUT_OF_SCOPE_LABELS.search(offer.label)
    ]
    return random.choices(offers, [_get_weight(offer) for offer in offers])[0] if offers else None


def _get_weight(offer: Offer) -> float:
    if _FINAL_LABELS.search(offer.label) or "." in offer.path:  # Files are slow to make, and lead nowhere.
        return 0.2
    return 2 if offer.is_post else 1
