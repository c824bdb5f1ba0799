"""The functions that any template can call. None of them may query the database."""

from flask import Flask

from portal.campaigns.choices import narrow_consents
from portal.core.letter.list_annex import build_list_annex_text
from portal.correspondence.labels import describe_edition
from portal.correspondence.views.deliveries import describe_delivery
from portal.help.views import glossary_word, guide_file
from portal.members.filters import JOIN_STATE_LABELS
from portal.signoffs.answers.entry import describe_location, list_printed_names
from portal.signoffs.consents import describe_listing
from portal.signoffs.corrections.service import CHANGE_CATEGORY_LABELS
from portal.signoffs.receipts.labels import format_printed_person
from portal.signoffs.signed_works.listing_limits import count_listed_works
from portal.signoffs.views.company_binding import get_bound_company
from portal.signoffs.views.link_auth import get_sign_in_url
from portal.signoffs.views.sign_in import awaits_sign_in_code, page_needs_account
from portal.signoffs.views.typed_works import preview_typed_titles
from portal.tasks.views import describe_progress


def install_template_globals(app: Flask) -> None:
    """Register the features' globals. `portal.web.layout` adds those that belong to no feature."""
    app.jinja_env.globals.update(
        awaits_sign_in_code=awaits_sign_in_code,
        bound_company=get_bound_company,
        build_list_annex_text=build_list_annex_text,
        count_listed_works=count_listed_works,
        describe_change_category=CHANGE_CATEGORY_LABELS.get,
        describe_delivery=describe_delivery,
        describe_edition=describe_edition,
        describe_listing=describe_listing,
        describe_location=describe_location,
        format_printed_person=format_printed_person,
        get_sign_in_url=get_sign_in_url,
        glossary_word=glossary_word,
        guide_file=guide_file,
        join_state_label=JOIN_STATE_LABELS.__getitem__,
        narrow_consents=narrow_consents,
        page_needs_account=page_needs_account,
        preview_typed_titles=preview_typed_titles,
        printed_names=list_printed_names,
        task_counts=describe_progress,
    )
