"""Scenes: pages that no link leads to, such as the result of a submission, an upload or an error.

Each is reached through the browser as a user would reach it, and is checked like any other page.
"""

from playwright.sync_api import Browser

from tests.browser.scenes import api, campaigns, errors, invitations, people, sign_in, votes
from tests.browser.scenes.director import Director
from tests.browser.site import Site
from tests.browser.walk import Found, Seen


def play_scenes(
    browser: Browser,
    site: Site,
    language: str,
    seen: Seen,
    axe: str | None,
    found: Found,
) -> None:
    """Run all scenes that the portal's state allows. *found* holds the pages each visitor can reach."""
    director = Director(browser, site, language, seen, axe)
    if site.state == "in the vote":
        errors.refusals(director)
        invitations.an_invitation(director)
        sign_in.a_lost_password(director)
        sign_in.a_companys_provider(director)
        sign_in.second_factors(director)
        sign_in.an_account(director)
        campaigns.tables_with_mistakes(director)
        errors.forms_sent_empty(director, found)
        invitations.many_at_once(director)
        invitations.invitations_answered(director)
        invitations.an_invitation_of_somebody_known(director)
        people.an_authority(director)
        people.an_account_shut(director)
        people.companies_that_belong_together(director)
        api.a_token_and_a_webhook(director)
        campaigns.a_vote_being_prepared(director)
        campaigns.a_reservation(director)
        campaigns.a_title_of_two(director)
        votes.an_answer_heard(director)
        votes.a_slip_corrected(director)
        campaigns.the_vote_goes_on(director)
    else:
        campaigns.letters_checked(director)
        errors.forms_sent_empty(director, found)
        campaigns.a_second_revision(director)
        campaigns.words_for_counsel(director)
    errors.something_breaks(director)
