"""Scenes: pages that no link leads to, such as the result of a submission, an upload or an error.

Each is reached through the browser as a user would reach it, and is checked like any other page.
"""

from playwright.sync_api import Browser

from tests.browser.scenes import api, campaigns, errors, first_run, invitations, people, sign_in, votes
from tests.browser.scenes.director import Director
from tests.browser.site import Site
from tests.browser.walk import ReachablePages, WalkResult


def play_scenes(
    browser: Browser,
    site: Site,
    language: str,
    seen: WalkResult,
    reachable: ReachablePages,
) -> None:
    """Run all scenes that the portal's state allows. *reachable* holds each visitor's pages."""
    director = Director(browser, site, language, seen)
    if site.state == "in the vote":
        errors.show_error_pages(director)
        invitations.show_invitation(director)
        sign_in.show_password_reset(director)
        sign_in.show_single_sign_on(director)
        sign_in.show_second_factors(director)
        sign_in.show_account(director)
        campaigns.show_invalid_uploads(director)
        errors.submit_empty_forms(director, reachable)
        invitations.show_contacts_to_invite(director)
        invitations.show_invitation_states(director)
        invitations.show_existing_user_invitation(director)
        people.show_authority_claim(director)
        people.show_disabled_account(director)
        people.show_affiliates_and_merge(director)
        api.show_token_and_webhook(director)
        campaigns.show_earlier_list(director)
        campaigns.show_published_list_columns(director)
        campaigns.show_vote_opening(director)
        campaigns.show_reservation(director)
        campaigns.show_conflicting_claim(director)
        votes.show_offline_answer(director)
        votes.show_name_confirmation(director)
        votes.show_private_naming(director)
        votes.show_correction(director)
        campaigns.show_closing_and_countersigning(director)
    else:
        campaigns.show_verification(director)
        errors.submit_empty_forms(director, reachable)
        campaigns.show_revision_changes(director)
        campaigns.show_antitrust_hold(director)
        campaigns.show_status_before_vote(director)
        campaigns.show_finished_pdf(director)
        first_run.show_setup(director)
    errors.show_server_error(director)
