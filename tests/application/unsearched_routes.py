"""The forms and API operations of staff that do not search for withheld names, by reason."""

_BY_REASON = {
    "It takes no text or file.": """
        campaigns.invite correspondence.cancel_embargo correspondence.case_file
        correspondence.link_demand correspondence.request_mandates correspondence.sight
        correspondence.unshare_response
        drafting.accept drafting.ask_counsel drafting.reopen drafting.resolve drafting.rules
        drafting.withdraw_comment drafting.withdraw_proposal evidence.decline evidence.notice evidence.remove
        letters.draft letters.make_bundle letters.reserve signoffs.abandon signoffs.comment
        signoffs.confirm_correction signoffs.confirm_heard signoffs.remove_works signoffs.send_link
        signoffs.what_if status.close status.discard_edits status.make_tables status.resend
        status.review_sign_on status.tighten works.export works.export_submission works.own_changes
        works.reject_matches works.submitted_changes
        v1.accept_sign_on_requests v1.accept_submission v1.ask_members v1.close_round v1.open_round
        v1.publish_issue v1.reject_sign_on_requests v1.remind_round v1.remove_exhibit v1.reopen_round v1.verify
    """,
    "Only staff and officers read it.": """
        campaigns.stage correspondence.add_note correspondence.fail correspondence.forward
        correspondence.opinion correspondence.void_entry drafting.decide_wording drafting.paste drafting.word
        letters.cancel signoffs.end_correction signoffs.send_back status.refuse works.settle
        v1.fail_delivery v1.move_stage v1.preview_pdf
    """,
    "It writes the letter. Review lists the secrets in it, and the officer must keep each one.": """
        correspondence.follow_up drafting.brief_begin drafting.brief_look drafting.brief_step drafting.edit
        sending.another sending.new v1.create_draft v1.edit_text v1.replace_draft
    """,
    "It takes only an image, which cannot be searched.": "drafting.upload_image",
    "It starts a case, which has no secrets yet.": "v1.create_campaign",
    "It names a signer or an officer. The officer sees any secret in a signer's printed details.": """
        sending.add_signer sending.signers signoffs.request_signer status.countersign_and_issue v1.add_signer
    """,
    "It holds a company's own answer, list or evidence, which follows that company's consent.": """
        evidence.review sending.record_late signoffs.letter signoffs.provide_works signoffs.record
        signoffs.record_withdrawal signoffs.sign
    """,
    "It publishes the saved press statement, without any line that staff have not kept.": "letters.publish",
    "Its file and the file's name are staff-only, and are searched when the file is shared.": """
        correspondence.confirm v1.confirm_delivery
    """,
    "It records a staff-only response, which is searched when it is shared.": "correspondence.respond",
    "It stores a text that is searched when the list is returned.": "works.remark",
    "It shares or uses a stored text, with the search of the form that took it.": """
        correspondence.keep_omitted correspondence.texts works.list_columns
    """,
    "It belongs to no case, so nothing is withheld from its readers.": """
        api.calendar api.disable api.end_feed api.exports api.replay api.revoke api.tokens api.webhook
        api.webhooks drafting.decide_clause drafting.edit_clause drafting.new_clause
        identity.account identity.address identity.company_link identity.company_unlink identity.end_others
        identity.end_session identity.new_address identity.password identity.recovery_codes
        identity.recovery_text identity.remove_app identity.remove_passkey identity.rename_passkey
        identity.second_factor letters.head letters.signature
        members.address members.ask_about members.assurance members.claim_authority members.confirm
        members.decide members.decide_name members.edit members.edit_association members.evidence
        members.former members.hand_over members.import members.invite members.invite_contacts
        members.invite_named members.invite_staff members.leave members.logo members.new
        members.new_association_provider members.new_provider members.officer members.person members.provider
        members.reminder_settings members.reminders members.resend members.revoke members.seat members.seats
        members.set_aside members.signing_rules members.sisters members.withdraw
        microsoft.cancel microsoft.confirm notifications.dismiss_jobs notifications.repeat
        notifications.repeat_jobs notifications.resend_failed notifications.retry_queue
        people.add_person people.choose_signer people.correct_person people.merge people.remove_person
        privacy.ask_erasure privacy.erase privacy.periods
        settings.email settings.remove_seal settings.remove_timestamps settings.replace_seal settings.seal
        settings.test_email settings.test_timestamps settings.timestamps
        system.backup system.check system.deny_rollback system.restored tasks.seen tasks.stop
        v1.access_token v1.compare_registry v1.create_member v1.edit_member v1.import_registry
        v1.resend_invitation v1.revoke_invitation
    """,
}
UNSEARCHED = {endpoint: reason for reason, endpoints in _BY_REASON.items() for endpoint in endpoints.split()}
