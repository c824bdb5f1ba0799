"""Pages that no link leads to: what is shown after something was sent, refused, uploaded or went wrong.

Each is brought about as people bring it about, in the browser, and looked at like every other page.
"""

from playwright.sync_api import Browser

from tests.browser.scenes import campaigning, inviting, people, programs, refusing, signing_in, voting
from tests.browser.scenes.directing import Director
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
    """All scenes that the portal's state allows. *found* are the pages that each visitor reaches."""
    director = Director(browser, site, language, seen, axe)
    if site.state == "in the vote":
        refusing.refusals(director)
        inviting.an_invitation(director)
        signing_in.a_lost_password(director)
        signing_in.a_companys_provider(director)
        signing_in.second_factors(director)
        signing_in.an_account(director)
        campaigning.tables_with_mistakes(director)
        refusing.forms_sent_empty(director, found)
        inviting.many_at_once(director)
        inviting.invitations_answered(director)
        inviting.an_invitation_of_somebody_known(director)
        people.an_authority(director)
        people.an_account_shut(director)
        people.companies_that_belong_together(director)
        programs.a_token_and_a_webhook(director)
        campaigning.a_vote_being_prepared(director)
        campaigning.a_reservation(director)
        campaigning.a_title_of_two(director)
        voting.an_answer_heard(director)
        voting.a_slip_corrected(director)
        campaigning.the_vote_goes_on(director)
    else:
        campaigning.letters_checked(director)
        refusing.forms_sent_empty(director, found)
        campaigning.a_second_revision(director)
        campaigning.words_for_counsel(director)
    refusing.something_breaks(director)
