"""The forms of staff that need not name their readers, by reason. See test_named_readers.py."""


def _by_endpoint(by_reason: dict[str, str]) -> dict[str, str]:
    return {endpoint: reason for reason, endpoints in by_reason.items() for endpoint in endpoints.split()}


STAFF_ONLY = _by_endpoint({
    "It changes the working copy, or starts one. Others see a letter only when it is sent.": """
        correspondence.follow_up drafting.brief_begin drafting.brief_look drafting.brief_step drafting.edit
        drafting.paste drafting.upload_image drafting.word sending.another sending.new sending.signers
        signoffs.end_correction status.discard_edits
    """,
    "Only staff and officers read what it stores.": """
        campaigns.stage correspondence.add_note correspondence.keep_omitted correspondence.link_demand
        correspondence.opinion drafting.ask_counsel drafting.decide_clause drafting.decide_wording
        drafting.edit_clause drafting.new_clause signoffs.send_back
    """,
    "A response stays with staff until Share with signatories.": "correspondence.respond",
    "It stores a note that goes to the member only with Return list.": "works.remark",
    "It makes a file or a result for the user who asks.": """
        api.exports correspondence.case_file evidence.notice letters.draft letters.make_bundle
        signoffs.what_if status.make_tables system.backup system.check works.export_submission
        works.submitted_changes
    """,
    "It shows a preview, which has a form of its own.": "members.import",
    "It runs the installation.": """
        api.calendar api.disable api.end_feed api.revoke api.tokens microsoft.cancel microsoft.confirm
        notifications.dismiss_jobs settings.email settings.remove_seal settings.remove_timestamps
        settings.replace_seal settings.seal settings.test_email settings.test_timestamps settings.timestamps
        system.deny_rollback tasks.seen tasks.stop
    """,
    "It sends events to the association's own program.": "api.replay api.webhook api.webhooks",
})  # fmt: skip
"""They email only staff, and change no page of a company or the public. test_responses.py checks both."""

NO_EMAIL = _by_endpoint({
    "It takes something away or changes a status, and gives nobody a text or file to read.": """
        correspondence.cancel_embargo correspondence.forward correspondence.unshare_response
        correspondence.void_entry drafting.reopen drafting.resolve evidence.decline evidence.remove
        members.leave members.revoke members.set_aside privacy.erase status.tighten works.reject_matches
    """,
    "The choice of readers is a field of the form, directly above its button.": """
        correspondence.sight drafting.comment drafting.propose drafting.rules drafting.take_word
    """,
    "It keeps a company's own record, which that company can read.": """
        members.claim_authority members.evidence members.former members.logo members.new members.new_provider
        members.sisters
    """,
    "It sets the association's details or rules, which are no message to anyone.": """
        letters.head letters.signature members.assurance members.edit_association
        members.new_association_provider members.officer members.reminder_settings members.signing_rules
        privacy.periods
    """,
})  # fmt: skip
"""Others may see a change, but only staff are emailed. test_responses.py checks that."""

UNOBSERVED = _by_endpoint({
    "It concerns the user's own account.": """
        identity.account identity.address identity.company_link identity.company_unlink identity.end_others
        identity.end_session identity.new_address identity.password identity.recovery_codes
        identity.recovery_text identity.remove_app identity.remove_passkey identity.rename_passkey
        identity.second_factor members.seats privacy.ask_erasure
    """,
    "Only a company's pages have this form.": """
        drafting.withdraw_comment drafting.withdraw_proposal signoffs.comment signoffs.letter signoffs.sign
        works.export works.own_changes
    """,
    "Its button is in the row, or on the page, of the one company or person that it emails.": """
        members.reminders members.resend notifications.repeat signoffs.send_link
    """,
    "It retries what an earlier form queued, for the same readers.": """
        notifications.repeat_jobs notifications.resend_failed notifications.retry_queue
    """,
})  # fmt: skip
"""They are not submitted, because they may email anyone."""

_BUTTONS_BY_REASON = {
    "It leads to a preview, whose own button names the readers.": (
        "signoffs/provide_works.html: Upload",
        "signoffs/provide_works.html: Preview",
        "works/list_upload.html: Continue",
        "works/staff.html: Remove selected works",
    ),
    "It repeats a submission from a page that named the readers.": (
        "drafting/rejected_text.html: Send",
        "keep_or_edit.html: Continue with edits",
    ),
    "Its label names the readers, and it emails nobody.": ("drafting/talk.html: Share with members",),
    "Its button is in the row of the one company that it emails.": (
        "members/index.html: ",
        "status/company_table.html: ",
    ),
    "It emails only the officers.": ("status/signing.html: Close signing now",),
    "It prints a supporter's own entry, as that supporter chose.": (
        "status/sign_on.html: Accept changed entry",
    ),
    "It emails nobody, and gives nobody more to read.": (
        "correspondence/chronology.html: Stop sharing this file",
        "correspondence/texts.html: Hide",
        "drafting/talk.html: Withdraw",
        "members/person.html: Disable account",
        "members/person.html: Enable account",
        "members/person.html: Sign out everywhere",
        "members/provider.html: Enable provider",
        "members/provider.html: Save",
        "members/provider.html: Test connection",
        "sending/sign_on_parts.html: Close link",
        "sending/sign_on_parts.html: Replace link",
    ),
}
BUTTONS = {button: reason for reason, buttons in _BUTTONS_BY_REASON.items() for button in buttons}
"""Single forms, as ``template: first button``, of an endpoint whose other forms must name their readers."""
