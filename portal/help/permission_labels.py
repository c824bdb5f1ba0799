"""What each permission allows, in words; who has it is read from `POLICY`. Pure."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from portal.core.i18n.messages import Sentence, say
from portal.core.permissions import POLICY, Permission, Role

MEMBERS: Final = (Role.viewer, Role.contributor, Role.signatory, Role.manager)
STAFF: Final = (Role.case_manager, Role.counsel, Role.officer, Role.auditor, Role.administrator)

ROOMS: Final[Mapping[str, Sentence]] = {
    "desk": say("Home, board, search"),
    "campaigns": say("Campaigns"),
    "works": say("Works"),
    "evidence": say("Exhibits"),
    "drafting": say("Draft"),
    "signoffs": say("Votes"),
    "letters": say("Letters"),
    "correspondence": say("Correspondence"),
    "members": say("Members and people"),
    "identity": say("Account"),
    "notifications": say("Messages"),
    "audit": say("Log"),
    "errands": say("Long work"),
    "api": say("Programs"),
}
"""The rooms in the order of the work, as headings."""

POWERS: Final[Mapping[Permission, Sentence]] = {
    Permission.own_account_use: say("change one’s own name, language and password"),
    Permission.session_end: say("sign one’s other browsers out"),
    Permission.email_change: say("change one’s own e-mail address"),
    Permission.person_manage: say("disable a person’s account, and sign a person out everywhere"),
    Permission.factor_change: say("add and remove one’s own passkeys and authenticator app"),
    Permission.provider_read: say("see which companies sign in with their own accounts"),
    Permission.provider_manage: say("set up sign-in with a company’s own accounts"),
    Permission.link_change: say("link one’s company account, or unlink it"),
    Permission.log_read: say("read the details of log entries"),
    Permission.messages_read: say("see what became of the mail"),
    Permission.messages_repeat: say("send mail again that did not arrive"),
    Permission.member_read: say("read the registry"),
    Permission.member_edit: say("enter and change members"),
    Permission.member_import: say("import members from a table"),
    Permission.member_merge: say("merge two entries of one member"),
    Permission.invitation_send: say("invite people"),
    Permission.invitation_revoke: say("withdraw an invitation"),
    Permission.seat_read: say("see who holds a seat"),
    Permission.invitation_follow: say("send invitations again, with or without reminders"),
    Permission.seat_manage: say("change and end seats"),
    Permission.authority_read: say(
        "see on what authority somebody signs: one’s own, or as a manager or staff"
    ),
    Permission.authority_claim: say("claim that somebody else may sign"),
    Permission.authority_verify: say("verify or refuse an authority"),
    Permission.authority_withdraw: say("withdraw an authority"),
    Permission.association_edit: say("change the association’s names and address"),
    Permission.campaign_read: say("read about a campaign"),
    Permission.campaign_create: say("set up a campaign"),
    Permission.campaign_edit: say("change a campaign"),
    Permission.campaign_invite: say("ask members to take part"),
    Permission.campaign_answer: say("say whether the company takes part"),
    Permission.campaign_leave: say("leave a campaign"),
    Permission.stage_move: say("move a campaign to its next stage"),
    Permission.works_read: say("read works lists"),
    Permission.works_upload: say("upload a works list"),
    Permission.works_edit: say("change a works list"),
    Permission.works_submit: say("submit a works list"),
    Permission.works_accept: say("accept a works list"),
    Permission.works_return: say("return a works list"),
    Permission.claim_read: say("see titles that stand in several lists"),
    Permission.claim_mark: say("say that a work is owned jointly"),
    Permission.claim_settle: say("settle a title that stands in several lists"),
    Permission.exhibit_read: say("see exhibits"),
    Permission.exhibit_add: say("add exhibits"),
    Permission.letter_read: say("see which letters there are"),
    Permission.letter_create: say("compose a letter"),
    Permission.letter_abandon: say("give a letter up"),
    Permission.text_edit: say("edit the text"),
    Permission.revision_read: say("read revisions"),
    Permission.revision_publish: say("publish a revision"),
    Permission.reading_confirm: say("say that a revision has been read"),
    Permission.comment_read: say("read comments on the draft"),
    Permission.comment_write: say("comment on the draft, and propose other words"),
    Permission.comment_moderate: say("let members see a comment, or not"),
    Permission.proposal_decide: say("accept or decline proposed words"),
    Permission.wording_clear: say("clear words that could touch competition law"),
    Permission.clause_read: say("read the clause library"),
    Permission.clause_edit: say("add clauses to the library, and change the association’s own"),
    Permission.clause_release: say("release a clause whose law nobody has checked"),
    Permission.round_read: say("see a vote and its rule"),
    Permission.round_open: say("open a vote"),
    Permission.round_close: say("declare a letter carried"),
    Permission.round_cancel: say("cancel a vote"),
    Permission.round_change: say("extend a vote, and show members less of each other"),
    Permission.round_remind: say("remind members of a vote"),
    Permission.signoff_read: say("read decisions and receipts"),
    Permission.answer_prepare: say("prepare the company’s decision for the signatory"),
    Permission.answer_record: say("record what a company decided outside the portal"),
    Permission.answer_confirm: say("confirm what a colleague recorded for a company"),
    Permission.heard_read: say("read what was recorded for a company, and the evidence"),
    Permission.signoff_place: say("decide for the company"),
    Permission.signoff_withdraw: say("withdraw the company’s decision"),
    Permission.reservation_answer: say("answer reservations"),
    Permission.reservation_lift: say("lift a reservation"),
    Permission.correction_propose: say("propose a correction of a text that is voted on"),
    Permission.correction_confirm: say("confirm a correction that somebody else proposed"),
    Permission.amendment_object: say("object to a correction"),
    Permission.countersignature_read: say("see countersignatures"),
    Permission.countersignature_place: say("countersign"),
    Permission.countersignature_refuse: say("send a carried letter back"),
    Permission.issue_read: say("download issued letters"),
    Permission.letter_issue: say("issue the letter"),
    Permission.letter_publish: say("publish the public edition"),
    Permission.letter_withdraw: say("withdraw an issued letter, or enter a supplement to it in the register"),
    Permission.name_withdraw: say("take the company’s name off a letter’s public page"),
    Permission.record_read: say("read full records and certificates"),
    Permission.correspondence_read: say("read deliveries and responses"),
    Permission.delivery_record: say("record deliveries"),
    Permission.response_record: say("record responses"),
    Permission.inquiry_raise: say("raise an inquiry"),
    Permission.inquiry_handle: say("forward and answer inquiries"),
    Permission.mandate_give: say("give or revoke a mandate to negotiate"),
    Permission.errand_use: say("see how far one’s own long work is, and stop it"),
    Permission.token_manage: say("make keys for programs"),
    Permission.webhook_manage: say("register addresses that are told of log entries"),
    Permission.webhook_replay: say("have such an address called again"),
    Permission.table_export: say("export the association’s tables"),
    Permission.calendar_subscribe: say("follow deadlines in a calendar program"),
    Permission.desk_open: say("open the home page"),
    Permission.board_read: say("see the board"),
    Permission.steps_read: say("see the company’s steps"),
    Permission.search_use: say("search"),
}


@dataclass(frozen=True)
class Power:
    """A permission in words, who has it, and whether identity must be proven afresh for it."""

    sentence: Sentence
    roles: frozenset[Role]
    proof: bool


def powers(of: Sequence[Role]) -> list[tuple[Sentence, list[Power]]]:
    """What at least one of these roles may do, by room."""
    found: list[tuple[Sentence, list[Power]]] = []
    for room, heading in ROOMS.items():
        lines = [
            Power(sentence, POLICY[permission].roles, POLICY[permission].proof is not None)
            for permission, sentence in POWERS.items()
            if permission.split(":")[0] == room and POLICY[permission].roles & set(of)
        ]
        if lines:
            found.append((heading, lines))
    return found
